// Faults between clients of the ledger and some of the validators. Other faults hit all links of a client alike, and are
// over before most of its timeouts.
//
// One honest validator is always spared. If nothing else is broken, auditors must get each verdict within 5 s of the
// bound of I9.
import { Random } from '../../consensus/random.ts'
import { faultsTolerated } from '../../proto/chain.ts'
import type { Action, Fault, Manifest } from '../experiments/file/manifest.ts'
import { validatorNames } from '../network/folders.ts'
import { isSlowRun, once } from './twists.ts'

/** From this seed on, schedules have these faults. */
export const clientLinksFrom = 4_000_000

/** How long bad links last if they are the only faults, and at least if there are others; in milliseconds. */
const aloneMs = 14_000
const mixedMs = 4_000

/** Cuts, breaks or delays a client's links to some of these validators. */
function drawBadLinks(random: Random, client: string, validators: readonly string[], faultsMs: number): Fault {
  const links = { nodes: [client], peers: random.shuffle(validators).slice(random.below(validators.length)) }
  const trouble = random.pick<Action>([
    { ...links, action: 'lostCalls', rate: 1 },
    { ...links, action: 'lostCalls', rate: random.pick([0.05, 0.3, 1]) },
    { ...links, action: 'slowCalls', by: random.pick([400, faultsMs >> 1]) },
  ])
  const at = random.below(faultsMs >> 2)
  // late packets arrive before the phase ends
  return { at, lasts: faultsMs - at - (trouble.action === 'slowCalls' ? trouble.by : 0), every: undefined, ...trouble }
}

/**
 * Gives every client bad links, but none to one honest validator. They either replace the drawn faults and last long,
 * or come on top of them while a validator falls behind and a client starts again.
 */
export function withClientLinks(seed: number, manifest: Manifest): Manifest {
  if (seed < clientLinksFrom || isSlowRun(manifest)) return manifest
  const random = new Random(seed).fork(92)
  const { network, load, phases, faults } = manifest
  const validators = validatorNames(network.validators)
  const spared = random.pick(validators.filter(name => !(name in network.byzantine)))
  const others = validators.filter(name => name !== spared)
  const clients = [
    ...['bank', 'bank-2'].slice(0, network.banks),
    ...['auditor', 'auditor-2'].slice(0, network.auditors),
  ]
  // on narrow links, verdicts are late whatever a client does
  const isAlone = random.chance(0.35) && network.kilobytesPerSecond === undefined
  const longer = { ...phases, faults: isAlone ? aloneMs : Math.max(mixedMs, phases.faults) }
  const links = clients.map(client => drawBadLinks(random, client, others, longer.faults))
  if (isAlone) {
    // small blocks and distant validators, so that a record is on its way whenever a link breaks
    const waiting = { network: { ...network, delay: 100 }, load: { ...load, rate: 4, probes: 1, blockSize: 2 } }
    return { ...manifest, ...waiting, phases: longer, faults: links }
  }
  const more: Fault[] = [
    { ...once, at: random.below(mixedMs / 2), action: 'isolate', nodes: [random.pick(validators)] },
    { at: random.below(mixedMs), lasts: 60, every: undefined, action: 'kill', nodes: [random.pick(clients)] },
  ]
  return { ...manifest, phases: longer, faults: [...faults, ...links, ...more] }
}

/** From this seed on, schedules have `withOvertakenAnswers` in place of all drawn faults. */
export const overtakenAnswersFrom = 4_500_000

/**
 * In each round, some validators answer a client late, and the client is then stopped or killed. It asks other
 * validators about each record, so it stops with answers to later records and none to earlier ones.
 */
export function withOvertakenAnswers(seed: number, plain: Manifest): Manifest {
  if (isSlowRun(plain)) return plain
  const random = new Random(seed).fork(101)
  const { network, load, phases } = plain
  const nodes = [seed % 2 === 0 ? 'bank' : 'auditor']
  const [rounds, roundMs, lateMs] = [3, 2_000, 4_000]
  const faults = Array.from({ length: rounds }, (_, round): Fault[] => {
    const at = round * roundMs
    const peers = random.shuffle(validatorNames(network.validators)).slice(0, faultsTolerated(network.validators) + 1)
    const stop: Action = { action: 'restart', nodes, rolling: false }
    const end = random.pick<Action>([stop, stop, { action: 'powerLoss', nodes }, { action: 'killAtBoundary', nodes }])
    const lasts = random.between(200, 600)
    return [
      { ...once, at, lasts, action: 'slowCalls', nodes, peers, by: lateMs },
      { ...once, at: at + lasts, lasts: 60, ...end },
    ]
  }).flat()
  // many small orders and blocks, so that several records are open at once
  const busy = { users: 6, rate: 15, stock: 100, probes: 0.5, blockSize: 2 }
  return { ...plain, load: { ...load, ...busy }, phases: { ...phases, faults: rounds * roundMs }, faults }
}

/** From this seed on, schedules have `withFeignedLag` in place of all drawn faults. */
export const feignedLagFrom = 7_000_000

/**
 * Leaves a client with one honest validator and f that feign to be behind: it gets its own verdicts, but cannot follow
 * the ledger. It starts again meanwhile, and cheats pay through both auditors.
 */
export function withFeignedLag(seed: number, plain: Manifest, liars: readonly string[]): Manifest {
  if (isSlowRun(plain)) return plain
  const random = new Random(seed).fork(95)
  const { network, load, phases } = plain
  const honest = validatorNames(network.validators).filter(name => !liars.includes(name))
  const byzantine = Object.fromEntries(liars.map(name => [name, { name: 'lying-peer', lags: true }]))
  const nodes = [random.pick(['bank', 'auditor', 'auditor-2'])]
  const action = random.pick(['kill', 'killAtBoundary', 'powerLoss'] as const)
  const faults: Fault[] = [
    { ...once, at: random.below(500), action: 'lostCalls', nodes, peers: random.shuffle(honest).slice(1), rate: 1 },
    { at: random.between(2_000, 6_000), lasts: 60, every: undefined, action, nodes },
  ]
  const cheats = { ...load.cheats, doubleSpend: 0.2, altered: 0.2, forged: 0.2 }
  return {
    ...plain,
    network: { ...network, auditors: 2, byzantine },
    load: { ...load, users: 6, rate: 5, tokens: random.between(1, 2), probes: 0.5, blockSize: 2, cheats },
    phases: { ...phases, faults: aloneMs },
    faults,
  }
}
