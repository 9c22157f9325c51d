// The commands `bank open|accounts|deposit|debit|statement|last-statement|books`: accounts and what moved on them.
import { randomUUID } from 'node:crypto'
import type { AccountJson, BooksJson, StatementOfJson, StatementRowJson } from '../../node/bank/api/json.ts'
import { naming } from '../../node/common/runtime/errors.ts'
import { underWay } from '../../node/common/runtime/interrupt.ts'
import { short } from '../../proto/formatting.ts'
import { type Column, pairs, table } from '../terminal/output.ts'
import type { Command } from '../terminal/program.ts'
import { withBank, withBooks } from './lazy.ts'
import { amountIn, type Money, moneyIn } from './money.ts'

// loaded only when a command runs, so that `mupib --help` is quick
const argumentsModule = () => import('./arguments.ts')

const offline = [
  '--offline',
  'if no bank runs, do without the validators, as after its removal; an old copy of the store goes unnoticed',
] as const

interface Offline {
  readonly offline?: boolean
}

const accountColumns = (money: Money): Column<AccountJson>[] => [
  { head: 'name', cell: row => row.name },
  { head: 'role', cell: row => row.role },
  { head: 'balance', cell: row => money(row.balance), right: true },
  { head: 'key', cell: row => short(row.key) },
]

/** A vendor's own name for a refund follows the payment's digest. */
const referenceText = ({ kind, reference }: StatementRowJson): string =>
  kind === 'vendor_refund' ? short(reference.slice(0, 64)) + reference.slice(64) : short(reference)

const rowColumns = (money: Money): Column<StatementRowJson>[] => [
  { head: 'entry', cell: row => row.entry, right: true },
  { head: 'time', cell: row => row.time },
  { head: 'kind', cell: row => row.kind },
  { head: 'amount', cell: row => money(row.amount), right: true },
  { head: 'balance', cell: row => money(row.balance), right: true },
  { head: 'reference', cell: row => referenceText(row) },
]

/** Adds the commands about accounts to `bank`. */
export function addAccountCommands(bank: Command): void {
  addOpen(bank)
  addCash(bank, 'deposit', 'book money that came in')
  addCash(bank, 'debit', 'book money that is paid out, or take back a wrong deposit')
  addStatement(bank)
  addLastStatement(bank)
  addBooks(bank)
}

function addOpen(bank: Command): void {
  bank
    .command('open <user>')
    .description('open an account for a user, a vendor or an auditor of this network, or for a certificate file')
    .examples('mupib bank open alice', 'mupib bank open vendors/kiosk', 'mupib bank open certificate-of-alice.pem')
    .does(async (output, user: string) => {
      const { certificateOf } = await argumentsModule()
      const certificate = Buffer.from(certificateOf(output.dir, user).der).toString('base64')
      const money = await moneyIn(output.dir)
      await withBank(output, async operations => {
        const { account } = await operations.open(certificate)
        output.result(account, ({ name, role, balance }) => `account of ${role} ${name}, balance ${money(balance)}`)
      })
    })
  bank
    .command('accounts')
    .description('all accounts with their balances')
    .option(...offline)
    .examples('mupib bank accounts', 'mupib bank accounts --offline')
    .does(async (output, options: Offline) => {
      const money = await moneyIn(output.dir)
      await withBooks(output, options, async operations => {
        output.result((await operations.accounts()).accounts, rows => table(rows, accountColumns(money), 'no accounts'))
      })
    })
}

function addCash(bank: Command, kind: 'deposit' | 'debit', about: string): void {
  bank
    .command(`${kind} <user> <amount>`)
    .description(`${about}, in minor units or with its currency; the same reference is booked once`)
    .option('--reference <text>', `what names the ${kind} (default: a new name)`)
    .option(...offline)
    .examples(
      `mupib bank ${kind} alice 5000`,
      `mupib bank ${kind} alice 19.99EUR`,
      `mupib bank ${kind} alice 5000 --reference "transfer of 12 March"`,
    )
    .does(async (output, user: string, given: string, options: Offline & { reference?: string }) => {
      const { accountOf } = await argumentsModule()
      const [amount, money] = await Promise.all([amountIn(output.dir, given), moneyIn(output.dir)])
      const reference = options.reference ?? randomUUID()
      const again = options.reference === undefined ? `--reference ${reference}` : 'the same reference'
      const hint = () => `it may be booked all the same: repeat it with ${again}`
      await withBooks(output, options, async operations => {
        const account = await accountOf(operations, output.dir, user)
        const { account: after, bookedBefore } = await underWay(output, hint, () =>
          operations[kind](account, amount, reference).catch(naming(account, user)),
        )
        const what = bookedBefore
          ? `nothing has moved: "${reference}" was booked at ${bookedBefore}`
          : `booked as "${reference}"`
        output.result(
          { ...after, reference, bookedBefore },
          ({ name, balance }) => `${what}; the account of ${name} holds ${money(balance)}`,
        )
      })
    })
}

