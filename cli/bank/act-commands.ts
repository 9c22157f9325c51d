// The commands `bank open|accounts|freeze|unfreeze|close`: which accounts there are, and what they may do.
import type { Action } from '../../node/bank/accounts/act-store.ts'
import { naming } from '../../node/platform/runtime/errors.ts'
import { MupibError } from '../../proto/errors.ts'
import { short } from '../../proto/formatting.ts'
import { type Column, type Output, pairs, table } from '../terminal/output.ts'
import type { Command } from '../terminal/program.ts'
import { offline, withBank, withBooks } from './lazy.ts'
import { type Money, moneyIn } from './money.ts'
import type { BooksOperations } from './operations.ts'

// loaded only when a command runs, so that `mupib --help` is quick
const argumentsModule = () => import('./arguments.ts')

type Listed = Awaited<ReturnType<BooksOperations['accounts']>>['accounts'][number]

interface ActOptions {
  readonly reason: string
  readonly offline?: boolean
}

const stateOf = ({ frozen, closed }: Pick<Listed, 'frozen' | 'closed'>): string =>
  [frozen && 'frozen', closed && 'closed'].filter(Boolean).join(' and ') || 'open'

async function act(output: Output, action: Action, user: string, { reason, ...options }: ActOptions): Promise<void> {
  const [{ accountOf }, money] = await Promise.all([argumentsModule(), moneyIn(output.dir)])
  await withBooks(output, options, async operations => {
    const key = await accountOf(operations, output.dir, user)
    const done = await operations.act({ account: key, action, reason, time: Date.now() }).catch(naming(key, user))
    output.result(done, ({ account, isNew, holdings }) => {
      const head = `${isNew ? '' : 'nothing has changed: '}the account of ${account.role} ${account.name} is ${stateOf(account)}`
      if (action !== 'freeze') return head
      const sums = pairs([
        ['balance', money(holdings.balance)],
        ['out in tokens', money(holdings.tokens)],
        ['in open channels', money(holdings.channels)],
        ['in pending payouts', money(holdings.payouts)],
      ])
      return `${head}\n${sums}\nThe freeze holds only the balance.`
    })
  })
}

function accountsText(rows: readonly Listed[], money: Money, isSearch: boolean): string {
  const columns: Column<Listed>[] = [
    { head: 'name', cell: row => row.name },
    { head: 'role', cell: row => row.role },
    { head: 'balance', cell: row => money(row.balance), right: true },
    { head: 'state', cell: stateOf },
    { head: 'key', cell: row => short(row.key) },
  ]
  if (!isSearch) return table(rows, columns, 'no accounts')
  const acts = rows.flatMap(({ name, acts = [] }) => acts.map(done => ({ name, ...done })))
  const actColumns = (['name', 'time', 'action', 'reason'] as const).map(head => ({
    head,
    cell: (row: (typeof acts)[number]) => row[head],
  }))
  const none = 'no account fits; "mupib bank unmatched" lists the money that has reached none'
  const found = table(rows, [...columns, { head: 'found by', cell: row => row.foundBy!.join('; ') }], none)
  return acts.length > 0 ? `${found}\n\n${table(acts, actColumns)}` : found
}

async function open(output: Output, user: string): Promise<void> {
  const { certificateOf } = await argumentsModule()
  const certificate = Buffer.from(certificateOf(output.dir, user).der).toString('base64')
  const money = await moneyIn(output.dir)
  const { account } = await withBank(output, operations => operations.open({ certificate }))
  if (account.closed)
    throw new MupibError('account_closed', `the account of ${account.role} ${account.name} is closed`, {
      hint: `to reopen it: mupib bank open ${account.name} --reason TEXT`,
    })
  output.result(
    account,
    ({ name, role, balance, frozen }) =>
      `account of ${role} ${name}, balance ${money(balance)}${frozen ? ', frozen' : ''}`,
  )
}

/** Adds these commands to `bank`. */
export function addActCommands(bank: Command): void {
  bank
    .command('open <user>')
    .description('open an account for a user, a vendor or an auditor of this network, or for a certificate file')
    .option('--reason <text>', 'reopen a closed account, and record why')
    .examples(
      'mupib bank open alice',
      'mupib bank open vendors/kiosk',
      'mupib bank open certificate-of-alice.pem',
      'mupib bank open alice --reason "is back"',
    )
    .does((output, user: string, { reason }: Partial<ActOptions>) =>
      reason === undefined ? open(output, user) : act(output, 'reopen', user, { reason }),
    )
  bank
    .command('accounts [text...]')
    .description(
      "all accounts with their balances, or those with a name, a key, a payment reference, or a payer's or payee's name or IBAN",
    )
    .option(...offline)
    .addHelpText('after', '\nAnybody can pay into any account, so a match does not prove who owns it.')
    .examples('mupib bank accounts', 'mupib bank accounts Erika Muster', 'mupib bank accounts DE02120300000000202051')
    .does(async (output, words: string[], options: Partial<ActOptions>) => {
      const find = words.length > 0 ? words.join(' ') : undefined
      const money = await moneyIn(output.dir)
      const { accounts } = await withBooks(output, options, operations => operations.accounts({ find }))
      output.result(accounts, rows => accountsText(rows, money, find !== undefined))
    })
  for (const [action, about, example] of [
    ['freeze', "stop an account's withdrawals, new channels, refunds, debits and payouts", 'case 17'],
    ['unfreeze', 'lift the freeze of an account', 'case 17 is cleared'],
    ['close', 'close an empty account, or say what is left in it; "bank open --reason" reopens it', 'has asked for it'],
  ] as const)
    bank
      .command(`${action} <user>`)
      .description(about)
      .requiredOption('--reason <text>', 'why, for your records; the customer never sees it')
      .option(...offline)
      .examples(`mupib bank ${action} alice --reason "${example}"`)
      .does((output, user: string, options: ActOptions) => act(output, action, user, options))
}
