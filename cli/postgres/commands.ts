// The commands `postgres …`: move the store of a bank or an auditor into PostgreSQL, and out again.
import type { Command } from '../terminal/program.ts'

/** Adds `postgres` with its subcommands. */
export function addPostgresCommands(program: Command): void {
  const postgres = program
    .command('postgres')
    .description('move the store of a bank or an auditor into PostgreSQL, or out')
  postgres
    .command('import')
    .description("move a stopped party's store into the database that its config or MUPIB_POSTGRES names")
    .examples('mupib postgres import --dir .mupib/bank')
    .does(async output => {
      const { moveIn } = await import('./move.ts')
      output.result(
        await moveIn(output),
        ({ name, database }) => `the store of ${name} is in PostgreSQL at ${database}`,
      )
    })
  postgres
    .command('export')
    .description("move a stopped party's store back into its folder, and take the setting out of its config")
    .examples('mupib postgres export --dir .mupib/bank')
    .does(async output => {
      const { moveOut } = await import('./move.ts')
      output.result(await moveOut(output), ({ name, store }) => `the store of ${name} is in ${store}`)
    })
}
