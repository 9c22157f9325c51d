// Runs simulated schedules one after the other, of consensus alone or of the whole system. `mupib search` does this on
// every core.
import * as fs from 'node:fs'
import { bundle } from '../../cli/own-code/bundle.ts'
import { blaming, madeBy } from '../../cli/own-code/load.ts'
import { isAdversaryName } from '../../consensus/adversaries/index.ts'
import type { Wrap } from '../../consensus/adversaries/wrap.ts'
import { nameAt } from '../../consensus/invariants/invariant.ts'
import { Random } from '../../consensus/random.ts'
import { readJson } from '../../node/platform/runtime/files.ts'
import { MupibError } from '../../proto/errors.ts'
import { counted } from '../../proto/formatting.ts'
import { misbehaviourOf } from '../experiments/file/misbehaviour.ts'
import { topologyText } from '../network/fault-proxy/topology.ts'
import { buildSimulated, loadSimulated } from '../simulated/build.ts'
import { patchesOf, plant } from './bugs/change.ts'
import { consensusBugs } from './consensus/bugs.ts'
import type { OwnAdversaries } from './consensus/own-adversaries.ts'
import type { Scenario } from './consensus/scenario.ts'
import type { Failure } from './consensus/shrink.ts'
import { plantedBugNamed } from './planted-bugs.ts'
import { runWholeSchedule } from './whole-system.ts'

/** What is run, whatever the seed. */
export interface Search {
  readonly of: 'consensus' | 'system'
  /** Numbers of validators to choose from. */
  readonly validators?: readonly number[] | undefined
  /** The name of an adversary that ships, or a file. */
  readonly adversary?: string | undefined
  /** The file of a variant of the rules. */
  readonly variant?: string | undefined
  readonly byzantine?: number | undefined
  /** Some validators run twice. A number says how many of four. */
  readonly twins?: boolean | number | undefined
  /** Every schedule changes the validators. */
  readonly changes?: boolean | undefined
  /** The planted bug's name. */
  readonly bug?: string | undefined
}

export interface Outcome {
  readonly seed: number
  /** Unknown if nothing was put to the test. */
  readonly outcome: 'pass' | 'fail' | 'unknown'
  readonly violations: readonly { readonly invariant: string; readonly text: string }[]
  /** The first step of a variant that the proof's model forbids. */
  readonly leftProof?: string | undefined
  readonly traceHash: string
  /** Who took part, and how it went. */
  readonly text: string
  /** How much of the time allowed for it the recovery took. */
  readonly recoveryShare: number
  /** Of consensus alone: what was played. */
  readonly scenario?: Scenario
}

/** What came of a run of seeds. */
export interface Sum {
  readonly ran: number
  readonly unknown: number
  /** A hash of all traces, independent of their order and of the machine. */
  readonly hash: number
  readonly recoveryShare: number
  /** The lowest seed in which a variant has left the proof, and how. */
  readonly leftProof?: { readonly seed: number; readonly text: string } | undefined
  /** Lowest seed first. */
  readonly failures: readonly Outcome[]
}

export const emptySum: Sum = { ran: 0, unknown: 0, hash: 0, recoveryShare: 0, failures: [] }

export const addSums = (a: Sum, b: Sum): Sum => ({
  ran: a.ran + b.ran,
  unknown: a.unknown + b.unknown,
  hash: (a.hash ^ b.hash) >>> 0,
  recoveryShare: Math.max(a.recoveryShare, b.recoveryShare),
  leftProof: (b.leftProof?.seed ?? Infinity) < (a.leftProof?.seed ?? Infinity) ? b.leftProof : a.leftProof,
  failures: [...a.failures, ...b.failures].sort((one, other) => one.seed - other.seed),
})

export type Print = (line: string) => void

const consensusBugNamed = (name: string | undefined) => consensusBugs.find(bug => bug.name === name)

const consensusEntry = 'testnet/search/consensus/index.ts'
const patchesFor = (bug: string | undefined) => (bug === undefined ? [] : patchesOf(consensusBugs))

