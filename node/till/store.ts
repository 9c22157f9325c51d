// A vendor's stored sales, which are also its evidence: the payment signed by the holder, the presentation, the
// authorization, the receipt.

import { toHex } from '../../proto/bytes.ts'
import type { Digest } from '../../proto/crypto/hash.ts'
import { signatureBytes } from '../../proto/crypto/keys.ts'
import { statementFromJson, statementToText } from '../../proto/payment/authorization.ts'
import { type UserPayment, userPaymentFromJson, userPaymentToJson } from '../../proto/payment/payment.ts'
import {
  type Authorization,
  decodeStatement,
  type Presentation,
  type Receipt,
  type SignedStatement,
  statementToJson,
  type Transfer,
} from '../../proto/statements.ts'
import { clockSkewMsMax } from '../common/http/signed-http.ts'
import { decodeJson, drop, encodeJson, listRows, put } from '../common/party/rows.ts'
import { actorKey, actorPrefixes, actorRange, numberOfKey } from '../common/party/store-keys.ts'
import { type Database, readInPages, type WriteOp } from '../common/storage/database.ts'
import { isOpen, type SaleState } from './rules.ts'

/** A sale's status. */
export interface SaleStatus {
  readonly state: SaleState
  /** The auditor's last authorization. */
  readonly authorization: SignedStatement<Authorization> | undefined
  /** The auditor's order to the bank to pay for it, if it gave one. */
  readonly transfer: SignedStatement<Transfer> | undefined
  readonly receipt: SignedStatement<Receipt> | undefined
  /** Why it is refused, or why there is no authorization yet. */
  readonly reason: string
}

export interface Sale extends SaleStatus {
  readonly digest: Digest
  /** Order in which sales were accepted, from 1. */
  readonly number: number
  /** Milliseconds since 1970. */
  readonly takenAt: number
  readonly given: UserPayment
  readonly presentation: SignedStatement<Presentation>
}

const statusToJson = ({ state, authorization, transfer, receipt, reason }: SaleStatus): Record<string, unknown> => ({
  state,
  reason,
  ...(authorization ? { authorization: statementToJson(authorization) } : {}),
  ...(transfer ? { transfer: statementToJson(transfer) } : {}),
  ...(receipt ? { receipt: statementToJson(receipt) } : {}),
})

const statusOf = (row: Record<string, unknown>): SaleStatus => ({
  state: row.state as SaleState,
  reason: String(row.reason),
  authorization: row.authorization === undefined ? undefined : statementFromJson('authorization', row.authorization),
  transfer: row.transfer === undefined ? undefined : statementFromJson('transfer', row.transfer),
  receipt: row.receipt === undefined ? undefined : statementFromJson('receipt', row.receipt),
})

/** When a bank was brought transfers or an auditor sales, and since when those sales were made. In milliseconds since 1970. */
export interface Brought {
  readonly at: number
  readonly since: number
  /** How many of its certificates were revoked before. */
  readonly revoked?: number
}

const newestKey = (auditor: string): Uint8Array => actorKey(actorPrefixes.newestAuthorization, Buffer.from(auditor))

export class VendorStore {
  readonly #database: Database
  readonly #network: Digest
  /** By auditor. Includes what is still being written, which an older one must not overwrite. */
  readonly #newest = new Map<string, SignedStatement<Authorization>>()

  constructor(database: Database, network: Digest) {
    this.#database = database
    this.#network = network
  }

  close(): Promise<void> {
    return this.#database.close()
  }

