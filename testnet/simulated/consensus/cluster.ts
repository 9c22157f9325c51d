// The validators of an experiment on consensus alone: the real replicas that a search of consensus runs too. The cluster
// starts and stops them for the faults, and records what they do in the history.
import { adversaries, isAdversaryName } from '../../../consensus/adversaries/index.ts'
import { createAgreement } from '../../../consensus/invariants/agreement.ts'
import { type Invariant, nameAt, type Observed } from '../../../consensus/invariants/invariant.ts'
import { createOutcomes } from '../../../consensus/invariants/outcomes.ts'
import { createValidity } from '../../../consensus/invariants/validity.ts'
import { createVotes } from '../../../consensus/invariants/votes.ts'
import { Conformance } from '../../../consensus/model/conformance.ts'
import type { CoreEvent } from '../../../consensus/types.ts'
import { KeyedMutex } from '../../../node/platform/runtime/mutex.ts'
import type { InjectedMachineFor } from '../../../node/validator/replica/fault-injection.ts'
import type { Peers } from '../../../node/validator/replica/replica.ts'
import { leaderOf, quorumOf } from '../../../proto/chain.ts'
import { type Genesis, genesisHash } from '../../../proto/genesis.ts'
import type { EngineOptions } from '../../experiments/engine.ts'
import type { InvariantId } from '../../experiments/file/invariants.ts'
import type { Manifest } from '../../experiments/file/manifest.ts'
import { misbehaviourOf } from '../../experiments/file/misbehaviour.ts'
import { genesisSettingsOf } from '../../experiments/file/passed-on.ts'
import { geographyOf } from '../../experiments/file/regions.ts'
import { foundersOf } from '../../experiments/file/validators.ts'
import type { Seen } from '../../experiments/history.ts'
import { ActiveFaults } from '../../experiments/runner/faults/active.ts'
import type { Processes } from '../../experiments/runner/faults/fault.ts'
import type { Recorder } from '../../experiments/runner/recorder.ts'
import { beginningLater, customAdversary, customVariant } from '../../network/byzantine/custom.ts'
import { injectedOf } from '../../network/byzantine/injected.ts'
import type { ClockShift } from '../../network/clock/clock.ts'
import { reachedFrom } from '../../network/fault-proxy/topology.ts'
import type { Links } from '../../search/consensus/links.ts'
import { genesisOf } from '../../search/consensus/network.ts'
import { Validator, type World } from '../../search/consensus/validator.ts'
import { forAll, holdsWithin } from '../../shared/waiting.ts'
import { currentScheduler, type Scheduler } from '../scheduler.ts'
import { Lines } from './lines.ts'
import { networkOf } from './peers.ts'

/** Starting and stopping take a few writes. This limit is reached only by a process that another fault holds up. */
const turnLimitMs = 15_000

const noVerdicts = { '11': 0, '01': 0, '10': 0, '00': 0 }

export class Cluster implements Processes {
  readonly validators: readonly string[]
  readonly nodes: readonly Validator[]
  readonly genesis: Genesis
  readonly lines: Lines
  /** When the fault phase began, by `performance.now`. */
  faultsBeganAt = Infinity
  /** Called with the records of each block that an honest validator makes final. */
  onFinal: (records: readonly string[]) => void = () => {}
  readonly faults = new ActiveFaults()
  /** Processes between `pause` and `resume`. */
  readonly #keptPaused = new Set<string>()
  readonly #manifest: Manifest
  readonly #recorder: Recorder
  readonly #scheduler: Scheduler = currentScheduler()!
  readonly #turns = new KeyedMutex<string>()
  readonly #recorded = new Set<string>()
  readonly #invariants: readonly Invariant[]
  /** The latest time that a clock showed before it was last set. */
  #latestClock = 0

