// Fetches what consensus lacks: records, blocks, certificates, and votes by this node's key (rule 8a). Decodes and
// verifies answers before the core sees them. Also takes the records that validators send unasked.
import type { Machine } from '../../../consensus/machine.ts'
import { isCertificateMissing } from '../../../consensus/queries.ts'
import type { Core } from '../../../consensus/state.ts'
import type { HeldVotes, Input } from '../../../consensus/types.ts'
import {
  type Block,
  decodeBlock,
  decodeProposal,
  decodeQuorumCertificate,
  decodeVote,
  leaderOf,
  type QuorumCertificate,
} from '../../../proto/chain.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import type { Genesis } from '../../../proto/genesis.ts'
import { limits } from '../../../proto/limits.ts'
import { epochOfView, firstViewOf } from '../../../proto/views.ts'
import type { HeldVotesBytes } from '../../../proto/wire/validator-messages.ts'
import { networkLimits } from '../../platform/p2p/limits.ts'
import { PeerTimeLimiter } from '../../platform/p2p/time-shares.ts'
import { codeOf, isOfTheMoment, isSendersFault } from '../../platform/runtime/faults.ts'
import type { Admission, Taken } from '../mempool/admission.ts'
import type { RecordSender } from '../mempool/arrivals.ts'
import type { TimeSlicer } from '../mempool/time-slicer.ts'
import type { Executor } from '../replica/executor.ts'
import type { SignatureVerifier } from '../replica/signatures.ts'
import type { Roster } from '../roster.ts'
import type { Attempt, Fetcher } from './fetcher.ts'

/** How often to ask for what one validator announced. */
const announcedAttempts = 4

/**
 * A validator that lags sees a proposal before the client's copies of its records. If it fetched them at once, it would
 * handle each record twice. So while its inbox is busy, it waits for them first. A client can delay a view by this wait.
 */
const arrivalWait = {
  /** Pause between two looks at the inbox. The wait ends once the inbox has been idle for this long. */
  stepMs: 10,
  /** All waits of one view together take at most this part of a view's timeout, and at most `mostMs`. */
  timeoutShare: 1 / 4,
  mostMs: 250,
  /**
   * If the record does not come during the wait, the validator fetches at once in the next views. Their number doubles
   * with each such failure, up to this one.
   */
  skippedViewsMax: 64,
}

export interface MissingDataPorts {
  readonly genesis: Genesis
  readonly roster: Roster
  readonly core: Core
  readonly machine: Machine
  readonly executor: Executor
  readonly admission: Admission
  /** Where everybody's messages wait their turn. */
  readonly inbox: TimeSlicer
  readonly signatures: SignatureVerifier
  readonly fetcher: Fetcher
  /** Passes on an input from a validator. */
  pushFrom(origin: number, input: Input): void
  /** A validator sent something false. */
  blame(peer: number, reason: string): void
  /** Something went wrong here, not caused by others: a damaged store or a bug. */
  failed(error: unknown): void
}

export class MissingData {
  readonly #ports: MissingDataPorts
  /** Time spent on announced records, on useless gossip, and on useless answers for blocks; each by validator. */
  readonly #shares = new PeerTimeLimiter()
  /** How long blocks have waited for clients' records in the newest view in which one did. */
  #waited = { view: -1, ms: 0 }
  /** For how many views the last wait in vain has suspended waiting, and the last of them. */
  #skipped = { views: 0, untilView: -1 }

  constructor(ports: MissingDataPorts) {
    this.#ports = ports
  }

