// The payments of a user or a vendor in a period, each with the auditor's answer and the ledger's verdict.

import { toHex } from '../../../proto/bytes.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import type { PresentedPayment } from '../../../proto/payment/payment.ts'
import { isoTime } from '../../../proto/time.ts'
import type { Span } from '../../party/journal/entries.ts'
import { inTurns } from '../../platform/runtime/timers.ts'
import type { Auditor } from '../auditor.ts'
import type { Listed } from '../authorization/payment-store.ts'
import { transactionsOf } from '../store.ts'

export interface PaymentsQuery extends Span {
  readonly user?: string | undefined
  readonly vendor?: string | undefined
  /** The `next` of the page before. */
  readonly after?: string | undefined
}

/** Each page reads its buyers' token blocks anew, so shorter pages would read the same blocks more often. */
const paymentsPerPage = 4_000

/** `verdict` is `valid`, or the reasons why tokens were not. `block` is the number of the user's token block. */
export interface PaymentVerdicts {
  readonly verdict: string
  readonly block: number
  /** The verdict on each token, such as `11`. */
  readonly verdicts: readonly string[]
}

/** Returns a function that finds the verdict of one of these payments. It reads each token block only once. */
export function verdictFinder({ context: { store } }: Auditor, wanted: ReadonlySet<Digest>) {
  const [read, verdicts] = [new Set<string>(), new Map<Digest, PaymentVerdicts>()]
  return async (digest: Digest, { holder, tokens }: PresentedPayment): Promise<PaymentVerdicts | undefined> => {
    const { bank, publication } = tokens[0]!.group
    const blocks = verdicts.has(digest) ? [] : await store.blocksWith(bank, publication, toHex(holder))
    for await (const { user, number } of inTurns(blocks)) {
      const stored = !read.has(`${user} ${number}`) && store.blockAnswer(user, number)
      read.add(`${user} ${number}`)
      for (const { payload, tokens: judged } of stored ? transactionsOf(stored) : []) {
        if (!wanted.has(payload) || verdicts.has(payload)) continue
        const faults = new Set(judged.filter(({ verdict }) => verdict !== '11').map(({ reason }) => reason))
        const decided = { verdict: [...faults].join(', ') || 'valid', verdicts: judged.map(({ verdict }) => verdict) }
        verdicts.set(payload, { ...decided, block: number })
      }
      if (verdicts.has(digest)) break
    }
    return verdicts.get(digest)
  }
}

/** Returns what the ledger has decided about a payment. It has no fields if the payment is in no decided block. */
export async function verdictsOf(auditor: Auditor, digest: Digest): Promise<Partial<PaymentVerdicts>> {
  // A decided block leaves the queue before its answer can be read from the store.
  await auditor.context.written()
  const payment = auditor.context.store.payments.presented(digest)?.payment
  return (payment && (await verdictFinder(auditor, new Set([digest]))(digest, payment))) ?? {}
}

/** Lists a page of a user's payments under all its keys, or of a vendor's. */
async function listed({ context, trustTracker }: Auditor, query: PaymentsQuery): Promise<Listed[]> {
  const { payments } = context.store
  const [time, digest] = query.after?.split('-') ?? []
  const page = { ...query, after: digest ? { time: Number(time), digest } : undefined, limit: paymentsPerPage }
  if (query.user === undefined) return payments.ofVendor(query.vendor ?? '', page)
  const key = trustTracker.people.keyOf(query.user)
  const pages = await Promise.all([key, ...trustTracker.people.replacedBy(key)].map(of => payments.ofUser(of, page)))
  const inOrder = pages.flat().sort((a, b) => a.time - b.time || (a.digest < b.digest ? -1 : 1))
  return inOrder.slice(0, paymentsPerPage)
}

/** Returns a page of payments by the time of their signing. Throws `not_found` for a name that has no payment at all. */
export async function paymentsPage(auditor: Auditor, query: PaymentsQuery) {
  const { payments } = auditor.context.store
  const { user, vendor } = query
  if (vendor !== undefined && (await payments.ofVendor(vendor, { limit: 1 })).length === 0)
    throw new MupibError('not_found', `no vendor "${vendor}" has presented a payment here`, { field: 'vendor' })
  const page = await listed(auditor, query)
  const verdictOf = verdictFinder(auditor, new Set(page.map(({ digest }) => digest)))
  const rows = []
  for await (const { time, digest } of inTurns(page)) {
    // Of a lost store's payment, the auditor has only the digest until the vendor presents it again.
    const payment = payments.presented(digest)?.payment
    if (vendor !== undefined && payment?.details.vendor !== vendor) continue
    const holder = payment && toHex(payment.holder)
    const { answer = 'pending', reason } = payments.authorization(digest)?.statement ?? {}
    const decided = payment && (await verdictOf(digest, payment))
    rows.push({
      time: isoTime(time),
      payment: digest,
      user: holder ? (auditor.trustTracker.people.nameOf(holder) ?? holder) : user,
      vendor: payment?.details.vendor,
      item: payment?.details.item,
      price: payment?.details.price,
      outcome: answer,
      ...(reason && { reason }),
      ...(decided && { verdict: decided.verdict, block: decided.block }),
    })
  }
  const last = page[paymentsPerPage - 1]
  return { payments: rows, next: last && `${last.time}-${last.digest}` }
}
