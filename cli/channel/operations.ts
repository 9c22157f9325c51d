// Does the work of the commands `channel …`, on the wallet's own channels or at a vendor's till.

import type { ClientRule } from '../../node/extensions/channels/buyer/client-rules.ts'
import {
  type ClientChannelShown,
  isUnopened,
  notOpenYet,
  WalletChannels,
} from '../../node/extensions/channels/buyer/wallet-channels.ts'
import { hasLapsed } from '../../node/extensions/channels/limits.ts'
import type { Reputation } from '../../node/extensions/channels/relays.ts'
import { channelOperations } from '../../node/extensions/channels/seller/operations.ts'
import type { VendorChannelShown } from '../../node/extensions/channels/seller/streams.ts'
import { openVendorHome } from '../../node/extensions/till.ts'
import { channelsFolder, checkStoreIsThere, identityOf, runningService } from '../../node/party/party-home.ts'
import { renewIfDue } from '../../node/party/renewal.ts'
import { silentMs } from '../../node/platform/http/client.ts'
import { type Calls, remoteCalls } from '../../node/platform/http/operation.ts'
import { toMupibError } from '../../node/platform/runtime/errors.ts'
import { statOf } from '../../node/platform/runtime/files.ts'
import { interruptible, unlessAborted } from '../../node/platform/runtime/interrupt.ts'
import { atMost } from '../../node/platform/runtime/timers.ts'
import { vendorFolder } from '../../node/till/home.ts'
import { openWalletHome } from '../../node/wallet/home.ts'
import type { ChannelClaim } from '../../proto/channel/claims.ts'
import type { Digest } from '../../proto/crypto/hash.ts'
import { MupibError } from '../../proto/errors.ts'
import { isDigest } from '../../proto/payment/payment.ts'
import type { ChannelStatus } from '../../proto/verdict.ts'
import { closeWithoutVendor, closeWithVendor } from './paying.ts'

/** Whose channels: a wallet's folder, or a network's with the user's name. */
export interface Whose {
  readonly dir: string
  readonly user: string | undefined
  /** Decides in the channels; by default the rules of an honest client. */
  readonly step?: ClientRule
}

/** Does something with a wallet's channels until it is done or interrupted. */
export function withChannels<T>(
  { dir, user, step }: Whose,
  work: (channels: WalletChannels, interrupted: AbortSignal) => Promise<T>,
): Promise<T> {
  return interruptible(async interrupted => {
    const ending = new AbortController()
    const signal = AbortSignal.any([ending.signal, interrupted])
    const home = openWalletHome(dir, user)
    if (!statOf(channelsFolder(home))) checkStoreIsThere(home, 'for a new wallet, mupib user recover creates the store')
    await renewIfDue(home)
    const channels = await WalletChannels.open(home, signal, step).catch(inUse)
    try {
      return await work(channels, interrupted)
    } finally {
      ending.abort()
      await channels.close()
    }
  })
}

function inUse(error: unknown): never {
  if (toMupibError(error).code !== 'store_locked') throw error
  throw new MupibError('store_locked', 'another command uses the channels of this wallet', {
    hint: 'wait until it is done, or end it with Ctrl-C',
  })
}

/** How to end a channel. */
export interface CloseOptions {
  /** Without the vendor. */
  readonly alone: boolean
  /** Wait until the ledger has settled it. */
  readonly wait: boolean
}

/**
 * Ends a channel, with the vendor or alone, and submits the claim. Idempotent: a further call returns the channel's
 * present status on the ledger.
 */
export function closeChannel(whose: Whose, given: string | undefined, options: CloseOptions): Promise<ChannelStatus> {
  return withChannels(whose, async (channels, interrupted) => {
    const channel = await channels.named(given)
    const status = await closed(channels, channel, options.alone, interrupted).catch(error => {
      const hint = `mupib channel close ${channel}${options.alone ? ' --alone' : ''}`
      if (interrupted.aborted)
        throw new MupibError('stopped', 'the close was interrupted, and may have been begun', { hint })
      const failure = toMupibError(error)
      if (failure.code !== 'timeout' || failure.hint !== undefined) throw error
      throw new MupibError('timeout', `${failure.message}; the close may have been begun`, { hint })
    })
    if (status.state === 'settled') return status
    if (options.wait) return unlessAborted(interrupted, channels.settled(channel))
    if (status.state === 'closing') await channels.consent(channel, status.index)
    return status
  })
}

async function closed(
  channels: WalletChannels,
  channel: Digest,
  alone: boolean,
  signal: AbortSignal,
): Promise<ChannelStatus> {
  const before = channels.store.certified(channel)?.status
  if (before?.state === 'settled') return before
  // Do not sign a claim for a draft: the ledger could still open the channel, but the client could never pay from it.
  if (!before) {
    const status = await channels.ask(channel).catch(error => {
      if (!isUnopened(error)) throw error
      if (!hasLapsed(channels.terms(channel), channels.home.genesis)) throw notOpenYet(channel)
      throw new MupibError('not_found', 'no opening of this channel is known, and it is too late for one', {
        hint: 'the bank gives back what it held, unless mupib channel show finds it open later',
      })
    })
    if (status.state === 'settled') return status
  }
  const claim = await claimOf(channels, channel, alone, signal)
  if (!claim) return channels.ask(channel)
  return channels.learn(await channels.ledger.close(channel, channels.terms(channel), claim))
}

