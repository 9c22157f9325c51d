// A validator's store that 7235c2e wrote goes through a snapshot, its first charter and a pruning.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { checkNode } from '../../cli/node/check.ts'
import { readGenesis, readIdentity } from '../../node/platform/runtime/network-files.ts'
import { formatKey, newestFormat } from '../../node/platform/storage/format.ts'
import { answerTo } from '../../node/validator/client-api/answers.ts'
import { openHome } from '../../node/validator/home.ts'
import { pruneNode, restoreNode, snapshotNode } from '../../node/validator/snapshots/operations.ts'
import { verifyAnswer } from '../../proto/answer.ts'
import { ruleVersions, signCharter, withSignatures } from '../../proto/charter/charter.ts'
import { charterRecord, nextCharter } from '../../proto/charter/draft.ts'
import type { Digest } from '../../proto/crypto/hash.ts'
import { decodeRecord } from '../../proto/records.ts'
import { keyOf } from '../../proto/testing/fixtures.ts'
import { extendOffline } from '../bench/load/offline-ledger.ts'
import { type Actor, type NetworkFiles, openNetwork } from '../network/folders.ts'
import { openScratch } from '../network/scratch.ts'
import { archiveOf, runTool } from './stored-network.ts'

const elevenYearsMs = 11 * 365 * 86_400_000

const storeOf = ({ folder }: Actor): string => path.join(folder, 'store')

/** Returns a store's format, and the verified payments of each record that it has not pruned. */
async function contentsOf(files: NetworkFiles, validator: Actor) {
  const { chain, epochs, database, tip } = await openHome(storeOf(validator), readGenesis(files.genesisFile))
  try {
    const payments = new Map<Digest, ReturnType<typeof verifyAnswer>['transactions']>()
    for (let height = 1; height <= tip.block.header.height; height++)
      for (const digest of chain.mustHave(height).block.records.filter(one => !chain.isPruned(one)))
        payments.set(digest, verifyAnswer(answerTo(chain, digest)!, epochs.network, epochs).transactions)
    return { format: database.get(formatKey)?.[0], payments }
  } finally {
    await database.close()
  }
}

/** Switches on rules 2, and lets all tokens expire. */
const makePrunable = (files: NetworkFiles): Promise<void> =>
  extendOffline(files, async ledger => {
    const { present, genesis } = ledger.epochs
    const authority = readIdentity(path.join(files.dir, 'authority/key.json')).key
    const keys = [authority, ...files.validators.map(({ keyFile }) => readIdentity(keyFile).key)]
    const governors = [{ name: 'governor', publicKey: keyOf('governor').publicKey }]
    const charter = nextCharter(present, { governors, threshold: 1, rules: ruleVersions.pruning }, ledger.time + 60_000)
    const signatures = keys.map(key => signCharter(charter, key))
    const signed = withSignatures({ charter, signatures: [] }, signatures)
    await ledger.decide([decodeRecord(charterRecord(signed, genesis.authority.fingerprint, authority).bytes)])
    // The release's tokens live for ten years. One block covers them, and must not count as an outage (E7).
    Object.assign(ledger.executor.most, { quietMs: elevenYearsMs })
    await ledger.decide([], elevenYearsMs)
  })

it('copies a store of 7235c2e whole, and prunes it after a charter', async () => {
  const { folder, remove } = await openScratch('release')
  onTestFinished(remove)
  await runTool(folder, 'tar', '-xf', archiveOf('7235c2e'))
  const files = openNetwork(path.join(folder, '.mupib'))
  const [old, restored] = files.validators as [Actor, Actor]
  const before = await contentsOf(files, old)
  expect(before.format).toBe(3)

  const { snapshot, stateRoot } = await snapshotNode(old.configFile, path.join(folder, 'snapshot'))
  fs.rmSync(storeOf(restored), { recursive: true })
  await restoreNode(restored.configFile, snapshot)
  expect(await checkNode(restored.configFile, () => {})).toMatchObject({ holds: true, stateRoot })
  expect((await contentsOf(files, restored)).payments).toEqual(before.payments)

  await expect(pruneNode(old.configFile, { keepMs: 1 })).rejects.toMatchObject({ code: 'too_early' })
  expect(await contentsOf(files, old)).toEqual(before)
  await makePrunable(files)
  await pruneNode(old.configFile, { keepMs: 1 })
  const after = await contentsOf(files, old)
  expect(after.format).toBe(newestFormat)

  // The records that stay are those of the authority, the channel's opening and the charter.
  expect([...after.payments.values()].flat()).toEqual([])
  const pruned = [...before.payments.keys()].filter(digest => !after.payments.has(digest)).length
  expect(pruned).toBe(before.payments.size - 3)
  expect(await checkNode(old.configFile, () => {})).toMatchObject({ holds: true, epoch: 1, pruned })
})
