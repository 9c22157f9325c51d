// Copies what no snapshot holds from a validator's old store into its new one: its votes, its pending records and its
// evidence. With its votes, the validator can go on without a rejoin.
import { bytesEqual } from '../../../proto/bytes.ts'
import type { Database } from '../../common/storage/database.ts'
import { formatKey, genesisKey, valueLogKey } from '../../common/storage/format.ts'
import { prefixes, rangeOf } from '../../common/storage/keys.ts'
import { horizonKey, tipKey } from '../replica/chain-rows.ts'
import { ChainStore, heldRecordOperations } from '../replica/chain-store.ts'
import { Batches } from './batches.ts'
import { damaged } from './chain-checks.ts'

/** The new store has its own rows of these kinds. All other kinds are copied, also those that are added later. */
const rebuilt: readonly (keyof typeof prefixes)[] = [
  'batchMarker',
  'stateRow',
  'statePage',
  'stateNote',
  'block',
  'heightByDigest',
  'history',
  'charter',
  'record',
  'pendingRecord',
  'answer',
]
const rebuiltKeys = [formatKey, genesisKey, valueLogKey, tipKey, horizonKey]

export async function copyOwnRows(old: Database, next: Database): Promise<void> {
  const batches = new Batches(next)
  for (const [name, prefix] of Object.entries(prefixes)) {
    if (rebuilt.some(other => other === name)) continue
    for await (const [key, value] of old.iterate(rangeOf(prefix)))
      if (!rebuiltKeys.some(other => bytesEqual(other, key))) await batches.add({ type: 'put', key, value })
  }
  const [before, after] = [new ChainStore(old), new ChainStore(next)]
  for (const { digest, isProposedOnly } of await before.pendingRecords()) {
    if (after.isDecided(digest)) continue
    const bytes = before.recordBytes(digest) ?? damaged('a record that waits', `the bytes of ${digest} are missing`)
    await batches.add(...heldRecordOperations(digest, bytes, isProposedOnly))
  }
  await batches.flush()
}
