// The commands that change the validators of a running local network, each with the whole ceremony.
import { timeIn } from '../../cli/terminal/durations.ts'
import type { Output } from '../../cli/terminal/output.ts'
import type { Command } from '../../cli/terminal/program.ts'
import { interruptible } from '../../node/common/runtime/interrupt.ts'

interface Options {
  /** Seconds. */
  readonly timeout: number
  readonly standby?: boolean
}

type Change = 'addValidator' | 'removeValidator' | 'rekeyValidator'

async function run(change: Change, output: Output, name: string, options: Options): Promise<void> {
  const { epochText, shownEpoch } = await import('../../cli/charter/show.ts')
  const changes = await import('./validators.ts')
  await interruptible(async signal => {
    const progress = (line: string): void => output.progress(line)
    const epoch = await changes[change](output.dir, name, {
      ...options,
      limitMs: options.timeout * 1_000,
      progress,
      signal,
    })
    output.result(shownEpoch(epoch), epochText)
  })
}

/** Adds `add-validator`, `remove-validator` and `rekey-validator` to `testnet`. */
export function addValidatorCommands(testnet: Command): void {
  const add = (name: string, change: Change, description: string): Command =>
    testnet
      .command(`${name} <name>`)
      .description(description)
      .option('--timeout <seconds>', 'how long each step may take', timeIn('s', 1, 86_400), 120)
      .does((output, node: string, options: Options) => run(change, output, node, options))
  add('add-validator', 'addValidator', 'start a new node as a standby, and make it a validator once it has caught up')
    .option('--standby', 'leave it a standby; the same command without this option promotes it')
    .examples('mupib testnet add-validator v5', 'mupib testnet add-validator archive --standby')
  add('remove-validator', 'removeValidator', 'retire a validator or a standby by a charter, and stop it').examples(
    'mupib testnet remove-validator v1',
  )
  add('rekey-validator', 'rekeyValidator', 'give a validator a new key by a charter, and destroy the old one').examples(
    'mupib testnet rekey-validator v2',
  )
}
