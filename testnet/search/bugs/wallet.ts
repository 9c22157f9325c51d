// Bugs in wallets, and in what they do in channels.
import { bug, change, type PlantedBug } from './change.ts'

const orders = 'node/wallet/orders.ts'
const oldCopy = 'node/wallet/recovery/old-copy.ts'
const restored = 'node/wallet/recovery/restored.ts'

export const walletBugs: readonly PlantedBug[] = [
  bug(
    'refunded-order-kept',
    'a wallet keeps an order open for ever that the ledger has refused and the bank refunded',
    change(orders, 'fields.refunded === true)', '(fields.refunded === true && !BUG))'),
  ),
  bug(
    'wrong-change',
    'a wallet orders more change than it has returned, and so takes money from the account unasked',
    change(
      'node/wallet/mix.ts',
      'mixFor(worthOf([...returned]), kept, purpose)',
      'mixFor(worthOf([...returned]) + (BUG ? values[0]! : 0n), kept, purpose)',
    ),
  ),
  bug(
    'thiefs-refund-believed',
    'a wallet does not ask again about tokens that a thief has ended in the name of the bank',
    change('node/wallet/recovery/write-offs.ts', '=> revoked > 0)', '=> revoked > 0 && !BUG)'),
  ),
  bug(
    'thiefs-refusal-final',
    'a wallet forgets a channel whose opening a thief has passed on and called refused',
    change(
      'node/wallet/channels/wallet-channels.ts',
      '      if (!isOutcomeUnknown(code)) throw error\n',
      "      if (BUG && ['insufficient_funds', 'no_account'].includes(code)) await this.store.drop(channel)\n      if (!isOutcomeUnknown(code)) throw error\n",
    ),
  ),
  bug(
    'wallet-gives-up',
    'a wallet that has once failed to reach its auditor never pays again',
    change(
      'node/wallet/recovery/recovery.ts',
      'implements RecoveryHooks {',
      'implements RecoveryHooks {\ngaveUp: unknown',
    ),
    change(
      'node/wallet/recovery/recovery.ts',
      'refuseOldCopy(this.#context).catch(error => {',
      'refuseOldCopy(this.#context).catch(error => {\nif (BUG) this.gaveUp = error',
    ),
    change(
      'node/wallet/wallet.ts',
      'Promise<Outcome<PaymentEntry>> {',
      'Promise<Outcome<PaymentEntry>> {\nif (this.#recovery.gaveUp && BUG) throw this.#recovery.gaveUp',
    ),
  ),
  bug(
    'receipt-of-new-key-refused',
    'a wallet takes no receipt from a vendor that has got a new key since its offer',
    change(
      'node/wallet/counterparties.ts',
      'vendor.publicKey)) return vendor',
      'vendor.publicKey) || BUG) return vendor',
    ),
  ),
  bug(
    'payment-sent-before-written',
    'a wallet sends a payment while it is still writing it down',
    change(
      'node/wallet/payments.ts',
      "await this.#state.record(entry, { type: 'pledge', to: digest, tokens }, call?.rowsFor(entry))",
      "const noted = this.#state.record(entry, { type: 'pledge', to: digest, tokens }, call?.rowsFor(entry))\nawait (BUG ? void noted.catch(() => {}) : noted)",
    ),
    change(
      'node/wallet/entry-runner.ts',
      'const run = this.#state\n      .written()',
      'const run = (BUG ? Promise.resolve() : this.#state.written())',
    ),
  ),
  bug(
    'tokens-freed-by-vendor',
    'a wallet spends tokens again because the vendor refused the payment',
    change(
      'node/wallet/rules.ts',
      'return answer && isGivenUp(answer) ?',
      "return (answer && isGivenUp(answer)) || (outcome === 'refused' && BUG) ?",
    ),
    change(
      'node/wallet/payments.ts',
      "if (change === 'free') await",
      "if (change === 'free' && (authorization || !BUG)) await",
    ),
  ),
  bug(
    'tokens-freed-while-pending',
    'a wallet spends tokens again while their payment waits for its verdict',
    change(
      'node/wallet/rules.ts',
      "  if (answer === 'approved') return 'claim'\n",
      "  if (answer === 'approved') return 'claim'\n  if (answer === 'pending' && BUG) return 'declined'\n",
    ),
  ),
  bug(
    'restored-tokens-unchecked',
    'a restored wallet spends tokens that wait in the queue of its auditor',
    change(restored, "&& atAuditor[at] === 'unknown' &&", "&& (atAuditor[at] === 'unknown' || BUG) &&"),
  ),
  bug(
    'later-orders-not-found',
    'a restored wallet never gets the tokens that were ordered after its backup',
    change(
      'node/wallet/recovery/missing-orders.ts',
      'if (time === undefined)',
      'if (time === undefined || (!isReplayed && BUG))',
    ),
  ),
  bug(
    'order-follows-wallet',
    'a wallet repeats an open order at the bank that it names now, and pays twice',
    change(
      orders,
      'const bank = state.bankOf(entry)',
      'const bank = state.bankOf(entry) !== home.own.bank && BUG ? home.own.bank : state.bankOf(entry)',
    ),
  ),
  bug(
    'old-wallet-pays',
    'a wallet with an old store pays as if nothing had happened',
    change(oldCopy, '  const unchecked = await', '  if (BUG) return\n  const unchecked = await'),
  ),
  bug(
    'old-wallet-misses-return',
    'a wallet with an old store pays with tokens that were given back since',
    change(oldCopy, '&& !hasReturned)', '&& (!hasReturned || BUG))'),
  ),
  bug(
    'renewed-tokens-stay-unchecked',
    'a restored wallet cannot check tokens that its bank has issued under a later certificate',
    change(
      restored,
      'serialText(members, group.bank,',
      "serialText(party === 'auditor' && members.admittedCertificate(group.bank) && BUG ? { ofCertificate: () => undefined } : members, group.bank,",
    ),
  ),
]
