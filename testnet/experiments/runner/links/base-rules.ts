// The rules that the links of an experiment have apart from its faults.
import { directionsOf, type LinkRule, ruleAll } from '../../../network/fault-proxy/rules.ts'
import { cutsOutside } from '../../../network/fault-proxy/topology.ts'
import type { Manifest } from '../../file/manifest.ts'
import { lastingGraphOf } from '../../file/topology.ts'
import { nodesOf } from '../../file/validators.ts'

/** Returns the cuts of the links that the network never has. */
export function lastingCuts(manifest: Manifest): LinkRule[] {
  const graph = lastingGraphOf(manifest)
  return graph ? cutsOutside(graph, nodesOf(manifest)) : []
}

/** Returns what links do without any fault; none if all of them only pass bytes on. */
export function baseRules(manifest: Manifest): LinkRule[] {
  const { delay: delayMs, jitter: jitterMs, kilobytesPerSecond } = manifest.network
  const rules = { delayMs, jitterMs, ...(kilobytesPerSecond && { bytesPerSecond: kilobytesPerSecond * 1_000 }) }
  const isPlain = delayMs + jitterMs === 0 && kilobytesPerSecond === undefined
  return [...(isPlain ? [] : ruleAll(directionsOf(nodesOf(manifest)), rules)), ...lastingCuts(manifest)]
}
