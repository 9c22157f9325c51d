// Runs a search as its options say, and reports what it found. It makes an order only when a core is free, so the choice
// of seeds can go by what was found so far.

import { rmSync } from 'node:fs'
import * as path from 'node:path'
import { quoted } from '../../cli/terminal/advice.ts'
import { type Output, table } from '../../cli/terminal/output.ts'
import { outputFolder } from '../../cli/terminal/output-paths.ts'
import { exitCodes } from '../../node/platform/runtime/errors.ts'
import { removeIfEmpty } from '../../node/platform/runtime/files.ts'
import { interruptible } from '../../node/platform/runtime/interrupt.ts'
import { MupibError } from '../../proto/errors.ts'
import { counted, printable } from '../../proto/formatting.ts'
import { type Batch, codeDigest, identityOf, inBatchFolder, interruptedIn, runBatch } from '../experiments/batch.ts'
import { defaultParent, workFolders } from '../experiments/folder.ts'
import { type CoreWork, streamOnCores } from '../shared/worker-pool.ts'
import { consensusBugs } from './consensus/bugs.ts'
import type { Found, Hunted, HuntOrder } from './hunt.ts'
import { isSingle, type SearchOptions } from './options.ts'
import { knownSeeds, plantedBugs } from './planted-bugs.ts'
import {
  addSums,
  checkSeed,
  emptySum,
  type Order,
  type Outcome,
  play,
  prepare,
  readScenario,
  type Search,
  type Sum,
  shrinkTo,
} from './seeds.ts'
import { retimed } from './timings.ts'

interface Context {
  readonly search: Search
  readonly options: SearchOptions
  readonly output: Output
  /** No schedule begins after this time, in milliseconds of `performance.now`. */
  readonly endsAt: number
}

const worker = new URL('./worker.ts', import.meta.url)
const progressEveryMs = 10_000

/**
 * Returns the exit code: `refused` if a rule was broken or a planted bug was not found, `unknown` if nothing was put
 * to the test. Throws `usage` for an unknown bug, and `bad_input` for a file without a schedule.
 */
export function runSearch(of: Search['of'], options: SearchOptions, output: Output): Promise<number> {
  const {
    validators,
    adversary,
    variant,
    byzantine,
    twins,
    changes,
    bug,
    bugs,
    minutes = Number.POSITIVE_INFINITY,
  } = options
  const endsAt = performance.now() + minutes * 60_000
  const context = {
    search: { of, validators, adversary, variant, byzantine, twins, changes, bug },
    options,
    output,
    endsAt,
  }
  const known = of === 'consensus' ? consensusBugs : plantedBugs
  const named = (name: string) => {
    const planted = known.find(one => one.name === name)
    if (planted) return planted
    const hint = `there are ${known.map(one => one.name).join(', ')}`
    throw new MupibError('usage', `no planted bug is called '${name}'`, { hint })
  }
  if (bug !== undefined) named(bug)
  if (bugs) return interruptible(signal => runBugs(context, bugs === true ? known : bugs.map(named), signal))
  if (isSingle(options)) return runOne(context)
  return runMany(context)
}

/** Returns the command that shows a schedule. */
function commandFor({ search: { of, ...wishes }, options: { scenario } }: Context, seed: number): string {
  const words = Object.entries(wishes).flatMap(([name, value]) =>
    value === undefined ? [] : [value === true ? `--${name}` : `--${name} ${quoted(String(value))}`],
  )
  const what = scenario === undefined ? `--seeds ${seed}` : `--scenario ${scenario}`
  return ['mupib search', of, what, ...words, '--trace'].join(' ')
}

/** A schedule as it is reported. */
function reportOf(context: Context, { seed, outcome, traceHash, violations, leftProof, text }: Outcome) {
  return { seed, outcome, traceHash, violations, leftProof, schedule: text, repeat: commandFor(context, seed) }
}

const leftProofNote = (text: string | undefined): string[] =>
  text === undefined ? [] : [`note: the variant has left the proof: ${text}`]

