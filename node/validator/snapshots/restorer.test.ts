// Snapshots that somebody has changed, and whose checksums fit all the same: the restorer trusts only genesis.
import { beforeAll, expect, test } from 'vitest'
import { concatBytes, Writer } from '../../../proto/bytes.ts'
import { signVote } from '../../../proto/chain.ts'
import { ruleVersions } from '../../../proto/charter/charter.ts'
import { MupibError } from '../../../proto/errors.ts'
import { encodeFinality, type Finality } from '../../../proto/finality.ts'
import type { Genesis } from '../../../proto/genesis.ts'
import { historyPath } from '../../../proto/history.ts'
import { keyOf, testGenesis } from '../../../proto/testing/fixtures.ts'
import { OfflineLedger } from '../../../testnet/bench/load/offline-ledger.ts'
import { type Horizon, horizonAt } from '../../ledger/pruning.ts'
import { statePrefixes } from '../../ledger/rows.ts'
import { answerKey, blockKey, prefixes, recordKey } from '../../platform/storage/keys.ts'
import { createMemoryDatabase } from '../../platform/storage/memory-database.ts'
import { decodeAnswer, encodeAnswer, encodeHorizon, encodeStored, horizonKey } from '../replica/chain-rows.ts'
import { Restorer } from './restorer.ts'
import { type RawRow, snapshotRows } from './rows.ts'
import { decideHistory, Signers, validatorKeys } from './testing/history.ts'

let genesis: Genesis
let ledger: OfflineLedger
let history: Awaited<ReturnType<typeof decideHistory>>
let horizon: Horizon
/** A pruned snapshot of epoch 1, and a whole one from before its charter, under rules 1. */
let rows: RawRow[]
let unchartered: RawRow[]

beforeAll(async () => {
  genesis = await testGenesis()
  const database = createMemoryDatabase()
  ledger = await OfflineLedger.open(database, genesis, validatorKeys)
  const snapshot = async (until?: Horizon): Promise<RawRow[]> => {
    const all: RawRow[] = []
    for await (const row of snapshotRows(database, ledger.executor.tip, until, () => {})) all.push(row)
    return all
  }
  const signers = new Signers(genesis)
  history = await decideHistory(ledger, signers)
  unchartered = await snapshot()
  const validators = [0, 1, 2, 4].map(i => ({ name: `validator-${i}`, publicKey: keyOf(`validator-${i}`).publicKey }))
  await ledger.decide([signers.charter(ledger, { rules: ruleVersions.pruning, validators })])
  await ledger.decide([])
  horizon = horizonAt(ledger.executor.state, ledger.time, 30_000)
  rows = await snapshot(horizon)
})

/** Returns why the rows are refused; undefined if they make a store. */
async function refusalOf(given: readonly RawRow[]): Promise<string | undefined> {
  async function* arriving(): AsyncGenerator<RawRow> {
    yield* given
  }
  const restorer = new Restorer(arriving(), createMemoryDatabase())
  try {
    await restorer.rest(await restorer.head(genesis), () => {})
    return undefined
  } catch (error) {
    if (!(error instanceof MupibError) || error.code === 'bug') throw error
    return error.message
  }
}

const indexOf = (key: Uint8Array): number => rows.findIndex(row => Buffer.compare(row[0], key) === 0)
const isState = ([key]: RawRow, kind: number): boolean => key[0] === prefixes.stateRow && key[1] === kind

test('the unchanged rows make a store', async () => {
  expect(await refusalOf(rows)).toBeUndefined()
  expect(await refusalOf(unchartered)).toBeUndefined()
})

test('I16: a snapshot that leaves out any one row is refused', async () => {
  for (const kind of [statePrefixes.decision, statePrefixes.hashes, statePrefixes.uses])
    expect(rows.some(row => isState(row, kind))).toBe(true)
  for (const [at, [key]] of rows.entries())
    expect(await refusalOf(rows.toSpliced(at, 1)), Buffer.from(key).toString('hex')).toBeDefined()
})

