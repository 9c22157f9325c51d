// Scripted validators for tests of clients: real libp2p hosts and sessions, and a shared ledger with the real rules
// that decides at once (or on command). Each validator can be made to behave differently.
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { bytesEqual, bytesOfHex, toHex } from '../../proto/bytes.ts'
import { createBlock, encodeHeader, genesisBlock, outcomeOf, quorumOf } from '../../proto/chain.ts'
import { type Digest, sha256Hex, zeroDigest } from '../../proto/crypto/hash.ts'
import { merklePath } from '../../proto/crypto/merkle.ts'
import { MupibError } from '../../proto/errors.ts'
import { encodeFinality } from '../../proto/finality.ts'
import {
  type Genesis,
  type GenesisLimits,
  type GenesisTiming,
  genesisHash,
  genesisToJson,
  memberByPeerId,
} from '../../proto/genesis.ts'
import { decodeRecord, type RecordKind, type SignedRecord } from '../../proto/records.ts'
import { certify, testGenesis } from '../../proto/testing/fixtures.ts'
import { recordLeafHash } from '../../proto/verdict.ts'
import {
  type ClientFrame,
  type ClientMessage,
  decodeClientFrame,
  encodeClientFrame,
  type RecordAnswer,
  type ValidatorStatus,
} from '../../proto/wire/client-messages.ts'
import { createHost, type Host, publicKeyFromPeerId } from '../common/p2p/host.ts'
import type { PeerRole } from '../common/p2p/places.ts'
import { createSessionServer, type Session, type SessionServer } from '../common/p2p/sessions.ts'
import { examine } from '../ledger/admission.ts'
import { executeBlock } from '../ledger/execute.ts'
import { initialState } from '../ledger/members.ts'
import { headOf, sequenceOfSigner } from '../ledger/queries.ts'
import { MapDraft } from './map-draft.ts'

/** Seed of `keyOf(name)` in proto/testing/fixtures.ts. */
export const seedOfName = (name: string): Uint8Array => bytesOfHex(sha256Hex(Buffer.from(name)))

/** Decides records by the real rules, one per block, certified by the first q validators. */
export class TestLedger {
  readonly genesis: Genesis
  readonly network: Digest
  readonly answers = new Map<Digest, RecordAnswer>()
  /** Bytes of the decided records. */
  readonly records = new Map<Digest, Uint8Array>()
  readonly order: { readonly digest: Digest; readonly kind: RecordKind; readonly height: number }[] = []
  /** Records submitted while held wait for `release`. */
  isHolding = false
  #draft = new MapDraft()
  #height = 0
  #time: number
  #parent: { digest: Digest; outcome: Digest }
  readonly #waiting = new Map<Digest, SignedRecord>()
  readonly #listeners = new Set<(digest: Digest) => void>()

