// A user who pays a till through channels, one after the other, honestly or not. It does what the commands `channel …` do,
// each time on a store that is opened anew, and repeats what fails. After a restart it continues.
import { setTimeout as pause } from 'node:timers/promises'
import { closeChannel, showChannels, type Whose, withChannels } from '../../../../cli/channel/operations.ts'
import { payIn } from '../../../../cli/channel/paying.ts'
import { type ClientRule, stepClient } from '../../../../node/extensions/channels/buyer/client-rules.ts'
import type { ClientChannelShown, WalletChannels } from '../../../../node/extensions/channels/buyer/wallet-channels.ts'
import { channelLimits } from '../../../../node/extensions/channels/limits.ts'
import { identityOf } from '../../../../node/party/party-home.ts'
import { serviceNamed } from '../../../../node/party/services.ts'
import { signedCall } from '../../../../node/platform/http/client.ts'
import { CertificateChecks } from '../../../../node/platform/http/identity.ts'
import { following } from '../../../../node/platform/runtime/deadline.ts'
import type { WalletHome } from '../../../../node/wallet/home.ts'
import { type ChannelClaim, signClose } from '../../../../proto/channel/claims.ts'
import type { Digest } from '../../../../proto/crypto/hash.ts'
import type { MupibError } from '../../../../proto/errors.ts'
import { dishonestClients, replayingClients } from '../../../load/dishonest/index.ts'
import { unlessBug } from '../../../load/shopper.ts'
import type { Manifest } from '../../file/manifest.ts'
import type { Seen } from '../../history.ts'

/** The instructions for a client. */
export interface ChannelOrder {
  readonly load: NonNullable<Manifest['load']['channels']>
  /** The till, by its name in services.json. */
  readonly till: string
}

/** An observation of a client. */
export type ChannelSeen =
  | Extract<Seen, { readonly type: 'channel' | 'denied' }>
  | { readonly type: 'units'; readonly channel: Digest; readonly made: number; readonly arrived: number }
  /** All of its channels are over. */
  | { readonly type: 'over' }

const retryMs = 300
/** How long a user keeps retrying, in milliseconds. It outlasts a wallet's caches of offers and of members. */
const patienceMs = 15_000
/** A bank's answers after which an opening is not tried again. */
const neverOpened: readonly string[] = [
  'insufficient_funds',
  'blocked',
  'too_many',
  'no_account',
  'wrong_role',
  'bad_input',
  'wrong_network',
  'too_late',
]
/** Error codes after which a claim is not submitted again. */
const neverTaken: readonly string[] = [
  'bad_proof',
  'bad_signature',
  'already_settled',
  'already_known',
  'claim_low',
  'too_late',
  'too_many',
]

/** Returns whether a failure ends the attempts. */
type IsFinal = (failure: MupibError) => boolean

export class ChannelShopper {
  readonly #home: WalletHome
  readonly #whose: Whose
  readonly #order: ChannelOrder
  readonly #see: (seen: ChannelSeen) => void
  readonly #signal: AbortSignal
  /** Resolves with the claim by which a dishonest client ends its current channel. */
  #cheated = Promise.withResolvers<ChannelClaim>()

  constructor(home: WalletHome, order: ChannelOrder, see: (seen: ChannelSeen) => void, signal: AbortSignal) {
    this.#home = home
    this.#order = order
    this.#see = see
    this.#signal = signal
    const { client } = order.load
    const rule = client === 'honest' ? stepClient : dishonestClients[client](stepClient)
    this.#whose = { dir: home.dir, user: undefined, step: this.#watched(rule) }
  }