function describe(report: ReturnType<typeof reportOf>): string {
  const { seed, outcome, traceHash, violations, leftProof, schedule, repeat } = report
  const broken = [...violations.map(({ invariant, text }) => `${invariant}: ${text}`), ...leftProofNote(leftProof)]
  const again = outcome === 'fail' ? [`repeat: ${repeat}`] : []
  return [`${outcome}: seed ${seed}, trace ${traceHash}`, ...broken, `(${schedule})`, ...again].join('\n  ')
}

async function runOne(context: Context): Promise<number> {
  const { search, options, output } = context
  const print = options.trace ? (line: string) => void process.stdout.write(`${printable(line)}\n`) : undefined
  const stored = options.scenario === undefined ? undefined : readScenario(options.scenario)
  const result = stored
    ? await play(stored.seed, stored.scenario, stored.bug, print)
    : await checkSeed(search, options.seeds!.from, print)
  output.result(reportOf(context, result), describe)
  return exitCodeOf(search, result.outcome)
}

/** With a planted bug, a failure is what the search is after. */
function exitCodeOf({ bug }: Search, outcome: Outcome['outcome']): number {
  if ((outcome === 'fail') !== (bug !== undefined)) return exitCodes.refused
  return outcome === 'unknown' ? exitCodes.unknown : exitCodes.done
}

/** Yields the seeds that were named, or else enough for the given time or for the rarest planted bug. */
export function* ordersOf(search: Search, options: SearchOptions): Generator<Order, undefined> {
  const { seeds, minutes, bug, bugs, timings = 1, keepGoing: keepsGoing = false } = options
  const isAfterRareBug = search.of === 'consensus' && (bug ?? bugs) !== undefined
  const { from, to } = seeds ?? { from: 1, to: minutes ? Number.POSITIVE_INFINITY : isAfterRareBug ? 10_000 : 1_000 }
  const chunk = search.of === 'system' ? 1 : 20
  for (let seed = from; seed <= to; seed += chunk)
    for (let timing = 0; timing < timings; timing++)
      yield { search, from: retimed(seed, timing), count: Math.min(chunk, to - seed + 1), keepsGoing }
}

/** Yields the seeds that were named. Without any, each bug gets its known seed, and those still `wanted` its next timings. */
export function* huntsOf({ seeds, tries }: SearchOptions, wanted: () => string[]): Generator<HuntOrder, undefined> {
  if (seeds) {
    for (let seed = seeds.from; seed <= seeds.to && wanted().length > 0; seed++) yield { seed, bugs: wanted() }
    return
  }
  for (let timing = 0; timing < tries!; timing++)
    for (const seed of new Set(wanted().map(name => knownSeeds[name]!))) {
      const bugs = wanted().filter(name => knownSeeds[name] === seed)
      if (bugs.length > 0) yield { seed: retimed(seed, timing), bugs, isKnown: true }
    }
}

/** Hands out orders to all cores until they or the time run out. Rejects with the signal's reason. */
function onCores<Sent, Answer>(
  { output, endsAt }: Context,
  work: CoreWork<Sent, Answer>,
  progress: (seconds: number) => string,
): Promise<void> {
  const startedAt = performance.now()
  let shownAt = startedAt
  return streamOnCores<Sent, Answer>(worker, {
    ...work,
    next: () => (performance.now() > endsAt ? undefined : work.next()),
    onAnswer: (answer, number) => {
      work.onAnswer(answer, number)
      if (performance.now() - shownAt < progressEveryMs) return
      shownAt = performance.now()
      output.progress(progress((shownAt - startedAt) / 1_000))
    },
  })
}

/** `stored` of the schedules ran before this command, so they do not count for its rate. */
const rateText = (ran: number, stored: number, seconds: number): string =>
  stored > 0
    ? `${counted(ran, 'schedule')}, ${ran - stored} of them in these ${seconds.toFixed(1)} s`
    : `${counted(ran, 'schedule')} in ${seconds.toFixed(1)} s (${(ran / seconds).toFixed(2)}/s)`

