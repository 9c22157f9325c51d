// Peers for tests that hold an admitted key and say whatever a test wants: a client on a raw session, or a validator
// on links, fetches and gossip.

import {
  type Ballot,
  type Block,
  encodeProposal,
  encodeVote,
  type Proposal,
  signProposal,
  signVote,
} from '../../proto/chain.ts'
import { limits } from '../../proto/limits.ts'
import type { SignedRecord } from '../../proto/records.ts'
import { type ClientFrame, decodeClientFrame, encodeClientFrame } from '../../proto/wire/client-messages.ts'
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
} from '../../proto/wire/validator-messages.ts'
import type { Host } from '../platform/p2p/host.ts'
import { createRedialer, type Redialer } from '../platform/p2p/redial.ts'
import { type ClientSession, openSession } from '../platform/p2p/sessions.ts'
import { createGossip, type Gossip } from '../validator/network/gossip.ts'
import { createLinks, type Links } from '../validator/network/links.ts'
import { createRequests, type Requests } from '../validator/network/requests.ts'
import { topics } from '../validator/sync/announcements.ts'
import type { RunningValidator } from '../validator/validator.ts'
import { keyOf, type TestNetwork } from './network.ts'
import { until } from './waiting.ts'

/** A client's end of a raw session with one validator. It sends what a test makes up, and stores what arrives. */
export class RawClient {
  readonly frames: ClientFrame[] = []
  readonly session: ClientSession
  readonly host: Host
  ups = 0
  downs = 0
  /** While set, stops reading once this many frames are unread. */
  #blocked: Promise<void> | undefined
  #unblock: () => void = () => {}
  /** Ids of requests made here, far from those that tests choose. */
  #asked = 1_000_000

  constructor(net: TestNetwork, host: Host, validator: RunningValidator) {
    this.host = host
    this.session = openSession({
      host,
      peerId: validator.peerId,
      multiaddrs: validator.multiaddrs,
      random: () => 0.5,
      frameBytesMax: 8 * 1024 * 1024,
      queueBytesMax: 256 * 1024 * 1024,
      onFrame: bytes => {
        if (this.#blocked !== undefined) return this.#blocked
        this.frames.push(decodeClientFrame(bytes))
        return undefined
      },
      onUp: () => {
        this.ups++
      },
      onDown: () => {
        this.downs++
      },
    })
    net.closing(() => this.close())
  }

  static async open(net: TestNetwork, name: string, validator: RunningValidator): Promise<RawClient> {
    return new RawClient(net, await net.clientHost(name), validator)
  }

  send(frame: ClientFrame): boolean {
    return this.session.send(encodeClientFrame(frame))
  }

  /** Submits a record to this validator only, and resolves once the validator holds or has decided it. */
  async hand({ bytes, digest }: SignedRecord, sentToAll = true): Promise<void> {
    const id = ++this.#asked
    this.send({ id, type: 'submit', record: bytes, sentToAll, answer: false })
    this.send({ id, type: 'queryRecord', digest })
    await until(() => this.frames.some(frame => frame.id === id && frame.type !== 'error'))
    const refusal = this.of('error').find(frame => frame.id === id)
    if (refusal) throw new Error(`a record was refused: ${refusal.code}`)
  }

  /** Stops reading until `read` is called. */
  stopReading(): void {
    this.#blocked = new Promise(resolve => {
      this.#unblock = resolve
    })
  }

  read(): void {
    this.#blocked = undefined
    this.#unblock()
  }

  of<T extends ClientFrame['type']>(type: T): Extract<ClientFrame, { type: T }>[] {
    return this.frames.filter((frame): frame is Extract<ClientFrame, { type: T }> => frame.type === type)
  }

  async close(): Promise<void> {
    this.read()
    await this.session.close()
  }
}

/** A validator's answer to a fetch: a value, raw bytes, or none at all. */
export type Answer = FetchResponse | Uint8Array | 'silence'
type Answering = (request: FetchRequest, from: string) => Answer

const nothing = (request: FetchRequest): FetchResponse => {
  switch (request.type) {
    case 'records':
      return { type: 'records', records: [] }
    case 'block':
      return { type: 'block', block: undefined }
    case 'certificates':
      return { type: 'certificates', certificates: [] }
    case 'range':
      return { type: 'range', blocks: [], proof: undefined }
    case 'heldVotes':
      return { type: 'heldVotes', held: undefined }
  }
}

interface Parts {
  readonly links: Links
  readonly requests: Requests
  readonly gossip: Gossip
  readonly redialer: Redialer
  readonly linksLost: ReadonlyMap<string, number>
}

/** A validator without a core: it holds the key of an index and does what a test says. */
export class EvilValidator {
  readonly index: number
  readonly host: Host
  readonly links: Links
  readonly requests: Requests
  readonly gossip: Gossip
  readonly #net: TestNetwork
  /** Frames that came over links, with the sender's peer id. */
  readonly heard: { readonly from: string; readonly frame: ConsensusFrame }[] = []
  readonly asked: FetchRequest[] = []
  #answer: Answering = nothing
  #changed = Promise.withResolvers<void>()

  readonly #redialer: Redialer
  readonly #linksLost: ReadonlyMap<string, number>

  private constructor(net: TestNetwork, index: number, host: Host, parts: Parts) {
    this.#net = net
    this.index = index
    this.host = host
    this.links = parts.links
    this.requests = parts.requests
    this.gossip = parts.gossip
    this.#redialer = parts.redialer
    this.#linksLost = parts.linksLost
  }

