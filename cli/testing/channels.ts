// Opens a channel and pays in it as the commands do, but without their attempts and output, for tests.
import type { OpeningOptions } from '../../node/extensions/channels/buyer/wallet-channels.ts'
import { type Whose, withChannels } from '../channel/operations.ts'
import { type PayOptions, type Progress, payIn } from '../channel/paying.ts'

/** Opens a channel, or continues with one whose opening was interrupted. */
export const openChannel = (whose: Whose, options: OpeningOptions | { readonly channel: string }) =>
  withChannels(whose, async channels =>
    'channel' in options ? channels.resume(await channels.named(options.channel)) : channels.open(options),
  )

export const payChannel = (
  whose: Whose,
  given: string | undefined,
  options: PayOptions,
  onProgress: (progress: Progress) => void,
) =>
  withChannels(whose, async (channels, interrupted) =>
    payIn(channels, await channels.named(given), options, interrupted, onProgress),
  )