function addStatement(bank: Command): void {
  bank
    .command('statement [user]')
    .description('what moved on an account, with its running balance; without a user, on every account')
    .option('--after <entry>', 'only what follows the entry with this number, which an earlier statement shows')
    .option('--csv', 'as CSV')
    .option(...offline)
    .examples(
      'mupib bank statement alice',
      'mupib bank statement alice --csv > alice.csv',
      'mupib bank statement --after 1200',
    )
    .does(async (output, user: string | undefined, options: Offline & { csv?: boolean; after?: string }) => {
      const [{ accountOf, numberOf }, { statementToCsv, statementsToCsv, wholeStatement }] = await Promise.all([
        argumentsModule(),
        import('../../node/bank/api/json.ts'),
      ])
      const money = await moneyIn(output.dir)
      const text = (statement: StatementOfJson): string => statementText(statement, money)
      const { after = '0' } = options
      const since = after === '0' ? 0 : numberOf(after, 'journal entry')
      await withBooks(output, options, async operations => {
        const statementOf = (key: string) => wholeStatement(after => operations.statement(key, after), since)
        if (user !== undefined) {
          const account = await accountOf(operations, output.dir, user)
          const statement = await statementOf(account).catch(naming(account, user))
          if (options.csv === true) process.stdout.write(statementToCsv(statement))
          else output.result(statement, text)
          return
        }
        const { accounts } = await operations.accounts()
        const statements: StatementOfJson[] = []
        for (const { key } of accounts) statements.push(await statementOf(key))
        if (options.csv === true) process.stdout.write(statementsToCsv(statements))
        else output.result(statements, all => (all.length === 0 ? 'no accounts' : all.map(text).join('\n\n')))
      })
    })
}

function addLastStatement(bank: Command): void {
  bank
    .command('last-statement <auditor>')
    .description('once this bank is stopped and removed: write the file that an auditor needs for "auditor wind-up"')
    .option('--out <folder>', "where to write it; it belongs beside the auditor's config.json", '.')
    .examples('mupib bank last-statement auditor --out .mupib/auditor')
    .does(async (output, auditor: string, { out }: { out: string }) => {
      const { writeLastStatement } = await import('./last-statement.ts')
      output.result(
        await writeLastStatement(output.dir, auditor, out),
        ({ file, rows, hasAccount }) =>
          `wrote ${file}: ${hasAccount ? `${rows} rows` : `${auditor} has no account here`}; it counts only if the bank was removed before now`,
      )
    })
}

const statementText = ({ account, rows }: StatementOfJson, money: Money): string =>
  `${account.role} ${account.name}, balance ${money(account.balance)}\n${table(rows, rowColumns(money), 'nothing moved')}`

function doubtedText(rows: BooksJson['doubtedChannels'], money: Money): string {
  const listed = table(rows, [
    { head: 'client', cell: row => row.client ?? '(unknown)' },
    { head: 'its key', cell: row => row.clientKey },
    { head: 'vendor', cell: row => row.vendor ?? '(unknown)' },
    { head: 'channels', cell: row => row.channels, right: true },
    { head: 'open', cell: row => money(row.open), right: true },
    { head: 'claimed', cell: row => money(row.claimed), right: true },
  ])
  return `Channels of a revoked key without escrow. A thief may have made them up: see "A key is stolen" in docs/operators.md.\n${listed}`
}

function booksText(books: BooksJson, money: Money): string {
  // a bank of an earlier version may still be running
  const { entries, accounts, own, openOrders, refunds, stolen, doubtedChannels = [], check, outstandingTokens } = books
  const first = stolen?.publications[0]
  const head = pairs([
    ['entries', entries],
    ['accounts', `${accounts.count}, holding ${money(accounts.total)}`],
    ['cash', money(own.cash)],
    ['owed for tokens', money(own.tokens)],
    ...(openOrders.count > 0 ? [['of that, not issued yet', money(openOrders.amount)] as const] : []),
    ['expired', money(own.expired)],
    ['in escrow', money(own.escrow)],
    ...(first
      ? [['issued by thieves', `${money(stolen.amount)}, from publication ${first} on; counted as cash`] as const]
      : []),
    ...(Number(stolen?.returned) > 0 ? [['of that, returned', money(stolen.returned)] as const] : []),
    ['refunded by vendors', refunds?.count ? `${money(refunds.amount)} in ${refunds.count} refunds` : undefined],
    ['sum of all', money(check.sum)],
    ['check', check.holds ? 'the journal gives these balances' : check.faults.join('; ')],
  ])
  const numbers = ['publication', 'value', 'issued', 'redeemed', 'returned', 'expired', 'outstanding'] as const
  const columns = numbers.map(name => ({
    head: name,
    cell: (row: BooksJson['outstandingTokens'][number]) => (name === 'value' ? money(row.value) : row[name]),
    right: true,
  }))
  const doubted = doubtedChannels.length > 0 ? [doubtedText(doubtedChannels, money)] : []
  return [head, ...doubted, table(outstandingTokens.slice(-20), columns, 'no publications')].join('\n\n')
}

function addBooks(bank: Command): void {
  bank
    .command('books')
    .description("the bank's whole position, checked against its journal; exit 1 where it does not hold")
    .option(...offline)
    .examples('mupib bank books')
    .does(async (output, options: Offline) => {
      const money = await moneyIn(output.dir)
      await withBooks(output, options, async operations => {
        const books = await operations.books()
        output.result(books, () => booksText(books, money))
        if (!books.check.holds) process.exitCode = 1
      })
    })
}
