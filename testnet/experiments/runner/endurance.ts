// Long runs with real processes: kills of services and wallets, power losses of all stores at once, flipped bits in all
// types of files, hours of network faults. Each part has a network of its own, and is checked when it ends.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { writeOutput } from '../../../cli/terminal/output-paths.ts'
import { writeAtomic } from '../../../node/platform/runtime/files.ts'
import { atMost } from '../../../node/platform/runtime/timers.ts'
import { MupibError } from '../../../proto/errors.ts'
import { crashPayments } from '../../load/crash/crash-payments.ts'
import { validatorNames } from '../../network/folders.ts'
import { onScratchNetwork, type Progress } from '../../network/network.ts'
import { SeededRandom } from '../../shared/random.ts'
import { pause } from '../../shared/waiting.ts'
import { check } from '../checkers/index.ts'
import { unexcusedIn } from '../checkers/inquiry.ts'
import type { EngineOptions, EngineRun } from '../engine.ts'
import { type Action, type Fault, type Manifest, manifestSchema } from '../file/manifest.ts'
import { type FaultPhase, realEngine, runReal } from './engine.ts'
import { beginFault } from './faults/index.ts'
import { nothingDamaged } from './faults/stores.ts'
import type { FileType } from './store-files.ts'

/** How long a fault lasts, and how long nothing is wrong after it, in milliseconds. */
const lastsMs = { least: 1_000, most: 8_000 }
const quietMs = { least: 500, most: 4_000 }

const shuffled = <T>(list: readonly T[], random: SeededRandom): T[] =>
  list
    .map(item => ({ item, rank: random.uint32() }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ item }) => item)

function drawAction(validators: readonly string[], random: SeededRandom): Action {
  const mixed = shuffled(validators, random)
  const [one, two] = mixed as [string, string]
  const middle = Math.max(1, Math.floor(mixed.length / 2))
  const links = random.pick<Extract<Action, { action: 'delay' }>['links']>([
    'all',
    { of: [one] },
    { between: [one, two] },
  ])
  const draws: readonly (() => Action)[] = [
    () => ({ action: 'delay', links, by: random.between(20, 600), jitter: random.between(0, 200) }),
    () => ({ action: 'throttle', links, kilobytesPerSecond: random.between(4, 200) }),
    () => ({ action: 'reset', links }),
    () => ({ action: 'halfOpen', links }),
    () => ({ action: 'flap', links, down: random.between(50, 1_500), up: random.between(50, 1_500) }),
    () => ({ action: 'cut', from: [one], to: [two] }),
    () => ({ action: 'partition', groups: [mixed.slice(0, middle), mixed.slice(middle)] }),
    () => ({ action: 'isolate', nodes: [random.pick([one, 'leader'])] }),
    () => ({ action: 'bridge', via: [one], sides: [mixed.slice(1, middle + 1), mixed.slice(middle + 1)] }),
    () => ({ action: 'followLeader', looksEvery: random.between(200, 1_000) }),
  ]
  return random.pick(draws)()
}

/** Draws network faults that fill a phase of this length. The network can go on after each of them. */
function randomNetworkFaults(validators: number, phaseMs: number, random: SeededRandom): Fault[] {
  const names = validatorNames(validators)
  const faults: Fault[] = []
  for (let at = random.between(quietMs.least, quietMs.most); at < phaseMs;) {
    const action = drawAction(names, random)
    const lasts = action.action === 'reset' ? undefined : random.between(lastsMs.least, lastsMs.most)
    faults.push({ at, lasts, every: undefined, ...action } as Fault)
    // some begin while the one before still lasts
    at += random.fraction() < 0.3 ? quietMs.least : (lasts ?? 0) + random.between(quietMs.least, quietMs.most)
  }
  return faults
}

export interface Wanted {
  readonly kills: number
  readonly walletKills: number
  readonly users: number
  readonly powerLosses: number
  readonly flips: number
  readonly networkMinutes: number
  readonly validators: number
  readonly seed: number
  readonly out: string
}

interface Checked {
  /** Records with a certified answer, where they were counted. */
  readonly acknowledged?: number
  readonly payments: number
  readonly problems: readonly string[]
}

