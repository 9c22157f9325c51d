// The attempts of `channel open` and `channel pay --count`.
import type { ClientChannelShown, OpeningOptions } from '../../node/extensions/channels/buyer/wallet-channels.ts'
import { checkNamesNoAttempt, endAttempts, withAttempt } from '../terminal/attempts.ts'
import type { Output } from '../terminal/output.ts'
import { type Command, outputOf } from '../terminal/program.ts'
import { type Whose, withChannels } from './operations.ts'
import { type Paid, type PayOptions, type Progress, payIn } from './paying.ts'

type Print<T> = (value: T, result: Output['result']) => void

/** Opens a channel, or continues the one of an equal command that was interrupted. The handle is the channel. */
export function openOnce(
  command: Command,
  whose: Whose,
  options: OpeningOptions | { readonly channel: string },
  print: Print<ClientChannelShown>,
): Promise<void> {
  return withChannels(whose, async channels => {
    const { home, store } = channels
    if ('channel' in options) {
      const channel = await channels.named(options.channel)
      print(await channels.resume(channel), outputOf(command).result)
      return endAttempts(home, handle => handle === channel)
    }
    // If the vendor refuses a channel that is open, the bank holds the money all the same.
    const isOpen = (channel: string, failure: unknown): true | undefined =>
      (failure !== undefined && store.certified(channel)?.status.state === 'open') || undefined
    const what = [options.vendor, options.payments, options.unit]
    return withAttempt(command, { home, what, isOpen }, async attempt => {
      const channel = attempt.store(attempt.earlier ?? (await channels.draft(options)))
      print(await (attempt.earlier ? channels.resume(channel) : channels.begin(channel)), attempt.result)
    })
  })
}

/**
 * Pays in a channel. With a count, the handle is the number of the last payment to make, so the repeat of an interrupted
 * command makes only those that are left.
 */
export function payOnce(
  command: Command,
  whose: Whose,
  given: string | undefined,
  options: PayOptions,
  onProgress: (progress: Progress) => void,
  print: Print<Paid>,
): Promise<void> {
  if (options.count === undefined) checkNamesNoAttempt(command, '--count')
  return withChannels(whose, async (channels, interrupted) => {
    const channel = await channels.named(given)
    const { made, paymentsMax } = await channels.shown(channel)
    const pay = (count?: number) => payIn(channels, channel, { ...options, count }, interrupted, onProgress)
    if (options.count === undefined) return print(await pay(), outputOf(command).result)
    let isOpen: boolean | undefined
    const intent = { home: channels.home, what: [channel, options.count], isOpen: () => isOpen }
    return withAttempt(command, intent, async ({ earlier, store, result }) => {
      const last = Number(store(earlier ?? String(Math.min(made + options.count!, paymentsMax))))
      const paid = await pay(Math.max(0, last - made))
      isOpen = paid.ended !== null || (interrupted.aborted && made + paid.paid < last)
      print(paid, result)
    })
  })
}
