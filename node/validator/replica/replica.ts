// The part of a validator that is the same whoever its clients are: votes, executes and stores the ledger, keeps
// pending records, and fetches missing ones from other validators.
import { machineOf } from '../../../consensus/machine.ts'
import { createCore } from '../../../consensus/simplex.ts'
import type { Core } from '../../../consensus/state.ts'
import type { CoreEvent, Effect, Evidence, FinalBlock, Message } from '../../../consensus/types.ts'
import { type Block, leaderOf, type QuorumCertificate } from '../../../proto/chain.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import type { SigningKey } from '../../../proto/crypto/keys.ts'
import { MupibError } from '../../../proto/errors.ts'
import { type Genesis, validatorKeys } from '../../../proto/genesis.ts'
import type { FetchRequest, FetchResponse } from '../../../proto/wire/validator-messages.ts'
import type { WriteOp } from '../../common/storage/database.ts'
import type { Home } from '../home.ts'
import { Admission, type Taken } from '../mempool/admission.ts'
import { FairQueue } from '../mempool/fair-queue.ts'
import { Mempool } from '../mempool/mempool.ts'
import { Announcements } from '../sync/announcements.ts'
import { BlockSync } from '../sync/block-sync.ts'
import { Fetcher, type Patience } from '../sync/fetcher.ts'
import { MissingData } from '../sync/missing-data.ts'
import { serve } from '../sync/server.ts'
import { type CommitWrite, ConsensusLoop } from './consensus-loop.ts'
import { coreConfigOf } from './core-config.ts'
import { type Commit, Executor } from './executor.ts'
import type { InjectedMachine, InjectedMachineFor } from './fault-injection.ts'
import { useUpRejoin } from './journal.ts'
import { Proposer } from './proposer.ts'
import { SignatureVerifier } from './signatures.ts'

/** The other validators, by their index in genesis. */
export interface Peers {
  send(to: number, message: Message): void
  broadcast(message: Message): void
  /** Gossips a record. */
  publish(topic: string, bytes: Uint8Array): void
  /** Announces pending records to one validator, or to all. */
  announce(digests: readonly Digest[], to?: number): void
  /** Rejects with `timeout` if the peer is too slow. */
  request(peer: number, request: FetchRequest, patience: Patience): Promise<FetchResponse>
  /** Returns the validators that can be asked now. */
  reachable(): readonly number[]
  /** A validator sent something false. */
  blame(peer: number, reason: string): void
}

export interface ReplicaOptions {
  readonly home: Home
  readonly genesis: Genesis
  readonly self: number
  readonly key: SigningKey
  /** Takes the core's place in tests of a network. */
  readonly injectedFor?: InjectedMachineFor | undefined
  readonly peers: Peers
  /** Sees every effect of the core once it is performed. */
  observe(effect: Effect): void
  /** A synced write took this many milliseconds. */
  wrote(ms: number): void
  /** Blocks are final and being written; the certificate of the last one may be shown already. */
  provable(commit: Commit): void
  /** Blocks are final and on disk. */
  committed(commit: Commit): void
  /** Fetched blocks are final; the chain goes on at least to the view `target`. */
  caughtUp(height: number, target: number): void
  /** Something went wrong here, not caused by others: a damaged store or a bug. */
  failed(error: unknown): void
  /** Nothing can be signed any more, because a write failed or there is a bug. */
  stopped(error: unknown): void
}

export class Replica {
  readonly core: Core
  readonly mempool: Mempool
  readonly executor: Executor
  readonly admission: Admission
  readonly announcements: Announcements
  /** Messages of clients, and records from wherever they come: their senders take turns. */
  readonly inbox = new FairQueue(5)
  readonly injected: InjectedMachine
  readonly #options: ReplicaOptions
  readonly #proposer: Proposer
  readonly #loop: ConsensusLoop
  readonly #signatures: SignatureVerifier
  readonly #fetcher: Fetcher
  readonly #missing: MissingData
  readonly #blockSync: BlockSync
  #writingSince: number | undefined

