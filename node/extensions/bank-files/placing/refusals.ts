// Tells the operator why the bank refuses a statement, and which export settles that.
import { MupibError } from '../../../../proto/errors.ts'
import { type Currency, formatAmount } from '../../../../proto/money.ts'
import type { StatementHead } from '../wire.ts'
import type { History, Incoming } from './history.ts'
import type { Placement } from './placement.ts'

export const interruptedError = ({ id }: StatementHead): MupibError =>
  new MupibError('conflict', `the import of statement ${id} was interrupted`, {
    hint: 'repeat it with the same pages, or with another export of its days: mupib bank import FILE',
    reason: 'interrupted',
    unfinished: id,
  })

/** Returns the refusal of a statement that does not continue the balances. It names the gap that the operator could accept. */
export function misfitError(
  { first, last: { closingDate } }: Incoming,
  history: History,
  { reason, gap, since }: NonNullable<Placement['misfit']>,
  currency: Currency,
): MupibError {
  const last = history.head!
  const [opening, balance] = [first.opening, last.closing].map(amount => formatAmount(amount, currency))
  const accept = 'add --accept-gap --decisions FILE'
  const [cause, hint] =
    reason === 'older'
      ? [
          `it is from ${first.openingDate} to ${first.closingDate}, which is older, and differs from what is booked for those days`,
          `name all its pages, add an export of the whole month, or else leave it out. Only if your real bank says that it ends with today's balance, ${accept}`,
        ]
      : [
          reason === 'pages'
            ? 'it does not fit without its other pages'
            : opening === balance
              ? 'it may continue the booked entries of its day, or repeat some of them'
              : `there is a gap, since its opening balance is ${opening} and the last closing balance ${balance}`,
          `fetch the whole days from ${since} to ${closingDate}, with all pages; they may overlap booked ones. If that is not enough, fetch the statement of each day, or the whole month. If your real bank cannot give them, ${accept}`,
        ]
  const message = `statement ${first.id} does not follow statement ${last.id}: ${cause}`
  return new MupibError('conflict', message, {
    hint,
    reason: reason === 'pages' ? 'gap' : reason,
    statement: first.id,
    gap,
  })
}

export const numbersError = (last: StatementHead, next: StatementHead): MupibError =>
  new MupibError(
    'conflict',
    `statement ${next.id} does not follow statement ${last.id}: there is a gap between their numbers, ${last.sequence} and ${next.sequence}`,
    {
      hint: `import every statement since ${last.closingDate}; if your real bank skips numbers, add --ignore-numbers`,
      reason: 'gap_in_numbers',
      statement: next.id,
    },
  )
