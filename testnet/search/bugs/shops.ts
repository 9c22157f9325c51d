// Bugs in tills and wallets, and in what they do in channels.
import { bug, bugInDeath, change, type PlantedBug } from './change.ts'

const till = 'node/till/till.ts'
const watch = 'node/till/channels/channel-watch.ts'

export const shopBugs: readonly PlantedBug[] = [
  bug(
    'refunded-order-kept',
    'a wallet keeps an order open for ever that the ledger has refused and the bank refunded',
    change('node/wallet/orders.ts', 'fields.refunded === true)', '(fields.refunded === true && !BUG))'),
  ),
  bug(
    'thiefs-decline-final',
    'a till never finds out that it was paid for a sale that a thief has declined',
    change('node/till/recovery/lost-sales.ts', 'else if (mayBeForged ||', 'else if ((mayBeForged && !BUG) ||'),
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
    'revoked-reply-believed',
    'tills and wallets believe the replies of a key that they know to be revoked',
    change(
      'node/common/http/client.ts',
      'verifyReply(checks, peer,',
      "verifyReply(BUG && peer.role !== 'vendor' && ['user', 'vendor'].includes(identity.certificate.role) ? new CertificateChecks(identity.roots) : checks, peer,",
    ),
  ),
  bug(
    'wallet-gives-up',
    'a wallet that has once failed to reach its auditor never pays again',
    change(
      'node/wallet/wallet.ts',
      '      this.#isCurrent = undefined\n',
      '      this.#isCurrent = undefined\n      if (BUG) this.pay = () => Promise.reject(error)\n',
    ),
  ),
  bug(
    'sale-waits-for-removed-auditor',
    'a till waits for ever for the verdict of an auditor that was removed',
    change(till, '        hasEnded ||', '(hasEnded && !(authorization && BUG)) ||'),
  ),
  bug(
    'revoked-user-served',
    'tills and auditors go on serving a user who was revoked',
    change(
      'node/common/http/identity.ts',
      '=> members.isDead(fingerprint))',
      "=> members.isDead(fingerprint) && !(role === 'user' && BUG))",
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
    'delivered-while-pending',
    'the till delivers before the auditor has approved',
    change(
      'node/till/rules.ts',
      "    case 'pending':\n      return 'waiting'",
      "    case 'pending':\n      return BUG ? 'delivered' : 'waiting'",
    ),
  ),
  bugInDeath(
    'open-sales-forgotten',
    'a till that starts does not go on with its open sales',
    change(till, 'till.#pursue(store.sale(digest)!, true)', 'if (!BUG) till.#pursue(store.sale(digest)!, true)'),
  ),
  bugInDeath(
    'sale-not-written',
    'the till presents a payment that is not on its disk',
    change(
      till,
      '    await this.#persist(this.store.putSale(sale))\n',
      '    const stored = this.#persist(this.store.putSale(sale))\n    if (!BUG) await stored\n',
    ),
  ),
  bug(
    'sale-refused-at-deadline',
    'the till refuses a sale after its deadline, although the auditor may have approved it',
    change(
      till,
      '(await this.#auditors.isUnknown(auditor, digest, end))',
      '(BUG || (await this.#auditors.isUnknown(auditor, digest, end)))',
    ),
  ),
  bugInDeath(
    'receipt-not-written',
    'the till gives a receipt that is not on its disk',
    change(
      till,
      '      await this.#persist(this.store.putStatus(sale))\n',
      '      { const stored = this.#persist(this.store.putStatus(sale)); if (!BUG) await stored }\n',
    ),
  ),
  bug(
    'payment-sent-before-written',
    'a wallet sends a payment while it is still writing it down',
    change(
      'node/wallet/payments.ts',
      "await this.#book.note(entry, { type: 'pledge', to: digest, tokens })",
      "const noted = this.#book.note(entry, { type: 'pledge', to: digest, tokens })\nawait (BUG ? void noted.catch(() => {}) : noted)",
    ),
    change(
      'node/wallet/wallet.ts',
      'const run = this.book\n      .written()',
      'const run = (BUG ? Promise.resolve() : this.book.written())',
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
    'close-unanswered',
    'the till does not look at what the ledger says of its channels',
    change(
      watch,
      '(told?.statuses ?? []).map(learn)',
      '(told?.statuses ?? []).map(certified => BUG || learn(certified))',
    ),
  ),
  bug(
    'claim-not-repeated',
    'the till gives a claim up after one failure',
    change(
      watch,
      '      if (certified) await learn(certified)\n',
      '      if (!certified && BUG) return\n      if (certified) await learn(certified)\n',
    ),
  ),
  bugInDeath(
    'unit-served-before-written',
    'the till serves payments of a channel that are not on its disk',
    change(
      'node/till/channels/vendor.ts',
      '    await this.#persist(effects)\n',
      '    const stored = this.#persist(effects)\n    if (!BUG) await stored\n',
    ),
  ),
  bug(
    'restored-tokens-unchecked',
    'a restored wallet spends tokens that wait in the queue of its auditor',
    change(
      'node/wallet/recovery/restored.ts',
      "&& atAuditor[at] === 'unknown' &&",
      "&& (atAuditor[at] === 'unknown' || BUG) &&",
    ),
  ),
  bug(
    'later-orders-not-found',
    'a restored wallet never gets the tokens that were ordered after its backup',
    change('node/wallet/orders.ts', 'if (time === undefined)', 'if (time === undefined || (!isReplayed && BUG))'),
  ),
  bug(
    'order-follows-wallet',
    'a wallet repeats an open order at the bank that it names now, and pays twice',
    change(
      'node/wallet/orders.ts',
      'const bank = book.bankOf(entry)',
      'const bank = book.bankOf(entry) !== home.own.bank && BUG ? home.own.bank : book.bankOf(entry)',
    ),
  ),
]
