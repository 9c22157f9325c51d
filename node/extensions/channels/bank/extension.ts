// Adds channels to a bank: their escrow, the reputations of their clients, and the channels of a lost store.
import type { BankExtension } from '../../../bank/bank.ts'
import type { BankPart } from '../../../bank/extension.ts'
import { ChannelStore } from '../escrow/store.ts'
import { Channels } from './channels.ts'
import type { EscrowContext } from './context.ts'
import { checkEscrow, escrowHoldings } from './escrow.ts'
import { fundUnbacked, pledgedToChannels } from './lost-channels.ts'
import { Reputations } from './reputation.ts'
import { ReputationStore } from './reputation-store.ts'
import { addChannelRoutes, booksSchema } from './routes.ts'

interface ChannelsPart extends BankPart {
  readonly channels: Channels
  readonly reputations: Reputations
}

export const bankChannels: BankExtension<EscrowContext, ChannelsPart> = {
  stores: (database, { accounts }) => ({
    channels: new ChannelStore(database),
    reputations: new ReputationStore(database, accounts),
  }),

  hooks: context => ({
    pledged: (account, purpose) => pledgedToChannels(context, account, purpose),
    collectDebts: (draft, debtors) => fundUnbacked(context, draft, debtors),
    holdings: keys => escrowHoldings(context, keys),
    booksCheck: () => ({ report: (balances, faults) => checkEscrow(context, balances, faults) }),
  }),

  part(bank) {
    const channels = new Channels(bank.context, bank.client, () => bank.fence())
    const reputations = new Reputations(bank.context, bank.client)
    return {
      channels,
      reputations,
      catchUp: () => channels.catchUp(),
      resume: () => channels.resume(),
      stop: () => channels.stop(),
      addRoutes: server => addChannelRoutes(server, bank, channels, reputations),
      booksSchema,
    }
  },
}
