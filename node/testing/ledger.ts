// A validator's ledger in memory for tests: executes blocks, finalizes them with real certificates and answers
// fetches, without a network.
import { type Block, createBlock, quorumOf } from '../../proto/chain.ts'
import { requirementsOf } from '../../proto/charter/approval.ts'
import { signCharter, withSignatures } from '../../proto/charter/charter.ts'
import { charterRecord, nextCharter } from '../../proto/charter/draft.ts'
import { type Digest, zeroDigest } from '../../proto/crypto/hash.ts'
import { type Genesis, genesisHash } from '../../proto/genesis.ts'
import { type Publication, type SignedRecord, signRecord } from '../../proto/records.ts'
import { certify, keyOf } from '../../proto/testing/fixtures.ts'
import { firstViewOf } from '../../proto/views.ts'
import type { FetchRequest, FetchResponse } from '../../proto/wire/validator-messages.ts'
import { createMemoryDatabase, type MemoryDatabase } from '../platform/storage/memory-database.ts'
import { type Home, readHome } from '../validator/home.ts'
import { Mempool } from '../validator/mempool/mempool.ts'
import { heldRecordOperations } from '../validator/replica/chain-store.ts'
import { type Commit, Executor } from '../validator/replica/executor.ts'
import { Proposer } from '../validator/replica/proposer.ts'
import { serve } from '../validator/sync/server.ts'

export class TestLedger {
  readonly genesis: Genesis
  readonly home: Home
  readonly mempool = new Mempool()
  readonly executor: Executor
  readonly proposer: Proposer
  /** Records that the proposer takes for not pre-executed. */
  readonly deferred = new Set<Digest>()
  readonly #database: MemoryDatabase
  #head: { readonly block: Block; readonly outcome: Digest }
  #unfinalized: { readonly block: Block; readonly outcome: Digest }[] = []
  #lastRecord = { number: 0, digest: zeroDigest }

  private constructor(genesis: Genesis, database: MemoryDatabase, home: Home) {
    const { chain, tip } = home
    this.#database = database
    this.genesis = genesis
    this.home = home
    this.executor = new Executor({
      database,
      chain,
      genesis,
      mempool: this.mempool,
      tip,
      missing: () => {},
    })
    const perClient = genesis.limits.clientRecords
    this.proposer = new Proposer({
      executor: this.executor,
      mempool: this.mempool,
      validators: () => genesis.validators.length,
      perClient,
      withhold: () => {},
      isDeferred: record => this.deferred.has(record),
    })
    this.#head = tip
  }

  static async open(genesis: Genesis, database: MemoryDatabase = createMemoryDatabase()): Promise<TestLedger> {
    return new TestLedger(genesis, database, await readHome(database, genesis, genesisHash(genesis)))
  }

  /** Returns a ledger with the same store, as after a power loss. */
  restart(): Promise<TestLedger> {
    return TestLedger.open(this.genesis, this.#database.snapshot())
  }

  get height(): number {
    return this.executor.tip.block.header.height
  }

  /** Creates the bank's next publication, with this many tokens and these other fields. */
  publication(tokens: number, changed: Partial<Publication> = {}): SignedRecord {
    const { genesis } = this
    const times = { issuedAt: genesis.time, payBy: genesis.time + 1_000_000, expiry: genesis.time + 2_000_000 }
    const bank = genesis.members.find(({ role }) => role === 'bank')!
    const heading = { network: genesisHash(genesis), signer: bank.certificate.fingerprint }
    const links = { number: this.#lastRecord.number + 1, previous: this.#lastRecord.digest }
    const hashes = new Uint8Array(tokens * 32).fill(links.number)
    const body = { kind: 'publication' as const, value: bank.tokenValue, ...times, hashes }
    const signed = signRecord<Publication>({ ...heading, ...links, ...body, ...changed }, keyOf(bank.name))
    this.#lastRecord = { number: links.number, digest: signed.digest }
    return signed
  }

  /** Creates the next charter, approved. It lists the validators of genesis with these indices, or else the present ones. */
  charter(indices?: readonly number[]): SignedRecord {
    const { genesis } = this
    const { present } = this.home.epochs
    const validators = indices?.map(index => genesis.validators[index]!) ?? present.validators
    const governors = [{ name: 'governor', publicKey: keyOf('governor').publicKey }]
    const charter = nextCharter(present, { validators, governors, threshold: 1 }, Number.MAX_SAFE_INTEGER)
    const signers = requirementsOf(charter, present).flatMap(({ of }) => of)
    const signatures = signers.map(({ name }) => signCharter(charter, keyOf(name)))
    return charterRecord(
      withSignatures({ charter, signatures: [] }, signatures),
      genesis.authority.fingerprint,
      keyOf('authority'),
    )
  }

  /** Executes a block of these records on the last one, without making it final. */
  async extend(records: readonly SignedRecord[]): Promise<Block> {
    const { header, digest } = this.#head.block
    const view = Math.max(header.view + 1, firstViewOf(this.home.epochs.present.number))
    const heading = { network: header.network, height: header.height + 1, view, time: header.time + 1 }
    const block = createBlock(
      { ...heading, parent: digest, parentOutcome: this.#head.outcome },
      records.map(record => record.digest),
    )
    await this.hold(records)
    const executed = this.executor.execute(block)
    if (executed?.type !== 'executed') throw new Error(`block ${heading.height} cannot be executed`)
    this.#head = { block, outcome: executed.outcome }
    this.#unfinalized.push(this.#head)
    return block
  }

  /** Stores records that are not final, as if a client had submitted them. */
  async hold(records: readonly SignedRecord[]): Promise<void> {
    for (const signed of records) this.mempool.add(signed, 'publications')
    const operations = records.flatMap(({ digest, bytes }) => heldRecordOperations(digest, bytes))
    await this.home.database.write(operations)
  }

  /** Makes every executed block final with one certificate for the last block. Those after a seal are discarded. */
  async finalize(): Promise<Commit> {
    const { block, outcome } = this.#head
    const ballot = { kind: 'finalize', view: block.header.view, digest: block.digest, outcome } as const
    const quorum = quorumOf(this.home.epochs.present.validators.length)
    const certificate = certify(this.home.network, ballot, [...Array(quorum).keys()])
    const blocks = this.#unfinalized.splice(0)
    const seal = blocks.findIndex(({ block }) => this.executor.isSeal(block.digest))
    const closing = seal < 0 ? [] : blocks.splice(seal + 1)
    this.#head = blocks.at(-1)!
    const commit = this.executor.commit(blocks, this.executor.finality(this.#head, closing, certificate))
    await this.home.database.write(commit.operations)
    commit.written()
    if (commit.charter) this.home.epochs.add(commit.charter)
    return commit
  }

  answer(request: FetchRequest): Promise<FetchResponse> {
    const { chain } = this.home
    const recordBytes = (digest: Digest): Uint8Array | undefined => this.executor.recordBytes(digest)
    const nothing = { block: () => undefined, certificates: () => [], heldVotes: () => undefined }
    return serve(request, { chain, epochs: this.home.epochs, recordBytes, ...nothing })
  }
}
