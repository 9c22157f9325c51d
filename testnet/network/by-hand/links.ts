// What commands and the console do to links. The fault proxy carries it out, so changes from several of them take turns,
// and the journal has each only if it has happened.
import { isDeepStrictEqual } from 'node:util'
import type { FaultProxy } from '../fault-proxy/proxy.ts'
import { type Direction, type LinkRule, linksText, ruleAll } from '../fault-proxy/rules.ts'
import { intendedAt } from '../intended.ts'
import { faultsOf, type NotedFault, note } from './journal.ts'

export interface LinkChange {
  /** The directions whose faults end. A fault goes on as a new one on its other directions. */
  readonly ends?: readonly Direction[]
  /** True ends only delays. */
  readonly keepsCuts?: boolean
  /** A new fault: the same cut or delay on each direction. */
  readonly begins?: readonly LinkRule[]
}

const sendersIn = (links: readonly Direction[]): string[] => [...new Set(links.map(({ from }) => from))]

/** Returns the fault that has these rules; none if there are no rules. */
export function linkFaults(links: readonly LinkRule[]): NotedFault[] {
  if (links.length === 0) return []
  const action = links[0]!.rules.cut ? 'partition' : 'delay'
  return [{ action, nodes: sendersIn(links), text: linksText(links).join(), links, sinceMs: Date.now() }]
}

/** Ends and begins faults, and gives the links their intended state. Faults of links that exist no longer end too. */
export function changeLinks(dir: string, proxy: FaultProxy, { ends = [], keepsCuts, begins = [] }: LinkChange): void {
  const validators = sendersIn(proxy.links())
  const ending = new Set(ends.map(({ from, to }) => `${from} ${to}`))
  const lasts = ({ from, to, rules }: LinkRule): boolean =>
    validators.includes(from) && validators.includes(to) && ((keepsCuts && rules.cut) || !ending.has(`${from} ${to}`))
  const before = faultsOf(dir, 'links')
  const kept = before.flatMap(fault =>
    fault.links?.every(lasts) ? fault : linkFaults(fault.links?.filter(lasts) ?? []),
  )
  const faults = [...kept, ...linkFaults(begins)]
  proxy.set([...ruleAll(ends, {}), ...intendedAt(Date.now(), faults).links])
  if (!isDeepStrictEqual(faults, before)) note(dir, 'links', faults)
}
