// Watches a run from outside, by polling: the validators' final blocks, state, memory and evidence. Nothing in the
// network waits for it.
import { setMaxListeners } from 'node:events'
import * as fs from 'node:fs'
import { nodeEvents } from '../../../cli/terminal/node-events.ts'
import type { SkipReason } from '../../../consensus/types.ts'
import type { ListedBlock, NodeEvent } from '../../../node/validator/monitoring/http.ts'
import { pause } from '../../shared/waiting.ts'
import type { Recorder } from './recorder.ts'
import type { NodeStatus, Supervisor } from './supervisor.ts'

const sampleEveryMs = 500
const pageSize = 100
const pageLimitMs = 5_000
const pageBytes = 4_096

/** A block as a node showed it final. */
export interface SeenBlock extends Omit<ListedBlock, 'time'> {
  readonly node: string
  readonly at: number
  readonly time: number
}

/** What one node made final. */
class NodeWatch {
  readonly name: string
  readonly #supervisor: Supervisor
  readonly #recorder: Recorder
  readonly #stopped: AbortSignal
  readonly #digests = new Map<number, string>()
  readonly blocks: SeenBlock[] = []
  #next = 1
  #pumping: Promise<void> | undefined
  #isBehind = false
  #suspended = false
  readonly #onBlock: (block: ListedBlock) => void
  readonly #onSkip: (event: NodeEvent) => void

  constructor(
    name: string,
    supervisor: Supervisor,
    recorder: Recorder,
    stopped: AbortSignal,
    onBlock: (block: ListedBlock) => void,
    onSkip: (event: NodeEvent) => void,
  ) {
    this.#onSkip = onSkip
    this.#onBlock = onBlock
    this.name = name
    this.#supervisor = supervisor
    this.#recorder = recorder
    this.#stopped = stopped
  }

