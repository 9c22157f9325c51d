// The commands `auditor books`, `auditor frozen` and `auditor wind-up`.

import type { AuditorOperations } from '../../node/auditor/operations.ts'
import type { Ruling } from '../../node/auditor/recovery/frozen-transfers.ts'
import { MupibError } from '../../proto/errors.ts'
import { counted, type Json } from '../../proto/formatting.ts'
import { type Money, moneyIn } from '../bank/money.ts'
import { type JournalOptions, withJournal } from '../bank/period-options.ts'
import { type Output, pairs, table } from '../terminal/output.ts'
import type { Command } from '../terminal/program.ts'
import { digestOf, withAuditor } from './lazy.ts'
import type { Reconciled } from './reconcile.ts'

const lossLegend = `covered losses: the full price of invalid tokens in delivered payments
gross loss: the part of that which vendors were paid; the rest is fees that the auditor never got
risk: covered losses less fees, in decided blocks; below 0 it is a gain
profit: the fees of all sales, less covered losses, what was lost under revoked keys, and what is open at removed banks`

function profitText(period: Awaited<ReturnType<AuditorOperations['profit']>>, money: Money): string {
  const head = pairs([
    ['fees', money(period.fees)],
    ['less covered losses (invalid tokens)', money(period.invalidTokens)],
    ['less lost under revoked keys', money(period.thefts)],
    ['less unpaid by removed banks', money(period.removedBanks)],
    ['profit', money(period.profit)],
  ])
  const amounts = (['sales', 'fees', 'pay'] as const).map(name => ({
    head: name,
    cell: (row: (typeof period.vendors)[number]) => money(row[name]),
    right: true,
  }))
  const vendors = table(
    period.vendors,
    [
      { head: 'vendor', cell: row => row.name },
      { head: 'payments', cell: row => row.payments, right: true },
      ...amounts,
    ],
    'no sales',
  )
  return `${head}\n\n${vendors}`
}

/** Shows the profit of a period, or writes its journal. */
async function showPeriod(output: Output, options: JournalOptions, money: Money): Promise<void> {
  const [{ spanOf }, { shiftedNote, writeJournal }] = await Promise.all([
    import('../bank/period.ts'),
    import('../bank/journal.ts'),
  ])
  const span = spanOf(options)
  await withAuditor(output, async operations => {
    if (options.journal) return writeJournal(output, operations, span, options.journal)
    const period = await operations.profit(span)
    output.result(period, () => profitText(period, money))
    if (period.isShifted) output.progress(shiftedNote)
  })
}

function booksText(books: Json, money: Money): string {
  const decided = books.decided as Json
  const undecided = books.undecided as Json
  const stray = books.stray as Json
  const open = books.open as { transfers: Json[]; redemptions: Json[] }
  const head = pairs([
    ['decided blocks', decided.blocks],
    ['paid to vendors', money(decided.paid)],
    ['fees', money(decided.margin)],
    ['received from banks', money(decided.received)],
    ['of it open at removed banks', books.stranded === '0' ? undefined : money(books.stranded)],
    ['covered losses', money(decided.covered)],
    ['balances', decided.balances],
    ['risk', money(decided.risk)],
    ['gross loss', money(decided.grossLoss)],
    [
      'delivered, not decided',
      `${money(undecided.worth)} in ${counted(String(undecided.payments), 'payment')}, of which ${money(undecided.paid)} is paid`,
    ],
    ['lost under revoked keys', `${money(stray.paid)} in ${counted(String(stray.transfers), 'transfer')}`],
    ['profit', money(books.profit)],
    ['open transfers', open.transfers.length],
    ['open redemptions', open.redemptions.length],
  ])
  const vendors = table(books.vendors as Json[], [
    { head: 'vendor', cell: row => String(row.name) },
    { head: 'payments', cell: row => String(row.payments), right: true },
    { head: 'worth', cell: row => money(row.worth), right: true },
    { head: 'due', cell: row => money(row.due), right: true },
    { head: 'paid', cell: row => money(row.paid), right: true },
    { head: 'of it open', cell: row => money(row.open), right: true },
  ])
  return `${head}\n\n${vendors}\n\n${lossLegend}`
}

