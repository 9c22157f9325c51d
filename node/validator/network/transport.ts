// A validator's network: decodes what arrives over links, gossip and requests, encodes what is sent, and stays
// connected to the other validators. Peers are known by their numbers in the roster.
import type { Message } from '../../../consensus/types.ts'
import {
  decodeProposal,
  decodeQuorumCertificate,
  decodeVote,
  encodeProposal,
  encodeQuorumCertificate,
  encodeVote,
} from '../../../proto/chain.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import { limits } from '../../../proto/limits.ts'
import {
  type ConsensusFrame,
  decodeConsensusFrame,
  decodeFetchRequest,
  decodeFetchResponse,
  encodeConsensusFrame,
  encodeFetchRequest,
  encodeFetchResponse,
  type FetchRequest,
  type FetchResponse,
} from '../../../proto/wire/validator-messages.ts'
import { type AddressBook, type ListedNode, openAddressBook, withoutPeerId } from '../../platform/p2p/address-book.ts'
import { createHost, type Host } from '../../platform/p2p/host.ts'
import { networkLimits } from '../../platform/p2p/limits.ts'
import type { PeerRole } from '../../platform/p2p/places.ts'
import { createRedialer, type Redialer } from '../../platform/p2p/redial.ts'
import {
  createSessionServer,
  type Session,
  type SessionHandlers,
  type SessionServer,
} from '../../platform/p2p/sessions.ts'
import { codeOf, isDamage, isOfTheMoment, isSendersFault } from '../../platform/runtime/faults.ts'
import { readPeers } from '../../platform/runtime/network-files.ts'
import type { Level } from '../monitoring/events.ts'
import { Traffic } from '../monitoring/traffic.ts'
import type { Peers, Replica } from '../replica/replica.ts'
import type { Roster } from '../roster.ts'
import { topics } from '../sync/announcements.ts'
import type { Patience } from '../sync/fetcher.ts'
import { createGossip, type Gossip, type GossipValidation } from './gossip.ts'
import { createLinks, type Links } from './links.ts'
import { createRequests, type Requests } from './requests.ts'

export interface TransportOptions {
  readonly network: Digest
  /** Returns the seed of the key under which this node has to connect now. */
  seed(): Uint8Array
  readonly listen: readonly string[]
  readonly peersFile: string
  /** Returns the role of a client that may connect. */
  roleOf(peerId: string): PeerRole | undefined
  /** Returns the receiver of what validators send. It is created later, because it sends through the transport. */
  replica(): Pick<
    Replica,
    'roster' | 'linkUp' | 'peerReachable' | 'admits' | 'receive' | 'notified' | 'announced' | 'gossiped' | 'answer'
  >
  openSession(session: Session): SessionHandlers
  onLink(peer: number, up: boolean): void
  /** A message was refused with this code. */
  refused(code: string): void
  /** Something went wrong here, not caused by others: a damaged store or a bug. */
  failed(error: unknown): void
  log(level: Level, event: Record<string, unknown>, message: string): void
}

export const messageFrame = (message: Message): Uint8Array => {
  switch (message.type) {
    case 'vote':
      return encodeConsensusFrame({ type: 'vote', bytes: encodeVote(message.vote) })
    case 'certificate':
      return encodeConsensusFrame({ type: 'certificate', bytes: encodeQuorumCertificate(message.certificate) })
    case 'proposal':
      return encodeConsensusFrame({ type: 'proposal', bytes: encodeProposal(message.proposal) })
  }
}

/** The network's events on which an operator has to act. */
const warnings = ['upgrade_needed', 'key_used_twice']

