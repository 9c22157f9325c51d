// The commands `bench` and `channel bench`. Each benchmark is imported only when it runs, so that `channel pay` starts
// quickly.

import { mkdirSync } from 'node:fs'
import * as path from 'node:path'
import { Option } from 'commander'
import { timeIn } from '../../cli/terminal/durations.ts'
import type { Output } from '../../cli/terminal/output.ts'
import { outputFolder, writeOutput } from '../../cli/terminal/output-paths.ts'
import { type Command, wholeNumber } from '../../cli/terminal/program.ts'
import { interruptible } from '../../node/platform/runtime/interrupt.ts'
import { MupibError } from '../../proto/errors.ts'
import { toJson } from '../../proto/formatting.ts'
import { environment, environmentText } from '../shared/environment.ts'
import { type BenchOptions, benchCsv, benchTable } from './row.ts'
import { benchNames, checkGiven, onRequest, runBenches } from './run.ts'

interface GivenOptions extends BenchOptions {
  readonly out?: string
  readonly peer?: string
}

const secondsOption = (): Option =>
  new Option('--seconds <n>', 'how long each one measures').argParser(timeIn('s', 1, 3_600)).default(30)

const warmUpOption = (): Option =>
  new Option('--warm-up <n>', 'seconds of load before it counts').argParser(timeIn('s', 0, 600)).default(15)

const outOption = (): Option =>
  new Option(
    '--out <dir>',
    'also write bench.json and bench.csv there, and bench.svg of scaling, engines or cometbft',
  ).argParser(outputFolder)

/** Adds `bench`. */
export function addBenchCommand(program: Command): void {
  const bench = program
    .command('bench [name]')
    .description(`the benchmarks: ${benchNames.join(', ')} (default: all but ${onRequest.join(', ')})`)
  bench
    .addOption(secondsOption())
    .option(
      '--validators <n>',
      'validators of the network; sync, sync-live and degraded need 4 or more',
      wholeNumber(1, 128),
      4,
    )
    .option('--auditors <n>', 'of purchases: auditors among which the users are divided', wholeNumber(1, 16), 1)
    .option(
      '--tokens <n>',
      'of sync: compare a restore with block sync, on a history of so many tokens',
      wholeNumber(10_000, 100_000_000),
    )
    .option(
      '--price <n>',
      'of purchases: what each costs, paid with denominations (default: 5, without them)',
      wholeNumber(1, 1_000_000),
    )
    .option('--users <n>', 'of purchases: how many buy at once (default: 32)', wholeNumber(1, 1_000))
    .option('--no-denominations', 'of purchases: pay --price with tokens of the base value, for comparison')
    .option('--group-commit', "of purchases: turn on the auditors' setting groupCommit, as in production")
    .option('--calls <n>', 'of paywall: paid calls over which to watch its memory', wholeNumber(100, 10_000_000))
    .option('--tab-calls <n>', 'of paywall: the same for calls on a tab', wholeNumber(100, 10_000_000))
    .addOption(warmUpOption())
    .addOption(outOption())
    .addOption(new Option('--peer <name>', 'measure throughput in turns with another ledger').choices(['cometbft']))
    .examples(
      'mupib bench',
      'mupib bench throughput --seconds 10 --out ./results',
      'mupib bench purchases --price 1000',
      'mupib bench paywall --calls 50000',
      'mupib bench --peer cometbft --seconds 5',
    )
    .does((output, name: string | undefined, options: GivenOptions) => {
      if (options.peer && name !== undefined && name !== 'throughput')
        throw new MupibError('usage', `${name} cannot be measured with a peer`, { hint: 'only throughput can' })
      const chosen = options.peer ?? name
      if (chosen !== undefined) checkGiven(chosen, option => bench.getOptionValueSource(option) === 'cli')
      return runAndReport(chosen, options, output)
    })
}

/** Adds `channel bench`. */
export function addChannelBenchCommand(channel: Command): void {
  channel
    .command('bench')
    .description('payments per second of one channel')
    .addOption(secondsOption())
    .addOption(warmUpOption())
    .addOption(outOption())
    .examples('mupib channel bench --seconds 10')
    .does((output, options: Pick<GivenOptions, 'seconds' | 'warmUp' | 'out'>) =>
      runAndReport('channel', { validators: 1, ...options }, output),
    )
}

async function runAndReport(name: string | undefined, options: GivenOptions, output: Output): Promise<void> {
  const rows = await interruptible(signal => runBenches(name, options, line => output.progress(line), signal))
  const report = { environment: environment(), rows }
  if (options.out !== undefined) {
    mkdirSync(options.out, { recursive: true })
    writeOutput(path.join(options.out, 'bench.json'), `${toJson(report, 2)}\n`)
    writeOutput(path.join(options.out, 'bench.csv'), benchCsv(rows))
    const picture = (await import('./picture.ts')).benchPicture(rows, environmentText(report.environment))
    if (picture) writeOutput(path.join(options.out, 'bench.svg'), picture)
  }
  output.result(report, () => `${benchTable(rows)}\n\n${environmentText(report.environment)}`)
}
