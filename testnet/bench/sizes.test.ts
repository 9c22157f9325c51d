// Bytes per token, counted without a network or a disk. `mupib bench sizes` adds what LevelDB and the links take.
import { expect, test } from 'vitest'
import { seedOfName } from '../../node/testing/client.ts'
import { TestLedger } from '../../node/testing/ledger.ts'
import { zeroDigest } from '../../proto/crypto/hash.ts'
import { decodeRecord, type Publication } from '../../proto/records.ts'
import { testGenesis } from '../../proto/testing/fixtures.ts'
import { decodeRecordVerdict } from '../../proto/verdict.ts'
import { transactionBytes } from './cometbft.ts'
import { tokensPerBlock } from './load/block-load.ts'
import { prepareUser } from './load/prepared-user.ts'

const blocks = 32

test('a token takes 94 bytes in its record, and at most 165 in the rows of a store', async () => {
  const ledger = await TestLedger.open(await testGenesis())
  const { database, network } = ledger.home
  const { signer: bank, value, issuedAt, payBy, expiry } = ledger.publication(1).record as Publication
  const auditor = ledger.genesis.members.find(({ role }) => role === 'auditor')!
  const user = prepareUser({
    heading: { network, signer: auditor.certificate.fingerprint },
    bankSeed: seedOfName('bank'),
    auditorSeed: seedOfName('auditor'),
    group: { bank, publication: 1, value, issuedAt, payBy, expiry },
    blocks,
    tokensPerBlock,
  })
  const before = await database.approximateSize()
  await ledger.extend([ledger.publication(0, { number: 1, previous: zeroDigest, hashes: user.hashes })])
  await ledger.finalize()
  await ledger.extend(user.blocks.map(decodeRecord))
  await ledger.finalize()
  const { leaf } = ledger.home.chain.answer(decodeRecord(user.blocks.at(-1)!).digest)!
  expect(decodeRecordVerdict(leaf).refusal).toBeUndefined()
  // CometBFT is compared with transactions of this size
  expect(user.blocks.at(-1)).toHaveLength(transactionBytes)
  expect(((await database.approximateSize()) - before) / (blocks * tokensPerBlock)).toBeLessThanOrEqual(165)
})
