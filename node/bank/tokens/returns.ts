// Refunds unspent tokens. The bank submits the holder's return to the ledger, and refunds the tokens that the return
// has consumed (verdict 11), in the same write as the ledger's answer.
//
// The tokens of a revoked user can be neither spent nor returned. The bank keeps their value, unless it credits
// expired tokens. Auditors still answer the payments that they held at the revocation.
import { setImmediate } from 'node:timers/promises'
import { bytesEqual, toHex } from '../../../proto/bytes.ts'
import { decodeHeader } from '../../../proto/chain.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import { createAmount } from '../../../proto/money.ts'
import { type GivenBack, paymentDigest, returnTo } from '../../../proto/payment/payment.ts'
import { type Return, signRecord } from '../../../proto/records.ts'
import type { LooseToken } from '../../../proto/token.ts'
import { decodeTransactionVerdict, type TokenVerdict } from '../../../proto/verdict.ts'
import { layOutTokens } from '../../ledger/form.ts'
import { KeyedMutex } from '../../platform/runtime/mutex.ts'
import type { WriteOp } from '../../platform/storage/database.ts'
import { type AccountId, refundEvent } from '../accounts/accounts.ts'
import type { BankContext } from '../context.ts'
import { noAccountError } from '../errors.ts'
import type { OwnRecordAnswer } from './own-record-store.ts'
import type { OwnRecords } from './own-records.ts'
import { checkReturn, checkUnspent } from './rules.ts'

/** A return that the ledger has decided. */
export interface Returned {
  readonly number: number
  /** Digest of the payment with which the holder returned the tokens. */
  readonly payload: Digest
  /** Digest of the record. */
  readonly record: Digest
  readonly tokens: readonly TokenVerdict[]
  /** Number of tokens that the return has consumed. */
  readonly refunded: number
  /** Their value, in minor units. */
  readonly amount: bigint
  /** Number of the other tokens whose value the holder's account has got since they expired. */
  readonly credited: number
  /**
   * The balance of the holder's account afterwards, in minor units; 0 if only a later key of the holder has an account.
   */
  readonly balance: bigint
}

type SignedReturn = ReturnType<typeof checkReturn>

/** Returns whether the return has consumed this token. */
const isRefundable = ({ verdict, use }: TokenVerdict): boolean => verdict === '11' && use === 'consumed'

const tokensIn = ({ groups, payment }: Return): LooseToken[] =>
  payment.tokens.map(token => ({ ...token, group: groups[token.group]! }))

export class Returns {
  readonly #context: BankContext
  readonly #records: OwnRecords
  /**
   * A holder's next return waits for the last one's verdict. By then its tokens are known to be used, and no holder
   * can fill the ledger's queue.
   */
  readonly #holders = new KeyedMutex<AccountId>()
  /**
   * Repeats of one return wait here, and are dropped if their caller hangs up. A different return waits in `#holders`
   * and is never dropped, because its tokens could expire before the holder tries again.
   */
  readonly #attempts = new KeyedMutex<Digest>()
  readonly #underWay = new Set<SignedReturn>()

  constructor(context: BankContext, records: OwnRecords) {
    this.#context = context
    this.#records = records
  }

