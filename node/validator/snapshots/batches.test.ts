// Snapshots, pruning and checks of a store under rules 5: batches, and publications whose hashes lie in their records.
import { cpSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, describe, expect, test } from 'vitest'
import { checkNode, checkRows } from '../../../cli/node/check.ts'
import { verifyAnswer } from '../../../proto/answer.ts'
import { ruleVersions } from '../../../proto/charter/charter.ts'
import { MupibError } from '../../../proto/errors.ts'
import type { Genesis } from '../../../proto/genesis.ts'
import { decodeRecord } from '../../../proto/records.ts'
import { testGenesis } from '../../../proto/testing/fixtures.ts'
import { decodeTransactionVerdict } from '../../../proto/verdict.ts'
import { OfflineLedger } from '../../../testnet/bench/load/offline-ledger.ts'
import { PackedLeaves } from '../../ledger/packed-leaves.ts'
import { type Horizon, horizonAt } from '../../ledger/pruning.ts'
import { statePrefixes } from '../../ledger/rows.ts'
import type { WriteOp } from '../../platform/storage/database.ts'
import { answerKey, prefixes, recordKey } from '../../platform/storage/keys.ts'
import { createMemoryDatabase } from '../../platform/storage/memory-database.ts'
import { withTempFolder } from '../../testing/storage/temp-folder.ts'
import { answerTo } from '../client-api/answers.ts'
import { decodeAnswer, encodeAnswer, type StoredAnswer } from '../replica/chain-rows.ts'
import { batchedIn } from './chain-checks.ts'
import { pruneNode, restoreNode, snapshotNode } from './operations.ts'
import { Restorer } from './restorer.ts'
import { type RawRow, snapshotRows } from './rows.ts'
import { createNode, Signers, validatorKeys } from './testing/history.ts'

const keep = { keepMs: 30_000 }
let genesis: Genesis

beforeAll(async () => {
  genesis = await testGenesis(4, [], {}, {}, ruleVersions.batches)
})

/** Decides a history at whose end Alice's tokens have been expired for a minute, and Bob's live for another hour. */
async function decideBatches(ledger: OfflineLedger, signers: Signers) {
  const expiry = ledger.time + 1_000
  const [old, live] = [signers.publish('alice', 130, expiry), signers.publish('bob', 260, expiry + 3_660_000)]
  const [alice, bob] = [old.tokens, live.tokens]
  // Each has a valid token block, one with a spent token, and a refused one.
  const dead = [
    signers.spend('alice', alice.slice(0, 2)),
    signers.spend('alice', alice.slice(1, 3)),
    signers.spend('carol', alice.slice(3, 4)),
  ]
  const alive = [
    signers.spend('bob', bob.slice(127, 129)),
    signers.spend('bob', bob.slice(128, 130)),
    signers.spend('dave', bob.slice(0, 1)),
    signers.spend('alice', alice.slice(129)),
  ]
  const batches = {
    dead: signers.batch(...dead),
    empty: signers.batch(dead[0]!),
    live: signers.batch(dead[1]!, ...alive),
  }
  await ledger.decide([old.signed, live.signed, batches.dead])
  await ledger.decide([batches.empty, batches.live])
  await ledger.idleUntil(expiry + 60_000)
  return { old, live, dead, alive, batches }
}

test('I16: pruned, restored and archive nodes hold, answer alike, and give the same roots and verdicts', () =>
  withTempFolder(async folder => {
    const [archive, pruned, restored] = ['archive', 'pruned', 'restored'].map(name =>
      createNode(join(folder, name), genesis),
    )
    const signers = new Signers(genesis)
    const { old, live, dead, alive, batches } = await archive!.open(ledger => decideBatches(ledger, signers))
    cpSync(archive!.store, pruned!.store, { recursive: true })
    await pruneNode(pruned!.config, keep)
    await snapshotNode(pruned!.config, join(folder, 'snapshot'), keep)
    await restoreNode(restored!.config, join(folder, 'snapshot'))
    const next = signers.batch(
      dead[0]!,
      signers.spend('bob', [live.tokens[129]!, live.tokens[130]!, live.tokens[259]!]),
      signers.spend('alice', old.tokens.slice(0, 1)),
    )
    const outcomes = new Set<string>()
    for (const node of [archive!, pruned!, restored!]) {
      const isPruned = node !== archive
      await node.open(async ledger => {
        const { chain, epochs } = ledger
        // Followers are sent these leaves.
        expect(batchedIn(chain.answer(batches.dead.digest)!)).toEqual(dead.map(({ digest }) => digest))
        for (const { digest } of isPruned ? alive : [...dead, ...alive]) {
          expect(verifyAnswer(answerTo(chain, digest)!, epochs.network, epochs).digest).toBe(digest)
          expect(decodeRecord(chain.finalRecord(digest)!).digest).toBe(digest)
        }
        for (const { digest } of isPruned ? dead : []) {
          expect(() => chain.finalRecord(digest)).toThrow(expect.objectContaining({ code: 'pruned' }))
          expect(answerTo(chain, digest)).toMatchObject({ transactionLeaves: [], batch: {} })
        }
        const { tip, records } = await ledger.decide([next])
        const leaves = records[0]!.answer.blocks!.flatMap(({ transactions }) => transactions.all())
        expect(leaves.flatMap(leaf => decodeTransactionVerdict(leaf).tokens)).toMatchObject([
          { reason: 'duplicate', firstUse: { record: alive[1]!.digest, transaction: 1 } },
          ...['valid', 'valid', 'expired'].map(reason => ({ reason })),
        ])
        outcomes.add(tip.outcome)
      })
      expect(await checkNode(node.config, () => {})).toMatchObject({ holds: true, pruned: isPruned ? 3 : 0 })
    }
    expect(outcomes.size).toBe(1)
  }))

