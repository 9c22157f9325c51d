// Watches validators for the console: their events all the time, their status while somebody is looking. Since others
// wrote what they report, only known fields with the right types are used.
//
// The page keeps the last three minutes, and sends no requests while its browser tab is hidden. `mupib bench console`
// measures the server: about 3 % of one core with four validators under load. A browser takes about as much again.
import { setMaxListeners } from 'node:events'
import { setTimeout as pause } from 'node:timers/promises'
import { readPage } from '../../node/platform/http/client.ts'
import type { ValidatorAddress } from '../../node/platform/http/validator-address.ts'
import type { NodeEvent } from '../../node/validator/monitoring/http.ts'
import { faultsTolerated } from '../../proto/chain.ts'
import type { MupibError } from '../../proto/errors.ts'
import type { Json } from '../../proto/formatting.ts'
import { nodeEvents } from '../terminal/node-events.ts'
import { percentile } from '../terminal/statistics.ts'
import { type Happening, type NewBlock, type Second, type ShownValidator, spanMs, type Tokens } from './api.ts'

/** A validator with its current address. */
export interface WatchedValidator {
  readonly name: string
  http(): ValidatorAddress | undefined
}

/** Most of the console's processor time goes into these questions. */
const statusEveryMs = 600
const followAgainMs = 300
/** If a page asks for nothing for this long, nobody is looking. */
const lookMs = 3_000
/** A validator that takes longer to answer counts as silent; its answer is still awaited. */
const silentMs = 1_500
const statusLimits = { limitMs: 10_000, replyBytesMax: 1024 * 1024 }
/** What is kept. */
const secondsMax = spanMs / 1_000 + 2
const happeningsMax = 40
const blocksMax = 60
/** Equal reports that follow each other this closely are one line: several validators send them, and some again and again. */
const sameMs = 60_000
const textMax = 300

const text = (value: unknown): string => String(value ?? '').slice(0, textMax)
const number = (value: unknown): number => (typeof value === 'number' && Number.isFinite(value) ? value : 0)
const names = (value: unknown, nameOf: (item: unknown) => unknown = item => item): string[] =>
  Array.isArray(value) ? value.slice(0, 1_000).map(item => text(nameOf(item))) : []

const tokensOf = (verdicts: unknown): Tokens => {
  const counts = (verdicts ?? {}) as Json
  return {
    '11': number(counts['11']),
    '01': number(counts['01']),
    '10': number(counts['10']),
    '00': number(counts['00']),
  }
}

function shownStatus(name: string, status: Json): ShownValidator {
  const { state, reason, proposalHeld, height, view, leader } = status
  const why = reason ?? proposalHeld
  const peers = Array.isArray(status.peers) ? (status.peers as Json[]).filter(peer => peer?.connected === true) : []
  return {
    name,
    state: text(state),
    ...(why === undefined ? {} : { reason: text(why) }),
    height: number(height),
    view: number(view),
    leader: text(leader),
    voted: [...names(status.notarized, vote => (vote as Json | null)?.validator), ...names(status.nullified)],
    linked: names(peers, peer => (peer as Json).name),
  }
}

/** Describes an event; returns undefined if it is not worth showing. */
function wordsOf(event: NodeEvent): string | undefined {
  switch (event.type) {
    case 'view_timed_out':
      return `${text(event.leader)} led a view that timed out${event.held === undefined ? '' : `: ${text(event.held)}`}`
    case 'leader_skipped':
      return `${text(event.leader)} is skipped as leader: ${text(event.reason ?? 'silent')}`
    case 'proposal_rejected':
      return `a proposal of ${text(event.leader)} was rejected: ${text(event.reason)}`
    case 'equivocation':
      return `${text(event.validator)} signed two ${text(event.evidence)} of which it may sign one`
    case 'epoch':
      return `a charter began epoch ${number(event.epoch)}`
    case 'suspended':
      return 'lacks votes that others hold of its key, and votes no more'
    case 'may_vote':
      return 'votes'
    case 'outcome_differs':
      return 'computed another outcome than the certified one, and votes no more'
    case 'split':
      return 'saw a split chain: more than f validators lie'
    default:
      return undefined
  }
}

/** Events that concern only the validator that reports them. */
const ofItself = new Set(['suspended', 'may_vote', 'outcome_differs', 'split'])

export class Watch {
  readonly #validators: WatchedValidator[] = []
  readonly #stop = new AbortController()
  readonly #status = new Map<string, ShownValidator>()
  readonly #askedAt = new Map<string, number>()
  /** Validators that answer, but refuse their events without their secret. */
  readonly locked = new Set<string>()
  /** The height of the last block that each validator has reported. */
  readonly #reached = new Map<string, number>()
  readonly #seconds: Second[] = []
  readonly #blocks: NewBlock[] = []
  readonly #happenings: Happening[] = []
  #lookedAt = Number.NEGATIVE_INFINITY
  #height = 0
  #voters: number | undefined
  /** Of the newest second. */
  #verdictsMs: readonly number[] = []

