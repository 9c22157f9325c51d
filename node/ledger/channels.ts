// Decides on openings of payment channels and on claims that close them. The ledger sees no accounts: the bank's
// signature says that it holds the escrow, the ledger certifies who is due what, and the bank pays. Deadlines are
// judged by block time and include their last millisecond; those of an open channel are extended by outages (E7).
// C1 An opening is decided once; after that it is refused (already_known).
// C2 An opening comes by openBy (else too_late). With C1, that refusal proves that the channel will never open.
// C3 An opening names a bank certificate that is alive (else unknown_signer, wrong_role, certificate_dead).
// C4 Client, vendor and bank signed the opening (else bad_signature).
// C5 A claim names an open channel (else not_found). A settled channel stays as it is (already_settled).
// C6 A claim is for no more payments than the terms allow (else too_many).
// C7 Every signature in a claim holds, for this channel, form and index (else bad_signature).
// C8 Joint claim, signed by both: settles at its index, at any time.
// C9 Vendor's claim: proves its index by w_index (else bad_proof), comes before the window ends (else too_late), and
//    is for no less than the client conceded (else claim_low). Settles at once. If nobody closes the channel, the
//    window ends windowMs after expiry.
// C10 Client's claim: comes by expiry (else too_late), once (else already_known). Begins a window of windowMs.
// C11 Settle claim, by anybody: comes after the window (else too_early). Settles at the client's index, or at 0 if
//    nobody closed the channel.
// C12 A vendor that proves more payments than the client conceded contests the close. The certified status then names
//    both indices, which is evidence against the client.
// C13 paid = unit × index, and returned = the rest of the escrow; together always unit × paymentsMax.
// C14 Any bank or auditor can submit a channel record, so none can suppress a claim. A random nonce lets a claim that
//    came too early come again as a new record.
//
// Limit: A dispute window begins at the time of the block with the close, but the vendor hears of the close only when
// that block is final. An attacker who lets blocks be notarized but not finalized thus uses the window up. So does
// one that votes only for its own empty blocks while the quorum depends on it (`--set network.byzantine.v4.withholds=records`
// in the experiment `channel-hidden-outage`). No rule can tell this from an idle network, which seldom finalizes.
//
// Limit: Outages shorter than two idle intervals (20 s by default) do not extend dispute windows. A block dated in the
// middle of an outage splits it in two, and so takes another 20 s from the window. A Byzantine leader can cause that,
// and so can stalled disks.
//
// Limit: The ledger does not know that a user's key is revoked. So its thief can still sign a channel's whole escrow
// over to the vendor. With an auditor's help, the thief can also double spend the key's tokens. That blocks the user's
// later keys too, until the user gets a new name.

import { toHex } from '../../proto/bytes.ts'
import { type ChannelClaim, verifyClaim } from '../../proto/channel/claims.ts'
import { checkClaim } from '../../proto/channel/payword.ts'
import { type ChannelTerms, channelDigest, channelEscrow, verifyChannel } from '../../proto/channel/terms.ts'
import type { Digest } from '../../proto/crypto/hash.ts'
import { assert } from '../../proto/errors.ts'
import type { ChannelClose, ChannelOpen } from '../../proto/records.ts'
import type { ChannelStatus, Refusal } from '../../proto/verdict.ts'
import { isAlive, type Moment, signerOf } from './members.ts'
import { channelRow, channelTermsRow, getRow, ledgerRow, putRow } from './rows.ts'
import { SignatureMemo, signatureMemoOf } from './signature-memo.ts'
import type { StateDraft, StateReader } from './state.ts'

/** A channel as the ledger knows it. */
export interface KnownChannel {
  readonly terms: ChannelTerms
  readonly status: ChannelStatus
}

/** Looks up a channel by its digest. */
export function channelOf(state: StateReader, channel: string): KnownChannel | undefined {
  const row = getRow(state, channelRow, channel)
  if (!row) return undefined
  const terms = getRow(state, channelTermsRow, channel)
  assert(terms, 'a channel without its terms')
  return { terms, status: row.status }
}

function putStatus(draft: StateDraft, status: ChannelStatus): void {
  putRow(draft, channelRow, { status, outageMs: getRow(draft, ledgerRow)!.outageMs }, status.channel)
}

/**
 * Returns block time minus the outages since the channel reached its present status, for comparison with its
 * deadlines.
 */
function timeWithoutOutages(state: StateReader, channel: Digest, time: number): number {
  return time - getRow(state, ledgerRow)!.outageMs + getRow(state, channelRow, channel)!.outageMs
}

/** Returns the status of a channel that has just opened. */
export function openedChannel(channel: string, { expiry, windowMs }: ChannelTerms): ChannelStatus {
  const nothing = { index: 0, by: 'none', paid: 0n, returned: 0n, contestedAt: undefined } as const
  return { channel, state: 'open', ...nothing, windowEnd: expiry + windowMs }
}

/**
 * Returns why an opening is refused whatever its signatures (C1, C2, C3), or undefined if only they remain to be
 * checked.
 */
export function openRefusal(state: StateReader, { terms }: ChannelOpen, at: Moment): Refusal | undefined {
  if (getRow(state, channelRow, channelDigest(terms))) return 'already_known'
  if (at.time > terms.openBy) return 'too_late'
  const bank = signerOf(state, terms.bank, at.height)
  if (!bank) return 'unknown_signer'
  if (bank.member.role !== 'bank') return 'wrong_role'
  return isAlive(bank, at) ? undefined : 'certificate_dead'
}

