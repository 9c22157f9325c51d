// How banks, auditors and the authority reach the ledger: sessions with all validators of the present epoch. The client
// believes only what these have certified, or what f+1 of them say.

import { proving } from '../../../proto/answer.ts'
import { bytesEqual } from '../../../proto/bytes.ts'
import { faultsTolerated, quorumOf } from '../../../proto/chain.ts'
import { Epochs } from '../../../proto/charter/epochs.ts'
import type { Authority } from '../../../proto/charter/roots.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { type SignatureCheck, type SigningKey, signingKeyFromSeed } from '../../../proto/crypto/keys.ts'
import { peerIdOf } from '../../../proto/crypto/peer-id.ts'
import { MupibError } from '../../../proto/errors.ts'
import { type Genesis, memberByPeerId, validatorIndexOf } from '../../../proto/genesis.ts'
import type { RecordKind, SequenceHead, SignedRecord } from '../../../proto/records.ts'
import { countedBytes } from '../../../proto/records.ts'
import { decodeRecordVerdict } from '../../../proto/verdict.ts'
import type { ClientFrame, RecordAnswer } from '../../../proto/wire/client-messages.ts'
import { createHost, type Host } from '../../platform/p2p/host.ts'
import { systemRandom } from '../../platform/runtime/backoff.ts'
import { createSignatureCheck } from '../../platform/runtime/checked-signatures.ts'
import { abandon } from '../../platform/runtime/shut-down.ts'
import { AnswerVerifier, isOfPresentValidators, isPruned, verifyWhole } from './answers.ts'
import { Following, stoppedError } from './following.ts'
import { HeadQuestion, HeightQuestion, RecordQuestion, type RecordWish } from './questions.ts'
import { RecordBytesQuestion } from './record-bytes.ts'
import type { LedgerRequest, Question } from './requests.ts'
import { ClientRoster } from './roster.ts'
import { clientSettings } from './settings.ts'
import { isUrgent, Submission, type SubmissionContext } from './submission.ts'
import type {
  ClientEvent,
  FollowedBatch,
  LedgerClient,
  ValidatorConnection,
  VerifiedAnswer,
  Via,
  Wanted,
} from './types.ts'
import { rosterId, type ValidatorLink } from './validator-link.ts'

export interface ConnectOptions {
  readonly genesis: Genesis
  /** The charters that are known already. The client adds those that it learns, and nobody else may while it is open. */
  readonly epochs?: Epochs
  /** 32-byte Ed25519 seed of the bank, auditor or authority. */
  readonly seed: Uint8Array
  /** JSON file with the validators' addresses; watched. */
  readonly peersFile: string
  /** Fingerprint of the client's certificate, for its sequences; looked up in genesis and the charters if omitted. Read at each use. */
  readonly fingerprint?: Digest
  /** Returns whether another certificate is the client's too. Its sequences go on across renewals and new keys. */
  readonly isOwn?: (fingerprint: Digest) => boolean
  /** While this returns false, the client opens no connection. */
  readonly mayDial?: (() => boolean) | undefined
  readonly log?: (event: ClientEvent) => void
}

/** Returns the tag that a network's hosts put into their handshake and protocol names. */
export const networkTagOf = (network: Digest): string => network.slice(0, 16)

const goesTo = ({ asksStandbys }: LedgerRequest, { role }: ValidatorLink): boolean =>
  role === 'validator' || asksStandbys === true

class Client implements LedgerClient, SubmissionContext {
  readonly epochs: Epochs
  readonly roster: ClientRoster
  readonly patienceMs: number
  readonly log: (event: ClientEvent) => void
  readonly #check: SignatureCheck = createSignatureCheck()
  readonly #verifier: AnswerVerifier
  readonly #certificate: () => Digest | undefined
  readonly #isOwn: (fingerprint: Digest) => boolean
  readonly #host: Host
  readonly #requests = new Map<number, LedgerRequest>()
  readonly #submissions = new Map<Digest, Submission>()
  readonly #lines = new Lines()
  readonly #readyWaiters = new Set<{ count: number | undefined; resolve: () => void; reject: (error: Error) => void }>()
  readonly #epochListeners: (() => void)[] = []
  #lastId = rosterId
  #rotation = 0
  #timer: NodeJS.Timeout | undefined
  #isClosed = false

