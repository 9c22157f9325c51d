// Payments in brief, for people who watch the auditor at work: the newest ones with their answers, and any single one
// with its tokens.
import { toHex } from '../../../proto/bytes.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import { serialText } from '../../../proto/payment/serial.ts'
import type { Auditor } from '../auditor.ts'

function purchaseJson({ trustTracker, context }: Auditor, digest: Digest): Record<string, unknown> | undefined {
  const stored = context.store.payments.presented(digest)
  const authorization = context.store.payments.authorization(digest)
  if (!stored || !authorization) return undefined
  const { holder, details, tokens } = stored.payment
  const { answer, reason, time } = authorization.statement
  const { vendor, item, price } = details
  const user = trustTracker.people.nameOf(toHex(holder)) ?? toHex(holder)
  return {
    digest,
    user,
    vendor,
    item,
    price,
    tokens: tokens.length,
    answer,
    reason,
    takenAt: stored.takenAt,
    answeredAt: time,
  }
}

/** A search by vendor or by the beginning of a digest finds at most so many payments. */
const foundMax = 60

type PurchasesQuery = { since?: number | undefined; vendor?: string | undefined; begins?: string | undefined }

/** `GET /purchases`. */
export async function newestPurchases(
  auditor: Auditor,
  { since = 0, vendor, begins }: PurchasesQuery,
): Promise<Record<string, unknown>> {
  const { newest, store } = auditor.context
  let { next, payments, verdictsMs } = newest.since(since)
  if (begins) payments = await store.payments.beginningWith(begins, foundMax)
  else if (vendor)
    payments = (await store.payments.ofVendor(vendor, { limit: foundMax, reverse: true })).map(({ digest }) => digest)
  const purchases = payments.map(digest => purchaseJson(auditor, digest)).filter(purchase => purchase !== undefined)
  return { next, purchases, verdictsMs }
}

/** `GET /purchases/:digest`, with the serials of its tokens. Throws `not_found`. */
export function purchaseOf(auditor: Auditor, digest: Digest): Record<string, unknown> {
  const purchase = purchaseJson(auditor, digest)
  const stored = auditor.context.store.payments.presented(digest)
  if (!purchase || !stored) throw new MupibError('not_found', `no payment ${digest} was presented here`)
  const { members } = auditor.home
  const serials = stored.payment.tokens.map(({ group, index }) =>
    serialText(members, group.bank, group.publication, index),
  )
  return { ...purchase, serials }
}
