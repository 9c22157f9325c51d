// Message 10 in figure 1 of the first paper: an auditor presents the ledger's certified answer to a token block, and is
// paid for this bank's consumed tokens, each only once. The bank relies only on what the present validators have
// certified, because nobody guards the keys of earlier ones.
//
// A thief of an auditor's key can put payments into a block that the auditor had given up. If that key is revoked, the
// auditor may name those payments, and the bank passes their money on to the tokens' holder, also once.
import { toHex } from '../../../proto/bytes.ts'
import type { Certificate } from '../../../proto/certificates.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import { createAmount } from '../../../proto/money.ts'
import { verifyPayload } from '../../../proto/token.ts'
import type { TokenVerdict, TransactionVerdict } from '../../../proto/verdict.ts'
import { decodeRecordAnswer } from '../../../proto/wire/client-messages.ts'
import type { LedgerClient, VerifiedAnswer } from '../../party/ledger-client/types.ts'
import type { Redemption } from '../accounts/account-tables.ts'
import { type AccountId, redeemEvent, repayEvent } from '../accounts/accounts.ts'
import type { BooksDraft } from '../accounts/books-draft.ts'
import type { BankContext } from '../context.ts'
import { noAccountError } from '../errors.ts'

export interface Redeemed extends Omit<Redemption, 'auditor' | 'time'> {
  readonly state: 'redeemed' | 'repeated'
}

/** Places of the payments that an auditor had given up, by the digest of their token block. */
export type GivenUp = Readonly<Record<Digest, readonly number[]>>

/** Who presents the answers: an auditor, or the bank's operator on behalf of whichever auditor signed the blocks. */
export type Redeemer = Certificate | 'operator'

interface Redeemable {
  readonly auditor: AccountId
  readonly record: Digest
  readonly user: AccountId
  readonly number: number
  /** The time of the ledger's block, in milliseconds since 1970. */
  readonly decidedAt: number
  /** Indices of this bank's consumed tokens, by publication. */
  readonly consumed: ReadonlyMap<number, readonly number[]>
  /** The payments whose tokens are all among those. Their vendors may refund them (BR2). */
  readonly whole: readonly Digest[]
  readonly givenUp: readonly TransactionVerdict[]
}

const isSignedBy = (holder: Uint8Array, { payload, signature }: TransactionVerdict): boolean =>
  verifyPayload(payload, holder, signature)

export class Redemptions {
  readonly #context: BankContext
  readonly #client: LedgerClient

  constructor(context: BankContext, client: LedgerClient) {
    this.#context = context
    this.#client = client
  }

