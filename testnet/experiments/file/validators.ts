// Who validates in an experiment, and when: genesis names v1 to vN, and `changeValidators` adds and removes some.
import { faultsTolerated } from '../../../proto/chain.ts'
import { limits } from '../../../proto/limits.ts'
import type { Flaw } from './explain.ts'
import type { Fault, Manifest } from './manifest.ts'

export type Change = Extract<Fault, { action: 'changeValidators' }>

const namesUpTo = (count: number): string[] => Array.from({ length: count }, (_, at) => `v${at + 1}`)

/** Returns the changes in the order in which they happen. */
export const changesOf = ({ faults }: Manifest): Change[] =>
  faults.filter(fault => fault.action === 'changeValidators').sort((a, b) => a.at - b.at)

export const foundersOf = ({ network }: Manifest): string[] => namesUpTo(network.validators)

/** Returns the nodes that genesis does not name. They are standbys from the warm-up on. */
export function addedIn(manifest: Manifest): string[] {
  const count = new Set(changesOf(manifest).flatMap(({ add }) => add)).size
  return namesUpTo(manifest.network.validators + count).slice(manifest.network.validators)
}

export const nodesOf = (manifest: Manifest): string[] => [...foundersOf(manifest), ...addedIn(manifest)]

export const listAfter = (list: readonly string[], { add, remove }: Pick<Change, 'add' | 'remove'>): string[] => [
  ...list.filter(name => !remove.includes(name)),
  ...add,
]

/** Returns why a change cannot follow this list, and what to write instead. */
function faultOf(change: Change, list: readonly string[], waiting: readonly string[], manifest: Manifest) {
  const next = listAfter(list, change)
  const liars = next.filter(name => name in manifest.network.byzantine)
  const absent = change.remove.find(name => !list.includes(name))
  const unknown = change.add.find(name => !waiting.includes(name))
  if (change.every !== undefined) return { message: 'happens more than once', hint: 'write a fault for each change' }
  if (change.add.length + change.remove.length === 0 && change.rules === undefined)
    return { message: 'changes nothing', hint: 'write add, remove or rules' }
  if (absent) return { message: `${absent} is no validator then`, hint: `they are ${list.join(', ')}` }
  if (unknown)
    return {
      message: `${unknown} cannot be added`,
      hint: `number new ones from v${manifest.network.validators + 1} on`,
    }
  if (next.length === 0 || next.length > limits.validators)
    return { message: `leaves ${next.length} validators`, hint: `keep 1 to ${limits.validators}` }
  if (liars.length > faultsTolerated(next.length) && manifest.expect.broken.length === 0)
    return { message: `leaves more adversaries than ${next.length} validators bear`, hint: 'remove fewer honest ones' }
  return undefined
}

/** Returns the first change that cannot be made. */
export function changesIn(manifest: Manifest): Flaw[] {
  let list = foundersOf(manifest)
  let waiting = addedIn(manifest)
  let { rules } = manifest.network
  for (const change of changesOf(manifest)) {
    const path = ['faults', manifest.faults.indexOf(change), change.action]
    const fault = faultOf(change, list, waiting, manifest)
    if (fault) return [{ path, ...fault }]
    if (change.rules !== undefined && change.rules <= (rules ?? Number.POSITIVE_INFINITY))
      return [{ path: [...path, 'rules'], message: 'is no upgrade', hint: 'write lower "rules" under network' }]
    list = listAfter(list, change)
    waiting = waiting.filter(name => !change.add.includes(name))
    rules = change.rules ?? rules
  }
  return []
}

/** Returns the nodes that keep less than the whole ledger in the end. */
const prunedIn = ({ faults }: Manifest): string[] =>
  faults.flatMap(fault => (fault.action === 'prune' || fault.action === 'restore' ? fault.nodes : []))

/** Refuses an experiment that leaves no honest archive, because the run reads the whole chain from one at the end. */
export function archivesIn(manifest: Manifest): Flaw[] {
  const at = manifest.faults.findIndex(({ action }) => action === 'prune' || action === 'restore')
  const others = [...prunedIn(manifest), ...changesOf(manifest).flatMap(({ remove }) => remove)]
  const isArchive = (name: string): boolean => !others.includes(name) && !(name in manifest.network.byzantine)
  if (at < 0 || nodesOf(manifest).some(isArchive)) return []
  return [{ path: ['faults', at], message: 'leaves no archive', hint: 'spare one honest validator' }]
}