test('a snapshot with a changed byte in any one row is refused', async () => {
  for (const [at, [key, value]] of rows.entries()) {
    // A horizon that is a little off, or a mark that a block has no proof, says nothing false.
    if (key[0] === prefixes.meta) continue
    for (const place of [value.length >> 1, value.length - 2]) {
      const changed = Uint8Array.from(value)
      changed[place]! ^= 1
      expect(
        await refusalOf(rows.with(at, [key, changed])),
        `${Buffer.from(key).toString('hex')} ${place}`,
      ).toBeDefined()
    }
  }
})

test('rows that the ledger never held are refused, such as votes', async () => {
  const vote: RawRow = [Uint8Array.of(prefixes.wal, 1), Uint8Array.of(1)]
  expect(await refusalOf([...rows, vote])).toMatch('more rows follow genesis')
  const state = rows.findIndex(([key]) => key[0] === prefixes.stateRow)
  expect(await refusalOf(rows.toSpliced(state, 0, [Uint8Array.of(prefixes.stateRow, 99), vote[1]]))).toMatch(
    'a stray state row',
  )
})

test('I16: a record that is live or recent may not pass as pruned', async () => {
  for (const { digest } of [history.livePublication, history.liveSpending, history.recent]) {
    const at = indexOf(answerKey(digest))
    expect(indexOf(recordKey(digest))).toBe(at + 1)
    const answer = encodeAnswer({ ...decodeAnswer(digest, rows[at]![1]), isPruned: true })
    expect(await refusalOf(rows.toSpliced(at, 2, [answerKey(digest), answer]))).toMatch('pruned too early')
  }
})

test('I16: a horizon excuses nothing that the ledger may still read', async () => {
  const future = encodeHorizon({ ...horizon, runningTime: horizon.runningTime + 7_200_000 })
  const withoutTokens = (row: RawRow): boolean =>
    ![statePrefixes.decision, statePrefixes.hashes, statePrefixes.uses].some(kind => isState(row, kind))
  const beyond = rows.with(indexOf(horizonKey), [horizonKey, future]).filter(withoutTokens)
  expect(await refusalOf(beyond)).toMatch('beyond its newest block')
  expect(await refusalOf([[horizonKey, encodeHorizon(horizon)], ...unchartered])).toMatch(
    'its protocol version reads every row',
  )
})

test('a charter does not vouch for a chain that ends before its seal', async () => {
  expect(await refusalOf([rows[0]!, ...unchartered])).toMatch('not those of the state')
})

test('a true proof is refused if it leaves the validator no step for the blocks before', async () => {
  const { chain, epochs } = ledger
  const { tip } = ledger.executor
  const seal = epochs.sealOf(0)!
  for (const _ of [1, 2]) await ledger.decide([])
  /** Proves a block through so many of the next ones, by the validators of its own epoch. */
  const proof = (from: number, count: number): Finality => {
    const later = Array.from({ length: count }, (_, i) => chain.mustHave(from + i + 1))
    const steps = later.map(({ block: { header, digest }, verdictRoot, stateRoot }) => {
      const { height } = header
      return { height, digest, verdictRoot, stateRoot, path: historyPath(height - 1, height, chain.completedAt) }
    })
    const { block, outcome } = later.at(-1)!
    const view = chain.mustHave(from).block.header.view + count
    const ballot = { kind: 'finalize', view, digest: block.digest, outcome } as const
    const signatures = [0, 1, 2].map(signer => ({
      signer,
      signature: signVote(epochs.network, ballot, signer, validatorKeys[signer]!).signature,
    }))
    return { steps, certificate: { ...ballot, signatures } }
  }
  const withTip = (count: number): RawRow[] => {
    const { height } = tip.block.header
    const key = blockKey(height)
    return rows.with(indexOf(key), [key, encodeStored({ ...tip, finality: proof(height, count) })])
  }
  const withCharter = (count: number): RawRow[] => {
    const [key, charter] = rows[0]!
    const ending = (finality: Finality): Uint8Array => new Writer(1024).bytes(encodeFinality(finality)).finish()
    const unproved = charter.subarray(0, -ending(seal.finality).length)
    return rows.with(0, [key, concatBytes(unproved, ending(proof(seal.height, count)))])
  }
  for (const changed of [withTip, withCharter]) {
    expect(await refusalOf(changed(1))).toBeUndefined()
    expect(await refusalOf(changed(2))).toMatch('too many steps')
  }
})
