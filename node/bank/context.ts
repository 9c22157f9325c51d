// What the parts of a bank share: its home, its rows, turns for things that must not change at once, and writes whose
// failure stops the bank.

import { toHex } from '../../proto/bytes.ts'
import { MupibError } from '../../proto/errors.ts'
import { validatorKeys } from '../../proto/genesis.ts'
import { verifyAnswer } from '../../proto/proof.ts'
import { decodeRecordAnswer } from '../../proto/wire/client-messages.ts'
import type { ChannelFile } from '../common/channel/escrow/rules.ts'
import { ChannelStore } from '../common/channel/escrow/store.ts'
import { LedgerShares } from '../common/party/ledger-shares.ts'
import type { PartyLog } from '../common/party/party-log.ts'
import { createSignatureCheck } from '../common/runtime/checked-signatures.ts'
import { Mutex } from '../common/runtime/mutex.ts'
import { withResolvers } from '../common/runtime/with-resolvers.ts'
import type { Database, WriteOp } from '../common/storage/database.ts'
import { AccountStore } from './accounts/account-store.ts'
import type { AccountId } from './accounts/accounts.ts'
import { BooksDraft } from './accounts/books-draft.ts'
import { Refusals } from './api/refusals.ts'
import { neededFor } from './channels/channel-rules.ts'
import { ReputationStore } from './channels/reputation-store.ts'
import { fundsError } from './errors.ts'
import type { BankHome } from './home.ts'
import { isOwed } from './recovery/doubted-channels.ts'
import { OwnRecordStore } from './tokens/own-record-store.ts'
import { BankStore } from './tokens/store.ts'

export class Context {
  readonly home: BankHome
  readonly log: PartyLog
  /** False while the operator books what an old copy lacks. */
  readonly allowsSpending: boolean
  readonly tokens: BankStore
  readonly records: OwnRecordStore
  readonly accounts: AccountStore
  readonly channels: ChannelStore
  readonly reputations: ReputationStore
  readonly refusals: Refusals
  /** What customers may have added to the ledger. */
  readonly shares: LedgerShares
  /**
   * Records get their numbers and are decided in these turns. A turn of `books` may run inside one, never the other
   * way round.
   */
  readonly sequences = new Mutex()
  /** Balances and the use of tokens change in these turns. */
  readonly books = new Mutex()
  readonly #failure = withResolvers<never>()
  /** Rejects if the bank cannot continue because a write failed. */
  readonly failed = this.#failure.promise
  readonly #database: Database
  readonly #keys: readonly Uint8Array[]
  readonly #check = createSignatureCheck()

  constructor(home: BankHome, database: Database, log: PartyLog, allowsSpending = true) {
    this.allowsSpending = allowsSpending
    this.home = home
    this.log = log
    this.tokens = new BankStore(database)
    this.records = new OwnRecordStore(database)
    this.accounts = new AccountStore(database)
    this.channels = new ChannelStore(database)
    this.reputations = new ReputationStore(database, this.accounts)
    this.refusals = new Refusals(database, operations => this.write(operations))
    this.shares = new LedgerShares(home.genesis, database)
    this.#database = database
    this.#keys = validatorKeys(home.genesis)
    this.failed.catch(() => {})
  }

  /** Starts changes to the books that are written together. Call it only in a turn of `books`. */
  draft(): BooksDraft {
    return new BooksDraft(this.accounts, this.tokens)
  }

  /** Verifies a certified answer that somebody brings. Throws `bad_proof`, `malformed`. */
  readAnswer(bytes: Uint8Array): ReturnType<typeof verifyAnswer> {
    return verifyAnswer(decodeRecordAnswer(bytes), this.home.network, this.#keys, this.#check)
  }

  /** Checks that a customer may put this much into tokens or a channel. Throws like `checkSpending` and `checkUnpledged`. */
  checkSpendable(account: AccountId, amount: bigint): Promise<void> {
    this.checkSpending()
    return this.checkUnpledged(account, amount, file => isOwed(this, file))
  }

  /** Throws `stopped` if the bank runs with `--no-spending`. */
  checkSpending(): void {
    if (this.allowsSpending) return
    throw new MupibError('stopped', 'the bank issues no tokens and opens no channels while its books are put right', {
      hint: 'the bank runs with --no-spending: finish this one afterwards, and begin no other',
    })
  }

  /**
   * Throws `insufficient_funds` if paying this much would take money that a client's channels or tokens of a lost
   * store still wait for, of the channels only those that `count`. Call it only in a turn of `books`.
   */
  async checkUnpledged(account: AccountId, amount: bigint, count: (file: ChannelFile) => boolean): Promise<void> {
    const { accounts, channels } = this
    if (!channels.isRecovered()) return
    const heir = accounts.heirOf(account)
    const own = (await this.unbackedOf([heir])).filter(({ terms }) => accounts.heirOf(toHex(terms.client)) === heir)
    const pledged = own.filter(count).reduce((sum, file) => sum + neededFor(file), this.tokens.debt(heir))
    const balance = accounts.balanceOf(account) ?? 0n
    if (pledged > 0n && balance < pledged + amount) throw fundsError(balance, pledged + amount)
  }

  /** Returns a lost store's channels that wait for money, and in which the owners of these keys take part with any key. */
  async unbackedOf(keys: readonly AccountId[]): Promise<ChannelFile[]> {
    const { accounts, channels } = this
    const found = await Promise.all(keys.flatMap(key => accounts.keysOf(key)).map(key => channels.unbacked(key)))
    return [...new Set(found.flat())].map(channel => channels.file(channel)!)
  }

  /** Writes all operations or none, synced. */
  async write(operations: readonly WriteOp[]): Promise<void> {
    if (operations.length === 0) return
    try {
      await this.#database.write(operations, { sync: true })
    } catch (error) {
      this.#failure.reject(error)
      throw error
    }
  }

  /** Stops the bank, because it cannot continue. */
  stopOn(error: unknown): void {
    this.#failure.reject(error)
  }

  async close(): Promise<void> {
    await this.sequences.close()
    await this.books.close()
    await this.#database.close()
  }
}