  /** Stores a new sale. */
  async putSale(sale: Sale): Promise<void> {
    const { digest, number, takenAt, given, presentation } = sale
    const content = { number, takenAt, given: userPaymentToJson(given), presentation: statementToJson(presentation) }
    await this.#write([
      put(actorKey(actorPrefixes.sale, digest), encodeJson(content)),
      put(actorKey(actorPrefixes.saleByNumber, number), encodeJson({ digest })),
      ...this.#status(digest, sale),
    ])
  }

  /** Stores a sale's status: authorization and receipt in one write. */
  putStatus(sale: Sale): Promise<void> {
    return this.#write([...this.#status(sale.digest, sale), ...this.#ifNewest(sale)])
  }

  /** Goes by the auditor's dates, so that an old copy whose clock is behind cannot displace the proof of its loss. */
  #ifNewest({ authorization, given }: Sale): WriteOp[] {
    if (!authorization) return []
    const { auditor } = given.payment
    const keptAt = this.#newestOf(auditor)?.statement.time ?? 0
    // one from the far future proves nothing to its auditor, and would never be replaced
    if (keptAt > authorization.statement.time && keptAt <= Date.now() + clockSkewMsMax) return []
    this.#newest.set(auditor, authorization)
    return [put(newestKey(auditor), Buffer.concat([authorization.signature, authorization.content]))]
  }

  #newestOf(auditor: string): SignedStatement<Authorization> | undefined {
    const row = this.#newest.has(auditor) ? undefined : this.#database.get(newestKey(auditor))
    if (row) {
      const kept = decodeStatement('authorization', row.subarray(signatureBytes), row.subarray(0, signatureBytes))
      this.#newest.set(auditor, kept)
    }
    return this.#newest.get(auditor)
  }

  /** Returns an auditor's newest authorization, as text. */
  newestOf(auditor: string): string | undefined {
    const newest = this.#newestOf(auditor)
    return newest && statementToText(newest)
  }

  #status(digest: Digest, status: SaleStatus): WriteOp[] {
    const open = actorKey(actorPrefixes.openSale, digest)
    return [
      put(actorKey(actorPrefixes.saleStatus, digest), encodeJson(statusToJson(status))),
      isOpen(status.state) ? put(open) : drop(open),
    ]
  }

  #write(operations: readonly WriteOp[]): Promise<void> {
    return this.#database.write(operations, { sync: true })
  }

  sale(digest: Digest): Sale | undefined {
    const row = this.#database.get(actorKey(actorPrefixes.sale, digest))
    const status = this.#database.get(actorKey(actorPrefixes.saleStatus, digest))
    if (!row || !status) return undefined
    const { number, takenAt, given, presentation } = decodeJson(row)
    return {
      digest,
      number: Number(number),
      takenAt: Number(takenAt),
      given: userPaymentFromJson(given, this.#network, 'sale', 'store_corrupt'),
      presentation: statementFromJson('presentation', presentation),
      ...statusOf(decodeJson(status)),
    }
  }

  openSales(): Promise<Digest[]> {
    return listRows(this.#database, actorRange(actorPrefixes.openSale), key => toHex(key.subarray(1)))
  }

  /** Yields the sales newest first, except for those with the given numbers, and from `before` on. */
  async *sales(except?: ReadonlySet<number>, before = Number.MAX_SAFE_INTEGER): AsyncGenerator<Sale> {
    const range = { gte: actorKey(actorPrefixes.saleByNumber), lt: actorKey(actorPrefixes.saleByNumber, before) }
    for await (const [key, row] of readInPages(this.#database, { ...range, reverse: true }))
      if (!except?.has(numberOfKey(key))) yield this.sale(String(decodeJson(row).digest))!
  }

  /** Returns at most `limit` sales with numbers below `before`, newest first. */
  async newest(limit: number, before?: number): Promise<Sale[]> {
    const sales: Sale[] = []
    for await (const sale of this.sales(undefined, before)) if (sales.push(sale) === limit) break
    return sales
  }

  /** Returns whether an auditor has ever ordered a transfer to this vendor at a bank. */
  wasPaidAt(bank: string): boolean {
    return this.#database.has(actorKey(actorPrefixes.paidAt, Buffer.from(bank)))
  }

  putPaidAt(bank: string): Promise<void> {
    return this.#write([put(actorKey(actorPrefixes.paidAt, Buffer.from(bank)))])
  }

  /**
   * Returns when an auditor or a bank lost its store, if it got back from here what auditors had signed; 0 otherwise.
   * In milliseconds since 1970.
   */
  lossOf(name: string): number {
    const row = this.#database.get(actorKey(actorPrefixes.loss, Buffer.from(name)))
    return row ? Number(decodeJson(row).recoveredAt) : 0
  }

  /** Returns what a bank or an auditor was brought last. */
  broughtTo(name: string): Brought | undefined {
    const row = this.#database.get(actorKey(actorPrefixes.loss, Buffer.from(name)))
    return row && (decodeJson(row).brought as Brought | undefined)
  }

  putLoss(name: string, recoveredAt: number, brought?: Brought): Promise<void> {
    const key = actorKey(actorPrefixes.loss, Buffer.from(name))
    return this.#write([put(key, encodeJson({ recoveredAt, brought }))])
  }

  async lastNumber(): Promise<number> {
    for await (const [key] of this.#database.iterate({
      ...actorRange(actorPrefixes.saleByNumber),
      reverse: true,
      limit: 1,
    }))
      return numberOfKey(key)
    return 0
  }
}
