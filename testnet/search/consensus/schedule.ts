// One schedule of consensus alone: validators run in virtual time under a scenario's faults until all of these end. Then a new record must become
// final everywhere in time. Everything follows from the seed.
//
// I1, I5 and I7 are watched throughout. After broken sequences of records, all validators must also run out of work. Every
// 97th seed runs twice (I13), with real signatures. A schedule in which nothing became final during the faults counts as
// unknown.
//
// Two checks are stricter than in experiments. Validators that all skip a check still agree, so I1 also validates each
// final block: its network, its time, its parent's outcome, and that no record occurs twice. And a validator that
// rejoins breaks I7 as soon as it may sign in a view in which its lost store has signed.
//
// The first step that the proof's model forbids is the last violation, `model`. The schedule goes on after it, so that the
// other checks show what harm it does.
import { isAdversaryName } from '../../../consensus/adversaries/index.ts'
import { createAgreement } from '../../../consensus/invariants/agreement.ts'
import { createClosings, createEpochs } from '../../../consensus/invariants/epochs.ts'
import { type Invariant, nameAt, type Observed, type Violation } from '../../../consensus/invariants/invariant.ts'
import { createOutcomes } from '../../../consensus/invariants/outcomes.ts'
import { createValidity } from '../../../consensus/invariants/validity.ts'
import { createVotes } from '../../../consensus/invariants/votes.ts'
import { Conformance } from '../../../consensus/model/conformance.ts'
import { viewOf } from '../../../consensus/state.ts'
import type { CoreEvent, Message } from '../../../consensus/types.ts'
import type { InjectedMachineFor } from '../../../node/validator/replica/fault-injection.ts'
import type { Peers } from '../../../node/validator/replica/replica.ts'
import { faultsTolerated } from '../../../proto/chain.ts'
import { MupibError } from '../../../proto/errors.ts'
import { type Genesis, genesisHash } from '../../../proto/genesis.ts'
import type { SignedRecord } from '../../../proto/records.ts'
import { firstViewOf } from '../../../proto/views.ts'
import type { FetchRequest, FetchResponse } from '../../../proto/wire/validator-messages.ts'
import { decodeFetchResponse, encodeFetchResponse } from '../../../proto/wire/validator-messages.ts'
import { injectedOf } from '../../network/byzantine/injected.ts'
import { epochMs, Scheduler } from '../../simulated/scheduler.ts'
import { FaultInjector } from './faults.ts'
import { Links } from './links.ts'
import { boundOf, faultyLeaders, HealingTimeouts } from './liveness.ts'
import { MessageFilter } from './message-filter.ts'
import { Bank, banks, batchOf, genesisOf, revocationOf, tokenBlockOf } from './network.ts'
import { type OwnAdversaries, watched } from './own-adversaries.ts'
import { hasBrokenSequences, leadMsOf, nodesOf, type Scenario, type Submission } from './scenario.ts'
import { Succession } from './succession.ts'
import { Validator, type World } from './validator.ts'
import { viewText, Words } from './words.ts'

export interface ScheduleResult {
  readonly seed: number
  /** Unknown if nothing was final before the faults ended, or no charter was proposed, so that nothing was put to the test. */
  readonly outcome: 'pass' | 'fail' | 'unknown'
  readonly violations: readonly Violation[]
  /** The first step of a variant that the proof's model forbids. That is no violation. */
  readonly leftProof: string | undefined
  readonly traceHash: string
  readonly events: number
  /** The highest among honest validators. */
  readonly height: number
  readonly view: number
  /** Milliseconds from the end of all faults until the probe was final everywhere, and how many were allowed. */
  readonly recoveryMs: number | undefined
  readonly boundMs: number
  /** Somebody held proof that a faulty validator signed two things. */
  readonly isCaught: boolean
}

/** Gets each line of the trace. */
export type Print = (line: string) => void

const eventsMax = 2_000_000

/** The reports may come after the first of these blocks is final. */
const rejoinBlocks = 2

export const runSchedule = (
  seed: number,
  scenario: Scenario,
  print?: Print,
  own: OwnAdversaries = {},
): Promise<ScheduleResult> => new Schedule(seed, scenario, print, own).run()

