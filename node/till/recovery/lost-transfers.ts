// Replays to a bank the transfers that auditors ordered for this vendor. A bank that was restored from an old copy of
// its store has forgotten some. Auditors repeat their orders too, but an auditor may have been removed since, or may
// prefer to keep the money.
//
// The till goes back to an hour before the bank's last entry, or to the beginning after `--recover`. If the bank lacks
// the account or the money, the till keeps trying for a week.
//
// Limit: If a restored bank starts without `--recover`, tills resend only their recent transfers. One that had waited
// for more than an hour before the bank booked it then comes back only if its auditor resends it.
//
// Limit: If a bank's clock was far ahead at one start, a till or an auditor that misses the bank's next two starts may
// not resend everything that the bank has lost.

import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError, transientCodes } from '../../../proto/errors.ts'
import { FieldReader } from '../../../proto/field-reader.ts'
import { type SignedStatement, statementToJson, type Transfer } from '../../../proto/statements.ts'
import { identityOf, type PartyHome } from '../../party/party-home.ts'
import { bankRequests } from '../../party/requests/bank.ts'
import { serviceNamed } from '../../party/services.ts'
import { type CallerIdentity, replyBytes, signedCall } from '../../platform/http/client.ts'
import type { CertificateChecks } from '../../platform/http/identity.ts'
import type { HttpCall } from '../../platform/http/request.ts'
import { toMupibError } from '../../platform/runtime/errors.ts'
import { sendParts } from '../../platform/runtime/parts.ts'
import type { Replay, Sale, VendorStore } from '../store.ts'

/** A transfer, with the number of its sale. */
type SaleTransfer = SignedStatement<Transfer> & { readonly sale: number }

/** One pass through the sales, newest first. */
interface Pass {
  /** Changes with every start of the bank, and with every revocation of one of its keys. */
  readonly mark: string
  /** The bank has answered for this sale and all later ones. */
  reached?: number
  /** By an auditor's certificate: the first of its transfers for which the bank lacks the account or the money. */
  readonly unpaid: Map<Digest, SaleTransfer>
}

const newPass = (mark: string): Pass => ({ mark, unpaid: new Map() })

/** Transfers in one request. */
const transfersMax = 256

/**
 * The usual longest time between a sale and the payment of its transfer, in milliseconds. After an ordinary restart of
 * a bank, the till replays sales from this long before the bank's last entry. It can miss a transfer that waited longer
 * for money or an account, but replaying all transfers at every restart would cost too much.
 */
const settledMsMax = 3_600_000

/** For how long after a recovery the bank's operator may still book an auditor's account or deposit again, in milliseconds. */
const rebookedMsMax = 7 * 86_400_000

/**
 * Returns whether a key of a bank or an auditor was revoked since the till's last replay to it. If so, a thief may have
 * confirmed that replay, and it does not count.
 */
const hasNewRevocation = ({ members }: PartyHome, store: VendorStore, name: string): boolean =>
  members.revokedCount(name) > (store.lastReplayTo(name)?.revoked ?? 0)

/**
 * Returns the last loss of a bank or an auditor that needs no further replay, in milliseconds since 1970; 0 for none.
 */
export const handledLoss = (home: PartyHome, store: VendorStore, name: string): number =>
  hasNewRevocation(home, store, name) ? 0 : store.lossOf(name)

export class LostTransfers {
  readonly #home: PartyHome
  readonly #caller: CallerIdentity
  readonly #store: VendorStore
  /**
   * By bank: one transfer of each auditor that the bank could not pay yet. The till retries only these until one is
   * paid.
   */
  readonly #waiting = new Map<string, { readonly mark: string; readonly samples: readonly SaleTransfer[] }>()
  /**
   * By bank: an unfinished pass, which continues after a timeout. If it started over, a long history might never get
   * through.
   */
  readonly #passes = new Map<string, Pass>()

  constructor(home: PartyHome, checks: CertificateChecks, signal: AbortSignal, store: VendorStore) {
    this.#home = home
    this.#caller = { identity: identityOf(home), checks, signal, replyBytesMax: replyBytes.short }
    this.#store = store
  }