function reconciledText(
  { checks, unchecked, endedBanks, inFlight }: Reconciled,
  money: Money,
  counting: readonly string[],
): string {
  const left = unchecked.map(({ check, reason }) => ({ check, result: 'NOT CHECKED', expected: '', found: reason }))
  const made = checks.map(({ check, holds, expected, found }) => {
    const shown = counting.includes(check) ? String : money
    return { check, result: holds ? 'holds' : 'DOES NOT HOLD', expected: shown(expected), found: shown(found) }
  })
  const rows = table(
    [...made, ...left],
    [
      { head: '', cell: ({ result }) => result },
      { head: 'check', cell: ({ check }) => check },
      { head: 'expected', cell: ({ expected }) => expected, right: true },
      { head: 'found', cell: ({ found }) => found, right: true },
    ],
  )
  const faults = checks.flatMap(check => check.faults.map(fault => `${check.check}: ${fault}`))
  const { undecided, transfers, redemptions, sales, tills } = inFlight
  const flight = `in flight: ${counted(undecided.count, 'undecided payment')} of ${money(undecided.amount)}, ${counted(transfers.count, 'transfer')} of ${money(transfers.amount)}, ${counted(redemptions.count, 'redemption')} of ${money(redemptions.amount)}, ${counted(sales, 'sale')} at the ${counted(tills.length, 'till')} here`
  const ended = endedBanks.map(bank => `not compared: ${bank}, which was removed and has left no last statement`)
  return [rows, ...faults, ...ended, flight].join('\n')
}

const booksNotes = `
Entries in the journal:
  sale          debits assets:tokens the price; credits assets:banks the vendor's pay, and income:fees:NAME the fee
  verdict       debits assets:banks and expenses:invalid-tokens; credits assets:tokens the prices in a token block
  theft         debits expenses:thefts what was paid under a stolen key; credits assets:banks
  removed_bank  debits expenses:removed-banks the tokens that such a bank has not paid; credits assets:banks
If a recovery, a wind-up or a ruling changes an entry, the current period gets a KIND_reversal and a new entry.

Profit is the fees less these expenses. Covered losses are the full price of invalid tokens, and gross loss is the part
of it that vendors were paid. assets:banks is what the business has brought in. The account at the bank differs by the
open orders, and by what you have paid in or taken out, which "mupib bank statement auditor" lists.
--reconcile writes a temporary file that grows with the payments, so point TMPDIR at a disk if /tmp is in memory.`

const afterTheft = `
After a theft of the auditor's key, --reconcile may go on showing these:
  differences in the thief's blocks  The books count a payment as often as the thief repeated it, but it is paid once.
  redemption_differs                 The thief submitted a declined payment. The bank repays its user once the user has
                                     an account, and the auditor's account has the money.
  a user has lost tokens             The auditor has kept the valid tokens of a payment that it gave up. Repay the user
                                     by other means, once the block is redeemed, the tills have resent their sales, and
                                     the payment is not frozen. Keep a note, because the line stays.
  lost under revoked keys            The auditor's own bank paid this on the thief's orders. Other banks are not counted.
  a vendor with "nothing there"      The thief's transfer for that payment came first. Pay the vendor by other means.
  delivered, not decided             The thief ordered a transfer for a payment that the auditor does not know.`

/** Adds `auditor books`. */
export function addBooks(auditor: Command): void {
  withJournal(auditor.command('books'))
    .description("what was paid, kept as fees, received and covered; for a period, the profit and each vendor's sales")
    .option(
      '--reconcile',
      'hold the books to the verdicts, to the banks, and to the vendors that are here; exit 1 if they differ',
    )
    .addHelpText('after', booksNotes)
    .addHelpText('after', afterTheft)
    .examples(
      'mupib auditor books',
      'mupib auditor books --reconcile',
      'mupib auditor books --from 2027-01-01 --to 2027-01-31',
      'mupib auditor books --from 2027-01-01 --to 2027-01-31 --journal hledger > auditor.journal',
    )
    .does(async (output, options: JournalOptions & { reconcile?: boolean }) => {
      const money = await moneyIn(output.dir)
      if ((options.from ?? options.to ?? options.journal) !== undefined) {
        if (options.reconcile)
          throw new MupibError('usage', '--reconcile checks all the books, and takes no --from, --to or --journal')
        return showPeriod(output, options, money)
      }
      if (!options.reconcile) {
        await withAuditor(output, async operations =>
          output.result(await operations.books(), books => booksText(books, money)),
        )
        return
      }
      const { auditIn, reconcile } = await import('./reconcile.ts')
      const { countingChecks } = await import('../../node/auditor/reports/audit.ts')
      const reconciled = await reconcile(output, take => auditIn(output, take))
      output.result(reconciled, () => reconciledText(reconciled, money, Object.values(countingChecks)))
      if (reconciled.holds) return
      const { unchecked } = reconciled
      const failed = reconciled.checks.filter(({ holds }) => !holds)
      if (failed.length === 0)
        throw new MupibError('unreachable', `not checked: ${unchecked.map(({ check }) => check).join(', ')}`, {
          hint: 'the report says why; start whoever is missing, and repeat',
        })
      throw new MupibError('refused', `${failed.length} of ${reconciled.checks.length} checks do not hold`)
    })
}

