// The most that blocks and records add to a validator's store, in bytes. The ledger charges this to budgets (E8), and
// banks and auditors count it against their customers' shares.
import type { RecordKind } from '../../proto/records.ts'

/** Returns what a block adds whatever it contains, with its certificate. */
export const blockCost = (validators: number): number => 1_024 + 64 * validators

/** Returns what a record adds with its answer's leaves, its rows and their part of the state tree. */
export function recordCost(kind: RecordKind, recordBytes: number, answerBytes: number): number {
  // The state also holds the hashes of a publication, the terms of a channel, and the payments of a batch.
  const copies = kind === 'publication' || kind === 'channelOpen' ? 2.5 : kind === 'tokenBatch' ? 2 : 1
  return 1_024 + copies * recordBytes + 3 * answerBytes
}
