// The attempts of `user withdraw|pay|return`. Their handle names the entries that the command has put into the wallet's
// journal, each by number and time, because the number of an entry that was never stored or was dropped is used again.
import { isOpenEntry, type WalletEntry } from '../../node/wallet/entries.ts'
import type { Outcome } from '../../node/wallet/entry-runner.ts'
import type { WalletCore } from '../../node/wallet/wallet.ts'
import { MupibError } from '../../proto/errors.ts'
import { endAttempts, withAttempt } from '../terminal/attempts.ts'
import type { Output } from '../terminal/output.ts'
import type { Command } from '../terminal/program.ts'

const nameOf = ({ number, time }: WalletEntry): string => `${number}@${time}`

const entriesOf = ({ state }: WalletCore, handle: string): WalletEntry[] =>
  handle.split(' ').flatMap(name => {
    const entry = state.entry(Number.parseInt(name, 10))
    return entry && nameOf(entry) === name ? entry : []
  })

/** The work of a command. */
interface Work<T extends WalletEntry> {
  /** The kind of its entries. Those of other kinds only make change, which the wallet finishes by itself. */
  readonly kind: T['kind']
  readonly what: readonly unknown[]
  begin(): Promise<readonly Outcome<T>[]>
  print(outcomes: readonly Outcome<T>[], result: Output['result']): void | Promise<void>
}

/** Finishes the entries of an equal command that was interrupted, or else begins new ones. Throws like `withAttempt`. */
export function finishOrBegin<T extends WalletEntry>(
  command: Command,
  wallet: WalletCore,
  work: Work<T>,
): Promise<void> {
  const { home, state } = wallet
  const isOpen = (handle: string, failure: MupibError | undefined): boolean =>
    state.hasFailed ||
    failure?.code === 'unfinished' ||
    entriesOf(wallet, handle).some(entry => failure !== undefined || isOpenEntry(entry))
  return withAttempt(command, { home, what: work.what, isOpen }, async ({ id, earlier, store, result }) => {
    const entries = earlier === undefined ? [] : (entriesOf(wallet, earlier) as T[])
    if (entries.length > 0) return work.print(await wallet.finish(entries), result)
    // A wallet that was restored since may have lost the entries of an attempt that has moved its money.
    if (earlier && (state.restoration?.restoredAt ?? 0) >= Number.parseInt(earlier.split('@')[1]!, 10))
      throw new MupibError('unfinished', 'an equal command may have moved money before this wallet was restored', {
        hint: `ask the bank or the vendor; to move the money anew, repeat the command with --anew ${id}`,
        attempt: id,
      })
    state.beforeNew = added => {
      if (added[0]?.kind !== work.kind) return
      store(added.map(nameOf).join(' '))
      state.beforeNew = undefined
    }
    return work.print(await work.begin(), result)
  })
}

/** Ends the attempts that `user recover` has finished and printed. */
export function endRecovered(wallet: WalletCore, outcomes: readonly Outcome[]): Promise<void> {
  const printed = outcomes.map(({ entry }) => nameOf(entry))
  const isDone = (handle: string): boolean => !wallet.state.hasFailed && !entriesOf(wallet, handle).some(isOpenEntry)
  return endAttempts(wallet.home, handle => handle.split(' ').some(name => printed.includes(name)) && isDone(handle))
}
