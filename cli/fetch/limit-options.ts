// The options with which `fetch` and `user proxy` limit what a wallet pays.
import type { Command } from '../terminal/program.ts'

export interface LimitFlags {
  readonly maxPrice?: string
  readonly budget?: string
  readonly topUp?: string
  readonly tab?: string
  readonly tabAhead?: string
  readonly tabTotal?: string
  readonly forgive?: string
  readonly allowPlainHttp?: boolean
  readonly user?: string
}

/** Adds all of `LimitFlags` but `--max-price`, which each command describes itself. */
export const withLimitOptions = (command: Command): Command =>
  command
    .option(
      '--budget <amount>',
      'the most that all paid calls of the wallet may cost in a day, or per /minute, /hour, /week, /month',
    )
    .option('--top-up <amount>', 'withdraw this much from the account if the wallet holds too little')
    .option('--tab <deposit>', 'pay through a tab where the seller offers one; the bank holds this much for it')
    .option('--tab-ahead <amount>', 'credit beyond what is needed, and the window of a stream (default: 1)')
    .option('--tab-total <amount>', 'the most that all tabs may hold together (default: four deposits)')
    .option('--forgive <vendor>', 'open a tab with this vendor although it has abused one')
    .option('--allow-plain-http', 'also pay another machine without TLS')
    .option('--user <name>', 'whose wallet, where --dir is the directory of a network')