  constructor(manifest: Manifest, options: EngineOptions, recorder: Recorder) {
    const { validators: count, timeout: timeoutMs } = manifest.network
    const { timing, limits } = genesisSettingsOf(manifest.network.genesis)
    const { idleMs, driftMs } = timing
    this.#manifest = manifest
    this.#recorder = recorder
    this.validators = foundersOf(manifest)
    const { proposalRecords, clientRecords } = limits
    this.genesis = genesisOf(
      count,
      { timeoutMs, idleMs, driftMs },
      { proposalRecords, clientRecords, isGoverned: true },
    )
    // A block may be as far ahead of the fastest clock as genesis allows, and its successors a little more.
    const validity = createValidity(genesisHash(this.genesis), () => this.#latestTime() + 2 * driftMs)
    this.#invariants = [createAgreement(), validity, createOutcomes(), createVotes()]
    const cluster = this
    let network: ((own: Validator) => Peers) | undefined
    const world: World = {
      scheduler: this.#scheduler,
      genesis: this.genesis,
      get validators(): readonly Validator[] {
        return cluster.nodes
      },
      get links(): Links {
        return cluster.lines.links
      },
      model: new Conformance((position, text) => this.#leftModel(nameAt(position), text)),
      isHonest: ({ position }) => this.isHonest(nameAt(position)),
      peersOf: own => network!(own),
      connects: () => true,
      observe: (node, observed) => this.#observe(node, observed),
      failed: (node, error) => this.#failed(node, error),
    }
    this.nodes = this.validators.map(
      (name, index) =>
        new Validator(world, index, {
          index,
          injected: this.#injectedAt(name, options),
          isAdversary: !this.isHonest(name),
        }),
    )
    this.lines = new Lines(this.#scheduler, this.nodes, this.validators, geographyOf(manifest))
    network = networkOf(world)
  }

  #injectedAt(name: string, { seed, ownCode = {} }: EngineOptions): InjectedMachineFor | undefined {
    const { byzantine, variant: own } = this.#manifest.network
    const variant = own && customVariant(ownCode[own.file]!, own)
    if (!byzantine[name]) return variant && injectedOf(undefined, seed, new Set(), variant)
    const { name: shipped, file, from, options } = misbehaviourOf(byzantine[name])
    const wrap = shipped ? adversaries[shipped] : customAdversary(ownCode[file!]!, options)
    const hasBegun = (): boolean => performance.now() >= this.faultsBeganAt + from!
    const others = Object.keys(byzantine).filter(other => other !== name)
    const accomplices = new Set(others.map(other => this.validators.indexOf(other)))
    return injectedOf(from === undefined ? wrap : beginningLater(wrap, hasBegun), seed, accomplices, variant)
  }

  node(name: string): Validator {
    return this.nodes[this.validators.indexOf(name)]!
  }

  isHonest = (name: string): boolean => !(name in this.#manifest.network.byzantine)

  // What faults do

  async leader(): Promise<string> {
    return nameAt(leaderOf(Math.max(...this.nodes.map(({ view }) => view)), this.nodes.length))
  }

  async resolve(targets: readonly string[]): Promise<string[]> {
    const leader = await this.leader()
    const namesOf = (target: string): readonly string[] =>
      target === 'validators' || target === 'all' ? this.validators : [target === 'leader' ? leader : target]
    return [...new Set(targets.flatMap(namesOf))]
  }

  #recordState(node: string, state: Extract<Seen, { type: 'life' }>['state']): void {
    this.#recorder.see({ type: 'life', node, state, code: undefined })
  }

  async start(name: string): Promise<undefined> {
    await this.faults.whenFree(name, () => this.#turns.run(name, () => this.#start(name)))
  }

  async #start(name: string): Promise<void> {
    const node = this.node(name)
    if (node.incarnation) return
    this.#recordState(name, 'starts')
    node.start()
    await holdsWithin(turnLimitMs, 10, () => node.replica !== undefined || !node.incarnation)
  }

  isRunning = (name: string): boolean => this.node(name).incarnation?.isAlive === true

  whenIdle = (names: readonly string[]): Promise<void> => forAll(names, name => this.#turns.run(name, async () => {}))

  /** A validator's party is named after the folder of its store. */
  writtenStoreOf = (name: string): string => this.node(name).party.name

  kill(name: string, meanwhile?: () => Promise<void>): Promise<void> {
    return this.#turns.run(name, async () => {
      this.#end(name)
      await meanwhile?.()
    })
  }

  #end(name: string): void {
    this.#keptPaused.delete(name)
    this.node(name).crash(false)
  }

  async freeze(name: string, meanwhile: () => Promise<void>): Promise<void> {
    this.node(name).incarnation?.suspend()
    await meanwhile()
    if (!this.#keptPaused.has(name)) this.node(name).incarnation?.resume()
  }

  /** Lets a validator finish its writes, and ends it. */
  async #stop(name: string): Promise<void> {
    const { incarnation, replica } = this.node(name)
    let hasStopped = !replica
    const stopped = (): void => {
      hasStopped = true
    }
    incarnation?.resume()
    if (replica) this.#scheduler.after(0, incarnation, () => void replica.stop().then(stopped))
    await holdsWithin(turnLimitMs, 10, () => hasStopped || !incarnation?.isAlive)
    this.#end(name)
  }

  async restart(name: string): Promise<undefined> {
    await this.#turns.run(name, () => this.#stop(name).then(() => this.#start(name)))
  }

