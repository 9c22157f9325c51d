// Pays in a channel at some rate, for a time or a number of payments, as `channel pay` does.

import { setMaxListeners } from 'node:events'
import { constants, open } from 'node:fs/promises'
import { dirname } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { isatty } from 'node:tty'
import { ChannelClient, type Unit } from '../../node/extensions/channels/buyer/client.ts'
import { noItem } from '../../node/extensions/channels/buyer/client-rules.ts'
import { ChannelConnection } from '../../node/extensions/channels/buyer/connection.ts'
import type { WalletChannels } from '../../node/extensions/channels/buyer/wallet-channels.ts'
import { channelLimits, isExpired } from '../../node/extensions/channels/limits.ts'
import { silentMs } from '../../node/platform/http/client.ts'
import { deadline, following } from '../../node/platform/runtime/deadline.ts'
import { toMupibError } from '../../node/platform/runtime/errors.ts'
import { statOf } from '../../node/platform/runtime/files.ts'
import { syncPath } from '../../node/platform/runtime/folders.ts'
import { aborted, unlessAborted } from '../../node/platform/runtime/interrupt.ts'
import { abandon } from '../../node/platform/runtime/shut-down.ts'
import { atMost } from '../../node/platform/runtime/timers.ts'
import type { ChannelClaim } from '../../proto/channel/claims.ts'
import type { Digest } from '../../proto/crypto/hash.ts'
import { MupibError } from '../../proto/errors.ts'
import { percentile, rounded } from '../terminal/statistics.ts'

export interface PayOptions {
  /** Most payments to make; by default all that the channel has left. */
  readonly count: number | undefined
  /** Payments per second; by default as fast as they are served. */
  readonly rate: number | undefined
  readonly seconds: number | undefined
  /** Most units paid for before they arrive, which is what is at risk. */
  readonly ahead: number
  /** File for what is delivered. */
  readonly out: string | undefined
}

/** Progress of a run of payments; money in minor units. */
export interface Progress {
  readonly channel: Digest
  /** Payments in this run, and units received for them. */
  readonly paid: number
  readonly served: number
  readonly seconds: number
  readonly perSecond: number
  /** Over the whole channel. */
  readonly spent: bigint
  readonly left: number
}

/** The result of a run. */
export interface Paid extends Progress {
  /** Time from payment to unit, in milliseconds. */
  readonly p50Ms: number | null
  readonly p99Ms: number | null
  /** Why it ended early. */
  readonly ended: string | null
}

/** How long to wait at the end for units already paid for, in milliseconds, unless the vendor has been silent that long. */
const lastUnitsMs = 5_000
/**
 * A run with a rate catches up on delays of up to this many milliseconds. It does not catch up after an outage, because
 * the user does not want to pay for that time.
 */
const catchUpMs = 1_000

/** How long a vendor may take to agree to a close, or to serve the next unit before that, in milliseconds. */
const agreementMs = 15_000

/**
 * Pays as the options say, until the channel is exhausted or the signal aborts. Throws `not_found`, `undecided`,
 * `unreachable`, `certificate_dead`, `refused`.
 */
export async function payIn(
  channels: WalletChannels,
  channel: Digest,
  options: PayOptions,
  signal: AbortSignal,
  onProgress: (progress: Progress) => void,
): Promise<Paid> {
  const { multiaddrs, chunkBytes, hasEnded, certificate } = await channels.listening(channel)
  await channels.checkVendor(certificate)
  const { ahead, out } = options
  // aborts if the channel is settled or expires, its vendor is revoked, or what is delivered cannot be written
  const over = new AbortController()
  const { made, state } = await channels.shown(channel)
  // An old copy of the store does not know that the client has closed the channel. A payment after that close would
  // prove the client guilty of cheating.
  if (state !== 'open' && !channels.store.progress(channel)?.claim)
    throw new MupibError('refused', `the channel is ${state}`, { hint: 'mupib channel show' })
  const earlier = { made, served: channels.store.progress(channel)?.count ?? 0 }
  const file = out === undefined ? undefined : await openUnits(out, chunkBytes, earlier, error => over.abort(error))
  let onUnit = (): void => {}
  const connection = await ChannelConnection.open(channels, channel, multiaddrs, {
    ahead,
    ...(file && { keep: file.keep }),
    onUnit: () => onUnit(),
    onSettled: error => over.abort(error),
  })
  const { client } = connection
  // This includes units that an earlier, interrupted run has paid for.
  const isServed = (): boolean => client.served === client.made
  const terms = channels.terms(channel)
  const { expiryMarginMs } = channelLimits
  const run = new Run(client, terms, channel, hasEnded ? { ...options, count: 0 } : options)
  const ticking = setInterval(() => {
    onProgress(run.progress())
    channels.checkVendor(certificate).catch(error => over.abort(error))
    // The rules report expiry only at the next payment, which may wait for ever for an earlier unit. So check it here.
    if (isExpired({ terms, expiryMarginMs }, Date.now())) over.abort(new MupibError('refused', 'not paid: expired'))
  }, 1_000)
  try {
    const ending = AbortSignal.any([signal, over.signal])
    await run.pay(ending)
    // a run that pays nothing fetches what an earlier one has paid for, for as long as units keep coming
    let isComing = run.progress().paid === 0
    const ended = aborted(ending).then(() => false)
    while (isComing && !isServed()) {
      const next = Promise.withResolvers<boolean>()
      onUnit = () => next.resolve(true)
      isComing = (await atMost(lastUnitsMs, Promise.race([next.promise, ended]))) ?? false
    }
    if (over.signal.aborted) return run.result(toMupibError(over.signal.reason).message)
    if (!isServed()) return run.result(`${client.made - client.served} paid units have not arrived`)
    if (hasEnded) return run.result('the vendor has ended the channel')
    return run.result(client.isCurrent || run.total === 0 ? null : 'the vendor has not answered')
  } finally {
    clearInterval(ticking)
    await connection.stop()
    await file?.close()
  }
}

