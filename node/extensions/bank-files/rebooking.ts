// Books the payees, batches and decisions of lost notes again. The caller holds the `books` mutex.
import type { AccountId } from '../../bank/accounts/accounts.ts'
import type { ItemKind } from '../../bank/extension.ts'
import { lend } from '../../bank/recovery/debts.ts'
import { advice } from '../../bank/recovery/missing.ts'
import type { WireContext } from './context.ts'
import { type DecisionItem, decide } from './decisions.ts'
import { collectArrears } from './draft.ts'
import { type BatchItem, bookBatch, type PayeeItem, setPayee } from './payouts.ts'
import type { Batch } from './wire.ts'

export const wireItemKinds = (context: WireContext) => ({
  payee: payeeKind(context),
  batch: batchKind(context),
  decision: decisionKind(context),
})

const payeeKind = (context: WireContext): ItemKind<PayeeItem> => ({
  isOrdered: false,
  async rebook({ account, payee, replaces }) {
    const stored = context.wires.payee(payee)?.time ?? 0
    if (stored <= payee.time || stored === replaces) await setPayee(context, { ...payee, account }, true)
    return true
  },
  describe: ({ payee }) => ({ what: `the IBAN of ${payee.role} ${payee.name}`, advice: advice.openAccount }),
})

const batchKind = (context: WireContext): ItemKind<BatchItem> => ({
  isOrdered: true,
  async rebook({ id, batch, skips }, isInTurn) {
    if (!batch) return context.wires.batch(id) !== undefined
    if (isInTurn) await rebookBatch(context, batch, skips)
    return isInTurn
  },
  // A batch has paid its other payees too.
  rebookDismissed: async ({ batch }) => batch && rebookBatch(context, batch, true),
  describe: ({ id, batch }) => ({ what: `batch ${id}`, advice: batch ? advice.wait : advice.importFile, mark: id }),
  // A batch or a decision of 0.5.0 has only the time of its order.
  timeOf: ({ batch }) => batch?.time,
})

const decisionKind = (context: WireContext): ItemKind<DecisionItem> => ({
  isOrdered: true,
  async rebook(item, isInTurn) {
    if (isInTurn) await rebookDecision(context, item)
    return isInTurn
  },
  // Later decisions need its number. This fails if the store has another one with that number, or lacks the one before.
  rebookDismissed: item => rebookDecision(context, { ...item, skips: true }),
  describe: ({ decision: { number, action, subject } }) => ({
    what: `decision ${number}: ${action} ${subject}`,
    advice: advice.wait,
  }),
  timeOf: ({ decision }) => decision.time,
})

async function rebookBatch(context: WireContext, batch: Batch, skips = false): Promise<void> {
  const debtors: AccountId[] = []
  for (const { source, amount } of context.wires.batch(batch.id) ? [] : batch.payouts) {
    const addressee = context.applications.addressee(source)
    if (!addressee || !('account' in addressee)) continue
    const draft = context.draft()
    lend(context, draft, addressee.account, BigInt(amount))
    await context.write(draft.operations)
    debtors.push(addressee.account)
  }
  try {
    await bookBatch(context, batch, undefined, skips)
  } finally {
    await context.recovery.collectDebts(debtors)
  }
}

async function rebookDecision(context: WireContext, { decision, skips }: DecisionItem): Promise<void> {
  await decide(context, { decision, isRestored: true, skips: skips === true })
  // The lost store has done this after each decision.
  await collectArrears(context)
}