  /**
   * Refunds unspent tokens. Resolves with the certified verdict on each. Idempotent. Throws `bad_input`,
   * `holder_mismatch`, `bad_signature`, `no_account`, `not_found`, `conflict`, `rate_limited`, and the ledger's
   * refusal. `hungUp` drops a repeat that waits for an earlier attempt.
   */
  async returnTokens(given: GivenBack, hungUp?: AbortSignal): Promise<Returned> {
    const { home, accounts } = this.#context
    const payment = checkReturn(home.network, home.name, given, ({ bank, publication }) =>
      this.#isOwn(bank, publication),
    )
    const account = toHex(payment.holder)
    if (!accounts.account(accounts.heirOf(account))) throw noAccountError(account)
    const payload = paymentDigest(home.network, payment)
    this.#underWay.add(payment)
    const decide = () => this.#holders.run(account, () => this.#decide(payment, payload))
    const deciding = this.#attempts.run(payload, decide, hungUp)
    const { number, digest, answer } = await deciding.finally(() => this.#underWay.delete(payment))
    const verdicts = verdictsOf(answer.transactionLeaves)
    const consumed = payment.tokens.filter((_, at) => isRefundable(verdicts[at]!))
    const amount = consumed.reduce((sum, { group }) => sum + group.value, 0n)
    const balance = accounts.balanceOf(account) ?? 0n
    const counts = { refunded: consumed.length, credited: this.#countCredited(account, payment.tokens) }
    return { number, payload, record: digest, tokens: verdicts, ...counts, amount, balance }
  }

  /** An expiry credit covers all tokens of a holder in a publication that are neither redeemed nor returned. */
  #countCredited(holder: AccountId, tokens: readonly LooseToken[]): number {
    const draft = this.#context.draft()
    let count = 0
    for (const [publication, own] of Map.groupBy(tokens, ({ group }) => group.publication))
      if (draft.isCredited(publication, holder))
        count += own.filter(({ index }) => draft.unusable(publication, [index]) === undefined).length
    return count
  }

  /** Returns a holder's tokens in undecided returns, also in those that still wait for their turn. */
  undecided(holder: Uint8Array): LooseToken[] {
    const { records } = this.#context
    const stored = this.#records.sequence('return').open.flatMap(({ number }) => records.record('return', number) ?? [])
    const tokens = [
      ...stored.flatMap(({ record }) => tokensIn(record)),
      ...[...this.#underWay].flatMap(({ tokens }) => tokens),
    ]
    return tokens.filter(({ group }) => bytesEqual(group.holder, holder))
  }

  /** Has the ledger decide a return, unless it already has. */
  async #decide(payment: SignedReturn, payload: Digest): Promise<OwnRecordAnswer & { readonly number: number }> {
    const { tokens, records, sequences } = this.#context
    if (tokens.returnOf(payload) === undefined) await this.#checkUnspent(payment)
    // one record at a time, because the next one names its digest, and a refused one's number is used again
    const { number, decided } = await sequences.run(async () => {
      const number = tokens.returnOf(payload) ?? (await this.#storeReturn(payment, payload))
      const stored = records.answer('return', number)
      return { number, decided: stored ? Promise.resolve(stored) : this.#records.submit('return', number) }
    })
    return { number, ...(await decided) }
  }

  /** Checks B4. Reading a publication may take ten milliseconds, so this reads each once and yields in between. */
  async #checkUnspent(payment: SignedReturn): Promise<void> {
    const { home, tokens, records } = this.#context
    for (const publication of new Set(payment.tokens.map(({ group }) => group.publication))) {
      // Use only a decided publication. The ledger may hold a thief's under the same number and accept the tokens,
      // while the bank also refunds the order of its own refused one.
      const issued = records.answer('publication', publication) && tokens.publication(publication)
      const use = tokens.tokenUse(publication)
      const own = payment.tokens.filter(({ group }) => group.publication === publication)
      checkUnspent(home.network, own, issued && use && { hashes: issued.record.record.hashes, use })
      await setImmediate()
    }
  }

  #isOwn(bank: Digest, publication: number): boolean {
    return bank === this.#context.home.fingerprint || this.#context.tokens.tokenUse(publication)?.bank === bank
  }

  async #storeReturn(payment: SignedReturn, payload: Digest): Promise<number> {
    const { home, tokens, records, shares } = this.#context
    shares.check(toHex(payment.holder))
    const { number, previous } = this.#records.next('return')
    const { groups, transactions } = layOutTokens([payment])
    const heading = { network: home.network, signer: home.fingerprint, number, previous }
    const record = signRecord(
      { kind: 'return', ...heading, user: payment.holder, groups, payment: transactions[0]! },
      home.key,
    )
    shares.count(toHex(payment.holder), record.bytes.length)
    await this.#context.write([records.putReturn(record), tokens.putReturnOf(payload, number)])
    this.#records.append('return', record)
    return number
  }

  /** Refunds the tokens that a decided return has consumed, in one write with `operations`. */
  async refund(record: Return, { digest, answer }: OwnRecordAnswer, operations: readonly WriteOp[]): Promise<void> {
    await this.#context.books.run(async () => {
      const { log, accounts, recovery, calendar } = this.#context
      // Refund to the holder's newest key, because any debts of the holder have moved there.
      const holder = accounts.heirOf(toHex(record.user))
      const draft = this.#context.draft()
      // A deferred refund goes through `cash`, and must leave the period of a lost return alone.
      const time = accounts.account(holder) ? calendar.firstDate(decodeHeader(answer.header).time) : Date.now()
      let amount = 0n
      for (const { publication, index } of verdictsOf(answer.transactionLeaves).filter(isRefundable)) {
        // The ledger has certified two uses of this token, so more than f validators are Byzantine. Do not pay for it
        // twice.
        if (draft.unusable(publication, [index]) !== undefined)
          log({ kind: 'contradiction', record: digest, publication, index, what: 'returned and used before' })
        else amount += draft.useTokens(publication, [index], 'returned', { about: `${digest} ${index}`, time })
      }
      if (amount > 0n) {
        const [leaf] = answer.transactionLeaves
        const occasion = { reference: decodeTransactionVerdict(leaf!).payload, time, amount: createAmount(amount) }
        if (accounts.account(holder)) draft.mustPost(refundEvent(occasion, holder))
        else recovery.deferRefund(draft, holder, occasion)
      }
      await this.#context.write([...operations, ...draft.operations])
    })
  }

  /** Forgets returns that the ledger refused. Nothing was returned, and the holder may try again. */
  async forget(numbers: readonly number[], operations: readonly WriteOp[]): Promise<void> {
    const { home, tokens, records } = this.#context
    const dropped = numbers.map(number =>
      tokens.dropReturnOf(payloadOfReturn(home, records.record('return', number)!.record)),
    )
    await this.#context.write([...operations, ...dropped])
  }
}

/** Returns the digest of the payment with which the holder returned the tokens. */
export const payloadOfReturn = ({ network, name }: BankContext['home'], record: Return): Digest =>
  paymentDigest(network, { ...returnTo(name, record.payment.time), tokens: tokensIn(record) })

function verdictsOf(leaves: readonly Uint8Array[]): readonly TokenVerdict[] {
  const [leaf] = leaves
  if (!leaf) throw new MupibError('bug', 'a decided return without a verdict')
  return decodeTransactionVerdict(leaf).tokens
}
