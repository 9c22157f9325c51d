// Follows the ledger through the feeds of validators, for `node blocks` and the library. It believes none of them:
// each block is checked against genesis, so the next one may come from any other validator.
//
// Limit: A reader of the feed cannot tell whether the validators that it reaches keep newer blocks back. If it begins just
// above the end of an epoch, and they all keep the charter back, they can show it empty blocks that were discarded.
import { setTimeout as pause } from 'node:timers/promises'
import { firstAnswer } from '../../node/party/ledger-client/first-answer.ts'
import { readPage, silentMs } from '../../node/platform/http/client.ts'
import type { ValidatorAddress } from '../../node/platform/http/validator-address.ts'
import { toMupibError } from '../../node/platform/runtime/errors.ts'
import { faultsTolerated } from '../../proto/chain.ts'
import { Epochs } from '../../proto/charter/epochs.ts'
import { MupibError } from '../../proto/errors.ts'
import { type FeedPage, verifyFeed } from '../../proto/feed.ts'
import type { FollowedBlock, FollowOptions } from '../../proto/feed-types.ts'
import type { Genesis } from '../../proto/genesis.ts'
import type { WatchedValidator } from '../console/watch.ts'
import { newestEpochs } from '../verify/charters.ts'
import { archiveHint, patienceMs } from './status.ts'

export const namedByAddress = (address: ValidatorAddress): WatchedValidator => ({
  name: address.url,
  http: () => address,
})

/** Where a reader stands. */
interface Position {
  readonly next: number
  readonly parent?: string | undefined
  readonly epochs: Epochs
}

interface Options extends Omit<FollowOptions, 'genesis' | 'validators'> {
  /** Hears the height that a validator claims, each time that it has no next block. */
  readonly onEnd?: (name: string, height: number) => void
}

/** A full block makes a page of some 10 MB, and a validator gives its reader ten seconds for that. */
const pageLimits = { limitMs: 15_000, replyBytesMax: 32 * 1024 * 1024 } as const
/** How long a reader that has the newest block waits before it asks again, in milliseconds. */
const pollMs = 200
/** Failures that waiting does not mend. */
const lastingCodes: readonly string[] = ['pruned', 'permission', 'bad_proof']

/** Says why a validator has not shown the block at a height. */
function failureOf(name: string, height: number, cause: MupibError): MupibError {
  const { code, message } = cause
  if (code === 'pruned') {
    const completeFrom = (cause.cause as MupibError).fields.completeFrom
    const named = Number.isSafeInteger(completeFrom) && { completeFrom }
    return new MupibError(code, message, { hint: archiveHint, height, ...named, cause })
  }
  if (code === 'bad_proof')
    return new MupibError(code, `${name} shows what genesis does not prove: ${message}`, { cause })
  if (code === 'not_found') return new MupibError('unreachable', `${name} is no validator`, { cause })
  if ((cause.cause as MupibError | undefined)?.code !== 'permission') return cause
  return new MupibError('permission', `${name} shows its blocks only to whoever has its metrics.token`, {
    hint: 'give it as --http ADDRESS=FILE, or in the library as { url, secret }',
  })
}

/** Reads and checks the next blocks at one validator. There may be none. Throws `lastingCodes`, and like `readPage`. */
async function readFeed({ name, http }: WatchedValidator, { next, parent, epochs }: Position, signal: AbortSignal) {
  const address = http()
  if (!address) throw new MupibError('unreachable', `${name} does not run`)
  const path = `/feed?from=${next}&epoch=${epochs.present.number}`
  const page = await readPage<FeedPage>(address, path, { ...pageLimits, signal })
  const read = verifyFeed(page, epochs, next, parent)
  const height = Number(page.height)
  return { ...read, name, height, isAtTip: read.blocks.length === 0 || height < next + read.blocks.length }
}

