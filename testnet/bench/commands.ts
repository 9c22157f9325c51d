// The commands `bench` and `channel bench`. What they measure is loaded when it is measured: `channel pay` starts without it.

import { mkdirSync } from 'node:fs'
import * as path from 'node:path'
import { Option } from 'commander'
import { writeAtomic } from '../../cli/shared/files.ts'
import { interruptible } from '../../cli/shared/interrupt.ts'
import { toJson } from '../../cli/shared/output.ts'
import { outputFolder } from '../../cli/shared/output-paths.ts'
import { type Command, wholeNumber } from '../../cli/shared/program.ts'
import { MupibError } from '../../proto/errors.ts'
import { environment, environmentText } from '../shared/environment.ts'
import { type BenchRow, benchCsv, benchTable } from './row.ts'
import { benchNames, checkGiven, onRequest, runBenches } from './run.ts'

/** Adds `bench`. */
export function addBenchCommand(program: Command): void {
  withBench(
    program,
    'bench [name]',
    `the benchmarks: ${benchNames.join(', ')} (default: all but ${onRequest.join(', ')})`,
  )
    .addOption(new Option('--peer <name>', 'measure throughput in turns with another ledger').choices(['cometbft']))
    .addHelpText(
      'after',
      '\nExamples:\n  mupib bench\n  mupib bench throughput --seconds 10 --out ./results\n  mupib bench --peer cometbft --seconds 5',
    )
}

/** Adds `channel bench`. */
export function addChannelBenchCommand(channel: Command): void {
  withBench(channel, 'bench', 'payments per second of one channel', 'channel').addHelpText(
    'after',
    '\nExample:\n  mupib channel bench --seconds 10',
  )
}

/** A command that runs benchmarks: the one given here, or the one that its argument names. */
function withBench(program: Command, usage: string, description: string, given?: string): Command {
  const bench = program.command(usage).description(description)
  bench.option('--seconds <n>', 'how long each one measures', wholeNumber(1, 3_600), 30)
  if (given === undefined)
    bench
      .option('--validators <n>', 'validators of the network; sync and degraded need 4 or more', wholeNumber(1, 128), 4)
      .option('--auditors <n>', 'of purchases: auditors among which the users are divided', wholeNumber(1, 16), 1)
      .option('--warm-up <n>', 'seconds of load before it counts', wholeNumber(0, 600), 15)
  return bench
    .option(
      '--out <dir>',
      'also write bench.json and bench.csv there, and bench.svg of scaling, engines or cometbft',
      outputFolder,
    )
    .does(async (output, ...args: unknown[]) => {
      const options = args.at(-2) as {
        seconds: number
        validators?: number
        auditors?: number
        warmUp?: number
        out?: string
        peer?: string
      }
      const name = given ?? (args.length > 2 ? (args[0] as string | undefined) : undefined)
      if (options.peer && name !== undefined && name !== 'throughput')
        throw new MupibError('usage', `${name} cannot be measured with a peer`, { hint: 'only throughput can' })
      if (name !== undefined) checkGiven(name, option => bench.getOptionValueSource(option) === 'cli')
      const rows: BenchRow[] = await interruptible(signal =>
        runBenches(
          options.peer ?? name,
          { validators: 1, warmUp: 0, ...options },
          line => output.progress(line),
          signal,
        ),
      )
      const report = { environment: environment(), rows }
      if (options.out !== undefined) {
        mkdirSync(options.out, { recursive: true })
        writeAtomic(path.join(options.out, 'bench.json'), `${toJson(report, 2)}\n`)
        writeAtomic(path.join(options.out, 'bench.csv'), benchCsv(rows))
        const picture = (await import('./picture.ts')).benchPicture(rows, environmentText(report.environment))
        if (picture) writeAtomic(path.join(options.out, 'bench.svg'), picture)
      }
      output.result(report, () => `${benchTable(rows)}\n\n${environmentText(report.environment)}`)
    })
}
