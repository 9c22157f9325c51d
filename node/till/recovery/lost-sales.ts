// Replays a till's closed sales to an auditor that may have a different record of them, because it has lost its store,
// or because a thief of its key has answered in its place (VS8).
//
// A thief of an auditor's key can pass a sale on to the auditor, and tell the till that it was declined. So after each
// revocation or lost store, the till goes once through the sales that it has refused. It marks those that the auditor
// approved as `owed`, and keeps the approval and the transfer. It can safely do no more by itself. Presenting again
// could queue tokens that the user has spent since. It cannot deliver, because it has signed a refusal and the wallet
// has closed the payment. The vendor can give the money back with `vendor refund`, provided that the bank has redeemed
// the tokens for this payment (BR2).
//
// Limit: No command notes that a vendor has made an owed sale good, so `auditor books --reconcile` goes on showing the
// sale as a difference.
//
// Limit: A thief of an auditor's key can tell a till that a sale was declined, although the auditor approved it. The
// user then spends the tokens again, is charged, and can be blocked until an auditor pardons it. After the revocation the till marks the
// sale as `owed`, but only the vendor can make it good. The till finds nothing if the auditor has lost the payment, or
// knows it only from a thief's block.
//
// Limit: A thief of an auditor's key can approve a sale that the auditor has declined. The vendor stays unpaid, and
// only its till logs this (`approval_doubted`).
//
// Limit: A vendor whose key is revoked cannot present its sales to a recovering auditor until it has a new key.
import { toHex } from '../../../proto/bytes.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError, transientCodes } from '../../../proto/errors.ts'
import { statementFromJson } from '../../../proto/payment/authorization.ts'
import type { PartyHome } from '../../party/party-home.ts'
import { toMupibError } from '../../platform/runtime/errors.ts'
import { type Auditors, readAuditorReply } from '../auditors.ts'
import { isOpen } from '../rules.ts'
import type { Replay, Sale, VendorStore } from '../store.ts'

/** Sales that are replayed concurrently. */
const replayedAtOnce = 32

interface Differences {
  /** The auditor rejects a sale that the till has delivered. That happens if only a retired key had approved it. */
  doubted(sale: Sale, reason: string): void
  /** A refused sale has become owed, or the other way round. */
  revised(before: Sale, sale: Sale): Promise<void>
}

const undecided = ({ digest }: Sale): MupibError =>
  new MupibError('undecided', `the auditor has no last word on payment ${digest} yet`)

export class LostSales {
  readonly #home: PartyHome
  readonly #store: VendorStore
  readonly #auditors: Auditors
  readonly #found: Differences
  /**
   * By auditor: an unfinished pass through the sales, with the numbers of those that are done. `mark` changes with
   * every loss and revocation, and the pass then starts over.
   */
  readonly #passes = new Map<string, { readonly mark: string; readonly done: Set<number> }>()

  constructor(home: PartyHome, store: VendorStore, auditors: Auditors, found: Differences) {
    this.#home = home
    this.#store = store
    this.#auditors = auditors
    this.#found = found
  }

