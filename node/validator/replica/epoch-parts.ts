// The parts of a replica that last for one epoch: the consensus core, the keys that check its messages, and its fetches.
// At a seal, the replica ends these parts and creates those of the next epoch.
import { otherEpochOf } from '../../../consensus/boundary.ts'
import { machineOf } from '../../../consensus/machine.ts'
import { createCore } from '../../../consensus/simplex.ts'
import type { Core } from '../../../consensus/state.ts'
import type { CoreConfig, Input, Message, Restored } from '../../../consensus/types.ts'
import { type Block, leaderOf, signProposal, signVote } from '../../../proto/chain.ts'
import type { Epoch } from '../../../proto/charter/approval.ts'
import { requireRules } from '../../../proto/charter/charter.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import type { Genesis } from '../../../proto/genesis.ts'
import { epochOfView } from '../../../proto/views.ts'
import type { FetchRequest, FetchResponse } from '../../../proto/wire/validator-messages.ts'
import type { Home } from '../home.ts'
import type { Admission } from '../mempool/admission.ts'
import type { TimeSlicer } from '../mempool/time-slicer.ts'
import type { Roster } from '../roster.ts'
import { BlockSync, type BlockSyncPorts } from '../sync/block-sync.ts'
import { Fetcher, type FetcherPorts } from '../sync/fetcher.ts'
import { MissingData } from '../sync/missing-data.ts'
import { serve } from '../sync/server.ts'
import type { ConsensusLoop } from './consensus-loop.ts'
import { DistantReports } from './distant-reports.ts'
import type { Executor } from './executor.ts'
import type { InjectedMachine, InjectedMachineFor } from './fault-injection.ts'
import type { Relay } from './relay.ts'
import { SignatureVerifier } from './signatures.ts'

/**
 * How long the only validator waits for the other nodes (rule 11f). An observer that is down must not halt the ledger.
 */
const askPeersMs = 5_000

/** The parts of a replica that outlast an epoch. */
export interface EpochPartsPorts
  extends FetcherPorts,
    Pick<BlockSyncPorts, 'write' | 'committing' | 'committed' | 'progress'> {
  readonly home: Home
  readonly genesis: Genesis
  readonly roster: Roster
  readonly executor: Executor
  readonly admission: Admission
  readonly inbox: TimeSlicer
  readonly loop: ConsensusLoop
  readonly relay: Relay
  readonly injectedFor: InjectedMachineFor | undefined
  notify(bytes: Uint8Array, to?: number): void
}

export class EpochParts {
  readonly epoch: Epoch
  readonly core: Core
  readonly injected: InjectedMachine
  readonly fetcher: Fetcher
  readonly missing: MissingData
  readonly reports: DistantReports
  readonly blockSync: BlockSync
  readonly #ports: EpochPartsPorts
  readonly #signatures: SignatureVerifier
  #hasEnded = false

  /** Begins the roster's epoch. Throws `upgrade_needed` if this program lacks its rules. */
  constructor(ports: EpochPartsPorts, restored: Restored) {
    const { home, roster, loop, injectedFor } = ports
    requireRules(roster.epoch.rules)
    this.#ports = ports
    this.epoch = roster.epoch
    this.#signatures = new SignatureVerifier(home.network, this.epoch.keys)
    const config = this.#coreConfig()
    this.core = createCore(config, restored)
    const honest = machineOf(this.core)
    this.injected = injectedFor?.(honest, config, restored) ?? { machine: honest }
    this.fetcher = new Fetcher(ports)
    const shared = { ...ports, signatures: this.#signatures, fetcher: this.fetcher }
    const pushFrom = (origin: number, input: Input): void => this.#pushFrom(origin, input)
    this.missing = new MissingData({ ...shared, core: this.core, machine: this.injected.machine, pushFrom })
    this.reports = new DistantReports({
      roster,
      core: this.core,
      machine: this.injected.machine,
      subscribersOf: (signer, origin) => ports.relay.subscribersOf(signer, origin),
      notify: ports.notify,
      reported: (origin, from, held) => this.missing.takeHeldVotes(origin, from, held),
      reportedView: (origin, from, view) => pushFrom(origin, { type: 'reportedView', from, view }),
    })
    this.blockSync = new BlockSync({
      ...shared,
      network: home.network,
      epoch: this.epoch.number,
      exclusive: task => loop.runExclusive(task),
      fetched: (record, peer) =>
        ports.admission.arrivals.note(record, { way: 'fetch', peerId: roster.peerIdOf(peer) }, Date.now()),
    })
  }

  #coreConfig(): CoreConfig {
    const { home, genesis, roster } = this.#ports
    const { network, epochs } = home
    const { self, key } = roster
    const signer: CoreConfig['signer'] = {
      vote: ballot => this.#signatures.own(signVote(network, ballot, self, key)),
      proposal: block => signProposal(network, block, key),
    }
    const seals = Array.from({ length: this.epoch.number }, (_, ended) => epochs.sealOf(ended)!.finality.certificate)
    const first = { block: home.genesis.block, outcome: home.genesis.outcome }
    return { network, seals, validators: this.epoch.keys.length, self, timing: genesis.timing, signer, genesis: first }
  }