  constructor(validators: readonly WatchedValidator[]) {
    setMaxListeners(0, this.#stop.signal)
    this.add(validators)
  }

  /** Also watches those of these that are new. */
  add(validators: readonly WatchedValidator[]): void {
    for (const validator of validators) {
      if (this.#validators.some(({ name }) => name === validator.name)) continue
      this.#validators.push(validator)
      void this.#follow(validator)
      void this.#askOnAndOn(validator)
    }
  }

  /** Tells how many of the nodes vote. Former validators and standbys do not raise how many may lie. */
  setVoters(count: number): void {
    this.#voters = count
  }

  get watched(): readonly WatchedValidator[] {
    return this.#validators
  }

  httpOf(name: string): ValidatorAddress | undefined {
    return this.#validators.find(validator => validator.name === name)?.http()
  }

  close(): void {
    this.#stop.abort()
  }

  /** Returns the validators' status. Calling it keeps the status up to date. */
  validators(): ShownValidator[] {
    const now = performance.now()
    this.#lookedAt = now
    return this.#validators.map(({ name }) => {
      const status = this.#status.get(name) ?? { name, state: 'starting' }
      const askedAt = this.#askedAt.get(name)
      return askedAt !== undefined && now - askedAt > silentMs ? { name, state: 'silent' } : status
    })
  }

  /** Returns seconds from the given one on. */
  seconds(from: number): Second[] {
    return this.#seconds.filter(({ at }) => at >= from)
  }

  /** Newest first. */
  blocks(): readonly NewBlock[] {
    return this.#blocks
  }

  /** Returns events, the latest first. */
  happenings(): readonly Happening[] {
    return this.#happenings
  }

  /** Reports how long recent verdicts took, in milliseconds. */
  verdictsTook(verdictsMs: readonly number[]): void {
    if (verdictsMs.length > 0) this.#count(undefined, verdictsMs)
  }

  async #pause(ms: number): Promise<void> {
    await pause(ms, undefined, { signal: this.#stop.signal, ref: false }).catch(() => {})
  }

  async #follow({ name, http }: WatchedValidator): Promise<void> {
    const { signal } = this.#stop
    while (!signal.aborted) {
      const url = http()
      let isLocked = false
      try {
        if (url !== undefined) for await (const event of nodeEvents(url, signal)) this.#note(name, event)
      } catch (error) {
        // A validator that asks for its secret is alive. The next attempt shows whether another one has come back.
        isLocked = (error as MupibError).code === 'permission'
      }
      if (isLocked) this.locked.add(name)
      else this.#status.set(name, { name, state: 'dead' })
      await this.#pause(followAgainMs)
    }
  }

  async #askOnAndOn({ name, http }: WatchedValidator): Promise<void> {
    while (!this.#stop.signal.aborted) {
      const url = performance.now() - this.#lookedAt < lookMs ? http() : undefined
      if (url !== undefined) {
        this.#askedAt.set(name, performance.now())
        try {
          const status = await readPage<Json>(url, '/status', {
            ...statusLimits,
            signal: this.#stop.signal,
          })
          this.#status.set(name, shownStatus(name, status))
        } catch {
          // only the end of its events shows that it is gone
          if (this.#status.get(name)?.state !== 'dead') this.#status.set(name, { name, state: 'silent' })
        }
        this.#askedAt.delete(name)
      }
      await this.#pause(statusEveryMs)
    }
  }

  #note(by: string, event: NodeEvent): void {
    this.locked.delete(by)
    if (event.type === 'status') this.#status.set(by, shownStatus(by, event))
    if (event.type === 'block') this.#noteBlock(by, event)
    const words = wordsOf(event)
    if (words === undefined) return
    const said = ofItself.has(event.type) ? `${by} ${words}` : words
    const at = Date.now()
    const same = this.#happenings.findIndex(other => other.text === said && at - other.at < sameMs)
    const [{ by: others } = { by: [] }] = same < 0 ? [] : this.#happenings.splice(same, 1)
    this.#happenings.unshift({ at, text: said, by: [...new Set([...others, by])] })
    if (this.#happenings.length > happeningsMax) this.#happenings.pop()
  }

  /** Every validator reports every block. It counts once, when more of them have come so far than may lie. */
  #noteBlock(by: string, { height, records, verdicts }: NodeEvent): void {
    this.#reached.set(by, number(height))
    const asFar = [...this.#reached.values()].filter(reached => reached >= number(height))
    if (number(height) <= this.#height || asFar.length <= faultsTolerated(this.#voters ?? this.#validators.length))
      return
    const tokens = tokensOf(verdicts)
    const block = { height: number(height), at: Date.now(), records: number(records), tokens }
    this.#blocks.unshift(block)
    if (this.#blocks.length > blocksMax) this.#blocks.pop()
    this.#height = number(height)
    this.#count(tokens, [])
  }

  #count(tokens: Tokens | undefined, verdictsMs: readonly number[]): void {
    const at = Math.floor(Date.now() / 1_000)
    const before = this.#seconds.at(-1)?.at === at ? this.#seconds.pop() : undefined
    this.#verdictsMs = [...(before ? this.#verdictsMs : []), ...verdictsMs]
    const verdictMs = percentile(this.#verdictsMs, 0.5)
    const sum = (verdict: keyof Tokens): number => (before?.tokens[verdict] ?? 0) + (tokens?.[verdict] ?? 0)
    this.#seconds.push({
      at,
      tokens: { '11': sum('11'), '01': sum('01'), '10': sum('10'), '00': sum('00') },
      ...(verdictMs === undefined ? {} : { verdictMs }),
    })
    if (this.#seconds.length > secondsMax) this.#seconds.shift()
  }
}
