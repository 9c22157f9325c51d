// Looks for a schedule that breaks a rule, on all cores of this machine: `npm run search -- consensus --seeds 1-10000`.
// Exit codes: 0 nothing found, 1 a violation (or a planted bug that was not found), 2 wrong use, 3 nothing was put to the test.
import { availableParallelism } from 'node:os'
import { parseArgs } from 'node:util'
import { interruptible } from '../../cli/shared/interrupt.ts'
import { adversaryNames, isAdversaryName } from '../../consensus/adversaries/index.ts'
import { MupibError } from '../../proto/errors.ts'
import { createProgress, exitCodes, runToExit, wholeNumber, wholeNumbers } from '../shared/script.ts'
import { streamOnCores } from '../shared/worker-pool.ts'
import { consensusBugs } from './consensus/bugs.ts'
import { findBugs } from './find-bugs.ts'
import { plantedBugs } from './planted-bugs.ts'
import {
  addSums,
  emptySum,
  type Order,
  type Outcome,
  play,
  prepare,
  readScenario,
  runSeed,
  type Search,
  type Sum,
  shrinkTo,
} from './seeds.ts'

const usage = `npm run search -- consensus|system [options]
  consensus          validators with their ledger and stores, and nothing else: many schedules a second
  system             whole networks with bank, auditors, vendors and users: seconds for each
  --seeds FROM-TO    what to run (default 1-1000); of a single seed it says how it went
  --minutes M        begin no schedule after that
  --keep-going       go on after a failure, and list all of them
  --trace            with a single seed or --scenario: print what happened, line by line
  --bug NAME         plant a bug and stop when it is found
  --bugs [BUG…]      plant each known bug, or those named, and say which seed found it
  --jobs N           processes (default: one per core)
Of the whole system:
  --tries N          with --bugs: schedules in which one makes a difference and is not found, at most (default 10)
Of consensus alone:
  --validators LIST  numbers of validators to choose from, such as 4,7,10 (default: 4 to 7, mostly 4)
  --adversary NAME   what faulty validators do: ${adversaryNames.join(', ')}
  --byzantine N      how many are adversaries; more than the protocol tolerates is allowed
  --twins            some validators run twice; seeds below 65536 are all cases of four validators in four views
  --twin-count N     so many of four validators
  --shrink           make the first failing schedule smaller, and store it
  --out FILE         where (default search-failure.json)
  --scenario FILE    run a stored schedule again`

const worker = new URL('./worker.ts', import.meta.url)

function parseSeeds(text: string): { from: number; to: number } {
  const [first = '', last = first] = text.split('-')
  const from = wholeNumber('seeds', first, 0, Number.MAX_SAFE_INTEGER)
  return { from, to: wholeNumber('seeds', last, from, Number.MAX_SAFE_INTEGER) }
}

function parseFlags() {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      seeds: { type: 'string', default: '1-1000' },
      minutes: { type: 'string', default: 'Infinity' },
      'keep-going': { type: 'boolean', default: false },
      trace: { type: 'boolean', default: false },
      bug: { type: 'string' },
      bugs: { type: 'boolean', default: false },
      tries: { type: 'string', default: '10' },
      jobs: { type: 'string', default: String(availableParallelism()) },
      validators: { type: 'string' },
      adversary: { type: 'string' },
      byzantine: { type: 'string' },
      twins: { type: 'boolean', default: false },
      'twin-count': { type: 'string' },
      shrink: { type: 'boolean', default: false },
      out: { type: 'string', default: 'search-failure.json' },
      scenario: { type: 'string' },
    },
  })
  const { adversary, byzantine, validators, bug, twins, 'twin-count': twinCount, ...flags } = values
  const [of, ...named] = positionals
  if ((of !== 'consensus' && of !== 'system') || (named.length > 0 && !flags.bugs))
    throw new MupibError('usage', 'say what to search: consensus or system')
  if (adversary !== undefined && !isAdversaryName(adversary))
    throw new MupibError('usage', `--adversary: none is called '${adversary}'`)
  const minutes = Number(flags.minutes)
  if (!(minutes > 0)) throw new MupibError('usage', `--minutes: a number above 0, not '${flags.minutes}'`)
  const search: Search = {
    of,
    adversary,
    byzantine: byzantine === undefined ? undefined : wholeNumber('byzantine', byzantine, 0, 31),
    validators: validators === undefined ? undefined : wholeNumbers('validators', validators, 1, 31),
    twins: twinCount === undefined ? twins : wholeNumber('twin-count', twinCount, 1, 4),
    bug,
  }
  const known = (of === 'consensus' ? consensusBugs : plantedBugs).map(({ name }) => name)
  for (const name of bug === undefined ? named : [bug])
    if (!known.includes(name))
      throw new MupibError('usage', `no planted bug is called '${name}'; there are ${known.join(', ')}`)
  const { jobs, seeds } = flags
  return {
    ...flags,
    ...parseSeeds(seeds),
    search,
    minutes,
    names: named.length > 0 ? named : known,
    tries: wholeNumber('tries', flags.tries, 1, 1e9),
    jobs: wholeNumber('jobs', jobs, 1, 256),
  }
}