/** Loads the simulation of consensus alone; with a planted bug, if one is named. */
async function loadConsensus(bug: string | undefined): Promise<typeof import('./consensus/index.ts')> {
  plant(consensusBugNamed(bug))
  return loadSimulated(consensusEntry, patchesFor(bug))
}

/** Adversaries and variants that a search names by their files. A process builds each file once. */
const built = new Map<string, OwnAdversaries[string]>()

async function buildOnce(kind: 'adversary' | 'variant', file: string): Promise<void> {
  if (built.has(file)) return
  const code = await bundle(kind, file, '.')
  const load = () => blaming(kind, file, () => madeBy<Wrap>(code, {}))
  load()
  built.set(file, load)
}

/** Builds the variant, and those of the adversaries that are files. Throws `bad_input`. */
async function ownAdversaries({
  byzantine,
  variant,
}: Pick<Scenario, 'byzantine' | 'variant'>): Promise<OwnAdversaries> {
  for (const name of Object.values(byzantine)) if (!isAdversaryName(name)) await buildOnce('adversary', name)
  if (variant !== undefined) await buildOnce('variant', variant)
  return Object.fromEntries(built)
}

/**
 * Builds what the search runs, so that its processes need not each do so. Returns the code of an adversary that is a file,
 * and of a variant. Throws `bad_input` if that is broken.
 */
export async function prepare({
  of,
  bug,
  adversary,
  variant,
}: Search): Promise<{ adversary?: string; variant?: string }> {
  await ownAdversaries({ byzantine: adversary ? [adversary] : [], variant })
  if (of === 'consensus') await buildSimulated(consensusEntry, patchesFor(bug))
  return {
    ...(adversary && !isAdversaryName(adversary) && { adversary: await bundle('adversary', adversary, '.') }),
    ...(variant && { variant: await bundle('variant', variant, '.') }),
  }
}

/** Returns the schedule of a seed. */
async function scenarioOf(seed: number, search: Search): Promise<Scenario> {
  const { validators, adversary, byzantine, twins, changes, bug } = search
  const { drawChanges, drawScenario, twinsScenario, withGraph } = await loadConsensus(bug)
  if (twins) return twinsScenario(seed, twins === true ? undefined : twins)
  const size = validators && new Random(seed).fork(100).pick(validators)
  const wished = consensusBugNamed(bug)?.wish
  const adversaries = adversary === undefined ? undefined : [adversary]
  const wish = Object.entries({ validators: size, adversaries, byzantine }).filter(([, value]) => value !== undefined)
  const draw = changes || consensusBugNamed(bug)?.needsChanges ? drawChanges : drawScenario
  return withGraph(seed, draw(seed, { ...wished, ...Object.fromEntries(wish) }))
}

/** Plays a scenario of consensus alone. */
export async function play(seed: number, scenario: Scenario, bug?: string, print?: Print): Promise<Outcome> {
  const { runSchedule } = await loadConsensus(bug)
  const result = await runSchedule(seed, scenario, print, await ownAdversaries(scenario))
  const { height, view, recoveryMs, boundMs } = result
  const liars = Object.entries(scenario.byzantine).map(([node, name]) => `${nameAt(Number(node))} ${name}`)
  const lists = scenario.changes?.steps.map(({ validators }) => `then ${validators.map(nameAt).join(' ')}`) ?? []
  const who = [
    counted(scenario.validators, 'validator'),
    ...(scenario.graph ? [`links ${scenario.graph.links.map(link => link.map(nameAt).join('-')).join(' ')}`] : []),
    ...lists,
    ...liars,
    ...scenario.faults.map(({ type }) => type),
  ].join(', ')
  const recovery = recoveryMs === undefined ? 'not recovered' : `recovered in ${recoveryMs} of ${boundMs} ms`
  const text = `${who}; height ${height}, view ${view}, ${recovery}`
  return { ...result, text, scenario, recoveryShare: (recoveryMs ?? 0) / (boundMs || 1) }
}