/** Returns a `readFeed` that tells `onProblem` once when a validator begins to fail, or has been silent for `silentMs`. */
function reporting(onProblem: Options['onProblem']): typeof readFeed {
  /** The code of each validator's last failure. */
  const problems = new Map<string, string>()
  /** How long each has left calls unanswered. A call ends when another validator answers, so its silence adds up. */
  const silences = new Map<string, number>()
  return async (validator, at, signal) => {
    const { name } = validator
    const report = (error: MupibError): void => {
      if (problems.get(name) === error.code) return
      problems.set(name, error.code)
      onProblem?.(error)
    }
    const silentSoFar = silences.get(name) ?? 0
    const since = performance.now() - silentSoFar
    const reportSilence = (): void =>
      report(new MupibError('timeout', `${name} has not answered for ${silentMs / 1000} s`))
    const timer = setTimeout(reportSilence, Math.max(0, silentMs - silentSoFar))
    silences.delete(name)
    try {
      const read = await readFeed(validator, at, signal)
      problems.delete(name)
      return read
    } catch (cause) {
      const error = failureOf(name, at.next, toMupibError(cause))
      if (signal.aborted) silences.set(name, performance.now() - since)
      else report(error)
      throw error
    } finally {
      clearTimeout(timer)
    }
  }
}

/**
 * Returns the error that ends the reader after a round in which no validator has shown a block.
 * @param hasSeenTip whether one of them has shown its newest block before
 */
function finalFailure(
  failures: readonly MupibError[],
  validators: number,
  follow: boolean,
  hasSeenTip: boolean,
): MupibError | undefined {
  const lasting = failures.filter(({ code }) => lastingCodes.includes(code))
  // The first one is that of the validator that has kept the most.
  const pruned = failures
    .filter(({ code }) => code === 'pruned')
    .sort((a, b) => Number(a.fields.completeFrom) - Number(b.fields.completeFrom))
  // Every block is verified, so a follower goes on while a single validator may still serve it.
  if (follow) return lasting.length === validators ? (pruned[0] ?? lasting[0]) : undefined
  if (!hasSeenTip) return pruned[0] ?? lasting[0] ?? failures[0]
  // If an honest validator has pruned the next block, the one that showed its newest block lags.
  return pruned.length > faultsTolerated(validators) ? pruned[0] : undefined
}

/**
 * Yields each final block from a height on, once and in order. Without `follow`, it ends once n − f validators have shown
 * their newest block, or the rest have failed. Throws what `finalFailure` returns.
 * @param validators called anew for each page, since a network's folder may have gained one
 */
export async function* finalBlocks(
  genesis: Genesis,
  validators: () => readonly WatchedValidator[],
  { from = 1, follow = false, signal = new AbortController().signal, onProblem, onEnd }: Options,
): AsyncGenerator<FollowedBlock> {
  let at: Position = { next: from, epochs: new Epochs(genesis) }
  const readAt = reporting(onProblem)
  const finished = new Set<string>()
  const ask = (validator: WatchedValidator) => async (asked: AbortSignal) => {
    const read = await readAt(validator, at, asked)
    if (read.blocks.length === 0) onEnd?.(validator.name, read.height)
    if (read.blocks.length > 0 || !follow) return read
    throw new MupibError('not_found', `${validator.name} has no block ${at.next} yet`)
  }
  let lastName: string | undefined
  while (!signal.aborted) {
    const all = validators()
    const open = ({ name }: WatchedValidator): boolean => !finished.has(name)
    if (all.filter(open).length <= faultsTolerated(all.length)) return
    // The validators take turns, so that a slow one cannot set the pace.
    const turn = all.findIndex(({ name }) => name === lastName) + 1
    const asks = [...all.slice(turn), ...all.slice(0, turn)].filter(open).map(ask)
    const read = await firstAnswer(asks, patienceMs, signal).catch(({ errors }: AggregateError): MupibError[] => errors)
    if (signal.aborted) return
    if (Array.isArray(read)) {
      const failure = finalFailure(read, all.length, follow, finished.size > 0)
      if (failure) throw failure
      if (!follow) return
    } else {
      if (at.parent === undefined && from > 1 && read.blocks[0]?.records.length === 0) {
        // An empty first block may be a discarded one, so the reader asks everybody whether the epoch has ended below it.
        const addresses = all.flatMap(({ http }) => http() ?? [])
        const epochs = await newestEpochs(addresses, genesis)
        at = { ...at, epochs: epochs.present.number > at.epochs.present.number ? epochs : at.epochs }
        if (epochs.present.number > read.epochs.present.number) continue
      }
      for (const block of read.blocks) if (!signal.aborted) yield block
      at = { next: at.next + read.blocks.length, parent: read.blocks.at(-1)?.digest ?? at.parent, epochs: read.epochs }
      lastName = read.name
      if (read.isAtTip && !follow) finished.add(read.name)
      if (!read.isAtTip || !follow) continue
    }
    await pause(pollMs, undefined, { signal }).catch(() => {})
  }
}