/**
 * Ends a channel together with its vendor. Throws `timeout` if it does not answer, `refused` if it does not agree, and
 * as `payIn` does.
 */
export async function closeWithVendor(
  channels: WalletChannels,
  channel: Digest,
  signal: AbortSignal,
): Promise<ChannelClaim> {
  const { multiaddrs } = await channels.listening(channel)
  const silent = Promise.withResolvers<never>()
  const hint = 'mupib channel close --alone ends the channel without it; if this wallet is an old copy, let it expire'
  const giveUp = (): void => silent.reject(new MupibError('timeout', 'the vendor does not answer', { hint }))
  let timer: NodeJS.Timeout | undefined
  const waitAnew = (): void => {
    clearTimeout(timer)
    timer = setTimeout(giveUp, agreementMs)
  }
  // a vendor first serves what was paid ahead, which takes a while with slow locks or a slow link
  const connection = await ChannelConnection.open(channels, channel, multiaddrs, { onUnit: waitAnew })
  try {
    waitAnew()
    return await unlessAborted(signal, Promise.race([connection.client.close(), silent.promise]))
  } finally {
    await connection.stop().finally(() => clearTimeout(timer))
  }
}

/**
 * Ends a channel without its vendor's consent. A close from an old copy of the store would count as cheating, so the
 * vendor first gets a moment to show what it holds (CC3). Throws `refused` for such a copy and after expiry,
 * and what asking bank and auditors throws.
 */
export async function closeWithoutVendor(
  channels: WalletChannels,
  channel: Digest,
  signal: AbortSignal,
): Promise<ChannelClaim> {
  const { store, home, step } = channels
  const client = await ChannelClient.load({ store, channel, key: home.key, now: Date.now, step })
  try {
    // Make sure that this wallet can reach others. If it is offline, or has a wrong clock or an expired certificate,
    // the vendor's silence means nothing.
    await channels.ask(channel)
    const there = await atMost(silentMs, channels.listening(channel)).catch(() => undefined)
    // The vendor's silence also means nothing if the user interrupted the request.
    signal.throwIfAborted()
    if (there?.held) await client.hear(there.held)
    return await client.closeAlone()
  } finally {
    await client.stop()
  }
}

class Run {
  /** How many payments the run is to make. */
  readonly total: number
  readonly #client: ChannelClient
  readonly #terms: { readonly unit: bigint; readonly paymentsMax: number }
  readonly #channel: Digest
  readonly #options: PayOptions
  readonly #startedAt = performance.now()
  readonly #latencies: number[] = []
  readonly #madeBefore: number
  /** When the next payment is due, if there is a rate. */
  #nextAt = this.#startedAt
  #begun = 0
  #served = 0
  #ended: string | null = null

  constructor(
    client: ChannelClient,
    terms: { readonly unit: bigint; readonly paymentsMax: number },
    channel: Digest,
    options: PayOptions,
  ) {
    this.#client = client
    this.#terms = terms
    this.#channel = channel
    this.#options = options
    this.#madeBefore = client.made
    const left = terms.paymentsMax - client.made
    this.total = Math.min(options.count ?? left, left)
  }