async function sumOf(context: Context, signal: AbortSignal, store?: Batch<Order, Sum>['store']) {
  const { search, options, output } = context
  let [ran, stored] = [0, 0]
  const batch: Batch<Order, Sum> = {
    store,
    orders: ordersOf(search, options),
    run: work => onCores(context, work, seconds => rateText(ran, stored, seconds)),
    isLast: ({ failures }) => failures.length > 0 && !options.keepGoing,
    nameOf: ({ from, count }) => (count === 1 ? `seed ${from}` : `seeds ${from}-${from + count - 1}`),
    onResult: ({ result }, from) => {
      ran += result.ran
      if (from !== undefined) stored += result.ran
      else if (options.keepGoing) for (const one of result.failures) output.progress(describe(reportOf(context, one)))
    },
  }
  const finished = await runBatch(batch, options, output, signal)
  return { ...finished.map(({ result }) => result).reduce(addSums, emptySum), stored }
}

/** Searches with a folder for the finished runs. A folder that nobody has named goes when the whole search has ended. */
async function storedSumOf(context: Context) {
  const { search, options, output } = context
  const { seeds, minutes, timings, keepGoing, shrink, shard, merge } = options
  // The file of an adversary or a variant counts by its code, wherever it is.
  const code = await prepare(search)
  const named = { ...search, adversary: code.adversary ? 'file' : search.adversary, variant: code.variant && 'file' }
  const identity = identityOf([named, seeds ?? !minutes, timings, keepGoing], codeDigest(Object.values(code)))
  const out = shrink ? undefined : options.out
  const sumIn = (folder?: string) =>
    interruptible(async signal => {
      const sum = await sumOf(context, signal, folder === undefined ? undefined : { folder, identity })
      if (sum.ran === 0) signal.throwIfAborted()
      if (signal.aborted) return { ...sum, interrupt: interruptedIn(folder, sum.ran, signal) }
      if (shard) output.progress(`the runs of this shard are in ${folder}; --merge reports on all shards`)
      else if (folder !== undefined && out === undefined) {
        rmSync(path.join(folder, workFolders.finished), { recursive: true, force: true })
        removeIfEmpty(folder)
        removeIfEmpty(defaultParent)
      }
      return { ...sum, interrupt: undefined }
    })
  try {
    outputFolder(out ?? defaultParent)
  } catch (error) {
    if (shard || merge) throw error
    output.progress(`finished runs are not stored: ${(error as Error).message}`)
    return sumIn()
  }
  return inBatchFolder(out, `search-${search.of}`, identity, sumIn)
}

async function runMany(context: Context): Promise<number> {
  const { search, options, output } = context
  const startedAt = performance.now()
  const { ran, stored, unknown, hash, recoveryShare, failures, interrupt, ...sum } = await storedSumOf(context)
  const leftProof = sum.leftProof && `in seed ${sum.leftProof.seed}, ${sum.leftProof.text}`
  const seconds = (performance.now() - startedAt) / 1_000
  const [first] = failures
  // Nothing listens for signals any more, so they end even a schedule that spins.
  const shrunk = options.shrink && first && !interrupt ? await shrinkTo(options.out!, first, search.bug) : undefined
  const traces = hash.toString(16).padStart(8, '0')
  const listed = failures.map(failure => reportOf(context, failure))
  output.result(
    {
      ran,
      unknown,
      seconds,
      traces,
      recoveryShare,
      leftProof,
      failures: listed,
      shrunk,
      interrupted: interrupt && true,
    },
    () =>
      [
        ...listed.map(describe),
        `${rateText(ran, stored, seconds)}: ${failures.length} failed, ${unknown} had nothing to test; traces ${traces}`,
        ...(recoveryShare > 0 ? [`the slowest recovery took ${(100 * recoveryShare).toFixed(0)} % of its bound`] : []),
        ...leftProofNote(leftProof),
        ...(search.bug === undefined ? [] : [`bug '${search.bug}' ${first ? 'found' : 'NOT found'}`]),
        ...(shrunk === undefined ? [] : [`${options.out}: ${shrunk}`]),
      ].join('\n'),
  )
  if (interrupt) throw interrupt
  // With more shards than runs, some have nothing to do.
  if (options.shard && ran === 0) return exitCodes.done
  return exitCodeOf(search, first ? 'fail' : unknown === ran ? 'unknown' : 'pass')
}

