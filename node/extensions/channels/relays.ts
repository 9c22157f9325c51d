// How clients and vendors reach the ledger: through relays (banks and auditors), which submit what the parties have
// signed. No relay is trusted. Every status comes with the validators' certificate, and is checked against genesis
// and the charters.
//
// Limit: Until its revocation, the thief of a bank's or an auditor's key can hide that member's news of a closed
// channel from a till. The till then depends on the other members to tell it in time.

import { fromHex, toHex } from '../../../proto/bytes.ts'
import { type ChannelClaim, encodeClaim } from '../../../proto/channel/claims.ts'
import { encodeMisconduct, type Misconduct } from '../../../proto/channel/misconduct.ts'
import { type ChannelTerms, encodeTerms } from '../../../proto/channel/terms.ts'
import type { Epochs } from '../../../proto/charter/epochs.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { type ErrorCode, MupibError } from '../../../proto/errors.ts'
import { limits } from '../../../proto/limits.ts'
import { epochOfAnswer, verifyAnswer } from '../../../proto/proof.ts'
import { type ChannelStatus, channelStates } from '../../../proto/verdict.ts'
import { decodeRecordAnswer, encodeRecordAnswer } from '../../../proto/wire/client-messages.ts'
import { isOfPresentValidators } from '../../party/ledger-client/answers.ts'
import { firstAnswer } from '../../party/ledger-client/first-answer.ts'
import { withCharters } from '../../party/members/charters.ts'
import type { MemberNews } from '../../party/members/member-news.ts'
import { identityOf, type MemberRole, type PartyHome } from '../../party/party-home.ts'
import { serviceNamed } from '../../party/services.ts'
import { longPollLimitMs, longPollMsMin, replyBytes, signedCall } from '../../platform/http/client.ts'
import { CertificateChecks } from '../../platform/http/identity.ts'
import type { HttpCall } from '../../platform/http/request.ts'
import { callsMax } from '../../platform/runtime/connections-max.ts'
import { toMupibError } from '../../platform/runtime/errors.ts'
import { KeyedMutex } from '../../platform/runtime/mutex.ts'
import { channelLimits, windowPartMs } from './limits.ts'
import { escrowRequests, trackerRequests } from './requests.ts'
import type { CertifiedStatus } from './store.ts'

/** A bank or an auditor that submits channel records and reports the results. */
export interface Relay {
  readonly name: string
  readonly role: MemberRole
}

/** A relay's news about the caller's channels. */
export interface ChannelNews {
  /** This answer and earlier ones cover everything up to this height. */
  readonly height: number
  readonly statuses: readonly DatedStatus[]
  /** The relay repeated old news, or answered at once without any. The caller should pause before it asks again. */
  readonly isIdle: boolean
}

/** A status with the height of the block that made it. */
type DatedStatus = CertifiedStatus & { readonly height: number }

/** A party's reputation at its bank. */
export interface Reputation {
  readonly reputation: number
  readonly findings: readonly unknown[]
}

interface ChannelReply {
  readonly answer?: unknown
  readonly answers?: Readonly<Record<string, unknown>>
}

/** Most channels in a page of news. A page always includes the whole of its last block. */
const newsMax = channelLimits.newsChannels + limits.proposalRecords
/** A signature and its signer, in hex. */
const signatureChars = 132

/** Errors about the relay itself rather than about the claim. */
const relayErrors: readonly ErrorCode[] = ['unreachable', 'timeout', 'stopped', 'undecided', 'not_admitted']

/**
 * How long a relay may be silent about a claim before another is asked: a small part of the time left to reach the
 * ledger.
 */
const claimPatienceMs = { min: 250, max: 2_000 }

/**
 * Returns whether a channel in this state no longer needs this claim, because it is settled, or the window to answer
 * its client's close is running.
 */
const isDecided = ({ state }: ChannelStatus, { form }: ChannelClaim): boolean =>
  state === 'settled' || (state === 'closing' && form === 'client')

export class ChannelLedger {
  readonly #home: PartyHome
  readonly #bank: Relay
  readonly #auditors: readonly Relay[]
  readonly #checks: CertificateChecks
  readonly #ending: AbortSignal
  readonly #news: MemberNews | undefined
  /**
   * Limits the calls to each relay, by its name. Clients can end all their channels at once, and each claim takes a
   * connection.
   */
  readonly #calls: KeyedMutex<string>

  /** `auditors` submit records like the bank does. Calls throw `stopped` once `ending` is aborted. */
  constructor(home: PartyHome, bank: string, auditors: readonly string[], ending: AbortSignal, news?: MemberNews) {
    this.#home = home
    this.#news = news
    this.#bank = { name: bank, role: 'bank' }
    this.#auditors = auditors.map(name => ({ name, role: 'auditor' }))
    this.#checks = new CertificateChecks(home.roots, home.members)
    this.#ending = ending
    this.#calls = new KeyedMutex(callsMax(1 + auditors.length))
  }

