// The commands `bank missing|dismiss`: what a restored store still lacks.
import { exitCodes } from '../../node/common/runtime/errors.ts'
import { printableLine } from '../../proto/formatting.ts'
import type { Command } from '../terminal/program.ts'
import { offline, withBooks } from './lazy.ts'

const leftText = (count: number): string =>
  count === 0 ? 'nothing is missing' : `missing items: ${count}; until they are gone, nobody can spend or be paid out`

export function addRestoreCommands(bank: Command): void {
  bank
    .command('missing')
    .description('what a restored bank still lacks, and how to bring it back; exit 1 if there is anything')
    .option(...offline)
    .examples('mupib bank missing')
    .does(async (output, options: { offline?: boolean }) => {
      const listed = await withBooks(output, options, operations => operations.missing({}))
      output.result(listed, ({ missing, dismissed }) =>
        [
          ...dismissed.map(({ id, what, reason, time }) => `${id}  ${what}: dismissed at ${time}, "${reason}"`),
          ...missing.flatMap(({ id, what, advice }) => [`${id}  ${what}`, `${' '.repeat(id.length)}  ${advice}`]),
          leftText(missing.length),
        ]
          .map(printableLine)
          .join('\n'),
      )
      if (listed.missing.length > 0) process.exitCode = exitCodes.refused
    })
  bank
    .command('dismiss <item>')
    .description('let a restored bank do without an item that "bank missing" lists; this cannot be undone')
    .requiredOption('--reason <text>', 'why; it is recorded with the item')
    .option(...offline)
    .examples('mupib bank dismiss 812-1 --reason "imported the export of the whole month instead"')
    .does(async (output, id: string, options: { reason: string; offline?: boolean }) => {
      const { confirm } = await import('../node/confirm.ts')
      await confirm(output, `If ${id} has taken money from an account, that money can be paid again. Dismiss it?`)
      const done = await withBooks(output, options, operations => operations.dismiss({ id, reason: options.reason }))
      output.result(done, ({ left }) => `${id} is dismissed; ${leftText(left)}`)
    })
}