  async run(): Promise<void> {
    while (!this.#stopped.aborted) {
      try {
        for await (const event of nodeEvents(this.#supervisor.http(this.name), this.#stopped)) {
          if (event.type === 'status') {
            // A new connection: the node may have restarted with another store, so read all its blocks again.
            this.#next = 1
            this.#note(String(event.state) === 'suspended')
          }
          if (event.type === 'suspended') this.#note(true)
          if (event.type === 'leader_skipped') this.#onSkip(event)
          if (event.type === 'may_vote') this.#votes()
          if (event.type === 'block' || event.type === 'status') this.#pump()
        }
      } catch {
        // The node does not answer. Try again after the pause.
      }
      await pause(200, this.#stopped)
    }
    await this.#pumping
  }

  #note(isSuspended: boolean): void {
    if (isSuspended && !this.#suspended)
      this.#recorder.see({ type: 'life', node: this.name, state: 'suspended', code: 'needs_rejoin' })
    this.#suspended = isSuspended
  }

  #votes(): void {
    this.#suspended = false
    this.#recorder.see({ type: 'life', node: this.name, state: 'votes', code: undefined })
  }

  #pump(): void {
    this.#isBehind = true
    this.#pumping ??= this.#readOn().finally(() => {
      this.#pumping = undefined
    })
  }

  async #readOn(): Promise<void> {
    while (this.#isBehind) {
      this.#isBehind = false
      await this.read()
    }
  }

  /** Reads all blocks that were not read yet. */
  async read(): Promise<void> {
    for (;;) {
      const from = this.#next
      const page = await this.#supervisor.get<ListedBlock[]>(
        this.name,
        `/blocks?from=${from}&limit=${pageSize}`,
        pageLimitMs,
      )
      if (!page || page.length === 0) return
      for (const block of page) this.#see(block)
      // If a new connection has reset `#next` meanwhile, keep that, so that all blocks are read again.
      if (this.#next === from) this.#next = from + page.length
      if (page.length < pageSize) return
    }
  }

  #see(block: ListedBlock): void {
    if (this.#digests.get(block.height) === block.digest) return
    this.#digests.set(block.height, block.digest)
    this.blocks.push({ ...block, node: this.name, at: this.#recorder.now, time: Date.parse(block.time) })
    this.#onBlock(block)
  }
}

export class Observer {
  readonly #supervisor: Supervisor
  readonly #recorder: Recorder
  readonly #adversaries: readonly string[]
  readonly #stop = new AbortController()
  readonly #watches: readonly NodeWatch[]
  readonly #signed = new Set<string>()
  readonly #skipped = new Set<unknown>()
  readonly #accused = new Set<string>()
  readonly #timeouts = new Map<string, number>()
  readonly #work: Promise<unknown>
  /** Height of the highest block with records that anybody showed. */
  #decided = 0
  #waiting: (() => void)[] = []

  constructor(supervisor: Supervisor, recorder: Recorder, adversaries: readonly string[]) {
    this.#supervisor = supervisor
    this.#recorder = recorder
    this.#adversaries = adversaries
    setMaxListeners(0, this.#stop.signal)
    this.#watches = supervisor.validators.map(
      name =>
        new NodeWatch(
          name,
          supervisor,
          recorder,
          this.#stop.signal,
          block => this.#noteDecision(block),
          event => this.#noteSkip(name, event),
        ),
    )
    this.#work = Promise.all([...this.#watches.map(watch => watch.run()), this.#sampleOnAndOn()])
  }

  /** Blocks as nodes showed them, each once for a node and height unless it changed. */
  get blocks(): readonly SeenBlock[] {
    return this.#watches.flatMap(watch => watch.blocks)
  }

  #noteDecision({ height, records }: ListedBlock): void {
    if (records.length === 0 || height <= this.#decided) return
    this.#decided = height
    for (const wake of this.#waiting.splice(0)) wake()
  }

  #noteSkip(node: string, { view, leader, reason }: NodeEvent): void {
    if (this.#adversaries.includes(node) || this.#skipped.has(view)) return
    this.#skipped.add(view)
    this.#recorder.see({
      type: 'skipped',
      node,
      view: Number(view),
      leader: String(leader),
      reason: reason as SkipReason,
    })
  }

  /** Resolves when the ledger decides on something. */
  nextDecision(): Promise<void> {
    return new Promise(resolve => this.#waiting.push(resolve))
  }

  async #sampleOnAndOn(): Promise<void> {
    for (let round = 0; !this.#stop.signal.aborted; round++) {
      const next = performance.now() + sampleEveryMs
      await Promise.all(this.#supervisor.parties.map(name => this.#sample(name)))
      if (round % 8 === 0) await this.readEvidence()
      await pause(next - performance.now(), this.#stop.signal)
    }
  }

  async #sample(name: string): Promise<void> {
    const pid = this.#supervisor.pid(name)
    const isValidator = this.#supervisor.validators.includes(name)
    const status = pid !== undefined && isValidator ? await this.#supervisor.status(name) : undefined
    if (status && !this.#adversaries.includes(name)) this.#noteSigned(name, status)
    if (status) this.#noteTimeout(name, status)
    const state = pid === undefined ? 'dead' : isValidator ? (status?.state ?? 'silent') : 'running'
    const [height, view] = [status?.height ?? 0, status?.view ?? 0]
    const size = pid === undefined ? undefined : sizeOf(pid)
    this.#recorder.see({
      type: 'sample',
      node: name,
      height,
      view,
      state,
      rssBytes: size?.rssBytes,
      descriptors: size?.descriptors,
      pending: status?.pendingRecords,
    })
  }

  #noteTimeout(node: string, { viewTimeoutMs: timeoutMs }: NodeStatus): void {
    if (this.#timeouts.get(node) === timeoutMs) return
    this.#timeouts.set(node, timeoutMs)
    this.#recorder.see({ type: 'timeout', node, timeoutMs })
  }

  /**
   * Records the votes of other validators that a node shows. Its own vote is skipped, because it may be neither stored
   * nor sent yet.
   */
  #noteSigned(holder: string, { view, notarized, nullified }: NodeStatus): void {
    const see = (node: string, kind: 'notarize' | 'nullify', digest: string, outcome: string): void => {
      const key = `${node} ${view} ${kind} ${digest} ${outcome}`
      if (node === holder || this.#signed.has(key)) return
      this.#signed.add(key)
      this.#recorder.see({ type: 'signed', node, view, kind, digest, outcome })
    }
    for (const { validator, digest, outcome } of notarized) see(validator, 'notarize', digest, outcome)
    for (const validator of nullified) see(validator, 'nullify', '', '')
  }

  /** Records the evidence that each honest validator holds against other validators. */
  async readEvidence(): Promise<void> {
    for (const by of this.#supervisor.validators) {
      if (this.#adversaries.includes(by) || this.#supervisor.pid(by) === undefined) continue
      const list = await this.#supervisor.get<{ guilty?: unknown }[]>(by, '/evidence')
      for (const { guilty } of list ?? []) {
        const key = `${guilty} by ${by}`
        if (this.#accused.has(key) || !this.#supervisor.validators.includes(String(guilty))) continue
        this.#accused.add(key)
        this.#recorder.see({ type: 'accused', node: String(guilty), by })
      }
    }
  }

  /** Reads what is still unread, and ends the watch. */
  async end(): Promise<void> {
    await Promise.all(this.#watches.map(watch => watch.read()))
    await this.readEvidence()
    await this.close()
  }

  async close(): Promise<void> {
    this.#stop.abort()
    await this.#work
  }
}

/** Memory and descriptors of a process (proc(5)); undefined if the system does not tell. */
function sizeOf(pid: number): { rssBytes: number; descriptors: number } | undefined {
  try {
    const resident = Number(fs.readFileSync(`/proc/${pid}/statm`, 'utf8').split(' ')[1])
    return { rssBytes: resident * pageBytes, descriptors: fs.readdirSync(`/proc/${pid}/fd`).length }
  } catch {
    return undefined
  }
}
