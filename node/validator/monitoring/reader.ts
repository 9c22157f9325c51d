// Tokens, records and blocks as a validator's pages show them.

import { toHex } from '../../../proto/bytes.ts'
import { encodeHeader } from '../../../proto/chain.ts'
import type { Epochs } from '../../../proto/charter/epochs.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import { type FeedBlock, type FeedPage, followedBlock, showVerdict } from '../../../proto/feed.ts'
import type { FollowedBlock } from '../../../proto/feed-types.ts'
import { encodeFinality } from '../../../proto/finality.ts'
import { Members } from '../../../proto/payment/members.ts'
import { answerToJson } from '../../../proto/proof.ts'
import { decodeRecord, isNote } from '../../../proto/records.ts'
import { parseSerial } from '../../../proto/serial.ts'
import { isoTime } from '../../../proto/time.ts'
import { decodeRecordVerdict, decodeTransactionVerdict } from '../../../proto/verdict.ts'
import { prunedError } from '../../ledger/pruning.ts'
import { isExpired } from '../../ledger/publications.ts'
import { listMembers, sequenceOfSigner, tokenHistory } from '../../ledger/queries.ts'
import type { SignedUse } from '../../ledger/rows.ts'
import { digestAt, headOf } from '../../ledger/sequences.ts'
import type { StateReader } from '../../ledger/state.ts'
import { codeOf, isDamage } from '../../platform/runtime/faults.ts'
import type { Database } from '../../platform/storage/database.ts'
import { answerTo } from '../client-api/answers.ts'
import type { ChainStore, StoredBlock } from '../replica/chain-store.ts'
import { listEvidence } from '../replica/evidence.ts'
import type { Executor } from '../replica/executor.ts'
import { batchedIn } from '../snapshots/chain-checks.ts'
import { type ArrivalSources, showArrival } from './arrival.ts'
import { finalBlockEvent } from './events.ts'
import {
  cursorOf,
  type ListedBlock,
  type NodeEvent,
  type NodeReader,
  type ShownBlock,
  type VerdictsPage,
} from './http.ts'
import type { Metrics } from './metrics.ts'

function nameOfSigner(state: StateReader, signer: Digest): string | undefined {
  return listMembers(state).find(({ certificates }) => certificates.some(({ fingerprint }) => fingerprint === signer))
    ?.name
}

/** The payment that consumed a token. Undefined until its block is stored, which the state does not wait for. */
function showUse(executor: Executor, chain: ChainStore, use: SignedUse): Record<string, unknown> | undefined {
  const decision = chain.decision(use.record)
  if (!decision) return undefined
  const { record } = decodeRecord(chain.finalRecord(use.record)!)
  const { kind, signer, number } = record
  return {
    record: use.record,
    kind,
    by: nameOfSigner(executor.state, signer) ?? signer,
    user: 'user' in record ? toHex(record.user) : undefined,
    number,
    height: decision.height,
    transaction: use.transaction,
    payload: use.payload,
  }
}

/** The state counts a note's hash as a token, so only the record of a publication tells the two apart. */
function isNoteAt(state: StateReader, chain: ChainStore, bank: Digest, number: number): boolean {
  const sequence = sequenceOfSigner(state, bank, 'publication', undefined)!
  const bytes = chain.finalRecord(digestAt(state, sequence, headOf(state, sequence), number))
  const record = bytes && decodeRecord(bytes).record
  return record?.kind === 'publication' && isNote(record)
}

/** Shows a token's history on the ledger. Throws `not_found` if it was never published. */
function showToken(executor: Executor, chain: ChainStore, text: string): Record<string, unknown> {
  const { bank, publication, index } = parseSerial(text)
  const { state } = executor
  const member = listMembers(state).find(({ name, role }) => name === bank && role === 'bank')
  if (!member) throw new MupibError('not_found', `there is no bank "${bank}"`)
  for (const { fingerprint } of member.certificates) {
    const history = tokenHistory(state, fingerprint, publication, index, chain.horizon)
    if (!history) continue
    if (history.publication.count === 1 && !history.consumed && isNoteAt(state, chain, fingerprint, publication))
      throw new MupibError('not_found', `${bank}-${publication} is a note of the bank's bookings, and has no tokens`)
    const { value, issuedAt, payBy, expiry } = history.publication
    const consumed = history.consumed && showUse(executor, chain, history.consumed)
    const hasExpired = !history.consumed && isExpired(state, history.publication, executor.tip.block.header.time)
    return {
      serial: text,
      state: consumed ? 'consumed' : hasExpired ? 'expired' : 'unspent',
      bank,
      value: value.toString(),
      issuedAt: isoTime(issuedAt),
      payBy: isoTime(payBy),
      expiry: isoTime(expiry),
      hash: toHex(history.hash),
      consumed,
      height: consumed ? undefined : chain.tipHeight(),
    }
  }
  throw new MupibError('not_found', `no token ${text} was published`)
}

