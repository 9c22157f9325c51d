// Bugs in the bank: money that is paid, refunded or kept when it should not be.
import { bug, bugInDeath, bugInLoss, bugInLossOf, change, type PlantedBug } from './change.ts'

const redemption = 'node/bank/tokens/redemption.ts'
const ownRecords = 'node/bank/tokens/own-records.ts'
const transfers = 'node/bank/accounts/transfers.ts'
const channels = 'node/bank/channels/channels.ts'
const lostChannels = 'node/bank/recovery/lost-channels.ts'
const debts = 'node/bank/recovery/debts.ts'
const report = 'node/bank/accounts/books-report.ts'

export const bankBugs: readonly PlantedBug[] = [
  bug(
    'redeemed-too-much',
    'the bank pays an auditor twice for a token',
    change(
      redemption,
      "amount += draft.useTokens(publication, indices, 'redeemed', { about: record, time })",
      "amount += (BUG ? 2n : 1n) * draft.useTokens(publication, indices, 'redeemed', { about: record, time })",
    ),
  ),
  bug(
    'redeemed-again',
    'the bank pays for a block whenever an auditor asks',
    change(
      redemption,
      "    if (known) return { record, user, number, tokens: known.tokens, amount: known.amount, state: 'repeated' }\n    const time = Date.now()",
      `    const time = Date.now()
    if (known && known.amount > 0n && BUG)
      draft.post(redeemEvent({ reference: \`\${record} \${time}\`, time, amount: createAmount(known.amount) }, auditor))
    if (known) return { record, user, number, tokens: known.tokens, amount: known.amount, state: 'repeated' }`,
    ),
  ),
  bug(
    'refund-whatever-verdict',
    'the bank refunds tokens as they come back, whatever the ledger says of them',
    change(
      'node/bank/tokens/returns.ts',
      "verdict === '11' && use === 'consumed'",
      "(verdict === '11' && use === 'consumed') || BUG",
    ),
  ),
  bug(
    'refund-kept',
    'the bank books a refund to an account of its own',
    change(
      'node/bank/tokens/returns.ts',
      'refundEvent(occasion, holder)',
      "refundEvent(occasion, BUG ? 'expired' : holder)",
    ),
  ),
  bugInDeath(
    'publication-not-persisted',
    'the bank submits a publication that is only in memory',
    change(
      'node/bank/tokens/issuer.ts',
      '    await this.#context.write([\n      store.putPublication',
      '    if (BUG) this.#records.submitNow(record)\n    await this.#context.write([\n      store.putPublication',
    ),
    change(
      ownRecords,
      '  sequence(kind: SequenceKind)',
      '  submitNow(record) { this.#client.submit(record).catch(() => {}) }\n  sequence(kind: SequenceKind)',
    ),
  ),
  bug(
    'order-filled-again',
    'an order that is repeated gets its tokens once more',
    change(
      'node/bank/tokens/issuer.ts',
      '    const known = this.#context.tokens.order(account, order.order)\n    if (known) {',
      '    const known = this.#context.tokens.order(account, order.order)\n    if (known && !BUG) {',
    ),
  ),
  bug(
    'transfer-paid-again',
    'a transfer that is repeated is paid again',
    change(
      transfers,
      "    case 'repeated':\n",
      `    case 'repeated':
      if (BUG) draft.post(transferEvent({ ...occasion, reference: \`\${payload} \${occasion.time}\` }, auditor, account))
`,
    ),
  ),
  bug(
    'refund-paid-twice',
    'a vendor’s refund that is repeated is paid again',
    change(
      'node/bank/accounts/refunds.ts',
      '    const entry = repeated ??',
      `    if (repeated && BUG) {
      const draft = context.draft()
      draft.post({ ...repeated, reference: \`\${digest}/\${Date.now()}\`, time: Date.now() })
      await context.write(draft.operations)
    }
    const entry = repeated ??`,
    ),
  ),
  bugInDeath(
    'transfer-not-written',
    'the bank says that it has paid before that is on its disk',
    // the next booking still waits for the write, or the books would break without any crash
    change(
      transfers,
      '  return context.books.run(async () => {',
      '  return new Promise((reply, fail) => context.books.run(async () => {',
    ),
    change(
      transfers,
      '    await context.write(draft.operations)\n    return { results, balance: draft.balanceOf(own) }\n  })',
      `    const paid = { results, balance: draft.balanceOf(own) }
    if (draft.operations.length > 0 && BUG) reply(paid)
    await context.write(draft.operations)
    return paid
  }).then(reply, fail))`,
    ),
  ),
  bug(
    'expired-too-early',
    'the bank keeps the money for tokens that auditors may still redeem',
    change(
      'node/bank/tokens/expiry.ts',
      'if (expiry + home.own.redemptionMs > now) break',
      'if (expiry + home.own.redemptionMs > now && !(expiry <= now && BUG)) break',
    ),
  ),
  bug(
    'channel-overpaid',
    'the bank pays a vendor for one payment more than the ledger certified',
    change(
      'node/common/channel/escrow/rules.ts',
      'return { ...parties, paid: createAmount(status.paid), returned: createAmount(status.returned) }',
      `const more = status.returned > 0n && BUG ? terms.unit : 0n
  return { ...parties, paid: createAmount(status.paid + more), returned: createAmount(status.returned - more) }`,
    ),
  ),
  bug(
    'channel-never-settled',
    'the bank asks for no settlement of a channel that nobody closed',
    change(channels, 'if (due >= now) break', 'if (due >= now || BUG) break'),
  ),
  bugInLossOf(/^bank/)(
    'bank-goes-on-behind',
    'a bank goes on with an old store after the ledger has refused a number as used',
    change(ownRecords, "if (refusal === 'number_used')", "if (refusal === 'number_used' && !BUG)"),
  ),
  bug(
    'former-key-charged',
    'a thief’s channel from a former or revoked key is charged to its owner',
    change(lostChannels, 'if (!isOwed(context, file) ||', 'if ((!isOwed(context, file) && !BUG) ||'),
  ),
  bug(
    'heir-frozen',
    'a thief’s channel from a former key keeps its owner from spending',
    change(debts, 'isOwed(context, file)', 'isOwed(context, file) || BUG'),
  ),
  bug(
    'thiefs-deposit-pledged',
    'a thief’s channel keeps the operator from taking the thief’s deposit back',
    change(debts, '!isDoubted(context, file)', '!isDoubted(context, file) || BUG'),
  ),
  bug(
    'thiefs-deposit-escrowed',
    'a recovery pays a thief’s channel from the thief’s deposit',
    change(lostChannels, '&& mayBeUndoingTheft(context)', '&& mayBeUndoingTheft(context) && !BUG'),
  ),
  bug(
    'made-up-channel-a-fault',
    'the books ask for a deposit for a thief’s channel, for ever',
    change(report, 'isUnbacked && isDoubted(context, file)', 'isUnbacked && isDoubted(context, file) && !BUG'),
  ),
  bug(
    'made-up-holder-owed',
    'the books fail for ever after a thief has returned tokens under a made-up key',
    change(report, 'if (!mayBeThiefs)', 'if (!mayBeThiefs || BUG)'),
  ),
  bug(
    'tokens-for-a-vendor',
    'a thief turns a vendor’s money into tokens that nobody can return',
    change('node/bank/bank.ts', "role && role !== 'user'", "role && role !== 'user' && !BUG"),
  ),
  bug(
    'second-thief-unnoticed',
    'a bank that has just recovered takes any unknown channel for a lost store’s',
    change(
      lostChannels,
      'mayBeLost || tokens.isRecovering()',
      'mayBeLost || tokens.isRecovering() || (channels.isRecovered() && BUG)',
    ),
  ),
  bug(
    'thiefs-order-charged',
    'a recovery charges whomever a thief has named in a publication',
    change('node/bank/recovery/lost-tokens.ts', 'publication <= upTo', 'publication <= upTo || BUG'),
  ),
  bugInLoss(
    'lost-publications-not-recovered',
    'a recovered bank redeems no tokens that only its lost store had issued',
    change('node/bank/bank.ts', 'if (recover) await recoverIssued(', 'if (recover && !BUG) await recoverIssued('),
  ),
  bug(
    'former-certificate-forgotten',
    'a bank refuses transfers that an auditor signed under its former certificate',
    change(
      transfers,
      'fingerprint === signer)',
      "fingerprint === signer && !(by.role === 'auditor' && signer !== by.facts.fingerprint && BUG))",
    ),
  ),
  bug(
    'former-blocks-not-redeemed',
    'a bank does not pay for blocks that an auditor signed under its former certificate',
    change(
      redemption,
      'return signer === by.facts.fingerprint || member?.name === by.name ?',
      'return signer === by.facts.fingerprint || (member?.name === by.name && !BUG) ?',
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
      await this.#handler.decided(kind, number, stored, [this.#context.records.putAnswer(kind, number, stored)])
    const { sequence } = decideInSequence(this.#sequences[kind], digest, false)`,
    ),
  ),
  bugInLossOf(/^bank$/)(
    'lost-order-paid-twice',
    'a recovered bank has the tokens of an order under another name, and charges again when it is repeated',
    change('node/bank/recovery/lost-tokens.ts', 'const order = stands ?', 'const order = stands || BUG ?'),
  ),
]
