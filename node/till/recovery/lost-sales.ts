// Goes through closed sales with an auditor that may see them differently: it has lost its store, or a thief of its key
// has answered in its place (VS8).
import { toHex } from '../../../proto/bytes.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import { statementFromJson } from '../../../proto/payment/authorization.ts'
import type { PartyHome } from '../../common/party/party-home.ts'
import { toMupibError } from '../../common/runtime/errors.ts'
import { passingCodes } from '../../common/runtime/parts.ts'
import { type Auditors, readRuled } from '../auditors.ts'
import { isOpen } from '../rules.ts'
import type { Brought, Sale, VendorStore } from '../store.ts'

/** Sales on their way back to an auditor that has lost them. */
const broughtAtOnce = 32

interface Differences {
  /** The auditor rejects a delivered sale, as it does if only a retired key has approved it. */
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
  /** By auditor: the numbers of the sales that are done in an unfinished pass. `mark` changes with every loss and revocation. */
  readonly #passes = new Map<string, { readonly mark: string; readonly done: Set<number> }>()

  constructor(home: PartyHome, store: VendorStore, auditors: Auditors, found: Differences) {
    this.#home = home
    this.#store = store
    this.#auditors = auditors
    this.#found = found
  }

  /**
   * Presents delivered sales again, and asks about refused ones. Throws if the auditor does not answer, and after the last
   * sale if any got an error or no last word. Another call goes on with what is left.
   * @param recoveredAt when the auditor last lost its store, in milliseconds since 1970
   * @param revoked how many of its certificates are revoked
   */
  async bring(auditor: string, recoveredAt: number, revoked: number): Promise<Brought> {
    const mark = `${recoveredAt} ${revoked}`
    if (this.#passes.get(auditor)?.mark !== mark) this.#passes.set(auditor, { mark, done: new Set() })
    const { done } = this.#passes.get(auditor)!
    const sales = this.#doubtful(auditor, recoveredAt, revoked > 0, done)
    let refusal: unknown
    // a user who has used up a quota of its own must not keep the sales of others out
    const limited = new Set<string>()
    // all take from the same sales, and one that throws ends them for the others too
    const bringEach = async (): Promise<void> => {
      for await (const sale of sales) {
        const user = toHex(sale.given.payment.holder)
        if (limited.has(user)) continue
        try {
          await (sale.state === 'delivered' ? this.#present(sale) : this.#askAbout(sale))
          done.add(sale.number)
        } catch (error) {
          const { code } = toMupibError(error)
          if (code === 'rate_limited') limited.add(user)
          else if (passingCodes.includes(code)) throw error
          refusal ??= error
        }
      }
    }
    for (const ended of await Promise.allSettled(Array.from({ length: broughtAtOnce }, bringEach)))
      if (ended.status === 'rejected') throw ended.reason
    if (refusal) throw refusal
    this.#passes.delete(auditor)
    return { at: Date.now(), since: 0, revoked }
  }

  /** Delivered sales come first, and of those the newest: their tokens may be in no block yet, and are given up in the end. */
  async *#doubtful(auditor: string, recoveredAt: number, isRobbed: boolean, done: ReadonlySet<number>) {
    const undelivered: Digest[] = []
    for await (const sale of this.#store.sales(done)) {
      const { state, authorization, given } = sale
      if (given.payment.auditor !== auditor || isOpen(state)) continue
      // a thief can use any date, and can also end a sale with errors alone (VS7)
      const last = authorization?.statement
      const mayBeForged = !last || last.answer === 'pending' ? isRobbed : this.#home.members.isRevoked(last.signer)
      // the clock of the lost store may have been ahead, or the user's
      const mayBeLost = last !== undefined && Math.min(last.time, given.payment.time) <= recoveredAt
      if (state === 'delivered' && (mayBeForged || mayBeLost)) yield sale
      else if (mayBeForged || (state === 'owed' && mayBeLost)) undelivered.push(sale.digest)
    }
    for (const digest of undelivered) yield this.#store.sale(digest)!
  }

  /** An approval is not verified: it changes nothing here, and there may be millions. */
  async #present(sale: Sale): Promise<void> {
    const told = await this.#auditors.present(sale)
    if (statementFromJson('authorization', told.authorization).statement.answer === 'approved') return
    const { answer, reason } = readRuled(this.#home, sale, told).authorization.statement
    if (answer === 'pending') throw undecided(sale)
    this.#found.doubted(sale, reason || answer)
  }

  /** Must not present the payment: its user may have spent the tokens again. */
  async #askAbout(sale: Sale): Promise<void> {
    const ruled = await this.#lookUp(sale)
    if (!ruled) return
    const answer = ruled.authorization?.statement.answer
    if (answer === 'pending') throw undecided(sale)
    const state = answer === 'approved' ? 'owed' : 'refused'
    if (state !== sale.state) await this.#found.revised(sale, { ...sale, ...ruled, state })
  }

  /** Returns what the auditor holds; undefined if it is unsure, as after the loss of its store. */
  async #lookUp(sale: Sale): Promise<Pick<Sale, 'authorization' | 'transfer'> | undefined> {
    const { auditor, details } = sale.given.payment
    try {
      return readRuled(this.#home, sale, await this.#auditors.lookUp(auditor, sale.digest))
    } catch (error) {
      const { code, fields } = toMupibError(error)
      if (code !== 'not_found') throw error
      // a thief may still pass on the request that it has kept
      if (Number(fields.time ?? Date.now()) <= details.deadline) throw undecided(sale)
      return fields.time === undefined ? undefined : { authorization: undefined, transfer: undefined }
    }
  }
}
