// The commands `node …`: one validator.
import type { ValidatorAddress } from '../../node/platform/http/validator-address.ts'
import { exitCodes } from '../../node/platform/runtime/errors.ts'
import { counted } from '../../proto/formatting.ts'
import { addReadyCommand } from '../charter/commands.ts'
import { type Output, pairs } from '../terminal/output.ts'
import { type Command, wholeNumber } from '../terminal/program.ts'
import { oneAddress, validatorsOption } from './address-options.ts'
import type { BlocksOptions } from './blocks.ts'
import { addSnapshotCommands } from './snapshot-commands.ts'
import { addSpreadCommand } from './spread-command.ts'
import { statusText } from './status-text.ts'

interface StatusOptions {
  readonly config?: string
  readonly http?: ValidatorAddress
}

async function status(output: Output, options: StatusOptions): Promise<void> {
  const { askValidator, networkStatus, readStatus } = await import('./status.ts')
  if (options.config !== undefined || options.http !== undefined) {
    const answer = await askValidator({ dir: output.dir, ...options }, readStatus)
    return output.result(answer, row => statusText([row]))
  }
  const rows = await networkStatus(output.dir)
  output.result(rows, statusText)
  if (rows.every(({ state }) => state === 'dead' || state === 'silent')) process.exitCode = exitCodes.unreachable
}

/** Adds `node` with its subcommands. */
export function addNodeCommands(program: Command): void {
  const node = program.command('node').description('a validator: run it, look at it, check, copy or prune its store')
  node.examples(
    'mupib node start --config .mupib/validators/v1/config.json',
    'mupib node check --config .mupib/validators/v1/config.json',
  )
  addRunning(node)
  addBlocks(node)
  addReadyCommand(node)
  addSpreadCommand(node)
  addOffline(node)
  addSnapshotCommands(node)
}

function addRunning(node: Command): void {
  node
    .command('start')
    .description('run a validator until Ctrl-C; its log goes to stdout')
    .requiredOption('--config <file>', "the validator's config.json")
    .examples('mupib node start --config .mupib/validators/v1/config.json')
    .does(async (output, options: { config: string }) => {
      const { startNode } = await import('./start.ts')
      await startNode(options.config, line => output.progress(line))
    })
  node
    .command('status')
    .description('what a validator says of itself, or all those whose folders lie in --dir')
    .option('--config <file>', "the validator's config.json")
    .option('--http <address>', 'where the validator answers', oneAddress)
    .examples(
      'mupib node status',
      'mupib node status --config .mupib/validators/v1/config.json --json',
      'mupib node status --http http://127.0.0.1:4080',
    )
    .does((output, options: StatusOptions) => status(output, options))
}

function addBlocks(node: Command): void {
  node
    .command('blocks')
    .description(
      'final blocks with their records and verdicts, checked against genesis, oldest first, one on each line',
    )
    .option('--from <height>', 'begin at this block (default: 1)', wholeNumber(0))
    .option('-f, --follow', 'wait for new blocks, until Ctrl-C')
    .option(...validatorsOption('--http'))
    .option('--genesis <file>', 'genesis file to check by (default: that of --dir)')
    .examples(
      'mupib node blocks --from 100 --follow',
      "mupib node blocks | jq -c '.records[].payments[].tokens[] | [.serial, .verdict]'",
      'mupib node blocks --genesis genesis.json --http https://a.example.org=a.token --http https://b.example.org=b.token',
    )
    .does(async (output, options: BlocksOptions) => (await import('./blocks.ts')).printBlocks(output, options))
}

function addOffline(node: Command): void {
  node
    .command('check')
    .description('verify the whole store of a stopped validator offline: files, blocks, records, answers, state')
    .requiredOption('--config <file>', "the validator's config.json")
    .examples('mupib node check --config .mupib/validators/v1/config.json')
    .does(async (output, options: { config: string }) => {
      const { checkNode } = await import('./check.ts')
      output.result(await checkNode(options.config, line => output.progress(line)), report =>
        pairs([
          ['height', report.height],
          ['epoch', report.epoch],
          ['state root', report.stateRoot],
          ['files', report.files],
          ['values', report.values],
          ['records', `${report.records} decided, ${report.pending} waiting`],
          [
            'pruned',
            report.prunedUntil ? `${counted(report.pruned, 'record')}, up to ${report.prunedUntil}` : 'nothing',
          ],
          ['state rows', report.stateRows],
          ['result', 'everything is what was written, and what a quorum signed'],
        ]),
      )
    })
  node
    .command('rejoin')
    .description("mark a stopped validator's store as lost or old, so that it votes again only once that is safe")
    .requiredOption('--config <file>', "the validator's config.json")
    .option('--anyway', 'if the others are no quorum, or the mark was a mistake: vote at the risk of voting twice')
    .examples(
      'mupib node rejoin --config .mupib/validators/v1/config.json',
      'mupib node rejoin --yes --config .mupib/validators/v1/config.json',
    )
    .does(async (output, options: { config: string; anyway?: boolean }) => {
      const { rejoinNode } = await import('./rejoin.ts')
      const done = await rejoinNode(options.config, output, options.anyway)
      output.result(done, ({ name }) => `${name} may rejoin: start it now`)
    })
}