  constructor(host: Host, options: ConnectOptions, epochs: Epochs, key: SigningKey) {
    this.#host = host
    this.epochs = epochs
    this.patienceMs = options.genesis.timing.timeoutMs / 2
    this.#verifier = new AnswerVerifier(epochs, this.#check)
    this.log = options.log ?? (() => {})
    const founder = memberByPeerId(options.genesis, host.peerId)?.certificate.fingerprint
    this.#certificate = () => options.fingerprint ?? authorityOf(epochs, key)?.signer ?? founder
    this.#isOwn = signer =>
      signer === this.fingerprint ||
      options.isOwn?.(signer) === true ||
      (authorityOf(epochs, key) !== undefined && epochs.roots.authorities.some(each => each.signer === signer))
    this.roster = new ClientRoster({
      host,
      epochs,
      peersFile: options.peersFile,
      log: this.log,
      handlers: {
        onUp: link => this.#up(link),
        onDown: link => this.#down(link),
        onFrame: (link, frame) => this.#receive(link, frame),
        isOpen: id => this.#requests.has(id),
        onEpoch: () => this.#beginEpoch(),
      },
    })
  }

  get validators(): number {
    return this.roster.validators.length
  }

  get connected(): number {
    return this.roster.validators.filter(link => link.isUp).length
  }

  get reachesQuorum(): boolean {
    return this.roster.validators.filter(link => link.isUp && !link.isCutOff).length >= this.quorum
  }

  get faults(): number {
    return faultsTolerated(this.validators)
  }

  get quorum(): number {
    return quorumOf(this.validators)
  }

  now(): number {
    return performance.now()
  }

  random(): number {
    return systemRandom()
  }

