// The extensions of a shipped bank. Every shipped program opens a bank with all of them, or stored escrow and payouts would
// drop out of its books.

import type { Plain } from '../../proto/formatting.ts'
import { Books } from '../bank/accounts/books.ts'
import type { BooksJson } from '../bank/api/json.ts'
import type { BankExtension } from '../bank/bank.ts'
import type { BankHome } from '../bank/home.ts'
import { bankFiles } from './bank-files/bank.ts'
import type { WireContext } from './bank-files/context.ts'
import type { Reconciliation } from './bank-files/reconciliation.ts'
import type { EscrowContext } from './channels/bank/context.ts'
import type { EscrowBooks } from './channels/bank/escrow.ts'
import { bankChannels } from './channels/bank/extension.ts'
import { joining } from './joining/bank.ts'
import { postgres } from './postgres/extension.ts'

/**
 * Bank files and joining read each other's tables, so a bank has both or neither. Joining comes after bank files, because
 * an application must end only once its account has got the credits that waited for it.
 */
export const bankExtensions: readonly BankExtension[] = [bankFiles, bankChannels, joining, postgres]

/** The context of a bank that has all extensions. */
export type FullContext = WireContext & EscrowContext

/** The books of such a bank. `realAccount` is absent until a statement is imported. */
export type FullBooksJson = BooksJson & Plain<EscrowBooks & { readonly realAccount?: Reconciliation }>

/** Does work on the store of a stopped bank. Throws `store_locked` while it runs. */
export async function withStore<T>(home: BankHome, work: (context: FullContext) => Promise<T>): Promise<T> {
  const books = await Books.open({ home, extensions: bankExtensions })
  try {
    return await work(books.context as FullContext)
  } finally {
    await books.close()
  }
}
