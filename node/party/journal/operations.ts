// The two operations with which a command exports the journal of a bank or an auditor.
import { operationOn } from '../../platform/http/operation.ts'
import { count, list, report } from '../../platform/http/schemas.ts'
import type { AskedEntries, EntryRange, JournalEntry, JournalPeriod, Span } from './entries.ts'

const milliseconds = { ...count, description: 'milliseconds since 1970' } as const

/** The fields of a query that name a period. */
export const span = { start: milliseconds, end: milliseconds }

export const journalOperations = <Party>(
  period: (party: Party, asked: AskedEntries) => Promise<JournalPeriod>,
  page: (party: Party, range: EntryRange & Span) => Promise<JournalEntry[]>,
) => ({
  period: operationOn<Party>()('GET /journal', "the numbers of a period's entries, and the balances around them", {
    isScan: true,
    isLong: true,
    query: { ...span, after: count },
  }).does((party, asked) => period(party, asked)),
  entries: operationOn<Party>()(
    'GET /journal/:after/:last',
    "the first page of a period's entries after one, up to another",
    {
      isScan: true,
      params: { after: count, last: count },
      query: span,
      answer: list(report),
    },
  ).does((party, range) => page(party, range)),
})
