// The command `backup`.
import type { Command } from '../terminal/program.ts'

/** Adds `backup`. */
export function addBackupCommand(program: Command): void {
  program
    .command('backup <folder>')
    .description(
      'copy the folder of a bank, an auditor or a till, also while it runs; docs/operating/recovery.md says how to restore it',
    )
    .examples('mupib backup bank-monday --dir .mupib/bank')
    .does(async (output, folder: string) => {
      const { backUpParty } = await import('./backup.ts')
      const made = await backUpParty(output.dir, folder)
      output.result(made, () => `${made.role} ${made.name}, with its key: ${made.folder}`)
      for (const path of made.leftOut) output.progress(`not copied, as its path is absolute: the copy needs ${path}`)
    })
}