async function runWhole(seed: number, bug: string | undefined, print: Print | undefined): Promise<Outcome> {
  const planted = bug === undefined ? undefined : plantedBugNamed(bug)
  const result = await runWholeSchedule(seed, { bug: planted, print })
  const { network, faults } = result.manifest
  const liars = Object.entries(network.byzantine).map(([node, liar]) => `${node} ${misbehaviourOf(liar).name}`)
  const links = network.topology ? [`links ${topologyText(network.topology)}`] : []
  const text = [
    counted(network.validators, 'validator'),
    ...links,
    ...liars,
    ...faults.map(({ action }) => action),
  ].join(', ')
  const { outcome, violations, traceHash } = result
  return { seed, outcome, violations, traceHash, text, recoveryShare: 0 }
}

/** Runs the schedule of a seed. */
export async function runSeed(search: Search, seed: number, print?: Print): Promise<Outcome> {
  if (search.of === 'system') return runWhole(seed, search.bug, print)
  return play(seed, { ...(await scenarioOf(seed, search)), variant: search.variant }, search.bug, print)
}

/**
 * One seed in so many runs twice, and must give the same trace (I13). These are primes, so that they hit every kind of
 * schedule.
 */
const repeatEvery = { consensus: 97, system: 23 } as const

/** Runs the schedule of a seed as a search does: now and then twice. */
export async function checkSeed(search: Search, seed: number, print?: Print): Promise<Outcome> {
  const result = await runSeed(search, seed, print)
  if (seed % repeatEvery[search.of] !== 0 || result.outcome === 'fail') return result
  const { traceHash } = await runSeed(search, seed)
  if (traceHash === result.traceHash) return result
  const text = `two traces of one seed: ${result.traceHash}, ${traceHash}`
  return { ...result, outcome: 'fail', violations: [{ invariant: 'I13', text }] }
}

/** A range of seeds for one worker. */
export interface Order {
  readonly search: Search
  readonly from: number
  readonly count: number
  /** Otherwise it ends with the first seed that fails. */
  readonly keepsGoing: boolean
}

export async function runSeeds({ search, from, count, keepsGoing }: Order): Promise<Sum> {
  let sum = emptySum
  for (let seed = from; seed < from + count && (keepsGoing || sum.failures.length === 0); seed++) {
    const result = await checkSeed(search, seed)
    sum = addSums(sum, {
      ran: 1,
      unknown: result.outcome === 'unknown' ? 1 : 0,
      hash: (Number.parseInt(result.traceHash, 16) + seed) >>> 0,
      recoveryShare: result.recoveryShare,
      leftProof: result.leftProof === undefined ? undefined : { seed, text: result.leftProof },
      failures: result.outcome === 'fail' ? [result] : [],
    })
  }
  return sum
}

/** A failing schedule as a file that repeats it. */
interface ScenarioFile extends Failure {
  readonly format: typeof format
  readonly bug?: string | undefined
}

const format = 'mupib/scenario/2'

/** Makes a failing schedule smaller, and stores it in a file. */
export async function shrinkTo(file: string, { seed, scenario, violations }: Outcome, bug?: string): Promise<string> {
  const { shrink } = await loadConsensus(bug)
  const own = await ownAdversaries(scenario!)
  const { failure, runs } = await shrink({ seed, scenario: scenario!, ...violations[0]! }, own)
  fs.writeFileSync(file, `${JSON.stringify({ format, bug, ...failure } satisfies ScenarioFile, undefined, 2)}\n`)
  const { validators, faults, submissions } = failure.scenario
  return `shrunk in ${counted(runs, 'schedule')} to ${counted(validators, 'validator')}, ${counted(faults.length, 'fault')} and ${counted(submissions.length, 'record')}`
}

/** Throws `bad_input` for a file that holds no schedule. */
export function readScenario(file: string): ScenarioFile {
  const hint = 'give a file that --shrink has stored'
  const read = readJson(file, 'bad_input', hint) as ScenarioFile | null
  if (read?.format === format) return read
  throw new MupibError('bad_input', `there is no schedule in ${file}`, { hint })
}
