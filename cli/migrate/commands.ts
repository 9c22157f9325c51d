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

/** Adds `migrate`. */
export function addMigrateCommand(program: Command): void {
  program
    .command('migrate <old>', { hidden: true })
    .description('move a stopped network of release 4c72fac into a new folder, with its keys and balances')
    .requiredOption('--out <dir>', 'folder for the new network: new or empty', outputFolder)
    .examples('mupib migrate .mupib --out network', 'mupib testnet up --dir network')
    .does(async (output, old: string, options: { out: string }) => {
      const { migrate } = await import('./migrate.ts')
      output.result(await interruptible(signal => migrate(old, options.out, output.progress, signal)), migratedText)
    })
}