/** Adds `auditor frozen` with its subcommands. */
export function addFrozen(auditor: Command): void {
  const frozen = auditor
    .command('frozen')
    .description(
      'transfers that wait for the operator, because a thief may have signed them, or another bank may have paid them',
    )
  frozen
    .command('list')
    .description('list them, with what the tokens of each payment have brought')
    .examples('mupib auditor frozen list')
    .does(async output => {
      const money = await moneyIn(output.dir)
      await withAuditor(output, async operations => {
        output.result(await operations.frozen(), rows =>
          table(rows, [
            { head: 'payment', cell: row => String(row.payment) },
            { head: 'vendor', cell: row => String(row.vendor) },
            { head: 'amount', cell: row => money(row.amount), right: true },
            { head: 'received', cell: row => money(row.received ?? '-'), right: true },
            { head: 'booked', cell: row => (row.isBooked ? 'yes' : 'no') },
            { head: 'perhaps paid at', cell: row => String(row.perhapsPaidAt ?? '-') },
          ]),
        )
      })
    })
  const ruling = (name: Ruling, description: string): void => {
    frozen
      .command(`${name} <payment>`)
      .description(description)
      .option('--anyway', "even if another bank than the auditor's own does not answer; to pay, also if one has ended")
      .examples(`mupib auditor frozen ${name} 5d1e…(64 hex characters)`)
      .does(async (output, payment: string, { anyway = false }: { anyway?: boolean }) => {
        const digest = await digestOf(payment)
        await withAuditor(output, async operations => {
          output.result(await operations.unfreeze({ digest, ruling: name, anyway }), ({ ruled }) => ruledTexts[ruled])
        })
      })
  }
  ruling('pay', 'send one to the bank after all')
  ruling('cancel', 'take one out of the books for good, unless the bank has paid it')
  ruling('confirm', 'book one as paid, because you know that a removed bank has paid it')
}

const ruledTexts = {
  released: 'released: it is sent to the bank like any other transfer',
  cancelled: 'cancelled: the vendor is due nothing for this payment',
  confirmed: 'confirmed: the books now show it as paid by the removed bank',
  paid_already: 'paid already: the books now show what the bank had paid for this payment',
} as const

const woundUpTexts = {
  confirmed: 'transfers that were paid, and are now booked so',
  released: 'transfers that are now ordered at the present bank',
  unpaid: 'transfers that the statement lacks; if you believe it, add --pay',
  left: 'transfers with another doubt; see "mupib auditor frozen list"',
  denied: 'transfers that the bank had confirmed and the statement lacks',
  lost: 'redemptions that the bank has not paid',
} as const

const windUpSteps = `
If a bank was removed without warning, get its "bank last-statement" from the store that it ran on last. An old copy shows
money that was spent since, and nothing notices that. Then:
  1. Run this command, and then again with --pay. What the bank still owed the auditor is lost.
  2. Rule on what "auditor frozen list" still shows.
  3. At the bank, compare "bank statement --offline" with your own records, and pay out the balances with "bank debit
     --offline" or "bank payout --offline". Another member must be running, to prove the removal. Settle the debts that
     "bank books" lists by other means, because a deposit for one stays blocked.

If --pay refuses and no newer store exists, the missing transfers stay booked as paid, and "auditor books --reconcile"
names them. Pay the vendors whom you believe by other means.

After every recovery of the auditor, wait for the tills, and repeat steps 1 and 2. If that recovery had neither the bank
nor its last statement, it has guessed what the bank paid: get the statement, and first recover again.`

/** Adds `auditor wind-up`. */
export function addWindUp(auditor: Command): void {
  auditor
    .command('wind-up <bank>')
    .description(
      "book what a removed bank has paid, by its last statement in the auditor's folder; repeat it after a recovery",
    )
    .option('--pay', 'also pay vendors at the present bank what the statement lacks')
    .addHelpText('after', windUpSteps)
    .examples('mupib auditor wind-up bank', 'mupib auditor wind-up bank --pay')
    .does(async (output, bank: string, { pay = false }: { pay?: boolean }) => {
      const money = await moneyIn(output.dir)
      await withAuditor(output, async operations => {
        output.progress(`comparing the books with the last statement of ${bank}`)
        output.result(await operations.windUp({ bank, pay }), tallies =>
          table(Object.keys(woundUpTexts) as (keyof typeof woundUpTexts)[], [
            { head: 'count', cell: kind => tallies[kind].count, right: true },
            { head: 'amount', cell: kind => money(tallies[kind].amount), right: true },
            { head: '', cell: kind => woundUpTexts[kind] },
          ]),
        )
      })
    })
}
