// Takes unspent tokens back: puts a return on the ledger, and refunds tokens that a certified 11 consumed, in the
// same write as the ledger's answer.
import { setImmediate } from 'node:timers/promises'
import { bytesEqual, toHex } from '../../../proto/bytes.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import { createAmount } from '../../../proto/money.ts'
import { type GivenBack, paymentDigest, returnTo } from '../../../proto/payment/payment.ts'
import { type Return, signRecord } from '../../../proto/records.ts'
import { type LooseToken } from '../../../proto/token.ts'
import { decodeTransactionVerdict, type TokenVerdict } from '../../../proto/verdict.ts'
import { KeyedMutex } from '../../common/runtime/mutex.ts'
import type { WriteOp } from '../../common/storage/database.ts'
import { layOutTokens } from '../../ledger/form.ts'
import { type AccountId, refundEvent } from '../accounts/accounts.ts'
import type { Context } from '../context.ts'
import { noAccountError } from '../errors.ts'
import type { KeptAnswer } from './own-record-store.ts'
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
  /** Number of tokens that the ledger took back. */
  readonly refunded: number
  /** What the holder's own account has now, in minor units; 0 if only a later key has one. */
  readonly balance: bigint
}

type SignedReturn = ReturnType<typeof checkReturn>

/** Returns whether the ledger took a token back. */
const isTaken = ({ verdict, use }: TokenVerdict): boolean => verdict === '11' && use === 'consumed'

const tokensIn = ({ groups, payment }: Return): LooseToken[] =>
  payment.tokens.map(token => ({ ...token, group: groups[token.group]! }))

export class Returns {
  readonly #context: Context
  readonly #records: OwnRecords
  /**
   * A holder's next return waits for the last one's verdict. By then its tokens are known to be used, and no holder
   * can fill the ledger's queue.
   */
  readonly #turns = new KeyedMutex<AccountId>()
  /** By payment. Repeats wait here, where they can leave; another return must stay, since its tokens may expire. */
  readonly #attempts = new KeyedMutex<Digest>()
  readonly #taking = new Set<SignedReturn>()

  constructor(context: Context, records: OwnRecords) {
    this.#context = context
    this.#records = records
  }

  /**
   * Takes tokens back. Resolves with the certified verdict on each. Repeating the payment returns the same answer.
   * Throws `bad_input`, `holder_mismatch`, `bad_signature`, `no_account`, `not_found`, `conflict`, `rate_limited`, and the ledger's
   * refusal. `hungUp` drops a repeat that waits for an earlier attempt.
   */
  async takeBack(given: GivenBack, hungUp?: AbortSignal): Promise<Returned> {
    const { home, accounts } = this.#context
    const payment = checkReturn(home.network, home.name, given, ({ bank, publication }) =>
      this.#isOwn(bank, publication),
    )
    const account = toHex(payment.holder)
    if (!accounts.account(accounts.heirOf(account))) throw noAccountError(account)
    const payload = paymentDigest(home.network, payment)
    this.#taking.add(payment)
    const decide = () => this.#turns.run(account, () => this.#decide(payment, payload))
    const deciding = this.#attempts.run(payload, decide, hungUp)
    const { number, digest, answer } = await deciding.finally(() => this.#taking.delete(payment))
    const verdicts = verdictsOf(answer.transactionLeaves)
    const [refunded, balance] = [verdicts.filter(isTaken).length, accounts.balanceOf(account) ?? 0n]
    return { number, payload, record: digest, tokens: verdicts, refunded, balance }
  }

  /** Returns a holder's tokens in undecided returns, also in those that still wait for their turn. */
  undecided(holder: Uint8Array): LooseToken[] {
    const { records } = this.#context
    const stored = this.#records.sequence('return').open.flatMap(({ number }) => records.record('return', number) ?? [])
    const tokens = [
      ...stored.flatMap(({ record }) => tokensIn(record)),
      ...[...this.#taking].flatMap(({ tokens }) => tokens),
    ]
    return tokens.filter(({ group }) => bytesEqual(group.holder, holder))
  }

  /** Has the ledger decide a return, unless it already has. */
  async #decide(payment: SignedReturn, payload: Digest): Promise<KeptAnswer & { readonly number: number }> {
    const { tokens, records, sequences } = this.#context
    if (tokens.returnOf(payload) === undefined) await this.#checkUnspent(payment)
    // one record at a time, because the next one names its digest, and a refused one's number is used again
    const { number, decided } = await sequences.run(async () => {
      const number = tokens.returnOf(payload) ?? (await this.#make(payment, payload))
      const kept = records.answer('return', number)
      return { number, decided: kept ? Promise.resolve(kept) : this.#records.submit('return', number) }
    })
    return { number, ...(await decided) }
  }

  /** Reads each publication once, and serves others in between: one may take ten milliseconds. */
  async #checkUnspent(payment: SignedReturn): Promise<void> {
    const { home, tokens, records } = this.#context
    for (const publication of new Set(payment.tokens.map(({ group }) => group.publication))) {
      // until the ledger has decided ours, the tokens may be valid by a thief's, and their order will be refunded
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

  async #make(payment: SignedReturn, payload: Digest): Promise<number> {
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

  /** Refunds what the ledger took back. */
  async refund(record: Return, { digest, answer }: KeptAnswer, operations: readonly WriteOp[]): Promise<void> {
    await this.#context.books.run(async () => {
      const { log, accounts, recovery } = this.#context
      // the holder's debts have moved to its newest key
      const holder = accounts.heirOf(toHex(record.user))
      const draft = this.#context.draft()
      const time = Date.now()
      let amount = 0n
      for (const { publication, index } of verdictsOf(answer.transactionLeaves).filter(isTaken)) {
        // both are certified, so there are more Byzantine validators than the ledger tolerates; keep the money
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
export const payloadOfReturn = ({ network, name }: Context['home'], record: Return): Digest =>
  paymentDigest(network, { ...returnTo(name, record.payment.time), tokens: tokensIn(record) })

function verdictsOf(leaves: readonly Uint8Array[]): readonly TokenVerdict[] {
  const [leaf] = leaves
  if (!leaf) throw new MupibError('bug', 'a decided return without a verdict')
  return decodeTransactionVerdict(leaf).tokens
}
