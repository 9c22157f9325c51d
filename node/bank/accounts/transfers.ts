// Message 4 in figure 1 of the first paper: an auditor pays a vendor for a settled payment, once.
//
// Limit: A bank still carries out a removed auditor's transfers if vendors bring them. Whoever has that auditor's key
// and a vendor's can therefore empty the auditor's account, also after `bank redeem-ended` has refilled it.
//
// Limit: A bank pays once for each payment. So if a thief of an auditor's key orders its own transfer for a payment
// first, the vendor must be paid by other means. The same follows if the thief's transfer names a bank that is later
// removed, or left out of a recovery. By paying with its own tokens, the thief can do this even to a payment that is
// made after the revocation. A thief or a dishonest auditor can also recall transfers, and leaves no trace.
import { toHex } from '../../../proto/bytes.ts'
import { type Certificate, certifiedKeys } from '../../../proto/certificates.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import { createAmount } from '../../../proto/money.ts'
import { type SignedStatement, type Transfer, verifyStatement } from '../../../proto/statements.ts'
import { clockSkewMsMax } from '../../platform/http/signed-http.ts'
import { transfersPerPage } from '../../platform/runtime/parts.ts'
import type { BankContext } from '../context.ts'
import { noAccountError } from '../errors.ts'
import { type AccountId, cancelEvent, transferEvent } from './accounts.ts'
import type { BooksDraft } from './books-draft.ts'

type Signed = SignedStatement<Transfer>

export interface Transferred {
  readonly payload: Digest
  readonly amount: bigint
  readonly state: 'paid' | 'repeated' | 'insufficient_funds' | 'no_account' | 'recalled'
}

/**
 * Verifies a transfer, and returns the auditor's account that pays it. Usually the auditor presents it. The vendor may
 * present it too, in case this bank had paid it and lost its store since. Throws `bad_signature`, `wrong_network`,
 * `bad_input`.
 */
function payerOf(
  { home, accounts }: BankContext,
  { content, statement, signature }: Signed,
  by: Certificate,
  field: string,
) {
  const { network, signer, bank, payee } = statement
  if (network !== home.network) throw new MupibError('wrong_network', 'a transfer of another network', { field })
  if (bank !== home.name) throw new MupibError('bad_input', `a transfer for ${bank}, not ${home.name}`, { field })
  const { members } = home
  const isPayee = certifiedKeys(by).includes(toHex(payee))
  const name = by.role === 'auditor' ? by.name : isPayee ? members.ofCertificate(signer)?.name : undefined
  const certificates = (name !== undefined && members.find('auditor', name)?.certificates) || []
  // Accept only a certificate that is on the ledger, even from its owner. A recovering auditor could not verify a
  // transfer under any other.
  const own = certificates.find(({ fingerprint }) => fingerprint === signer)
  // Only the auditor may present a transfer under a retired key. From anybody else, it could be a thief's.
  const isOthers = by.role !== 'auditor' && members.isRetired(signer, Date.now())
  if (!own || isOthers || !verifyStatement({ content, statement, signature }, own.publicKey))
    throw new MupibError('bad_signature', `a transfer that no auditor signed for ${by.name}`, { field })
  return by.role === 'auditor' ? accounts.accountOf(by) : accounts.accountNamed('auditor', name!)
}

/**
 * Carries out an auditor's transfers in order, in one write. One that lacks money or payee may be retried. Throws
 * `no_account`, `conflict` if a payment was already paid for with other content, and whatever is wrong with a
 * signature.
 * @param recallUpTo from now on, no vendor can bring what this auditor has signed up to then (milliseconds since 1970).
 *   Throws `wrong_role` for a vendor.
 */