type Flags = ReturnType<typeof parseFlags>

const print = (line: string): void => console.log(line)

/** The command that shows a schedule. */
function commandFor({ search, from, to, ...flags }: Flags, seed: number): string {
  const { of, twins, ...rest } = search
  const wishes = Object.entries(rest).flatMap(([name, value]) => (value === undefined ? [] : [`--${name} ${value}`]))
  if (typeof twins === 'number') wishes.push(`--twin-count ${twins}`)
  else if (twins) wishes.push('--twins')
  const what = flags.scenario === undefined ? `--seeds ${seed}` : `--scenario ${flags.scenario}`
  return ['npm run search --', of, what, ...wishes, '--trace'].join(' ')
}

/** Runs seeds until all are done, the time is over or one fails. */
async function runAll(flags: Flags, search: Search, signal: AbortSignal): Promise<Sum> {
  const { from, to, minutes, jobs, 'keep-going': keepsGoing } = flags
  const chunk = search.of === 'system' ? 1 : 20
  const endsAt = performance.now() + minutes * 60_000
  let next = from
  let sum = emptySum
  const progress = createProgress(seconds => `${sum.ran} schedules, ${(sum.ran / seconds).toFixed(1)}/s`)
  await prepare(search)
  await streamOnCores<Order, Sum>(worker, {
    jobs: Math.min(jobs, Math.ceil((to - from + 1) / chunk)),
    signal,
    next: () => {
      if (next > to || (sum.failures.length > 0 && !keepsGoing) || performance.now() > endsAt) return undefined
      const order = { search, from: next, count: Math.min(chunk, to - next + 1), keepsGoing }
      next += order.count
      return order
    },
    onAnswer: part => {
      sum = addSums(sum, part)
      if (keepsGoing) for (const failure of part.failures) print(`seed ${failure.seed}: ${describe(failure)}`)
      progress.show()
    },
  }).catch(error => {
    if (!signal.aborted) throw error
  })
  progress.end()
  return sum
}

const describe = ({ violations, text }: Outcome): string =>
  [...violations.map(({ invariant, text }) => `${invariant}: ${text}`), `(${text})`].join('\n  ')

async function runMany(flags: Flags): Promise<number> {
  const { search, shrink, out } = flags
  const startedAt = performance.now()
  const { ran, unknown, hash, recoveryShare, failures } = await interruptible(signal => runAll(flags, search, signal))
  const [failure] = failures
  const seconds = (performance.now() - startedAt) / 1000
  const rate = `${ran} schedules in ${seconds.toFixed(1)} s (${(ran / seconds).toFixed(1)}/s)`
  if (failure) {
    print(`${search.bug ? `bug '${search.bug}' found` : 'FAIL'}: seed ${failure.seed}\n  ${describe(failure)}`)
    print(`  repeat: ${commandFor(flags, failure.seed)}\n${rate}, ${failures.length} failed`)
    if (shrink && failure.scenario) print(`${out}: ${await shrinkTo(out, failure, search.bug)}`)
    return search.bug ? exitCodes.pass : exitCodes.fail
  }
  const untested = unknown > 0 ? `, ${unknown} of them unknown (nothing to test)` : ''
  print(`${search.bug ? `bug '${search.bug}' NOT found` : 'pass'}: ${rate}${untested}`)
  print(
    `traces ${hash.toString(16).padStart(8, '0')}, slowest recovery ${(100 * recoveryShare).toFixed(0)} % of its bound`,
  )
  if (search.bug) return exitCodes.fail
  return unknown === ran ? exitCodes.unknown : exitCodes.pass
}

async function runBugs(flags: Flags): Promise<number> {
  if (flags.search.of === 'system') return findBugs(flags)
  let isAllFound = true
  print('| planted bug | rule | seed | what is wrong |\n| --- | --- | --- | --- |')
  for (const { name, summary } of consensusBugs.filter(({ name }) => flags.names.includes(name))) {
    const { failures } = await interruptible(signal => runAll(flags, { ...flags.search, bug: name }, signal))
    const [failure] = failures
    isAllFound &&= failure !== undefined
    const found = failure ? `${failure.violations[0]!.invariant} | ${failure.seed}` : 'NOT FOUND | -'
    print(`| ${name} | ${found} | ${summary} |`)
  }
  return isAllFound ? exitCodes.pass : exitCodes.fail
}

/** Runs one schedule and says how it went. */
async function runOne(flags: Flags): Promise<number> {
  const show = flags.trace ? print : undefined
  const stored = flags.scenario === undefined ? undefined : readScenario(flags.scenario)
  const result = stored
    ? await play(stored.seed, stored.scenario, stored.bug, show)
    : await runSeed(flags.search, flags.from, show)
  print(`${result.outcome}: seed ${result.seed}, trace ${result.traceHash}\n  ${describe(result)}`)
  if (result.outcome === 'fail' && !flags.trace) print(`  trace: ${commandFor(flags, result.seed)}`)
  return exitCodes[result.outcome]
}

await runToExit(usage, async () => {
  const flags = parseFlags()
  if (flags.bugs) return runBugs(flags)
  return flags.scenario !== undefined || flags.from === flags.to ? runOne(flags) : runMany(flags)
})
