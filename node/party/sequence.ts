// One sequence of a member's own records: what the ledger has decided, and what is persisted and still open. Pure.
// N1 A record gets the number after the last one, open ones included, and names that one's digest.
// N2 Records are decided in order. A refused record uses up no number, and voids all open records after it.
// N3 If the ledger's newest record is unknown here, this store is an old copy. Whoever went on signing from it would
//    use a number twice.

import { type Digest, zeroDigest } from '../../proto/crypto/hash.ts'
import { assert, MupibError } from '../../proto/errors.ts'
import type { SequenceHead } from '../../proto/records.ts'

export interface OwnSequence {
  readonly decided: SequenceHead
  /** Consecutive numbers after the decided one. */
  readonly open: readonly SequenceHead[]
}

export const emptySequence: OwnSequence = { decided: { number: 0, digest: zeroDigest }, open: [] }

/** Returns number and predecessor of the next record (N1). */
export function nextInSequence(sequence: OwnSequence): { readonly number: number; readonly previous: Digest } {
  const last = sequence.open.at(-1) ?? sequence.decided
  return { number: last.number + 1, previous: last.digest }
}

export function appendToSequence(sequence: OwnSequence, digest: Digest): OwnSequence {
  return { ...sequence, open: [...sequence.open, { number: nextInSequence(sequence).number, digest }] }
}

/** Handles the decision on the first open record. If it was refused, all open ones are void (N2). */
export function decideInSequence(
  sequence: OwnSequence,
  digest: Digest,
  isRefused: boolean,
): { readonly sequence: OwnSequence; readonly voided: readonly SequenceHead[] } {
  const first = sequence.open[0]
  assert(first?.digest === digest, 'records of one stream are decided in order')
  if (isRefused) return { sequence: { ...sequence, open: [] }, voided: sequence.open }
  return { sequence: { decided: first, open: sequence.open.slice(1) }, voided: [] }
}

/** What to do about `store_behind`. */
export const oldCopyHint =
  'bring back the newest copy of the store; or, if there is none, run its "serve" command with --recover. If no store was lost, the key is stolen: revoke and replace it before you recover'

/** Compares a sequence with the ledger's last record. Throws `store_behind` (N3). */
export function checkAgainstLedger(sequence: OwnSequence, ledger: SequenceHead, what: string): void {
  const own = [sequence.decided, ...sequence.open].find(head => head.number === ledger.number)
  // if the ledger seems to be behind, the validators that answered are still catching up
  if (ledger.number < sequence.decided.number || own?.digest === ledger.digest) return
  const stored = own
    ? `and this store has another record under number ${own.number}`
    : `this store only up to ${nextInSequence(sequence).number - 1}`
  throw new MupibError(
    'store_behind',
    `the ledger holds ${what} up to number ${ledger.number}, ${stored}: it is an old copy, or the key is stolen`,
    { hint: oldCopyHint },
  )
}
