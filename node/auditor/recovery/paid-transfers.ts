// Asks a bank for the transfers that it has carried out for this auditor. The bank keeps them with the auditor's
// signature, so they survive the loss of the auditor's store.
//
// A transfer of nothing costs a thief nothing. So a paid transfer proves an approval only if it pays the vendor
// something, and under a retired key only if it pays the whole share. A vendor that has not delivered yet gets the
// approval only if it was paid, or if the payment consumed all its tokens. Otherwise it gets `store_lost`.
//
// Limit: A thief of a bank's key can hide transfers from an auditor that recovers meanwhile. The auditor may then
// decline a sale although its vendor was paid, and its books can be off by one minor unit for each payment.
//
// Limit: If an auditor has retired a key, and has also changed its bank or lowered `withholding`, a recovery may take
// an honest transfer for a thief's. The auditor may then decline a sale although its vendor was paid.
//
// Limit: If an auditor's store is lost and its key stolen, a till can bring a lost transfer to the bank between the
// recovery and the revocation. The vendor is paid once, but `books --reconcile` may show a difference if `withholding`
// has changed, or if the vendor's share is less than a minor unit.

import { toHex } from '../../../proto/bytes.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import { FieldReader } from '../../../proto/field-reader.ts'
import { readAuditorStatement, statementFromJson } from '../../../proto/payment/authorization.ts'
import type { SignedStatement, Transfer } from '../../../proto/statements.ts'
import { bankRequests } from '../../party/requests/bank.ts'
import { serviceNamed } from '../../party/services.ts'
import { type CallerIdentity, replyBytes, signedCall } from '../../platform/http/client.ts'
import { clockSkewMsMax } from '../../platform/http/signed-http.ts'
import { toMupibError } from '../../platform/runtime/errors.ts'
import { transfersPerPage } from '../../platform/runtime/parts.ts'
import type { AuditorHome } from '../home.ts'
import type { Settlement } from '../settlement/money-tables.ts'
import { isRoundedShare } from '../settlement/rules.ts'

export type Paid = SignedStatement<Transfer>

type Sale = Pick<Settlement, 'vendor' | 'replacedKeys' | 'worth' | 'withholdingBp'>

/** Returns whether a transfer gives a vendor its share of a payment, rounded up or down. Any other may be a thief's. */
export function isShare({ statement }: Paid, sale: Sale): boolean {
  const isVendors = [sale.vendor, ...(sale.replacedKeys ?? [])].includes(toHex(statement.payee))
  return isVendors && statement.amount > 0n && isRoundedShare(statement.amount, sale.worth, sale.withholdingBp)
}

/** Returns whether a transfer is the one that was ordered for a sale, or as good as that. */
export function standsFor(paid: Paid, sale: Sale, ordered: Pick<Transfer, 'bank' | 'amount'>): boolean {
  const { bank, payee, amount } = paid.statement
  return isShare(paid, sale) || (bank === ordered.bank && amount === ordered.amount && toHex(payee) === sale.vendor)
}

/** Checks a transfer that a bank shows. Throws `malformed`, `bad_signature`. */
export function readPaid(home: AuditorHome, bank: string, value: unknown): Paid {
  const { payload, bank: payer } = statementFromJson('transfer', value).statement
  if (payer !== bank) throw new MupibError('malformed', `${bank} shows a transfer for ${payer}`)
  return readAuditorStatement('transfer', value, home, home.name, payload)
}

async function ask(
  caller: CallerIdentity,
  home: AuditorHome,
  bank: string,
  query: Parameters<typeof bankRequests.transfers>[0],
): Promise<Paid[]> {
  const peer = serviceNamed(home.servicesFile, bank, 'bank')
  const reply = await signedCall(caller, peer, ...bankRequests.transfers(query))
  const transfers = new FieldReader(reply, `the reply of ${bank}`, 'malformed').array('transfers', transfersPerPage)
  return transfers.map(value => readPaid(home, bank, value))
}

/**
 * Has a bank refuse transfers that the auditor signed up to a time (milliseconds since 1970) if a vendor brings them.
 * Only then is the bank's list of paid transfers final. Otherwise a vendor could hide an unpaid transfer, be paid at
 * another bank, and bring the hidden one afterwards. Throws what asking the bank throws.
 */
export async function recallTransfers(caller: CallerIdentity, home: AuditorHome, bank: string, upTo: number) {
  const peer = serviceNamed(home.servicesFile, bank, 'bank')
  // The clock of a lost store may have been ahead.
  const recallUpTo = upTo + clockSkewMsMax
  await signedCall(caller, peer, ...bankRequests.transfer({ body: { transfers: [], recallUpTo } })).catch(error => {
    if (toMupibError(error).code !== 'no_account') throw error
  })
}

/**
 * Yields all transfers that a bank has paid, ordered by payment. Throws what asking the bank throws, `bad_signature`
 * for a transfer that this auditor did not sign, and `malformed` if the bank repeats itself, which could go on for
 * ever.
 */
export async function* paidTransfers(caller: CallerIdentity, home: AuditorHome, bank: string): AsyncGenerator<Paid> {
  let last = ''
  for (;;) {
    const page = await ask(caller, home, bank, last === '' ? {} : { after: last })
    if (page.length === 0) return
    for (const transfer of page) {
      const { payload } = transfer.statement
      if (payload <= last) throw new MupibError('malformed', `${bank} repeats its transfers`)
      last = payload
      yield transfer
    }
  }
}

/** Returns the transfer that a bank has paid for a payment, if any. Throws like `paidTransfers`. */
export async function paidTransfer(caller: CallerIdentity, home: AuditorHome, bank: string, payment: Digest) {
  const paid = await ask(caller, home, bank, { payment })
  return paid.find(({ statement }) => statement.payload === payment)
}

/**
 * Returns the last few transfers that a bank has paid, among those signed before a time (milliseconds since 1970).
 * Throws like `paidTransfers`.
 */
export const newestTransfers = (
  caller: CallerIdentity,
  home: AuditorHome,
  bank: string,
  before: number,
): Promise<Paid[]> => ask({ ...caller, replyBytesMax: replyBytes.short }, home, bank, { newestBefore: before })