describe('what somebody has changed', () => {
  const database = createMemoryDatabase()
  let history: Awaited<ReturnType<typeof decideBatches>>
  let whole: RawRow[]
  let rows: RawRow[]

  beforeAll(async () => {
    const ledger = await OfflineLedger.open(database, genesis, validatorKeys)
    history = await decideBatches(ledger, new Signers(genesis))
    const snapshot = (until?: Horizon) => Array.fromAsync(snapshotRows(database, ledger.executor.tip, until, () => {}))
    whole = await snapshot()
    rows = await snapshot(horizonAt(ledger.executor.state, ledger.time, keep.keepMs))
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

  const hex = (key: Uint8Array) => Buffer.from(key).toString('hex')
  const isState = ([key]: RawRow, kind: number) => key[0] === prefixes.stateRow && key[1] === kind
  const isOfRecord = ([key]: RawRow) => key[0] === prefixes.answer || key[0] === prefixes.record
  const withAnswer = (given: readonly RawRow[], digest: string, change: Partial<StoredAnswer>): RawRow[] =>
    given.map(([key, value]) => [
      key,
      hex(key) === hex(answerKey(digest)) ? encodeAnswer({ ...decodeAnswer(digest, value), ...change }) : value,
    ])

  test('the unchanged rows make a store', async () => {
    expect([await refusalOf(whole), await refusalOf(rows)]).toEqual([undefined, undefined])
  })

  test('I16: a snapshot without one answer, record, row of uses or row of a decision is refused', async () => {
    const kinds = [statePrefixes.uses, statePrefixes.decision, statePrefixes.batch]
    for (const kind of kinds) expect(rows.some(row => isState(row, kind))).toBe(true)
    for (const [at, row] of rows.entries())
      if (isOfRecord(row) || kinds.some(kind => isState(row, kind)))
        expect(await refusalOf(rows.toSpliced(at, 1)), hex(row[0])).toBeDefined()
    expect(await refusalOf(rows.filter(row => !isState(row, statePrefixes.uses)))).toBeDefined()
  })

  test('a snapshot with a changed byte in one answer or record is refused', async () => {
    for (const [at, row] of rows.entries()) {
      const [key, value] = row
      for (const place of isOfRecord(row) ? [7, 11, value.length >> 1, value.length - 2] : [])
        expect(
          await refusalOf(rows.with(at, [key, value.with(place, value[place]! ^ 1)])),
          `${hex(key)} ${place}`,
        ).toBeDefined()
    }
  })

  test('I16: pruning excuses neither the leaves of a batch, nor those of a live token block', async () => {
    const { batches, alive } = history
    const bare = { transactions: PackedLeaves.none, isPruned: true }
    const without = (keys: Uint8Array[]) => rows.filter(([key]) => !keys.map(hex).includes(hex(key)))
    const blockless = without(history.dead.map(({ digest }) => answerKey(digest)))
    expect(await refusalOf(withAnswer(blockless, batches.dead.digest, bare))).toMatch('not the certified ones')
    expect(await refusalOf(withAnswer(rows, alive[1]!.digest, bare))).toMatch('does not fit its batch')
    for (const { digest } of [batches.live, history.live.signed])
      expect(await refusalOf(withAnswer(without([recordKey(digest)]), digest, { isPruned: true }))).toMatch(
        'pruned too early',
      )
  })

  test('a check finds a missing or changed answer to a token block, and a changed byte in a batch or a publication', async () => {
    const { batches, alive, live } = history
    const changed = (key: Uint8Array): WriteOp => {
      const value = database.get(key)!
      return { type: 'put', key, value: value.with(value.length >> 1, value[value.length >> 1]! ^ 1) }
    }
    const answers = alive.map(({ digest }) => answerKey(digest))
    const keys = [...answers, recordKey(batches.live.digest), recordKey(live.signed.digest)]
    await checkRows(database, genesis, () => {})
    for (const damage of [...keys.map(changed), ...keys.map(key => ({ type: 'delete', key }) as const)]) {
      const damaged = database.snapshot()
      await damaged.write([damage])
      await expect(checkRows(damaged, genesis, () => {})).rejects.toMatchObject({ code: 'store_corrupt' })
    }
  })
})
