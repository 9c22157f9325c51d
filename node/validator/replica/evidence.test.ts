// What a validator keeps against a liar is limited, so that a list of all evidence stays small enough to be read.
import { expect, it } from 'vitest'
import { toHex } from '../../../proto/bytes.ts'
import { createBlock, signProposal } from '../../../proto/chain.ts'
import type { Epoch } from '../../../proto/charter/approval.ts'
import { sha256Hex, zeroDigest } from '../../../proto/crypto/hash.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import { createMemoryDatabase } from '../../platform/storage/memory-database.ts'
import { EvidenceKeeper, listEvidence } from './evidence.ts'

const { publicKey } = keyOf('v1')
const epoch = { number: 2, validators: [{ name: 'v1', publicKey }] } as unknown as Epoch

it('keeps one pair of large proposals against a validator, also after a restart', async () => {
  const database = createMemoryDatabase()
  const records = Array.from({ length: 1_024 }, (_, at) => sha256Hex(Buffer.from(String(at))))
  for (const view of [1, 2]) {
    const [first, second] = [1, 2].map(time => {
      const place = { network: zeroDigest, height: 1, view, time, parent: zeroDigest, parentOutcome: zeroDigest }
      const block = createBlock(place, records)
      return {
        block,
        signature: signProposal(zeroDigest, block, keyOf('v1')),
        parentCertificate: undefined,
        nullifications: [],
      }
    })
    const keeper = await EvidenceKeeper.open(database)
    const evidence = { type: 'proposals', validator: 0, first: first!, second: second! } as const
    await database.write(keeper.equivocation(evidence, epoch))
  }
  expect(await listEvidence(database)).toMatchObject([{ guilty: 'v1', epoch: 2, key: toHex(publicKey) }])
})