/** Returns the client's final claim; undefined if there can be none because the channel has already ended. */
async function claimOf(
  channels: WalletChannels,
  channel: Digest,
  alone: boolean,
  signal: AbortSignal,
): Promise<ChannelClaim | undefined> {
  const stored = channels.store.progress(channel)?.claim
  if (stored) return stored
  try {
    return await (alone ? closeWithoutVendor : closeWithVendor)(channels, channel, signal)
  } catch (error) {
    if (!['refused', 'already_settled'].includes(toMupibError(error).code)) throw error
    const status = await channels.ask(channel).catch(() => undefined)
    if (!status || status.state === 'open') throw error
    return undefined
  }
}

/** Updates the status of channels, waiting a few seconds at most. Calls `onGap` if some of them got no answer. */
async function update(
  channels: WalletChannels,
  which: readonly Digest[],
  onGap: (note: string) => void,
): Promise<void> {
  const open = which.filter(channel => channels.store.certified(channel)?.status.state !== 'settled')
  let unasked = open.length
  const ask = async (channel: Digest): Promise<void> => {
    const failure = await channels.ask(channel).then(() => undefined, toMupibError)
    // "Not opened" is an answer too: the channel is still a draft.
    if (!failure || isUnopened(failure)) unasked -= 1
  }
  if (open.length > 0) await atMost(silentMs, channels.hearNews())
  // Ask about all channels at once. A silent bank or auditor delays each by seconds, and a draft can take the whole
  // time limit.
  await atMost(silentMs, Promise.all(open.map(ask)))
  if (unasked > 0) onGap(`no bank or auditor has answered for ${unasked} of the channels, whose state may have changed`)
}

/** Updates all channels of a wallet, and returns those that are no tabs. */
export async function showChannels(whose: Whose, onGap = (_: string): void => {}): Promise<ClientChannelShown[]> {
  return withChannels(whose, async channels => {
    await update(channels, await channels.store.channels(), onGap)
    return channels.list()
  })
}

/** Returns one channel, with both parties' reputations at its bank. */
export async function showChannel(
  whose: Whose,
  given: string,
  onGap = (_: string): void => {},
): Promise<
  ClientChannelShown & { readonly reputations?: { readonly client: Reputation; readonly vendor: Reputation } }
> {
  return withChannels(whose, async channels => {
    const channel = await channels.named(given)
    const [reputations] = await Promise.all([
      atMost(silentMs, channels.reputations(channel)).catch(() => undefined),
      update(channels, [channel], onGap),
    ])
    return { ...(await channels.shown(channel)), ...(reputations ? { reputations } : {}) }
  })
}

/** Returns the operations on the channels of a vendor's running till. Throws `refused`, `unreachable`. */
function tillChannels(dir: string, vendor: string): Calls<typeof channelOperations> {
  const home = openVendorHome(dir, vendor)
  if (!home.own.channels)
    throw new MupibError('refused', `${vendor} takes no channels`, { hint: 'its config.json has no "channels"' })
  const running = runningService(dir, 'vendor', vendorFolder(vendor))
  if (!running)
    throw new MupibError('unreachable', `the vendor ${vendor} does not run`, {
      hint: `mupib vendor serve --vendor ${vendor} starts it`,
    })
  return remoteCalls(channelOperations, identityOf(home), running.http)
}

/** Returns the channels of a vendor whose till is running, or the one that is named. Throws `unreachable`, `not_found`. */
export async function vendorChannels(
  dir: string,
  vendor: string,
  given?: string,
): Promise<readonly VendorChannelJson[]> {
  const till = tillChannels(dir, vendor)
  if (given !== undefined && isDigest(given)) return [await till.channel({ channel: given })]
  const reply = await till.channels()
  if (given === undefined) return reply.channels
  const found = reply.channels.filter(({ channel }) => channel.startsWith(given))
  if (found.length === 1) return found
  throw new MupibError('not_found', `${vendor} has ${found.length === 0 ? 'no' : 'more than one'} channel ${given}`)
}

/** Has a vendor end a channel alone and claim what it was paid. Throws `unreachable`, `not_found`. */
export async function endVendorChannel(dir: string, vendor: string, given: string): Promise<VendorChannelJson> {
  const found = await vendorChannels(dir, vendor, given)
  return tillChannels(dir, vendor).close({ channel: found[0]!.channel })
}

/** A channel as the till sends it, with amounts as text. */
export type VendorChannelJson = Omit<VendorChannelShown, 'unit' | 'paid'> & {
  readonly unit: string
  readonly paid?: string
}
