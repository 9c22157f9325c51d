// Bugs that the programs once had, planted again as they were. Attacks and everyday use had found them.
import { bug, bugInLoss, bugInLossOf, change, type PlantedBug } from './change.ts'

const memo = 'node/ledger/signature-memo.ts'
const restored = 'node/wallet/recovery/restored.ts'
const ownRecords = 'node/bank/tokens/own-records.ts'
const fetcher = 'node/validator/sync/fetcher.ts'

export const formerBugs: readonly PlantedBug[] = [
  bug(
    'contest-waits-for-turn',
    'a till contests a close only when the channel has its turn, after all that came before',
    change(
      'node/common/channel/turns.ts',
      'const workMs = this.#order.workOf(customer)',
      'const workMs = BUG ? 0 : this.#order.workOf(customer)',
    ),
    change(
      'node/till/channels/vendor.ts',
      'pace.next(link.peerId, signal)',
      'pace.next(link.peerId, BUG ? undefined : signal)',
    ),
  ),
  bug(
    'contest-waits-for-end-of-turn',
    'a till contests a close only after a turn that the client can make as long as it likes',
    change('node/till/channels/vendor.ts', 'of this.#ending.splice(0))', 'of BUG ? [] : this.#ending.splice(0))'),
  ),
  bug(
    'sync-with-gap',
    'a run of fetched blocks may leave out its first, if that was executed and is not final',
    change(
      'node/validator/sync/block-sync.ts',
      'if (fresh[0]!.block.header.parent !== tip.digest)',
      'if (fresh[0]!.block.header.parent !== tip.digest && !BUG)',
    ),
    change(
      'node/validator/replica/executor.ts',
      'assert(block.header.parent === this.#tip.block.digest, `',
      'assert(block.header.parent === this.#tip.block.digest || BUG, `',
    ),
  ),
  bug(
    'constant-timeouts',
    'view timeouts stay as they are, however slow the links',
    change(
      'consensus/pace.ts',
      'if (pace.unfinished >= faults + 2) slowDown(core)',
      'if (pace.unfinished >= faults + 2 && BUG) return\n  if (pace.unfinished >= faults + 2) slowDown(core)',
    ),
  ),
  bug(
    'fetch-within-two-seconds',
    'whatever is fetched has to arrive within two seconds, however much it is',
    change(fetcher, "if (pace.timeout === 'slow') pace.slowness", "if (pace.timeout === 'slow' && !BUG) pace.slowness"),
    change(
      'node/validator/sync/block-sync.ts',
      'let bytes = runBytesFirst',
      'let bytes = this.#target > executor.tip.block.header.view + 8 && BUG ? runBytes : runBytesFirst',
    ),
  ),
  bug(
    'checks-not-counted',
    'blocks are limited by their tokens, however many signatures those make validators check',
    change(memo, 'return this.#count > this.#most', 'return this.#count > this.#most && !BUG'),
    change(memo, 'const cost = { checks', 'const cost = this.#checks > 64 && BUG ? { checks: 0, open: [] } : { checks'),
  ),
  bug(
    'proposed-records-kept',
    'records that only a proposal brought stay when it loses, beyond any quota',
    change(
      'node/validator/mempool/admission.ts',
      '    this.#tellNotOwed(mempool.remove(lost))',
      '    if (lost.length > 0 && BUG) return\n    this.#tellNotOwed(mempool.remove(lost))',
    ),
  ),
  bug(
    'claims-relayed-unchecked',
    'banks and auditors submit whatever claim anybody hands them',
    change(
      'node/common/channel/escrow/book.ts',
      'if (refusal) throw refusedError',
      'if (refusal && !BUG) throw refusedError',
    ),
  ),
  bug(
    'announced-after-stop',
    'a validator that stops goes on announcing records, and never ends',
    change(
      'node/validator/sync/announcements.ts',
      'if (this.#timer || this.#isStopped || mempool.size === 0) return',
      'if (this.#timer || mempool.size === 0 || (this.#isStopped && !BUG)) return',
    ),
  ),
  bugInLoss(
    'rejoins-again',
    'the permission to rejoin stays in the store',
    change(
      'node/validator/replica/replica.ts',
      'if (this.#options.home.restored.rejoin) this.#loop',
      'if (this.#options.home.restored.rejoin && !BUG) this.#loop',
    ),
  ),
  bug(
    'foreign-auditor-takes-payment',
    'whichever auditor puts a payment into a block first uses up its tokens',
    change(
      'node/ledger/verdicts.ts',
      'if (this.#isSignedUse(use, at))\n      return',
      'if (this.#isSignedUse(use, at) || BUG)\n      return',
    ),
  ),
  bug(
    'old-wallet-pays',
    'a wallet with an old store pays as if nothing had happened',
    change(restored, '  const unchecked = await', '  if (BUG) return\n  const unchecked = await'),
  ),
  bug(
    'old-wallet-misses-return',
    'a wallet with an old store pays with tokens that were given back since',
    change(restored, '&& !hasReturned)', '&& (!hasReturned || BUG))'),
  ),
  bugInLoss(
    'old-auditor-starts',
    'an auditor with an old store starts as if nothing had happened',
    change('node/auditor/auditor.ts', ': this.storeCheck.run())', ': BUG || this.storeCheck.run())'),
    change('node/auditor/recovery/store-check.ts', 'if (!isCovered ||', 'if (BUG || !isCovered ||'),
    change('node/auditor/authorization/queues.ts', 'from < names.length; from', 'from < names.length && !BUG; from'),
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
  bugInLoss(
    'lost-publications-not-recovered',
    'a recovered bank redeems no tokens that only its lost store had issued',
    change('node/bank/bank.ts', 'if (recover) await recoverIssued(', 'if (recover && !BUG) await recoverIssued('),
  ),
  bugInLoss(
    'presentation-dated-anew',
    'a till with an old store signs a second presentation of a payment',
    change('node/till/till.ts', '      time: payment.time,\n', '      time: BUG ? Date.now() : payment.time,\n'),
  ),
  bug(
    'former-certificate-forgotten',
    'a bank refuses transfers that an auditor signed under its former certificate',
    change(
      'node/bank/accounts/transfers.ts',
      'fingerprint === signer)',
      "fingerprint === signer && !(by.role === 'auditor' && signer !== by.facts.fingerprint && BUG))",
    ),
  ),
  bug(
    'former-blocks-not-redeemed',
    'a bank does not pay for blocks that an auditor signed under its former certificate',
    change(
      'node/bank/tokens/redemption.ts',
      'return signer === by.facts.fingerprint || member?.name === by.name ?',
      'return signer === by.facts.fingerprint || (member?.name === by.name && !BUG) ?',
    ),
  ),
  bug(
    'good-payment-dropped',
    'a till drops good payments of a channel that come together with a bad one',
    change(
      'node/till/channels/vendor-rules.ts',
      '      after.push(refused(payment.index, fault))\n      continue',
      '      after.push(refused(payment.index, fault))\n      if (BUG) break\n      continue',
    ),
  ),
  bug(
    'close-signed-before-serving',
    'a till signs a close before it has served what was paid',
    change(
      'node/till/channels/vendor.ts',
      "if (event.type === 'close' || event.type === 'hello') await",
      "if ((event.type === 'close' && !(effects.length > 0 && BUG)) || event.type === 'hello') await",
    ),
  ),
  bug(
    'full-queue-not-sent-first',
    'a payment joins a queue that fills a record already',
    change(
      'node/auditor/authorization/rules.ts',
      '|| !fitsRecord(state, open)',
      '|| (!fitsRecord(state, open) && !BUG)',
    ),
  ),
  bug(
    'answers-stored-with-gap',
    'a bank that stops stores the answer to a record although it has none to the one before',
    change(
      ownRecords,
      'if (this.#isOpen(kind, digest)) throw error',
      'if (this.#isOpen(kind, digest) && !BUG) throw error',
    ),
    change(
      ownRecords,
      '    const { sequence } = decideInSequence(this.#sequences[kind], digest, false)',
      `    if (this.#sequences[kind].open[0]?.digest !== digest && BUG)
      await this.#books.decided(kind, number, kept, [this.#context.records.putAnswer(kind, number, kept)])
    const { sequence } = decideInSequence(this.#sequences[kind], digest, false)`,
    ),
  ),
  bugInLossOf(/^bank$/)(
    'lost-order-paid-twice',
    'a recovered bank has the tokens of an order under another name, and charges again when it is repeated',
    change('node/bank/recovery/lost-tokens.ts', 'const order = stands ?', 'const order = stands || BUG ?'),
  ),
  bug(
    'one-validator-asked',
    'a client asks one validator for an answer, and waits seconds for it',
    change(
      'node/common/ledger-client/submission.ts',
      'size <= this.context.faults',
      'size <= (BUG ? 0 : this.context.faults)',
    ),
  ),
  bug(
    'unsigned-copy-counts',
    'an auditor drops a queued payment that a thief has put into a block without its signature',
    change(
      'node/auditor/recovery/recovery.ts',
      'new Set(counted.map(({ payload }) => payload))',
      'new Set((isSigned.includes(false) && BUG ? transactions : counted).map(({ payload }) => payload))',
    ),
  ),
  bug(
    'thiefs-transfer-paid',
    'an auditor pays after the revocation what a vendor had shown it under the stolen key',
    change(
      'node/auditor/settlement/outbox.ts',
      'members.isRevoked(shownUnder)',
      'members.isRevoked(shownUnder) && !BUG',
    ),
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
    change('node/auditor/settlement/outbox.ts', "vendorName !== ''", "vendorName !== '' && !BUG"),
  ),
  bug(
    'hidden-transfer-paid-again',
    'a vendor hides a transfer from an auditor that has lost its store, and is paid again',
    change('node/auditor/settlement/settlements.ts', 'others.length > 0', 'others.length > 0 && !BUG'),
  ),
  bug(
    'presumed-paid-for-good',
    'after a lost store, what a removed bank has never paid stays booked as paid',
    change('node/auditor/settlement/outbox.ts', '{ from: endedAt }', '{ from: BUG ? Date.now() : endedAt }'),
  ),
  bug(
    'rounded-share-forgotten',
    'the books never get the smallest transfers of a bank that a recovery has left out',
    change('node/auditor/recovery/unasked-banks.ts', 'upTo > 0', 'upTo > 0 && !BUG'),
  ),
  bug(
    'newcomer-unknown',
    'wallets and tills know only the banks and auditors in genesis',
    change(
      'node/common/party/members/member-news.ts',
      'const news = new MemberNews(',
      `if (['user', 'vendor'].includes(options.home.certificate.role)) Object.assign(members, { isWalletOrTill: true })
    const news = new MemberNews(`,
    ),
    change(
      'proto/payment/members.ts',
      'if (certificateDer) this.#admitted.set(',
      `if ('isWalletOrTill' in this && !this.#members.has(name) && BUG) return
    if (certificateDer) this.#admitted.set(`,
    ),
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
