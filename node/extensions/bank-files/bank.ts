// Adds bank files to a bank: it books the statements of its account at a real bank, and pays out in batches.
import { isWireKind } from '../../bank/accounts/accounts.ts'
import type { BankExtension } from '../../bank/bank.ts'
import { addOperationRoutes } from '../../platform/http/operation.ts'
import { object, report } from '../../platform/http/schemas.ts'
import type { WireContext } from './context.ts'
import { collectArrears } from './draft.ts'
import { releaseWaiting } from './imports.ts'
import { wireOperations } from './operations.ts'
import { PayerIndex } from './payer-index.ts'
import { wireItemKinds } from './rebooking.ts'
import { reconciliationCheck } from './reconciliation.ts'
import { findByPayment, indexPayers } from './search.ts'
import { WireStore } from './store.ts'
import { sumOf } from './wire.ts'

export const bankFiles: BankExtension<WireContext> = {
  stores: database => ({ wires: new WireStore(database), payers: new PayerIndex(database) }),

  hooks: context => ({
    afterOpening: keys => releaseWaiting(context, keys),
    // A deposit pays arrears at once. Otherwise the next plan of payouts would, which leaves no note for a restore.
    afterDeposit: () => collectArrears(context),
    // A batch from a kept file charges what a payee lacks as arrears, and a payout collects those itself.
    pledged: async (account, purpose) => (purpose === 'spending' ? context.wires.arrearsOf(account) : 0n),
    items: wireItemKinds(context),
    async holdings(keys) {
      const pending = await context.wires.pendingPayouts()
      return {
        debts: keys.reduce((sum, key) => sum + context.wires.arrearsOf(key), 0n),
        payouts: sumOf(pending.filter(({ account }) => account && keys.includes(account))),
      }
    },
    booksCheck: () => reconciliationCheck(context),
    findAccounts: text => findByPayment(context, text),
    bankDateOf({ kind, reference }) {
      // The reference of an entry that a wire has caused begins with the wire's id (`occasionOf`).
      const wire = isWireKind(kind) ? context.wires.wire(reference.split(',')[0]!) : undefined
      return wire?.date.match(/^\d{4}-\d\d-\d\d$/)?.[0]
    },
  }),

  part: bank => ({
    buildIndexes: () => indexPayers(bank.context),
    addRoutes: (server, guard) => addOperationRoutes(server, wireOperations, bank, guard),
    booksSchema: object({}, { realAccount: report }),
  }),
}
