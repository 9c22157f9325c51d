// Follows the ledger through the feeds of validators, for `node blocks` and the library. It believes none of them:
// each block is checked against genesis, so the next one may come from any other validator.
//
// Limit: A reader of the feed cannot tell whether the validators that it reaches keep newer blocks back. If it begins just
// above the end of an epoch, and they all keep the charter back, they can show it empty blocks that were discarded.
import { setTimeout as pause } from 'node:timers/promises'
import { firstAnswer } from '../../node/party/ledger-client/first-answer.ts'
import { readPage, silentMs } from '../../node/platform/http/client.ts'
import { toMupibError } from '../../node/platform/runtime/errors.ts'
import { faultsTolerated } from '../../proto/chain.ts'
import { Epochs } from '../../proto/charter/epochs.ts'
import { MupibError } from '../../proto/errors.ts'
import { type FeedPage, verifyFeed } from '../../proto/feed.ts'
import type { FollowedBlock, FollowOptions } from '../../proto/feed-types.ts'
import type { Genesis } from '../../proto/genesis.ts'
import { newestEpochs } from '../verify/charters.ts'
import { archiveHint, baseOf, patienceMs } from './status.ts'

/** A validator's address, and the secret that goes there alone. */
export interface Source {
  readonly url: string
  readonly secret?: string | undefined
}

/** Throws `usage`. */
export function sourceAt(address: string, given?: string): Source {
  const secret = given?.trim()
  if (secret && /[^ -~]/.test(secret))
    throw new MupibError('usage', `the secret for ${address} is not one line of ASCII`)
  return { url: baseOf(address), secret }
}

/** Where a reader stands. */
interface Position {
  readonly next: number
  readonly parent?: string | undefined
  readonly epochs: Epochs
}

interface Options extends Omit<FollowOptions, 'genesis' | 'validators'> {
  /** Hears the height that a validator claims, each time that it has no next block. */
  readonly onEnd?: (url: string, height: number) => void
}

/** A full block makes a page of some 10 MB, and a validator gives its reader ten seconds for that. */
const pageLimits = { limitMs: 15_000, replyBytesMax: 32 * 1024 * 1024 } as const
/** How long a reader that has the newest block waits before it asks again, in milliseconds. */
const pollMs = 200
/** Failures that waiting does not mend. */
const lastingCodes: readonly string[] = ['pruned', 'permission', 'bad_proof']

/** Says why a validator has not shown the block at a height. */
function failureOf(url: string, height: number, cause: MupibError): MupibError {
  const { code, message } = cause
  if (code === 'pruned') return new MupibError(code, message, { hint: archiveHint, height, cause })
  if (code === 'bad_proof')
    return new MupibError(code, `${url} shows what genesis does not prove: ${message}`, { cause })
  if (code === 'not_found') return new MupibError('unreachable', `${url} is no validator`, { cause })
  if ((cause.cause as MupibError | undefined)?.code !== 'permission') return cause
  return new MupibError('permission', `${url} shows its blocks only to whoever has its metrics.token`, {
    hint: 'give it as --http ADDRESS=FILE, or in the library as { url, secret }',
  })
}

/** Reads and checks the next blocks at one validator. There may be none. Throws `lastingCodes`, and like `readPage`. */
async function readFeed({ url, secret }: Source, { next, parent, epochs }: Position, signal: AbortSignal) {
  const path = `/feed?from=${next}&epoch=${epochs.present.number}`
  const headers = secret ? { authorization: `Bearer ${secret}` } : {}
  const page = await readPage<FeedPage>(url, path, { ...pageLimits, signal }, headers)
  const read = verifyFeed(page, epochs, next, parent)
  const height = Number(page.height)
  return { ...read, url, height, isAtTip: read.blocks.length === 0 || height < next + read.blocks.length }
}

