// All that an extension can add to a bank. node/extensions/bank.ts lists those that are shipped.
//
// An extension's money is in the bank's own books. It takes the `books` mutex and writes through the bank's context, so
// its rows and its entries are one atomic write. The bank calls the extensions in the order of their list, and waits for each.
//
// Context and bank are type parameters here, because their files import this one.
import type { FastifyInstance, FastifyReply } from 'fastify'
import type { Certificate } from '../../proto/certificates.ts'
import type { StoreExtension } from '../party/party-store.ts'
import type { Database } from '../platform/storage/database.ts'
import type { PartyAccountRole } from './accounts/account-tables.ts'
import type { AccountId, BankEntry } from './accounts/accounts.ts'
import type { BooksDraft } from './accounts/books-draft.ts'
import type { AccountItem, ExtensionItem } from './notes/note.ts'

/** What an extension adds to the books. Commands with `--offline` get this much. */
export interface BooksExtension<Context> extends StoreExtension {
  /** Returns the extension's stores, which become properties of the context. */
  stores?(database: Database, context: Context): Partial<Context>
  hooks?(context: Context): BooksHooks
}

export interface Extension<Context, Bank, Part extends BankPart> extends BooksExtension<Context> {
  /** Creates what the extension runs in a bank that has the ledger. It starts nothing yet. */
  part?(bank: Bank & { readonly context: Context }): Part
}

/** Where the bank's own bookings and reports call an extension. A hook that writes is called under the `books` mutex. */
export interface BooksHooks {
  /** An account was opened, renewed or given a new key. `keys` are those of its owner that lead to an account. */
  afterOpening?(keys: readonly AccountId[], role: PartyAccountRole): Promise<void>
  /** A deposit is on disk. */
  afterDeposit?(): Promise<void>

  /** Returns what the owner of an account owes to the extension, in minor units. The account has to keep that much. */
  pledged?(account: AccountId, purpose: 'spending' | 'debit'): Promise<bigint>
  /** Adds to a draft what these debtors, or else all, can now pay of what they owe from a lost store. */
  collectDebts?(draft: BooksDraft, debtors?: readonly AccountId[]): Promise<void>

  /** Returns what the extension adds to the note of a key's account. */
  accountNote?(key: AccountId): object
  /** A recovery is about to open the account of such a note again. */
  beforeReopening?(certificate: Certificate, item: AccountItem): Promise<void>
  /** The kinds of items that the extension notes on the ledger. */
  readonly items?: { readonly [Kind in ExtensionItem['kind']]?: ItemKind }

  /** Returns what the owner of these keys has in the extension, or owes to it. */
  holdings?(keys: readonly AccountId[]): Promise<Partial<ExtensionHoldings>>
  /** Begins the extension's part of one report on the books. */
  booksCheck?(): BooksCheck
  /** Returns the accounts that a text finds, each with what has matched. */
  findAccounts?(text: string): Promise<(readonly [account: AccountId, match: string])[]>
  /** Returns the day on which a real bank has booked the money of an entry, as YYYY-MM-DD. */
  bankDateOf?(entry: BankEntry): string | undefined
}

/** In minor units. `channels` is the escrow of the unsettled channels in which a party pays or is paid. */
export type ExtensionHoldings = Readonly<Record<'channels' | 'debts' | 'payouts', bigint>>

/** How a recovery books one kind of noted item again (BN5 in notes/notary.ts). */
export interface ItemKind<Item extends ExtensionItem = ExtensionItem> {
  /** True if such an item may depend on all earlier imports and ordered items. It is in turn once the books have those. */
  readonly isOrdered: boolean
  /** Returns whether the books have the item afterwards. Throws why it cannot be booked. */
  rebook(item: Item, isInTurn: boolean): Promise<boolean>
  /** Books what has to stay of a dismissed item. Throws if even that fails. */
  rebookDismissed?(item: Item): Promise<unknown>
  describe(item: Item): ItemText
  /** Returns the time of an item whose note has none, in milliseconds since 1970. */
  timeOf?(item: Item): number | undefined
}

/** What the operator reads about a missing item. */
export interface ItemText {
  readonly what: string
  readonly advice: string
  /** Of an import, as the operator had named it. */
  readonly file?: string | undefined
  /** The mark of an import or the id of a batch, by which a command finds its file. */
  readonly mark?: string | undefined
}

export interface BooksCheck {
  /** Gets every entry of the journal in order, mostly while the bank goes on booking. */
  take?(entry: BankEntry): void
  /**
   * Returns the extension's fields of the report, and adds any fault to `faults`. `balances` are those that the journal
   * gives. The bank holds both its mutexes.
   */
  report(balances: ReadonlyMap<AccountId, bigint>, faults: string[]): Promise<object>
}

/** What an extension runs in a bank. The first four are steps of the bank's start, in this order. */
export interface BankPart {
  /** Brings the rows of an earlier release up to date, before a recovery books anything. */
  migrate?(): Promise<void>
  /** Reads the ledger up to its present height. The bank's own records are restored by then. */
  catchUp?(): Promise<void>
  /** Builds the indexes that the store lacks, before the bank books its missing items. */
  buildIndexes?(): Promise<void>
  /** Continues the work that was under way. The bank has collected its debts by then. */
  resume?(): Promise<void>
  /** Resolves once the extension writes nothing any more. */
  stop?(): Promise<void>

  /** `guard` runs an operator's booking under the bank's protection against replays. */
  addRoutes(server: FastifyInstance, guard: ReplayGuard): void
  /** The JSON schema of the fields that `BooksCheck.report` returns. */
  readonly booksSchema?: { readonly properties: object; readonly required?: readonly string[] }
  readonly gauges?: readonly BankGauge[]
}

export type ReplayGuard = (reply: FastifyReply, book: () => Promise<unknown>) => Promise<unknown>

/** A metric with one label. */
export interface BankGauge {
  readonly name: string
  readonly help: string
  readonly label: string
  read(): Record<string, bigint | number>
}
