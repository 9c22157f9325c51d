// Charters in the ledger's state: which epoch and rules are in force, and when a block may end the epoch.
// CH6 A block with a charter that is not valid (CH1 to CH5, proto/charter/approval.ts) is invalid. A charter never gets
//     a certified refusal, because that would stop programs that do not know the kind.
// CH7 A charter reserves its validators' and observers' names and keys as genesis does, and takes none of a member.
// CH8 The block that accepts a charter is the seal. Its descendants in the views of the ended epoch are empty.
// CH9 A program that lacks the rules in force executes no block of their epoch.
// CH10 A new authority in the annex has a key that no member or node has ever had. After the seal it continues the
//     sequences of the earlier one, whose records are refused. Its records name the charter's digest as their signer.
//     The holder of the old key could take the new root's fingerprint first, but not that digest: from rules 4 on, a
//     member's fingerprint is the hash of bytes that begin like a certificate, and the hashed charter never does.
//
// Rules have versions. A charter names the version of the ledger's rules, which never falls. A validator whose program
// lacks that version commits the seal, and stops with `upgrade_needed`. Banks and auditors stop too, because they could
// misread a verdict. The encoding of a charter never changes, and old rules stay in the code.
//
// Why: All validators switch at the same block, so none computes another outcome. An old program can read a charter far
// enough to stop, and a new one can replay the whole chain.
//
// Limit: The authority can delay a charter by admitting a member under a name or a key that the charter lists. The
// governors must then draft it again with other names or keys.

import { bytesEqual } from '../../proto/bytes.ts'
import { approvalFault, type Epoch, epochOfCharter } from '../../proto/charter/approval.ts'
import { type Charter, charterDigest, requireRules, ruleVersions } from '../../proto/charter/charter.ts'
import type { CharterRecord } from '../../proto/records.ts'
import { epochOfView } from '../../proto/views.ts'
import { authorityKey, isAlive, type Moment, replaceAuthority, reserveNodes, signerOf } from './members.ts'
import {
  certificateRow,
  charterRow,
  dailyBudgetRow,
  type EpochRow,
  epochRow,
  getRow,
  keyRow,
  nameRow,
  putRow,
  reserved,
} from './rows.ts'
import type { StateDraft, StateReader } from './state.ts'

const unchartered: EpochRow = { epoch: 0, rules: ruleVersions.first, sealHeight: 0 }

/** Returns the epoch and rules of the next block. After a seal, they are those of its charter. */
export const epochIn = (state: StateReader): EpochRow => getRow(state, epochRow) ?? unchartered

export const rulesIn = (state: StateReader): number => epochIn(state).rules

/** Returns the validators, observers and governors of the next block. `founding` is epoch 0, from genesis. */
export function presentEpoch(state: StateReader, founding: Epoch): Epoch {
  const charter = getRow(state, charterRow)
  return charter ? epochOfCharter(charter) : founding
}

/** Returns whether a block of this view on this state only serves to finalize a seal (CH8). */
export const isClosing = (state: StateReader, view: number): boolean => epochOfView(view) < epochIn(state).epoch

/** Returns why a block of this view cannot follow this state (CH8), or undefined. Throws `upgrade_needed` (CH9). */
export function epochFault(state: StateReader, view: number | undefined, records: number): string | undefined {
  const { epoch, rules } = epochIn(state)
  const own = view === undefined ? epoch : epochOfView(view)
  if (own > epoch) return `its view is of epoch ${own}, which has not begun`
  if (own < epoch) return records > 0 ? `it has records after the seal of epoch ${own}` : undefined
  requireRules(rules)
  return undefined
}

/**
 * Returns why a block at this moment may not contain the charter, or undefined if it may (CH6). Mempools and leaders
 * must ask, because `admission` does not look at charters. One that the ledger has accepted has a fault too.
 */
export function charterFault(
  state: StateReader,
  record: CharterRecord,
  at: Moment,
  founding: Epoch,
): string | undefined {
  const signer = signerOf(state, record.signer, at.height)
  if (!signer || !isAlive(signer, at)) return 'its submitter is no member'
  return (
    takenByMember(state, record.charter) ??
    authorityFault(state, record.charter) ??
    approvalFault(record, presentEpoch(state, founding), at.time)
  )
}

/** Returns the key of the charter's authority, unless that is the present one. */
function newAuthorityIn(state: StateReader, { annex }: Charter): Uint8Array | undefined {
  const key = annex?.authority?.publicKey
  return key && !bytesEqual(key, authorityKey(state)) ? key : undefined
}

function authorityFault(state: StateReader, charter: Charter): string | undefined {
  const key = newAuthorityIn(state, charter)
  if (!key) return undefined
  if (getRow(state, keyRow, key) !== undefined) return 'the key of its authority is not new'
  // Only an admission from before rules 4 can have this fingerprint.
  return getRow(state, certificateRow, charterDigest(charter)) && "its digest is a member's fingerprint"
}

function takenByMember(state: StateReader, { validators, standbys, governors }: Charter): string | undefined {
  const isMember = (holder: number | undefined): boolean => holder !== undefined && holder !== reserved
  const nodes = [...validators, ...standbys]
  const named = nodes.find(({ name }) => isMember(getRow(state, nameRow, name)))
  if (named) return `${named.name} is the name of a member`
  const keyed = [...nodes, ...governors].find(({ publicKey }) => isMember(getRow(state, keyRow, publicKey)))
  return keyed && `${keyed.name} has the key of a member`
}

/** Applies a charter without a fault. It is in force from the next height. */
export function applyCharter(draft: StateDraft, charter: Charter, at: Moment): void {
  reserveNodes(draft, [...charter.validators, ...charter.standbys])
  putRow(draft, epochRow, { epoch: charter.epoch, rules: charter.rules, sealHeight: at.height })
  putRow(draft, charterRow, charter)
  const key = newAuthorityIn(draft, charter)
  if (key) replaceAuthority(draft, charterDigest(charter), key, at)
  if (charter.annex?.clientBytesPerDay) putRow(draft, dailyBudgetRow, charter.annex.clientBytesPerDay)
}
