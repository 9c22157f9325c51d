// The command `migrate`.
import { interruptible } from '../../node/platform/runtime/interrupt.ts'
import { pairs, table } from '../terminal/output.ts'
import { outputFolder } from '../terminal/output-paths.ts'
import type { Command } from '../terminal/program.ts'
import type { Migrated } from './migrate.ts'

function migratedText({ dir, history, banks, revoked, ended, warnings }: Migrated): string {
  const rows = banks.flatMap(({ name, before, after }) => [
    { name, when: 'before', ...before },
    { name, when: 'after', ...after },
  ])
  const totals = table(rows, [
    { head: 'bank', cell: row => row.name },
    { head: '', cell: row => row.when },
    ...(['accounts', 'tokens', 'escrow', 'expired', 'total'] as const).map(head => ({
      head,
      cell: (row: (typeof rows)[number]) => row[head],
      right: true,
    })),
  ])
  const facts = pairs([
    ['network', dir],
    ['old history', history],
    ['revoked certificates', revoked],
    ['ended members', ended.join(', ') || 'none'],
  ])
  return [totals, facts, warnings.map(warning => `warning: ${warning}`).join('\n')].join('\n\n')
}

const steps = `
The new network has a new ledger, and no governors until its first charter (see CHANGELOG.md). The old folder is only read.
Names, keys, configs, balances, revocations and ended members stay. Unused tokens go back to their holders' accounts, or to
the bank if they have expired. Escrow at an ended or revoked bank is paid out as the ledger settled it, or else to the
client. Trust starts anew. Vendors lose fractions of a minor unit, and the transfers of an ended or revoked member, which
the warnings list. The history is kept in history-4c72fac/, whose genesis.json verifies old proofs and evidence.

  1. With the old release, close all channels, run "auditor flush" at each auditor, and stop every process. From several
     hosts, gather the folders of validators, banks, auditors, tills and the authority with "cp -a". Use the newest copy
     of each, because nothing shows that a bank's store lacks only deposits. After a crash, remove run.json.
  2. Migrate, and read the warnings. If work is unfinished, this command prints the old release's commands that finish it.
     If something remains after those, use the old release as follows:
       untransferred payments    "auditor status" says why: "bank deposit" for insufficient_funds, "bank open" for no_account
       unredeemed tokens         if "auditor status" shows no open redemption, bring back the bank's newest folder
       a user is out of reach    "channel close CHANNEL --vendor NAME"
  3. Start the new network, on several hosts with each new folder in the place of the old one, and check "bank books".
     Never start the old network again, because its tokens could be spent a second time.
  4. Users withdraw new tokens. A wallet that was not migrated moves with the old release's "user backup FILE", and then
     "mupib user restore FILE --network NEW --dir WALLET". NEW needs the new genesis.json and services.json.`

/** Adds `migrate`. */
export function addMigrateCommand(program: Command): void {
  program
    .command('migrate <old>', { hidden: true })
    .description('move a stopped network of release 4c72fac into a new folder, with its keys and balances')
    .requiredOption('--out <dir>', 'folder for the new network: new or empty', outputFolder)
    .addHelpText('after', steps)
    .examples('mupib migrate .mupib --out network', 'mupib testnet up --dir network')
    .does(async (output, old: string, options: { out: string }) => {
      const { migrate } = await import('./migrate.ts')
      output.result(await interruptible(signal => migrate(old, options.out, output.progress, signal)), migratedText)
    })
}
