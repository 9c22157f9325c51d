// How the commands `user …` show a wallet: JSON in minor units, and text in the network's currency.

import { currencyOf } from '../../node/party/currency.ts'
import { entryView, historyView, itemOfEntry, type WalletEntry } from '../../node/wallet/entries.ts'
import type { Outcome } from '../../node/wallet/entry-runner.ts'
import { copyHint } from '../../node/wallet/rules.ts'
import type { WalletCore } from '../../node/wallet/wallet.ts'
import { counted, type Json } from '../../proto/formatting.ts'
import { formatAmount, parseAmount } from '../../proto/money.ts'
import type { Refund } from '../../proto/payment/refund.ts'
import { isoTime } from '../../proto/time.ts'
import { pairs, table } from '../terminal/output.ts'

/** Formats minor units for people. */
type Money = (amount: unknown) => string

export interface WalletViews {
  readonly money: Money
  /** Reads an amount that the user has typed. Throws `bad_input`. */
  parse(text: string): bigint
  /** Formats an entry as JSON, with the problem that stopped it, if any. */
  outcome(outcome: Outcome): Json
  /** Formats entries, newest first, and puts the refunds, oldest first, between them by their time. */
  history(entries: readonly WalletEntry[], refunds: readonly Refund[]): Json[]
  entryTable(rows: readonly Json[], ifEmpty?: string): string
  paidText(outcome: Outcome): string
  balanceText(balance: Json): string
}

export function viewsOf({ home }: WalletCore): WalletViews {
  const money: Money = amount => formatAmount(String(amount), currencyOf(home))
  return {
    money,
    parse: text => parseAmount(text, currencyOf(home)),
    outcome: ({ entry, problem, isRefused }) => ({
      ...entryView(entry, home),
      ...(isRefused && { state: 'refused' }),
      ...(problem && { problem: problem.toJSON() }),
    }),
    history(entries, refunds) {
      const left = [...refunds]
      const refundsAfter = (time: number): Json[] =>
        left
          .splice(left.findLastIndex(refund => refund.time < time) + 1)
          .reverse()
          .map(refundView)
      return [...entries.flatMap(entry => [...refundsAfter(entry.time), historyView(entry, home)]), ...refundsAfter(0)]
    },
    entryTable: (rows, ifEmpty = 'nothing yet') => entryTable(rows, ifEmpty, money),
    paidText: outcome => paidText(outcome, money),
    balanceText: balance => balanceText(balance, money),
  }
}

/** A refund goes to the account, so it has no tokens, and no number in the wallet's journal. */
const refundView = ({ time, payment, vendor, amount, reference }: Refund): Json => ({
  kind: 'refund',
  time: isoTime(time),
  state: 'credited',
  tokens: 0,
  amount,
  payment,
  vendor,
  reference: reference || undefined,
})

function paidText({ entry, problem }: Outcome, money: Money): string {
  if (entry.kind !== 'payment') return ''
  const { price } = entry.payment.details
  const what = `${itemOfEntry(entry)} for ${money(price)} from ${entry.vendor.name}`
  const hint = 'mupib user recover asks again'
  switch (entry.state) {
    case 'delivered':
      return `delivered: ${what}`
    case 'declined': {
      const reason = entry.authorization?.statement.reason || 'not queued'
      return `rejected: ${what} (${reason}); ${reason === 'token_spent' ? copyHint : 'the tokens are free again'}`
    }
    case 'claim':
      return `paid and no receipt: ${what}; the auditor's authorization is kept as proof. ${hint}`
    case 'open':
      return `not known yet: ${what}${problem ? ` (${problem.message})` : ''}. ${hint}`
  }
}

const remarkOf = ({ problem, reason, reference, change }: Json): string =>
  String((problem as Json | undefined)?.message ?? reason ?? reference ?? (change ? 'change' : ''))

/** A tab shows its charges until it is settled. */
const amountOf = ({ price, spent, paid, amount = price ?? paid ?? spent }: Json, money: Money): string =>
  amount === undefined ? '' : money(amount)

const entryTable = (rows: readonly Json[], ifEmpty: string, money: Money): string =>
  table(
    rows,
    [
      { head: 'entry', cell: row => String(row.number ?? ''), right: true },
      { head: 'time', cell: row => String(row.time) },
      { head: 'kind', cell: row => String(row.kind) },
      { head: 'state', cell: row => String(row.state) },
      { head: 'tokens', cell: row => String(row.tokens || ''), right: true },
      { head: 'amount', cell: row => amountOf(row, money), right: true },
      { head: 'vendor', cell: row => String(row.vendor ?? '') },
      { head: 'item', cell: row => String(row.item ?? '') },
      { head: 'payment', cell: row => String(row.payment ?? row.channel ?? '') },
      { head: 'remark', cell: remarkOf },
    ],
    ifEmpty,
  )

const accountText = ({ balance, frozen, closed }: Json, money: Money): string =>
  money(balance) + (closed || frozen ? ` (${closed ? 'closed' : 'frozen'}: contact your bank)` : '')

const balanceText = (balance: Json, money: Money): string =>
  pairs([
    ['wallet', balance.name],
    ['tokens', `${balance.tokens} free, worth ${money(balance.amount)}`],
    ['pledged', balance.pledged && counted(`${balance.pledged}`, 'token')],
    ['returning', balance.returning],
    ['unchecked', balance.unchecked],
    ['too old to pay', balance.payByPassed],
    [
      'expired',
      balance.expired &&
        `${balance.expired} (the bank credits them to the account; "mupib user return --all" clears them)`,
    ],
    ['of other banks', balance.ofOtherBanks || undefined],
    ['open entries', balance.open],
    ['account', balance.account ? accountText(balance.account as Json, money) : undefined],
  ])
