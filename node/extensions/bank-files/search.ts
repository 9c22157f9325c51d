// Finds accounts by what a customer can tell the operator: a payment reference, or the name or IBAN of
// whoever pays in or is paid out. A search reads neither the journal nor the credits that it does not find.
import { paymentReferencesIn } from '../../../proto/joining/payment-reference.ts'
import type { AccountId } from '../../bank/accounts/accounts.ts'
import type { WriteOp } from '../../platform/storage/database.ts'
import type { WireContext } from './context.ts'
import { payerRows, wordsOf, wordsOfHolder } from './payer-index.ts'

const rowsPerWrite = 10_000

/** Indexes the credits that an earlier release has booked, once. */
export function indexPayers(context: WireContext): Promise<void> {
  return context.books.run(async () => {
    if (context.payers.isComplete()) return
    const rows: WriteOp[] = []
    for await (const wire of context.wires.wiresOf())
      if (rows.push(...payerRows(wire)) >= rowsPerWrite) await context.write(rows.splice(0))
    await context.write([...rows, context.payers.putComplete()])
  })
}

/** Returns the accounts that a text finds, each with what has matched. */
export async function findByPayment(context: WireContext, text: string): Promise<[AccountId, string][]> {
  const { accounts, applications, payers, wires } = context
  // A command with `--offline` may be the first to open the store of an earlier release.
  if (!payers.isComplete()) await indexPayers(context)
  const found: [AccountId, string][] = []
  const add = (key: AccountId, match: string): number => found.push([key, match])
  const words = wordsOf(text)
  if (words.length === 0) return found
  for (const reference of paymentReferencesIn(text)) {
    const addressee = applications.addressee(reference)
    if (addressee && 'account' in addressee) add(addressee.account, `payment reference ${reference}`)
  }
  // People write an IBAN in groups of four.
  const joined = wordsOf(text.replace(/\s/g, '')).join('')
  const fits = (name: string, iban: string): boolean => {
    const own = wordsOfHolder(name, iban)
    return [words, [joined]].some(wanted => wanted.every(word => own.some(other => other.startsWith(word))))
  }
  const longest = words.reduce((most, word) => (word.length > most.length ? word : most))
  for (const beginning of new Set([/^[a-z]{2}\d\d/.test(joined) ? joined : longest, joined]))
    for await (const id of payers.creditsOf(beginning)) {
      const { account, name, iban } = wires.wire(id)!
      if (account && fits(name, iban)) add(account, `paid in by ${name} ${iban}`.trim())
    }
  for (const { role, name, holder, iban } of await wires.payees())
    if (iban && fits(holder, iban)) add(accounts.accountNamed(role, name)!, `paid out to ${holder} ${iban}`)
  return found
}
