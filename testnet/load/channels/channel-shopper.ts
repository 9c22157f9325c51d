// A user who pays a till through channels, one after the other, honestly or not. After a restart it continues.
import { setTimeout as pause } from 'node:timers/promises'
import type { ChannelClient } from '../../../cli/channel/client.ts'
import { noItem, stepClient } from '../../../cli/channel/client-rules.ts'
import { ChannelConnection } from '../../../cli/channel/connection.ts'
import { channelLimits } from '../../../cli/channel/limits.ts'
import { isUnopened, type WalletChannels } from '../../../cli/channel/wallet-channels.ts'
import { identityOf } from '../../../cli/shared/actor-home.ts'
import { toMupibError } from '../../../cli/shared/errors.ts'
import { signedCall } from '../../../cli/shared/http.ts'
import { CertificateChecks } from '../../../cli/shared/identity.ts'
import { aborted } from '../../../cli/shared/interrupt.ts'
import { serviceNamed } from '../../../cli/shared/services.ts'
import type { ChannelClaim } from '../../../proto/channel/claims.ts'
import type { Digest } from '../../../proto/hash.ts'
import type { Seen } from '../../experiments/history.ts'
import type { Manifest } from '../../experiments/manifest.ts'
import type { ClientRule } from '../dishonest/behaviour.ts'
import { dishonestClients, reopeningClients } from '../dishonest/index.ts'
import { unlessBug } from '../shopper.ts'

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
/** Longer than a wallet relies on an offer and on its news of members. */
const patienceMs = 15_000
/** Answers after which an opening is not tried again. */
const neverOpened: readonly string[] = [
  'insufficient_funds',
  'blocked',
  'too_many',
  'no_account',
  'wrong_role',
  'channel_terms',
  'bad_input',
  'wrong_network',
  'too_late',
  'already_settled',
]
/** Answers after which a claim is not carried again. */
const neverTaken: readonly string[] = [
  'bad_proof',
  'bad_signature',
  'already_settled',
  'already_known',
  'claim_low',
  'too_late',
  'too_many',
]

export class ChannelShopper {
  readonly #channels: WalletChannels
  readonly #order: ChannelOrder
  readonly #see: (seen: ChannelSeen) => void
  readonly #signal: AbortSignal
  readonly #rule: ClientRule

  constructor(channels: WalletChannels, order: ChannelOrder, see: (seen: ChannelSeen) => void, signal: AbortSignal) {
    this.#channels = channels
    this.#order = order
    this.#see = see
    this.#signal = signal
    const { client } = order.load
    this.#rule = client === 'honest' ? stepClient : dishonestClients[client](stepClient)
  }

