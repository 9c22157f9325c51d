// Runs a search as its options say, and reports what it found.

import { quoted } from '../../cli/terminal/advice.ts'
import { type Output, table } from '../../cli/terminal/output.ts'
import { exitCodes } from '../../node/common/runtime/errors.ts'
import { interruptible } from '../../node/common/runtime/interrupt.ts'
import { MupibError } from '../../proto/errors.ts'
import { printable } from '../../proto/formatting.ts'
import { streamOnCores } from '../shared/worker-pool.ts'
import { consensusBugs } from './consensus/bugs.ts'
import type { Found, Hunted, HuntOrder } from './hunt.ts'
import { isSingle, type SearchOptions } from './options.ts'
import { huntsOf, ordersOf } from './orders.ts'
import { plantedBugs } from './planted-bugs.ts'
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
  const { validators, adversary, byzantine, twins, changes, bug, bugs, minutes = Number.POSITIVE_INFINITY } = options
  const endsAt = performance.now() + minutes * 60_000
  const context = { search: { of, validators, adversary, byzantine, twins, changes, bug }, options, output, endsAt }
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
  return interruptible(signal => runMany(context, signal))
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
function reportOf(context: Context, { seed, outcome, traceHash, violations, text }: Outcome) {
  return { seed, outcome, traceHash, violations, schedule: text, repeat: commandFor(context, seed) }
}

function describe({ seed, outcome, traceHash, violations, schedule, repeat }: ReturnType<typeof reportOf>): string {
  const broken = violations.map(({ invariant, text }) => `${invariant}: ${text}`)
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

/** Hands out orders to all cores until they or the time run out. An interrupt ends it without an error. */
async function onCores<Sent, Answer>(
  { options: { jobs }, output, endsAt }: Context,
  signal: AbortSignal,
  work: {
    /** Asked whenever a core is free, so it can go by the answers so far. */
    readonly orders: Iterator<Sent, undefined>
    onAnswer(answer: Answer): void
    progress(seconds: number): string
  },
): Promise<void> {
  const startedAt = performance.now()
  let shownAt = startedAt
  await streamOnCores<Sent, Answer>(worker, {
    jobs,
    signal,
    next: () => (performance.now() > endsAt ? undefined : work.orders.next().value),
    onAnswer: answer => {
      work.onAnswer(answer)
      if (performance.now() - shownAt < progressEveryMs) return
      shownAt = performance.now()
      output.progress(work.progress((shownAt - startedAt) / 1_000))
    },
  }).catch(error => {
    if (!signal.aborted) throw error
  })
}

const rateText = (ran: number, seconds: number): string =>
  `${ran} schedules in ${seconds.toFixed(1)} s (${(ran / seconds).toFixed(2)}/s)`

async function sumOf(context: Context, signal: AbortSignal): Promise<Sum> {
  const { search, options, output } = context
  const keepsGoing = options.keepGoing === true
  let sum = emptySum
  await prepare(search)
  await onCores<Order, Sum>(context, signal, {
    orders: ordersOf(search, options, () => keepsGoing || sum.failures.length === 0),
    onAnswer: part => {
      sum = addSums(sum, part)
      if (keepsGoing) for (const failure of part.failures) output.progress(describe(reportOf(context, failure)))
    },
    progress: seconds => rateText(sum.ran, seconds),
  })
  return sum
}

async function runMany(context: Context, signal: AbortSignal): Promise<number> {
  const { search, options, output } = context
  const startedAt = performance.now()
  const { ran, unknown, hash, recoveryShare, failures } = await sumOf(context, signal)
  const seconds = (performance.now() - startedAt) / 1_000
  const [first] = failures
  const shrunk = options.shrink && first ? await shrinkTo(options.out!, first, search.bug) : undefined
  const traces = hash.toString(16).padStart(8, '0')
  const listed = failures.map(failure => reportOf(context, failure))
  output.result({ ran, unknown, seconds, traces, recoveryShare, failures: listed, shrunk }, () =>
    [
      ...listed.map(describe),
      `${rateText(ran, seconds)}: ${failures.length} failed, ${unknown} had nothing to test; traces ${traces}`,
      ...(recoveryShare > 0 ? [`the slowest recovery took ${(100 * recoveryShare).toFixed(0)} % of its bound`] : []),
      ...(search.bug === undefined ? [] : [`bug '${search.bug}' ${first ? 'found' : 'NOT found'}`]),
      ...(shrunk === undefined ? [] : [`${options.out}: ${shrunk}`]),
    ].join('\n'),
  )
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
    const { ran, failures } = await sumOf({ ...context, search: { ...context.search, bug } }, signal)
    const [first] = failures
    tries.set(bug, ran)
    signal.throwIfAborted()
    if (first) found.set(bug, { bug, seed: first.seed, by: first.violations[0]!.invariant })
    context.output.progress(`${bug}: ${first ? `seed ${first.seed}` : `not found in ${ran} schedules`}`)
  }
  return { found, tries, failures: [] }
}

async function findInSystem(context: Context, names: readonly string[], signal: AbortSignal): Promise<BugSearch> {
  const { options, output } = context
  const found: BugSearch['found'] = new Map()
  const failures: string[] = []
  const tries = new Map(names.map(name => [name, 0]))
  const wanted = (): string[] => names.filter(name => !found.has(name) && tries.get(name)! < options.tries!)
  await onCores<HuntOrder, Hunted>(context, signal, {
    orders: huntsOf(options, wanted),
    onAnswer: ({ seed, failure, tried, found: ones }) => {
      if (failure !== undefined) failures.push(`seed ${seed} without any bug: ${failure}`)
      for (const bug of tried) tries.set(bug, tries.get(bug)! + 1)
      for (const one of ones.filter(({ bug }) => seed < (found.get(bug)?.seed ?? Number.POSITIVE_INFINITY))) {
        found.set(one.bug, one)
        output.progress(`${one.bug}: seed ${seed}`)
      }
    },
    progress: () => `${found.size} of ${names.length} bugs found`,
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
