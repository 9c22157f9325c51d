// `genesis`: shows a partner what it is about to join.
import type { Command } from '../terminal/program.ts'

/** Adds `genesis`. */
export function addGenesisCommand(program: Command): void {
  program
    .command('genesis [file]')
    .description("show a network's members, terms and hash, and check that it has your key")
    .examples('mupib genesis --dir /var/lib/mupib/v1', 'mupib genesis governor-1/genesis.json')
    .does(async (output, file: string | undefined) => (await import('./show.ts')).showGenesis(output, file))
}
