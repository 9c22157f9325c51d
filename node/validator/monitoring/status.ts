// A validator's status: for people its state and the reason for it, its progress, and whom it waits for; for clients
// its progress.
import { skippedLeaders } from '../../../consensus/penalty.ts'
import { statusOf } from '../../../consensus/queries.ts'
import type { Core } from '../../../consensus/state.ts'
import type { SkipReason } from '../../../consensus/types.ts'
import { toHex } from '../../../proto/bytes.ts'
import { quorumOf } from '../../../proto/chain.ts'
import { newestRules } from '../../../proto/charter/charter.ts'
import type { Genesis } from '../../../proto/genesis.ts'
import { isoTime } from '../../../proto/time.ts'
import type { ValidatorStatus } from '../../../proto/wire/client-messages.ts'
import type { LimitedClient } from '../mempool/admission.ts'
import type { Mempool } from '../mempool/mempool.ts'
import type { StoredBlock } from '../replica/chain-store.ts'
import type { Executor } from '../replica/executor.ts'
import type { Roster } from '../roster.ts'

export const validatorStates = [
  'following',
  'voting',
  'stalled',
  'suspended',
  'halted',
  'standby',
  'leaving',
  'retired',
] as const
type ValidatorState = (typeof validatorStates)[number]

interface Explained {
  readonly state: ValidatorState
  readonly reason: string | undefined
}

export interface NamedSkippedLeader {
  readonly name: string
  readonly reason: SkipReason
  readonly untilView?: number
}

export interface StatusSources {
  readonly genesis: Genesis
  readonly roster: Roster
  /** The public keys that this node holds. */
  readonly publicKeys: readonly Uint8Array[]
  /** Block time up to which the store is pruned. */
  readonly prunedUntil: number | undefined
  core(): Core
  readonly executor: Executor
  readonly mempool: Mempool
  now(): number
  /** How long the present write has taken, in milliseconds. */
  writingMs(): number
  /** Peers with a live link. */
  linked(): readonly number[]
  /** Whether a peer's messages come only through others. */
  isDistant(peer: number): boolean
  /** Number of open client sessions. */
  sessions(): number
  limited(): readonly LimitedClient[]
}

const stalledAfterTimeouts = 4

/** Returns undefined if the clock is accurate enough for this validator's votes and proposals. */
function clockWarning(offsetMs: number | undefined, driftMs: number): string | undefined {
  if (offsetMs === undefined || Math.abs(offsetMs) <= driftMs) return undefined
  const seconds = (Math.abs(offsetMs) / 1000).toFixed(1)
  return `this clock is ${seconds} s ${offsetMs > 0 ? 'ahead of' : 'behind'} the time of recent blocks`
}

const markedStandby =
  'its store is marked as lost, so a charter cannot make it a validator; a non-voting node has no votes to lose, so stop it and run: mupib node rejoin --config FILE --anyway'

/** Says what a suspended validator waits for. `silent` names the others that it does not hear, or that have not reported. */
function suspensionReason({ rejoin, anyway, quorum, config }: Core, silent: readonly string[]): string {
  const command = 'mupib node rejoin --config FILE'
  if (!rejoin)
    return `the store lacks votes that others hold of this key; stop it, and unless another node runs with this key, run: ${command}`
  if (config.validators === 1) return 'it asks the other nodes whether the chain goes on beyond its store'
  if (anyway) return 'it votes once the others have answered it, and it has caught up with them'
  if (quorum === config.validators)
    return `the others are no quorum without it, so it cannot rejoin safely; stop it, and run: ${command} --anyway`
  if (config.validators - 1 - silent.length >= quorum)
    return 'it may rejoin once the others have made another block final; leave it running'
  return `it waits for ${silent.join(', ')}, which may be down, not voting, or of an earlier release; only if the others cannot be a quorum, stop it and run: ${command} --anyway`
}

export class Status {
  readonly #sources: StatusSources
  /** The last final block on disk. A validator reports only blocks that it can also serve. */
  #tip: StoredBlock
  /** When the last block became final, and how many links this node had then. */
  #lastProgress: { readonly at: number; readonly links: number } | undefined
  #equivocations = 0

  constructor(sources: StatusSources) {
    this.#sources = sources
    this.#tip = sources.executor.tip
  }

  /** Final blocks up to this one are on disk. */
  progress(tip: StoredBlock): void {
    this.#tip = tip
    this.#lastProgress = { at: this.#sources.now(), links: this.#sources.linked().length }
  }

  equivocation(): void {
    this.#equivocations += 1
  }

  get state(): ValidatorState {
    return this.#state().state
  }

  /** Returns the number of the epoch's other validators that have a live link, or whose messages come through others. */
  connectedValidators(): number {
    return this.#connected().length
  }

