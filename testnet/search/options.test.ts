// Options of a search that would have no effect, or leave nothing to check, are refused before anything runs.
import { expect, test } from 'vitest'
import { Command } from '../../cli/terminal/program.ts'
import { addSearchCommands } from './commands.ts'

/** Parses a command line with the real options and checks, but runs no search. */
async function parse(line: string): Promise<void> {
  const program = new Command()
  addSearchCommands(program)
  for (const command of program.commands[0]!.commands) command.action(() => {})
  await program.parseAsync(['search', ...line.split(' ')], { from: 'user' })
}

test.for([
  ['consensus --twins --validators 10 --adversary silent', '--validators does not apply with --twins'],
  ['consensus --twins 2 --byzantine 1', '--byzantine does not apply with --twins'],
  ['consensus --scenario a.json --seeds 5', '--seeds does not apply with --scenario'],
  ['consensus --scenario a.json --bug notarize-twice', '--bug does not apply with --scenario'],
  ['consensus --bugs --shrink', '--shrink does not apply with --bugs'],
  ['system --bugs --keep-going', '--keep-going does not apply with --bugs'],
  ['system --list bugs --seeds 28', '--seeds does not apply with --list'],
  ['system --bugs --shard 1/2', '--shard does not apply with --bugs'],
  ['system --merge a b --minutes 1', '--minutes does not apply with --merge'],
  ['system --bugs --timings 3', '--timings does not apply with --bugs'],
  ['system --seeds 1 --timings 3 --trace', '--trace does not apply with --timings'],
  ['system --trace', '--trace applies only to a single schedule'],
  ['system --tries 3', '--tries applies only with --bugs'],
  ['system --seeds 1-2 --trace', '--trace applies only to a single schedule'],
  ['consensus --seeds 1 --shrink --trace', '--trace does not apply with --shrink'],
  ['consensus --validators 3,4 --adversary silent', 'none of 3 validators would be silent'],
  ['consensus --byzantine 0 --adversary silent', 'none of 4 validators would be silent'],
  ['consensus --validators 4 --byzantine 4', 'none of 4 validators would be honest'],
  ['consensus --validators 7,5 --byzantine 6', 'none of 5 validators would be honest'],
  ['consensus --byzantine 9', 'none of 4 validators would be honest'],
  ['consensus --twins 4', 'none of 4 validators would be honest'],
] as const)('%s is refused', async ([line, message]) => {
  await expect(parse(line)).rejects.toMatchObject({ code: 'usage', message, hint: expect.any(String) })
})

test.for([
  'consensus --twins 3 --bug notarize-twice --shrink --out a.json',
  'consensus --seeds 17 --validators 4 --adversary silent --byzantine 3 --trace',
  'consensus --scenario a.json --trace',
  'consensus --bugs --validators 7 --minutes 1',
  'system --bugs --tries 3 --seeds 28',
])('%s is accepted', line => parse(line))