/** The result of one part: a network, its faults, and what the checkers found. */
export interface PartResult extends Checked {
  readonly part: string
  readonly seed: number
  readonly seconds: number
  /** What was done, by name, and how often. */
  readonly counts: Readonly<Record<string, number>>
}

/**
 * The most kills, power losses or flips on one network. The limit keeps its history, which is checked at the end, small
 * enough for memory.
 */
const cyclesOfOne = { kills: 50, powerLosses: 10, flips: 20 }
/** Length of one network's faults, in minutes. */
const networkMinutesOfOne = 2
/** Longest pause between two kills, in milliseconds. */
const pauseMsMax = 500
/** How long to wait for a verdict, in milliseconds. Only a failing run waits this long. */
const verdictLimitMs = 60_000
const fileTypes: readonly FileType[] = ['log', 'table', 'manifest', 'current']

const manifestOf = (name: string, { validators, users }: Wanted, more: object): Manifest =>
  manifestSchema.parse({
    name,
    title: name,
    network: { validators },
    load: { users, vendors: 2, rate: 8, cheats: { doubleSpend: 0.05, altered: 0.02, twoVendors: 0.05 } },
    // The fault phase's length determines how many tokens users get, so it must cover all cycles on the slowest
    // machine.
    phases: { warmUp: '1s', faults: '20m', settle: '1s', rest: '1s' },
    ...more,
  })

/** In each cycle, kills one random process and starts it again. */
const killing =
  (cycles: number, counts: Record<string, number>): FaultPhase =>
  async context => {
    const { supervisor, random, signal, progress } = context
    for (let done = 1; done <= cycles; done++) {
      signal.throwIfAborted()
      // The pause randomizes the moment of the kill. It does not wait for anything.
      await pause(random.between(0, pauseMsMax), signal)
      const name = random.pick(supervisor.parties)
      counts[name] = (counts[name] ?? 0) + 1
      await supervisor.kill(name)
      const refusal = await supervisor.start(name)
      if (refusal) throw new MupibError('refused', `${name} does not start after a kill: ${refusal.message}`)
      if (done % 10 === 0) progress(`${done} of ${cycles} kills`)
    }
  }

/** Takes the power from all stores at once, and gives it back. */
const losingPower =
  (cycles: number, counts: Record<string, number>): FaultPhase =>
  async context => {
    const { random, signal, progress } = context
    for (let done = 1; done <= cycles; done++) {
      await atMost(verdictLimitMs, context.observer.nextDecision())
      await pause(random.between(0, 2 * pauseMsMax), signal)
      signal.throwIfAborted()
      const begun = await beginFault(context, { action: 'powerLoss', nodes: ['all'] })
      await begun.end()
      counts.powerLosses = done
      progress(`${done} of ${cycles} power losses`)
    }
  }

/** In each cycle, flips a bit in a random validator's store, and waits until that validator is back. */
const flipping =
  (cycles: number, counts: Record<string, number>): FaultPhase =>
  async context => {
    const { supervisor, random, signal, progress } = context
    for (let done = 1; done <= cycles; done++) {
      await atMost(verdictLimitMs, context.observer.nextDecision())
      signal.throwIfAborted()
      const file = fileTypes[done % fileTypes.length]!
      const begun = await beginFault(context, { action: 'flipBit', nodes: [random.pick(supervisor.validators)], file })
      await atMost(verdictLimitMs, context.observer.nextDecision())
      await begun.end()
      if (!begun.text.startsWith(nothingDamaged)) counts[file] = (counts[file] ?? 0) + 1
      progress(`${done} of ${cycles} flips: ${begun.text}`)
    }
  }

interface Part {
  readonly name: string
  run(options: EngineOptions, counts: Record<string, number>): Promise<Checked>
}

/** Wallets can be killed only as processes of their own, so this part has its own load and its own count. */
const killingWallets = ({ validators, users, walletKills: kills }: Wanted): Part => ({
  name: 'wallet-kills',
  run: ({ seed, progress, signal }, counts) =>
    onScratchNetwork({ validators, vendors: 2, declineSpent: false }, progress, signal, async ({ files }) => {
      const result = await crashPayments(files, { seed, kills, users }, progress, signal)
      Object.assign(counts, result.kills)
      return { payments: result.purchases, problems: result.faults }
    }),
})

