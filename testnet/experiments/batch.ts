// A batch is a numbered list of runs: the seeds of an experiment, a sweep, or a search. Each result is stored when its
// run ends, so a command that was interrupted goes on, and the shards of a batch can be merged.
//
// Each process appends to a journal of its own in `finished-runs`, one line for each result, so shards can share a
// folder. A crash can tear only the last line. A torn line is no JSON, and its run is then simply made again. A journal's
// name says which options, files and build its results come from.
import { createHash, randomUUID } from 'node:crypto'
import { appendFileSync, globSync, mkdirSync, readdirSync, readFileSync } from 'node:fs'
import { open } from 'node:fs/promises'
import * as path from 'node:path'
import { isInstalled, root } from '../../cli/built.js'
import type { Output } from '../../cli/terminal/output.ts'
import { statOf, unlessMissing } from '../../node/platform/runtime/files.ts'
import { MupibError } from '../../proto/errors.ts'
import { toJson } from '../../proto/formatting.ts'
import type { CoreWork } from '../shared/worker-pool.ts'
import type { BatchOptions } from './batch-options.ts'
import { defaultParent, inFolder, workFolders } from './folder.ts'

const digestOf = (value: unknown): string =>
  createHash('sha256')
    .update(toJson([value]))
    .digest('hex')
    .slice(0, 12)

