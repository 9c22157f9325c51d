// Errors that cross a boundary. Scripts and peers rely on the code, people on the message and the hint.

/** Stable error codes: never renamed, and a new kind of failure gets a new code. Grouped by topic. */
export const errorCodes = [
  // what was sent
  'malformed',
  'too_large',
  'trailing_bytes',
  'unknown_kind',
  'wrong_network',
  'bad_signature',
  'bad_key',
  'bad_certificate',
  'bad_proof',
  'bad_charter',
  'bad_snapshot',
  // who sent it
  'not_admitted',
  'wrong_role',
  'unknown_signer',
  'rate_limited',
  'budget_spent',
  // accounts and payments
  'no_account',
  'name_taken',
  'insufficient_funds',
  'insufficient_tokens',
  'blocked',
  'too_early',
  'conflict',
  'no_change',
  'not_refundable',
  'account_frozen',
  'account_closed',
  'not_empty',
  'unknown_cursor',
  'unfinished',
  // paid HTTP calls
  'payment_required',
  'payment_pending',
  'payment_declined',
  'price_too_high',
  'over_budget',
  'response_gone',
  'header_too_large',
  'ambiguous_path',
  'tab_required',
  'method_not_allowed',
  // what the ledger answers (certified refusals)
  'number_used',
  'previous_mismatch',
  'certificate_dead',
  'holder_mismatch',
  'trust_terms',
  'channel_terms',
  'too_late',
  'already_settled',
  'claim_low',
  'times',
  'token_value',
  'already_known',
  'not_found',
  'too_many',
  'undecided',
  'pruned',
  // the local store
  'store_corrupt',
  'store_foreign',
  'store_newer',
  'store_locked',
  'store_missing',
  'store_write_failed',
  'disk_full',
  'needs_rejoin',
  'store_behind',
  'outcome_differs',
  'upgrade_needed',
  'not_owner',
  // the local machine
  'port_taken',
  'too_many_files',
  'permission',
  'unreachable',
  'timeout',
  'stopped',
  'already_running',
  // the command line and its files
  'usage',
  'bad_genesis',
  'bad_config',
  'bad_input',
  'bad_passphrase',
  'refused',
  'bug',
] as const

/**
 * Why something has failed. A code keeps its meaning in every release; messages may change.
 * @example
 * const beyondLimits: ErrorCode[] = ['price_too_high', 'over_budget']
 */
export type ErrorCode = (typeof errorCodes)[number]

/**
 * An error with a stable code, a message for people, and where possible a hint that says what to do.
 * @example
 * try {
 *   await pay(url)
 * } catch (error) {
 *   if (!(error instanceof MupibError)) throw error
 *   console.error(error.code, error.hint)
 * }
 */
export class MupibError extends Error {
  /** What programs should test. */
  readonly code: ErrorCode
  /** What a person can do about it. */
  readonly hint: string | undefined
  /** Details that depend on the code, such as `idempotencyKey` or `reason`. */
  readonly fields: Readonly<Record<string, unknown>>

  constructor(
    code: ErrorCode,
    message: string,
    options: { hint?: string; cause?: unknown } & Record<string, unknown> = {},
  ) {
    const { hint, cause, ...fields } = options
    super(message, cause === undefined ? undefined : { cause })
    this.name = 'MupibError'
    this.code = code
    this.hint = hint
    this.fields = fields
  }

  /** The JSON shape in which the command line and the HTTP interfaces show an error. */
  toJSON(): Record<string, unknown> {
    return {
      code: this.code,
      message: this.message,
      ...(this.hint === undefined ? {} : { hint: this.hint }),
      ...this.fields,
    }
  }
}

/** Throws if an invariant is broken. For bugs of ours, never for bad input. */
export function assert(condition: unknown, message: string): asserts condition {
  if (!condition) throw new MupibError('bug', `invariant broken: ${message}`)
}

/** Failures that say nothing about what was sent: the same may be accepted later. */
export const transientCodes: readonly ErrorCode[] = ['unreachable', 'timeout', 'stopped', 'rate_limited']
