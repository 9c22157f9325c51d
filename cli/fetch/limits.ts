// Turns the options of `fetch` and `user proxy` into a wallet's limits, and the library's hints into those of a command.
import { readFetchLimits } from '../../node/extensions/paywall/buyer/open-wallet.ts'
import type { FetchLimits } from '../../node/extensions/paywall/buyer/paying-client.ts'
import type { FullWallet } from '../../node/extensions/wallet.ts'
import { MupibError } from '../../proto/errors.ts'
import type { LimitFlags } from './limit-options.ts'

/** A request's body is held in memory, because it is sent twice. */
export const bodyBytesMax = 256 * 1024 * 1024

/** Throws `usage`, `bad_input`. Without `--max-price`, which only a dry run may lack, any price is allowed. */
export function limitsOf(wallet: FullWallet, flags: LimitFlags): FetchLimits {
  const { maxPrice, budget, topUp, tab: deposit, tabAhead: ahead, tabTotal: total, forgive } = flags
  if (deposit === undefined && (ahead ?? total ?? forgive) !== undefined)
    throw new MupibError('usage', '--tab-ahead, --tab-total and --forgive need --tab')
  const [, amount, per = 'day'] = /^([^/]*)(?:\/(.*))?$/s.exec(budget ?? '')!
  return readFetchLimits(wallet, {
    maxPrice: maxPrice ?? deposit ?? String(2n ** 63n - 1n),
    allowPlainHttp: flags.allowPlainHttp === true,
    ...(budget !== undefined && { budget: { amount: amount!, per: per as 'day' } }),
    ...(topUp !== undefined && { topUp }),
    ...(deposit !== undefined && { tab: { deposit, ahead, total, forgive } }),
  })
}

const commandWords: readonly (readonly [library: RegExp, command: string])[] = [
  [/wallet\.fetch\(.*\)/, '--tab DEPOSIT'],
  [/(call )?wallet\.closeTabs\(\)/, '"mupib channel close"'],
  [/tab\.deposit/g, '--tab'],
  [/tab\.(ahead|total)/g, '--tab-$1'],
  [/set tab: \{ forgive: \['(.*)'\] \}/, 'add --forgive $1'],
]

const reworded = (text: string): string => commandWords.reduce((now, [from, to]) => now.replace(from, to), text)

/** Returns an error that names options of the command in place of the library's. */
export function inCommandWords<T>(error: T): T | MupibError {
  if (!(error instanceof MupibError)) return error
  const { code, message, hint, fields, cause } = error
  return new MupibError(code, reworded(message), { ...fields, ...(hint && { hint: reworded(hint) }), cause })
}