  links(): readonly ValidatorLink[] {
    const all = this.roster.validators
    // starts with a different validator each time, so that all are asked equally
    this.#rotation = (this.#rotation + 1) % all.length
    const turned = [...all.slice(this.#rotation), ...all.slice(0, this.#rotation)].filter(link => link.isUp)
    const rank = (link: ValidatorLink): number =>
      link.isDistrusted ? 2 : link.isSilent || link.isLate || link.isCutOff ? 1 : 0
    return turned.sort((a, b) => rank(a) - rank(b))
  }

  standbys(): readonly ValidatorLink[] {
    return this.roster.standbys.filter(link => link.isUp)
  }

  verified(link: ValidatorLink, answer: RecordAnswer, digest: Digest | undefined): VerifiedAnswer | undefined {
    try {
      const proved = this.#verifier.verify(link, answer)
      if (!proved) return undefined
      if (digest !== undefined && proved.digest !== digest)
        throw new MupibError('bad_proof', 'an answer to another record')
      link.noteHeight(proved.height)
      return proved
    } catch (error) {
      if (!(error instanceof MupibError) || error.code === 'bug') throw error
      this.distrust(link, error.message)
      return undefined
    }
  }

  distrust(link: ValidatorLink, reason: string): void {
    link.distrust(reason, this.log)
  }

  settle(request: LedgerRequest): void {
    this.#requests.delete(request.id)
    if (request instanceof Submission && this.#submissions.delete(request.record.digest))
      this.#lines.leave(request.record)
    if (this.#requests.size === 0) {
      clearInterval(this.#timer)
      this.#timer = undefined
    }
  }

  #nextId(): number {
    this.#lastId = this.#lastId >= 0xffff_fff0 ? rosterId + 1 : this.#lastId + 1
    return this.#requests.has(this.#lastId) ? this.#nextId() : this.#lastId
  }

  #open(request: LedgerRequest): void {
    this.#requests.set(request.id, request)
    this.#timer ??= setInterval(() => this.#tick(), clientSettings.tickMs)
    this.#begin(request)
  }

  #begin(request: LedgerRequest): void {
    for (const link of this.links()) request.begin(link)
    if (request.asksStandbys) for (const link of this.standbys()) request.begin(link)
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
    this.log({ kind: 'validator_up', validator: link.name })
    for (const request of this.#requests.values()) if (goesTo(request, link)) request.begin(link)
    this.#tellReady()
  }

  #down(link: ValidatorLink): void {
    this.log({ kind: 'validator_down', validator: link.name })
    for (const request of [...this.#requests.values()]) request.down(link)
    this.checkReach()
  }

  readonly checkReach = (): void => {
    if (!this.reachesQuorum) for (const submission of this.#submissions.values()) submission.askForGossip()
  }

  submission(digest: Digest): Submission | undefined {
    return this.#submissions.get(digest)
  }

  #receive(link: ValidatorLink, frame: ClientFrame): void {
    if (frame.type === 'status') link.noteHeight(frame.status.height)
    else if (frame.type === 'followed') link.noteHeight(frame.height)
    const request = this.#requests.get(frame.id)
    if (request && goesTo(request, link)) request.receive(link, frame)
  }

  #beginEpoch(): void {
    for (const tell of this.#epochListeners) tell()
    for (const request of [...this.#requests.values()]) {
      request.reset()
      this.#begin(request)
    }
    this.#tellReady()
  }

  onEpoch(listener: () => void): void {
    this.#epochListeners.push(listener)
  }

  submit(record: SignedRecord, via?: Via): Promise<VerifiedAnswer> {
    const answered = new Promise<VerifiedAnswer>((resolve, reject) => {
      const begin = (): void => {
        if (this.#isClosed) reject(stoppedError())
        else resolve((this.#submissions.get(record.digest) ?? this.#addSubmission(record, via)).answered)
      }
      if (this.#isClosed || this.#submissions.has(record.digest)) begin()
      else this.#lines.wait(record, begin)
    })
    return answered.then(answer => this.complete(answer))
  }

  complete(answer: VerifiedAnswer): Promise<VerifiedAnswer> {
    // The caller would take an error for a refusal of its record, so this waits for an archive.
    const onPruned = ({ message, hint }: MupibError): void => this.log({ kind: 'archive_needed', message, hint })
    return this.#withPayments(answer, { onPruned })
  }

  get fingerprint(): Digest | undefined {
    return this.#certificate()
  }

  #addSubmission(record: SignedRecord, via: Via | undefined): Submission {
    const submission = new Submission(this.#nextId(), record, this, via)
    this.#submissions.set(record.digest, submission)
    this.#lines.enter(record)
    this.#open(submission)
    return submission
  }

  async lookUp(digest: Digest, { payments = true }: Wanted = {}): Promise<VerifiedAnswer | undefined> {
    return this.#ask(new RecordQuestion(this.#nextId(), digest, { payments }, this))
  }

  /** Completes an answer that lacks its payments, by asking whoever has not pruned them. */
  async #withPayments(answer: VerifiedAnswer, patience: Pick<RecordWish, 'onPruned'> = {}): Promise<VerifiedAnswer> {
    if (!isPruned(answer)) return answer
    const wish = { payments: true, isDecided: true, ...patience }
    return (await this.#ask(new RecordQuestion(this.#nextId(), answer.digest, wish, this)))!
  }

  async confirm(brought: RecordAnswer): Promise<VerifiedAnswer> {
    if (isOfPresentValidators(brought, this.epochs)) return verifyWhole(brought, this.epochs, this.#check)
    const { record } = proving('record leaf', () => decodeRecordVerdict(brought.recordLeaf))
    const question = new RecordQuestion(this.#nextId(), record, { payments: false }, this)
    const late = new MupibError('unreachable', `the present validators have not proved record ${record} anew`)
    const timer = setTimeout(() => question.fail(late), clientSettings.confirmMs)
    const anew = await this.#ask(question).finally(() => clearTimeout(timer))
    if (!anew) throw new MupibError('bad_proof', `the present validators have not decided record ${record}`, { record })
    // Validators may have pruned the payments. The leaf that they have proved vouches for those that were brought.
    return verifyWhole({ ...anew.answer, transactionLeaves: brought.transactionLeaves }, this.epochs, this.#check)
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
    const { confirmed, unconfirmed } = await this.#ask(new HeadQuestion(this.#nextId(), { kind, signer, user }, this))
    // A liar and a validator that is behind can confirm an old head. The proof of a later record outweighs them.
    for (const head of unconfirmed) {
      const verdict = (await this.lookUp(head.digest, { payments: false }))?.verdict
      if (!verdict || verdict.refusal !== undefined || verdict.number !== head.number) continue
      const isUsers = user === undefined || (verdict.user !== undefined && bytesEqual(verdict.user.key, user))
      if (verdict.kind === kind && this.#isOwn(verdict.signer) && isUsers) return head
    }
    return confirmed
  }

  async *follow(
    fromHeight: number,
    kinds: readonly RecordKind[],
    signal: AbortSignal,
    { payments = true }: Wanted = {},
  ): AsyncGenerator<FollowedBatch> {
    for (let next = fromHeight; !signal.aborted;) {
      this.#checkOpen()
      const following = new Following(this.#nextId(), next, kinds, this, payments)
      this.#open(following)
      for await (const { height, answers } of following.batches(signal)) {
        const whole: VerifiedAnswer[] = []
        for (const answer of answers)
          whole.push(payments && isPruned(answer) ? await this.#withPayments(answer) : answer)
        yield { height, answers: whole }
        next = height + 1
      }
    }
  }

  async height(): Promise<number> {
    return this.#ask(new HeightQuestion(this.#nextId(), this))
  }

  connections(): readonly ValidatorConnection[] {
    return this.roster.validators.map(({ name, isUp, isCutOff, height }) => ({
      name,
      connected: isUp,
      height,
      ...(isUp && isCutOff && { cutOff: true as const }),
    }))
  }

  tooOld(): string[] {
    return this.roster.validators.filter(({ isTooOld }) => isTooOld).map(({ name }) => name)
  }

  ready(count?: number): Promise<void> {
    if (this.#isClosed) return Promise.reject(stoppedError())
    return new Promise((resolve, reject) => {
      this.#readyWaiters.add({ count, resolve, reject })
      this.#tellReady()
    })
  }

  #tellReady(): void {
    for (const waiter of [...this.#readyWaiters]) {
      if (this.connected < (waiter.count ?? this.faults + 1)) continue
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
    const error = stoppedError()
    for (const waiter of this.#readyWaiters) waiter.reject(error)
    this.#readyWaiters.clear()
    for (const request of this.#requests.values()) request.stop(error)
    this.#requests.clear()
    this.#submissions.clear()
    this.#lines.flush()
    await this.roster.close()
    await this.#host.stop()
  }
}

const authorityOf = ({ roots }: Epochs, key: SigningKey): Authority | undefined =>
  roots.authorities.find(({ publicKey }) => bytesEqual(publicKey, key.publicKey))

/**
 * Starts connecting to all validators and returns at once. `ready` tells when enough are connected; requests wait by
 * themselves. Throws `bad_config` or `permission` for the peers file, `bad_key` for the seed.
 */
export async function connectLedger(options: ConnectOptions): Promise<LedgerClient> {
  const { genesis, epochs = new Epochs(genesis), seed, log } = options
  const key = signingKeyFromSeed(seed)
  const own = peerIdOf(key.publicKey)
  if (validatorIndexOf(genesis, own) !== undefined)
    throw new MupibError('wrong_role', "a validator's key cannot be a client's")
  let client: Client | undefined
  const host = await createHost({
    privateKey: seed,
    listen: [],
    mayDial: options.mayDial,
    networkTag: networkTagOf(epochs.network),
    isAdmitted: peerId => (client?.roster.admits(peerId) ? 'validator' : undefined),
    ...(log === undefined ? {} : { log }),
  })
  await host.start()
  try {
    client = new Client(host, options, epochs, key)
    client.roster.arrange()
    return client
  } catch (error) {
    return abandon(error, { close: () => host.stop() })
  }
}

/** What is in flight, and what waits for room, oldest first. */
interface Line {
  records: number
  bytes: number
  readonly waiting: (() => void)[]
}

const fullness = ({ records, bytes }: Line): number =>
  Math.max(records / clientSettings.inFlightRecords, bytes / clientSettings.inFlightBytes)

/** Limits the submissions that a client has in progress. Claims on channels have a deadline, so they have their own line. */
class Lines {
  readonly #claims: Line = { records: 0, bytes: 0, waiting: [] }
  readonly #others: Line = { records: 0, bytes: 0, waiting: [] }

  /** Calls `begin` once there is room for the record, which may be at once. */
  wait(record: SignedRecord, begin: () => void): void {
    this.#lineOf(record).waiting.push(begin)
    this.#admit()
  }

  enter(record: SignedRecord): void {
    const line = this.#lineOf(record)
    line.records += 1
    line.bytes += countedBytes(record)
  }

  leave(record: SignedRecord): void {
    const line = this.#lineOf(record)
    line.records -= 1
    line.bytes -= countedBytes(record)
    this.#admit()
  }

  /** Lets all waiting records begin, so that they learn that the client has closed. */
  flush(): void {
    for (const { waiting } of [this.#claims, this.#others]) for (const begin of waiting.splice(0)) begin()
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
}