  #connected(): number[] {
    const { roster, isDistant } = this.#sources
    const linked = this.#sources.linked()
    const isConnected = (peer: number): boolean => linked.includes(peer) || (linked.length > 0 && isDistant(peer))
    return [...roster.epoch.validators.keys()].filter(index => roster.peersAt(index).some(isConnected))
  }

  /** Returns the leaders whose turns this validator skips. */
  skippedLeaders(): NamedSkippedLeader[] {
    const { roster, core } = this.#sources
    const nameOf = (leader: number): string => roster.epoch.validators[leader]?.name ?? String(leader)
    return skippedLeaders(core()).map(({ leader, ...why }) => ({ name: nameOf(leader), ...why }))
  }

  /** An idle network decides a block in each idle interval, or in two if a leader is down. */
  get #isCaughtUp(): boolean {
    const { idleMs, timeoutMs, driftMs } = this.#sources.genesis.timing
    return this.#sources.now() - this.#tip.block.header.time <= 2 * (idleMs + timeoutMs) + driftMs
  }

  /** A recent final block shows that a quorum works, even if this node does not hear all of it, unless a link has gone since. */
  get #isAdvancing(): boolean {
    const { now, linked, genesis } = this.#sources
    if (!this.#lastProgress || linked().length < this.#lastProgress.links) return false
    return now() - this.#lastProgress.at <= stalledAfterTimeouts * genesis.timing.timeoutMs
  }

  #state(): Explained {
    const { core, roster } = this.#sources
    if (core().split) return { state: 'halted', reason: 'the chain is split: two different blocks have become final' }
    if (core().signing === 'stopped')
      return { state: 'halted', reason: 'its own outcome differs from the certified one' }
    const { standing, epoch } = roster
    switch (standing) {
      case 'validator':
        return this.#stateOfValidator()
      case 'standby':
        if (!this.#isCaughtUp) return { state: standing, reason: 'it has not caught up' }
        return { state: standing, reason: core().suspendedView === undefined ? undefined : markedStandby }
      case 'newcomer':
        return {
          state: 'following',
          reason: 'no charter that it has seen lists its key; it waits to be made a non-voting node',
        }
      case 'leaving':
        return { state: standing, reason: `it serves its blocks until epoch ${epoch.number} has a final one` }
      case 'retired':
        return { state: standing, reason: `epoch ${epoch.number} goes on without its key; stop it and destroy the key` }
    }
  }

  #stateOfValidator(): Explained {
    const { roster, genesis, now } = this.#sources
    const core = this.#sources.core()
    const { signing } = core
    const { length } = roster.epoch.validators
    const up = this.connectedValidators() + 1
    const quorum = quorumOf(length)
    if (signing === 'suspended') {
      const known = [core.config.self, ...this.#connected().filter(index => core.reportedViews.has(index))]
      const silent = roster.epoch.validators.flatMap(({ name }, index) => (known.includes(index) ? [] : name))
      return { state: 'suspended', reason: suspensionReason(core, silent) }
    }
    if (up < quorum && !this.#isAdvancing)
      return {
        state: 'stalled',
        reason: `it hears ${up} of ${length} validators, itself included; ${quorum} are needed`,
      }
    if (signing === 'asking')
      return { state: 'following', reason: 'asks the other validators what this key has signed' }
    const { held, clockOffsetMs, pendingSince } = statusOf(core)
    const waitedMs = pendingSince === undefined ? 0 : now() - pendingSince
    // the core hears nothing during a write, so it may know of no records, and miss the votes of healthy peers
    const writingMs = Math.round(this.#sources.writingMs())
    if (Math.max(waitedMs, writingMs) > stalledAfterTimeouts * genesis.timing.timeoutMs) {
      if (writingMs > genesis.timing.timeoutMs)
        return { state: 'stalled', reason: `it has been waiting for its disk for ${writingMs} ms` }
      const proposal = held ? `; the present proposal gets no vote here: ${held}` : ''
      return { state: 'stalled', reason: `nothing became final for ${waitedMs} ms while records wait${proposal}` }
    }
    return { state: 'voting', reason: clockWarning(clockOffsetMs, genesis.timing.driftMs) }
  }

  forClients(): ValidatorStatus {
    const core = this.#sources.core()
    const { block, stateRoot } = this.#tip
    return {
      name: this.#sources.roster.name,
      height: block.header.height,
      digest: block.digest,
      stateRoot,
      view: core.view,
      mayVote: core.signing === 'may',
    }
  }

  /** What /status shows. */
  show(): Record<string, unknown> {
    const { roster, core, mempool, sessions, limited, publicKeys, prunedUntil } = this.#sources
    const { epoch } = roster
    const nameOf = (validator: number): string => epoch.validators[validator]?.name ?? String(validator)
    const { view, leader, silent, notarized, nullified, held, timeoutMs, clockOffsetMs } = statusOf(core())
    const linked = new Set(this.#sources.linked().map(peer => roster.nameOf(peer)))
    const { state, reason } = this.#state()
    const { block, stateRoot } = this.#tip
    return {
      name: roster.name,
      pid: process.pid,
      state,
      ...(reason && { reason }),
      ...(core().suspendedView !== undefined && { mayRejoin: core().rejoin }),
      height: block.header.height,
      view,
      digest: block.digest,
      stateRoot,
      caughtUp: this.#isCaughtUp,
      prunedUntil: prunedUntil === undefined ? null : isoTime(prunedUntil),
      epoch: epoch.number,
      charter: epoch.digest,
      rules: epoch.rules,
      newestRules,
      validators: epoch.validators.map(({ name }) => name),
      standbys: epoch.standbys.map(({ name }) => name),
      standby: roster.standing === 'standby',
      publicKeys: publicKeys.map(toHex),
      leader: nameOf(leader),
      viewTimeoutMs: timeoutMs,
      ...(clockOffsetMs !== undefined && { clockOffsetMs }),
      ...(held && { proposalHeld: held }),
      notVoted: silent.map(nameOf),
      notarized: notarized.map(({ validator, digest, outcome }) => ({ validator: nameOf(validator), digest, outcome })),
      nullified: nullified.map(nameOf),
      skippedLeaders: this.skippedLeaders(),
      pendingRecords: mempool.size,
      sessions: sessions(),
      limitedClients: limited(),
      equivocations: this.#equivocations,
      peers: [...epoch.validators, ...epoch.standbys]
        .filter(({ name }) => name !== roster.name)
        .map(({ name, peerId }) => ({
          name,
          connected: linked.has(name),
          ...(this.#sources.isDistant(roster.numberOf(peerId)) && { distant: true }),
        })),
    }
  }
}
