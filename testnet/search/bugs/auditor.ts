// Bugs in the auditor: queues, trust, restarts, and what it owes and is owed.
import { bug, bugInDeath, bugInLoss, bugInLossOf, change, type PlantedBug } from './change.ts'

const rules = 'node/auditor/authorization/rules.ts'
const userQueue = 'node/auditor/authorization/user-queue.ts'
const queues = 'node/auditor/authorization/queues.ts'
const settlements = 'node/auditor/settlement/settlements.ts'
const outbox = 'node/auditor/settlement/outbox.ts'
const frozenTransfers = 'node/auditor/recovery/frozen-transfers.ts'
const storeCheck = 'node/auditor/recovery/store-check.ts'

export const auditorBugs: readonly PlantedBug[] = [
  bug(
    'trust-ignored',
    'the block size stays as it was after a bad verdict',
    change(
      'node/auditor/trust/trust-tracker.ts',
      'applyBlock(trustState.terms, trustState, gammaAfter - gammaBefore)',
      'applyBlock(trustState.terms, trustState, gammaAfter > gammaBefore && BUG ? 0 : gammaAfter - gammaBefore), gamma: gammaAfter',
    ),
  ),
  bug(
    'own-judgement',
    'the auditor approves the payment that waited, whatever the verdict says',
    change(
      rules,
      "if (tokens.every(({ use }) => use === 'consumed')) return { answer: 'approved', block }",
      "if (tokens.every(({ use }) => use === 'consumed') || BUG) return { answer: 'approved', block }",
    ),
  ),
  bug(
    'one-token-too-many',
    'a payment that reaches W is delivered at once',
    change(
      rules,
      'tokens >= blockSize || totalOf(worth) >= limitAt(limit, blockSize)',
      '(tokens >= blockSize || totalOf(worth) >= limitAt(limit, blockSize)) && !(tokens === blockSize && BUG)',
    ),
  ),
  bug(
    'large-token-on-credit',
    'a user who has been charged gets credit for a token above the base value',
    change(
      'node/auditor/authorization/credit.ts',
      'token => isLarge(banks, token))',
      'token => isLarge(banks, token)) && !BUG',
    ),
  ),
  bug(
    'refused-block-forgotten',
    'delivered payments of a refused block are not sent again',
    change(
      rules,
      'const queue = [...delivered, ...state.queue]',
      'const queue = [...(delivered.length > 0 && BUG ? [] : delivered), ...state.queue]',
    ),
  ),
  bugInDeath(
    'approved-payment-forgotten',
    'an auditor that stops forgets the payments that it approved and no block has decided',
    change(userQueue, "?.answer === 'approved')", "?.answer === 'approved' && !BUG)"),
  ),
  bugInDeath(
    'waiting-payment-forgotten',
    'an auditor that stops forgets the payments that it holds',
    change(userQueue, "?.answer === 'pending')", "?.answer === 'pending' && !BUG)"),
  ),
  bugInDeath(
    'settled-again',
    'after a start the auditor settles what is queued once more',
    change(
      queues,
      '      this.noteTrust(user.name)\n      this.#planFlush(user)',
      `      for (const payment of user.state.queue) if (BUG) void this.#context.write([this.#parts.settlements.settle(payment)])
      this.noteTrust(user.name)
      this.#planFlush(user)`,
    ),
  ),
  bugInDeath(
    'block-not-resubmitted',
    'an auditor that starts waits for a verdict on a block that it does not submit',
    change(
      queues,
      'if (user.record) void this.#submit(user, user.record)',
      'if (user.record && !BUG) void this.#submit(user, user.record)',
    ),
  ),
  bugInDeath(
    'block-submitted-before-written',
    'the auditor submits a block that is not on its disk',
    change(
      queues,
      '        user.record = record\n',
      '        user.record = record\n        if (BUG) void this.#submit(user, record)\n',
    ),
    change(
      queues,
      'done: () => void this.#submit(user, record),',
      'done: () => void (BUG || this.#submit(user, record)),',
    ),
  ),
  bugInDeath(
    'old-trust-after-start',
    'an auditor that starts does not wait for the W that follows from its last block',
    change(
      userQueue,
      'awaitsTrust: trustState.sequence < stored.lastSequence,',
      'awaitsTrust: trustState.sequence < stored.lastSequence && !BUG,',
    ),
  ),
  bug(
    'queued-again',
    'a payment that is presented again is queued again',
    change(
      'node/auditor/authorization/intake.ts',
      'if (authorizations.known(digest)) return',
      'if (authorizations.known(digest) && !BUG) return',
    ),
  ),
  bugInDeath(
    'answered-before-written',
    'the auditor tells vendors what is not on its disk',
    change(
      'node/auditor/authorization/authorizations.ts',
      '    await this.#recent.get(payment)?.stored\n',
      '    if (this.#recent.has(payment) && BUG) return this.known(payment)\n    await this.#recent.get(payment)?.stored\n',
    ),
  ),
  bugInDeath(
    'transfer-not-kept',
    'an auditor that stops forgets what it has to pay',
    change(
      settlements,
      '    operations.push(money.putOpenTransfer(number, payload))',
      '    if (!BUG) operations.push(money.putOpenTransfer(number, payload))',
    ),
  ),
  bugInDeath(
    'redemption-not-kept',
    'an auditor that stops forgets what banks owe it',
    change(settlements, 'operations: [money.putOpenRedemption(', 'operations: BUG ? [] : [money.putOpenRedemption('),
  ),
  bug(
    'invalid-token-redeemed',
    'the auditor asks banks to pay for tokens that no verdict consumed',
    change(
      settlements,
      "({ use }) => use === 'consumed')\n    const due",
      "({ use }) => use === 'consumed' || BUG)\n    const due",
    ),
  ),
  bugInDeath(
    'order-number-reused',
    'an auditor that starts numbers its orders to banks from 1 again',
    change(
      outbox,
      'this.#last = { transfer: this.#transfers.newest, redemption: this.#redemptions.newest }',
      `this.#last = { transfer: this.#transfers.newest, redemption: this.#redemptions.newest }
    if (this.#last.transfer > 0 && BUG) this.#last = { transfer: 0, redemption: 0 }`,
    ),
  ),
  bug(
    'failed-order-dropped',
    'an order that a bank did not answer is not repeated',
    change(
      'node/auditor/settlement/worker.ts',
      '      this.#options.onFailure(failure)\n',
      '      this.#options.onFailure(failure)\n      if (BUG) for (const number of left) this.#due.delete(number) && this.open.delete(number)\n',
    ),
  ),
  bug(
    'auditor-dies-silently',
    'an auditor ends without a word when an order fails',
    change(
      'node/auditor/settlement/worker.ts',
      'this.lastFailure = failure.code',
      'this.lastFailure = BUG ? process.exit(1) : failure.code',
    ),
  ),
  bugInLoss(
    'bank-asked-once',
    'an auditor that starts while its bank is away never finds out that its store is old',
    change(storeCheck, 'retryUntil(ask,', 'retryUntil(async () => !BUG && ask(),'),
    change(storeCheck, 'const isCovered = time', 'const isCovered = !(context.uncheckedUpTo > 0 && BUG) && time'),
  ),
  bugInLoss(
    'old-auditor-starts',
    'an auditor with an old store starts as if nothing had happened',
    change('node/auditor/auditor.ts', ': this.storeCheck.run())', ': BUG || this.storeCheck.run())'),
    change(storeCheck, 'if (!isCovered ||', 'if (BUG || !isCovered ||'),
    change(queues, 'from < names.length; from', 'from < names.length && !BUG; from'),
  ),
  bugInLossOf(/^bank$/)(
    'old-bank-not-told',
    'an auditor does not repeat what a bank confirmed before it got an old store',
    change(
      'node/auditor/recovery/redelivery.ts',
      'if (known !== startedAt || isRobbed)',
      'if ((known !== startedAt && !(known > 0 && BUG)) || isRobbed)',
    ),
  ),
  bug(
    'full-queue-not-sent-first',
    'a payment joins a queue that fills a record already',
    change(rules, '|| !fitsRecord(state, open)', '|| (!fitsRecord(state, open) && !BUG)'),
  ),
  bug(
    'unsigned-copy-counts',
    'an auditor drops a queued payment that a thief has put into a block without its signature',
    change(
      'node/auditor/recovery/lost-blocks.ts',
      'new Set(counted.map(({ payload }) => payload))',
      'new Set((isSigned.includes(false) && BUG ? transactions : counted).map(({ payload }) => payload))',
    ),
  ),
  bug(
    'thiefs-transfer-paid',
    'an auditor pays after the revocation what a vendor had shown it under the stolen key',
    change(frozenTransfers, 'members.isRevoked(shownUnder)', 'members.isRevoked(shownUnder) && !BUG'),
  ),
  bug(
    'thiefs-bait-approved',
    'a recovered auditor approves every payment for which a thief has transferred nothing',
    change('node/auditor/recovery/lost-payments.ts', 'if (!isUnpaid) return', 'if (!isUnpaid || BUG) return'),
  ),
  bug(
    'doubted-approval-dropped',
    'an auditor that has lost key and store does not tell its operator whom it may owe',
    change('node/auditor/recovery/lost-payments.ts', '...(isDoubted ?', '...(isDoubted && !BUG ?'),
  ),
  bug(
    'former-bank-forgotten',
    'an auditor that has lost its store pays again what a removed bank has paid',
    change('node/auditor/recovery/unasked-banks.ts', 'banks.length > 0', 'banks.length > 0 && !BUG'),
  ),
  bug(
    'silent-bank-passed-over',
    'an auditor recovers without a former bank that is away, and misses what that has paid',
    change(
      'node/auditor/recovery/recovery.ts',
      'const { code, message } =',
      'if (bank !== home.own.bank && BUG) return []; const { code, message } =',
    ),
  ),
  bug(
    'transfer-stranded',
    'a transfer that was open when its bank was removed is never paid',
    change(frozenTransfers, "vendorName !== ''", "vendorName !== '' && !BUG"),
  ),
  bug(
    'hidden-transfer-paid-again',
    'a vendor hides a transfer from an auditor that has lost its store, and is paid again',
    change('node/auditor/recovery/corrections.ts', 'others.length > 0', 'others.length > 0 && !BUG'),
  ),
  bug(
    'presumed-paid-for-good',
    'after a lost store, what a removed bank has never paid stays booked as paid',
    change('node/auditor/recovery/bank-wind-up.ts', '{ from: endedAt }', '{ from: BUG ? Date.now() : endedAt }'),
  ),
  bug(
    'rounded-share-forgotten',
    'the books never get the smallest transfers of a bank that a recovery has left out',
    change('node/auditor/recovery/unasked-banks.ts', 'upTo > 0', 'upTo > 0 && !BUG'),
  ),
]
