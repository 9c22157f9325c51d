// Sorts long lists of commands under headings, by what people want to do. Help and docs/reference/commands.md follow this table.
import type { Command } from './terminal/program.ts'

/** For each command with more than six commands below it: its headings, and the names under each, in the order of the help. */
export const headings: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  mupib: {
    'Try it': 'testnet',
    'Pay and sell': 'user fetch vendor channel',
    'Run a service': 'node bank auditor',
    Govern: 'key genesis authority charter',
    Inspect: 'console token evidence verify',
    Research: 'experiment search simulate trust bench',
    Maintain: 'backup postgres completion',
  },
  testnet: {
    'See a demonstration': 'demo shop',
    Run: 'up down generate',
    Watch: 'status console logs report',
    Break: 'kill pause resume restart cut partition delay heal clock',
    Cheat: 'cheat',
    'Change validators': 'add-validator remove-validator rekey-validator',
    'Replay purchases': 'trace run',
  },
  user: {
    'Get a wallet': 'join create renew page',
    Pay: 'withdraw pay proxy return',
    'Look at the wallet': 'balance history',
    'Back up and recover': 'backup restore recover',
  },
  vendor: {
    'Get a till': 'join create',
    Sell: 'serve paywall',
    'After a sale': 'sales events refund statement',
  },
  node: {
    Run: 'start status ready',
    'Look at the ledger': 'blocks spread',
    'Look after the store': 'check snapshot prune',
    'After a lost store': 'rejoin restore',
  },
  bank: {
    Run: 'serve status books',
    Accounts: 'open accounts statement deposit debit iban freeze unfreeze close',
    'Daily round': 'import unmatched assign send-back applications admit payout payouts cancel-payout',
    'Tokens by hand': 'issue publish tokens proof return redeem',
    'After a restore': 'missing dismiss redeem-ended resume-credits',
    'Leave the network': 'last-statement',
  },
  auditor: {
    Run: 'serve status books risk',
    'Look up users and payments': 'payments trust queue blocks proof payload',
    'Forgive a user': 'pardon',
    'Payments by hand': 'submit flush',
    'After trouble at a bank': 'frozen wind-up',
  },
  authority: {
    Certificates: 'issue certify revoke',
    'Banks and auditors': 'admit renew end',
    'After a charter': 'take-over',
  },
  experiment: {
    'Find and write': 'list show schema',
    Run: 'run endurance',
    'Judge a run again': 'replay check',
  },
}

/** Gives the commands below `command` their headings, and puts them in the table's order. */
export function sortUnderHeadings(command: Command): void {
  const own = headings[command.name()]
  if (!own) return
  const rows = Object.entries(own).flatMap(([heading, names]) => names.split(' ').map(name => ({ heading, name })))
  const placeOf = (child: { name(): string }): number => rows.findIndex(({ name }) => name === child.name())
  ;(command.commands as Command[]).sort((a, b) => placeOf(a) - placeOf(b))
  for (const child of command.createHelp().visibleCommands(command)) {
    const heading = child.name() === 'help' ? 'Help' : rows[placeOf(child)]?.heading
    if (heading) child.helpGroup(`${heading}:`)
  }
}