/** C4. */
function isSigned(record: ChannelOpen, channel: Digest, bank: Uint8Array): boolean {
  const { terms, signatures } = record
  const hold = (): boolean =>
    verifyChannel(channel, 'bank', bank, signatures.bank) &&
    verifyChannel(channel, 'client', terms.client, signatures.client) &&
    verifyChannel(channel, 'vendor', terms.vendor, signatures.vendor)
  // on another branch, the same fingerprint may have been admitted with another key
  return signatureMemoOf(record).recall(toHex(bank), hold)
}

/**
 * Makes the signature checks that execution will need, in advance. Returns undefined if they were already made, or
 * cannot be made on this state.
 */
export function checkAhead(
  state: StateReader,
  record: ChannelOpen | ChannelClose,
  height: number,
): (() => void) | undefined {
  const memo = signatureMemoOf(record)
  if (record.kind === 'channelOpen') {
    const bank = signerOf(state, record.terms.bank, height)?.certificate.publicKey
    if (!bank || memo.known(toHex(bank)) !== undefined) return undefined
    return () => isSigned(record, channelDigest(record.terms), bank)
  }
  if (memo.known(0) !== undefined) return undefined
  const { channel, claim } = record
  const terms = getRow(state, channelTermsRow, channel)
  return terms && (() => proofRefusal({ channel, terms }, claim, memo))
}

/** Opens a channel that `openRefusal` allows, if its signatures hold (C4). */
export function applyOpen(draft: StateDraft, record: ChannelOpen, at: Moment): ChannelStatus | Refusal {
  const { terms } = record
  const channel = channelDigest(terms)
  const bank = signerOf(draft, terms.bank, at.height)!.certificate.publicKey
  if (!isSigned(record, channel, bank)) return 'bad_signature'
  const status = openedChannel(channel, terms)
  putRow(draft, channelTermsRow, terms, channel)
  putStatus(draft, status)
  return status
}

/** Settles a channel at an index (C13). */
function settled(
  { terms, status }: KnownChannel,
  index: number,
  by: Exclude<ChannelStatus['by'], 'none'>,
): ChannelStatus {
  const paid = terms.unit * BigInt(index)
  const contestedAt = by === 'vendor' && status.state === 'closing' && index > status.index ? status.index : undefined
  const money = { paid, returned: channelEscrow(terms) - paid }
  return { channel: status.channel, state: 'settled', index, by, ...money, windowEnd: 0, contestedAt }
}

/**
 * Returns why a claim is refused at this block time whatever it proves (C5, C6, C8 to C11), or undefined if only its
 * proof remains to be checked.
 */
export function claimRefusal({ terms, status }: KnownChannel, claim: ChannelClaim, time: number): Refusal | undefined {
  if (status.state === 'settled') return 'already_settled'
  if (claim.form === 'settle') return time > status.windowEnd ? undefined : 'too_early'
  if (claim.index > terms.paymentsMax) return 'too_many'
  if (claim.form === 'vendor') {
    if (time > status.windowEnd) return 'too_late'
    return claim.index < status.index ? 'claim_low' : undefined
  }
  if (claim.form === 'joint') return undefined
  if (time > terms.expiry) return 'too_late'
  return status.state === 'closing' ? 'already_known' : undefined
}

/** Returns why a claim does not prove what it says (C7, C9), whatever state and time. */
export function proofRefusal(
  { channel, terms }: { readonly channel: Digest; readonly terms: ChannelTerms },
  claim: ChannelClaim,
  memo: SignatureMemo = new SignatureMemo(),
): Refusal | undefined {
  if (!memo.recall(0, () => verifyClaim(channel, terms, claim))) return 'bad_signature'
  if (claim.form !== 'vendor') return undefined
  return memo.recall(1, () => checkClaim(terms, claim.index, claim.value)) ? undefined : 'bad_proof'
}

/** Returns the status of a channel after a valid claim (C8 to C12). `time` is the block's. */
export function closedBy(known: KnownChannel, claim: ChannelClaim, time: number): ChannelStatus {
  const { terms, status } = known
  switch (claim.form) {
    case 'joint':
    case 'vendor':
      return settled(known, claim.index, claim.form)
    case 'client':
      return { ...status, state: 'closing', index: claim.index, by: 'client', windowEnd: time + terms.windowMs }
    case 'settle':
      return settled(known, status.index, status.state === 'closing' ? 'client' : 'expiry')
  }
}

/** Returns why a close is refused whatever it proves (C5 to C11). */
export function closeRefusal(state: StateReader, { channel, claim }: ChannelClose, at: Moment): Refusal | undefined {
  const known = channelOf(state, channel)
  return known ? claimRefusal(known, claim, timeWithoutOutages(state, channel, at.time)) : 'not_found'
}

/** Carries out a close that `closeRefusal` allows, if it proves what it says (C7, C9). */
export function applyClose(draft: StateDraft, record: ChannelClose, at: Moment): ChannelStatus | Refusal {
  const known = channelOf(draft, record.channel)!
  const refusal = proofRefusal({ channel: record.channel, terms: known.terms }, record.claim, signatureMemoOf(record))
  if (refusal) return refusal
  const status = closedBy(known, record.claim, at.time)
  putStatus(draft, status)
  return status
}
