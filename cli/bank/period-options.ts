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

export const withJournal = (command: Command): Command =>
  withPeriod(command).addOption(
    new Option('--journal <format>', "print the period's double-entry journal instead").choices(['csv', 'hledger']),
  )
