// The fault profile in which the validators change while crashes, partitions and twins meet the end of an epoch. Some
// schedules also upgrade the rules, or prune and restore stores.
//
// Every charter must become final, and I15 and I16 must hold. No validator gets a new key here, and no retired key
// signs. The search of consensus has those cases, but without banks.
import type { Random } from '../../../consensus/random.ts'
import { faultsTolerated } from '../../../proto/chain.ts'
import { newestRules, ruleVersions } from '../../../proto/charter/charter.ts'
import type { Action, Fault, Manifest } from '../../experiments/file/manifest.ts'
import { type Change, foundersOf, listAfter } from '../../experiments/file/validators.ts'
import { hasSlowLinks, once } from './usual.ts'

/**
 * Milliseconds from the request for a change to the next epoch's first block, without the delays between validators.
 */
const ceremonyMs = 60

/** Returns the validators that lie, or may lose what they have synced. */
export const faultyIn = ({ network, faults }: Manifest): string[] => [
  ...Object.keys(network.byzantine),
  ...faults.flatMap(fault =>
    /^(wipe|oldSnapshot|flipBit|tornTail)$/.test(fault.action) && 'nodes' in fault ? fault.nodes : [],
  ),
]

/** Draws one change, or two. Each list tolerates its faulty validators. */
function drawChanges(random: Random, manifest: Manifest): Change[] {
  const faulty = new Set(faultyIn(manifest))
  const changes: Change[] = []
  let list = foundersOf(manifest)
  let last = list.length
  for (const half of random.pick([[0], [1], [0, 1]])) {
    const [added, removed] = random.pick([
      [1, 1],
      [1, 1],
      [1, 1],
      [1, 0],
      [0, 1],
      [2, 2],
      [last > 4 ? 1 : 4, last > 4 ? 1 : 4],
    ] as const)
    const add = Array.from({ length: added }, () => `v${++last}`)
    const drawn = random.shuffle(list).slice(0, removed)
    const next = listAfter(list, { add, remove: drawn })
    const liars = next.filter(name => faulty.has(name))
    const remove = liars.length > faultsTolerated(next.length) ? [liars[0]!] : drawn
    const halfMs = manifest.phases.faults >> 1
    changes.push({ ...once, at: half * halfMs + random.below(halfMs >> 1), action: 'changeValidators', add, remove })
    list = listAfter(list, { add, remove })
  }
  return changes
}

/** Draws one to three faults that begin while a change is being decided. */
function drawAtBoundary(random: Random, manifest: Manifest, { at, add }: Change): Fault[] {
  const { network, phases } = manifest
  const all = [...foundersOf(manifest), ...add]
  return Array.from({ length: random.between(1, 3) }, (): Fault => {
    const nodes = random.shuffle(all)
    const split = random.between(1, all.length - 1)
    const action = random.pick<Action>([
      { action: 'killAtBoundary', nodes: nodes.slice(0, 1) },
      { action: 'killAtBoundary', nodes: nodes.slice(0, split) },
      { action: 'powerLoss', nodes: nodes.slice(0, split) },
      { action: 'kill', nodes: [random.pick(['bank', 'auditor', 'vendor-1'])] },
      { action: 'partition', groups: [nodes.slice(0, split), nodes.slice(split)] },
      { action: 'isolate', nodes: nodes.slice(0, 1) },
      { action: 'cut', from: nodes.slice(0, split), to: nodes.slice(split) },
    ])
    const begins = Math.min(at + random.below(ceremonyMs + 6 * network.delay), phases.faults - 1)
    return { at: begins, lasts: random.pick([60, 300, 1_500]), every: undefined, ...action }
  })
}

/** Tokens expire early in a long fault phase, and late in it one node is pruned and another restored from it. */
function withPruning(random: Random, manifest: Manifest, changes: readonly Change[]): Manifest {
  const { network, phases, faults } = manifest
  const unfit = [...faultyIn(manifest), ...changes.flatMap(({ remove }) => remove)]
  const staying = [...foundersOf(manifest), ...changes.flatMap(({ add }) => add)].filter(name => !unfit.includes(name))
  const [pruned, restored, ...archives] = random.shuffle(staying)
  if (archives.length === 0) return manifest
  // tokens expire after twice their life
  const at = 2 * network.tokenLife! + random.between(2_000, 4_000)
  const late: Fault[] = [
    { ...once, at, action: 'prune', nodes: [pruned!], keep: 1_000 },
    { ...once, at: at + 1_000, action: 'restore', nodes: [restored!], from: pruned!, keep: undefined },
  ]
  // the other faults end as drawn
  const early = faults.flatMap(fault =>
    (fault.every === undefined && fault.lasts !== undefined) || fault.action === 'changeValidators' ? [fault] : [],
  )
  return { ...manifest, phases: { ...phases, faults: at + 2_000 }, faults: [...early, ...late] }
}

export function withValidatorChanges(random: Random, plain: Manifest): Manifest {
  const hasTwin = faultyIn(plain).every(name => !/^v\d/.test(name)) && !hasSlowLinks(plain) && random.chance(0.5)
  const byzantine = hasTwin ? { [random.pick(foundersOf(plain))]: 'twin' } : plain.network.byzantine
  const isPruned = plain.network.tokenLife !== undefined && !hasSlowLinks(plain)
  const rules = isPruned || random.chance(0.75) ? undefined : ruleVersions.first
  const manifest = { ...plain, network: { ...plain.network, byzantine, rules } }
  const changes = drawChanges(random, manifest).map((change, at) =>
    at === 0 && rules !== undefined ? { ...change, rules: newestRules } : change,
  )
  const atBoundary = hasSlowLinks(plain) ? [] : changes.flatMap(change => drawAtBoundary(random, manifest, change))
  const changed = { ...manifest, faults: [...plain.faults, ...changes, ...atBoundary] }
  return isPruned ? withPruning(random, changed, changes) : changed
}
