// What the bank knows and the wallet's entries lack: refunds, and the deposits and payouts of a closed account. The page
// stores both, so that it can show them while the bank is away.
import { silentMs } from '../../../node/platform/http/client.ts'
import { FieldReader } from '../../../proto/field-reader.ts'
import type { Session } from './session.ts'
import type { Booking, PageStore } from './store.ts'

const limits = { limitMs: silentMs }
const refundsKept = 1_000

/** The kinds of entries with which money enters or leaves the bank, or comes from a lost wallet. */
export const bookingNames: Readonly<Record<string, string>> = {
  deposit: 'Paid in',
  wire: 'Paid in by transfer',
  chargeback: 'Transfer taken back',
  debit: 'Paid out or corrected by your bank',
  payout: 'Paid out by transfer',
  payout_return: 'Payout came back',
  move: 'From your earlier wallet',
}

/** If the bank does not answer, the stored refunds stay. */
export async function learnRefunds({ wallet, store }: Session): Promise<void> {
  const refunds = await wallet.refunds(refundsKept, limits).catch(() => [])
  if (refunds.length > 0) await store.keep({ refunds })
}

export const refundedOf = ({ records: { refunds = [] } }: PageStore, payment: string): bigint =>
  refunds.reduce((sum, refund) => (refund.payment === payment ? sum + refund.amount : sum), 0n)

/** Returns the account's deposits and payouts, newest first. Throws what asking the bank throws. */
async function bookingsOf({ wallet }: Session): Promise<Booking[]> {
  const bookings: Booking[] = []
  for (let after = 0; ;) {
    const page = new FieldReader(await wallet.statement(after, limits), "the bank's statement", 'malformed')
    const rows = page.array('rows', Infinity).map(row => new FieldReader(row, 'an entry', 'malformed'))
    if (rows.length === 0) return bookings.reverse()
    for (const row of rows) {
      after = row.integer('entry', after + 1, Number.MAX_SAFE_INTEGER)
      const booking = { time: Date.parse(row.text('time')), kind: row.text('kind'), amount: BigInt(row.text('amount')) }
      if (Object.hasOwn(bookingNames, booking.kind)) bookings.push(booking)
    }
  }
}

/** Asks the bank for the account, and stores whether it is closed. Throws what asking the bank throws. */
export async function learnAccount(session: Session): Promise<Record<string, unknown>> {
  const { wallet, store } = session
  const account = await wallet.account(limits)
  const known = store.records.closed
  if (account.closed) await store.keep({ closed: { bookings: await bookingsOf(session).catch(() => known?.bookings) } })
  else if (known) await store.keep({ closed: undefined })
  return account
}
