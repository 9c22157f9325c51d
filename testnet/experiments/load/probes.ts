// Probes: clients that submit a few token blocks per second directly to the ledger. They detect stalls, record what the
// ledger answers, and test its rules for tokens: some blocks double-spend through other validators at the same moment,
// others are submitted again after their answer. Every call and its result is reported. A call without an answer in time
// counts as unknown and is repeated with the same bytes. Every second block first travels in a batch, and alone if it is repeated.
import * as path from 'node:path'
import type { VerifiedAnswer } from '../../../node/party/ledger-client/types.ts'
import { readJson, writeAtomic } from '../../../node/platform/runtime/files.ts'
import { atMost } from '../../../node/platform/runtime/timers.ts'
import { Writer } from '../../../proto/bytes.ts'
import { digestOf, sha256, zeroDigest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import type { SignedRecord, TokenBlock } from '../../../proto/records.ts'
import type { LooseToken } from '../../../proto/token.ts'
import { CheatingShopper } from '../../load/cheating-shopper.ts'
import { type GenesisClient, openGenesisClient, signBlock, submitInBatch } from '../../load/genesis-client.ts'
import { type NetworkClient, openUser } from '../../load/network-client.ts'
import { serialOf } from '../../load/shopper.ts'
import type { NetworkFiles } from '../../network/folders.ts'
import { SeededRandom } from '../../shared/random.ts'
import { pause } from '../../shared/waiting.ts'
import type { CallResult, Seen, TokenSpent } from '../history.ts'

/** The auditors of genesis whose keys the probes use. */
export const probeClients: readonly string[] = ['probe-1', 'probe-2']

export interface ProbeOptions {
  /** Blocks per second of all sequences together; 0 for no probes. */
  readonly rate: number
  /** Tokens of a block, at most. */
  readonly tokens: number
  /** How long the tokens should last. */
  readonly seconds: number
  /** Milliseconds after which a call counts as unanswered. */
  readonly callLimitMs: number
  /** Each probe connects to all validators, instead of its own part. */
  readonly reachesAll?: boolean
  readonly seed: number
  readonly see: (seen: Seen) => void
}

/** Token holders. Each has one sequence of blocks with each client. */
const holders = 2
/** Shares of the blocks that double-spend with the other sequence, and of those submitted again after their answer. */
const duelShare = 0.12
const repeatShare = 0.1
/** Share of the blocks that are handed in before the one that they follow. */
const overtakingShare = 0.1
/**
 * A probe waits at most `expiryLimitMs` for a token to expire, and spends it `expiryMarginMs` later. The margin covers
 * clock skew, but must end before the bank closes the publication.
 */
const expiryLimitMs = 60_000
const expiryMarginMs = 8_000

/** Digest over what a certified answer says: the record's leaf and those of its transactions. */
export function answerDigest(leaf: Uint8Array, transactions: readonly Uint8Array[]): string {
  const writer = new Writer(1024).bytes(leaf).u32(transactions.length)
  for (const transaction of transactions) writer.bytes(transaction)
  return Buffer.from(sha256(writer.finish())).toString('hex')
}

interface Made {
  readonly record: SignedRecord<TokenBlock>
  readonly spent: readonly TokenSpent[]
}

/** What all sequences share. */
interface Shared extends ProbeOptions {
  readonly random: SeededRandom
  nextCall(): number
  /** Aborts when the probes must stop making new blocks. */
  readonly ending: AbortSignal
  /** Aborts when the probes stop waiting for answers. */
  readonly closing: AbortSignal
}

/** One holder's token blocks that one client submits. */
class Sequence {
  readonly #client: GenesisClient
  readonly #holder: CheatingShopper
  readonly #shared: Shared
  /** Tokens that the holder's other sequence spends as well. */
  readonly #due: LooseToken[][] = []
  #last = { number: 0, digest: zeroDigest }
  other: Sequence | undefined

  constructor(client: GenesisClient, holder: CheatingShopper, shared: Shared) {
    this.#client = client
    this.#holder = holder
    this.#shared = shared
  }

  async run(everyMs: number): Promise<void> {
    const { closing } = this.#shared
    await pause(this.#shared.random.fraction() * everyMs, closing)
    while (!this.#shared.ending.aborted) {
      const began = performance.now()
      const tokens = this.#next()
      if (tokens.length === 0) return
      await this.#spend(tokens)
      await pause(began + everyMs - performance.now(), closing)
    }
  }

  /** Spends a token that has expired, if one soon does. */
  async runOut(): Promise<void> {
    const { purse } = this.#holder
    if (purse.balance === 0) return
    const tokens = purse.take(1)
    const leftMs = tokens[0]!.group.expiry - Date.now()
    if (leftMs > expiryLimitMs) purse.add(tokens)
    else {
      await pause(leftMs + expiryMarginMs, this.#shared.closing)
      await this.#spend(tokens)
    }
  }

  #next(): LooseToken[] {
    const due = this.#due.shift()
    if (due) return due
    const { random, tokens: most } = this.#shared
    const { purse } = this.#holder
    const tokens = purse.take(Math.min(purse.balance, random.between(1, most)))
    if (random.fraction() < duelShare && this.other) this.other.#due.push(tokens)
    return tokens
  }

  #make(tokens: readonly LooseToken[]): Made {
    const { tokens: w0 } = this.#shared
    const { home, purse } = this.#holder
    const information = digestOf(
      'information',
      new Writer(64)
        .text(this.#client.name)
        .u64(this.#last.number + 1)
        .finish(),
    )
    const payment = purse.sign(tokens, { auditor: this.#client.name, time: Date.now(), information })
    const record = signBlock(this.#client, { ...payment, holder: home.key.publicKey }, this.#last, {
      w0,
      pending: true,
    })
    return {
      record,
      spent: tokens.map(token => ({ serial: serialOf(home, token), payload: payment.digest, verdict: undefined })),
    }
  }

  async #spend(tokens: readonly LooseToken[]): Promise<void> {
    const { random } = this.#shared
    const made = this.#make(tokens)
    const before = this.#last
    this.#follow(made.record)
    const more = random.fraction() < overtakingShare ? this.#next() : []
    const later = more.length > 0 ? this.#make(more) : undefined
    const overtaking = later && this.#decided(later)
    if (!(await this.#decided(made))) this.#last = before
    else if (later && (await overtaking)) this.#follow(later.record)
    await overtaking
    if (random.fraction() < repeatShare) await this.#call(made)
  }

  #follow({ record, digest }: SignedRecord): void {
    this.#last = { number: record.number, digest }
  }

  /** Submits a block until the ledger has decided it. Returns false if it is refused, or if the probes close. */
  async #decided(made: Made): Promise<boolean> {
    // A batch gets even an old answer only after a round of consensus, and the checks expect that of a repeat at once.
    for (let isBatched = made.record.record.number % 2 === 0; ; isBatched = false) {
      const result = await this.#call(made, isBatched)
      if (result !== 'unknown' || this.#shared.closing.aborted) return result === 'ok'
    }
  }

  async #call({ record, spent }: Made, isBatched = false): Promise<CallResult> {
    const { see, callLimitMs } = this.#shared
    const { name, ledger } = this.#client
    const call = this.#shared.nextCall()
    see({ type: 'invoke', call, client: name, record: record.digest, tokens: spent })
    const ended = (result: CallResult, code?: string, answer?: VerifiedAnswer): CallResult => {
      const told = answer?.transactions.flatMap(transaction => transaction.tokens) ?? []
      const tokens = spent.map((token, place) => {
        const { verdict, reason, use, firstUse } = told[place] ?? {}
        return { ...token, verdict, reason, use, firstUse: firstUse?.record }
      })
      see({ type: 'return', call, result, code, height: answer?.height, tokens })
      return result
    }
    try {
      const answer = await atMost(callLimitMs, isBatched ? submitInBatch(this.#client, record) : ledger.submit(record))
      if (!answer) return ended('unknown', 'timeout')
      const { refusal } = answer.verdict
      const { recordLeaf, transactionLeaves } = answer.answer
      const said = answerDigest(recordLeaf, transactionLeaves)
      see({ type: 'acknowledged', client: name, record: record.digest, answer: said })
      if (refusal !== undefined) return ended('refused', refusal, answer)
      return ended('ok', undefined, answer)
    } catch (error) {
      if (!(error instanceof MupibError) || error.code === 'bug') throw error
      if (error.code === 'stopped') return ended('unknown', error.code)
      await pause(500, this.#shared.closing)
      return ended('refused', error.code)
    }
  }
}

export class Probes {
  readonly holders: readonly CheatingShopper[]
  readonly #clients: readonly GenesisClient[]
  readonly #sequences: readonly Sequence[]
  readonly #rate: number
  readonly #ending = new AbortController()
  readonly #closing = new AbortController()
  #runs: Promise<unknown> = Promise.resolve()

  private constructor(clients: readonly GenesisClient[], holders: readonly CheatingShopper[], options: ProbeOptions) {
    this.#clients = clients
    this.holders = holders
    this.#rate = options.rate
    let calls = 0
    const shared: Shared = {
      ...options,
      random: new SeededRandom(options.seed),
      nextCall: () => ++calls,
      ending: this.#ending.signal,
      closing: this.#closing.signal,
    }
    this.#sequences = holders.flatMap(holder => {
      const pair = clients.map(client => new Sequence(client, holder, shared))
      for (const sequence of pair) sequence.other = pair.find(candidate => candidate !== sequence)
      return pair
    })
  }

  /** Creates the holders with their tokens, and connects each client to its own part of the validators. */
  static async open(networkClient: NetworkClient, options: ProbeOptions): Promise<Probes> {
    const { rate, tokens, seconds } = options
    if (rate === 0) return new Probes([], [], options)
    const each = Math.ceil((rate * seconds * tokens) / holders)
    const open = async (_: unknown, place: number): Promise<CheatingShopper> => {
      const home = await openUser(networkClient, `holder-${place + 1}`, BigInt(each) * networkClient.tokenValue)
      const holder = await CheatingShopper.open(home, { deadlineMs: 0 })
      await holder.withdraw(each)
      return holder
    }
    const opened = await Promise.all(Array.from({ length: holders }, open))
    const clients: GenesisClient[] = []
    try {
      for (const [place, name] of probeClients.entries())
        clients.push(
          await (options.reachesAll
            ? openGenesisClient(networkClient.files, name)
            : connectClient(networkClient.files, name, place)),
        )
      return new Probes(clients, opened, options)
    } catch (error) {
      await Promise.allSettled(clients.map(({ ledger }) => ledger.close()))
      throw error
    }
  }

  start(): void {
    const everyMs = (1_000 * this.#sequences.length) / this.#rate
    this.#runs = Promise.all(this.#sequences.map(sequence => sequence.run(everyMs)))
    // Avoid an unhandled rejection: `drain` rethrows the failure.
    this.#runs.catch(() => {})
  }

  /** Stops submitting and waits for open calls, up to a limit. Throws what a sequence threw. */
  async drain(limitMs: number): Promise<void> {
    this.#ending.abort()
    this.#runs = this.#runs.then(() => Promise.all(this.#sequences.map(sequence => sequence.runOut())))
    await atMost(limitMs, this.#runs)
    await this.close()
    await this.#runs
  }

  async close(): Promise<void> {
    this.#ending.abort()
    this.#closing.abort()
    await Promise.all(this.#clients.map(({ ledger }) => ledger.close()))
  }
}

/** Connects probe n of m to every m-th validator. The other validators get its records only by gossip. */
function connectClient(files: NetworkFiles, name: string, place: number): Promise<GenesisClient> {
  const all = Object.entries(readJson(files.peersFile, 'bad_config') as Record<string, readonly string[]>)
  const own = all.filter((_, index) => all.length < probeClients.length || index % probeClients.length === place)
  const peersFile = path.join(files.clientsFolder, name, 'peers.json')
  writeAtomic(peersFile, JSON.stringify(Object.fromEntries(own)))
  return openGenesisClient(files, name, peersFile)
}
