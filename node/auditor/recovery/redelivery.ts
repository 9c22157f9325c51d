// A bank that is restored from a copy of its store lacks the orders that it confirmed after the copy was made. So after
// each start of a bank, the auditor reopens the orders that it confirmed after the last entry in its books. After a
// revocation of one of the bank's keys, the auditor reopens all orders. Orders are idempotent, so this is safe.
//
// The orders may be too many for memory. The auditor stores the span of time that remains, and reopens more whenever a
// reply makes room.
//
// The span begins five minutes before the bank's last entry, because clocks may differ by so much. A lying bank could
// demand the whole history, so at most 100,000 repeated orders are open at once. Redemptions may exceed that by 20,000,
// because they bring the money that refused transfers lack.
//
// Limit: A bank can keep its auditor busy by reporting lost stores, and a member can keep a till busy with old news of
// channels. Other work goes on in between.
//
// After a bank's recovery, or the revocation of its key, an auditor resends its old orders in portions of about
// 100,000, and new orders wait behind up to 110,000 of them. An order that the bank refuses, or that is frozen, keeps
// its place in the portion until it is resolved. If the auditor restarts meanwhile, it no longer counts the open
// orders, and adds another portion to them.

import { setTimeout as pause } from 'node:timers/promises'
import { MupibError } from '../../../proto/errors.ts'
import { FieldReader } from '../../../proto/field-reader.ts'
import { bankRequests } from '../../party/requests/bank.ts'
import { type CallerIdentity, type Peer, signedCall } from '../../platform/http/client.ts'
import type { HttpCall } from '../../platform/http/request.ts'
import { countTextMax } from '../../platform/http/schemas.ts'
import { clockSkewMsMax } from '../../platform/http/signed-http.ts'
import { KeyedMutex } from '../../platform/runtime/mutex.ts'
import type { WriteOp } from '../../platform/storage/database.ts'
import type { AuditorContext } from '../context.ts'
import type { BankLink, Reply } from '../recovery-hooks.ts'
import type { Confirmed } from '../settlement/money-store.ts'
import type { OpenRedemption, TimeSpan } from '../settlement/money-tables.ts'
import type { OpenTransfer, Outbox } from '../settlement/outbox.ts'

/**
 * `page`: how many orders one write reopens. `open`: how many reopened orders may be open at a bank before the rest
 * waits. Each takes about 3 kB.
 */
export const repeatLimits = { page: 10_000, open: 100_000 }

/**
 * After reading its history with a bank, the auditor rests `factor` times as long, up to `msMost`, before it does so
 * again for that bank.
 */
const rest = { factor: 20, msMost: 120_000 } as const

const isTransfer = (order: Confirmed['order']): boolean => typeof order === 'string'

const fieldsOf = (reply: unknown): FieldReader => new FieldReader(reply, "the bank's reply", 'malformed')

/**
 * Opens confirmed orders again, in one write with the operations in `also`, and passes them to the outbox.
 * @param wereConfirmed false if the auditor had only presumed that the bank had paid them
 */
export async function reopenOrders(
  context: AuditorContext,
  outbox: Outbox,
  bank: string,
  orders: readonly Confirmed[],
  { also = [], wereConfirmed }: { readonly also?: readonly WriteOp[]; readonly wereConfirmed: boolean },
): Promise<void> {
  const { money, log } = context
  const transfers: OpenTransfer[] = []
  const redemptions: (readonly [number, OpenRedemption])[] = []
  const reopening = orders.flatMap(({ order, forget }) => {
    const isTransfer = typeof order === 'string'
    const number = outbox.next(isTransfer ? 'transfer' : 'redemption')
    if (isTransfer) transfers.push([number, money.settlement(order)!])
    else redemptions.push([number, order])
    return [
      forget,
      isTransfer ? money.putOpenTransfer(number, order, wereConfirmed) : money.putOpenRedemption(number, order),
    ]
  })
  await context.write([{ operations: [...also, ...reopening] }])
  if (orders.length === 0) return
  log({ kind: 'orders_repeated', bank, transfers: transfers.length, redemptions: redemptions.length })
  outbox.addRepeats(transfers, redemptions)
}

