// How banks, auditors and the authority reach the ledger: sessions with all validators. The client believes only what
// is proved or what f+1 validators say.

import { bytesEqual } from '../../../proto/bytes.ts'
import { faultsTolerated, quorumOf } from '../../../proto/chain.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { type SignatureCheck, type SigningKey, signingKeyFromSeed } from '../../../proto/crypto/keys.ts'
import { peerIdOf } from '../../../proto/crypto/peer-id.ts'
import { MupibError } from '../../../proto/errors.ts'
import { type Genesis, genesisHash, memberByPeerId, validatorIndexOf, validatorKeys } from '../../../proto/genesis.ts'
import { verifyAnswer } from '../../../proto/proof.ts'
import { countedBytes, type RecordKind, type SequenceHead, type SignedRecord } from '../../../proto/records.ts'
import { type ClientFrame, encodeClientFrame, type RecordAnswer } from '../../../proto/wire/client-messages.ts'
import { type AddressBook, openAddressBook } from '../p2p/address-book.ts'
import { createHost, type Host } from '../p2p/host.ts'
import { systemRandom } from '../runtime/backoff.ts'
import { createSignatureCheck } from '../runtime/checked-signatures.ts'
import { abandon } from '../runtime/shut-down.ts'
import { Following, stoppedError } from './following.ts'
import { HeadQuestion, HeightQuestion, RecordQuestion } from './questions.ts'
import { RecordBytesQuestion } from './record-bytes.ts'
import type { Question, Request, RequestContext } from './requests.ts'
import { clientSettings } from './settings.ts'
import { isUrgent, Submission, shareSignatures } from './submission.ts'
import type { FollowedBatch, LedgerClient, ValidatorConnection, VerifiedAnswer } from './types.ts'
import { ValidatorLink } from './validator-link.ts'

/** An event for the client's log; `kind` is stable. */
export interface ClientEvent {
  readonly kind: string
  readonly [field: string]: unknown
}

export interface ConnectOptions {
  readonly genesis: Genesis
  /** 32-byte Ed25519 seed of the bank, auditor or authority. */
  readonly seed: Uint8Array
  /** JSON file with the validators' addresses; watched. */
  readonly peersFile: string
  /** Fingerprint of the client's certificate, for its sequences; looked up in genesis if omitted. */
  readonly fingerprint?: Digest
  /** Returns whether another certificate is the client's too. Its sequences go on across renewals and new keys. */
  readonly isOwn?: (fingerprint: Digest) => boolean
  readonly log?: (event: ClientEvent) => void
}

/** Returns the tag that a network's hosts put into their handshake and protocol names. */
export const networkTagOf = (network: Digest): string => network.slice(0, 16)

const status = 0

/** What is in flight, and what waits for room, oldest first. */
interface Line {
  records: number
  bytes: number
  readonly waiting: (() => void)[]
}

const fullness = ({ records, bytes }: Line): number =>
  Math.max(records / clientSettings.inFlightRecords, bytes / clientSettings.inFlightBytes)

class Client implements LedgerClient, RequestContext {
  readonly faults: number
  readonly quorum: number
  readonly validators: number
  readonly #network: Digest
  readonly #keys: readonly Uint8Array[]
  readonly #check: SignatureCheck = createSignatureCheck()
  readonly fingerprint: Digest | undefined
  readonly #isOwn: (fingerprint: Digest) => boolean
  readonly #key: SigningKey
  readonly #host: Host
  readonly #log: (event: ClientEvent) => void
  readonly #links: readonly ValidatorLink[]
  readonly #requests = new Map<number, Request>()
  readonly #submissions = new Map<Digest, Submission>()
  /** What was submitted in this turn of the event loop. */
  #fresh: Submission[] = []
  readonly #claims: Line = { records: 0, bytes: 0, waiting: [] }
  readonly #others: Line = { records: 0, bytes: 0, waiting: [] }
  readonly #readyWaiters = new Set<{ count: number; resolve: () => void; reject: (error: Error) => void }>()
  readonly #book: AddressBook
  #lastId = status
  #rotation = 0
  #timer: NodeJS.Timeout | undefined
  #isClosed = false

