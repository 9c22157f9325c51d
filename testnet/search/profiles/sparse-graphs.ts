// The fault profile in which validators have few links to each other: from their start to the end of the run, or as a fault.
import type { Random } from '../../../consensus/random.ts'
import type { Manifest } from '../../experiments/file/manifest.ts'
import { addedIn, changesOf, foundersOf, listAfter } from '../../experiments/file/validators.ts'
import { drawGraph } from '../graphs.ts'
import { once } from './usual.ts'
import { faultyIn } from './validator-changes.ts'

export function withSparseGraph(random: Random, manifest: Manifest): Manifest {
  const lists = [foundersOf(manifest)]
  for (const change of changesOf(manifest)) lists.push(listAfter(lists.at(-1)!, change))
  const rosters = lists.map(validators => ({ validators, standbys: addedIn(manifest) }))
  const graph = drawGraph(random, rosters, new Set(faultyIn(manifest))).map((link): [string, string] => [...link])
  if (random.chance(0.8)) return { ...manifest, network: { ...manifest.network, topology: graph } }
  const at = random.below(manifest.phases.faults >> 1)
  return { ...manifest, faults: [...manifest.faults, { ...once, at, action: 'topology', graph }] }
}