/** The lines of a bundle with a source's path, which differs between machines: esbuild's names, and `import.meta`. */
const sourceNames = /^ *(\/\/ .+\.\w+|(async )?".+\.\w+"\(.*\{|(var )?mupibImportMeta\d* = .*)$/gm

/** Returns a digest of the user's bundled files that is the same on every machine. */
export const codeDigest = (bundles: readonly string[]): string =>
  digestOf(bundles.map(code => code.replace(sourceNames, '')))

/** A version or a commit would not tell apart the builds of a clone with uncommitted changes. */
function buildDigest(): string {
  const sources = ['package-lock.json', '{proto,consensus,node,cli,testnet}/**/*.{ts,js}']
  const files = globSync(isInstalled ? 'dist/**/*.{js,mjs}' : sources, { cwd: root })
  const hash = createHash('sha256')
  for (const file of files.toSorted()) if (!file.endsWith('.test.ts')) hash.update(readFileSync(path.join(root, file)))
  return digestOf(hash.digest())
}

/** Returns what results must share to belong to one batch: a digest for each of `differences`. */
export const identityOf = (options: unknown, files: unknown): string[] => [
  digestOf(options),
  digestOf(files),
  buildDigest(),
]

const differences = [
  'a command with other seeds or settings',
  'another experiment file, or another version of a file of your own',
  'another build of mupib',
]

const journalsIn = (folder: string): string[] =>
  unlessMissing(() => readdirSync(path.join(folder, workFolders.finished)))?.filter(name => name.endsWith('.jsonl')) ??
  []

/** Returns the results in these folders by their runs' numbers. Throws `bad_input` if any belong to another batch. */
async function readResults<Result>(folders: readonly string[], identity: readonly string[]) {
  const found = new Map<number, { readonly result: Result; readonly folder: string }>()
  for (const folder of folders)
    for (const name of journalsIn(folder)) {
      const difference = differences.find((_, at) => name.split('.')[at] !== identity[at])
      if (difference)
        throw new MupibError('bad_input', `${folder} holds runs of ${difference}`, {
          hint: 'use the command, the files and the build that made them, or begin anew in another folder',
        })
      await using journal = await open(path.join(folder, workFolders.finished, name))
      for await (const line of journal.readLines())
        try {
          const { number, result } = JSON.parse(line)
          if (result) found.getOrInsert(number, { result, folder })
        } catch {
          // The line is torn, so its run counts as unfinished.
        }
    }
  return found
}

/**
 * Runs `work` in the folder of a batch. Without `--out`, that is the folder in which the same batch is unfinished, or else
 * a new one. Throws `usage` if `--out` holds other files.
 */
export function inBatchFolder<T>(
  out: string | undefined,
  name: string,
  identity: readonly string[],
  work: (folder: string) => Promise<T>,
): Promise<T> {
  const isBegun = (folder: string): boolean => journalsIn(folder).some(name => name.startsWith(identity.join('.')))
  // A folder with another name was named by the user, and only `--out` takes it up again.
  const isOwn = (folder: string): boolean => new RegExp(`^${RegExp.escape(name)}(-\\d+)?$`).test(path.basename(folder))
  const earlier = unlessMissing(() => readdirSync(defaultParent).map(entry => path.join(defaultParent, entry)))
  const chosen = out ?? earlier?.find(folder => isOwn(folder) && isBegun(folder))
  if (chosen !== undefined && statOf(path.join(chosen, workFolders.finished))) return work(chosen)
  return inFolder(chosen, name, folder => {
    mkdirSync(path.join(folder, workFolders.finished), { recursive: true })
    return work(folder)
  })
}

export interface Finished<Order, Result> {
  readonly order: Order
  readonly result: Result
}

export interface Batch<Order, Result> {
  /** Where results are stored; undefined if they are not. */
  readonly store: { readonly folder: string; readonly identity: readonly string[] } | undefined
  /** The same list in every shard. It may be endless, if `run` stops asking for orders. */
  readonly orders: Iterable<Order>
  run(work: CoreWork<Order, Result>): Promise<void>
  /** Returns whether the batch ends with this result, such as a failure. */
  isLast(result: Result): boolean
  nameOf(order: Order): string
  /** Hears of each result. `from` is the folder that had it, and undefined for a run that has just ended. */
  onResult(finished: Finished<Order, Result>, from: string | undefined): void
}

/** A merge names this many of the runs that it misses. */
const namedMax = 10

/**
 * Makes the runs that have no stored result, and returns all results in the order of the runs. After an interrupt,
 * returns those that are there. Throws `bad_input` for the runs of another batch, and if a merge misses runs.
 */
export async function runBatch<Order, Result>(
  batch: Batch<Order, Result>,
  { shard, merge, jobs }: BatchOptions,
  output: Output,
  signal: AbortSignal,
): Promise<Finished<Order, Result>[]> {
  const { store } = batch
  const absent = merge?.find(folder => !statOf(path.join(folder, workFolders.finished)))
  if (absent !== undefined)
    throw new MupibError('bad_input', `${absent} holds no runs`, { hint: 'name the folders that the shards have left' })
  const stored = store && (await readResults<Result>([store.folder, ...(merge ?? [])], store.identity))
  if (stored?.size)
    output.progress(`going on with the runs that are stored in ${(merge ?? [store!.folder]).join(', ')}`)
  const journal = `${store?.identity.join('.')}.${randomUUID()}.jsonl`
  const finished: (Finished<Order, Result> & { readonly number: number })[] = []
  // A last result lowers `end`. Runs start in order, so every run before it still gets its result, on any number of cores.
  let end = Number.POSITIVE_INFINITY
  const finish = (number: number, order: Order, result: Result, from?: string): void => {
    // A merge copies a run's files here, so they are complete before the journal names the run.
    batch.onResult({ order, result }, from)
    if (store && from !== store.folder) {
      const folder = path.join(store.folder, workFolders.finished)
      mkdirSync(folder, { recursive: true })
      appendFileSync(path.join(folder, journal), `${toJson({ number, result })}\n`)
    }
    finished.push({ number, order, result })
    if (batch.isLast(result)) end = Math.min(end, number)
  }
  const begun: { readonly number: number; readonly order: Order }[] = []
  function* unfinished(): Generator<Order, undefined> {
    let number = 0
    for (const order of batch.orders) {
      if (++number > end) return
      if (shard && (number - shard.index) % shard.count !== 0) continue
      const found = stored?.get(number)
      if (found) finish(number, order, found.result, found.folder)
      else {
        begun.push({ number, order })
        yield order
      }
    }
  }
  const orders = unfinished()
  if (merge) checkNoneMissing([...orders].map(batch.nameOf))
  else
    await batch
      .run({
        jobs,
        signal,
        next: () => orders.next().value,
        onAnswer: (result, at) => finish(begun[at]!.number, begun[at]!.order, result),
      })
      .catch(error => {
        if (!signal.aborted) throw error
      })
  return finished.filter(({ number }) => number <= end).sort((one, other) => one.number - other.number)
}

function checkNoneMissing(missing: readonly string[]): void {
  if (missing.length === 0) return
  const more = missing.length > namedMax ? `; and ${missing.length - namedMax} more` : ''
  throw new MupibError('bad_input', `runs are missing: ${missing.slice(0, namedMax).join('; ')}${more}`, {
    hint: 'name the folders of all shards; or leave --merge out, and the same command makes the missing runs',
  })
}

/** The error with which an interrupted batch ends. */
export const interruptedIn = (folder: string | undefined, runs: number, { reason }: AbortSignal): MupibError =>
  folder === undefined || runs === 0
    ? reason
    : new MupibError('stopped', reason.message, {
        hint: `${folder} keeps the finished runs (${runs}); the same command goes on`,
      })
