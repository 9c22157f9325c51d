// A validator of a consensus simulation: a real replica with its ledger and store. Messages are passed on as objects, not as bytes.
import type { Observed } from '../../../consensus/invariants/invariant.ts'
import type { Conformance, Watcher } from '../../../consensus/model/conformance.ts'
import type { Effect, HeldVotes, Message } from '../../../consensus/types.ts'
import { viewTimeoutMs } from '../../../consensus/work.ts'
import { withBatched } from '../../../node/ledger/leaves.ts'
import { codeOf, isSendersFault } from '../../../node/platform/runtime/faults.ts'
import type { Database } from '../../../node/platform/storage/database.ts'
import { newestVotesKey } from '../../../node/platform/storage/keys.ts'
import { type Home, openHome } from '../../../node/validator/home.ts'
import type { StoredBlock } from '../../../node/validator/replica/chain-store.ts'
import type { FinalRecord } from '../../../node/validator/replica/executor.ts'
import type { InjectedMachineFor } from '../../../node/validator/replica/fault-injection.ts'
import { type Peers, Replica } from '../../../node/validator/replica/replica.ts'
import { allowRejoin, decodeHeldVotes } from '../../../node/validator/replica/write-ahead-log.ts'
import { type Block, leaderOf, outcomeOf } from '../../../proto/chain.ts'
import type { Epochs } from '../../../proto/charter/epochs.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { peerIdOf } from '../../../proto/crypto/peer-id.ts'
import type { Genesis } from '../../../proto/genesis.ts'
import { epochOfView, firstViewOf } from '../../../proto/views.ts'
import type { FetchRequest, FetchResponse } from '../../../proto/wire/validator-messages.ts'
import { worldFiles } from '../../simulated/files.ts'
import type { Incarnation, Party, Scheduler } from '../../simulated/scheduler.ts'
import { storeIn } from '../../simulated/stores.ts'
import type { End, Links } from './links.ts'
import { nodeKeyOf } from './network.ts'

/** What validators share. */
export interface World {
  readonly scheduler: Scheduler
  readonly genesis: Genesis
  readonly validators: readonly Validator[]
  readonly links: Links
  /** Checks the steps of honest validators against the proof's model. */
  readonly model: Conformance
  isHonest(validator: Validator): boolean
  peersOf(validator: Validator): Peers
  /** Whether a message passes between two processes, or anything else while the sender is in this view. */
  connects(from: Validator, to: Validator, about: Message | number): boolean
  /** `to` is set if the message went to one validator only. */
  observe(validator: Validator, observed: Observed, to?: number): void
  /** Returns what a validator answers in place of the truth, if it lies. */
  answer?(
    validator: Validator,
    request: FetchRequest,
    honest: Promise<FetchResponse>,
  ): Promise<FetchResponse> | undefined
  /** Called when a validator finds a contradiction in itself, or cannot go on. */
  failed(validator: Validator, error: unknown): void
}

export interface ValidatorOptions {
  /** The number in its name: its index in genesis, or a higher one. Twins share one. */
  readonly index: number
  readonly injected?: InjectedMachineFor | undefined
  /** `injected` is an adversary, and not only a variant of the rules. */
  readonly isAdversary?: boolean
  /** From this height on it executes blocks wrongly. */
  readonly wrongFrom?: number | undefined
}

/**
 * What a validator has sent in the newest view in which it signed. An unmarked loss is detected only if others hold that.
 */
interface LastSigned {
  readonly view: number
  readonly votes: Set<string>
  hasProposed: boolean
}

/** Far more than the records of any schedule can fill. */
const blocksPerEventMax = 200

export class Validator implements End {
  readonly position: number
  readonly index: number
  incarnation: Incarnation | undefined
  replica: Replica | undefined
  /** The identity under which it connects. */
  peerId: string
  #fellows: readonly Validator[] = []
  readonly #world: World
  readonly #options: ValidatorOptions
  readonly #folder: string
  /** Where its chain has answered each record and each token block of a batch. */
  readonly #answeredAt = new Map<Digest, string>()
  #watcher: Watcher | undefined
  #home: Home | undefined
  #isBeingMarked = false
  #height = 0
  #clockMs = 0
  #last: LastSigned = { view: 0, votes: new Set(), hasProposed: false }

