// Shows a bank what auditors had it pay to this vendor. A bank that was restored from an old copy of its store does
// not know any more. Auditors repeat their orders too, but one may have ended since, or prefer to keep the money.

import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import { FieldReader } from '../../../proto/field-reader.ts'
import { type SignedStatement, statementToJson, type Transfer } from '../../../proto/statements.ts'
import { type CallerIdentity, replyBytes, signedCall } from '../../common/http/client.ts'
import type { CertificateChecks } from '../../common/http/identity.ts'
import { identityOf, type PartyHome } from '../../common/party/party-home.ts'
import { serviceNamed } from '../../common/party/services.ts'
import { toMupibError } from '../../common/runtime/errors.ts'
import { passingCodes, sendParts } from '../../common/runtime/parts.ts'
import type { Brought, Sale, VendorStore } from '../store.ts'

/** With the number of its sale. */
type Signed = SignedStatement<Transfer> & { readonly sale: number }

/** One pass through the sales, newest first. */
interface Pass {
  /** Changes with every start of the bank, and with every revocation of one of its keys. */
  readonly mark: string
  /** The bank has answered for this sale and all later ones. */
  reached?: number
  /** The first transfer of each auditor's certificate for which the bank lacks the account or the money. */
  readonly unpaid: Map<Digest, Signed>
}

const newPass = (mark: string): Pass => ({ mark, unpaid: new Map() })

/** Transfers in one request. */
const transfersMax = 256

/**
 * How long after a sale its transfer is usually paid at the latest, in milliseconds. One that lacks money or an account
 * can wait for any time, and the till does not hear when it ends. But to bring all of them at every start costs too much.
 */
const settledMsMax = 3_600_000

/** For how long after a recovery the bank's operator may still book an auditor's account or deposit again, in milliseconds. */
const rebookedMsMax = 7 * 86_400_000

/** Whatever a bank or an auditor has confirmed before a revocation may have been a thief's word. */
const isRobbed = ({ members }: PartyHome, store: VendorStore, name: string): boolean =>
  members.revokedCount(name) > (store.broughtTo(name)?.revoked ?? 0)

/** Returns the last loss of a bank or an auditor that the till has dealt with, in milliseconds since 1970; 0 for none. */
export const handledLoss = (home: PartyHome, store: VendorStore, name: string): number =>
  isRobbed(home, store, name) ? 0 : store.lossOf(name)

export class LostTransfers {
  readonly #home: PartyHome
  readonly #caller: CallerIdentity
  readonly #store: VendorStore
  /** By bank: one transfer of each auditor that it could not pay yet. Only these are tried until one goes through. */
  readonly #waiting = new Map<string, { readonly mark: string; readonly samples: readonly Signed[] }>()
  /** By bank: a pass that is to go on after a timeout. A long history may never get through without one. */
  readonly #passes = new Map<string, Pass>()

  constructor(home: PartyHome, checks: CertificateChecks, signal: AbortSignal, store: VendorStore) {
    this.#home = home
    this.#caller = { identity: identityOf(home), checks, signal, replyBytesMax: replyBytes.short }
    this.#store = store
  }

