// What a wallet stores about its HTTP calls, so that a repeated request gets the payment of the first.
// U11 An idempotency key has one payment. It gets another only if the auditor has rejected the first, or if the server
//    says that it will never present the first and the auditor has not seen it. A request without a key gets the payment
//    of an equal one whose caller has just given up or died, unless that payment is not charged or the seller says that
//    its response is gone.
//    Once an attempt's outcome is unknown, the wallet reports a failure as free only on these same conditions.

import type { Digest } from '../../../../proto/crypto/hash.ts'
import { codec, column, packed, table } from '../../../party/table.ts'
import type { Database, WriteOp } from '../../../platform/storage/database.ts'
import type { KeyRange } from '../../../platform/storage/keys.ts'

/** The call that an idempotency key stands for (U11). */
export interface KeyedCall {
  /** Digest of the call's method, URL and body. */
  readonly request: string
  /** The number of its newest payment in the journal. */
  readonly entry: number
  /** Only the server's origin, because a URL may hold a secret. A browser's wallet keeps the page's URL, to link to it. */
  readonly url: string
  /** Where the payment was sent, if a redirect has led away from the request's URL. It is encrypted (redirect-target.ts). */
  readonly sealedTarget?: string
  /** The header with the payment, as it was sent. */
  readonly header: string
  /** Only a request with this `RepeatableRequest.fingerprint` may repeat the call. Without one, the next request may. */
  readonly fingerprint?: Digest | undefined
}

/** A call without an idempotency key whose caller has no response yet (U11). */
export interface UnansweredCall {
  readonly call: KeyedCall
  /** See `RepeatableRequest.fingerprint`. */
  readonly fingerprint: Digest
  /** Until when an equal request gets its payment, in milliseconds since 1970. */
  readonly endsAt: number
}

export const callTables = {
  /** Digest of an idempotency key → its call. */
  keyedCalls: table(0x6a, [column.hex(32)], packed(codec.json<KeyedCall>())),
  /** The number of a payment → its call, until the caller has the response. */
  unansweredCalls: table(0x6b, [column.number], codec.json<UnansweredCall>()),
}

/** The rows of idempotency keys, which a wallet keeps for good. */
export const keyedCallsRange: KeyRange = callTables.keyedCalls.range()

export class StoredCalls {
  readonly #database: Database

  constructor(database: Database) {
    this.#database = database
  }

  putKeyedCall(key: Digest, call: KeyedCall): WriteOp {
    return callTables.keyedCalls.put([key], call)
  }

  /** Lets a browser read a key's call with `keyedCall`. */
  async loadKeyedCall(key: Digest): Promise<void> {
    await this.#database.load?.(callTables.keyedCalls.range({ under: [key] }))
  }

  keyedCall(key: Digest): KeyedCall | undefined {
    return callTables.keyedCalls.get(this.#database, [key])
  }

  putUnansweredCall(unanswered: UnansweredCall): WriteOp {
    return callTables.unansweredCalls.put([unanswered.call.entry], unanswered)
  }

  async unansweredCalls(): Promise<UnansweredCall[]> {
    return (await callTables.unansweredCalls.list(this.#database)).map(({ value }) => value)
  }

  deleteUnansweredCall(entry: number): WriteOp {
    return callTables.unansweredCalls.delete([entry])
  }

  /** Never rejects. If the row stays, an equal request may get this call's response once more. */
  dropUnansweredCall(entry: number): Promise<void> {
    return this.#database.write([this.deleteUnansweredCall(entry)]).catch(() => {})
  }
}
