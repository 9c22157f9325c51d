// Measures how long a till's claims take if all of its channels end at once. Its limit on channels assumes 50 ms for each
// (node/extensions/channels/seller/channel-offers.ts).
import { setTimeout as pause } from 'node:timers/promises'
import { payIn } from '../../cli/channel/paying.ts'
import { rounded } from '../../cli/terminal/statistics.ts'
import { WalletChannels } from '../../node/extensions/channels/buyer/wallet-channels.ts'
import type { Digest } from '../../proto/crypto/hash.ts'
import { MupibError } from '../../proto/errors.ts'
import { type Operator, openNetworkClient, openUser, tillOperator } from '../load/network-client.ts'
import { actorNamed } from '../network/folders.ts'
import { onScratchNetwork, type Progress } from '../network/network.ts'
import type { BenchOptions, BenchRow } from './row.ts'

const vendor = 'till'
/**
 * Together, these clients fill just under half of a till's limit on channels. Beyond half, a till accepts only a few
 * channels from each client.
 */
const clients = 9
const channelsOfClientMax = 64
const pollMs = 100
const opening = { vendor, payments: 1, suite: 'schnorr', expiresInMs: 86_400_000 } as const
const once = { count: 1, rate: undefined, seconds: undefined, ahead: 1, out: undefined }

/** Opens channels until a time of the monotonic clock, and pays once in each. */
async function openPaid(wallet: WalletChannels, until: number, signal: AbortSignal): Promise<Digest[]> {
  const opened: Digest[] = []
  do {
    const { channel } = await wallet.open(opening)
    await payIn(wallet, channel, once, signal, () => {})
    opened.push(channel)
  } while (opened.length < channelsOfClientMax && performance.now() < until)
  return opened
}

/**
 * Polls the till until a channel is settled. Throws `bug` unless the till got its payment. Waiting in the wallets would
 * distort the result: each would check the updates of all channels, which takes longer than the claims.
 */
async function claimed(till: Operator, channel: Digest, signal: AbortSignal): Promise<void> {
  for (;;) {
    const { paid } = await till<{ paid?: string }>('GET', `/channels/${channel}`)
    if (paid === '1') return
    if (paid !== undefined) throw new MupibError('bug', `channel ${channel} paid ${paid} instead of 1`)
    await pause(pollMs, undefined, { signal })
  }
}

/** Opens channels for `seconds`, up to 576, and returns the time from the end of all to their settlement. */
export function benchClaims(options: BenchOptions, progress: Progress, signal: AbortSignal): Promise<BenchRow[]> {
  const { validators, seconds } = options
  return onScratchNetwork({ validators, vendors: [vendor] }, progress, signal, async network => {
    const wallets: WalletChannels[] = []
    try {
      const networkClient = openNetworkClient(network.files)
      for (let client = 1; client <= clients; client++) {
        const home = await openUser(networkClient, `client-${client}`, BigInt(channelsOfClientMax))
        wallets.push(await WalletChannels.open(home, signal))
      }
      progress(`opening channels for up to ${seconds} s`)
      const until = performance.now() + seconds * 1_000
      const all = (await Promise.all(wallets.map(wallet => openPaid(wallet, until, signal)))).flat()

      progress(`ending ${all.length} channels at once`)
      const till = tillOperator(network.files, actorNamed(network.files, vendor))
      const begun = performance.now()
      await Promise.all(all.map(channel => till('POST', `/channels/${channel}/close`)))
      for (const channel of all) await claimed(till, channel, signal)
      const ms = performance.now() - begun
      return [
        {
          operation: "a claim, if all of a till's channels end at once",
          value: rounded(ms / all.length),
          unit: 'ms',
          detail: `${all.length} channels settled in ${rounded(ms / 1_000)} s; a till's limit on channels assumes 50 ms`,
        },
      ]
    } finally {
      await Promise.all(wallets.map(wallet => wallet.close()))
    }
  })
}