  constructor(world: World, position: number, options: ValidatorOptions) {
    this.#world = world
    this.position = position
    this.index = options.index
    this.peerId = peerIdOf(nodeKeyOf(this.index, false).publicKey)
    this.#options = options
    this.#folder = `/v${position}`
  }

  // Processes

  /** Its machine. */
  get party(): Party {
    return this.#world.scheduler.party(this.#folder)
  }

  /** Starts from what the store holds. */
  start(): void {
    if (this.incarnation || this.#isBeingMarked) return
    const incarnation = this.party.start()
    this.incarnation = incarnation
    const fail = (error: unknown): void => this.#world.failed(this, error)
    incarnation.onError = fail
    this.#world.scheduler.after(0, incarnation, () => void this.#run().catch(fail))
  }

  async #run(): Promise<void> {
    const { genesis, links } = this.#world
    const home = await openHome(this.#folder, genesis)
    this.#home = home
    this.#height = home.tip.block.header.height
    const failed = (error: unknown): void => this.#world.failed(this, error)
    const replica = new Replica({
      home,
      genesis,
      name: `v${this.index}`,
      key: nodeKeyOf(this.index, false),
      nextKey: nodeKeyOf(this.index, true),
      injectedFor: this.#watched(),
      peers: this.#world.peersOf(this),
      observe: effect => this.#observe(effect),
      wrote: () => {},
      provable: () => {},
      committed: ({ tip, records }) => {
        this.#committed()
        this.#checkAnsweredOnce(records)
        // a later commit may still be on its way to the disk
        if (tip.block.digest === replica.executor.tip.block.digest) this.#checkWaiting()
      },
      caughtUp: () => {},
      rosterChanged: () => this.#followRoster(),
      failed,
      stopped: failed,
    })
    this.replica = replica
    // The worst that an adversary can do with the messages of others is to keep them.
    if (this.#options.isAdversary) replica.relay.subscribersOf = () => []
    this.#fellows = []
    this.#followRoster()
    this.#watchForSpin()
    if (this.#options.wrongFrom !== undefined) this.executeWrongly(this.#options.wrongFrom)
    this.#see({ type: 'restarts' })
    await replica.start()
    links.changed(this)
    replica.connected()
  }

  /** Returns what takes the core's place. The model watches it, if this validator is honest. */
  #watched(): InjectedMachineFor | undefined {
    const [world, { injected }] = [this.#world, this.#options]
    if (!world.isHonest(this)) return injected
    const liarsIn = (epoch: number): boolean[] =>
      this.listAt(firstViewOf(epoch)).map(index => !world.isHonest(world.validators[index]!))
    this.#watcher ??= world.model.watcherOf(this.position, liarsIn)
    return (machine, config, restored) => {
      const inner = injected?.(machine, config, restored) ?? { machine }
      return { ...inner, machine: this.#watcher!.watch(inner.machine, config, restored) }
    }
  }

  /** Ends the process at once. A power loss also discards what was not synced. */
  crash(losesPower: boolean): void {
    if (!this.incarnation) return
    this.incarnation.end()
    this.incarnation = undefined
    this.replica = undefined
    this.#world.links.changed(this)
    if (losesPower) storeIn(this.#folder)?.losePower(this.#world.scheduler.random)
    this.#see({ type: 'crashes' })
  }

  /** Sets the clock forward or back. */
  jumpClock(ms: number): void {
    this.#clockMs += ms
    this.party.setClock(this.#clockMs)
  }

  /** From this height on the process leaves out the last record of each block. */
  executeWrongly(from = 0): void {
    const { executor } = this.replica!
    const execute = executor.execute.bind(executor)
    const follow = executor.follow.bind(executor)
    const kept = <T>(block: Block, records: readonly T[]): readonly T[] =>
      block.header.height < from ? records : records.slice(0, -1)
    executor.execute = block => execute({ ...block, records: kept(block, block.records) })
    executor.follow = (block, records, certified) => follow(block, kept(block, records), certified)
  }

  // Its store, while no process runs

  /** A copy of the store, as a backup would hold it. */
  backup = () => worldFiles().find(this.#folder)?.copy()

  /** Puts a backup in the place of the store, or nothing. */
  replaceStore(backup: ReturnType<Validator['backup']>): void {
    if (backup) worldFiles().put(this.#folder, backup.copy())
    else worldFiles().remove(this.#folder)
    this.#see({ type: 'forgets' })
  }

  /** An operator runs `node rejoin`. No other fault's end starts the validator meanwhile. */
  async allowRejoin(anyway = false): Promise<void> {
    this.#isBeingMarked = true
    const { database } = await openHome(this.#folder, this.#world.genesis)
    await database.write(allowRejoin(database, anyway))
    await database.close()
    this.#isBeingMarked = false
  }

  /**
   * Returns whether this validator has on its disk what another one signed last. If too few have it, the other one
   * cannot tell a slightly older copy from its present store.
   */
  remembers(other: Validator, { view, votes, hasProposed }: LastSigned): boolean {
    const index = other.listAt(view).indexOf(other.index)
    // A validator that has left that epoch answers nobody who is still in it.
    if ((this.epochs?.present.number ?? 0) > epochOfView(view)) return true
    const isIt = (held: HeldVotes | undefined): boolean =>
      held?.view === view && held.votes.length >= votes.size && (held.proposal !== undefined || !hasProposed)
    // a look into its memory is cheaper, and the disk never has more
    if (this.replica && !isIt(this.replica.core.newest.get(index))) return false
    const bytes = storeIn(this.#folder)?.rows.get(newestVotesKey(index))
    return isIt(bytes && decodeHeldVotes(bytes))
  }

  get lastSigned(): LastSigned {
    return this.#last
  }

  // Network

  /** Returns the number by which its roster knows another process. */
  numberOf({ peerId }: Validator): number {
    return this.replica?.roster.numberOf(peerId) ?? -1
  }

  isFellow(peer: Validator): boolean {
    return this.replica?.roster.isFellow(this.numberOf(peer)) ?? false
  }

  /** A node that connects under another key loses all its links, and a retired one those to its former fellows. */
  #followRoster(): void {
    const { links, validators } = this.#world
    const { peerId } = this.replica!.roster
    const former = this.#fellows
    this.#fellows = validators.filter(peer => peer !== this && this.isFellow(peer))
    for (const peer of former) if (!this.#fellows.includes(peer)) links.break(this, peer)
    if (peerId === this.peerId) return
    this.peerId = peerId
    links.changed(this)
  }

  receive(from: Validator, message: Message): void {
    try {
      this.replica!.receive(this.numberOf(from), message)
    } catch (error) {
      if (!isSendersFault(codeOf(error))) throw error
      this.#world.scheduler.note(`${this.index} refuses: ${codeOf(error)}`)
    }
  }

  linkUp(peer: Validator): void {
    this.replica?.linkUp(this.numberOf(peer))
    this.replica?.peerReachable(this.numberOf(peer))
  }

  /** Hands it a client's record, if it runs and its epoch lists it. */
  submit(bytes: Uint8Array, gossips: boolean): void {
    if (this.isListed) this.#world.scheduler.after(0, this.incarnation, () => this.take(bytes, gossips))
  }

  /** Takes a record from gossip, or from a client that may ask this validator to gossip it. */
  take(bytes: Uint8Array, gossips: boolean): void {
    const { admission, announcements, inbox } = this.replica!
    const take = (): void => {
      const { signed } = admission.take(bytes)
      if (gossips) announcements.gossip(signed)
    }
    inbox.run('client', take).catch(error => {
      if (codeOf(error) === 'bug') this.#world.failed(this, error)
    })
  }

  // What can be seen of it

  /** The charters that its last process knew. */
  get epochs(): Epochs | undefined {
    return this.#home?.epochs
  }

  storedBlock(height: number): StoredBlock {
    return this.#home!.chain.mustHave(height)
  }

  /** What is on its disk at this moment. */
  get storedRows(): Database {
    return storeIn(this.#folder)!.rows.snapshot()
  }

  get isListed(): boolean {
    const standing = this.replica?.roster.standing
    return standing === 'validator' || standing === 'standby'
  }

  /** Returns the validators of a view, by the numbers in their names; none if it does not know that epoch. */
  listAt(view: number): number[] {
    const validators = view === 0 ? this.#world.genesis.validators : this.epochs?.ofView(view)?.validators
    return validators?.map(({ name }) => Number(name.slice(1))) ?? []
  }

  leads(view: number): boolean {
    const list = this.listAt(view)
    return list[leaderOf(view, list.length)] === this.index
  }

  get view(): number {
    return this.replica?.core.view ?? 0
  }

  get height(): number {
    return this.#height
  }

  get viewTimeoutMs(): number {
    return this.replica ? viewTimeoutMs(this.replica.core) : 0
  }

  get signing(): string {
    return this.replica?.core.signing ?? 'down'
  }

  get takesPart(): boolean {
    return this.signing === 'may' || this.signing === 'observer'
  }

  get hasWork(): boolean {
    return this.replica !== undefined && this.replica.core.pending.size > 0
  }

  hasDecided(record: Digest): boolean {
    // asked after every event, and a look into the mempool is cheaper than one into the store
    return this.replica !== undefined && !this.replica.executor.held(record) && this.#home!.chain.isDecided(record)
  }

  #see(observed: Observed, to?: number): void {
    this.#watcher?.observe(observed)
    this.#world.observe(this, observed, to)
  }

  #committed(): void {
    const { tip } = this.replica!.executor
    const { height } = tip.block.header
    while (this.#height < height) {
      this.#height++
      const stored = this.#height === height ? tip : this.#home!.chain.mustHave(this.#height)
      const { block, outcome, verdictRoot, stateRoot, historyRoot, finality } = stored
      const own = outcomeOf(verdictRoot, stateRoot, historyRoot)
      this.#see({ type: 'finalizes', final: { block, outcome }, own, certificate: finality?.certificate })
    }
  }

  /** Ends a turn of the consensus loop that would never end. No other check could run meanwhile. */
  #watchForSpin(): void {
    const { scheduler } = this.#world
    const { executor } = this.replica!
    const execute = executor.execute.bind(executor)
    let [event, blocks] = [0, 0]
    executor.execute = block => {
      blocks = event === scheduler.events ? blocks + 1 : 1
      event = scheduler.events
      if (blocks > blocksPerEventMax) throw new Error('it executes block after block without a pause')
      return execute(block)
    }
  }

  /** E10: a token block has one answer, however often it travels. After a lost store, the same answer comes again. */
  #checkAnsweredOnce(records: readonly FinalRecord[]): void {
    for (const { answer, stored, place } of records)
      for (const [index, { record }] of withBatched([answer]).entries()) {
        const at = `${stored.block.header.height} ${place} ${index}`
        if (this.#answeredAt.getOrInsert(record, at) !== at) this.#world.failed(this, 'a record has two answers')
      }
  }

  /** No record waits for a predecessor once the final chain has reached its number. One may wait for checks of its signatures. */
  #checkWaiting(): void {
    const { mempool, executor } = this.replica!
    for (const { signed, isProposedOnly, isWithheld } of mempool.waiting())
      if (!isProposedOnly && !isWithheld && signed.record.number <= executor.final.sequenceOf(signed)!.head.number + 1)
        this.#world.failed(this, 'a record whose turn has come is no work')
  }

  #observe(effect: Effect): void {
    this.#watcher?.performs()
    if (effect.type === 'evidence')
      this.#see({ type: 'accuses', validator: this.listAt(this.view)[effect.evidence.validator]! })
    else if (effect.type === 'commit' && effect.closing?.length)
      this.#see({ type: 'discards', closing: effect.closing, certificate: effect.certificate })
    else if (effect.type === 'report') this.#see({ type: 'reports', event: effect.event })
    else if (effect.type === 'send') this.#observeMessage(effect.message, effect.to)
    else if (effect.type === 'broadcast') this.#observeMessage(effect.message)
    else if (/^fetch|^catchUp|^abandon/.test(effect.type)) this.#see(effect as Observed)
  }

  #observeMessage(message: Message, to?: number): void {
    if (message.type === 'vote' && this.listAt(message.vote.view)[message.vote.signer] === this.index) {
      const { view, kind, digest } = message.vote
      this.#signed(view)?.votes.add(`${kind} ${digest}`)
      this.#see({ type: 'votes', vote: message.vote }, to)
    } else if (message.type === 'proposal') {
      const { view } = message.proposal.block.header
      if (!this.leads(view)) return
      const signed = this.#signed(view)
      if (signed) signed.hasProposed = true
      this.#see({ type: 'proposes', proposal: message.proposal }, to)
    }
  }

  #signed(view: number): LastSigned | undefined {
    if (view > this.#last.view) this.#last = { view, votes: new Set(), hasProposed: false }
    return view === this.#last.view ? this.#last : undefined
  }
}