  constructor(genesis: Genesis) {
    this.genesis = genesis
    this.network = genesisHash(genesis)
    initialState(genesis, this.#draft)
    // tokens are issued at the clock's time, so blocks are decided at it too
    this.#time = Date.now()
    const first = genesisBlock(this.network, this.#draft.root(), genesis.time)
    this.#parent = { digest: first.block.digest, outcome: first.outcome }
  }

  get height(): number {
    return this.#height
  }

  /** Returns the role in which a record has admitted a peer's key. */
  admittedAs(peerId: string): PeerRole | undefined {
    for (const { digest, kind } of this.order) {
      const { record } = kind === 'membership' ? decodeRecord(this.records.get(digest)!) : {}
      if (record?.kind === 'membership' && bytesEqual(record.certificate.publicKey, publicKeyFromPeerId(peerId)!))
        return record.role
    }
    return undefined
  }

  /** Moves time forward: blocks are decided at this time or later. */
  passTo(time: number): void {
    this.#time = Math.max(this.#time, time)
  }

  /** Decides an empty block as the first after an outage of this length (E7). */
  standStill(ms: number): void {
    this.#time += ms
    this.#decide(undefined, ms)
  }

  onDecided(listener: (digest: Digest) => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  /** Accepts a record. Unless holding, decides it and the records that waited for it. */
  take(bytes: Uint8Array): Digest {
    const signed = decodeRecord(new Uint8Array(bytes))
    if (!this.answers.has(signed.digest)) this.#waiting.set(signed.digest, signed)
    if (!this.isHolding) this.release()
    return signed.digest
  }

  get waitingRecords(): number {
    return this.#waiting.size
  }

  isHeld(digest: Digest): boolean {
    return this.#waiting.has(digest)
  }

  /** Decides all waiting records that can be decided. */
  release(): void {
    this.isHolding = false
    for (let progress = true; progress; ) {
      progress = false
      for (const signed of this.#waiting.values()) {
        this.#time = Math.max(this.#time + 1, Date.now())
        const { admission } = examine(this.#draft, signed, { height: this.#height + 1, time: this.#time })
        if (admission === 'ahead') continue
        this.#waiting.delete(signed.digest)
        this.#decide(signed)
        progress = true
      }
    }
  }

  /** Decides an empty block, as an idle network does from time to time. */
  idle(): void {
    this.#time = Math.max(this.#time + 1, Date.now())
    this.#decide()
  }

  #decide(signed?: SignedRecord, gapMs = 1): void {
    const draft = new MapDraft(this.#draft)
    const height = this.#height + 1
    const executed = executeBlock(draft, { height, time: this.#time }, this.#time - gapMs, signed ? [signed] : [])
    if ('invalid' in executed) throw new Error(`the test ledger cannot decide ${signed?.digest}: ${executed.invalid}`)
    const header = {
      network: this.network,
      height,
      view: height,
      parent: this.#parent.digest,
      parentOutcome: this.#parent.outcome,
      time: this.#time,
    }
    const block = createBlock(header, signed ? [signed.digest] : [])
    const outcome = outcomeOf(executed.verdictRoot, executed.stateRoot, zeroDigest)
    const signers = Array.from({ length: quorumOf(this.genesis.validators.length) }, (_, i) => i)
    const certificate = certify(
      this.network,
      { kind: 'finalize', view: height, digest: block.digest, outcome },
      signers,
    )
    const [answer] = executed.answers
    this.#draft = draft
    this.#height = height
    this.#parent = { digest: block.digest, outcome }
    if (signed)
      this.#keep(signed, {
        header: encodeHeader(block.header),
        verdictRoot: executed.verdictRoot,
        stateRoot: executed.stateRoot,
        historyRoot: zeroDigest,
        recordLeaf: answer!.leaf,
        leafIndex: 0,
        leafCount: 1,
        path: merklePath([recordLeafHash(answer!.leaf)], 0).map(toHex),
        transactionLeaves: answer!.transactions,
        finality: encodeFinality({ steps: [], certificate }),
      })
    for (const listener of [...this.#listeners]) listener(signed?.digest ?? zeroDigest)
  }

  #keep({ digest, bytes, record }: SignedRecord, answer: RecordAnswer): void {
    this.answers.set(digest, answer)
    this.records.set(digest, bytes)
    this.order.push({ digest, kind: record.kind, height: this.#height })
  }

  status(name: string): ValidatorStatus {
    const { digest } = this.#parent
    return { name, height: this.#height, view: this.#height, digest, stateRoot: this.#draft.root(), mayVote: true }
  }

  head(kind: RecordKind, signer: Digest, user: Uint8Array | undefined): { number: number; digest: Digest } {
    const sequence = sequenceOfSigner(this.#draft, signer, kind, user)
    if (!sequence) throw new MupibError('unknown_signer', 'no such member')
    return headOf(this.#draft, sequence)
  }
}

/**
 * What a scripted validator does with a frame. Returns `true` if it has handled the frame; otherwise the validator
 * handles it honestly.
 */
export type Script = (frame: ClientFrame, reply: (message: ClientMessage) => void, session: Session) => boolean

export interface TestValidator {
  readonly name: string
  readonly host: Host
  script: Script | undefined
  /** Frames that came, oldest first. */
  readonly frames: ClientFrame[]
  /** Disappears without a word, and comes back at another address. */
  stop(): Promise<void>
  start(): Promise<void>
}

export interface TestNetwork {
  readonly dir: string
  readonly genesis: Genesis
  readonly genesisFile: string
  readonly peersFile: string
  readonly ledger: TestLedger
  readonly validators: readonly TestValidator[]
  close(): Promise<void>
}

class ScriptedValidator implements TestValidator {
  readonly name: string
  script: Script | undefined
  readonly frames: ClientFrame[] = []
  #host: Host | undefined
  #server: SessionServer | undefined
  readonly #ledger: TestLedger
  readonly #changed: () => void
  #forget: () => void = () => {}

  constructor(name: string, ledger: TestLedger, changed: () => void) {
    this.name = name
    this.#ledger = ledger
    this.#changed = changed
  }

  get host(): Host {
    return this.#host!
  }

  get addresses(): string[] {
    return this.#host?.multiaddrs() ?? []
  }

  async start(): Promise<void> {
    const { genesis, network } = this.#ledger
    const roleOf = (peerId: string): PeerRole | undefined =>
      genesis.authority.peerId === peerId
        ? 'authority'
        : (memberByPeerId(genesis, peerId)?.role ?? this.#ledger.admittedAs(peerId))
    this.#host = await createHost({
      privateKey: seedOfName(this.name),
      listen: ['/ip4/127.0.0.1/tcp/0'],
      networkTag: network.slice(0, 16),
      isAdmitted: roleOf,
    })
    this.#server = await createSessionServer({ host: this.#host, onSession: session => this.#serve(session) })
    await this.#host.start()
    this.#changed()
  }

  async stop(): Promise<void> {
    this.#forget()
    await this.#server?.stop()
    await this.#host?.stop()
    this.#server = undefined
    this.#host = undefined
  }

  #serve(session: Session) {
    const waiting = new Map<Digest, number>()
    const send = (id: number, message: ClientMessage): void => void session.send(encodeClientFrame({ id, ...message }))
    const follows = new Map<number, { kinds: readonly RecordKind[]; next: number }>()
    const followOn = (): void => {
      for (const [id, follow] of follows) {
        for (const { digest, kind, height } of this.#ledger.order)
          if (height >= follow.next && follow.kinds.includes(kind))
            send(id, { type: 'answer', answer: this.#ledger.answers.get(digest)! })
        follow.next = this.#ledger.height + 1
        send(id, { type: 'followed', height: this.#ledger.height })
      }
    }
    this.#forget = this.#ledger.onDecided(digest => {
      const id = waiting.get(digest)
      waiting.delete(digest)
      if (id !== undefined) send(id, { type: 'answer', answer: this.#ledger.answers.get(digest)! })
      followOn()
    })
    const forget = this.#forget
    const answer = (frame: ClientFrame): void => {
      const reply = (message: ClientMessage): void => send(frame.id, message)
      if (this.script?.(frame, reply, session)) return
      switch (frame.type) {
        case 'submit': {
          const { digest } = decodeRecord(frame.record)
          if (frame.answer) waiting.set(digest, frame.id)
          this.#ledger.take(frame.record)
          const decided = this.#ledger.answers.get(digest)
          if (decided && waiting.delete(digest)) reply({ type: 'answer', answer: decided })
          return
        }
        case 'queryRecord': {
          const { digest } = frame
          const decided = this.#ledger.answers.get(digest)
          if (decided) reply({ type: 'answer', answer: decided })
          else reply({ type: 'received', digest, state: this.#ledger.isHeld(digest) ? 'held' : 'unknown' })
          return
        }
        case 'fetchRecord':
          reply({ type: 'record', record: this.#ledger.records.get(frame.digest) })
          return
        case 'querySequence':
          reply({ type: 'sequenceHead', ...this.#ledger.head(frame.kind, frame.signer, frame.user) })
          return
        case 'follow':
          follows.set(frame.id, { kinds: frame.kinds, next: frame.fromHeight })
          followOn()
          return
        case 'queryStatus':
          reply({ type: 'status', status: this.#ledger.status(this.name) })
          return
        case 'cancel':
          follows.delete(frame.id)
          return
      }
    }
    return {
      onFrame: (bytes: Uint8Array) => {
        const frame = decodeClientFrame(bytes)
        this.frames.push(frame)
        answer(frame)
      },
      onClose: forget,
    }
  }
}

export interface Founding {
  /**
   * One by default. They share a ledger, so more of them only repeat its answers unless a test scripts them apart, and
   * their handshakes would take a quarter of a test's time.
   */
  readonly validators?: number
  readonly moreAuditors?: readonly string[]
  readonly timing?: Partial<GenesisTiming>
  readonly limits?: Partial<GenesisLimits>
  /** The version of the ledger's rules; by default genesis names none, as in the releases. */
  readonly rules?: number
}

/**
 * Starts scripted validators with a genesis that names a bank and an auditor (keys `keyOf('bank')`,
 * `keyOf('auditor')`).
 */
export async function createTestNetwork(founding: Founding = {}): Promise<TestNetwork> {
  const { validators: count = 1, moreAuditors, timing, limits, rules } = founding
  const genesis = await testGenesis(count, moreAuditors, timing, limits, rules)
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-client-'))
  const genesisFile = path.join(dir, 'genesis.json')
  fs.writeFileSync(genesisFile, genesisToJson(genesis))
  const peersFile = path.join(dir, 'peers.json')
  const ledger = new TestLedger(genesis)
  const writePeers = (): void => {
    const beside = `${peersFile}.tmp`
    const peers = Object.fromEntries(validators.map(validator => [validator.name, validator.addresses]))
    fs.writeFileSync(beside, JSON.stringify(peers))
    fs.renameSync(beside, peersFile)
  }
  const validators = genesis.validators.map(({ name }) => new ScriptedValidator(name, ledger, () => writePeers()))
  await Promise.all(validators.map(validator => validator.start()))
  const idle = setInterval(() => ledger.idle(), genesis.timing.idleMs)
  return {
    dir,
    genesis,
    genesisFile,
    peersFile,
    ledger,
    validators,
    async close() {
      clearInterval(idle)
      await Promise.all(validators.map(validator => validator.stop()))
      fs.rmSync(dir, { recursive: true, force: true })
    },
  }
}