  /**
   * Brings all transfers that the books of a bank may have lost since the till last did so. `startedAt` is the bank's last
   * start, in milliseconds since 1970, and `revoked` how many of its certificates were revoked when it said so. Throws what
   * calling throws, and `insufficient_funds` while a recovered or robbed bank lacks an auditor's account or money.
   */
  async bring(bank: string, startedAt: number, revoked: number): Promise<Brought> {
    const mark = `${startedAt} ${revoked}`
    const mayWait = Date.now() < startedAt + rebookedMsMax
    const waiting = this.#waiting.get(bank)
    const samples = mayWait && waiting?.mark === mark ? waiting.samples : []
    this.#waiting.delete(bank)
    if (samples.length > 0 && (await this.#send(bank, [samples], newPass(mark))).length === samples.length)
      this.#wait(bank, mark, samples)
    const starts = await this.#call(bank, 'GET', `/starts?after=${handledLoss(this.#home, this.#store, bank)}`)
    const hasRecovered = starts.boolean('hasRecovered')
    const needsAll = hasRecovered || isRobbed(this.#home, this.#store, bank)
    const recent = needsAll ? 0 : starts.integer('booksUpTo', 0, Number.MAX_SAFE_INTEGER) - settledMsMax
    // the books may also have lost what was brought last time, however old that is
    const last = this.#store.broughtTo(bank)
    const since = last && last.at >= recent ? Math.min(recent, last.since) : recent
    // the bank takes those under a revoked key only from their auditor, and each refusal would cost a request
    const isMeant = (statement: Transfer): boolean =>
      statement.bank === bank && !this.#home.members.isRevoked(statement.signer)
    if (this.#passes.get(bank)?.mark !== mark) this.#passes.set(bank, newPass(mark))
    const pass = this.#passes.get(bank)!
    const sales = this.#store.sales(undefined, pass.reached)
    const unpaid = await this.#send(bank, newestTransfers(sales, isMeant, since), pass).catch(error => {
      // a refusal may last, and what was unpaid must be tried again meanwhile
      if (!passingCodes.includes(toMupibError(error).code)) this.#passes.delete(bank)
      throw error
    })
    this.#passes.delete(bank)
    if (unpaid.length > 0 && needsAll && mayWait) this.#wait(bank, mark, unpaid)
    return { at: Date.now(), since, revoked }
  }

  #wait(bank: string, mark: string, samples: readonly Signed[]): never {
    this.#waiting.set(bank, { mark, samples })
    throw new MupibError(
      'insufficient_funds',
      `${bank} lacks an auditor's account or money for transfers that it has lost`,
    )
  }

  /** Sends transfers as part of a pass. Returns its unpaid ones. */
  async #send(
    bank: string,
    parts: Iterable<readonly Signed[]> | AsyncIterable<readonly Signed[]>,
    pass: Pass,
  ): Promise<Signed[]> {
    const { unpaid } = pass
    let hasGap = false
    const send = async (part: readonly Signed[]): Promise<void> => {
      try {
        const reply = await this.#call(bank, 'POST', '/transfers', { transfers: part.map(statementToJson) })
        const results = reply.array('results', part.length) as readonly ({ readonly state?: unknown } | null)[]
        for (const [at, signed] of part.entries()) {
          const isUnpaid = results[at]?.state === 'insufficient_funds' || results[at]?.state === 'no_account'
          if (isUnpaid && !unpaid.has(signed.statement.signer)) unpaid.set(signed.statement.signer, signed)
        }
      } catch (error) {
        // an auditor may have handed over a transfer that no bank will ever take; all else is tried again
        if (part.length > 1) throw error
        if (toMupibError(error).fields.field !== 'transfers[0]') {
          hasGap = true
          throw error
        }
      }
      if (!hasGap) pass.reached = part.at(-1)!.sale
    }
    await sendParts(parts, send, ['no_account'])
    return [...unpaid.values()]
  }

  async #call(bank: string, method: 'GET' | 'POST', path: string, body?: object): Promise<FieldReader> {
    const reply = await signedCall(
      this.#caller,
      serviceNamed(this.#home.servicesFile, bank, 'bank'),
      method,
      path,
      body,
    )
    return new FieldReader(reply, `the reply of ${bank}`, 'malformed')
  }
}

/** Yields transfers for sales since a time, a request's worth at once. An old copy lacks the newest, so they come first. */
async function* newestTransfers(
  sales: AsyncIterable<Sale>,
  isMeant: (transfer: Transfer) => boolean,
  since: number,
): AsyncGenerator<Signed[]> {
  const part: Signed[] = []
  for await (const { number: sale, takenAt, transfer } of sales) {
    if (takenAt < since) break
    if (transfer && isMeant(transfer.statement) && part.push({ ...transfer, sale }) === transfersMax)
      yield part.splice(0)
  }
  if (part.length > 0) yield part
}