  constructor(options: ReplicaOptions) {
    const { home, genesis, self, key, injectedFor, peers, failed } = options
    const mempool = new Mempool(genesis.validators.length)
    this.#options = options
    this.mempool = mempool
    this.#signatures = new SignatureVerifier(home.network, validatorKeys(genesis))
    const config = coreConfigOf(home, genesis, self, key, this.#signatures)
    this.core = createCore(config, home.restored)
    const honest = machineOf(this.core)
    this.injected = injectedFor?.(honest, config, home.restored) ?? { machine: honest }
    this.#loop = this.#createLoop()
    const missing = (block: Block): void => this.#missing.fetchRecords(block)
    this.executor = new Executor({ ...home, genesis, mempool, missing })
    this.#proposer = new Proposer({
      executor: this.executor,
      mempool,
      validators: genesis.validators.length,
      perClient: genesis.limits.clientRecords,
      withhold: record => this.admission.withhold(record),
    })
    this.admission = this.#createAdmission()
    this.announcements = new Announcements({
      mempool,
      timeoutMs: genesis.timing.timeoutMs,
      publish: (topic, bytes) => peers.publish(topic, bytes),
      announce: (digests, to) => peers.announce(digests, to),
    })
    this.#fetcher = new Fetcher({
      request: (peer, request, patience) => peers.request(peer, request, patience),
      peers: () => peers.reachable(),
      blame: (peer, reason) => peers.blame(peer, reason),
      failed,
    })
    this.#missing = this.#createMissingData()
    this.#blockSync = this.#createBlockSync()
  }

  #createLoop(): ConsensusLoop {
    const { home, peers, stopped } = this.#options
    const { machine } = this.injected
    return new ConsensusLoop({
      now: Date.now,
      step: (input, now, origin) => machine.step(input, now, origin),
      journal: entries => home.journal.operations(entries),
      write: operations => this.#write(operations),
      build: (_view, parent) => this.#proposer.build(parent, Date.now()),
      execute: block => this.executor.execute(block),
      commit: (blocks, certificate) => this.#commit(blocks, certificate),
      abandon: digests => {
        this.executor.abandon(digests)
        this.#forgetLost()
      },
      send: (to, message) => peers.send(to, message),
      broadcast: message => peers.broadcast(message),
      fetchBlock: digest => this.#missing.fetchBlock(digest),
      fetchCertificate: view => this.#missing.fetchCertificate(view),
      catchUp: certificate => this.#blockSync.to(certificate),
      askHeldVotes: () => this.#missing.askHeldVotes(),
      observe: effect => this.#observe(effect),
      failed: stopped,
    })
  }

  #createAdmission(): Admission {
    const { home, genesis, self, failed } = this.#options
    return new Admission({
      network: home.network,
      executor: this.executor,
      mempool: this.mempool,
      chain: home.chain,
      now: Date.now,
      write: operations => this.#loop.writeLater(operations),
      forget: operations => this.#write(operations),
      leads: () => leaderOf(this.core.view, genesis.validators.length) === self,
      // A proposal for a later view may name anything, and would keep what any number of lost blocks brought.
      blocks: () =>
        [...this.core.blocks.values()]
          .filter(({ needed, journaled, execution }) => needed || journaled || execution !== 'none')
          .map(({ block }) => block),
      failed,
      push: (...inputs) => {
        this.#loop.push(...inputs)
        this.announcements.pending()
        if (inputs.some(({ type }) => type === 'work')) this.announcements.work()
      },
    })
  }

  #createMissingData(): MissingData {
    const { genesis, self, peers, failed } = this.#options
    return new MissingData({
      genesis,
      self,
      core: this.core,
      machine: this.injected.machine,
      executor: this.executor,
      admission: this.admission,
      inbox: this.inbox,
      signatures: this.#signatures,
      fetcher: this.#fetcher,
      pushFrom: (origin, input) => this.#loop.pushFrom(origin, input),
      blame: (peer, reason) => peers.blame(peer, reason),
      failed,
    })
  }

  #createBlockSync(): BlockSync {
    const { home, peers, caughtUp } = this.#options
    return new BlockSync({
      network: home.network,
      executor: this.executor,
      fetcher: this.#fetcher,
      signatures: this.#signatures,
      write: operations => this.#write(operations),
      committing: commit => this.#committing(commit),
      committed: commit => this.#committed(commit),
      exclusive: task => this.#loop.runExclusive(task),
      blame: (peer, reason) => peers.blame(peer, reason),
      progress: caughtUp,
    })
  }

  // Life

  /** Continues from what the store holds. */
  async start(): Promise<void> {
    this.#loop.push({ type: 'start' })
    await this.admission.restore()
    this.#forgetLost()
  }

  /** Call this when the network is up and others can be reached. */
  connected(): void {
    if (this.#options.home.restored.rejoin) this.#loop.write([useUpRejoin()])
    this.announcements.pending()
  }

  /** Stops after the current turn, and writes what is waiting. */
  async stop(): Promise<void> {
    this.announcements.stop()
    this.admission.stop()
    this.#fetcher.stop()
    await this.#loop.stop()
    await this.#loop.flush()
  }

  /** How long the present write has taken, in milliseconds; 0 if there is none. */
  get writingMs(): number {
    return this.#writingSince === undefined ? 0 : performance.now() - this.#writingSince
  }

  // What the core asks for

  async #write(operations: readonly WriteOp[]): Promise<void> {
    const { home, wrote } = this.#options
    const begun = performance.now()
    this.#writingSince = begun
    await home.database.write(operations, { sync: true })
    this.#writingSince = undefined
    wrote(performance.now() - begun)
  }

  #commit(blocks: readonly FinalBlock[], certificate: QuorumCertificate): CommitWrite {
    const commit = this.executor.commit(blocks, { steps: [], certificate })
    const durable = (): void => {
      commit.written()
      this.#committed(commit)
    }
    const provable = (): void => this.#options.provable(commit)
    return { operations: [...commit.operations, ...this.#committing(commit)], provable, durable }
  }

  /** Returns what else goes into a commit's batch: it prunes the journal and adds evidence. */
  #committing({ tip, evidence }: Commit): WriteOp[] {
    const { journal, evidence: keeper } = this.#options.home
    return [...journal.prune(tip.block.header.view), ...evidence.flatMap(reuse => keeper.numberReuse(reuse))]
  }

  /** Removes decided records from the mempool. Records that waited for them may now be work. */
  #committed(commit: Commit): void {
    const { admission, mempool } = this
    const held = commit.records.map(({ digest }) => digest).filter(digest => mempool.get(digest))
    // The core has not seen fetched blocks, and a record may have become work again while its block was written.
    if (held.length > 0) this.#loop.push({ type: 'dropped', records: held })
    const refused = new Set(commit.records.filter(({ verdict }) => verdict.refusal).map(({ digest }) => digest))
    const sequences = mempool.remove(held)
    const hasGivenUp = admission.giveUpSpent()
    if (hasGivenUp) this.#forgetLost()
    for (const [sequence, sample] of sequences) {
      admission.tellReady(sample)
      if (refused.size > 0) admission.tellAfterRefusals(sequence, sample, refused)
    }
    // Waiting records may have predecessors that were not held here, as in a fetched block. And records that were given
    // up have cut off those behind them, which another key of their member may have signed.
    if (commit.membersChanged || held.length < commit.records.length || hasGivenUp) admission.tellAllReady()
    if (commit.records.length === 0) admission.tellAfterEmptyBlock()
    if (commit.membersChanged) admission.tellAfterDeaths()
    this.announcements.progress(commit.records)
    this.#options.committed(commit)
  }

  #forgetLost(): void {
    if (this.mempool.proposedOnly.size > 0) this.#loop.runExclusive(this.#forgetting)
  }

  readonly #forgetting = (): Promise<[]> => this.admission.forgetLost().then(() => [])

  #observe(effect: Effect): void {
    if (effect.type === 'evidence') this.#keep(effect.evidence)
    if (effect.type === 'report') this.#observeOwnView(effect.event)
    this.#options.observe(effect)
  }

  #keep(evidence: Evidence): void {
    const { home, genesis } = this.#options
    const operations = home.evidence.equivocation(evidence, validator => genesis.validators[validator]!.name)
    if (operations.length > 0) this.#loop.write(operations)
  }

  #observeOwnView(event: CoreEvent): void {
    const { genesis, self } = this.#options
    if (event.type === 'entered' && event.leader === self) this.admission.lead()
    if (event.type !== 'timedOut' && event.type !== 'notarized' && event.type !== 'rejected') return
    if (leaderOf(event.view, genesis.validators.length) !== self) return
    if (event.type === 'rejected') this.#proposer.ownProposalRefused()
    else this.#proposer.ownViewEnded(event.view, event.type === 'notarized')
  }

  // Input from other validators

  /** Call this when a link to a validator comes up. */
  linkUp(peer: number): void {
    this.#loop.pushFrom(peer, { type: 'linkUp', peer })
    this.announcements.linkUp(peer)
  }

  /** Call this when one more validator can be asked. Requests have a stream of their own, which opens after the link. */
  peerReachable(): void {
    this.#fetcher.wake()
  }

  /** Counts a frame before it is handled. See `ConsensusLoop.admits`. */
  admits(origin: number, bytes: number): boolean {
    return this.#loop.admits(origin, bytes)
  }

  /** Handles a consensus message. Throws `bad_signature`. */
  receive(origin: number, message: Message): void {
    if (!this.injected.machine.isWanted(message, Date.now())) return
    if (!this.#isSigned(message))
      throw new MupibError('bad_signature', `a ${message.type} whose signature does not hold`)
    this.#loop.pushFrom(origin, message.type === 'proposal' ? { ...message, arrivedAt: Date.now() } : message)
  }

  #isSigned(message: Message): boolean {
    if (message.type === 'vote') return this.#signatures.vote(message.vote)
    if (message.type === 'proposal') return this.#signatures.proposal(message.proposal)
    return this.#signatures.certificate(message.certificate)
  }

  /** Another validator reports that it has these pending records. */
  announced(from: number, digests: readonly Digest[]): void {
    this.admission.reconsider(digests)
    this.#missing.fetchAnnounced(from, digests)
  }

  /** Another validator has gossiped a record. Rejects if it is refused. */
  gossiped(peerId: string, bytes: Uint8Array): Promise<Taken> {
    return this.#missing.takeGossiped(peerId, bytes)
  }

  /** Answers a fetch request of another validator. */
  async answer(from: number, request: FetchRequest): Promise<FetchResponse> {
    const { machine, answer } = this.injected
    const response = await serve(request, {
      chain: this.#options.home.chain,
      recordBytes: digest => this.executor.recordBytes(digest),
      block: digest => this.#blockOf(digest),
      certificates: view => machine.certificates(view),
      heldVotes: validator => machine.heldVotes(validator),
    })
    // A certificate may hold a vote of this node that is still being written.
    if (response.type === 'certificates' && !(await this.#loop.isWritten())) return { ...response, certificates: [] }
    return answer?.(request, response, from) ?? response
  }

  #blockOf(digest: Digest): Block | undefined {
    const { chain } = this.#options.home
    const known = this.core.blocks.get(digest)?.block
    if (known) return known
    const height = chain.heightOf(digest)
    return height === undefined ? undefined : chain.block(height)?.block
  }
}
