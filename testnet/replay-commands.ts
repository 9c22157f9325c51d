// The commands that replay purchases: `testnet run` with a trace of one's own, `testnet demo` with the one that ships (npm start).

import { fileURLToPath } from 'node:url'
import { InvalidArgumentError, Option } from 'commander'
import type { Output } from '../cli/terminal/output.ts'
import { outputFolder } from '../cli/terminal/output-paths.ts'
import type { Command } from '../cli/terminal/program.ts'
import { interruptible } from '../node/platform/runtime/interrupt.ts'

/** The trace that ships: a day of 20 users at 5 vendors. */
const shippedTrace: string = fileURLToPath(new URL('./load/traces/day.csv', import.meta.url))

function positive(text: string): number {
  const value = Number(text)
  if (!(value > 0 && Number.isFinite(value))) throw new InvalidArgumentError('A number above 0.')
  return value
}

/** In a pipe or a CI log, stdout has the result as JSON. Whoever reads the log then finds the text on stderr. */
const withSummaryOnStderr = (output: Output): Output => ({
  ...output,
  result(value, text) {
    output.result(value, text)
    if (output.json) output.progress(text(value))
  },
})

interface RunOptions {
  readonly speed?: number
  readonly prices: 'minor' | 'major'
  readonly proofs?: string
  readonly outcomes?: string
  readonly passphraseFile?: string
}

/** Adds `run` and `demo` to `testnet`. */
export function addReplayCommands(testnet: Command): void {
  testnet
    .command('run <trace>')
    .description('replay the purchases of a CSV file (time,user,vendor,item,price[,behaviour])')
    .option('--speed <factor>', "so many times as fast as the trace's clock (default: as fast as it goes)", positive)
    .addOption(
      new Option('--prices <unit>', 'minor: 1999; major: 19.99, with the decimals of the currency, or else two')
        .choices(['minor', 'major'])
        .default('minor'),
    )
    .option(
      '--proofs <dir>',
      'keep one proof file of each verdict kind there, and the genesis file that checks them',
      outputFolder,
    )
    .option('--outcomes <file>', 'write what became of each purchase, with γ and W after it, into this CSV file')
    .option('--passphrase-file <file>', "on a deployment: the passphrase of the authority's key (default: ask for it)")
    .addHelpText(
      'after',
      '\nUses the running network of --dir, or one that is started for it and stopped again.\nOn a network from "testnet generate", it first asks whether to create users and money there.\n\nExamples:\n  mupib testnet run my.csv --proofs ./proofs\n  mupib testnet run sales.csv --prices major\n  mupib testnet run my.csv --dir ./net --yes --passphrase-file secret.txt',
    )
    .does(async (output, trace: string, options: RunOptions) => {
      const { proofs, outcomes, ...same } = options
      const { checkOutputs } = await import('./load/replay/outputs.ts')
      checkOutputs(trace, output.dir, options)
      const chosen = { ...same, proofsDir: proofs, outcomesFile: outcomes, dir: output.dir }
      const { replayFile } = await import('./run-replay.ts')
      await interruptible(signal => replayFile(trace, chosen, output, signal))
    })
  testnet
    .command('demo')
    .description('start a network of its own, replay the shipped day of purchases, verify proofs, stop everything')
    .examples('mupib testnet demo')
    .does(async output => {
      const { replayFile } = await import('./run-replay.ts')
      await interruptible(signal => replayFile(shippedTrace, {}, withSummaryOnStderr(output), signal))
    })
}