  /** Returns the bank that holds a channel's money. The party may have moved to another one since. */
  bankOf({ bank }: ChannelTerms): Relay {
    return { name: this.#home.members.bankOf(bank)?.name ?? this.#bank.name, role: 'bank' }
  }

  /** Returns the relays for a channel: its bank, and the auditors that have not been removed. */
  relaysOf(terms: ChannelTerms): readonly Relay[] {
    return [this.bankOf(terms), ...this.#auditors.filter(auditor => !this.hasEnded(auditor))]
  }

  /** Returns whether the authority has removed a relay. Its replies would then be rejected. */
  hasEnded({ role, name }: Relay): boolean {
    return this.#home.members.hasEnded(role, name)
  }

  #call<T>(relay: Relay, call: HttpCall, signal = this.#ending): Promise<T> {
    return this.#calls.run(relay.name, () => this.#callAtOnce(relay, call, signal))
  }

  async #callAtOnce<T>({ name, role }: Relay, call: HttpCall, signal = this.#ending): Promise<T> {
    const peer = serviceNamed(this.#home.servicesFile, name, role)
    // each answer in a page of news has a quorum's signatures
    const replyBytesMax = replyBytes.usual + newsMax * this.#home.epochs.present.keys.length * signatureChars
    const caller = { identity: identityOf(this.#home), checks: this.#checks, news: this.#news, signal, replyBytesMax }
    return signedCall<T>({ ...caller, limitMs: longPollLimitMs }, peer, ...call)
  }

  /** Verifies a certified answer received from somebody. Throws `malformed`, `bad_proof`. */
  read(text: unknown): DatedStatus {
    if (typeof text !== 'string') throw new MupibError('bad_proof', 'an answer without the ledger’s word')
    const answer = decodeRecordAnswer(fromHex(text))
    const { verdict, height } = verifyAnswer(answer, this.#home.network, this.#home.epochs)
    if (!verdict.channel) throw new MupibError('bad_proof', 'the ledger certified nothing of a channel here')
    return { status: verdict.channel, answer, height }
  }

  /**
   * Verifies an answer that a channel's client has brought. Retired keys could certify a channel without money, so the
   * bank is asked instead unless the present validators have certified it. Throws like `read` and `status`.
   */
  async readFromClient(channel: Digest, terms: ChannelTerms, text: unknown): Promise<CertifiedStatus> {
    const isPresent =
      typeof text !== 'string' || isOfPresentValidators(decodeRecordAnswer(fromHex(text)), this.#home.epochs)
    return isPresent ? this.read(text) : this.status(channel, this.bankOf(terms))
  }

  /** Verifies a relay's answer, and fetches the charters that it needs from the same relay. */
  #readFrom({ name, role }: Relay, text: unknown, signal = this.#ending): Promise<DatedStatus> {
    const { epochs, servicesFile } = this.#home
    return withCharters(
      epochs,
      () => serviceNamed(servicesFile, name, role).base,
      { signal },
      () => this.read(text),
    )
  }

  async #readOf(relay: Relay, channel: Digest, text: unknown, signal?: AbortSignal): Promise<CertifiedStatus> {
    const certified = await this.#readFrom(relay, text, signal)
    if (certified.status.channel !== channel) throw new MupibError('bad_proof', 'this is about another channel')
    return certified
  }

  /**
   * Has the bank hold the escrow and open a channel. Resolves once the ledger has opened it. Throws the bank's
   * refusal.
   */
  async open(
    channel: Digest,
    terms: ChannelTerms,
    signatures: { readonly client: Uint8Array; readonly vendor: Uint8Array },
  ): Promise<CertifiedStatus> {
    const body = {
      terms: toHex(encodeTerms(terms)),
      client: toHex(signatures.client),
      vendor: toHex(signatures.vendor),
    }
    const reply = await this.#call<ChannelReply>(this.bankOf(terms), escrowRequests.open({ body }))
    return this.#readOf(this.bankOf(terms), channel, reply.answers?.open)
  }

  /** Returns the newest status that a relay knows. Throws `not_found`, `unreachable`. */
  async status(channel: Digest, relay: Relay, signal = this.#ending): Promise<CertifiedStatus> {
    const { answers } = await this.#call<ChannelReply>(relay, trackerRequests.channel({ channel }), signal)
    const newest = channelStates.findLast(state => answers?.[state] !== undefined)
    if (newest === undefined) throw new MupibError('undecided', `channel ${channel} is not on the ledger yet`)
    return this.#readOf(relay, channel, answers![newest], signal)
  }

  /** Returns the status from the first relay that can prove one. Throws like `status`. */
  anyStatus(channel: Digest, terms: ChannelTerms): Promise<CertifiedStatus> {
    return this.#fromFirst(terms, (relay, signal) => this.status(channel, relay, signal))
  }

  /**
   * Has a claim submitted by the first relay that does so, and resolves with the ledger's answer. If the claim was
   * already submitted, or a better one came first, resolves with the current status. If a relay is silent, asks
   * others meanwhile, because the window is running. If none submits it, throws an error about the claim rather than
   * one about a relay.
   */
  async close(channel: Digest, terms: ChannelTerms, claim: ChannelClaim): Promise<CertifiedStatus> {
    const body = { claim: toHex(encodeClaim(claim)) }
    const submitThrough = async (relay: Relay, signal: AbortSignal): Promise<CertifiedStatus> => {
      try {
        const { answer } = await this.#call<ChannelReply>(relay, trackerRequests.close({ channel, body }), signal)
        const certified = await this.#readOf(relay, channel, answer, signal)
        if (isDecided(certified.status, claim)) return certified
        // The status is valid but old, so this relay has not submitted the claim.
        throw new MupibError('undecided', `${relay.name} does not tell what became of the claim`)
      } catch (error) {
        const known = await this.status(channel, relay, signal).catch(() => undefined)
        if (known && isDecided(known.status, claim)) return known
        throw error
      }
    }
    return this.#fromFirst(terms, submitThrough)
  }

  async #fromFirst<T>(terms: ChannelTerms, ask: (relay: Relay, signal: AbortSignal) => Promise<T>): Promise<T> {
    if (this.#ending.aborted) throw new MupibError('stopped', 'the call was ended')
    const asks = this.relaysOf(terms).map(relay => (signal: AbortSignal) => ask(relay, signal))
    try {
      return await firstAnswer(asks, windowPartMs(terms.windowMs, claimPatienceMs), this.#ending)
    } catch (error) {
      const failures = (error as AggregateError).errors.map(toMupibError)
      throw failures.find(({ code }) => !relayErrors.includes(code)) ?? failures[0]
    }
  }

  /** Returns what happened to the caller's channels above a height. If nothing did, waits for about half a minute. */
  async news(relay: Relay, after: number): Promise<ChannelNews> {
    const askedAt = performance.now()
    // This call bypasses the limit on calls, so that the till hears of a close that it must contest however many claims
    // are queued.
    const reply = await this.#callAtOnce<{
      readonly height?: unknown
      readonly channels?: readonly (ChannelReply | null)[]
    }>(relay, trackerRequests.news({ after, wait: '1' }))
    if (!Number.isSafeInteger(reply.height) || !Array.isArray(reply.channels))
      throw new MupibError('malformed', `${relay.name} does not tell of channels`)
    if (reply.channels.length > newsMax)
      throw new MupibError('too_large', `${relay.name} tells of ${reply.channels.length} channels at once`)
    const statuses: DatedStatus[] = []
    for (const item of reply.channels) {
      // Yields to the event loop, so that a relay which keeps sending proofs cannot block the news from other relays.
      if (statuses.length > 0 && statuses.length % channelLimits.turnProofs === 0)
        await new Promise(resolve => setImmediate(resolve))
      statuses.push(await this.#readFrom(relay, item?.answer))
    }
    const height = Math.max(after, Number(reply.height))
    const fresh = new Set(
      statuses.flatMap(one => (after < one.height && one.height <= height ? [toHex(one.answer.recordLeaf)] : [])),
    )
    const isIdle = statuses.length > 0 ? fresh.size < statuses.length : performance.now() - askedAt < longPollMsMin
    return { height, statuses, isIdle }
  }

  /** Returns a party's reputation at a channel's bank. Throws `no_account`. */
  reputation(terms: ChannelTerms, key: Uint8Array): Promise<Reputation> {
    return this.#call(this.bankOf(terms), escrowRequests.reputation({ key: toHex(key) }))
  }

  /** Reports evidence against the client of a channel. Throws `bad_proof`. */
  async report(terms: ChannelTerms, misconduct: Misconduct): Promise<void> {
    await this.#call(this.bankOf(terms), escrowRequests.misconduct({ body: misconductToJson(terms, misconduct) }))
  }
}

/** Encodes the ledger's answer, to send it to another party. */
export const answerText = ({ answer }: CertifiedStatus): string => toHex(encodeRecordAnswer(answer))

/** Evidence against the client of a channel, as a bank and `evidence make` take it. Bytes in hex. */
export interface MisconductJson {
  readonly kind: Misconduct['kind'] | 'contested_close'
  readonly terms: string
  readonly material: string
  /** The charters that evidence has to carry, if the validators are no longer those of genesis. */
  readonly charters?: readonly string[]
}

/** Encodes two payments that convict a client, or the ledger's answer to a vendor that has contested its close. */
export function misconductToJson(
  terms: ChannelTerms,
  proof: Misconduct | CertifiedStatus,
  epochs?: Epochs,
): MisconductJson {
  const shown =
    'kind' in proof
      ? { kind: proof.kind, material: toHex(encodeMisconduct(proof)) }
      : ({ kind: 'contested_close', material: answerText(proof) } as const)
  const charters = 'kind' in proof || !epochs ? [] : epochs.chartersFor(epochOfAnswer(proof.answer)).map(toHex)
  return { ...shown, terms: toHex(encodeTerms(terms)), ...(charters.length > 0 && { charters }) }
}
