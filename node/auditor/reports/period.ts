// The auditor's books for a period: its journal in double entry, its profit, and what each vendor has sold.
//
// A transfer counts as paid when the auditor orders it, and valid tokens count as received with their verdict. So
// `assets:banks` is ahead of the banks' own books by the orders that are open.

import { countOf } from '../../party/journal/calendar.ts'
import {
  type EntryRange,
  entriesPerPage,
  isShiftedBy,
  type JournalEntry,
  type JournalPeriod,
  type JournalPosting,
  type Span,
} from '../../party/journal/entries.ts'
import type { Auditor } from '../auditor.ts'
import { figuresOf, type JournalTotals, reversed, type Total } from '../settlement/journal.ts'

/** After the loss of a store, the auditor may know only a vendor's key, or nothing. */
const vendorOf = ({ name, vendor }: Total): string => name || vendor || '(unknown)'

/** Returns the postings of an entry. For a total, they are the sums of its entries' postings. */
function postingsOf(total: Total): JournalPosting[] {
  if (total.kind === 'sale') {
    const { worth, paid } = figuresOf('sale', total)
    return [
      ['assets:tokens', worth],
      [`income:fees:${vendorOf(total)}`, paid - worth],
      ['assets:banks', -paid],
    ]
  }
  if (total.kind === 'verdict') {
    const { paid, margin, received, covered } = figuresOf('verdict', total)
    return [
      ['assets:banks', received],
      ['expenses:invalid-tokens', covered],
      ['assets:tokens', -(paid + margin)],
    ]
  }
  if (total.kind === 'removed_bank') {
    const { unpaid } = figuresOf('removed_bank', total)
    return [
      ['expenses:removed-banks', unpaid],
      ['assets:banks', -unpaid],
    ]
  }
  const { paid } = figuresOf('theft', total)
  return [
    ['expenses:thefts', paid],
    ['assets:banks', -paid],
  ]
}

type Around = Pick<JournalPeriod, 'after' | 'last' | 'counts'> & Record<'before' | 'upTo', JournalTotals>

/** Returns the entries of a period, and the totals before and after them. */
async function totalsAround(auditor: Auditor, span: Span): Promise<Around> {
  const { journal } = auditor.context
  // The corrections of a recovery have first dates, so they come before the period is closed.
  await auditor.bookCorrections()
  const operations = journal.calendar.rowsToClose(span)
  if (operations.length > 0) await auditor.context.write([{ operations }])
  const { from, to, ...range } = await journal.calendar.cut(span)
  const [before, upTo] = [await journal.totalsUpTo(from), await journal.totalsUpTo(to)]
  return { ...range, counts: [countOf(from), countOf(to)], before, upTo }
}

/** Returns whether a recovery may have moved entries into a period, or out of it. */
export const isShifted = async ({ context }: Auditor, span: Span): Promise<boolean> =>
  isShiftedBy(span, await context.journal.recoveries())

/** Returns the sums of a period's entries. */
export async function totalsIn(auditor: Auditor, span: Span): Promise<JournalTotals> {
  const { before, upTo } = await totalsAround(auditor, span)
  for (const total of before.values()) upTo.add(reversed(total))
  return upTo
}

export async function journalPeriod(auditor: Auditor, span: Span): Promise<JournalPeriod> {
  const { before, upTo, ...range } = await totalsAround(auditor, span)
  const balances = (totals: JournalTotals): JournalPosting[] => [...totals.values()].flatMap(postingsOf)
  return { ...range, opening: balances(before), closing: balances(upTo), isShifted: await isShifted(auditor, span) }
}

/** Returns the first page of a period's entries in a range. */
export async function journalPage({ context }: Auditor, asked: EntryRange & Span): Promise<JournalEntry[]> {
  const page: JournalEntry[] = []
  const isWithin = context.journal.calendar.within(asked)
  for await (const entry of context.journal.entries(asked)) {
    if (page.length === entriesPerPage) break
    if (!isWithin(entry)) continue
    const { number, time, reference, figures } = entry
    const kind = figures[0]! < 0n ? `${entry.kind}_reversal` : entry.kind
    page.push({ number, time, kind, reference, postings: postingsOf(entry) })
  }
  return page
}

/** Returns the profit, and each vendor's sales, fees and pay under all its keys. */
export function profitOf(totals: JournalTotals) {
  const vendors = new Map<string, { name: string; payments: number; sales: bigint; fees: bigint; pay: bigint }>()
  for (const total of totals.of('sale')) {
    const [name, { payments, worth, paid }] = [vendorOf(total), figuresOf('sale', total)]
    const sums = vendors.get(name) ?? { payments: 0, sales: 0n, pay: 0n }
    const [sales, pay] = [sums.sales + worth, sums.pay + paid]
    vendors.set(name, { name, payments: sums.payments + Number(payments), sales, fees: sales - pay, pay })
  }
  const fees = [...vendors.values()].reduce((sum, vendor) => sum + vendor.fees, 0n)
  const invalidTokens = figuresOf('verdict', totals.of('verdict')[0]).covered
  const thefts = figuresOf('theft', totals.of('theft')[0]).paid
  const removedBanks = figuresOf('removed_bank', totals.of('removed_bank')[0]).unpaid
  const profit = fees - invalidTokens - thefts - removedBanks
  const byName = [...vendors.keys()].sort().map(name => vendors.get(name)!)
  return { fees, invalidTokens, thefts, removedBanks, profit, vendors: byName }
}
