// What an auditor noticed that may prove misconduct, stored as received, with statements and payments. accusations.ts
// decides whether it proves anything.
//
// Limit: An auditor lists only about a megabyte of evidence about each party.

import { toBase64 } from '../../../proto/bytes.ts'
import { type Digest, sha256Hex } from '../../../proto/crypto/hash.ts'
import { toJson } from '../../../proto/formatting.ts'
import { userPaymentToJson } from '../../../proto/payment/payment.ts'
import { type SignedStatement, statementToJson } from '../../../proto/statements.ts'
import { isoTime } from '../../../proto/time.ts'
import type { TransactionVerdict } from '../../../proto/verdict.ts'
import { codec, column, table } from '../../party/table.ts'
import { readInPages } from '../../platform/storage/database.ts'
import type { StoredPayment } from '../authorization/payment-store.ts'
import type { AuditorContext, Change } from '../context.ts'

export type FindingKind =
  /** One payment, presented in two different ways by its vendor. */
  | 'double_selling'
  /** A payment presented by a vendor that it does not name. */
  | 'stolen_payload'
  /** A payment presented here that names another auditor. */
  | 'wrong_auditor'
  /** A vendor presented a payment that its holder did not sign. */
  | 'forged_holder_signature'
  /**
   * The ledger certified that tokens of a payment are invalid, or were used before without their holder's signature.
   */
  | 'invalid_tokens'

export interface Finding {
  readonly kind: FindingKind
  readonly payload: Digest
  readonly [field: string]: unknown
}

/** SHA-256 of the finding as JSON → the finding, and when it was made. */
const findings = table(0x2f, [column.hex(32)], codec.json<{ readonly time: string; readonly finding: Finding }>())

/**
 * The most findings of one kind that are stored about one party. With a single limit for all kinds, findings that prove
 * nothing could crowd out those that do.
 */
const perPartyMax = 1_000
/** A finding counts once toward that limit for every so many characters, because each listing reads all findings. */
const usualLength = 8 * 1024

/** Returns a stored payment as it was presented, to show it to others. */
export const presentedMaterial = (stored: StoredPayment): Record<string, unknown> => ({
  ...userPaymentToJson(stored),
  presentation: statementToJson(stored.presentation),
  vendorCertificate: toBase64(stored.vendorCertificate),
  takenAt: isoTime(stored.takenAt),
})

export class Findings {
  readonly #context: AuditorContext
  readonly #counts = new Map<string, number>()

  constructor(context: AuditorContext) {
    this.#context = context
  }

  /** Records a finding about what a vendor presented. `other` is its earlier presentation, if there was one. */
  presented(
    kind: Exclude<FindingKind, 'invalid_tokens'>,
    payload: Digest,
    vendor: string,
    stored: StoredPayment,
    other?: SignedStatement,
  ): Change {
    const more = other ? { other: statementToJson(other) } : {}
    return this.#record(`vendor ${vendor} ${kind}`, {
      kind,
      payload,
      vendor,
      presented: presentedMaterial(stored),
      ...more,
    })
  }

  /** Records findings about payments of a decided block whose tokens are not all simply valid. */
  inVerdicts(user: string, block: number, transactions: readonly TransactionVerdict[]): Change {
    const found = transactions.flatMap(({ payload, index, tokens }) => {
      const faults = tokens.filter(({ reason }) => reason !== 'valid').map(({ reason }) => reason)
      if (faults.length === 0) return []
      const finding = { kind: 'invalid_tokens', payload, user, block, transaction: index, faults } as const
      return this.#record(`user ${user}`, finding).operations
    })
    return { operations: found }
  }

  #record(party: string, finding: Finding): Change {
    const count = this.#counts.get(party) ?? 0
    if (count >= perPartyMax) return { operations: [] }
    const content = toJson(finding)
    this.#counts.set(party, count + Math.ceil(content.length / usualLength))
    this.#context.log({ kind: 'finding', finding: finding.kind, payload: finding.payload, faults: finding.faults })
    return { operations: [findings.put([sha256Hex(Buffer.from(content))], { time: isoTime(Date.now()), finding })] }
  }

  /** Yields everything stored, in no particular order, with its id. */
  async *all(): AsyncGenerator<{ readonly id: Digest; readonly finding: Finding }> {
    for await (const row of readInPages(this.#context.store.database, findings.range())) {
      const { key, value } = findings.decodeRow(...row)
      yield { id: key[0], finding: value.finding }
    }
  }
}