  /**
   * Accepts a record that a validator gossiped. Rejects like `Admission.take`, and with `rate_limited` while that
   * validator's useless records have taken its share of the time. Gossip's own share ends before a record's turn comes.
   */
  takeGossiped(peerId: string, bytes: Uint8Array): Promise<Taken> {
    const share = `gossiped/${peerId}`
    return this.#ports.inbox.run(peerId, () => {
      if (this.#shares.waitMs(share) > 0) throw new MupibError('rate_limited', 'too much useless gossip')
      return this.#timed(
        share,
        () => this.#ports.admission.take(bytes, { way: 'gossip', peerId }).state,
        state => state === 'held',
      )
    })
  }

  /** Fetches records that a validator announced, if they are not held here. */
  fetchAnnounced(from: number, digests: readonly Digest[]): void {
    const { executor, admission } = this.#ports
    const name = `announced/${from}`
    // It announces the record again while it is pending, so do not look it up if it cannot be requested now.
    if (this.#ports.fetcher.isPursuing(name)) return
    const unknown = digests.filter(digest => executor.lacks(digest))
    if (unknown.length === 0) return
    // Asks only the announcer, and for less each time if its link is slow. It will announce again whatever is still
    // missing.
    let attempts = 0
    this.#ports.fetcher.pursue(
      name,
      from,
      () => attempts < announcedAttempts,
      slowness => {
        attempts++
        return { type: 'records', digests: unknown.slice(0, limits.fetchRecords / 2 ** slowness) }
      },
      async (peer, response): Promise<Attempt> => {
        // The announcer decides how often it is asked, so none of its records is free.
        if (response.type === 'records')
          await this.#takeRecords(peer, name, response.records, (bytes, sender) => {
            admission.take(bytes, sender)
            return false
          })
        return 'done'
      },
      from,
    )
  }

  /**
   * Fetches records that a block needs. The admission reports when they have arrived.
   *
   * Clients send their records to every validator, so while the inbox is busy, the missing ones are probably on their
   * way through it. A validator that fetched them would handle each twice and fall further behind, so it waits first.
   * Any client can keep the inbox busy. The wait is therefore limited both for a block and for a view, in which a
   * validator may have to execute several blocks. It is suspended after a wait that brought no record in its second
   * half, because then a client sends its records to the leader alone.
   */
  fetchRecords(block: Block): void {
    const { core, executor, genesis, inbox } = this.#ports
    const isSuspended = core.view <= this.#skipped.untilView
    const mostMs = Math.min(genesis.timing.timeoutMs * arrivalWait.timeoutShare, arrivalWait.mostMs)
    const countMissing = (): number => block.records.filter(digest => executor.isAwaited(digest)).length
    const begun = performance.now()
    let last = { lookedAt: begun, arrivalAt: begun, missing: countMissing() }
    const look = (): void => {
      const [now, missing] = [performance.now(), countMissing()]
      const waitedMs = Math.max(now - begun, this.#addWait(now - last.lookedAt))
      last = { lookedAt: now, arrivalAt: missing < last.missing ? now : last.arrivalAt, missing }
      const pauseMs = Math.min(arrivalWait.stepMs, mostMs - waitedMs)
      if (missing === 0) this.#skipped = { views: 0, untilView: -1 }
      else if (pauseMs > 0 && inbox.isBusy(arrivalWait.stepMs)) setTimeout(look, pauseMs).unref()
      else {
        if (now - last.arrivalAt >= mostMs / 2) this.#suspendWaiting()
        this.#requestRecords(block)
      }
    }
    if (isSuspended) this.#requestRecords(block)
    else look()
  }

  #suspendWaiting(): void {
    const views = Math.min(2 * this.#skipped.views || 1, arrivalWait.skippedViewsMax)
    this.#skipped = { views, untilView: this.#ports.core.view + views }
  }

  /** Counts a wait against the current view. Returns that view's total. */
  #addWait(ms: number): number {
    const { view } = this.#ports.core
    this.#waited = { view, ms: ms + (this.#waited.view === view ? this.#waited.ms : 0) }
    return this.#waited.ms
  }

  #requestRecords(block: Block): void {
    const { executor, roster, admission } = this.#ports
    const [leader] = roster.peersAt(leaderOf(block.header.view, roster.epoch.validators.length))
    // all of them, because a block that is abandoned and taken up again during the fetch may lack others by then
    const left = (): Digest[] => block.records.filter(digest => executor.isAwaited(digest))
    this.#ports.fetcher.pursue(
      `records/${block.digest}`,
      leader,
      () => left().length > 0,
      slowness => ({ type: 'records', digests: left().slice(0, limits.fetchRecords / 2 ** slowness) }),
      async (peer, response): Promise<Attempt> => {
        const before = left().length
        if (response.type === 'records')
          await this.#takeRecords(peer, `proposed/${peer}`, response.records, (bytes, sender) =>
            admission.takeProposed(bytes, sender),
          )
        const after = left().length
        return after === 0 ? 'done' : after < before ? 'progress' : 'next'
      },
    )
  }

  /**
   * Accepts records as they arrive. An invalid one is its sender's fault. Each counts against a share of the time,
   * unless `take` returns that a block needed it. Resolves once the sender is within that share again.
   */
  async #takeRecords(
    peer: number,
    share: string,
    records: readonly Uint8Array[],
    take: (bytes: Uint8Array, sender: RecordSender) => boolean,
  ): Promise<void> {
    const peerId = this.#ports.roster.peerIdOf(peer)
    await Promise.all(
      records.map(async bytes => {
        try {
          await this.#ports.inbox.run(peerId, () =>
            this.#timed(share, () => take(bytes, { way: 'fetch', peerId }), Boolean),
          )
        } catch (error) {
          const code = codeOf(error)
          if (isSendersFault(code)) this.#ports.blame(peer, `a fetched record: ${code}`)
          else if (!isOfTheMoment(code)) this.#ports.failed(error)
        }
      }),
    )
    await this.#shares.rest(share)
  }

  /** Counts work against a share of the time, unless its result shows that it was needed. */
  #timed<T>(share: string, work: () => T, isNeeded: (result: T) => boolean): T {
    const begun = performance.now()
    let isFree = false
    try {
      const result = work()
      isFree = isNeeded(result)
      return result
    } finally {
      if (!isFree) this.#shares.chargeSince(share, begun, networkLimits.requestChargeMs)
    }
  }

  fetchBlock(digest: Digest): void {
    const { machine } = this.#ports
    this.#ports.fetcher.pursue(
      `block/${digest}`,
      undefined,
      () => machine.wantsBlock(digest),
      () => ({ type: 'block', digest }),
      (peer, response): Attempt => {
        if (response.type !== 'block' || !response.block) return 'next'
        const block = decodeBlock(response.block)
        if (block.digest !== digest) {
          this.#ports.blame(peer, 'another block than asked for')
          return 'next'
        }
        this.#ports.pushFrom(peer, { type: 'block', block })
        return 'done'
      },
    )
  }

  fetchCertificate(view: number): void {
    this.#pursueCertificates(`certificate/${view}`, view, () => isCertificateMissing(this.#ports.core, view))
  }

  /** Rule 11f: asks every peer whether the chain goes on beyond this store, and reports each that has answered. */
  askPeers(answered: (peer: number) => void): void {
    const { core } = this.#ports
    this.#pursueCertificates('newest-certificates', core.view, () => core.asksPeers, answered)
  }

  /**
   * Asks for the epoch's first finalization while this node connects under its former key. Peers that have one send that key
   * nothing unasked, so a node that missed it would never change to its new key.
   */
  askWhetherHandedOver(): void {
    const { core, roster } = this.#ports
    this.#pursueCertificates('handover', firstViewOf(core.epoch), () => roster.networkKey !== roster.key)
  }

  #pursueCertificates(name: string, view: number, wanted: () => boolean, answered?: (peer: number) => void): void {
    const { machine, signatures } = this.#ports
    this.#ports.fetcher.pursue(
      name,
      undefined,
      wanted,
      () => ({ type: 'certificates', view }),
      (peer, response): Attempt => {
        if (response.type !== 'certificates') return 'next'
        const isNews = (certificate: QuorumCertificate): boolean =>
          machine.isWanted({ type: 'certificate', certificate }, Date.now())
        const certificates = response.certificates.map(decodeQuorumCertificate).filter(isNews)
        if (!certificates.every(certificate => signatures.certificate(certificate))) {
          this.#ports.blame(peer, 'a fetched certificate that does not hold')
          return 'next'
        }
        for (const certificate of certificates) this.#ports.pushFrom(peer, { type: 'certificate', certificate })
        answered?.(peer)
        // The answer may not be what the core lacks; `wanted` ends the fetch.
        return 'next'
      },
    )
  }

  /** Rule 8a: asks every other validator until each has answered. */
  askHeldVotes(): void {
    const { validators } = this.#ports.roster.epoch
    for (const index of validators.keys())
      if (index !== this.#ports.core.config.self)
        for (const peer of this.#ports.roster.peersAt(index)) this.#askHeldVotesOf(index, peer)
  }

  #askHeldVotesOf(index: number, peer: number): void {
    const { core } = this.#ports
    this.#ports.fetcher.pursue(
      `held-votes/${peer}`,
      peer,
      () => !core.answered.has(index),
      () => ({ type: 'heldVotes', validator: core.config.self, epoch: core.epoch }),
      (_peer, response): Attempt => {
        if (response.type !== 'heldVotes') return 'next'
        if (!this.takeHeldVotes(peer, index, response.held && decodeHeldVotes(response.held)))
          this.#ports.blame(peer, 'held votes that are not of this key')
        return 'done'
      },
      peer,
    )
  }

  /** Gives the core a validator's report of this node's votes. Returns false, and drops it, if something in it is false. */
  takeHeldVotes(origin: number, from: number, held: HeldVotes | undefined): boolean {
    if (held && !this.#isOwn(held)) return false
    this.#ports.pushFrom(origin, { type: 'heldVotes', from, held })
    return true
  }

  /** Returns whether this node's key has signed all of these in their view. */
  #isOwn({ view, votes, proposal }: HeldVotes): boolean {
    const { signatures, core } = this.#ports
    const { self, validators } = core.config
    if (epochOfView(view) !== core.epoch) return false
    if (!votes.every(vote => vote.signer === self && vote.view === view && signatures.vote(vote))) return false
    if (!proposal) return true
    return proposal.block.header.view === view && leaderOf(view, validators) === self && signatures.proposal(proposal)
  }
}

const decodeHeldVotes = ({ view, votes, proposal }: HeldVotesBytes): HeldVotes => ({
  view,
  votes: votes.map(decodeVote),
  proposal: proposal && decodeProposal(proposal),
})