/** Returns a `readFeed` that tells `onProblem` once when a validator begins to fail, or has been silent for `silentMs`. */
function reporting(onProblem: Options['onProblem']): typeof readFeed {
  /** The code of each validator's last failure. */
  const problems = new Map<string, string>()
  /** How long each has left calls unanswered. A call ends when another validator answers, so its silence adds up. */
  const silences = new Map<string, number>()
  return async (source, at, signal) => {
    const { url } = source
    const report = (error: MupibError): void => {
      if (problems.get(url) === error.code) return
      problems.set(url, error.code)
      onProblem?.(error)
    }
    const silentSoFar = silences.get(url) ?? 0
    const since = performance.now() - silentSoFar
    const reportSilence = (): void =>
      report(new MupibError('timeout', `${url} has not answered for ${silentMs / 1000} s`))
    const timer = setTimeout(reportSilence, Math.max(0, silentMs - silentSoFar))
    silences.delete(url)
    try {
      const read = await readFeed(source, at, signal)
      problems.delete(url)
      return read
    } catch (cause) {
      const error = failureOf(url, at.next, toMupibError(cause))
      if (signal.aborted) silences.set(url, performance.now() - since)
      else report(error)
      throw error
    } finally {
      clearTimeout(timer)
    }
  }
}

/**
 * Yields each final block from a height on, once and in order. Without `follow`, it ends once n − f validators have shown
 * their newest block, or the rest have failed. Throws one of `lastingCodes` if more than f fail so, and without `follow` also
 * any failure if none has shown its newest block.
 * @param sources called anew for each page, since a validator may have another address after a restart
 */
export async function* finalBlocks(
  genesis: Genesis,
  sources: () => readonly Source[],
  { from = 1, follow, signal = new AbortController().signal, onProblem, onEnd }: Options,
): AsyncGenerator<FollowedBlock> {
  let at: Position = { next: from, epochs: new Epochs(genesis) }
  const readAt = reporting(onProblem)
  const finished = new Set<string>()
  const ask = (source: Source) => async (asked: AbortSignal) => {
    const read = await readAt(source, at, asked)
    if (read.blocks.length === 0) onEnd?.(source.url, read.height)
    if (read.blocks.length > 0 || !follow) return read
    throw new MupibError('not_found', `${source.url} has no block ${at.next} yet`)
  }
  let lastUrl: string | undefined
  while (!signal.aborted) {
    const all = sources()
    const faults = faultsTolerated(all.length)
    const open = ({ url }: Source): boolean => !finished.has(url)
    if (all.filter(open).length <= faults) return
    // The validators take turns, so that a slow one cannot set the pace.
    const turn = all.findIndex(({ url }) => url === lastUrl) + 1
    const asks = [...all.slice(turn), ...all.slice(0, turn)].filter(open).map(ask)
    const read = await firstAnswer(asks, patienceMs, signal).catch(({ errors }: AggregateError): MupibError[] => errors)
    if (signal.aborted) return
    if (Array.isArray(read)) {
      const lasting = read.filter(({ code }) => lastingCodes.includes(code))
      if (lasting.length > faults || (!follow && finished.size === 0))
        throw lasting.find(({ code }) => code === 'pruned') ?? lasting[0] ?? read[0]
      if (!follow) return
    } else {
      if (at.parent === undefined && from > 1 && read.blocks[0]?.records.length === 0) {
        // An empty first block may be a discarded one, so the reader asks everybody whether the epoch has ended below it.
        const epochs = await newestEpochs(
          all.map(({ url }) => url),
          genesis,
        )
        at = { ...at, epochs: epochs.present.number > at.epochs.present.number ? epochs : at.epochs }
        if (epochs.present.number > read.epochs.present.number) continue
      }
      for (const block of read.blocks) if (!signal.aborted) yield block
      at = { next: at.next + read.blocks.length, parent: read.blocks.at(-1)?.digest ?? at.parent, epochs: read.epochs }
      lastUrl = read.url
      if (read.isAtTip && !follow) finished.add(read.url)
      if (!read.isAtTip || !follow) continue
    }
    await pause(pollMs, undefined, { signal }).catch(() => {})
  }
}
