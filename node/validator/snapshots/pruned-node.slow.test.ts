// Pruned and restored validators in a running network, as their clients and operators see them.
import { cpSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { checkNode } from '../../../cli/node/check.ts'
import { bytesOfHex } from '../../../proto/bytes.ts'
import { ruleVersions } from '../../../proto/charter/charter.ts'
import { OfflineLedger } from '../../../testnet/bench/load/offline-ledger.ts'
import { openLevelDatabase } from '../../platform/storage/level-database.ts'
import { keyOf, TestNetwork } from '../../testing/network.ts'
import { eventually } from '../../testing/waiting.ts'
import { pruneNode, restoreNode, snapshotNode } from './operations.ts'
import { Signers } from './testing/history.ts'

/** Gives all four stores a history in which Alice's tokens were spent and have expired, and Bob's are live. */
async function giveHistory(net: TestNetwork, signers: Signers) {
  const database = await openLevelDatabase(net.storeOf(0), { genesisHash: bytesOfHex(net.network) })
  const ledger = await OfflineLedger.open(
    database,
    net.genesis,
    net.genesis.validators.map(({ name }) => keyOf(name)),
  )
  const old = signers.publish('alice', 3, ledger.time + 10)
  const live = signers.publish('bob', 3, ledger.time + 86_400_000)
  const spent = signers.spend('alice', old.tokens.slice(0, 1))
  await ledger.decide([old.signed, live.signed, spent, signers.spend('bob', live.tokens.slice(0, 1))])
  await ledger.decide([signers.charter(ledger, { rules: ruleVersions.pruning })])
  await ledger.decide([], 100)
  await database.close()
  for (const index of [1, 2, 3]) cpSync(net.storeOf(0), net.storeOf(index), { recursive: true })
  return { old, live, spent }
}

test('pruned and restored validators vote with an archive, and send whoever asks about old records to it', async () => {
  const net = await TestNetwork.create()
  onTestFinished(() => net.close())
  const config = (index: number): string => join(net.folder, `v${index}`, 'config.json')
  const signers = new Signers(net.genesis)
  const { old, live, spent } = await giveHistory(net, signers)
  const keep = { keepMs: 1 }
  const snapshot = join(net.folder, 'snapshot')
  for (const index of [0, 1]) await pruneNode(config(index), keep)
  const { charter } = await snapshotNode(config(0), snapshot)
  rmSync(net.storeOf(2), { recursive: true })
  await restoreNode(config(2), snapshot, { charter })

  // The archive v3 is away.
  await net.start(0, 1, 2)
  const client = await net.client('auditor')
  const reasonsOf = async (...spending: Parameters<Signers['spend']>) =>
    (await client.submit(signers.spend(...spending))).transactions.map(({ tokens }) => tokens[0]!.reason)
  expect(await reasonsOf('alice', old.tokens.slice(0, 2))).toEqual(['expired', 'expired'])
  await expect(client.lookUp(spent.digest)).rejects.toMatchObject({ code: 'pruned' })
  await expect(client.recordBytes(spent.digest)).rejects.toMatchObject({ code: 'pruned' })
  expect(await client.lookUp(spent.digest, { payments: false })).toMatchObject({ height: 1 })
  for (const page of [`/records/${spent.digest}`, '/tokens/bank-1-0']) {
    const response = await fetch(`${net.validator(2).http}${page}`)
    expect([response.status, await response.json()]).toMatchObject([410, { error: { code: 'pruned' } }])
  }
  expect(await net.get(2, '/tokens/bank-2-0')).toMatchObject({ state: 'consumed' })
  expect(await net.get(2, '/status')).toMatchObject({ prunedUntil: expect.any(String) })

  await net.start(3)
  await client.ready(4)
  expect((await client.lookUp(spent.digest))?.transactions).toHaveLength(1)

  // A validator that has voted is pruned, and is then needed for the quorum without a rejoin.
  await net.stopValidator(0)
  await pruneNode(config(0), keep)
  await net.start(0)
  await eventually(() => expect(net.validator(0).status().state).toBe('voting'), 20_000)
  await net.stopValidator(1)
  expect(await reasonsOf('bob', live.tokens.slice(0, 2))).toEqual(['duplicate', 'valid'])

  // An empty store catches up from the archive, although the other two peers answer that they have pruned the blocks.
  const height = net.validator(3).status().height as number
  rmSync(net.storeOf(1), { recursive: true })
  await net.start(1)
  await eventually(() => expect(net.validator(1).status().height).toBeGreaterThanOrEqual(height), 20_000)
  for (const index of [0, 1, 2, 3]) await net.stopValidator(index)
  expect(await checkNode(config(1), () => {})).toMatchObject({ holds: true, pruned: 0 })
  for (const index of [0, 2, 3])
    expect(await checkNode(config(index), () => {})).toMatchObject({ holds: true, epoch: 1 })
})