/** Returns the height of the final block with a digest. Throws `not_found`. */
function showHeight(chain: ChainStore, digest: string): { readonly height: number } {
  const height = /^[0-9a-f]{64}$/.test(digest) ? chain.heightOf(digest) : undefined
  if (height === undefined) throw new MupibError('not_found', 'no final block has this digest')
  return { height }
}

/** Shows a record's certified answer, decoded and with its proof. Throws `not_found`, `undecided`. */
function showRecord(executor: Executor, chain: ChainStore, digest: string): Record<string, unknown> {
  if (!/^[0-9a-f]{64}$/.test(digest)) throw new MupibError('usage', 'a record is named by 64 hex characters')
  const answer = answerTo(chain, digest)
  if (!answer) {
    if (executor.holds(digest)) throw new MupibError('undecided', 'the record is held and not decided yet')
    throw new MupibError('not_found', `no record ${digest} is known here`)
  }
  const verdict = decodeRecordVerdict(answer.recordLeaf)
  if (verdict.transactions > answer.transactionLeaves.length) throw chain.prunedError(digest)
  const isBatch = verdict.kind === 'tokenBatch'
  return {
    ...showVerdict(verdict),
    height: chain.decision(digest)?.height,
    ...(answer.batch && { batch: decodeRecordVerdict(answer.batch.leaf).record }),
    ...(isBatch && { blocks: answer.transactionLeaves.map(leaf => showVerdict(decodeRecordVerdict(leaf))) }),
    payments: (isBatch ? [] : answer.transactionLeaves).map(leaf => {
      const { signature, ...payment } = decodeTransactionVerdict(leaf)
      return { record: digest, ...payment, signature: toHex(signature) }
    }),
    proof: answerToJson(answer),
  }
}

function showBlock({ block, outcome, verdictRoot, stateRoot }: StoredBlock): ListedBlock {
  const { height, view, time, parent } = block.header
  return {
    height,
    view,
    digest: block.digest,
    parent,
    time: isoTime(time),
    records: block.records,
    outcome,
    verdictRoot,
    stateRoot,
  }
}

/** Throws `not_found`. */
function showProvedBlock(chain: ChainStore, height: number): ShownBlock {
  // genesis has no proof until a block follows it
  const stored = chain.tipHeight() ? chain.block(height) : undefined
  if (!stored) throw new MupibError('not_found', `no final block ${height} is held here`)
  return {
    ...showBlock(stored),
    header: toHex(encodeHeader(stored.block.header)),
    historyRoot: stored.historyRoot,
    recordLeaves: stored.block.records.map(digest => toHex(chain.decision(digest)!.leaf)),
    finality: toHex(encodeFinality(chain.finality(stored))),
  }
}

/** A page of blocks ends with the block that reaches one of these numbers. Tokens count only where each is spelled out. */
const pageMost = { blocks: 100, leaves: 4_096, tokens: 4_096 } as const

/** The leaves of a record's payments, or those of a batch's token blocks. */
interface LeavesBelow {
  readonly record: Digest
  readonly isBatch: boolean
  readonly leaves: readonly Uint8Array[]
}

/** Returns the height of the first block after a pruned store's horizon. Pruning has left all verdicts from there on. */
function firstCompleteHeight(chain: ChainStore): number {
  let [low, high] = [1, chain.tipHeight()! + 1]
  while (low < high) {
    const middle = Math.floor((low + high) / 2)
    if (chain.mustHave(middle).block.header.time > chain.horizon!.time) high = middle
    else low = middle + 1
  }
  return low
}

/** Returns the leaves below a final record, and those below the token blocks of a batch. Throws `pruned`. */
function leavesBelow(chain: ChainStore, record: Digest): LeavesBelow[] {
  const answer = chain.answer(record)!
  const { kind, transactions } = decodeRecordVerdict(answer.leaf)
  const leaves = answer.transactions.all()
  if (leaves.length < transactions) {
    const [{ height }, completeFrom] = [answer, firstCompleteHeight(chain)]
    const what = `verdicts of block ${height}, and has all from block ${completeFrom} on`
    throw prunedError(what, chain.horizon!, { digest: record, height, completeFrom })
  }
  const own = { record, isBatch: kind === 'tokenBatch', leaves }
  return [own, ...batchedIn(answer).flatMap(block => leavesBelow(chain, block))]
}

interface WholeBlock {
  readonly stored: StoredBlock
  readonly below: readonly LeavesBelow[]
}

