// A validator's status: for people its state and the reason for it, its progress, and whom it waits for; for clients
// its progress.
import { statusOf } from '../../../consensus/queries.ts'
import type { Core } from '../../../consensus/state.ts'
import { quorumOf } from '../../../proto/chain.ts'
import type { Genesis } from '../../../proto/genesis.ts'
import type { ValidatorStatus } from '../../../proto/wire/client-messages.ts'
import type { LimitedClient } from '../mempool/admission.ts'
import type { Mempool } from '../mempool/mempool.ts'
import type { StoredBlock } from '../replica/chain-store.ts'
import type { Executor } from '../replica/executor.ts'

type ValidatorState = 'following' | 'voting' | 'stalled' | 'suspended' | 'halted'

export interface StatusSources {
  readonly genesis: Genesis
  readonly self: number
  readonly core: Core
  readonly executor: Executor
  readonly mempool: Mempool
  now(): number
  /** How long the present write has taken, in milliseconds. */
  writingMs(): number
  nameOf(validator: number): string
  /** Other validators with a live link. */
  linked(): readonly number[]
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

export class Status {
  readonly #sources: StatusSources
  /** The last final block on disk. A validator reports only blocks that it can also serve. */
  #tip: StoredBlock
  #equivocations = 0

  constructor(sources: StatusSources) {
    this.#sources = sources
    this.#tip = sources.executor.tip
  }

  /** Final blocks up to this one are on disk. */
  progress(tip: StoredBlock): void {
    this.#tip = tip
  }

  equivocation(): void {
    this.#equivocations += 1
  }

  get state(): ValidatorState {
    return this.#state(this.#sources.linked().length).state
  }

  #state(linked: number): { state: ValidatorState; reason: string | undefined } {
    const { core, genesis, now } = this.#sources
    const { signing } = core
    const up = linked + 1
    const quorum = quorumOf(genesis.validators.length)
    if (signing === 'stopped')
      return { state: 'halted', reason: 'the own outcome differs from the certified one, or the chain is split' }
    if (signing === 'suspended')
      return {
        state: 'suspended',
        reason: core.rejoin
          ? 'it may rejoin once the others have made another block final; leave it running'
          : 'the store lacks votes that others hold of this key; stop it and run: mupib node rejoin --config FILE',
      }
    if (up < quorum)
      return {
        state: 'stalled',
        reason: `${up} of ${genesis.validators.length} validators are up; ${quorum} are needed`,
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
    const { genesis, self, core } = this.#sources
    const { block, stateRoot } = this.#tip
    return {
      name: genesis.validators[self]!.name,
      height: block.header.height,
      digest: block.digest,
      stateRoot,
      view: core.view,
      mayVote: core.signing === 'may',
    }
  }

  /** What /status shows. */
  show(): Record<string, unknown> {
    const { genesis, self, core, mempool, nameOf, sessions, limited } = this.#sources
    const { view, leader, silent, notarized, nullified, held, timeoutMs, clockOffsetMs } = statusOf(core)
    const linked = new Set(this.#sources.linked())
    const { state, reason } = this.#state(linked.size)
    const { block, stateRoot } = this.#tip
    return {
      name: nameOf(self),
      pid: process.pid,
      state,
      ...(reason && { reason }),
      height: block.header.height,
      view,
      digest: block.digest,
      stateRoot,
      leader: nameOf(leader),
      viewTimeoutMs: timeoutMs,
      ...(clockOffsetMs !== undefined && { clockOffsetMs }),
      ...(held && { proposalHeld: held }),
      notVoted: silent.map(nameOf),
      notarized: notarized.map(({ validator, digest, outcome }) => ({ validator: nameOf(validator), digest, outcome })),
      nullified: nullified.map(nameOf),
      pendingRecords: mempool.size,
      sessions: sessions(),
      limitedClients: limited(),
      equivocations: this.#equivocations,
      peers: genesis.validators
        .map(({ name }, index) => ({ name, connected: linked.has(index), index }))
        .filter(({ index }) => index !== self)
        .map(({ name, connected }) => ({ name, connected })),
    }
  }
}