  #denied(channel: Digest, by: string, code: string): void {
    this.#see({ type: 'denied', channel, party: this.#channels.home.name, by, code })
  }

  /** Resolves when all channels are over; rejects when the signal aborts. */
  async run(): Promise<void> {
    const { store } = this.#channels
    const known = await store.channels()
    // it may have died before it told of the last
    for (const channel of known) this.#tell(channel)
    for (const channel of known) if (await this.#isOpen(channel)) await this.#use(channel, false)
    for (let begun = known.length; begun < this.#order.load.each; begun++) {
      const channel = await this.#draft()
      if (channel) await this.#use(channel, true)
    }
    this.#see({ type: 'over' })
  }

  /** Returns false if a channel is settled or was not opened in time. Asks about a draft, as `channel show` does. */
  async #isOpen(channel: Digest): Promise<boolean> {
    const { store } = this.#channels
    if (!store.certified(channel)) await this.#tryForAWhile(() => this.#channels.ask(channel), isUnopened)
    const certified = store.certified(channel)
    return certified ? certified.status.state !== 'settled' : Date.now() < this.#channels.terms(channel).openBy
  }

  async #use(channel: Digest, isNew: boolean): Promise<void> {
    this.#signal.throwIfAborted()
    if (await this.#opened(channel, isNew)) await this.#pay(channel)
  }

  /** Returns undefined if the till stays away or at another bank, or a certificate stays dead. */
  async #draft(): Promise<Digest | undefined> {
    const { load, till } = this.#order
    const { suite, payments, lasts: expiresInMs, window: windowMs } = load
    const wanted = { vendor: till, suite, unit: BigInt(load.unit), payments, expiresInMs, windowMs }
    const channel = await this.#tryForAWhile(() => this.#channels.draft(wanted))
    if (channel) this.#tell(channel)
    return channel
  }

  #tell(channel: Digest): void {
    const { load, till } = this.#order
    const behaviours = { clientIs: load.client, tillIs: load.vendor, ahead: load.ahead }
    const terms = { unit: String(load.unit), paymentsMax: load.payments }
    this.#see({ type: 'channel', channel, client: this.#channels.home.name, till, ...behaviours, ...terms })
  }

  /** Repeats a call until it succeeds. Returns undefined after a failure that is final. */
  async #repeat<T>(work: () => Promise<T>, isFinal: (error: unknown) => boolean): Promise<T | undefined> {
    for (;;) {
      try {
        return await work()
      } catch (error) {
        if (isFinal(error)) return undefined
      }
      await pause(retryMs, undefined, { signal: this.#signal })
    }
  }

  /** Gives up only at one of these codes, and tells `refused` of it. */
  #insist<T>(final: readonly string[], refused: (code: string) => void, work: () => Promise<T>) {
    return this.#repeat(work, error => {
      const { code } = toMupibError(error)
      if (code === 'bug') throw error
      if (!final.includes(code)) return false
      refused(code)
      return true
    })
  }

  /** For a call that may never succeed. */
  #tryForAWhile<T>(work: () => Promise<T>, isFinal = (_: Error): boolean => false): Promise<T | undefined> {
    const endsAt = performance.now() + patienceMs
    return this.#repeat(work, error => isFinal(unlessBug(error)) || performance.now() > endsAt)
  }

  async #opened(channel: Digest, isNew: boolean): Promise<boolean> {
    let attempts = isNew ? 0 : 1
    const opened = await this.#insist(
      neverOpened,
      code => {
        // only the till finds fault with terms that were made for it
        if (code !== 'already_settled')
          this.#denied(channel, code === 'channel_terms' ? this.#order.till : 'bank', code)
      },
      () =>
        (attempts++ === 0 ? this.#channels.begin(channel) : this.#channels.goOn(channel)).catch(error => {
          // a revoked till will never serve it, but the channel is open and has to end
          const certified = this.#channels.store.certified(channel)
          const { code, fields } = toMupibError(error)
          if (certified && (fields.fault ?? code) === 'certificate_dead') return certified
          throw error
        }),
    )
    return opened !== undefined
  }

  async #pay(channel: Digest): Promise<void> {
    const over = new AbortController()
    const until = AbortSignal.any([over.signal, this.#signal])
    const { load } = this.#order
    const { expiry } = this.#channels.terms(channel)
    // a till that is away is asked again, and the channel ends in time all the same
    const { multiaddrs } = await this.#channels.listening(channel).catch(() => ({ multiaddrs: [] }))
    let arrived = 0
    let client: ChannelClient | undefined
    const connection = await ChannelConnection.open(this.#channels, channel, multiaddrs, {
      ahead: load.ahead,
      step: this.#watched(channel, until),
      onClaim: claim => this.#carry(channel, claim, until),
      onUnit: ({ index }) => {
        arrived = Math.max(arrived, index)
        if (client) this.#see({ type: 'units', channel, made: client.made, arrived })
      },
      onFault: () => void client?.closeAlone().catch(() => {}),
    })
    const paying = connection.client
    client = paying
    // as a user would whose vendor is silent, in time for the ledger
    const endMs = expiry - channelLimits.expiryMarginMs - Date.now()
    const expiring = setTimeout(() => void paying.closeAlone().catch(() => {}), Math.max(0, endMs) + 1)
    try {
      const ending = payAll(paying, load, until)
      await this.#insist(
        [],
        () => {},
        () => this.#channels.settled(channel),
      )
      over.abort()
      await ending
      this.#see({ type: 'units', channel, made: paying.made, arrived: Math.max(arrived, paying.served) })
    } finally {
      over.abort()
      clearTimeout(expiring)
      await connection.stop()
    }
    if (reopeningClients.has(load.client)) await this.#reopen(channel)
  }

  /** The client's rule, with every refusal of the till written down; what a dishonest one claims is no end of its channel. */
  #watched(channel: Digest, until: AbortSignal): ClientRule {
    return (context, state, event) => {
      if (event.type === 'received' && event.message.type === 'refused')
        this.#denied(channel, this.#order.till, event.message.reason)
      const step = this.#rule(context, state, event)
      if (this.#order.load.client === 'honest') return step
      const effects = step.effects.filter(effect => {
        if (effect.type === 'claim') this.#carry(channel, effect.claim, until)
        return effect.type !== 'claim'
      })
      return { ...step, effects }
    }
  }

  #carry(channel: Digest, claim: ChannelClaim, until: AbortSignal): void {
    const { ledger, terms } = { ledger: this.#channels.ledger, terms: this.#channels.terms(channel) }
    const carrying = this.#insist(
      neverTaken,
      code => this.#denied(channel, 'bank', code),
      async () => {
        if (!until.aborted) await ledger.close(channel, terms, claim)
      },
    )
    // once the channel is settled nobody needs to know
    carrying.catch(() => {})
  }

  /** Has the opening of a channel that is settled carried once more, by an auditor. */
  async #reopen(channel: Digest): Promise<void> {
    const { home } = this.#channels
    const caller = { identity: identityOf(home), checks: new CertificateChecks(home.roots), signal: this.#signal }
    const auditor = serviceNamed(home.servicesFile, home.own.auditor, 'auditor')
    const bank = serviceNamed(home.servicesFile, home.own.bank, 'bank')
    await this.#insist(
      ['already_known', 'already_settled', 'not_found'],
      code => this.#denied(channel, 'auditor', code),
      async () => {
        const shown = await signedCall<Shown>(caller, bank, 'GET', `/channels/${channel}`)
        await signedCall(caller, auditor, 'POST', '/channels', { terms: shown.terms, ...shown.signatures })
      },
    )
  }
}

interface Shown {
  readonly terms: string
  readonly signatures: Readonly<Record<'client' | 'vendor' | 'bank', string>>
}

/** Pays at a rate, at most `ahead` units before they have come, and closes at the end. */
async function payAll(
  client: ChannelClient,
  { rate, payments, ahead }: ChannelOrder['load'],
  until: AbortSignal,
): Promise<void> {
  const gone = aborted(until)
  const isOpen = (): boolean => !until.aborted && client.phase === 'open'
  let underWay = 0
  try {
    for (let begun = client.made; isOpen() && begun < payments; begun++) {
      await pause(1_000 / rate, undefined, { signal: until })
      underWay += 1
      const paying = client.pay(noItem).finally(() => {
        underWay -= 1
      })
      // what nobody waits for fails again at the close
      paying.catch(() => {})
      if (underWay >= ahead) await Promise.race([paying, gone])
    }
    if (isOpen()) await Promise.race([client.close(), gone])
  } catch {
    // the channel ends another way, or was refused: the ledger tells
  }
}
