// The command `search`: random schedules on all cores, until one breaks a rule.

import { InvalidArgumentError, Option } from 'commander'
import { timeIn } from '../../cli/terminal/durations.ts'
import { outputFile, outputFolder } from '../../cli/terminal/output-paths.ts'
import { type Command, wholeNumber } from '../../cli/terminal/program.ts'
import { adversaryNames, isAdversaryName } from '../../consensus/adversaries/index.ts'
import { statOf } from '../../node/platform/runtime/files.ts'
import { addBatchOptions, parseSeeds } from '../experiments/batch-options.ts'
import type { SearchOptions } from './options.ts'
import { checkOptions } from './options.ts'
import type { Search } from './seeds.ts'

function parseAdversary(text: string): string {
  if (isAdversaryName(text) || /[./]/.test(text)) return text
  throw new InvalidArgumentError(`A file such as ./mine.ts, or one of ${adversaryNames.join(', ')}.`)
}

const shrunkFile = 'search-failure.json'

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
    .option('--variant <file>', 'a variant of the rules, which all validators run')
    .option(
      '--byzantine <n>',
      'how many are adversaries, also more than are tolerated, but not all',
      wholeNumber(0, 31),
    )
    .option('--twins [n]', 'some validators run twice; with a number, so many of four, at most 3', wholeNumber(1, 4))
    .option('--changes', 'every schedule changes the validators, and has faults at the end of an epoch')
    .option(
      '--shrink',
      `make the first failing schedule smaller, and store it in the file --out (default: ${shrunkFile})`,
    )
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
      'mupib search system --seeds 1-200 --shard 1/2 --out ./one',
      'mupib search system --seeds 1-200 --merge ./one ./two',
      'mupib search system --bugs duplicate-accepted',
      'mupib search system --list seeds',
    )
}

function addSearch(search: Command, of: Search['of'], description: string): Command {
  const command = search
    .command(of)
    .description(description)
    .option(
      '--seeds <from-to>',
      'what to run (default: 1-1000; no end with --minutes; with --bugs, enough to find them all)',
      parseSeeds,
    )
    .option('--minutes <n>', 'begin no schedule after that', timeIn('m', 1, 525_600))
    .option('--trace', 'of a single schedule: print what happens, line by line')
    .option('--bug <name>', 'plant a bug; the search succeeds if it is found')
    .option('--bugs [names...]', 'plant each known bug, or those named, and say which seed finds it')
    .addOption(
      new Option('--list <what>', 'run nothing; print the planted bugs, or which seeds draw what').choices([
        'bugs',
        'seeds',
      ]),
    )
    .option(
      '--out <path>',
      'the folder for finished runs (default: under ./experiments-out, until the search ends)',
      given => (statOf(given)?.isFile() ? outputFile(given) : given),
    )
  return addBatchOptions(command)
    .hook('preAction', () => checkOptions(command.opts(), name => command.getOptionValueSource(name) === 'cli'))
    .does(async (output, options: SearchOptions) => {
      if (options.list) {
        const { listBugs, listSeeds } = await import('./list.ts')
        return options.list === 'bugs' ? listBugs(of, output) : listSeeds(of, output)
      }
      const out = options.shrink ? outputFile(options.out ?? shrunkFile) : options.out && outputFolder(options.out)
      const { runSearch } = await import('./run.ts')
      process.exitCode = await runSearch(of, { ...options, out }, output)
    })
}
