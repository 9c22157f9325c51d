// The last statement of a removed bank, which `mupib bank last-statement` writes. The file lies beside the auditor's
// config, so it survives the loss of the store. Each transfer in it bears the auditor's signature, but nothing proves
// that the list is complete.
//
// Nobody believes a bank's key after its end, and an earlier statement would miss the transfers that tills bring later.
// So the file is unsigned, and must be dated after the end. The auditor believes it as far as it would believe the
// bank:
// - If the bank invents a transfer, that lacks the auditor's signature, so `wind-up` and a recovery refuse the file.
//   Reconciling checks neither signatures nor the date.
// - If the bank omits a transfer that it had confirmed, `wind-up` refuses `--pay`. This also catches most statements
//   from an old copy.
// - If the bank lists what a thief of the auditor's key has signed, `wind-up` leaves that to the operator, unless it is
//   the vendor's share or is already booked.
//
// Limit: Nothing shows if a removed bank's last statement omits a paid transfer that the bank never confirmed to the
// auditor, so `wind-up` tells the operator the sum before it pays again. If the statement lists an order that the bank
// did not pay, the vendor stays unpaid.
//
// Limit: An auditor's recovery books every transfer in a removed bank's last statement, even one that a thief of the
// auditor's key has signed. The operator has to remove a suspect file until the tills have brought their sales back.
import { resolve } from 'node:path'
import { toHex } from '../../../proto/bytes.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import { FieldReader } from '../../../proto/field-reader.ts'
import { statementJsonOf } from '../../../proto/payment/authorization.ts'
import { lastStatementFile } from '../../party/party-home.ts'
import { linesOf, parseJsonText, statOf } from '../../platform/runtime/files.ts'
import type { AuditorHome } from '../home.ts'
import { type Paid, readPaid } from './paid-transfers.ts'

/** By bank and payment. A bank without a last statement is absent. */
export type LastPaid = ReadonlyMap<string, ReadonlyMap<Digest, Paid>>

export const hasLastStatement = ({ dir }: AuditorHome, bank: string): boolean =>
  statOf(lastStatementFile(dir, bank)) !== undefined

/** Returns the removed banks whose last statement is there. */
export const banksWithLastStatement = (home: AuditorHome): string[] =>
  home.members.all('bank').flatMap(({ name, hasEnded }) => (hasEnded && hasLastStatement(home, name) ? [name] : []))

function checkHeading(heading: FieldReader, { network, name, members }: AuditorHome, bank: string): void {
  for (const [field, wanted] of Object.entries({ network, bank, auditor: name }))
    if (heading.raw(field) !== wanted) heading.fail(field, `"${wanted}"`)
  if (heading.integer('time', 0, Number.MAX_SAFE_INTEGER) < (members.find('bank', bank)?.endedAt ?? 0))
    heading.fail('time', `after the end of ${bank}, which could go on paying until then; have it written again`)
}

/** Yields the rows. Throws `not_found` or `malformed`, possibly after the last row: act on none before that. */
export async function* lastRows(home: AuditorHome, bank: string): AsyncGenerator<FieldReader> {
  // Use an absolute path, because the error may be shown by a command that runs in another folder.
  const file = resolve(lastStatementFile(home.dir, bank))
  const hint = `the operator of ${bank} writes it with "mupib bank last-statement ${home.name} --out FOLDER"`
  if (!statOf(file)) throw new MupibError('not_found', `no file at ${file}`, { hint })
  let number = 0
  for await (const line of linesOf(file, 'malformed')) {
    number += 1
    const where = `line ${number} of ${file}`
    const fields = new FieldReader(parseJsonText(line, where, 'malformed'), where, 'malformed')
    if (number === 1) checkHeading(fields, home, bank)
    else if (!fields.has('rows')) yield fields
    else if (fields.raw('rows') === number - 2) return
  }
  throw new MupibError('malformed', `${file} is incomplete`, { hint })
}

/** Yields the transfers, or those for some payments. Throws like `lastRows`. */
export async function* lastTransfers(
  home: AuditorHome,
  bank: string,
  only?: ReadonlySet<Digest>,
): AsyncGenerator<Paid> {
  for await (const row of lastRows(home, bank))
    if (row.raw('kind') === 'transfer' && (!only || only.has(row.text('reference')))) yield orderIn(row, home, bank)
}

/** Returns the signed order in the row of a transfer. Throws `malformed`. */
export function orderIn(row: FieldReader, home: AuditorHome, bank: string): Paid {
  try {
    const paid = readPaid(home, bank, statementJsonOf(row.text('order')))
    const { payload, payee, amount } = paid.statement
    // Reconciling reads the row's own fields, so they must match the signed order.
    const fields = { reference: payload, payee: toHex(payee), amount: String(-amount) }
    if (Object.entries(fields).every(([name, value]) => row.raw(name) === value)) return paid
  } catch (error) {
    if (!(error instanceof MupibError)) throw error
  }
  return row.fail('order', `what ${home.name} has signed for this row`)
}

/** Returns what all last statements show for these payments. Throws like `lastTransfers`. */
export async function lastPaid(home: AuditorHome, payments: readonly Digest[]): Promise<LastPaid> {
  const found = new Map(banksWithLastStatement(home).map(bank => [bank, new Map<Digest, Paid>()]))
  for (const [bank, transfers] of found)
    for await (const paid of lastTransfers(home, bank, new Set(payments))) transfers.set(paid.statement.payload, paid)
  return found
}
