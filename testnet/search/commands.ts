// The command `search`: random schedules on all cores, until one breaks a rule.

import { availableParallelism } from 'node:os'
import { InvalidArgumentError, Option } from 'commander'
import { timeIn } from '../../cli/terminal/durations.ts'
import { outputFile } from '../../cli/terminal/output-paths.ts'
import { type Command, wholeNumber } from '../../cli/terminal/program.ts'
import { adversaryNames, isAdversaryName } from '../../consensus/adversaries/index.ts'
import type { SearchOptions, SeedRange } from './options.ts'
import { checkOptions } from './options.ts'
import type { Search } from './seeds.ts'

function parseSeeds(text: string): SeedRange {
  const [from, to = from] = /^\d{1,15}(-\d{1,15})?$/.test(text) ? text.split('-').map(Number) : []
  if (from === undefined || to! < from) throw new InvalidArgumentError('A seed such as 17, or a range such as 1-1000.')
  return { from, to: to! }
}

function parseAdversary(text: string): string {
  if (isAdversaryName(text) || /[./]/.test(text)) return text
  throw new InvalidArgumentError(`A file such as ./mine.ts, or one of ${adversaryNames.join(', ')}.`)
}

/** Adds `search consensus` and `search system`. */
export function addSearchCommands(program: Command): void {
  const search = program
    .command('search')
    .description('random schedules in virtual time, until one breaks a rule')
    .examples('mupib search consensus --seeds 1-10000', 'mupib search system --minutes 10 --keep-going')
  addSearch(search, 'consensus', 'validators with their ledger and stores: dozens of schedules a second')
    .option('--validators <list>', 'numbers of validators to choose from (default: 4 to 7, mostly 4)', text =>
      text.split(',').map(wholeNumber(1, 31)),
    )
    .addOption(
      new Option('--adversary <name>', 'what faulty validators do; also takes a file of your own')
        .choices(adversaryNames)
        .argParser(parseAdversary),
    )
    .option(
      '--byzantine <n>',
      'how many are adversaries, also more than are tolerated, but not all',
      wholeNumber(0, 31),
    )
    .option('--twins [n]', 'some validators run twice; with a number, so many of four, at most 3', wholeNumber(1, 4))
    .option('--changes', 'every schedule changes the validators, and has faults at the end of an epoch')
    .option('--shrink', 'make the first failing schedule smaller, and store it')
    .option('--out <file>', 'with --shrink: where to store it', outputFile, 'search-failure.json')
    .option('--scenario <file>', 'run a stored schedule again')
    .examples(
      'mupib search consensus --seeds 17 --trace',
      'mupib search consensus --changes --seeds 1-1000',
      'mupib search consensus --adversary ./late-voter.ts',
      'mupib search consensus --twins --seeds 0-65535',
      'mupib search consensus --bug notarize-twice --shrink',
      'mupib search consensus --list bugs',
    )
  addSearch(search, 'system', 'whole networks with bank, auditors, vendors and users: seconds for each')
    .option(
      '--timings <n>',
      'run each schedule so many times, with other delays of packets and disks',
      wholeNumber(1, 10_000),
    )
    .option(
      '--tries <n>',
      'with --bugs: give a bug up after so many timings of its known schedule, or --seeds in which it made a difference',
      wholeNumber(1),
      10,
    )
    .examples(
      'mupib search system --seeds 1-200',
      'mupib search system --seeds 17 --trace | grep auditor',
      'mupib search system --seeds 17 --timings 20',
      'mupib search system --bugs duplicate-accepted',
      'mupib search system --list seeds',
    )
}

function addSearch(search: Command, of: Search['of'], description: string): Command {
  return search
    .command(of)
    .description(description)
    .option(
      '--seeds <from-to>',
      'what to run (default: 1-1000; no end with --minutes; with --bugs, enough to find them all)',
      parseSeeds,
    )
    .option('--minutes <n>', 'begin no schedule after that', timeIn('m', 1, 525_600))
    .option('--keep-going', 'go on after a failure, and list all of them')
    .option('--trace', 'of a single schedule: print what happens, line by line')
    .option('--bug <name>', 'plant a bug; the search succeeds if it is found')
    .option('--bugs [names...]', 'plant each known bug, or those named, and say which seed finds it')
    .addOption(
      new Option('--list <what>', 'run nothing; print the planted bugs, or which seeds draw what').choices([
        'bugs',
        'seeds',
      ]),
    )
    .option('--jobs <n>', 'processes', wholeNumber(1, 256), availableParallelism())
    .hook('preAction', command => checkOptions(command.opts(), name => command.getOptionValueSource(name) === 'cli'))
    .does(async (output, options: SearchOptions) => {
      if (options.list) {
        const { listBugs, listSeeds } = await import('./list.ts')
        return options.list === 'bugs' ? listBugs(of, output) : listSeeds(of, output)
      }
      // commander does not parse the default of --out
      if (options.shrink) outputFile(options.out!)
      const { runSearch } = await import('./run.ts')
      process.exitCode = await runSearch(of, options, output)
    })
}
