// The library's types for the feed. `node blocks` prints the same blocks.
import type { MupibError } from './errors.ts'

/**
 * Options of `followBlocks`.
 * @example
 * followBlocks({ genesis: 'genesis.json', validators: [{ url: 'https://a.example.org', secret }], from: 100 })
 */
export interface FollowOptions {
  /** The path of the genesis file. */
  readonly genesis: string
  /** Their URLs. A `secret` is the content of that validator's `metrics.token`, and goes to no other. */
  readonly validators: readonly (string | { readonly url: string; readonly secret?: string })[]
  /** The height of the first block. Default 1. */
  readonly from?: number
  /** True waits for new blocks, also while no validator answers. Default false: ends after the newest block. */
  readonly follow?: boolean
  /** Ends the blocks, without an error. */
  readonly signal?: AbortSignal
  /** Hears when a validator begins to fail or to lie, or has been silent for 5 s. The others are asked in its place. */
  readonly onProblem?: (error: MupibError) => void
}

/**
 * A final block, checked against genesis.
 * @example
 * const tokens = block.records.flatMap(record => record.payments).flatMap(payment => payment.tokens)
 */
export interface FollowedBlock {
  readonly height: number
  readonly digest: string
  readonly parent: string
  /** ISO 8601. */
  readonly time: string
  /** How many charters came before it. */
  readonly epoch: number
  /** In the ledger's order. An auditor's batch is followed by the token blocks that it has had decided. */
  readonly records: readonly FollowedRecord[]
}

/**
 * What the ledger has decided about a record.
 * @example
 * const refused = block.records.filter(record => record.refusal)
 */
export interface FollowedRecord {
  /** Its digest. */
  readonly record: string
  /** Such as `publication`, `tokenBatch`, `tokenBlock` or `charter`. */
  readonly kind: string
  /** The fingerprint of the certificate that signed it. */
  readonly signer: string
  /** The signer's name, if genesis has that certificate. */
  readonly member?: string | undefined
  readonly number: number
  /** Why it was refused. A refused record changes nothing. */
  readonly refusal?: string | undefined
  /** The digest of the batch in which a token block came. */
  readonly batch?: string | undefined
  /** For a token block: its user's key, its place among that user's blocks, and γ before and after it. */
  readonly user?: { key: string; sequence: number; gammaBefore: number; gammaAfter: number }
  /** For a channel's record: the channel afterwards, with amounts in minor units. */
  readonly channel?: { channel: string; state: string; index: number; paid: string; returned: string }
  /** Those of a token block or a return. `payload` is the payment's digest. */
  readonly payments: readonly { payload: string; pending: boolean; tokens: readonly FollowedToken[] }[]
}

/**
 * The verdict on a token in a payment.
 * @example
 * const spentTwice = payment.tokens.filter(token => token.verdict === '10')
 */
export interface FollowedToken {
  /** Such as `bank-12-7`. If genesis lacks the bank's certificate, the start of `bank` stands for its name. */
  readonly serial: string
  /** The fingerprint of the bank's certificate. */
  readonly bank: string
  readonly publication: number
  readonly index: number
  /** 11 valid, 01 altered, 10 duplicate, 00 never published. */
  readonly verdict: '11' | '01' | '10' | '00'
  readonly reason: string
  /** `released`: it is valid, but may be spent again. */
  readonly use: 'consumed' | 'released' | 'none'
  /** Whether it counts against the user. */
  readonly charged: boolean
  /** For a duplicate: the payment that consumed it. */
  readonly firstUse?: { record: string; transaction: number; payload: string } | undefined
}