/** What a search for planted bugs has come to. */
interface BugSearch {
  readonly found: Map<string, Omit<Found, 'ms'> & { readonly ms?: number }>
  /** By bug, the runs that had it. */
  readonly tries: Map<string, number>
  /** Rules that broke without any bug. */
  readonly failures: string[]
}

/** Schedules of consensus alone are cheap, so each bug gets a search of its own. */
async function findInConsensus(context: Context, names: readonly string[], signal: AbortSignal): Promise<BugSearch> {
  const found: BugSearch['found'] = new Map()
  const tries: BugSearch['tries'] = new Map()
  for (const bug of names) {
    const search = { ...context.search, bug }
    await prepare(search)
    const { ran, failures } = await sumOf({ ...context, search }, signal)
    const [first] = failures
    tries.set(bug, ran)
    signal.throwIfAborted()
    if (first) found.set(bug, { bug, seed: first.seed, by: first.violations[0]!.invariant })
    context.output.progress(`${bug}: ${first ? `seed ${first.seed}` : `not found in ${counted(ran, 'schedule')}`}`)
  }
  return { found, tries, failures: [] }
}

async function findInSystem(context: Context, names: readonly string[], signal: AbortSignal): Promise<BugSearch> {
  const { options, output } = context
  const found: BugSearch['found'] = new Map()
  const failures: string[] = []
  const tries = new Map(names.map(name => [name, 0]))
  const wanted = (): string[] => names.filter(name => !found.has(name) && tries.get(name)! < options.tries!)
  const hunts = huntsOf(options, wanted)
  const work: CoreWork<HuntOrder, Hunted> = {
    jobs: options.jobs,
    signal,
    next: () => hunts.next().value,
    onAnswer: ({ seed, failure, tried, found: ones }) => {
      if (failure !== undefined) failures.push(`seed ${seed} without any bug: ${failure}`)
      for (const bug of tried) tries.set(bug, tries.get(bug)! + 1)
      for (const one of ones.filter(({ bug }) => seed < (found.get(bug)?.seed ?? Number.POSITIVE_INFINITY))) {
        found.set(one.bug, one)
        output.progress(`${one.bug}: seed ${seed}`)
      }
    },
  }
  // After an interrupt, the table still shows what was found.
  await onCores(context, work, () => `${found.size} of ${names.length} bugs found`).catch(error => {
    if (!signal.aborted) throw error
  })
  return { found, tries, failures }
}

async function runBugs(
  context: Context,
  planted: readonly { readonly name: string; readonly summary: string }[],
  signal: AbortSignal,
): Promise<number> {
  const find = context.search.of === 'system' ? findInSystem : findInConsensus
  const names = planted.map(({ name }) => name)
  const { found, tries, failures } = await find(context, names, signal)
  const bugs = planted.map(({ name, summary }) => ({ bug: name, summary, tries: tries.get(name)!, ...found.get(name) }))
  const text = table(bugs, [
    { head: 'bug', cell: ({ bug }) => bug },
    { head: 'seed', cell: ({ seed, tries }) => seed ?? (tries > 0 ? 'NOT found' : 'NOT tried'), right: true },
    { head: 'tries', cell: ({ tries }) => tries, right: true },
    { head: 'time', cell: ({ ms }) => (ms === undefined ? '' : `${(ms / 1_000).toFixed(1)} s`), right: true },
    { head: 'rule', cell: ({ by }) => by?.split(' ')[0] ?? '' },
    { head: 'what is wrong', cell: ({ summary }) => summary },
  ])
  context.output.result({ bugs, failures }, () => [text, ...failures].join('\n'))
  return found.size === names.length && failures.length === 0 ? exitCodes.done : exitCodes.refused
}
