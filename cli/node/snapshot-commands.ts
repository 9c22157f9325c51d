// The commands `node snapshot`, `node restore` and `node prune`.
import { InvalidArgumentError, Option } from 'commander'
import type { Contents } from '../../node/validator/snapshots/operations.ts'
import { durationMs, unitsMs } from '../terminal/durations.ts'
import { type Output, pairs } from '../terminal/output.ts'
import type { Command } from '../terminal/program.ts'

const config = '--config .mupib/validators/v1/config.json'
/** Half as long again as the 30 days for which banks redeem expired tokens unless they set `redemptionMs`. */
const defaultKeepDays = 45

const operations = () => import('../../node/validator/snapshots/operations.ts')

function digest(text: string): string {
  if (/^[0-9a-f]{64}$/.test(text)) return text
  throw new InvalidArgumentError('64 hex characters, as "mupib charter show" prints them.')
}

const sizeText = (bytes: number): string =>
  bytes < 1e6 ? `${Math.ceil(bytes / 1e3)} kB` : `${(bytes / 1e6).toFixed(1)} MB`

const contentsText = (contents: Contents, ...more: (readonly [string, unknown])[]): string =>
  pairs([
    ['height', `${contents.height}, of ${contents.time}`],
    ['state root', contents.stateRoot],
    ['epoch', contents.epoch],
    ['charter', contents.charter],
    ['pruned', contents.prunedUntil ? `up to ${contents.prunedUntil}` : 'nothing'],
    ...more,
  ])

/** Adds the three commands to `node`. */
export function addSnapshotCommands(node: Command): void {
  node
    .command('snapshot')
    .description(
      'copy the ledger from a stopped validator or non-voting node into a folder, from which any node can start',
    )
    .argument('<folder>', 'a new or empty folder')
    .requiredOption('--config <file>', "the validator's config.json")
    .option('--keep <time>', 'leave out what "node prune --keep" would drop; the store stays as it is', durationMs)
    .examples(`mupib node snapshot ${config} /tmp/snapshot`, `mupib node snapshot ${config} --keep 45d /tmp/small`)
    .does(snapshot)
  node
    .command('restore')
    .description('build the store of a stopped validator from a snapshot, checking all of it against genesis')
    .argument('<folder>', 'the snapshot; it may come from anybody')
    .requiredOption('--config <file>', "the validator's config.json")
    .option('--charter <digest>', "the network's newest charter; without it, retired keys can forge a snapshot", digest)
    .examples(`mupib node restore ${config} /tmp/snapshot`)
    .does(restore)
  node
    .command('prune')
    .description('give back the disk that expired tokens take in the store of a stopped validator')
    .requiredOption('--config <file>', "the validator's config.json")
    .addOption(
      new Option('--keep <time>', "how long tokens stay after their expiry; longer than any bank's redemptionMs")
        .argParser(durationMs)
        .default(defaultKeepDays * unitsMs.d!, `${defaultKeepDays}d`),
    )
    .examples(`mupib node prune ${config}`, `mupib node prune ${config} --keep 90d --yes`)
    .does(prune)
}

async function snapshot(output: Output, folder: string, options: { config: string; keep?: number }): Promise<void> {
  const { snapshotNode } = await operations()
  const progress = (line: string): void => output.progress(line)
  const done = await snapshotNode(options.config, folder, { keepMs: options.keep, progress })
  output.result(done, () => contentsText(done, ['written', `${sizeText(done.bytes)} in ${folder}`]))
}

async function restore(output: Output, folder: string, options: { config: string; charter?: string }): Promise<void> {
  const [{ restoreNode }, { confirm }] = await Promise.all([operations(), import('./confirm.ts')])
  const beforePruning = (): Promise<void> =>
    confirm(output, 'The snapshot is pruned, so this node will lose its old payments and be no archive. Restore?')
  const progress = (line: string): void => output.progress(line)
  const done = await restoreNode(options.config, folder, { charter: options.charter, beforePruning, progress })
  if (options.charter === undefined)
    progress('Without --charter, nothing shows that this charter is the newest: compare it with "mupib charter show".')
  const next = done.keptVotes
    ? 'start the node; it has kept whatever votes and marks its former store had'
    : 'if its key has voted in this epoch, run "mupib node rejoin"; then start the node'
  output.result(done, () => contentsText(done, ['next', next]))
}

async function prune(output: Output, options: { config: string; keep: number }): Promise<void> {
  const [{ pruneNode }, { confirm }] = await Promise.all([operations(), import('./confirm.ts')])
  await confirm(output, 'Afterwards only archives, which are nodes that never prune, have the old payments. Prune?')
  const done = await pruneNode(options.config, { keepMs: options.keep, progress: line => output.progress(line) })
  output.result(done, () =>
    contentsText(done, ['store', `${sizeText(done.bytes)}, from ${sizeText(done.bytesBefore)}`]),
  )
}
