// `bank unmatched`: the wires that wait and what to do about each, or all wires and how each was booked.
import type { Explained } from '../../../node/extensions/bank-files/explanations.ts'
import type { WaitReason } from '../../../node/extensions/bank-files/store.ts'
import { type Wire, wireLimits } from '../../../node/extensions/bank-files/wire.ts'
import { printableLine, shortened } from '../../../proto/formatting.ts'
import { type Column, type Output, table } from '../../terminal/output.ts'
import { withBooks } from '../lazy.ts'
import { moneyIn } from '../money.ts'

export interface UnmatchedOptions {
  readonly all?: boolean
  readonly offline?: boolean
}

const askBank =
  'ask your real bank what it has paid. Then "assign ID --against PAYOUT|BATCH", with --except for each rejected payout, or else "assign ID --own"'
const advice: Readonly<Record<WaitReason, string>> = {
  applicant: 'nothing to do: the account gets it when it opens',
  sending_back: 'nothing to do: the next batch sends it back',
  unknown_reference: 'wait until its sender applies, or "assign ID NAME|REFERENCE", or "send-back ID"',
  no_reference: '"assign ID NAME|REFERENCE", or "send-back ID", or "assign ID --own"',
  sum: 'import its details (camt.054). Without them, "assign ID --own", and "deposit" each part',
  returned: 'ask your real bank what it undoes. Then "assign ID NAME", or for a debit "assign ID --against CREDIT"',
  unknown_payout: 'the store is an old copy: import the kept batches',
  payout_differs: askBank,
  maybe_payout: askBank,
  maybe_repeat:
    'ask your real bank whether it is a second payment. If so, assign it. If not, or if you have deposited it by hand, "assign ID --own"',
  late: 'if you have deposited this credit by hand, "assign ID --own". If not, assign it',
}
/** A late statement makes the payouts of its gap pending again. After `--own` they would stay pending. */
const lateDebit =
  'ask your real bank what this debit was. If it has paid payouts, "assign ID --against PAYOUT|BATCH", even if you have set the gap against them. If it has undone a credit, "assign ID --against CREDIT". Only otherwise "assign ID --own"'

/** A report may lack all texts, and the bank cannot send a credit back without its sender's IBAN. */
const noSender =
  'import the statement of its day, which may name its sender. Or ask your real bank, and "assign ID NAME|REFERENCE" or "assign ID --own"'
const doubtfulSum =
  'this is several credits. If they are booked or deposited already, "assign ID --own". If not, import its details (camt.054)'

const mayBeEarly =
  'a report may have credited it early. If it is that credit, assign it to the same account, which pays nothing again. If not, wait for the statement that confirms that credit'
const mayHoldEarly =
  'a report may have credited a part of it early. Import its details (camt.054). Without them, first take that credit back with "assign EARLY --own --correct"'

function adviceOn({ reason, amount, iban, isSum, early }: Explained): string | undefined {
  if (early) return isSum ? mayHoldEarly : mayBeEarly
  const isDebit = amount.startsWith('-')
  if (reason === 'late' && isDebit) return lateDebit
  if ((reason === 'late' || reason === 'maybe_repeat') && isSum && !isDebit) return doubtfulSum
  if (reason === 'no_reference' && !iban) return noSender
  return reason && advice[reason]
}

async function pagesOf(page: (last: Explained | undefined) => Promise<{ wires: Explained[] }>): Promise<Explained[]> {
  const all: Explained[] = []
  for (;;) {
    const { wires } = await page(all.at(-1))
    all.push(...wires)
    if (wires.length < wireLimits.pageWires) return all
  }
}

/** Returns a table of the details of a sum that do not add up, if it has any. */
export function partsText(title: string, { parts }: Pick<Wire, 'parts'>, money: (amount: string) => string): string[] {
  const columns: Column<NonNullable<typeof parts>[number]>[] = [
    { head: 'amount', cell: ({ amount }) => amount && money(amount), right: true },
    { head: `details of ${title}, which do not add up to it`, cell: ({ text }) => text },
  ]
  return parts ? [table(parts, columns)] : []
}

function rowOf(wire: Explained) {
  const { id, date, amount, reason, name, iban, reference, text, note, endToEndId, bankReference } = wire
  const { bookedAs, to, why, candidates, rivals, early, parts } = wire
  const booking = {
    bookedAs,
    to,
    why,
    candidates,
    mayRepeat: reason && (early ?? rivals),
    advice: adviceOn(wire),
    ...(parts && { parts }),
  }
  return { id, date, amount, reason, name, iban, reference, text, note, endToEndId, bankReference, ...booking }
}

/** Shows an early credit and the entry that has confirmed it as one wire, with the day and reference of that entry. */
function withConfirmations(wires: readonly Explained[]): Explained[] {
  const confirming = new Map(wires.flatMap(wire => (wire.bookedAs === 'confirms' ? [[wire.to[0], wire] as const] : [])))
  return wires.flatMap(wire => {
    const { date, bankReference } = confirming.get(wire.id) ?? wire
    const isOpen = wire.isEarly && !wire.reason && !confirming.has(wire.id)
    const why = isOpen && wire.decision === undefined ? 'early, and on no statement yet' : wire.why
    return wire.bookedAs === 'confirms' ? [] : [{ ...wire, date, bankReference, why }]
  })
}

export async function listUnmatched(output: Output, options: UnmatchedOptions): Promise<void> {
  const money = await moneyIn(output.dir)
  const wires = await withBooks(output, options, ({ wires: bank }) =>
    options.all
      ? pagesOf(last => bank.list({ after: last?.id }))
      : pagesOf(last => bank.waiting({ after: last?.number ?? 0 })),
  )
  const rows = withConfirmations(wires)
    .sort((a, b) => a.number - b.number)
    .map(rowOf)
  type Row = (typeof rows)[number]
  const booking: Column<Row>[] = [
    {
      head: 'booked as',
      cell: row =>
        [row.bookedAs, ...row.to.slice(0, 1), ...(row.to.length > 1 ? [`+${row.to.length - 1}`] : [])].join(' '),
    },
    { head: 'why', cell: row => row.why },
  ]
  const columns: Column<Row>[] = [
    { head: 'id', cell: row => row.id },
    { head: 'date', cell: row => row.date },
    { head: 'amount', cell: row => money(row.amount), right: true },
    ...(options.all ? booking : [{ head: 'reason', cell: (row: Row) => row.why }]),
    { head: 'other party', cell: row => shortened(row.name, 35) },
    { head: 'IBAN', cell: row => row.iban },
    { head: 'text', cell: row => shortened(row.reference || row.text || row.note, 60) },
  ]
  output.result(rows, () => {
    const guesses = rows.flatMap(({ id, candidates = [], mayRepeat }) => [
      ...(candidates.length > 0 ? [`${id} may be for ${candidates.join(' or ')}`] : []),
      ...(mayRepeat ? [`${id} may repeat ${mayRepeat}`] : []),
    ])
    const steps = new Set(rows.flatMap(row => (row.advice ? [`${row.reason}: ${row.advice}`] : [])))
    const notes = [guesses, [...steps]].map(lines => lines.map(printableLine).join('\n'))
    const sums = rows.flatMap(row => (row.reason ? partsText(row.id, row, money) : []))
    return [table(rows, columns, options.all ? 'no wires' : 'nothing waits'), ...sums, ...notes]
      .filter(Boolean)
      .join('\n\n')
  })
  if (!options.all && rows.some(({ reason }) => reason !== 'applicant' && reason !== 'sending_back'))
    process.exitCode = 1
}
