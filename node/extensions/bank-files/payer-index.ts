// Which accounts a payer's credits have gone to, by the payer's IBAN and by each word of its name. A search reads one row
// for each payer that it finds, however often that one has paid.
import { unaccented } from '../../../proto/joining/iban.ts'
import type { AccountId } from '../../bank/accounts/accounts.ts'
import { codec, column, table } from '../../party/table.ts'
import type { Database, WriteOp } from '../../platform/storage/database.ts'
import type { Wire } from './wire.ts'

/** A word or an IBAN, the account, all of the payer's words, and the id of a credit. */
const payers = table(0x61, [column.terminatedText, column.hex(32), column.terminatedText, column.text], codec.flag)
/** Has its row once `payers` has the credits that an earlier release has booked. */
const allPayers = table(0x62, [], codec.flag)

/** Bounds the rows of one credit. */
const indexedWordsMax = 8

/** Splits a text into words without case and accents. Real banks write Müller also as MUELLER and as MULLER. */
export const wordsOf = (text: string): string[] =>
  unaccented(text)
    .toLowerCase()
    .replace(/([aou])e+/g, '$1')
    .match(/[\p{L}\p{N}]+/gu) ?? []

/** Returns the words by which a payer or a payee is found. O'Brien has `o`, `brien` and `obrien`. */
export const wordsOfHolder = (name: string, iban: string): string[] => [
  ...new Set([iban, name, name.replace(/['’]/g, '')].flatMap(wordsOf)),
]

/** Returns the rows of a wire. It has none unless it was credited to an account. */
export function payerRows({
  id,
  name,
  iban,
  account,
}: Wire & { id: string; account?: AccountId | undefined }): WriteOp[] {
  if (!account) return []
  const words = wordsOfHolder(name, iban)
  return words.slice(0, indexedWordsMax).map(word => payers.put([word, account, words.join(' '), id], true))
}

export class PayerIndex {
  readonly #database: Database

  constructor(database: Database) {
    this.#database = database
  }

  /** Yields the id of one credit for each account and payer that has a word with this beginning. */
  async *creditsOf(beginning: string): AsyncIterable<string> {
    let [row] = await payers.list(this.#database, { from: [beginning], limit: 1 })
    while (row?.key[0].startsWith(beginning)) {
      const [word, account, payer, id] = row.key
      yield id
      row = (await payers.list(this.#database, { after: [word, account, payer], limit: 1 }))[0]
    }
  }

  isComplete(): boolean {
    return allPayers.has(this.#database, [])
  }

  putComplete(): WriteOp {
    return allPayers.put([], true)
  }
}