  async pay(signal: AbortSignal): Promise<void> {
    const { seconds, ahead } = this.#options
    const over = seconds === undefined ? signal : deadline(seconds * 1000, signal)
    // After the run has ended, units that are already paid for get some more time to arrive.
    const impatient = aborted(over).then(async () => {
      const { isCurrent, activeAt } = this.#client
      if (isCurrent && performance.now() - activeAt < lastUnitsMs) await pause(lastUnitsMs, undefined, { ref: false })
    })
    const paying = following(over)
    setMaxListeners(ahead + 1, paying.signal)
    // one payer for each unit that may be ahead; each pays again when its unit has arrived
    const payers = Array.from({ length: ahead }, () => this.#payOn(paying))
    await Promise.race([Promise.all(payers), impatient])
  }

  /** A failure aborts `paying`, so that payers who wait for their time sign nothing more. */
  async #payOn(paying: AbortController): Promise<void> {
    const over = paying.signal
    const { rate } = this.#options
    while (this.#begun < this.total && !over.aborted) {
      this.#begun += 1
      if (rate !== undefined) {
        const dueAt = Math.max(this.#nextAt, performance.now() - catchUpMs)
        this.#nextAt = dueAt + 1000 / rate
        const dueMs = dueAt - performance.now()
        // Node fires a timer of more than 2^31 − 1 ms at once.
        if (dueMs > 0) await pause(Math.min(dueMs, 2 ** 31 - 1), undefined, { signal: over }).catch(() => {})
        if (over.aborted) return
      }
      const sentAt = performance.now()
      try {
        await this.#client.pay(noItem)
        this.#served += 1
        this.#latencies.push(performance.now() - sentAt)
      } catch (error) {
        const { code, message, hint } = toMupibError(error)
        this.#ended ??= hint === undefined ? message : `${message} (${hint})`
        paying.abort()
        if (code === 'bug') throw error
      }
    }
  }

  progress(): Progress {
    const seconds = (performance.now() - this.#startedAt) / 1000
    const { made } = this.#client
    return {
      channel: this.#channel,
      paid: made - this.#madeBefore,
      served: this.#served,
      seconds: rounded(seconds, 2),
      perSecond: rounded(this.#served / seconds),
      spent: this.#terms.unit * BigInt(made),
      left: this.#terms.paymentsMax - made,
    }
  }

  result(over: string | null): Paid {
    const at = (share: number): number | null => {
      const value = percentile(this.#latencies, share)
      return value === undefined ? null : rounded(value, 2)
    }
    return { ...this.progress(), p50Ms: at(0.5), p99Ms: at(0.99), ended: this.#ended ?? over }
  }
}

interface UnitFile {
  /** Resolves once the pieces are on disk. */
  keep(units: readonly Unit[]): Promise<void>
  close(): Promise<void>
}

/**
 * Opens a file for the pieces that a vendor sells, each at its position, so a repeated piece does no harm. A file that
 * is not empty must be that of an earlier run: it has the pieces that were `served`, none beyond those `made`, and agrees
 * with those in between, which come again. `onFailure` is called as soon as a piece cannot be written, and `close`
 * throws that error. Throws `usage`, `permission`.
 */
async function openUnits(
  out: string,
  chunkBytes: number | undefined,
  { made, served }: { readonly made: number; readonly served: number },
  onFailure: (error: unknown) => void,
): Promise<UnitFile> {
  if (chunkBytes === undefined) throw new MupibError('usage', 'this vendor sells no file', { hint: 'leave out --out' })
  const unfit = (why: string) => new MupibError('usage', `${out} ${why}`, { hint: 'name another file' })
  const [noFile, otherFile] = ['is no file', 'holds something else than the pieces of this channel']
  const found = statOf(out)
  // a pipe or a terminal has no positions, which would show only after the first payment
  if (found && !found.isFile() && !found.isCharacterDevice()) throw unfit(noFile)
  const size = found?.isFile() ? found.size : 0
  if (size > made * chunkBytes) throw unfit(otherFile)
  if (size > 0 && size < served * chunkBytes)
    throw unfit(`${otherFile}, or lacks some that were bought without it and do not come again`)
  const file = await open(out, constants.O_RDWR | constants.O_CREAT)
  if (isatty(file.fd)) return abandon(unfit(noFile), file)
  const isOnDisk = (await file.stat()).isFile()
  if (!found) syncPath(dirname(out))
  const write = async (units: readonly Unit[]): Promise<void> => {
    for (const { index, content } of units) {
      if (content.length === 0) throw new MupibError('refused', `the vendor no longer has piece ${index}`)
      const position = (index - 1) * chunkBytes
      if (position < size) {
        const { buffer } = await file.read(new Uint8Array(content.length), 0, content.length, position)
        // Zeros are no mismatch, because a power loss can leave them in the file.
        if (buffer.some((byte, at) => byte !== 0 && byte !== content[at])) throw unfit(otherFile)
      }
      // A nearly full disk writes a part, and reports its error only when the rest is written.
      for (let at = 0; at < content.length;)
        at += (await file.write(content, at, content.length - at, position + at)).bytesWritten
    }
    if (units.length > 0 && isOnDisk) await file.datasync()
  }
  let writing = Promise.resolve()
  return {
    keep(units) {
      writing = writing.then(() => write(units))
      writing.catch(onFailure)
      return writing
    },
    async close() {
      try {
        await writing
      } finally {
        await file.close()
      }
    },
  }
}