export async function payTransfers(
  context: BankContext,
  transfers: readonly Signed[],
  by: Certificate,
  recallUpTo?: number,
): Promise<{ results: Transferred[]; balance: bigint }> {
  if (recallUpTo !== undefined && by.role !== 'auditor')
    throw new MupibError('wrong_role', 'only an auditor can recall transfers')
  const payers = transfers.map((signed, i) => payerOf(context, signed, by, `transfers[${i}]`))
  const own = context.accounts.accountOf(by)
  return context.books.run(async () => {
    if (!context.accounts.account(own)) throw noAccountError(own)
    const draft = context.draft()
    const results = transfers.map((signed, i) => pay(context, draft, signed, payers[i], by.role === 'auditor'))
    // Cap the time at the present, or a thief of the auditor's key could recall all that its next key will ever sign.
    const upTo = Math.min(recallUpTo ?? 0, Date.now() + clockSkewMsMax)
    if (upTo > 0 && upTo > context.accounts.recalledUpTo(own)) draft.add(context.accounts.putRecalledUpTo(own, upTo))
    await context.write(draft.operations)
    await context.recovery.afterTransfers(transfers.map(({ statement }) => statement.payee))
    return { results, balance: context.accounts.balanceOf(own)! }
  })
}

function pay(
  { accounts, calendar }: BankContext,
  draft: BooksDraft,
  signed: Signed,
  auditor: AccountId | undefined,
  isAuditors: boolean,
): Transferred {
  const { payload, payee, amount, time } = signed.statement
  const account = accounts.payeeOf(toHex(payee))
  if (auditor === undefined || (amount > 0n && accounts.account(account)?.role !== 'vendor'))
    return { payload, amount, state: 'no_account' }
  if (!isAuditors && time <= accounts.recalledUpTo(auditor)) return { payload, amount, state: 'recalled' }
  calendar.reached(time)
  const occasion = { reference: payload, time: calendar.firstDate(time), amount: createAmount(amount) }
  const posted = draft.post(amount > 0n ? transferEvent(occasion, auditor, account) : cancelEvent(occasion, auditor))
  switch (posted.outcome) {
    case 'booked':
      draft.add(accounts.putTransfer({ signed, auditor, entry: posted.entry.number }))
      return { payload, amount, state: 'paid' }
    case 'repeated':
      return { payload, amount, state: 'repeated' }
    case 'conflict':
      // An auditor that lost its store may have signed two transfers for one payment. The vendor is told that the
      // payment is settled.
      if (!isAuditors) return { payload, amount, state: 'repeated' }
      throw new MupibError('conflict', `payment ${payload} was transferred with other content`, { payload })
    default:
      return { payload, amount, state: posted.outcome === 'no_account' ? 'no_account' : 'insufficient_funds' }
  }
}

/**
 * How many of the newest transfers are listed. The last one paid need not be the last one signed, because an old
 * transfer may have waited for its vendor's account.
 */
const newestMax = 64

/**
 * Selects transfers: those after a payment's digest, the one for a payment, or the newest that were signed before a
 * time (milliseconds since 1970).
 */
export interface WhichTransfers {
  readonly after?: Digest | undefined
  readonly payment?: Digest | undefined
  readonly newestBefore?: number | undefined
}

/** Returns the transfers by which auditors have paid a vendor for a payment. Throws `wrong_role` without a payment. */
function transfersTo({ home, accounts }: BankContext, vendor: Certificate, payment: Digest | undefined): Signed[] {
  if (payment === undefined) throw new MupibError('wrong_role', 'a vendor may ask only about one payment')
  return home.members.all('auditor').flatMap(({ name }) => {
    const payer = accounts.accountNamed('auditor', name)
    const signed = payer && accounts.transfer(payer, payment)?.signed
    const isPaid =
      signed && signed.statement.amount > 0n && certifiedKeys(vendor).includes(toHex(signed.statement.payee))
    return isPaid ? [signed] : []
  })
}

/** Returns a page of the transfers that were carried out for an auditor, as it signed them, ordered by payment. */
export async function transfersOf(
  context: BankContext,
  caller: Certificate,
  { after, payment, newestBefore }: WhichTransfers,
): Promise<SignedStatement<Transfer>[]> {
  if (caller.role === 'vendor') return transfersTo(context, caller, payment)
  const { accounts } = context
  const account = accounts.accountOf(caller)
  if (payment !== undefined) return [accounts.transfer(account, payment)?.signed ?? []].flat()
  const found = await (newestBefore === undefined
    ? accounts.transfersOf(account, after, transfersPerPage)
    : accounts.newestTransfersOf(account, newestBefore, newestMax))
  return found.map(({ signed }) => signed)
}