  /** Listens, and stays connected to all running validators. */
  static async open(net: TestNetwork, index: number): Promise<EvilValidator> {
    const host = await net.host(`v${index}`, ['/ip4/127.0.0.1/tcp/0'])
    const random = (): number => 0.5
    let evil: EvilValidator | undefined
    const linksLost = new Map<string, number>()
    const links = await createLinks({
      host,
      random,
      onFrame: (from, bytes) => {
        evil?.heard.push({ from, frame: decodeConsensusFrame(bytes) })
      },
      onLinkDown: from => {
        linksLost.set(from, (linksLost.get(from) ?? 0) + 1)
      },
    })
    const requests = await createRequests({
      host,
      random,
      onRequest: async (from, bytes) => {
        const request = decodeFetchRequest(bytes)
        evil?.asked.push(request)
        const answer = evil ? await evil.#answerTo(request, from) : nothing(request)
        return answer instanceof Uint8Array ? answer : encodeFetchResponse(answer)
      },
    })
    const gossip = await createGossip({ host, topics: Object.values(topics), onMessage: () => 'accept' })
    await host.start()
    await gossip.start()
    const peers = net.running().map(({ peerId, multiaddrs }) => ({ peerId, multiaddrs }))
    const redialer = createRedialer({ host, peers, isMutual: true, random })
    evil = new EvilValidator(net, index, host, { links, requests, gossip, redialer, linksLost })
    net.setAddresses(index, host.multiaddrs())
    net.closing(async () => {
      redialer.stop()
      await gossip.stop()
      await requests.stop()
      await links.stop()
    })
    return evil
  }

  /** Sets its answers to fetches, also to those that it was silent on: a few of them would keep it from reading any more. */
  set answer(answering: Answering) {
    this.#answer = answering
    this.#changed.resolve()
    this.#changed = Promise.withResolvers<void>()
  }

  async #answerTo(request: FetchRequest, from: string): Promise<Exclude<Answer, 'silence'>> {
    const answer = this.#answer(request, from)
    return answer === 'silence' ? this.#changed.promise.then(() => this.#answerTo(request, from)) : answer
  }

  /** Returns the validators that have not disconnected it since this call. Each lets it back in after a while. */
  toleratedBy(): ReadonlySet<string> {
    const tolerant = new Set(this.#net.running().map(({ peerId }) => peerId))
    this.host.onPeers({ onConnect: () => {}, onDisconnect: peerId => tolerant.delete(peerId) })
    return tolerant
  }

  /** Reconnects to a restarted validator, which has another address. */
  follow({ peerId, multiaddrs }: RunningValidator): void {
    this.#redialer.setAddresses(peerId, multiaddrs)
  }

  get network(): string {
    return this.#net.network
  }

  isLinked(to: RunningValidator): boolean {
    return this.links.linkedPeers().includes(to.peerId)
  }

  send(to: RunningValidator, frame: ConsensusFrame | Uint8Array): boolean {
    return this.links.send(to.peerId, frame instanceof Uint8Array ? frame : encodeConsensusFrame(frame))
  }

  sendToAll(frame: ConsensusFrame): void {
    this.links.broadcast(encodeConsensusFrame(frame))
  }

  vote(ballot: Ballot, signer = this.index, key = keyOf(`v${this.index}`)): ConsensusFrame {
    return { type: 'vote', bytes: encodeVote(signVote(this.network, ballot, signer, key)) }
  }

  /** Creates a proposal of this validator, whether it leads that view or not. */
  proposal(block: Block, attached: Partial<Proposal> = {}): ConsensusFrame {
    const signature = signProposal(this.network, block, keyOf(`v${this.index}`))
    const proposal = { block, signature, parentCertificate: undefined, nullifications: [], ...attached }
    return { type: 'proposal', bytes: encodeProposal(proposal) }
  }

  /** Sends a frame for which the receiver closes the link; resolves when it has. */
  async provoke(to: RunningValidator, frame: ConsensusFrame | Uint8Array): Promise<void> {
    await until(() => this.isLinked(to))
    const before = this.#linksLost.get(to.peerId) ?? 0
    this.send(to, frame)
    await until(() => (this.#linksLost.get(to.peerId) ?? 0) > before)
  }

  /** Writes bytes on a separate stream and closes it; resolves when the peer has ended it. */
  async provokeRaw(to: RunningValidator, protocol: string, ...chunks: readonly Uint8Array[]): Promise<void> {
    const stream = await this.host.openStream(to.peerId, this.host.protocol(protocol))
    const ended = new Promise<void>(resolve => stream.addEventListener('close', () => resolve()))
    for (const chunk of chunks) {
      // the peer may have closed the stream after the first chunk
      if (stream.status !== 'open') break
      stream.send(chunk)
    }
    stream.close().catch(() => {})
    // the stream may have ended before anybody listened
    if (stream.status === 'open' || stream.status === 'closing') await ended
  }

  ask(of: RunningValidator, request: FetchRequest | Uint8Array): Promise<FetchResponse> {
    const bytes = request instanceof Uint8Array ? request : encodeFetchRequest(request)
    const options = { silenceMs: 20_000, timeoutMs: 20_000, maxResponseBytes: limits.fetchBytes }
    return this.requests.request(of.peerId, bytes, options).then(decodeFetchResponse)
  }
}
