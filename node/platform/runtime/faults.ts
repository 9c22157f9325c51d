// Decides whose fault an error is. A sender's mistake costs the sender; a problem here must never cost a peer.
import { type ErrorCode, MupibError } from '../../../proto/errors.ts'

const senders = [
  'malformed',
  'too_large',
  'trailing_bytes',
  'unknown_kind',
  'wrong_network',
  'bad_signature',
  'bad_key',
  'bad_certificate',
  'bad_proof',
  'wrong_role',
  'trust_terms',
  'times',
  'token_value',
  'channel_terms',
] as const satisfies readonly ErrorCode[]

/** The code of an error that an honest sender never causes. */
export type SendersFault = (typeof senders)[number]

/** Returns the code of an error; `bug` for anything unforeseen. */
export const codeOf = (error: unknown): ErrorCode => (error instanceof MupibError ? error.code : 'bug')

/** Returns true for errors that an honest sender never causes. */
export const isSendersFault = (code: ErrorCode): boolean => senders.includes(code as SendersFault)

const ofTheMoment: ReadonlySet<ErrorCode> = new Set([
  'unknown_signer',
  'rate_limited',
  'budget_spent',
  'certificate_dead',
  'bad_charter',
  'too_early',
])

/**
 * Returns true for refusals of records that an honest peer may send: it may be a block ahead or behind, or have room
 * when this node has none.
 */
export const isOfTheMoment = (code: ErrorCode): boolean => ofTheMoment.has(code)

/** Returns true if the node's own store cannot be trusted any more. The node must then stop and not answer from it. */
export const isDamage = (code: ErrorCode): boolean => code === 'store_corrupt'