export class Transport implements Peers {
  readonly traffic = new Traffic(() => this.#roster)
  readonly #options: TransportOptions
  #host: Host | undefined
  #links: Links | undefined
  #notices: Links | undefined
  #requests: Requests | undefined
  #gossip: Gossip | undefined
  #sessions: SessionServer | undefined
  #redialer: Redialer | undefined
  #book: AddressBook | undefined
  #listen: readonly string[]
  #fellows: readonly string[] = []
  /**
   * Nodes of the peers file whose keys no known epoch lists. They get nothing from this node, but it can learn from them
   * what it has missed, even if all validators that it knows are gone.
   */
  #strangers: readonly ListedNode[] = []
  /** Peers whose pruning has been reported. */
  readonly #pruned = new Set<number>()

  constructor(options: TransportOptions) {
    this.#options = options
    this.#listen = options.listen
  }

  get #roster(): Roster {
    return this.#options.replica().roster
  }

  #roleOf(peerId: string): PeerRole | undefined {
    const roster = this.#roster
    if (roster.lastEpochOf(peerId) !== undefined)
      return roster.isFellow(roster.numberOf(peerId)) ? 'validator' : 'guest'
    return this.#options.roleOf(peerId) ?? (this.#strangers.some(node => node.peerId === peerId) ? 'guest' : undefined)
  }

  // Start and stop

  async start(): Promise<void> {
    const { network, seed, peersFile, log } = this.#options
    const host = await createHost({
      privateKey: seed(),
      listen: this.#listen,
      networkTag: network.slice(0, 16),
      isAdmitted: peerId => this.#roleOf(peerId),
      log: ({ kind, ...fields }) => log(warnings.includes(kind) ? 'warn' : 'debug', { event: kind, ...fields }, kind),
    })
    this.#host = host
    const { random } = Math
    this.#links = await createLinks({
      host,
      random,
      admits: (peerId, bytes) => this.#admits(peerId, bytes),
      onFrame: (peerId, frame) => this.#onFrame(peerId, from => this.#takeFrame(from, decodeConsensusFrame(frame))),
      onLinkUp: peerId => this.#onLink(peerId, true),
      onLinkDown: peerId => this.#onLink(peerId, false),
    })
    this.#notices = await createLinks({
      host,
      protocol: 'notice',
      random,
      onFrame: (peerId, frame) => this.#onFrame(peerId, from => this.#options.replica().notified(from, frame)),
    })
    this.#requests = await createRequests({
      host,
      random,
      onRequest: (peerId, bytes) => this.#onRequest(peerId, bytes),
      onReachable: peerId => this.#options.replica().peerReachable(this.#roster.numberOf(peerId)),
    })
    this.#sessions = await createSessionServer({
      host,
      inFlightMax: networkLimits.clientInFlight,
      inFlightBytesMax: networkLimits.clientInFlightBytes,
      onSession: session => this.#options.openSession(session),
    })
    this.#gossip = await createGossip({
      host,
      topics: Object.values(topics),
      onMessage: (peerId, bytes) => this.#onGossip(peerId, bytes),
      onSent: (peerId, bytes) => this.traffic.sent([this.#roster.numberOf(peerId)], 'gossip', bytes),
    })
    await host.start()
    await this.#gossip.start()
    this.#book = openAddressBook(
      peersFile,
      () => this.follow(),
      error => log('warn', { event: 'peers_file', reason: String(error) }, 'the peers file needs a correction'),
      this.#roster.name,
    )
    this.#redialer = createRedialer({ host, peers: [], isMutual: true, random })
    this.follow()
  }

  /** Brings the connections in line with the roster and the peers file. */
  follow(): void {
    const [roster, book] = [this.#roster, this.#book]
    if (!book) return
    const fellows = roster.fellows().map(({ name, peerId }) => ({ peerId, multiaddrs: book.addresses(name) }))
    const [before, strangers] = [this.#fellows, this.#strangers]
    this.#fellows = fellows.map(({ peerId }) => peerId)
    this.#strangers = book
      .nodes()
      .filter(({ name, peerId }) => name !== roster.name && roster.lastEpochOf(peerId) === undefined)
    this.#redialer?.setPeers([...fellows, ...this.#strangers])
    // This ends its gossip. It dials again as a guest, and then hears that it is retired.
    for (const peerId of before) if (!this.#fellows.includes(peerId)) this.drop(peerId, 'retired')
    for (const { peerId } of strangers) if (!this.#roleOf(peerId)) this.drop(peerId, 'no longer in the peers file')
  }

  /** The peer id under which it listens. */
  get peerId(): string | undefined {
    return this.#host?.peerId
  }

  /** Closes all connections and listens again under the roster's key, on the same ports. */
  async restart(): Promise<void> {
    if (this.#listen.some(address => address.endsWith('/tcp/0'))) this.#listen = this.multiaddrs().map(withoutPeerId)
    await this.stop()
    await this.start()
  }

  async stop(): Promise<void> {
    this.#book?.close()
    this.#redialer?.stop()
    await this.#gossip?.stop()
    await this.#sessions?.stop()
    await this.#requests?.stop()
    await this.#notices?.stop()
    await this.#links?.stop()
    await this.#host?.stop()
  }

  multiaddrs(): readonly string[] {
    return this.#host?.multiaddrs() ?? []
  }

  /** Returns the fellows with a live link. */
  linked(): readonly number[] {
    return this.#numbers(this.#links?.linkedPeers() ?? []).filter(peer => this.#roster.isFellow(peer))
  }

  /** Returns the fellows and strangers that can be asked. Retired nodes have nothing that fellows lack. */
  reachable(): readonly number[] {
    const roster = this.#roster
    return this.#numbers(this.#requests?.reachablePeers() ?? []).filter(
      peer => roster.isFellow(peer) || roster.lastEpochOf(roster.peerIdOf(peer)) === undefined,
    )
  }

  names(): readonly string[] {
    if (!this.#book) return [...readPeers(this.#options.peersFile).keys()]
    return [...this.#roster.fellows(), ...this.#strangers].map(({ name }) => name)
  }

  #numbers(peerIds: readonly string[]): number[] {
    return peerIds.map(peerId => this.#roster.numberOf(peerId)).sort((a, b) => a - b)
  }

  #peerIdOf(peer: number): string {
    return this.#roster.peerIdOf(peer)
  }

  #onLink(peerId: string, up: boolean): void {
    const peer = this.#roster.numberOf(peerId)
    if (up) this.#options.replica().linkUp(peer)
    this.#options.onLink(peer, up)
  }

  // Sending

  send(to: number, message: Message): void {
    this.#sendFrame(to, messageFrame(message), message)
  }

  broadcast(message: Message): void {
    this.#sendFrame(undefined, messageFrame(message), message)
  }

  /** Sends a message of consensus or an announcement to one peer, or to all fellows. */
  #sendFrame(to: number | undefined, frame: Uint8Array, message?: Message): void {
    this.traffic.sent(this.#write(this.#links, to, frame), message?.type ?? 'announcement', frame.length, message)
  }

  notify(bytes: Uint8Array, to?: number): void {
    this.traffic.sent(this.#write(this.#notices, to, bytes), 'notice', bytes.length)
  }

  /** Returns the peers for which the frame was queued. */
  #write(links: Links | undefined, to: number | undefined, frame: Uint8Array): number[] {
    const peers: number[] = []
    if (to === undefined) links?.broadcast(frame, peerId => peers.push(this.#roster.numberOf(peerId)))
    else if (links?.send(this.#peerIdOf(to), frame)) peers.push(to)
    return peers
  }

  publish(topic: string, bytes: Uint8Array): void {
    this.#gossip?.publish(topic, bytes)
  }

  announce(digests: readonly Digest[], to?: number): void {
    this.#sendFrame(to, encodeConsensusFrame({ type: 'announcement', digests }))
  }

  gossipSkipped(): number {
    return this.#gossip?.skipped() ?? 0
  }

  blame(peer: number, reason: string): void {
    this.#options.refused('false_answer')
    this.#host?.penalize(this.#peerIdOf(peer), networkLimits.penaltyMalformed, reason)
  }

  /** Penalizes a client for a request that no honest client makes. */
  blameClient(peerId: string, reason: string): void {
    this.#options.refused('bad_request')
    this.#host?.penalize(peerId, networkLimits.penaltyBadRequest, reason)
  }

  drop(peerId: string, reason: string): void {
    this.#host?.dropPeer(peerId, reason)
  }

  // Receiving. Throwing cuts the stream and costs the peer points.

  #admits(peerId: string, bytes: number): boolean {
    return this.#options.replica().admits(this.#roster.numberOf(peerId), bytes)
  }

  #onFrame(peerId: string, take: (from: number) => void): void {
    try {
      take(this.#roster.numberOf(peerId))
    } catch (error) {
      const code = codeOf(error)
      this.#options.refused(code)
      // A problem here must not cut the link to an honest peer.
      if (isSendersFault(code)) throw error
      this.#options.failed(error)
    }
  }

  #takeFrame(from: number, frame: ConsensusFrame): void {
    const replica = this.#options.replica()
    const receive = (message: Message): void => {
      this.traffic.received(from, message)
      replica.receive(from, message)
    }
    switch (frame.type) {
      case 'announcement':
        replica.announced(from, frame.digests)
        break
      case 'vote':
        receive({ type: 'vote', vote: decodeVote(frame.bytes) })
        break
      case 'certificate':
        receive({ type: 'certificate', certificate: decodeQuorumCertificate(frame.bytes) })
        break
      case 'proposal':
        receive({ type: 'proposal', proposal: decodeProposal(frame.bytes) })
        break
    }
  }

  async #onGossip(peerId: string, bytes: Uint8Array): Promise<GossipValidation> {
    try {
      const state = await this.#options.replica().gossiped(peerId, bytes)
      // A validator that already has it need not forward it; the publisher sends it to the others.
      return state === 'held' ? 'accept' : 'ignore'
    } catch (error) {
      const code = codeOf(error)
      this.#options.refused(code)
      if (isSendersFault(code)) return 'reject'
      if (!isOfTheMoment(code)) this.#options.failed(error)
      return 'ignore'
    }
  }

  async #onRequest(peerId: string, bytes: Uint8Array): Promise<Uint8Array> {
    const from = this.#roster.numberOf(peerId)
    const request = decodeFetchRequest(bytes)
    try {
      const answer = encodeFetchResponse(await this.#options.replica().answer(from, request))
      this.traffic.sent([from], 'answer', answer.length)
      return answer
    } catch (error) {
      const code = codeOf(error)
      if (code !== 'refused' && code !== 'pruned') this.#options.failed(error)
      throw isDamage(code) ? new MupibError('stopped', 'this validator has to stop') : error
    }
  }

  // Requests

  async request(peer: number, request: FetchRequest, patience: Patience): Promise<FetchResponse> {
    const bytes = encodeFetchRequest(request)
    this.traffic.sent([peer], 'request', bytes.length)
    const answer = await this.#requests!.request(this.#peerIdOf(peer), bytes, {
      ...patience,
      maxResponseBytes: limits.fetchBytes,
    }).catch(error => {
      if (codeOf(error) === 'pruned' && request.type === 'range') this.#warnOfPrunedPeer(peer, request.fromHeight)
      throw error
    })
    try {
      return decodeFetchResponse(answer, request.type)
    } catch (error) {
      if (isSendersFault(codeOf(error))) this.blame(peer, `an answer that is ${codeOf(error)}`)
      throw error
    }
  }

  #warnOfPrunedPeer(peer: number, height: number): void {
    if (this.#pruned.has(peer)) return
    this.#pruned.add(peer)
    const name = this.#roster.nameOf(peer)
    const message = `${name} has pruned block ${height}: catch up from an archive, or use mupib node restore`
    this.#options.log('warn', { event: 'peer_pruned', peer: name, height }, message)
  }
}
