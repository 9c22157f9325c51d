// Tokens, records and blocks as a validator's pages show them.

import { toHex } from '../../../proto/bytes.ts'
import { encodeHeader } from '../../../proto/chain.ts'
import type { Epochs } from '../../../proto/charter/epochs.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import { encodeFinality } from '../../../proto/finality.ts'
import { answerToJson } from '../../../proto/proof.ts'
import { parseSerial } from '../../../proto/serial.ts'
import { isoTime } from '../../../proto/time.ts'
import { decodeRecordVerdict, decodeTransactionVerdict } from '../../../proto/verdict.ts'
import { codeOf, isDamage } from '../../common/runtime/faults.ts'
import type { Database } from '../../common/storage/database.ts'
import { isExpired } from '../../ledger/publications.ts'
import { listMembers, tokenHistory } from '../../ledger/queries.ts'
import type { SignedUse } from '../../ledger/rows.ts'
import type { StateReader } from '../../ledger/state.ts'
import { answerTo } from '../client-api/answers.ts'
import type { ChainStore, StoredBlock } from '../replica/chain-store.ts'
import { listEvidence } from '../replica/evidence.ts'
import type { Executor } from '../replica/executor.ts'
import type { ListedBlock, NodeEvent, NodeReader, ShownBlock } from './http.ts'
import type { Metrics } from './metrics.ts'

function nameOfSigner(state: StateReader, signer: Digest): string | undefined {
  return listMembers(state).find(({ certificates }) => certificates.some(({ fingerprint }) => fingerprint === signer))
    ?.name
}

/** The payment that consumed a token. Undefined until its block is stored, which the state does not wait for. */
function showUse(executor: Executor, chain: ChainStore, use: SignedUse): Record<string, unknown> | undefined {
  const decision = chain.decision(use.record)
  if (!decision) return undefined
  const { record } = executor.record(use.record)!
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

/** Shows a token's history on the ledger. Throws `not_found` if it was never published. */
function showToken(executor: Executor, chain: ChainStore, text: string): Record<string, unknown> {
  const { bank, publication, index } = parseSerial(text)
  const { state } = executor
  const member = listMembers(state).find(({ name, role }) => name === bank && role === 'bank')
  if (!member) throw new MupibError('not_found', `there is no bank "${bank}"`)
  for (const { fingerprint } of member.certificates) {
    const history = tokenHistory(state, fingerprint, publication, index, chain.horizon)
    if (!history) continue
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
  const { user, channel, ...verdict } = decodeRecordVerdict(answer.recordLeaf)
  if (verdict.transactions > answer.transactionLeaves.length) throw chain.prunedError(digest)
  return {
    ...verdict,
    ...(user && { user: { ...user, key: toHex(user.key) } }),
    ...(channel && { channel: { ...channel, paid: String(channel.paid), returned: String(channel.returned) } }),
    height: chain.decision(digest)?.height,
    payments: answer.transactionLeaves.map(leaf => {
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

export interface ReaderSources {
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
    height: digest => careful(() => showHeight(chain, digest)),
    token: serial => careful(() => showToken(executor, chain, serial)),
    record: digest => careful(() => showRecord(executor, chain, digest)),
    charters: () => sources.epochs.charters.map(toHex),
    evidence: () => careful(() => listEvidence(database)),
    subscribe,
  }
}
