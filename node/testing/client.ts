// Scripted validators for tests of clients: real libp2p hosts and sessions, and a shared ledger with the real rules
// that decides at once (or on command). Each validator can be made to behave differently.
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { bytesOfHex } from '../../proto/bytes.ts'
import { newestRules } from '../../proto/charter/charter.ts'
import { type Digest, sha256Hex } from '../../proto/crypto/hash.ts'
import { peerIdOf } from '../../proto/crypto/peer-id.ts'
import {
  type Genesis,
  type GenesisLimits,
  type GenesisTiming,
  genesisToJson,
  memberByPeerId,
} from '../../proto/genesis.ts'
import { decodeRecord, type RecordKind } from '../../proto/records.ts'
import { testGenesis } from '../../proto/testing/fixtures.ts'
import { decodeRecordVerdict } from '../../proto/verdict.ts'
import {
  type ClientFrame,
  type ClientMessage,
  decodeClientFrame,
  encodeClientFrame,
  type RecordAnswer,
} from '../../proto/wire/client-messages.ts'
import { createHost, type Host } from '../platform/p2p/host.ts'
import type { PeerRole } from '../platform/p2p/places.ts'
import { createSessionServer, type Session, type SessionServer } from '../platform/p2p/sessions.ts'
import { type NextList, TestLedger } from './scripted-ledger.ts'

/** Seed of `keyOf(name)` in proto/testing/fixtures.ts. */
export const seedOfName = (name: string): Uint8Array => bytesOfHex(sha256Hex(Buffer.from(name)))

export { TestLedger }

/**
 * What a scripted validator does with a frame. Returns `true` if it has handled the frame; otherwise the validator
 * handles it honestly.
 */
export type Script = (frame: ClientFrame, reply: (message: ClientMessage) => void, session: Session) => boolean

export interface TestValidator {
  readonly name: string
  readonly host: Host
  script: Script | undefined
  /** If true, it has no payments of any record, and the bytes only of records without any. */
  isPruned: boolean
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
  /** Those of genesis, then all that were added. */
  readonly validators: readonly TestValidator[]
  /** Starts the nodes that are new, decides the charter and, unless `isStalled`, the new epoch's first block. Those that leave run on. */
  changeValidators(next: NextList, isStalled?: boolean): Promise<void>
  close(): Promise<void>
}

class ScriptedValidator implements TestValidator {
  readonly name: string
  script: Script | undefined
  isPruned = false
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
      peerIdOf(this.#ledger.epochs.roots.present.publicKey) === peerId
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

  #answerTo(digest: Digest): RecordAnswer | undefined {
    const answer = this.#ledger.answers.get(digest)
    const isPruned = answer && this.isPruned && decodeRecordVerdict(answer.recordLeaf).kind !== 'tokenBatch'
    return isPruned ? { ...answer, transactionLeaves: [] } : answer
  }

  #serve(session: Session) {
    const waiting = new Map<Digest, number>()
    const send = (id: number, message: ClientMessage): void => void session.send(encodeClientFrame({ id, ...message }))
    const follows = new Map<number, { kinds: readonly RecordKind[]; next: number }>()
    const followOn = (): void => {
      for (const [id, follow] of follows) {
        for (const { digest, kind, height } of this.#ledger.order)
          if (height >= follow.next && follow.kinds.includes(kind === 'tokenBatch' ? 'tokenBlock' : kind))
            send(id, { type: 'answer', answer: this.#answerTo(digest)! })
        follow.next = this.#ledger.height + 1
        send(id, { type: 'followed', height: this.#ledger.height })
      }
    }
    let epoch = this.#ledger.epochs.present
    this.#forget = this.#ledger.onDecided(digest => {
      if (epoch !== this.#ledger.epochs.present) send(0, { type: 'status', status: this.#ledger.status(this.name) })
      epoch = this.#ledger.epochs.present
      const id = waiting.get(digest)
      waiting.delete(digest)
      if (id !== undefined) send(id, { type: 'answer', answer: this.#answerTo(digest)! })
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
          const decided = this.#answerTo(digest)
          if (decided && waiting.delete(digest)) reply({ type: 'answer', answer: decided })
          return
        }
        case 'watchRecord': {
          const decided = this.#answerTo(frame.digest)
          if (decided) reply({ type: 'answer', answer: decided })
          else waiting.set(frame.digest, frame.id)
          return
        }
        case 'queryRecord': {
          const { digest } = frame
          const decided = this.#answerTo(digest)
          if (decided) reply({ type: 'answer', answer: decided })
          else reply({ type: 'received', digest, state: this.#ledger.isHeld(digest) ? 'held' : 'unknown' })
          return
        }
        case 'fetchRecord':
          if (this.isPruned && this.#ledger.answers.get(frame.digest)?.transactionLeaves.length)
            reply({ type: 'error', code: 'pruned', message: 'pruned', hint: undefined })
          else reply({ type: 'record', record: this.#ledger.records.get(frame.digest) })
          return
        case 'queryCharters':
          reply({ type: 'charters', charters: this.#ledger.epochs.charters.slice(frame.after, frame.after + 2) })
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
  /** The version of the ledger's rules; by default the newest. With 1 genesis names none, as in the first releases. */
  readonly rules?: number
}

/**
 * Starts scripted validators with a genesis that names a bank and an auditor (keys `keyOf('bank')`,
 * `keyOf('auditor')`).
 */
export async function createTestNetwork(founding: Founding = {}): Promise<TestNetwork> {
  const { validators: count = 1, moreAuditors, timing, limits, rules = newestRules } = founding
  const genesis = await testGenesis(count, moreAuditors, timing, limits, rules === 1 ? undefined : rules)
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
    async changeValidators(next, isStalled = false) {
      const names = [...(next.validators ?? []), ...(next.standbys ?? [])]
      const fresh = names.filter(name => !validators.some(known => known.name === name))
      const added = fresh.map(name => new ScriptedValidator(name, ledger, writePeers))
      validators.push(...added)
      await Promise.all(added.map(validator => validator.start()))
      ledger.seal(next)
      if (!isStalled) ledger.idle()
    },
    async close() {
      clearInterval(idle)
      await Promise.all(validators.map(validator => validator.stop()))
      fs.rmSync(dir, { recursive: true, force: true })
    },
  }
}