  pause(name: string): Promise<void> {
    return this.#turns.run(name, async () => {
      const { incarnation } = this.node(name)
      if (!incarnation || this.#keptPaused.has(name)) return
      this.#keptPaused.add(name)
      incarnation.suspend()
      this.#recordState(name, 'paused')
    })
  }

  async resume(name: string): Promise<void> {
    if (!this.#keptPaused.delete(name)) return
    this.node(name).incarnation?.resume()
    this.#recordState(name, 'resumed')
  }

  setClock(name: string, { offsetMs = 0, driftRate = 0 }: ClockShift): void {
    this.#latestClock = this.#latestTime()
    this.node(name).party.setClock(offsetMs, driftRate)
  }

  #latestTime(): number {
    return Math.max(this.#latestClock, ...this.nodes.map(({ party }) => party.wallMs))
  }

  /** Returns the word that `/status` would have, as far as faults and reports need it. */
  stateOf(name: string): string {
    const node = this.node(name)
    const reached = reachedFrom(node, this.nodes, (one, other) => this.lines.links.isUp(one, other))
    if (node.signing === 'may') return reached.length >= quorumOf(this.nodes.length) ? 'voting' : 'stalled'
    return { stopped: 'halted', down: 'dead', suspended: 'suspended' }[node.signing] ?? 'following'
  }

  async untilState(name: string, states: readonly string[], limitMs: number): Promise<string | undefined> {
    return (await holdsWithin(limitMs, 100, () => states.includes(this.stateOf(name)))) ? this.stateOf(name) : undefined
  }

  // What the history gets

  #once(key: string, seen: Seen): void {
    if (this.#recorded.size < this.#recorded.add(key).size) this.#recorder.see(seen)
  }

  #observe(validator: Validator, observed: Observed): void {
    const node = nameAt(validator.position)
    if (this.isHonest(node)) this.#check(validator.position, observed)
    if (observed.type === 'restarts') this.#recordState(node, 'ready')
    else if (observed.type === 'crashes') this.#recordState(node, 'ends')
    else if (observed.type === 'reports') this.#reported(node, observed.event)
    else if (observed.type === 'finalizes') {
      const { digest, header, records } = observed.final.block
      const { height, view, parent, time } = header
      const { stateRoot, verdictRoot } = validator.storedBlock(height)
      const block = { height, view, digest, parent, stateRoot, verdictRoot, time, records, verdicts: noVerdicts }
      this.#recorder.see({ type: 'final', node, ...block })
      if (this.isHonest(node)) this.onFinal(records)
    } else if (observed.type === 'votes' || observed.type === 'proposes') {
      const signed = signedOf(observed)
      this.#once(`${node} ${Object.values(signed).join(' ')}`, { type: 'signed', node, ...signed })
    } else if (observed.type === 'accuses' && this.isHonest(node)) {
      const accused = nameAt(observed.validator)
      this.#once(`${node} accuses ${accused}`, { type: 'accused', node: accused, by: node })
    }
  }

  /** Gives the checkers of `consensus/invariants` what an honest validator did, and records each rule's first violation. */
  #check(position: number, observed: Observed): void {
    if (observed.type === 'accuses' && !this.isHonest(nameAt(observed.validator))) return
    const observation = { at: this.#scheduler.now, node: position, ...observed }
    for (const { name, observe } of this.#invariants) {
      const text = observe(observation)
      const shows = name as InvariantId
      if (text) this.#once(name, { type: 'bug', node: nameAt(position), text, shows, view: viewOf(observed) })
    }
  }

  /** A user's variant may have other rules than the proof. The shipped ones may not. */
  #leftModel(node: string, text: string): void {
    this.#once('model', { type: this.#manifest.network.variant ? 'leftProof' : 'bug', node, text })
  }

  #reported(node: string, event: CoreEvent): void {
    if (event.type === 'maySign') this.#recordState(node, 'votes')
    else if (event.type === 'suspended') this.#recordState(node, 'suspended')
    else if (event.type === 'timeoutChanged') this.#recorder.see({ type: 'timeout', node, timeoutMs: event.timeoutMs })
    else if (!this.isHonest(node)) return
    else if (event.type === 'skipped') {
      const { view, leader, reason } = event
      this.#once(`skipped ${view}`, { type: 'skipped', node, view, leader: nameAt(leader), reason })
    } else if (event.type === 'split') {
      const text = 'a finalization contradicts its final chain'
      this.#recorder.see({ type: 'bug', node, text, shows: 'I1', view: event.certificate.view })
    } else if (event.type === 'outcomeDiffers')
      this.#recorder.see({ type: 'bug', node, text: 'a certified block has another outcome here' })
  }

  /** An adversary that ships may break its own node. One from a file is reported, because its author wants to know. */
  #failed({ position }: Validator, error: unknown): void {
    const node = nameAt(position)
    const entry = this.#manifest.network.byzantine[node]
    if (entry && isAdversaryName(misbehaviourOf(entry).name ?? '')) return
    // In a power loss, a write may fail just before the process is killed. A real process exits then.
    if (this.faults.stateOf(node).isDiskFailing) this.#end(node)
    else
      this.#once(`${node} failed`, { type: 'bug', node, text: error instanceof Error ? error.message : String(error) })
  }
}

type Signed = Omit<Extract<Seen, { type: 'signed' }>, 'type' | 'node'>

function signedOf(observed: Extract<Observed, { type: 'votes' | 'proposes' }>): Signed {
  if (observed.type === 'proposes') {
    const { digest, header } = observed.proposal.block
    return { view: header.view, kind: 'proposal', digest, outcome: '' }
  }
  const { view, kind, digest, outcome } = observed.vote
  return kind === 'nullify' ? { view, kind, digest: '', outcome: '' } : { view, kind, digest, outcome }
}

/** Returns the view that an observation is about, if it names one. */
function viewOf(observed: Observed): number | undefined {
  if (observed.type === 'votes' || observed.type === 'proposes') return signedOf(observed).view
  if (observed.type === 'finalizes') return observed.final.block.header.view
  return observed.type === 'reports' && observed.event.type === 'suspended' ? observed.event.view : undefined
}
