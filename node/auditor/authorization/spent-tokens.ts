// The tokens that this auditor has taken, so that it can decline them in another payment. A second copy of a wallet sends
// such payments. On the ledger, each would cost the auditor its price, and the user trust for good.
//
// A token counts as taken while its payment is open, and after the ledger has called it consumed or a duplicate. So the
// tokens of a declined payment are free again, a forged token leaves no row, and a purchase on credit writes nothing here.
// A token also counts as taken once its holder has reported its return to the bank.
import { toHex } from '../../../proto/bytes.ts'
import { MupibError } from '../../../proto/errors.ts'
import type { TokenBlock } from '../../../proto/records.ts'
import type { LooseToken } from '../../../proto/token.ts'
import type { TransactionVerdict } from '../../../proto/verdict.ts'
import { codec, column, table } from '../../party/table.ts'
import { groupBy } from '../../platform/runtime/lists.ts'
import type { Database } from '../../platform/storage/database.ts'
import type { AuditorContext, Change } from '../context.ts'
import { isSigned } from './token-value.ts'
import { openPaymentsIn, type QueueState } from './user-queue.ts'

type Place = Pick<LooseToken, 'group' | 'index'>

const rowTokens = 256
/** Expired rows are deleted after a verdict, but not more often than this. */
const sweepEveryMs = 60_000
const sweptAtOnce = 4_096

/** expiry, holder, bank's certificate, publication, ⌊index / 256⌋ → one bit for each of these tokens, set if it is spent. */
const spent = table(0xa3, [column.number, column.bytes(32), column.hex(32), column.number, column.number], codec.bytes)

const keyOf = ({ group, index }: Place) =>
  [group.expiry, group.holder, group.bank, group.publication, Math.floor(index / rowTokens)] as const

/** Sorts one holder's tokens by their rows, each under a name for its key. */
const byRow = <T extends Place>(tokens: readonly T[]): Map<string, T[]> =>
  groupBy(
    tokens,
    ({ group, index }) => `${group.expiry}/${group.bank}/${group.publication}/${Math.floor(index / rowTokens)}`,
  )

const byteOf = (index: number): number => (index % rowTokens) >> 3
const bitOf = (index: number): number => 1 << (index % 8)

function isOpen(queue: QueueState, tokens: readonly Place[]): boolean {
  const indexes = new Set(tokens.map(({ index }) => index))
  const isAmong = ({ group, index }: Place): boolean =>
    indexes.has(index) &&
    tokens.some(
      own => own.index === index && own.group.publication === group.publication && own.group.bank === group.bank,
    )
  return openPaymentsIn(queue).some(({ payment }) => payment.payment.tokens.some(isAmong))
}

export class SpentTokens {
  readonly #context: AuditorContext
  readonly #database: Database
  /** Rows that are being written, and are newer than those in the store; by user and name of the row. */
  readonly #recent = new Map<string, Uint8Array>()
  #sweptAt = 0

  constructor(context: AuditorContext) {
    this.#context = context
    this.#database = context.store.database
  }

  /** Returns whether the auditor declines a user's new payment because it has taken one of these tokens before. */
  hasAny(user: string, tokens: readonly Place[], queue: QueueState | undefined): boolean {
    if (!this.#context.home.own.declineSpent) return false
    if (queue && isOpen(queue, tokens)) return true
    return [...byRow(tokens)].some(([name, places]) => {
      const bits = this.#row(user + name, places[0]!)
      return bits !== undefined && places.some(({ index }) => bits[byteOf(index)]! & bitOf(index))
    })
  }

  /** Notes the tokens of a user's block that these verdicts call spent. `hasAny` knows them at once. */
  note(user: string, { groups, transactions }: TokenBlock, verdicts: readonly TransactionVerdict[]): Change {
    const tokens = verdicts.flatMap(({ index: payment, tokens: judged }) =>
      transactions[payment]!.tokens.filter((_, at) => judged[at]!.use === 'consumed' || judged[at]!.verdict === '10'),
    )
    const places = tokens.map(({ group, index }) => ({ group: groups[group]!, index }))
    return this.#mark(user, places)
  }

  /**
   * Notes tokens that a user says it has returned to the bank. A false report blocks only that user's tokens. Throws
   * `holder_mismatch`, `bad_signature`.
   */
  noteReturned(user: string, tokens: readonly LooseToken[]): Change {
    if (tokens.some(({ group }) => toHex(group.holder) !== user))
      throw new MupibError('holder_mismatch', 'only their holder reports tokens as returned', { field: 'holder' })
    // One signature for each row is enough to keep a user from filling the store with rows of made-up tokens.
    for (const [first] of byRow(tokens).values())
      if (!isSigned(this.#context.home, first!))
        throw new MupibError('bad_signature', 'no known bank has signed these tokens', { field: 'tokens' })
    return this.#mark(user, tokens)
  }

  #mark(user: string, tokens: readonly Place[]): Change {
    if (!this.#context.home.own.declineSpent) return { operations: [] }
    const rows = [...byRow(tokens)].map(([name, places]) => {
      const bits = new Uint8Array(rowTokens / 8)
      bits.set(this.#row(user + name, places[0]!) ?? [])
      for (const { index } of places) bits[byteOf(index)]! |= bitOf(index)
      this.#recent.set(user + name, bits)
      return { name: user + name, bits, put: spent.put(keyOf(places[0]!), bits) }
    })
    const done = (): void => {
      for (const { name, bits } of rows) if (this.#recent.get(name) === bits) this.#recent.delete(name)
      if (Math.abs(Date.now() - this.#sweptAt) >= sweepEveryMs)
        this.#sweep().catch(error => this.#context.stopOn(error))
    }
    return { operations: rows.map(({ put }) => put), done }
  }

  #row(name: string, token: Place): Uint8Array | undefined {
    return this.#recent.get(name) ?? spent.get(this.#database, keyOf(token))
  }

  /** Deletes the rows of expired tokens. The auditor declines those anyway, because they are past their pay-by date. */
  async #sweep(): Promise<void> {
    this.#sweptAt = Date.now()
    const expired = await spent.list(this.#database, { before: [this.#sweptAt], limit: sweptAtOnce })
    if (expired.length > 0) await this.#context.write([{ operations: expired.map(({ key }) => spent.delete(key)) }])
    if (expired.length === sweptAtOnce) await this.#sweep()
  }
}