export class Redelivery implements BankLink {
  readonly #context: AuditorContext
  readonly #caller: CallerIdentity
  readonly #outbox: Outbox
  /**
   * One reply of a bank is handled at a time. Otherwise the auditor could notice a restart between a reply and its
   * write, and fail to redeliver the orders in that reply.
   */
  readonly #replies = new KeyedMutex<string>()
  /** When each bank's history may be read again, by the monotonic clock. */
  readonly #restsUntil = new Map<string, number>()

  constructor(context: AuditorContext, outbox: Outbox) {
    this.#context = context
    this.#caller = outbox.caller
    this.#outbox = outbox
  }

  async order<Result>(peer: Peer, call: HttpCall): Promise<Reply<Result>> {
    const expected = this.#context.money.bankStart(peer.name) ?? 0
    // Count revocations before sending. A thief's reply may be handled only after the revocation, and must not pass for
    // the first reply since then.
    const revoked = this.#context.home.members.revokedCount(peer.name)
    const fields = fieldsOf(await signedCall(this.#caller, peer, ...call))
    // Refuse a start at 0. It would not be stored, and the outbox does not contact a bank without a stored start after
    // a revocation.
    const startedAt = fields.integer('startedAt', 1, countTextMax)
    const results = fields.array('results', Number.MAX_SAFE_INTEGER)
    if (results.includes(null)) fields.fail('results', 'a list of objects')
    const balance = String(fields.raw('balance'))
    if (/^[0-9]{1,19}$/.test(balance)) this.#context.balances.set(peer.name, BigInt(balance))
    return { startedAt, expected, revoked, results: results as readonly Result[] }
  }

  /**
   * The time is never inside the span that is being redelivered, even if the clock was set back. Otherwise an order
   * would be redelivered again and again.
   */
  confirmedAt(bank: string): number {
    return Math.max(Date.now(), this.#context.money.unrepeated(bank)?.before ?? 0)
  }

  confirm(
    peer: Peer,
    { startedAt, expected, revoked }: Reply<unknown>,
    operations: readonly WriteOp[],
    end = (): void => {},
  ): Promise<void> {
    return this.#replies.run(peer.name, async () => {
      const known = this.#context.money.bankStart(peer.name) ?? 0
      // Compare for equality only. Clocks may jump, so the times do not tell which of two starts came later.
      if (known !== startedAt && known !== expected)
        throw new MupibError('unreachable', `${peer.name} has started again since it was asked`)
      // Any confirmation from before a revocation may have been signed by a thief of the bank's key.
      const isRobbed = revoked > this.#context.money.bankRevocations(peer.name)
      if (known !== startedAt || isRobbed) await this.#noteLoss(peer, known, startedAt, isRobbed ? revoked : undefined)
      await this.#context.write([{ operations }])
      end()
      await this.#repeatMore(peer.name)
      await this.#repeatRedemptions(peer.name)
    })
  }

  markOf(bank: string): string {
    const { money } = this.#context
    return `${money.bankStart(bank)} ${money.bankRevocations(bank)}`
  }

  /**
   * Stores a confirmation, unless the bank may have lost orders since `mark`. The redelivery for that loss has begun
   * already, and would miss this order. Returns whether it stored it.
   */
  confirmUnlessLost(bank: string, mark: string, operations: readonly WriteOp[]): Promise<boolean> {
    return this.#replies.run(bank, async () => {
      if (this.markOf(bank) !== mark) return false
      await this.#context.write([{ operations }])
      return true
    })
  }

  /**
   * Begins to redeliver what a bank may have lost at its starts since the `known` one. If `revoked`, the number of its
   * revoked certificates, is given, redelivers everything. A dishonest bank can report a start in every reply, so the
   * auditor rests between two redeliveries.
   */
  async #noteLoss(peer: Peer, known: number, startedAt: number, revoked?: number): Promise<void> {
    const { money } = this.#context
    const bank = peer.name
    const starts = revoked
      ? undefined
      : fieldsOf(await signedCall(this.#caller, peer, ...bankRequests.starts({ after: known })))
    // Allow for clock skew. The bank would have refused the request if the two clocks had differed by more.
    const lostFrom = Math.max(0, (starts?.integer('booksUpTo', 0, countTextMax) ?? 0) - clockSkewMsMax)
    const restMs = (this.#restsUntil.get(bank) ?? 0) - performance.now()
    if (restMs > 0) await pause(restMs, undefined, { signal: this.#caller.signal })
    const begun = performance.now()
    const noted = [money.putBankStart(bank, startedAt), ...(revoked ? [money.putBankRevocations(bank, revoked)] : [])]
    const from = Math.min(lostFrom, money.unrepeated(bank)?.from ?? lostFrom)
    if ((await this.#repeatPage(bank, { from }, noted)) === 0) return
    await this.#repeatMore(bank)
    this.#addRest(bank, begun)
  }

  /**
   * Extends the rest before a bank's next redelivery, in proportion to the work since `begun` (by the monotonic clock).
   */
  #addRest(bank: string, begun: number): void {
    const now = performance.now()
    const from = Math.max(now, this.#restsUntil.get(bank) ?? 0)
    this.#restsUntil.set(bank, Math.min(from + rest.factor * (now - begun), now + rest.msMost))
  }

  /** Counts only redelivered orders. Otherwise a vendor could fill the room by having no account on purpose. */
  #hasRoom(bank: string): boolean {
    const { transfers, redemptions } = this.#outbox.repeatsAt(bank)
    return transfers + redemptions < repeatLimits.open
  }

  async #repeatMore(bank: string): Promise<void> {
    const { money } = this.#context
    for (let span = money.unrepeated(bank); span && this.#hasRoom(bank); span = money.unrepeated(bank)) {
      this.#caller.signal?.throwIfAborted()
      await this.#repeatPage(bank, span)
    }
  }

  /**
   * Reopens a page of redemptions even if transfers fill the room, because those transfers may be waiting for the
   * money. Tills bring their newest transfers to the bank themselves, and that can empty the auditor's account.
   */
  async #repeatRedemptions(bank: string): Promise<void> {
    const { money } = this.#context
    const { page } = repeatLimits
    const span = money.unrepeated(bank)
    if (!span?.before || span.redemptionsFrom === span.before || this.#outbox.repeatsAt(bank).redemptions >= page)
      return
    const left = { ...span, from: Math.max(span.from, span.redemptionsFrom ?? 0) }
    const begun = performance.now()
    const orders = await money.confirmedIn(bank, left, { limit: page + 1, skips: isTransfer }, this.#caller.signal)
    this.#addRest(bank, begun)
    const noted = money.putUnrepeated(bank, { ...span, redemptionsFrom: orders[page]?.time ?? span.before })
    await this.#reopen(bank, orders.slice(0, page), [noted])
  }

  /** Opens the oldest orders of a span again, if there is room, and stores what is left of it. Returns how many it has read. */
  async #repeatPage(bank: string, span: TimeSpan, operations: readonly WriteOp[] = []): Promise<number> {
    const { money } = this.#context
    const count = this.#hasRoom(bank) ? repeatLimits.page : 0
    const orders = await money.confirmedIn(bank, span, { limit: count + 1 })
    const next = orders[count]
    const left = next && { ...span, from: next.time, before: span.before ?? (await this.#endOf(bank, span)) }
    await this.#reopen(bank, orders.slice(0, count), [...operations, money.putUnrepeated(bank, left)])
    return orders.length
  }

  #reopen(bank: string, orders: readonly Confirmed[], also: readonly WriteOp[]): Promise<void> {
    const reopened = reopenOrders(this.#context, this.#outbox, bank, orders, { also, wereConfirmed: true })
    // This write may be the one that makes the bank known to the outbox, and its key may have been revoked meanwhile.
    return reopened.then(() => this.#outbox.noteMembers())
  }

  async #endOf(bank: string, span: TimeSpan): Promise<number> {
    const [newest] = await this.#context.money.confirmedIn(bank, span, { limit: 1, reverse: true })
    return newest!.time + 1
  }
}
