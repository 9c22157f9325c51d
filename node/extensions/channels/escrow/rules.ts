// How a bank or an auditor follows a channel by what the ledger certifies, and what has to be paid then. Pure.
// BE2 The escrow leaves once: as the ledger's certified settlement says, or back to the client if the channel never
//    opened.
// BE3 Only a refusal of its opening as too late proves that a channel never opens (C1, C2).
// BE4 A channel only moves forward: signed, open, closing, settled. News of an earlier state changes nothing.
import { toHex } from '../../../../proto/bytes.ts'
import {
  type ChannelSignatures,
  type ChannelTerms,
  channelDigest,
  channelEscrow,
  termsFault,
  verifyChannel,
} from '../../../../proto/channel/terms.ts'
import type { Digest } from '../../../../proto/crypto/hash.ts'
import { MupibError } from '../../../../proto/errors.ts'
import { type Amount, createAmount, zeroAmount } from '../../../../proto/money.ts'
import { type ChannelStatus, channelStage, type Refusal } from '../../../../proto/verdict.ts'

/** Where the ledger decided something. */
export interface Place {
  readonly height: number
  /** The record's position in its block. */
  readonly index: number
}

/** A channel as stored. */
export interface EscrowChannel {
  readonly channel: Digest
  readonly terms: ChannelTerms
  readonly signatures: ChannelSignatures
  /** Its last known status; undefined until the ledger has opened it. */
  readonly status: ChannelStatus | undefined
  /** Where the ledger certified that status. */
  readonly place: Place | undefined
  /** Why it never opened. The escrow was returned. */
  readonly refusal: Refusal | undefined
  /**
   * When the bank will ask the ledger about it, in milliseconds of its own clock. Undefined once the escrow has been
   * paid out, and at auditors.
   */
  readonly due: number | undefined
}

/** Where the escrow goes; public keys in hex. */
export interface Payout {
  readonly vendor: string
  readonly paid: Amount
  readonly client: string
  readonly returned: Amount
}

/** A channel's next step, with the money that moves, if any. */
export interface ChannelStep {
  readonly file: EscrowChannel
  readonly payout: Payout | undefined
}

/** An opening signed by all three parties. */
export interface SignedOpening {
  readonly terms: ChannelTerms
  readonly signatures: ChannelSignatures
}

/** Checks terms and signatures received from others. Throws `wrong_network`, `channel_terms`, `bad_signature`. */
export function checkTerms(
  network: Digest,
  terms: ChannelTerms,
  signatures: Pick<ChannelSignatures, 'client' | 'vendor'>,
): void {
  if (terms.network !== network)
    throw new MupibError('wrong_network', 'a channel of another network', { field: 'terms' })
  const fault = termsFault(terms)
  if (fault)
    throw new MupibError('channel_terms', `${fault.field} of the terms is wrong`, { field: 'terms', hint: fault.hint })
  const channel = channelDigest(terms)
  for (const party of ['client', 'vendor'] as const)
    if (!verifyChannel(channel, party, terms[party], signatures[party]))
      throw new MupibError('bad_signature', `the ${party} did not sign these terms`, { field: party })
}

/** Creates a channel about which the ledger has said nothing yet. */
export const signedChannel = (
  channel: Digest,
  terms: ChannelTerms,
  signatures: ChannelSignatures,
  due: number | undefined,
): EscrowChannel => ({
  channel,
  terms,
  signatures,
  status: undefined,
  place: undefined,
  refusal: undefined,
  due,
})

/** Returns whether the escrow has been paid out. */
export const isPaidOut = ({ status, refusal }: EscrowChannel): boolean =>
  refusal !== undefined || status?.state === 'settled'

/** Returns where the escrow goes, once that is known. */
export function payoutOf({ terms, status, refusal }: EscrowChannel): Payout | undefined {
  const parties = { client: toHex(terms.client), vendor: toHex(terms.vendor) }
  if (refusal !== undefined) return { ...parties, paid: zeroAmount, returned: createAmount(channelEscrow(terms)) }
  if (status?.state !== 'settled') return undefined
  return { ...parties, paid: createAmount(status.paid), returned: createAmount(status.returned) }
}

/** Returns the client's and the vendor's public keys in hex. */
export const partiesOf = ({ terms }: EscrowChannel): readonly string[] => [toHex(terms.client), toHex(terms.vendor)]

const stepTo = (file: EscrowChannel): ChannelStep => ({ file, payout: payoutOf(file) })

/** Handles a certified status. Returns undefined if it is nothing new (BE4), `contradiction` if it cannot be true. */
export function learn(file: EscrowChannel, status: ChannelStatus): ChannelStep | 'contradiction' | undefined {
  if (file.refusal !== undefined) return 'contradiction'
  if (channelStage(status.state) <= channelStage(file.status?.state)) return undefined
  if (status.state !== 'settled')
    return stepTo({ ...file, status, due: file.due === undefined ? undefined : status.windowEnd })
  if (status.paid + status.returned !== channelEscrow(file.terms)) return 'contradiction'
  return stepTo({ ...file, status, due: undefined })
}

/** Handles the refusal of an opening submitted here (BE2, BE3). Returns undefined if the channel may still open. */
export function openingRefused(file: EscrowChannel, refusal: Refusal): ChannelStep | undefined {
  if (refusal !== 'too_late' || file.status || file.refusal !== undefined) return undefined
  return stepTo({ ...file, refusal, due: undefined })
}

/**
 * Returns how long to wait after the ledger has refused a settlement as too early, `overdueMs` after its deadline; both
 * in milliseconds. An outage has moved the deadline (E7), and no answer says by how much. Each attempt costs a record,
 * so the pauses grow.
 */
export const outagePauseMs = (overdueMs: number): number => Math.min(Math.floor(overdueMs / 2), 3_600_000)
