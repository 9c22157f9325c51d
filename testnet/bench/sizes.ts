// Bytes per token: in a record, in a validator's store before and after pruning, and on the wire.

import { readFileSync } from 'node:fs'
import * as path from 'node:path'
import { rounded } from '../../cli/terminal/statistics.ts'
import { folderBytes } from '../../node/platform/runtime/files.ts'
import { unlessAborted } from '../../node/platform/runtime/interrupt.ts'
import { pruneNode } from '../../node/validator/snapshots/operations.ts'
import { stopActor } from '../network/control.ts'
import type { NetworkFiles } from '../network/folders.ts'
import type { Progress } from '../network/network.ts'
import { type BenchNetwork, onBenchNetwork } from './load/bench-network.ts'
import { BlockLoad, prepareBlocks, tokensPerBlock } from './load/block-load.ts'
import { extendOffline } from './load/offline-ledger.ts'
import type { BenchOptions, BenchRow } from './row.ts'

/**
 * The load is a fixed number of tokens for each requested second, however long it takes, because compaction makes a
 * store's size depend on how much was written.
 */
const tokensPerSecond = 10_000
const blocksInFlight = 64

/** Bytes that this machine has sent to itself so far; undefined where the system does not say. */
function loopbackBytes(): number | undefined {
  if (process.platform !== 'linux') return undefined
  const line = readFileSync('/proc/net/dev', 'utf8')
    .split('\n')
    .find(candidate => candidate.trimStart().startsWith('lo:'))
  return Number(line?.trim().split(/\s+/)[1])
}

/** Stops the validators, and returns the size of the first one's store when it is pruned at a later time. */
async function prunedBytes(files: NetworkFiles, time: number): Promise<number> {
  await Promise.all(files.validators.map(actor => stopActor(actor)))
  await extendOffline(files, ledger => ledger.idleUntil(time))
  return (await pruneNode(files.validators[0]!.configFile, { keepMs: 1 })).bytes
}

/** Rows: bytes per token of records, stores and traffic. */
export async function benchSizes(options: BenchOptions, progress: Progress, signal: AbortSignal): Promise<BenchRow[]> {
  // Tokens must stay valid until the slowest machine has spent them, but expire soon enough that the idle blocks until
  // then take little space.
  const expiryMs = (300 + 10 * options.seconds) * 1_000
  const measure = async (bench: BenchNetwork): Promise<BenchRow[]> => {
    const blocks = await prepareBlocks(bench, options.seconds, tokensPerSecond, progress)
    const tokens = blocks.length * tokensPerBlock
    progress(`submitting ${tokens} tokens`)
    const before = loopbackBytes()
    const load = new BlockLoad(bench.batches, blocks.values(), { inFlight: blocksInFlight })
    await unlessAborted(signal, load.ended)
    const sent = before === undefined ? undefined : loopbackBytes()! - before
    const stores = await Promise.all(
      bench.network.files.validators.map(({ folder }) => folderBytes(path.join(folder, 'store'))),
    )
    progress('letting the tokens expire, and pruning')
    const pruned = await prunedBytes(bench.network.files, Date.now() + expiryMs)
    const each = (bytes: number): number => rounded(bytes / tokens)
    const row = (operation: string, value: number, detail: string): BenchRow => ({
      operation,
      value,
      unit: 'bytes per token',
      detail,
    })
    return [
      row('token block', each(blocks.reduce((sum, { length }) => sum + length, 0)), `${tokensPerBlock} tokens`),
      row('store of a validator', each(Math.max(...stores)), `${tokens} tokens, published and spent`),
      row('store after pruning', each(pruned), 'once all have expired; all blocks stay'),
      ...(sent === undefined
        ? []
        : [row('sent to each validator', each(sent / options.validators), 'all of loopback')]),
    ]
  }
  return onBenchNetwork(options.validators, progress, signal, measure, { expiryMs })
}
