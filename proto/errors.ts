// Errors that cross a boundary. Scripts and peers rely on the code, people on the message and the hint.

/** Never renamed, and a new kind of failure gets a new code. The comments are the text of docs/reference/errors.md. */
export const errorCodes = [
  // what was sent
  /** The bytes or the JSON do not have the required form. */
  'malformed',
  /** A size, a count or a depth exceeds its limit. */
  'too_large',
  /** More bytes follow the end of an encoded value. */
  'trailing_bytes',
  /** This program does not know the kind of a record or a message. */
  'unknown_kind',
  /** The message or the file belongs to a network with another genesis. */
  'wrong_network',
  /** A signature is missing or false, or a signed request or reply is not acceptable. */
  'bad_signature',
  /** A key is invalid, or is not the expected one. */
  'bad_key',
  /** A certificate cannot be read, is not valid, or does not fit its use. */
  'bad_certificate',
  /** A proof does not show what it claims. */
  'bad_proof',
  /** A charter is ill-formed, lacks signatures, or does not follow the present epoch. */
  'bad_charter',
  /** A snapshot is incomplete, damaged, or not of the expected chain. */
  'bad_snapshot',
  // who sent it
  /** The party is no member of this network, or the network lacks the member that is needed. */
  'not_admitted',
  /** The signer's role does not allow this request or record. */
  'wrong_role',
  /** The ledger knows no member with the signer's certificate. */
  'unknown_signer',
  /** The caller has too many requests under way. Repeat this one later. */
  'rate_limited',
  /** The member has used up what it may add to the ledger in a day. */
  'budget_spent',
  // accounts and payments
  /** The party has no account at this bank. */
  'no_account',
  /** The name belongs to another key. */
  'name_taken',
  /** The account or the tab holds too little money. */
  'insufficient_funds',
  /** The wallet has too few free tokens. */
  'insufficient_tokens',
  /** One party no longer deals with the other, because it has lost its trust or its key was revoked or replaced. */
  'blocked',
  /** The request cannot be accepted yet, for example because it is dated ahead of the receiver's clock. */
  'too_early',
  /** The request contradicts what is stored, such as an earlier request with the same id. */
  'conflict',
  /** The wallet's tokens do not add up to exactly the price. From `mupib key`: the file is already as requested. */
  'no_change',
  /** The sale cannot be refunded, or not by this amount. The field `reason` says why. */
  'not_refundable',
  /** The bank has frozen the account. */
  'account_frozen',
  /** The bank has closed the account. */
  'account_closed',
  /** The account cannot be closed, because money is left in it. */
  'not_empty',
  /** The till or the validator does not have the event after which the caller wants to continue. */
  'unknown_cursor',
  /** An earlier run of the same command may have moved money, and its outcome is not known yet. */
  'unfinished',
  // paid HTTP calls
  /** The call needs a payment, or the seller does not take the one that came with it. */
  'payment_required',
  /** The auditor has not decided the payment yet. Repeat the call with the same payment. */
  'payment_pending',
  /** The payment was declined. The field `reason` says why. */
  'payment_declined',
  /** The seller asks for more than the buyer's highest price. */
  'price_too_high',
  /** The call would exceed the buyer's budget, or the limit on the deposits of all its tabs. */
  'over_budget',
  /** The call is paid, but the seller no longer has its response. */
  'response_gone',
  /** The payment does not fit into the headers that the seller or its proxy accepts. */
  'header_too_large',
  /** Servers could read the path in different ways, so the paywall cannot tell its price. */
  'ambiguous_path',
  /** Only a tab can pay this price. */
  'tab_required',
  /** The path has a price only for another HTTP method. */
  'method_not_allowed',
  // what the ledger answers (certified refusals)
  /** Another record already has this number in the signer's sequence. */
  'number_used',
  /** The record does not name the last record of its sequence, or follows one that was refused. */
  'previous_mismatch',
  /** The certificate has expired or was revoked, or its member was removed. */
  'certificate_dead',
  /** A token or a payment belongs to another holder. */
  'holder_mismatch',
  /** The auditor's terms of trust are invalid. They must stand in a user's first token block, and in no other. */
  'trust_terms',
  /** A channel's terms are invalid or not acceptable. */
  'channel_terms',
  /** A deadline has passed, such as the one for opening a channel or for a claim to it. */
  'too_late',
  /** The channel is settled, and takes no further claim. */
  'already_settled',
  /** The vendor claims fewer payments than the channel's client has conceded. */
  'claim_low',
  /** The dates of a publication or a certificate are not allowed at the block's time. */
  'times',
  /** The bank may not issue tokens of this value. */
  'token_value',
  /** The ledger already has what the record would add, such as a channel's opening. */
  'already_known',
  /** What the request names does not exist. */
  'not_found',
  /** A count exceeds its limit, such as the tokens of a payment or the certificates of a member. */
  'too_many',
  /** The ledger or the auditor has not decided yet. Ask again later. */
  'undecided',
  /** The validator has deleted this part of the history. Ask an archive. */
  'pruned',
  // the local store
  /** The store is damaged. */
  'store_corrupt',
  /** The store belongs to another network. */
  'store_foreign',
  /** A later release has written the store, in a format that this release does not know. */
  'store_newer',
  /** Another process has the store open. */
  'store_locked',
  /** There is no store where one is expected. */
  'store_missing',
  /** The disk or PostgreSQL has failed to write. */
  'store_write_failed',
  /** The disk has no space or no inodes left. */
  'disk_full',
  /** A validator may not vote until its operator lets it rejoin. */
  'needs_rejoin',
  /** The store is an old copy: it lacks something that its party has done. It needs a recovery. */
  'store_behind',
  /** This node has computed another outcome for a block than the one that a quorum has certified. */
  'outcome_differs',
  /** This program, or one that it talks to, is of a release that is too old. */
  'upgrade_needed',
  /** This process is not the primary of its store in PostgreSQL. */
  'not_owner',
  // the local machine
  /** Another program listens on the port. */
  'port_taken',
  /** The process may open no more files. */
  'too_many_files',
  /** Access is denied, or a file with a secret can be read by others. */
  'permission',
  /** The other party cannot be reached, or the connection broke. */
  'unreachable',
  /** No answer came in time. */
  'timeout',
  /** The work was interrupted, because a program or a connection was shut down. */
  'stopped',
  /** The service runs already, or another command is doing the same work. */
  'already_running',
  // the command line and its files
  /** The command line is wrong. */
  'usage',
  /** The genesis file is missing or invalid. */
  'bad_genesis',
  /** A config is missing or invalid. */
  'bad_config',
  /** A file or a value that was passed in is missing or invalid. */
  'bad_input',
  /** The passphrase is not acceptable, or does not open the file. */
  'bad_passphrase',
  /** The request was refused for a reason that has no code of its own, or whose code this release does not know. */
  'refused',
  /** mupib has a bug. Please report it, with the output of the command under `MUPIB_DEBUG=1`. */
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