/** Yields a page of final blocks from a height on. It ends before a block with a pruned record, or throws `pruned` if that is the first. */
function* pageFrom(chain: ChainStore, from: number): Generator<WholeBlock> {
  const last = Math.min(chain.tipHeight()!, from + pageMost.blocks - 1)
  // genesis has no proof until a block follows it
  if (last === 0) return
  for (let height = from, leaves = 0; height <= last && leaves < pageMost.leaves; height++) {
    const stored = chain.mustHave(height)
    const { records } = stored.block
    if (height > from && records.some(record => chain.isPruned(record))) return
    const below = records.flatMap(record => leavesBelow(chain, record))
    leaves = below.reduce((sum, one) => sum + 1 + one.leaves.length, leaves)
    yield { stored, below }
  }
}

/** Throws `pruned`. */
function showFeed(chain: ChainStore, from: number, epoch: number): FeedPage {
  const show = ({ stored, below }: WholeBlock): FeedBlock => ({
    ...showProvedBlock(chain, stored.block.header.height),
    leavesBelow: Object.fromEntries(below.map(({ record, leaves }) => [record, leaves.map(toHex)])),
  })
  return {
    height: chain.tipHeight()!,
    charters: chain.charters().slice(epoch).map(toHex),
    blocks: Array.from(pageFrom(chain, from), show),
  }
}

/** Throws `pruned`. */
function showVerdicts(chain: ChainStore, { genesis }: Epochs, from: number): VerdictsPage {
  const members = new Members(genesis)
  const blocks: FollowedBlock[] = []
  let tokens = 0
  for (const { stored, below } of pageFrom(chain, from)) {
    const leaves = new Map(below.map(({ record, leaves }) => [record, leaves]))
    const records = stored.block.records.map(record => decodeRecordVerdict(chain.decision(record)!.leaf))
    const block = followedBlock(stored.block.header, records, record => leaves.get(record)!, members)
    blocks.push(block)
    for (const payment of block.records.flatMap(({ payments }) => payments)) tokens += payment.tokens.length
    if (tokens >= pageMost.tokens) break
  }
  return { height: chain.tipHeight()!, blocks }
}

/** Throws `unknown_cursor`, `pruned`. */
function showEventsAfter(chain: ChainStore, cursor: string): NodeEvent[] {
  const height = Number.parseInt(cursor, 10)
  const digest = chain.block(height)?.block.digest
  if (cursorOf({ type: 'block', height, digest }) !== cursor)
    throw new MupibError('unknown_cursor', `this validator does not have the block of your event ${cursor}`, {
      hint: 'its block of that height is another; check that both validators have the same genesis',
    })
  return Array.from(pageFrom(chain, height + 1), ({ stored, below }) => {
    const verdicts = { '11': 0, '01': 0, '10': 0, '00': 0 }
    for (const leaf of below.flatMap(({ isBatch, leaves }) => (isBatch ? [] : leaves)))
      for (const { verdict } of decodeTransactionVerdict(leaf).tokens) verdicts[verdict]++
    return finalBlockEvent({ stored, verdicts }).event
  })
}

export interface ReaderSources {
  readonly replica: ArrivalSources
  readonly executor: Executor
  readonly chain: ChainStore
  readonly epochs: Epochs
  readonly database: Database
  readonly registry: Metrics['registry']
  status(): Record<string, unknown>
  subscribe(listener: (event: NodeEvent) => void): () => void
  /** The store turned out to be damaged. */
  failed(error: unknown): void
}

/** Creates the reader behind a validator's pages. */
export function createReader(sources: ReaderSources): NodeReader {
  const { executor, chain, database, registry, status, subscribe, failed } = sources
  const careful = async <T>(read: () => T | Promise<T>): Promise<T> => {
    try {
      return await read()
    } catch (error) {
      if (isDamage(codeOf(error))) failed(error)
      throw error
    }
  }
  return {
    status,
    metrics: async () => ({ contentType: registry.contentType, text: await registry.metrics() }),
    blocks: (from, limit) =>
      careful(async () => {
        const blocks: ListedBlock[] = []
        for await (const stored of chain.blocksFrom(from, limit)) blocks.push(showBlock(stored))
        return blocks
      }),
    block: height => careful(() => showProvedBlock(chain, height)),
    feed: (from, epoch) => careful(() => showFeed(chain, from, epoch)),
    verdicts: from => careful(() => showVerdicts(chain, sources.epochs, from)),
    eventsAfter: cursor => careful(() => showEventsAfter(chain, cursor)),
    height: digest => careful(() => showHeight(chain, digest)),
    token: serial => careful(() => showToken(executor, chain, serial)),
    record: digest => careful(() => showRecord(executor, chain, digest)),
    arrival: name => careful(() => showArrival(sources.replica, chain, name)),
    charters: () => sources.epochs.charters.map(toHex),
    evidence: () => careful(() => listEvidence(database)),
    subscribe,
  }
}