  /** Resolves when all channels are over; rejects when the signal aborts. */
  async run(): Promise<void> {
    const known = (await this.#repeatWith(({ store }) => store.channels()))!
    // Report all stored channels again, because the last process may have died before it reported the newest.
    for (const channel of known) this.#tell(channel)
    for (const { channel, state } of known.length > 0 ? await this.#show(known.length) : [])
      if (state !== 'settled' && state !== 'lapsed') await this.#use(channel, false)
    for (let begun = known.length; begun < this.#order.load.each; begun++) {
      const channel = await this.#draft()
      if (channel) await this.#use(channel, true)
    }
    this.#see({ type: 'over' })
  }

  /**
   * Lists the client's channels. Retries for a while if a draft's status is unknown, because that channel may be open.
   */
  async #show(stored: number): Promise<ClientChannelShown[]> {
    for (const isTired = tiring(); ; await pause(retryMs, undefined, { signal: this.#signal })) {
      const gaps: string[] = []
      const shown = (await this.#repeat(() => showChannels(this.#whose, gap => gaps.push(gap))))!
      if (gaps.length === 0 || shown.filter(({ status }) => status).length === stored || isTired()) return shown
    }
  }

  /** Returns undefined if the till stays away or at another bank, or a certificate stays dead. */
  async #draft(): Promise<Digest | undefined> {
    const { load, till } = this.#order
    const { suite, payments, lasts: expiresInMs, window: windowMs } = load
    const wanted = { vendor: till, suite, unit: BigInt(load.unit), payments, expiresInMs, windowMs }
    const channel = await this.#repeatWith(channels => channels.draft(wanted), tiring())
    if (channel) this.#tell(channel)
    return channel
  }

  async #use(channel: Digest, isNew: boolean): Promise<void> {
    const opened = await this.#open(channel, isNew)
    if (!opened) return
    const { client } = this.#order.load
    if (replayingClients.has(client)) await this.#replayClaim(channel)
    const isLate = (): boolean => Date.now() >= opened.expiry - channelLimits.expiryMarginMs
    const isEnded: IsFinal = ({ code }) => code === 'refused' || code === 'already_settled'
    await this.#repeatWith(
      channels => this.#pay(channels, channel),
      failure => isEnded(failure) || isLate(),
    )
    const isRefused = this.#refusal(channel, neverTaken, 'bank')
    const close = (alone: boolean) =>
      this.#repeat(
        () => closeChannel(this.#whose, channel, { alone, wait: true }),
        failure => isRefused(failure) || isEnded(failure) || (!alone && isLate()),
      )
    const settled = (!isLate() && (await close(false))) || (await close(true))
    if (!settled) await this.#repeatWith(channels => channels.settled(channel))
    if (replayingClients.has(client)) await this.#replayOpening(channel)
  }

  /** Returns undefined if the channel never opens, or is settled. */
  #open(channel: Digest, isNew: boolean): Promise<ClientChannelShown | undefined> {
    let attempts = isNew ? 0 : 1
    const byBank = this.#refusal(channel, neverOpened, 'bank')
    // Only the till refuses with `channel_terms`.
    const byTill = this.#refusal(channel, ['channel_terms'], this.#order.till)
    return this.#repeatWith(
      channels =>
        (attempts++ === 0 ? channels.begin(channel) : channels.resume(channel)).catch(error => {
          // The till may never serve this channel. If it is open on the ledger, go on anyway, because it must be
          // closed.
          const { code, fields } = unlessBug(error)
          const isUnserved = code === 'refused' || (fields.fault ?? code) === 'certificate_dead'
          if (isUnserved && channels.store.certified(channel)) return channels.shown(channel)
          throw error
        }),
      failure => failure.code === 'already_settled' || byTill(failure) || byBank(failure),
    )
  }

  /**
   * Pays in a channel. A cheating client submits its claim while its session is still up; otherwise the till would drop
   * the work that is meant to keep it busy.
   */
  async #pay(channels: WalletChannels, channel: Digest): Promise<void> {
    const { rate, ahead } = this.#order.load
    const options = { rate, ahead, count: undefined, seconds: undefined, out: undefined }
    const over = following(this.#signal)
    this.#cheated = Promise.withResolvers()
    const paying = payIn(channels, channel, options, over.signal, () => {}).then(() => undefined)
    try {
      const claim = await Promise.race([this.#cheated.promise, paying])
      if (!claim) return
      await channels.ledger.close(channel, channels.terms(channel), claim)
      await channels.settled(channel)
    } finally {
      over.abort()
      await paying
    }
  }

  /** Submits a claim that was made for another channel, if there is one. */
  #replayClaim(channel: Digest): Promise<void> {
    return this.#repeatWith(
      async channels => {
        const { store, ledger } = channels
        const other = (await store.channels()).find(one => one !== channel)
        if (!other) return
        // The client has stored no claim if the till's claim settled that channel first.
        const claim = store.progress(other)?.claim ?? {
          form: 'client',
          index: 0,
          client: signClose(other, 'client', 0, this.#home.key),
        }
        await ledger.close(channel, channels.terms(channel), claim)
      },
      this.#refusal(channel, neverTaken, 'bank'),
    )
  }

  /** Submits the opening of a settled channel once more, through an auditor. */
  #replayOpening(channel: Digest): Promise<void> {
    return this.#repeatWith(
      async channels => {
        // After a new authority, the client needs its renewed certificate and the new root.
        await channels.hearNews()
        const { home } = channels
        const caller = { identity: identityOf(home), checks: new CertificateChecks(home.roots), signal: this.#signal }
        const auditor = serviceNamed(home.servicesFile, home.own.auditor, 'auditor')
        const bank = serviceNamed(home.servicesFile, home.own.bank, 'bank')
        const shown = await signedCall<Shown>(caller, bank, 'GET', `/channels/${channel}`)
        await signedCall(caller, auditor, 'POST', '/channels', { terms: shown.terms, ...shown.signatures })
      },
      this.#refusal(channel, ['already_known', 'already_settled', 'not_found'], 'auditor'),
    )
  }

  /** Repeats a call until it succeeds. Returns undefined after a failure that is final. Throws bugs. */
  async #repeat<T>(work: () => Promise<T>, isFinal: IsFinal = () => false): Promise<T | undefined> {
    for (;;) {
      // Check the signal here, because a command notices only interrupts that arrive while it runs.
      this.#signal.throwIfAborted()
      try {
        return await work()
      } catch (error) {
        this.#signal.throwIfAborted()
        if (isFinal(unlessBug(error))) return undefined
      }
      await pause(retryMs, undefined, { signal: this.#signal })
    }
  }

  #repeatWith<T>(work: (channels: WalletChannels) => Promise<T>, isFinal?: IsFinal): Promise<T | undefined> {
    return this.#repeat(() => withChannels(this.#whose, work), isFinal)
  }

  /** Returns a test that treats these error codes as final, and records each such refusal. */
  #refusal(channel: Digest, codes: readonly string[], by: string): IsFinal {
    return ({ code }) => {
      if (codes.includes(code)) this.#denied(channel, by, code)
      return codes.includes(code)
    }
  }

  /**
   * Wraps a client's rule, to record units and the till's refusals, and to resolve `#cheated` with a cheating client's
   * claim.
   */
  #watched(rule: ClientRule): ClientRule {
    return (context, before, event) => {
      const { channel } = context
      if (event.type === 'received' && event.message.type === 'refused')
        this.#denied(channel, this.#order.till, event.message.reason)
      const step = rule(context, before, event)
      const { made, served: arrived } = step.state
      if (made > before.made || arrived > before.served) this.#see({ type: 'units', channel, made, arrived })
      const ending = step.effects.find(effect => effect.type === 'claim')
      if (ending && this.#order.load.client !== 'honest') this.#cheated.resolve(ending.claim)
      return step
    }
  }

  #tell(channel: Digest): void {
    const { load, till } = this.#order
    const behaviours = { clientIs: load.client, tillIs: load.vendor, ahead: load.ahead }
    const terms = {
      unit: String(load.unit),
      paymentsMax: load.payments,
      ...(load.crowd > 0 && { isCrowded: true as const }),
      ...(load.bank && { bank: load.bank }),
    }
    this.#see({ type: 'channel', channel, client: this.#home.name, till, ...behaviours, ...terms })
  }

  #denied(channel: Digest, by: string, code: string): void {
    this.#see({ type: 'denied', channel, party: this.#home.name, by, code })
  }
}

interface Shown {
  readonly terms: string
  readonly signatures: Readonly<Record<'client' | 'vendor' | 'bank', string>>
}

/** Returns a test for whether a user who begins now has run out of patience. */
function tiring(): () => boolean {
  const endsAt = performance.now() + patienceMs
  return () => performance.now() > endsAt
}