  /**
   * Replays all transfers that a bank may have lost since the till's last replay. Throws what the calls throw, and
   * `insufficient_funds` while a bank that was recovered, or had a key revoked, lacks an auditor's account or money.
   * @param startedAt the bank's last start, in milliseconds since 1970
   * @param revoked how many of its certificates were revoked when it reported that start
   */
  async replay(bank: string, startedAt: number, revoked: number): Promise<Replay> {
    const mark = `${startedAt} ${revoked}`
    const mayWait = Date.now() < startedAt + rebookedMsMax
    const waiting = this.#waiting.get(bank)
    const samples = mayWait && waiting?.mark === mark ? waiting.samples : []
    this.#waiting.delete(bank)
    if (samples.length > 0 && (await this.#send(bank, [samples], newPass(mark))).length === samples.length)
      this.#retryLater(bank, mark, samples)
    const starts = await this.#call(bank, bankRequests.starts({ after: handledLoss(this.#home, this.#store, bank) }))
    const hasRecovered = starts.boolean('hasRecovered')
    const needsAll = hasRecovered || hasNewRevocation(this.#home, this.#store, bank)
    const recent = needsAll ? 0 : starts.integer('booksUpTo', 0, Number.MAX_SAFE_INTEGER) - settledMsMax
    // If the last replay was recent, the bank may have lost that too, so this one goes back at least as far.
    const last = this.#store.lastReplayTo(bank)
    const since = last && last.at >= recent ? Math.min(recent, last.since) : recent
    // The bank accepts a transfer under a revoked key only from its auditor. The till skips those, because each refusal
    // would cost a request.
    const isReplayed = (statement: Transfer): boolean =>
      statement.bank === bank && !this.#home.members.isRevoked(statement.signer)
    if (this.#passes.get(bank)?.mark !== mark) this.#passes.set(bank, newPass(mark))
    const pass = this.#passes.get(bank)!
    const sales = this.#store.sales(undefined, pass.reached)
    const unpaid = await this.#send(bank, newestTransfers(sales, isReplayed, since), pass).catch(error => {
      // A refusal may be permanent. The next pass then starts over, so that the unpaid transfers are tried again.
      if (!transientCodes.includes(toMupibError(error).code)) this.#passes.delete(bank)
      throw error
    })
    this.#passes.delete(bank)
    if (unpaid.length > 0 && needsAll && mayWait) this.#retryLater(bank, mark, unpaid)
    return { at: Date.now(), since, revoked }
  }

  #retryLater(bank: string, mark: string, samples: readonly SaleTransfer[]): never {
    this.#waiting.set(bank, { mark, samples })
    throw new MupibError(
      'insufficient_funds',
      `${bank} lacks an auditor's account or money for transfers that it has lost`,
    )
  }

  /** Sends transfers as part of a pass. Returns its unpaid ones. */
  async #send(
    bank: string,
    parts: Iterable<readonly SaleTransfer[]> | AsyncIterable<readonly SaleTransfer[]>,
    pass: Pass,
  ): Promise<SaleTransfer[]> {
    const { unpaid } = pass
    let hasGap = false
    const send = async (part: readonly SaleTransfer[]): Promise<void> => {
      try {
        const reply = await this.#call(bank, bankRequests.transfer({ body: { transfers: part.map(statementToJson) } }))
        const results = reply.array('results', part.length) as readonly ({ readonly state?: unknown } | null)[]
        for (const [at, signed] of part.entries()) {
          const isUnpaid = results[at]?.state === 'insufficient_funds' || results[at]?.state === 'no_account'
          if (isUnpaid && !unpaid.has(signed.statement.signer)) unpaid.set(signed.statement.signer, signed)
        }
      } catch (error) {
        // An auditor may have given the till an invalid transfer, which no bank will ever accept, so that one is
        // skipped. After any other error, the pass must not advance past this part.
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

  async #call(bank: string, call: HttpCall): Promise<FieldReader> {
    const reply = await signedCall(this.#caller, serviceNamed(this.#home.servicesFile, bank, 'bank'), ...call)
    return new FieldReader(reply, `the reply of ${bank}`, 'malformed')
  }
}

/**
 * Yields the transfers of sales since a time, in parts that fill one request. The newest come first, because an old
 * copy lacks those.
 */
async function* newestTransfers(
  sales: AsyncIterable<Sale>,
  isReplayed: (transfer: Transfer) => boolean,
  since: number,
): AsyncGenerator<SaleTransfer[]> {
  const part: SaleTransfer[] = []
  for await (const { number: sale, takenAt, transfer } of sales) {
    if (takenAt < since) break
    if (transfer && isReplayed(transfer.statement) && part.push({ ...transfer, sale }) === transfersMax)
      yield part.splice(0)
  }
  if (part.length > 0) yield part
}