class Schedule implements World {
  readonly scheduler: Scheduler
  readonly genesis: Genesis
  readonly validators: readonly Validator[]
  readonly links: Links
  readonly model = new Conformance((node, text) => this.#leaveModel(`${nameAt(node)} ${text}`))
  readonly #seed: number
  readonly #scenario: Scenario
  readonly #print: Print | undefined
  readonly #invariants: readonly Invariant[]
  readonly #violations: Violation[] = []
  readonly #words = new Words()
  readonly #faults: FaultInjector
  /** Records of a bank that submits only after the faults. */
  readonly #probes: SignedRecord[] = []
  readonly #succession: Succession | undefined
  #filter: MessageFilter | undefined
  #phase: 'faults' | 'alone' | 'recovery' = 'faults'
  #isCaught = false
  #leftModel: Violation | undefined
  /** Views in which an honest validator has skipped a sound leader for a penalty, since the faults ended. */
  readonly #penalisedViews = new Set<number>()
  /** Up to this view, the sides have come together again. */
  #joinedView = 0

  constructor(seed: number, scenario: Scenario, print: Print | undefined, own: OwnAdversaries) {
    this.#seed = seed
    this.#scenario = scenario
    this.#print = print
    this.scheduler = new Scheduler(seed, 'promises')
    // twins have work for one view after the other
    this.genesis = genesisOf(scenario.validators, scenario.timing, {
      proposalRecords: scenario.twins && 1,
      // batches need the newest rules, which only a governed genesis names
      isGoverned: scenario.changes?.isGoverned ?? scenario.submissions.some(({ sends }) => sends),
      ...scenario.bankEnds,
    })
    const validity = createValidity(genesisHash(this.genesis), at => epochMs + at + leadMsOf(scenario))
    this.#succession =
      scenario.changes && new Succession(this, scenario.changes, epoch => this.#faults.scheduleAt(epoch))
    const epochs = createEpochs(this.#succession?.charters.submitted ?? new Map())
    this.#invariants = [createAgreement(), validity, createOutcomes(), createVotes(), epochs, createClosings()]
    const all = [...Array(nodesOf(scenario)).keys()]
    const conspiracy = new WeakMap<object, 0 | 1>()
    this.validators = [...all, ...(scenario.twins?.of ?? [])].map((index, position) => {
      const injected = this.#injectedAt(index, conspiracy, own)
      const isAdversary = index in scenario.byzantine
      return new Validator(this, position, { index, injected, isAdversary, wrongFrom: scenario.wrongFrom[index] })
    })
    this.links = new Links(this.scheduler, this.validators, scenario.network)
    this.#faults = new FaultInjector(this, scenario)
    this.#filter =
      scenario.sieve && new MessageFilter(scenario.sieve, scenario.timing.timeoutMs, this.scheduler.fork('sieve'))
  }

  #injectedAt(node: number, conspiracy: WeakMap<object, 0 | 1>, own: OwnAdversaries): InjectedMachineFor | undefined {
    const { byzantine, variant: file } = this.#scenario
    const load = (kind: string, name: string) =>
      watched(own[name]!(), error => this.#violate(kind, `${name} throws at ${nameAt(node)}: ${error}`))
    const variant = file === undefined ? undefined : load('variant', file)
    const name = byzantine[node]
    if (!name) return variant && injectedOf(undefined, this.#seed, new Set(), variant)
    const adversary = isAdversaryName(name) ? name : load('adversary', name)
    return (honest, config, restored) => {
      // a core knows others by their places in its epoch's list
      const list = this.validators[node]!.listAt(firstViewOf(config.seals?.length ?? 0))
      const accomplices = new Set(list.flatMap((other, place) => (other !== node && byzantine[other] ? place : [])))
      return injectedOf(adversary, this.#seed, accomplices, variant, conspiracy)(honest, config, restored)
    }
  }

  answer(one: Validator, request: FetchRequest, honest: Promise<FetchResponse>): Promise<FetchResponse> | undefined {
    return this.isHonest(one) && one.isListed
      ? undefined
      : this.#succession?.retired?.answer(one.epochs!, request, honest)
  }

  peersOf = (validator: Validator) => peersOf(validator, this)

  isHonest({ index }: Validator): boolean {
    return this.#scenario.byzantine[index] === undefined && !this.#scenario.twins?.of.includes(index)
  }

  connects(from: Validator, to: Validator, about: Message | number): boolean {
    const view = typeof about === 'number' ? about : viewOf(about)
    const message = typeof about === 'number' ? undefined : about
    if (this.#phase === 'faults' && this.#succession?.boundary.passes(from, to, message, view) === false) return false
    // A twin that got its copy's votes before it may sign would take its own store for an old one.
    if (from.signing === 'asking') return true
    if (this.#filter) return this.#filter.passes(message, view, (message ? to : from).position, this.scheduler.now)
    const sides = view > this.#joinedView ? this.#scenario.twins?.sides[view - 1] : undefined
    return sides === undefined || sides[from.position] === sides[to.position]
  }

  observe(validator: Validator, observed: Observed): void {
    this.#trace(validator, observed)
    this.#succession?.observe(validator, observed)
    if (!this.isHonest(validator)) return
    if (observed.type === 'accuses' && !this.isHonest(this.validators[observed.validator]!)) {
      this.#isCaught = true
      return
    }
    if (observed.type === 'reports') {
      this.#checkOwnProposal(validator, observed.event)
      this.#notePenalty(validator, observed.event)
    }
    const observation = { at: this.scheduler.now, node: validator.position, ...observed }
    for (const invariant of this.#invariants) {
      const text = invariant.observe(observation)
      if (text !== undefined) this.#violate(invariant.name, text)
    }
  }

  #checkOwnProposal(validator: Validator, event: CoreEvent): void {
    // its clock may have jumped
    if (event.type === 'rejected' && validator.leads(event.view) && !event.reason.startsWith('its time'))
      this.failed(validator, `its own proposal is invalid: ${event.reason}`)
  }

  #notePenalty(validator: Validator, event: CoreEvent): void {
    if (this.#phase !== 'recovery' || event.type !== 'skipped' || event.reason === 'silent') return
    const leader = validator.listAt(event.view)[event.leader]!
    if (!faultyLeaders(this.#scenario).has(leader)) this.#penalisedViews.add(event.view)
  }

  #trace(validator: Validator, observed: Observed): void {
    this.scheduler.note(observed.type)
    const text = this.#print && this.#words.of(observed, validator)
    if (text !== undefined)
      this.#print?.(`${this.scheduler.now.toFixed(0).padStart(7)}  ${nameAt(validator.position)} ${text}`)
  }

  /** A validator whose execution went wrong notices, and stops. */
  failed(validator: Validator, error: unknown): void {
    if (!this.isHonest(validator) || this.#scenario.wrongFrom[validator.index] !== undefined) return
    this.#violate('bug', `${nameAt(validator.position)}: ${error instanceof Error ? error.stack : error}`)
  }

  #violate(invariant: string, text: string): void {
    this.#violations.push({ invariant, at: Math.round(this.scheduler.now), text })
    this.#print?.(`VIOLATION of ${invariant}: ${text}`)
  }

  #leaveModel(text: string): void {
    if (this.#leftModel) return
    this.#leftModel = { invariant: 'model', at: Math.round(this.scheduler.now), text }
    this.#print?.(`LEAVES the model: ${text}`)
  }

  async run(): Promise<ScheduleResult> {
    const { healMs, twins, skewMs } = this.#scenario
    const records: SignedRecord[] = []
    this.scheduler.after(0, undefined, () => {
      for (const validator of this.validators) {
        // two processes of one validator must not propose the same block
        const isSecond = validator.position !== validator.index
        validator.jumpClock((skewMs[validator.index] ?? 0) + (isSecond ? 1 : 0))
        validator.start()
      }
      records.push(...this.#submitAll())
      const prober = new Bank(genesisHash(this.genesis), banks)
      this.#probes.push(...Array.from({ length: 1 + rejoinBlocks }, () => prober.publish()))
      this.#faults.schedule()
      this.#succession?.submitOnAndOn(
        () => this.#lasting(),
        () => this.#phase === 'alone',
      )
      const views = twins?.sides.length ?? 0
      for (let view = 1; view <= views; view++)
        this.scheduler.after((view * healMs) / views, undefined, () => this.#join(view))
    })
    const onError = (error: unknown): void =>
      this.#violate('bug', error instanceof Error ? error.stack! : String(error))
    process.on('unhandledRejection', onError)
    try {
      await this.#runUntil(healMs)
      const isTested = this.#height() > 0 && this.#succession?.boundary.wasReached !== false
      const recovery = this.#violations.length > 0 ? undefined : await this.#recover(records)
      return this.#result(isTested, recovery)
    } finally {
      process.off('unhandledRejection', onError)
    }
  }

  /** I9: not even faults may keep validators busy without end. */
  async #runUntil(until: number): Promise<void> {
    const end = await this.scheduler.run({ until, isDone: () => this.#violations.length > 0, eventsMax })
    if (end === 'events') this.#violate('I9', 'too many events')
  }

  #submitAll(): SignedRecord[] {
    const network = genesisHash(this.genesis)
    const issuers = Array.from({ length: banks }, (_, index) => new Bank(network, index))
    const records: SignedRecord[] = []
    const recordOf = ({ bank, tangle: broken, sends }: Submission): SignedRecord => {
      if (sends) return 'alone' in sends ? tokenBlockOf(network, sends.alone) : batchOf(network, sends.batch)
      const issuer = issuers[bank]!
      const last = broken && records.at(-broken.follows)
      const number = Math.max(2, (last?.record.number ?? 0) + (broken?.step ?? 0))
      if (last) return issuer.sign(number, last.digest, `tangle ${records.length}`, broken.isInvalid ? 2n : 1n)
      // A broken sequence consists of publications, and needs others to collide with.
      return bank === 0 || hasBrokenSequences(this.#scenario) ? issuer.publish() : issuer.takeBack()
    }
    for (const submission of this.#scenario.submissions) {
      const { at, nodes, gossips } = submission
      const signed = recordOf(submission)
      records.push(signed)
      this.scheduler.after(at, undefined, () => {
        for (const node of nodes) this.validators[node]!.submit(signed.bytes, gossips)
      })
    }
    const revokedAt = this.#scenario.bankEnds?.revokedAt
    if (revokedAt !== undefined)
      this.scheduler.after(revokedAt, undefined, () => {
        for (const validator of this.validators) validator.submit(revocationOf(network).bytes, false)
      })
    return records
  }

  /** The sides of a view come together: links between them come up anew. */
  #join(view: number): void {
    this.#joinedView = view
    this.links.breakBetween(this.#scenario.twins!.sides[view - 1]!)
  }

  #height = (): number => Math.max(...this.validators.filter(one => this.isHonest(one)).map(({ height }) => height))

  /** Returns the nodes that must have recovered in the end, unless a charter removes them. */
  #lasting(): Validator[] {
    const { deadAtEnd, wrongFrom } = this.#scenario
    return this.validators.filter(
      one => this.isHonest(one) && !deadAtEnd.includes(one.index) && wrongFrom[one.index] === undefined,
    )
  }

  /** Returns how long it took until all sound validators had a new record final, and how long it may take. */
  async #recover(records: SignedRecord[]): Promise<{ recoveryMs: number | undefined; boundMs: number }> {
    const { banksRepeat, validators } = this.#scenario
    const sound = this.#lasting().filter(one => this.#succession?.stays(one) ?? true)
    let timeouts = new HealingTimeouts(sound, validators)
    const probe = this.#probes.shift()!
    this.#filter = undefined
    this.scheduler.after(0, undefined, () => void this.#faults.endAll())
    this.#phase = 'alone'
    if (this.#scenario.isLeftAlone) await this.#leaveAlone(sound, timeouts)
    this.#phase = 'recovery'
    if (this.#succession) {
      if (!(await this.#finishChanges(sound, timeouts))) return { recoveryMs: undefined, boundMs: 0 }
      timeouts = new HealingTimeouts(sound, validators)
    }
    const { random, now } = this.scheduler
    let boundMs = boundOf(this.#scenario, timeouts.ms)
    this.scheduler.after(100, undefined, () => {
      if (banksRepeat) for (const record of records) random.pick(sound).submit(record.bytes, false)
      random.pick(sound).submit(probe.bytes, random.chance(0.5))
    })
    const isSound = (one: Validator): boolean =>
      one.hasDecided(probe.digest) && (one.takesPart || this.#faults.hasLostStore(one))
    const isOver = (): boolean => {
      timeouts.follow()
      return this.#violations.length > 0 || sound.every(isSound)
    }
    const runToBound = () => this.scheduler.run({ until: now + boundMs, isDone: isOver, eventsMax })
    let end = await runToBound()
    boundMs = Math.max(boundMs, boundOf(this.#scenario, timeouts.ms, this.#penalisedViews.size))
    if (end === 'time') end = await runToBound()
    if (end === 'done') {
      const recoveryMs = Math.round(this.scheduler.now - now)
      await this.#awaitRejoins(sound, boundMs)
      if (hasBrokenSequences(this.#scenario)) await this.#rest(sound, 4 * boundMs)
      return { recoveryMs, boundMs }
    }
    const late = `not decided everywhere within ${boundMs} ms of the end of all faults`
    this.#stuck(end === 'events' ? 'too many events' : late, sound, one => one.hasDecided(probe.digest))
    return { recoveryMs: undefined, boundMs }
  }

  /** I9: a validator that may rejoin does so once further blocks are final, whatever liars report. */
  async #awaitRejoins(sound: readonly Validator[], boundMs: number): Promise<void> {
    const isBack = (one: Validator): boolean => one.takesPart || this.#faults.mayStaySuspended(one)
    const isDone = (): boolean => this.#violations.length > 0 || sound.every(isBack)
    for (const { bytes } of this.#probes) {
      if (isDone()) return
      for (const one of sound) one.submit(bytes, false)
      await this.scheduler.run({ until: this.scheduler.now + boundMs, isDone, eventsMax })
    }
    if (!isDone()) this.#stuck(`not rejoined after ${rejoinBlocks} more records`, sound, isBack)
  }

  /** I9 for each charter that is still to come. Returns whether all sound nodes have all of them. */
  async #finishChanges(sound: readonly Validator[], timeouts: HealingTimeouts): Promise<boolean> {
    const { hasAllCharters } = this.#succession!
    await this.#runUntil(this.scheduler.now + 100)
    timeouts.follow()
    const longestMs = this.#lasting().map(({ viewTimeoutMs }) => viewTimeoutMs)
    const boundMs = this.#scenario.changes!.steps.length * boundOf(this.#scenario, [...timeouts.ms, ...longestMs])
    const isDone = (): boolean => this.#violations.length > 0 || sound.every(hasAllCharters)
    if ((await this.scheduler.run({ until: this.scheduler.now + boundMs, isDone, eventsMax })) !== 'done')
      this.#stuck(`not all charters everywhere within ${boundMs} ms`, sound, hasAllCharters)
    return sound.every(hasAllCharters) && this.#violations.length === 0
  }

  #stuck(text: string, sound: readonly Validator[], hasDecided: (one: Validator) => boolean): void {
    const { byzantine, validators } = this.#scenario
    const where = sound.map(
      one =>
        `${nameAt(one.position)} ${one.signing} view ${viewText(one.view)} height ${one.height}${hasDecided(one) ? ' decided' : ''}`,
    )
    if (Object.keys(byzantine).length <= faultsTolerated(validators))
      this.#violate('I9', `${text}: ${where.join(', ')}`)
  }

  async #leaveAlone(sound: readonly Validator[], timeouts: HealingTimeouts): Promise<void> {
    // Validators that were down seem idle until they have read their stores.
    await this.#runUntil(this.scheduler.now + 100)
    timeouts.follow()
    // A validator that may not sign has no timer, and learns of a lost finalization only with the next block.
    const voters = sound.filter(one => !this.#faults.hasLostStore(one))
    await this.#rest(voters, 4 * boundOf(this.#scenario, timeouts.ms))
  }

  /** I9: whatever a bank has signed, validators run out of work. */
  async #rest(sound: readonly Validator[], limitMs: number): Promise<void> {
    const busy = (): Validator | undefined => sound.find(one => one.hasWork)
    const isDone = (): boolean => this.#violations.length > 0 || !busy()
    if ((await this.scheduler.run({ until: this.scheduler.now + limitMs, isDone, eventsMax })) !== 'done')
      this.#violate('I9', `${nameAt(busy()!.position)} never runs out of work`)
  }

  #result(
    isTested: boolean,
    recovery: { recoveryMs: number | undefined; boundMs: number } | undefined,
  ): ScheduleResult {
    const isVariant = this.#scenario.variant !== undefined
    if (this.#leftModel && !isVariant) this.#violations.push(this.#leftModel)
    return {
      seed: this.#seed,
      outcome: this.#violations.length > 0 ? 'fail' : isTested ? 'pass' : 'unknown',
      violations: this.#violations,
      leftProof: isVariant ? this.#leftModel?.text : undefined,
      traceHash: this.scheduler.hash,
      events: this.scheduler.events,
      height: this.#height(),
      view: Math.max(...this.validators.filter(one => this.isHonest(one)).map(({ view }) => view)),
      recoveryMs: recovery?.recoveryMs,
      boundMs: recovery?.boundMs ?? 0,
      isCaught: this.#isCaught,
    }
  }
}

/**
 * Returns the network of one validator. Like the real transport, it follows the roster: broadcasts go to the epoch's other
 * validators, and requests may also go to nodes that no known epoch lists. Unlike the network of an experiment
 * (testnet/simulated/consensus/peers.ts), it does not encode messages to count their bytes.
 */
export function peersOf(own: Validator, world: World): Peers {
  const { validators, links, scheduler } = world
  const others = validators.filter(peer => peer.index !== own.index)
  const sendAll = (
    to: number | undefined,
    run: (peer: Validator) => void,
    about: Message | number = own.view,
  ): void => {
    for (const peer of others) {
      if (to === undefined ? !own.isFellow(peer) : own.numberOf(peer) !== to) continue
      own.incarnation?.step()
      if (!own.incarnation?.isAlive) return
      if (world.connects(own, peer, about)) links.send(own, peer, () => peer.replica && run(peer))
    }
  }
  const sendMessage = (to: number | undefined, message: Message): void =>
    sendAll(to, peer => peer.receive(own, message), message)
  const isAsked = (peer: Validator): boolean =>
    own.isFellow(peer) || own.replica?.roster.lastEpochOf(peer.peerId) === undefined
  const reachable = (): Validator[] =>
    others.filter(peer => links.isUp(own, peer) && isAsked(peer) && world.connects(own, peer, own.view))
  return {
    send: sendMessage,
    broadcast: message => sendMessage(undefined, message),
    notify: (bytes, to) => sendAll(to, peer => peer.replica!.notified(peer.numberOf(own), bytes)),
    publish: (_topic, bytes) => sendAll(undefined, peer => peer.isFellow(own) && peer.take(bytes, false)),
    announce: (digests, to) => sendAll(to, peer => peer.replica!.announced(peer.numberOf(own), digests)),
    reachable: () => [...new Set(reachable().map(peer => own.numberOf(peer)))],
    blame: (peer, reason) => scheduler.note(`${own.index} blames ${peer}: ${reason}`),
    request: async (to, request, { silenceMs }) => {
      const peer = reachable().find(one => own.numberOf(one) === to)
      if (!peer) throw new MupibError('stopped', 'no link')
      const answer = async () => {
        const honest = peer.replica!.answer(peer.numberOf(own), request)
        return encodeFetchResponse(await (world.answer?.(peer, request, honest) ?? honest))
      }
      // A liar's answer has to be well-formed too.
      return decodeFetchResponse(await links.ask(own, peer, silenceMs, answer))
    },
  }
}