  constructor(host: Host, options: ConnectOptions, network: Digest, key: SigningKey) {
    const { genesis, peersFile } = options
    this.#host = host
    this.#network = network
    this.#key = key
    this.#keys = validatorKeys(genesis)
    this.#log = options.log ?? (() => {})
    this.validators = genesis.validators.length
    this.faults = faultsTolerated(this.validators)
    this.quorum = quorumOf(this.validators)
    this.fingerprint = options.fingerprint ?? fingerprintOf(genesis, host.peerId)
    this.#isOwn = signer => signer === this.fingerprint || options.isOwn?.(signer) === true
    this.#book = openAddressBook(
      peersFile,
      book => {
        for (const link of this.#links) link.setAddresses(book.addresses(link.name))
      },
      error => this.#log({ kind: 'addresses_unreadable', reason: String(error) }),
    )
    this.#links = genesis.validators.map(
      ({ name, peerId }, index) =>
        new ValidatorLink({
          host,
          index,
          name,
          peerId,
          addresses: this.#book.addresses(name),
          random: () => this.random(),
          handlers: {
            onUp: link => this.#up(link),
            onDown: link => this.#down(link),
            onFrame: (link, frame) => this.#receive(link, frame),
          },
        }),
    )
  }

  now(): number {
    return performance.now()
  }

  random(): number {
    return systemRandom()
  }

  links(): readonly ValidatorLink[] {
    const up = this.#links.filter(link => link.isUp)
    // starts with a different validator each time, so that all are asked equally
    this.#rotation = (this.#rotation + 1) % this.#links.length
    const from = up.findIndex(link => link.index >= this.#rotation)
    const turned = from > 0 ? [...up.slice(from), ...up.slice(0, from)] : up
    const rank = (link: ValidatorLink): number => (link.isDistrusted ? 2 : link.isSilent || link.isLate ? 1 : 0)
    return turned.sort((a, b) => rank(a) - rank(b))
  }

  verified(link: ValidatorLink, answer: RecordAnswer, digest: Digest | undefined): VerifiedAnswer | undefined {
    try {
      const proved = verifyAnswer(answer, this.#network, this.#keys, this.#check)
      if (digest !== undefined && proved.digest !== digest)
        throw new MupibError('bad_proof', 'an answer to another record')
      link.noteHeight(proved.height)
      return {
        digest: proved.digest,
        verdict: proved.verdict,
        transactions: proved.transactions,
        height: proved.height,
        time: proved.time,
        answer,
      }
    } catch (error) {
      if (!(error instanceof MupibError) || error.code === 'bug') throw error
      this.distrust(link, error.message)
      return undefined
    }
  }

  distrust(link: ValidatorLink, reason: string): void {
    // only the first, or a liar could fill the log
    if (!link.isDistrusted) this.#log({ kind: 'bad_answer', validator: link.name, reason })
    link.isDistrusted = true
  }

  settle(request: Request): void {
    this.#requests.delete(request.id)
    if (request instanceof Submission && this.#submissions.delete(request.record.digest)) {
      const line = this.#lineOf(request.record)
      line.records -= 1
      line.bytes -= countedBytes(request.record)
      this.#admit()
    }
    if (this.#requests.size === 0) {
      clearInterval(this.#timer)
      this.#timer = undefined
    }
  }

  #nextId(): number {
    this.#lastId = this.#lastId >= 0xffff_fff0 ? status + 1 : this.#lastId + 1
    return this.#requests.has(this.#lastId) ? this.#nextId() : this.#lastId
  }

  #open(request: Request): void {
    this.#requests.set(request.id, request)
    this.#timer ??= setInterval(() => this.#tick(), clientSettings.tickMs)
    for (const link of this.links()) request.begin(link)
  }

  #ask<T>(question: Question<T>): Promise<T> {
    this.#checkOpen()
    this.#open(question)
    return question.answered
  }

  #tick(): void {
    const now = this.now()
    for (const request of [...this.#requests.values()]) request.tick(now)
  }

  #up(link: ValidatorLink): void {
    this.#log({ kind: 'validator_up', validator: link.name })
    link.send(encodeClientFrame({ id: status, type: 'queryStatus' }))
    for (const request of this.#requests.values()) request.begin(link)
    this.#tellReady()
  }

  #down(link: ValidatorLink): void {
    this.#log({ kind: 'validator_down', validator: link.name })
    for (const request of [...this.#requests.values()]) request.down(link)
  }

  #receive(link: ValidatorLink, frame: ClientFrame): void {
    if (frame.type === 'status') link.noteHeight(frame.status.height)
    else if (frame.type === 'followed') link.noteHeight(frame.height)
    if (frame.id !== status) this.#requests.get(frame.id)?.receive(link, frame)
  }

  /** Gives waiting records the room that there is, at once: one that lost its place could be shut out by its successors. */
  #admit(): void {
    const hasRoom = (line: Line): boolean =>
      fullness(line) < clientSettings.lineReserve || fullness(this.#claims) + fullness(this.#others) < 1
    for (const line of [this.#claims, this.#others])
      while (line.waiting.length > 0 && hasRoom(line)) line.waiting.shift()!()
  }

  #lineOf(record: SignedRecord): Line {
    return isUrgent(record) ? this.#claims : this.#others
  }

  submit(record: SignedRecord): Promise<VerifiedAnswer> {
    return new Promise((resolve, reject) => {
      const begin = (): void => {
        if (this.#isClosed) reject(stoppedError())
        else resolve((this.#submissions.get(record.digest) ?? this.#addSubmission(record)).answered)
      }
      if (this.#isClosed || this.#submissions.has(record.digest)) return begin()
      this.#lineOf(record).waiting.push(begin)
      this.#admit()
    })
  }

  #addSubmission(record: SignedRecord): Submission {
    const submission = new Submission(this.#nextId(), record, this)
    this.#submissions.set(record.digest, submission)
    const line = this.#lineOf(record)
    line.records += 1
    line.bytes += countedBytes(record)
    if (this.#fresh.push(submission) === 1) setImmediate(() => this.#openFresh())
    return submission
  }

  /** Sends what was submitted in one turn of the event loop together: it shares signatures. */
  #openFresh(): void {
    const fresh = this.#fresh
    this.#fresh = []
    if (this.#isClosed) for (const submission of fresh) submission.stop(stoppedError())
    else {
      shareSignatures(fresh, this.fingerprint, this.#key)
      for (const submission of fresh) this.#open(submission)
    }
  }

  async lookUp(digest: Digest): Promise<VerifiedAnswer | undefined> {
    return this.#ask(new RecordQuestion(this.#nextId(), digest, this))
  }

  async recordBytes(digest: Digest): Promise<Uint8Array | undefined> {
    return this.#ask(new RecordBytesQuestion(this.#nextId(), digest, this))
  }

  async sequenceHead(kind: RecordKind, user?: Uint8Array): Promise<SequenceHead> {
    this.#checkOpen()
    const signer = this.fingerprint
    if (signer === undefined)
      throw new MupibError('unknown_signer', 'no certificate of this key is known', {
        hint: 'name the certificate in the configuration',
      })
    const { confirmed, claimed } = await this.#ask(new HeadQuestion(this.#nextId(), { kind, signer, user }, this))
    // A liar and a validator that is behind can confirm an old head. The proof of a later record outweighs them.
    for (const head of claimed) {
      const verdict = (await this.lookUp(head.digest))?.verdict
      if (!verdict || verdict.refusal !== undefined || verdict.number !== head.number) continue
      const isUsers = user === undefined || (verdict.user !== undefined && bytesEqual(verdict.user.key, user))
      if (verdict.kind === kind && this.#isOwn(verdict.signer) && isUsers) return head
    }
    return confirmed
  }

  async *follow(fromHeight: number, kinds: readonly RecordKind[], signal: AbortSignal): AsyncGenerator<FollowedBatch> {
    for (let next = fromHeight; !signal.aborted; ) {
      this.#checkOpen()
      const following = new Following(this.#nextId(), next, kinds, this)
      this.#open(following)
      next = yield* following.batches(signal)
    }
  }

  async height(): Promise<number> {
    return this.#ask(new HeightQuestion(this.#nextId(), this))
  }

  connections(): readonly ValidatorConnection[] {
    return this.#links.map(({ name, isUp, height }) => ({ name, connected: isUp, height }))
  }

  ready(count = this.faults + 1): Promise<void> {
    if (this.#isClosed) return Promise.reject(stoppedError())
    return new Promise((resolve, reject) => {
      this.#readyWaiters.add({ count, resolve, reject })
      this.#tellReady()
    })
  }

  #tellReady(): void {
    const up = this.#links.filter(link => link.isUp).length
    for (const waiter of [...this.#readyWaiters]) {
      if (up < waiter.count) continue
      this.#readyWaiters.delete(waiter)
      waiter.resolve()
    }
  }

  #checkOpen(): void {
    if (this.#isClosed) throw stoppedError()
  }

  async close(): Promise<void> {
    if (this.#isClosed) return
    this.#isClosed = true
    clearInterval(this.#timer)
    this.#book.close()
    const error = stoppedError()
    for (const waiter of this.#readyWaiters) waiter.reject(error)
    this.#readyWaiters.clear()
    for (const request of this.#requests.values()) request.stop(error)
    this.#requests.clear()
    this.#submissions.clear()
    for (const { waiting } of [this.#claims, this.#others]) for (const begin of waiting.splice(0)) begin()
    await Promise.all(this.#links.map(link => link.close()))
    await this.#host.stop()
  }
}

function fingerprintOf(genesis: Genesis, peerId: string): Digest | undefined {
  if (genesis.authority.peerId === peerId) return genesis.authority.fingerprint
  return memberByPeerId(genesis, peerId)?.certificate.fingerprint
}

/**
 * Starts connecting to all validators and returns at once. `ready` tells when enough are connected; requests wait by
 * themselves. Throws `bad_config` or `permission` for the peers file, `bad_key` for the seed.
 */
export async function connectLedger(options: ConnectOptions): Promise<LedgerClient> {
  const { genesis, seed, log } = options
  const network = genesisHash(genesis)
  const key = signingKeyFromSeed(seed)
  const own = peerIdOf(key.publicKey)
  if (validatorIndexOf(genesis, own) !== undefined)
    throw new MupibError('wrong_role', "a validator's key cannot be a client's")
  const host = await createHost({
    privateKey: seed,
    listen: [],
    networkTag: networkTagOf(network),
    isAdmitted: peerId => (validatorIndexOf(genesis, peerId) === undefined ? undefined : 'validator'),
    ...(log === undefined ? {} : { log }),
  })
  await host.start()
  try {
    return new Client(host, options, network, key)
  } catch (error) {
    return abandon(error, { close: () => host.stop() })
  }
}