  /** Rule 11f: lets the only validator sign once this many other nodes have answered, or their time is up. */
  askPeers(count: number): void {
    if (!this.core.asksPeers) return
    const done = (): void => {
      if (!this.#hasEnded) this.#ports.loop.push({ type: 'peersAsked' })
    }
    setTimeout(done, count > 0 ? askPeersMs : 0).unref()
    const answered = new Set<number>()
    this.missing.askPeers(peer => {
      if (answered.add(peer).size >= count) done()
    })
  }

  /** Ends the fetches. Answers that are still on their way reach no core. */
  end(): void {
    this.#hasEnded = true
    this.fetcher.stop()
  }

  #pushFrom(peer: number, input: Input): void {
    const { loop, roster } = this.#ports
    if (!this.#hasEnded) loop.pushFrom(roster.toCore(peer), input)
  }

  leads(view: number): boolean {
    return leaderOf(view, this.epoch.keys.length) === this.core.config.self
  }

  linkUp(peer: number): void {
    this.#pushFrom(peer, { type: 'linkUp', peer: this.#ports.roster.toCore(peer) })
  }

  /** Handles a consensus message. Throws `bad_signature`. */
  receive(origin: number, message: Message): void {
    const epoch = otherEpochOf(this.core, message)
    if (epoch !== undefined) {
      this.#pushFrom(origin, { type: 'otherEpoch', peer: this.#ports.roster.toCore(origin), epoch })
      return
    }
    const verify = (): void => {
      if (!this.#isSigned(message))
        throw new MupibError('bad_signature', `a ${message.type} whose signature does not hold`)
    }
    const isWanted = this.injected.machine.isWanted(message, Date.now())
    if (!(message.type === 'certificate' ? isWanted : this.#ports.relay.pass(origin, message, isWanted, verify))) return
    verify()
    this.#pushFrom(origin, message.type === 'proposal' ? { ...message, arrivedAt: Date.now() } : message)
  }

  #isSigned(message: Message): boolean {
    if (message.type === 'vote') return this.#signatures.vote(message.vote)
    if (message.type === 'proposal') return this.#signatures.proposal(message.proposal)
    return this.#signatures.certificate(message.certificate)
  }

  /** Answers a fetch request of another node. Throws `refused` and `pruned`. */
  async answer(from: number, request: FetchRequest): Promise<FetchResponse> {
    const { home, roster, executor, loop } = this.#ports
    const { machine, answer } = this.injected
    // A node whose key was retired while it was down still needs the seal, so it gets that before it is refused.
    if (request.type === 'heldVotes') this.#askedForVotes(from, request.epoch ?? 0)
    if (!this.#mayAsk(from, request)) throw new MupibError('refused', 'the present epoch does not list this key')
    if (request.type === 'certificates') this.#askedForCertificates(from, epochOfView(request.view))
    const response = await serve(this.#withoutDoubtful(request), {
      chain: home.chain,
      epochs: home.epochs,
      recordBytes: digest => executor.recordBytes(digest),
      block: digest => this.#blockOf(digest),
      certificates: view => machine.certificates(view),
      heldVotes: validator => machine.heldVotes(validator),
    })
    // A certificate may hold a vote of this node that is still being written.
    if (response.type === 'certificates' && !(await loop.isWritten())) return { ...response, certificates: [] }
    return answer?.(request, response, roster.toCore(from)) ?? response
  }

  /** A retired key gets what shows that it is retired: certificates, and the chain up to the end of its last epoch. */
  #mayAsk(peer: number, request: FetchRequest): boolean {
    const { roster, home } = this.#ports
    if (roster.isFellow(peer)) return true
    const last = roster.lastEpochOf(roster.peerIdOf(peer))
    if (last === undefined) return false
    const { height } = home.epochs.sealOf(last)!
    if (request.type === 'range') return request.fromHeight <= height
    // A node that holds the blocks up to the seal asks only for their records.
    if (request.type === 'records')
      return request.digests.every(digest => (home.chain.decision(digest)?.height ?? height + 1) <= height)
    return request.type === 'certificates'
  }

  /**
   * Leaves out proposed charters that no executed block accepts, while programs from before charters may be peers. Those
   * blame whoever sends them a charter (CH6), so a leader could use an invalid one to cut them off from honest validators.
   */
  #withoutDoubtful(request: FetchRequest): FetchRequest {
    const { genesis, executor } = this.#ports
    if (request.type !== 'records' || this.epoch.number > 0 || genesis.governance) return request
    return { ...request, digests: request.digests.filter(digest => !executor.isDoubtfulCharter(digest)) }
  }

  #askedForVotes(from: number, epoch: number): void {
    const { roster } = this.#ports
    if (roster.lastEpochOf(roster.peerIdOf(from)) === undefined) return
    if (epoch !== this.epoch.number) {
      // The asker sends nothing else, so this is the only sign that one of the two is behind.
      this.#pushFrom(from, { type: 'otherEpoch', peer: roster.toCore(from), epoch })
      // An answer of "none" would let a store that lost votes of that epoch sign there again.
      throw new MupibError('refused', `this node is not in epoch ${epoch}`)
    }
    // The asker has just begun this epoch, so it will no longer refuse this node's own question.
    if (epoch > 0 && this.core.signing === 'asking' && roster.isFellow(from)) this.fetcher.wake()
  }

  /**
   * A question about a later epoch shows that this node has missed a seal. If it is that epoch's only validator, the
   * others send it nothing else, and the ledger would wait for it.
   */
  #askedForCertificates(from: number, epoch: number): void {
    if (epoch <= this.epoch.number) return
    this.#pushFrom(from, { type: 'otherEpoch', peer: this.#ports.roster.toCore(from), epoch })
  }

  #blockOf(digest: Digest): Block | undefined {
    const { chain } = this.#ports.home
    const known = this.core.blocks.get(digest)?.block
    if (known) return known
    const height = chain.heightOf(digest)
    return height === undefined ? undefined : chain.block(height)?.block
  }
}