  /**
   * Pays for the consumed tokens in one auditor's token blocks, in one write. Throws `bad_proof`, `bad_input`,
   * `wrong_role` (another auditor's block), `bad_signature` (not signed by the holder), `no_account`, `conflict` if
   * another record already used a token, and `unreachable` if the answer of an ended epoch was not proved anew. The
   * amounts exclude what went to holders for `givenUp`.
   */
  async redeem(
    answers: readonly Uint8Array[],
    by: Redeemer,
    givenUp: GivenUp = {},
  ): Promise<{ results: Redeemed[]; balance: bigint }> {
    if (by === 'operator' && Object.keys(givenUp).length > 0)
      throw new MupibError('wrong_role', 'only an auditor can give up its payments', { field: 'givenUp' })
    const proved = await Promise.all(answers.map(decodeRecordAnswer).map(answer => this.#client.confirm(answer)))
    const blocks = proved.map((answer, i) => this.#read(answer, by, givenUp, `answers[${i}]`))
    const [first] = blocks
    if (!first) throw new MupibError('bad_input', 'no answers', { field: 'answers' })
    if (blocks.some(({ auditor }) => auditor !== first.auditor))
      throw new MupibError('bad_input', 'blocks of two auditors', { field: 'answers' })
    return this.#context.books.run(async () => {
      if (!this.#context.accounts.account(first.auditor)) throw noAccountError(first.auditor)
      const draft = this.#context.draft()
      const fresh = new Map<Digest, Redemption>()
      const results = blocks.map(block => {
        const redeemed = this.#redeem(draft, block, fresh)
        return { ...redeemed, amount: redeemed.amount - this.#repay(draft, block) }
      })
      await this.#context.write(draft.operations)
      await this.#context.recovery.afterRedemption(first.auditor)
      return { results, balance: this.#context.accounts.balanceOf(first.auditor)! }
    })
  }

  #read({ verdict, transactions, time }: VerifiedAnswer, by: Redeemer, givenUp: GivenUp, field: string): Redeemable {
    const { record, kind, signer, number, user, refusal } = verdict
    if (kind !== 'tokenBlock' || refusal !== undefined || !user)
      throw new MupibError('bad_input', `record ${record} is no token block that the ledger decided`, { field })
    const auditor = this.#auditorOf(signer, by)
    if (auditor === undefined)
      throw new MupibError('wrong_role', `record ${record} is not signed by this auditor`, { field, record })
    // Accept given-up payments only under a revoked key, or a thief of the auditor's present key could refund to users
    // all that they have ever spent.
    const places = new Set(this.#context.home.members.isRevoked(signer) ? givenUp[record] : [])
    const isNamed = ({ index }: TransactionVerdict): boolean => places.has(index)
    // A block that is already paid for is not paid again, so only the signatures of its given-up payments need
    // checking.
    const signed = this.#context.accounts.redemption(record)
      ? transactions.filter(payment => isNamed(payment) && isSignedBy(user.key, payment))
      : this.#signedOf(record, transactions, user.key, field)
    const consumed = this.#consumedOf(signed.flatMap(({ tokens }) => tokens))
    const { members, name } = this.#context.home
    const isRedeemed = ({ bank, use }: TokenVerdict): boolean =>
      use === 'consumed' && members.bankOf(bank)?.name === name
    const whole = signed
      .filter(payment => !isNamed(payment) && payment.tokens.every(isRedeemed))
      .map(({ payload }) => payload)
    return {
      auditor,
      record,
      user: toHex(user.key),
      number,
      decidedAt: time,
      consumed,
      whole,
      givenUp: signed.filter(isNamed),
    }
  }

  /**
   * Returns the payments that have consumed tokens and that the holder has signed (BT4). An unsigned payment is
   * skipped: if it made the whole block unpayable, a thief of the auditor's key could have honest payments consumed for
   * nothing. Throws `bad_signature` if all are unsigned.
   */
  #signedOf(record: Digest, transactions: readonly TransactionVerdict[], holder: Uint8Array, field: string) {
    const consuming = transactions.filter(({ tokens }) => tokens.some(({ use }) => use === 'consumed'))
    const signed = consuming.filter(payment => isSignedBy(holder, payment))
    const unsigned = consuming.find((payment, at) => payment !== signed[at])
    if (!unsigned) return signed
    const { payload, index } = unsigned
    this.#context.log({ kind: 'unsigned_payment', record, transaction: index, payload })
    if (signed.length > 0) return signed
    throw new MupibError('bad_signature', `payment ${payload} is not signed by its holder for this auditor`, {
      field,
      record,
    })
  }

  #consumedOf(tokens: readonly TokenVerdict[]): Redeemable['consumed'] {
    const named = new Map<string, { bank: Digest; publication: number; indices: number[] }>()
    for (const { bank, publication, index, use } of tokens) {
      if (use !== 'consumed') continue
      const name = `${bank}/${publication}`
      const known = named.get(name)
      if (known) known.indices.push(index)
      else named.set(name, { bank, publication, indices: [index] })
    }
    const own = [...named.values()].filter(({ bank, publication }) => this.#isOwn(bank, publication))
    return new Map(own.map(({ publication, indices }) => [publication, indices]))
  }

  /** Returns whether a publication is this bank's, under whichever certificate it was signed. */
  #isOwn(bank: Digest, publication: number): boolean {
    const { tokens, records, home } = this.#context
    // Until the ledger has decided the stored publication, the one that it holds under this number may be a thief's or
    // a lost store's.
    const use = records.answer('publication', publication) && tokens.tokenUse(publication)
    // The tokens are this bank's, but the store lacks them. Refuse, or the block would be marked as redeemed without
    // their money.
    if (!use && home.members.ofCertificate(bank)?.name === home.name)
      throw new MupibError('conflict', `this bank keeps no publication ${publication}, which the ledger has`, {
        hint: 'is its store an old copy?',
      })
    return use?.bank === bank
  }

  /**
   * Returns the account to pay for a block, whichever of its auditor's certificates signed it; undefined if the
   * caller is somebody else. Throws `no_account`.
   */
  #auditorOf(signer: Digest, by: Redeemer): AccountId | undefined {
    const { accounts, home } = this.#context
    const member = home.members.ofCertificate(signer)
    if (by === 'operator') {
      const account = member && accounts.accountNamed('auditor', member.name)
      if (member && account === undefined) throw noAccountError(member.name)
      return account
    }
    return signer === by.facts.fingerprint || member?.name === by.name ? accounts.accountOf(by) : undefined
  }

  #redeem(draft: BooksDraft, block: Redeemable, fresh: Map<Digest, Redemption>): Redeemed {
    const { auditor, record, user, number, consumed } = block
    const known = fresh.get(record) ?? this.#context.accounts.redemption(record)
    if (known) return { record, user, number, tokens: known.tokens, amount: known.amount, state: 'repeated' }
    const time = Date.now()
    let tokens = 0
    let amount = 0n
    for (const [publication, indices] of consumed) {
      const used = draft.unusable(publication, indices)
      if (used !== undefined) throw this.#contradiction(record, publication, used)
      tokens += indices.length
      amount += draft.useTokens(publication, indices, 'redeemed', { about: record, time })
    }
    const occasion = { reference: record, time: this.#context.calendar.firstDate(block.decidedAt) }
    if (amount > 0n) draft.mustPost(redeemEvent({ ...occasion, amount: createAmount(amount) }, auditor))
    const redemption = { auditor, record, user, number, tokens, amount, time }
    draft.add(this.#context.accounts.putRedemption(redemption))
    for (const payment of block.whole) draft.add(this.#context.refunds.putRedeemed(payment))
    fresh.set(record, redemption)
    return { record, user, number, tokens, amount, state: 'redeemed' }
  }

  /**
   * Moves the money for given-up payments from the auditor to the holder, and returns the total moved now or before. If
   * the money or the holder's account is missing, a later request moves it.
   */
  #repay(draft: BooksDraft, { auditor, record, user, givenUp }: Redeemable): bigint {
    if (givenUp.length === 0) return 0n
    const holder = this.#context.accounts.heirOf(user)
    let repaid = 0n
    for (const { index, tokens } of givenUp) {
      let amount = 0n
      for (const [publication, { length }] of this.#consumedOf(tokens))
        amount += draft.useOf(publication)!.value * BigInt(length)
      if (amount === 0n || holder === auditor) continue
      const occasion = { reference: `${record}/${index}`, time: Date.now(), amount: createAmount(amount) }
      // A conflict counts as repaid too: it means that the money went to a former key of the holder.
      if ('entry' in draft.post(repayEvent(occasion, auditor, holder))) repaid += amount
    }
    return repaid
  }

  /** Two certified answers consume the same token, so there are more Byzantine validators than the ledger tolerates. */
  #contradiction(record: Digest, publication: number, index: number): MupibError {
    const { home, log } = this.#context
    const serial = `${home.name}-${publication}-${index}`
    log({ kind: 'contradiction', record, publication, index, what: 'consumed and used before' })
    return new MupibError('conflict', `token ${serial} was used by another record already`, { record, serial })
  }
}