  /**
   * Presents delivered sales again, and asks about refused ones. Throws at once if the auditor does not answer. If
   * single sales got an error or no final answer, throws after the last sale. The next call continues with the rest.
   * @param recoveredAt when the auditor last lost its store, in milliseconds since 1970
   * @param revoked how many of its certificates are revoked
   */
  async replay(auditor: string, recoveredAt: number, revoked: number): Promise<Replay> {
    const mark = `${recoveredAt} ${revoked}`
    if (this.#passes.get(auditor)?.mark !== mark) this.#passes.set(auditor, { mark, done: new Set() })
    const { done } = this.#passes.get(auditor)!
    const sales = this.#doubtful(auditor, recoveredAt, revoked > 0, done)
    let refusal: unknown
    // Users whom the auditor has rate-limited. The pass skips their other sales, and continues with everybody else's.
    const limited = new Set<string>()
    // The workers share one generator. If one throws, that closes the generator, and the others stop too.
    const replayEach = async (): Promise<void> => {
      for await (const sale of sales) {
        const user = toHex(sale.given.payment.holder)
        if (limited.has(user)) continue
        try {
          await (sale.state === 'delivered' ? this.#present(sale) : this.#askAbout(sale))
          done.add(sale.number)
        } catch (error) {
          const { code } = toMupibError(error)
          if (code === 'rate_limited') limited.add(user)
          else if (transientCodes.includes(code)) throw error
          refusal ??= error
        }
      }
    }
    for (const ended of await Promise.allSettled(Array.from({ length: replayedAtOnce }, replayEach)))
      if (ended.status === 'rejected') throw ended.reason
    if (refusal) throw refusal
    this.#passes.delete(auditor)
    return { at: Date.now(), since: 0, revoked }
  }

  /**
   * Yields the sales that the auditor may have lost, or that a thief may have answered. Delivered ones come first,
   * newest first. They are urgent, because their tokens may be in no block yet, and the auditor waits for such sales
   * only for a limited time.
   */
  async *#doubtful(auditor: string, recoveredAt: number, hasRevokedKey: boolean, done: ReadonlySet<number>) {
    const undelivered: Digest[] = []
    for await (const sale of this.#store.sales(done)) {
      const { state, authorization, given } = sale
      if (given.payment.auditor !== auditor || isOpen(state)) continue
      // Dates do not help here: a thief can sign any date, and can end a sale with errors and no authorization (VS7).
      const last = authorization?.statement
      const mayBeForged = !last || last.answer === 'pending' ? hasRevokedKey : this.#home.members.isRevoked(last.signer)
      // The earlier of the two times counts, because the auditor's clock or the user's may have been ahead.
      const mayBeLost = last !== undefined && Math.min(last.time, given.payment.time) <= recoveredAt
      if (state === 'delivered' && (mayBeForged || mayBeLost)) yield sale
      else if (mayBeForged || (state === 'owed' && mayBeLost)) undelivered.push(sale.digest)
    }
    for (const digest of undelivered) yield this.#store.sale(digest)!
  }

  /**
   * Presents a delivered sale again. The till does not verify an approval, which changes nothing, because there may be
   * millions.
   */
  async #present(sale: Sale): Promise<void> {
    const reply = await this.#auditors.present(sale)
    if (statementFromJson('authorization', reply.authorization).statement.answer === 'approved') return
    const { answer, reason } = readAuditorReply(this.#home, sale, reply).authorization.statement
    if (answer === 'pending') throw undecided(sale)
    this.#found.doubted(sale, reason || answer)
  }

  /**
   * Asks about an undelivered sale. The till must not present it, because its user may have spent the tokens elsewhere
   * since.
   */
  async #askAbout(sale: Sale): Promise<void> {
    const known = await this.#lookUp(sale)
    if (!known) return
    const answer = known.authorization?.statement.answer
    if (answer === 'pending') throw undecided(sale)
    const state = answer === 'approved' ? 'owed' : 'refused'
    if (state !== sale.state) await this.#found.revised(sale, { ...sale, ...known, state })
  }

  /**
   * Returns the auditor's record of a sale; undefined if the auditor is unsure, as it is after the loss of its store.
   */
  async #lookUp(sale: Sale): Promise<Pick<Sale, 'authorization' | 'transfer'> | undefined> {
    const { auditor, details } = sale.given.payment
    try {
      return readAuditorReply(this.#home, sale, await this.#auditors.lookUp(auditor, sale.digest))
    } catch (error) {
      const { code, fields } = toMupibError(error)
      if (code !== 'not_found') throw error
      // Until the deadline, a thief that intercepted the presentation can still pass it on to the auditor.
      if (Number(fields.time ?? Date.now()) <= details.deadline) throw undecided(sale)
      return fields.time === undefined ? undefined : { authorization: undefined, transfer: undefined }
    }
  }
}
