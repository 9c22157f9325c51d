// The options of commands that report on a period. period.ts reads them, and is loaded only when a command runs.
import { Option } from 'commander'
import type { Command } from '../terminal/program.ts'
import type { PeriodOptions } from './period.ts'

export interface JournalOptions extends PeriodOptions {
  readonly journal?: string
}

export const withPeriod = (command: Command): Command =>
  command
    .option('--from <date>', 'the first day (in UTC), or a time with its zone')
    .option('--to <date>', 'the last day, or the time at which the period ends')

const journalNotes = `
A period in another zone begins and ends at times such as 2027-01-01T00:00+01:00.
A journal begins with the opening balances, and ends with the closing ones. A debit is positive, and a credit negative.
Income and expenses start at 0; their earlier sum is equity:earlier-profit. The reference of an opening or a closing is
a mark, and a file continues another one only if it opens with the mark with which that one closes.
  csv      has a row for each posting, in minor units, with the account's balance afterwards
  hledger  has the currency, and dates in UTC; it needs a UTF-8 locale. Join consecutive periods with cat, and hledger
           compares their marks in the account period-end. Its syntax is escaped as in a URL, such as %3B for ";".
Export nothing while the clock is ahead, or later entries get the time at which the exported period ends.`

export const withJournal = (command: Command): Command =>
  withPeriod(command)
    .addOption(
      new Option('--journal <format>', "print the period's double-entry journal instead").choices(['csv', 'hledger']),
    )
    .addHelpText('after', journalNotes)