/** Splits a number into pieces of a size. */
const piecesOf = (total: number, size: number): number[] =>
  Array.from({ length: Math.ceil(total / size) }, (_, index) => Math.min(size, total - index * size))

function partsOf(wanted: Wanted): Part[] {
  const cycled = (
    name: string,
    total: number,
    size: number,
    more: object,
    phase: (cycles: number, counts: Record<string, number>) => FaultPhase,
  ): Part[] =>
    piecesOf(total, size).map(cycles => ({
      name,
      run: checking((options, counts) => runReal(manifestOf(name, wanted, more), options, phase(cycles, counts))),
    }))
  const onDisks = { faults: [{ powerLoss: { nodes: 'all' } }] }
  return [
    ...cycled('kills', wanted.kills, cyclesOfOne.kills, {}, killing),
    ...cycled('power-losses', wanted.powerLosses, cyclesOfOne.powerLosses, onDisks, losingPower),
    ...cycled('flips', wanted.flips, cyclesOfOne.flips, {}, flipping),
    ...piecesOf(wanted.networkMinutes, networkMinutesOfOne).map(
      (minutes): Part => ({
        name: 'network',
        run: checking((options, counts) => {
          const faults = randomNetworkFaults(wanted.validators, minutes * 60_000, new SeededRandom(options.seed))
          for (const fault of faults) counts[fault.action] = (counts[fault.action] ?? 0) + 1
          const phases = { warmUp: '1s', faults: `${minutes}m`, settle: '1s', rest: '1s' }
          return realEngine({ ...manifestOf('network', wanted, { phases }), faults }, options)
        }),
      }),
    ),
    ...(wanted.walletKills > 0 ? [killingWallets(wanted)] : []),
  ]
}

/** Returns why a run does not show that nothing was lost. */
export const problemsIn = (run: EngineRun): string[] => [
  ...check(run)
    .filter(({ verdict }) => verdict === 'broken')
    .map(({ invariant, evidence }) => `${invariant}: ${evidence.slice(0, 3).join('; ')}`),
  ...run.history.flatMap(event => (event.type === 'bug' ? [`${event.node}: ${event.text}`] : [])),
  ...unexcusedIn(run),
  ...(run.lost.length > 0 ? [`lost: ${run.lost.join(', ')}`] : []),
  ...(run.history.some(({ type }) => type === 'money') ? [] : ['the money could not be counted']),
]

/** Has every checker look at what a run saw. */
function checking(experiment: (...given: Parameters<Part['run']>) => Promise<EngineRun>): Part['run'] {
  return async (options, counts) => {
    const run = await experiment(options, counts)
    const { history } = run
    const problems = problemsIn(run)
    // Save the whole history for debugging.
    if (problems.length > 0) writeAtomic(path.join(options.folder, 'run.json'), JSON.stringify(run))
    for (const event of history)
      if (event.type === 'damage') counts[`found ${event.found}`] = (counts[`found ${event.found}`] ?? 0) + 1
    const acknowledged = history.filter(({ type }) => type === 'acknowledged').length
    const payments = history.filter(event => event.type === 'payment' && event.outcome === 'delivered').length
    return { acknowledged, payments, problems }
  }
}

/** Runs part after part, up to the first with a problem, and keeps the results so far in `out`. */
export async function* endure(wanted: Wanted, progress: Progress, signal: AbortSignal): AsyncGenerator<PartResult> {
  const results: PartResult[] = []
  for (const [place, { name, run }] of partsOf(wanted).entries()) {
    const seed = wanted.seed + place
    const folder = path.resolve(wanted.out, `${place}-${name}`)
    fs.mkdirSync(folder, { recursive: true })
    const options = { seed, folder, signal, progress: (line: string) => progress(`${name} ${seed}: ${line}`) }
    const counts: Record<string, number> = {}
    const start = performance.now()
    const checked = await run(options, counts).catch((error: Error): Checked => {
      if (signal.aborted) throw error
      return { payments: 0, problems: [`broken off: ${error.message}`] }
    })
    const result = { part: name, seed, seconds: Math.round((performance.now() - start) / 1000), counts, ...checked }
    results.push(result)
    writeOutput(path.join(wanted.out, 'result.json'), `${JSON.stringify({ ...wanted, results }, undefined, 2)}\n`)
    yield result
    if (result.problems.length > 0) return
  }
}
