// An experiment's planned timeline, from the first payment on: its length, and when each fault is active.
import type { ChartMark } from '../shared/chart.ts'
import type { Fault, Manifest } from './file/manifest.ts'
import { misbehaviourOf } from './file/misbehaviour.ts'
import { stretchesOf } from './runner/schedule.ts'

export const plannedMs = ({ phases }: Manifest): number => phases.warmUp + phases.faults + phases.settle

const seconds = (ms: number): number => ms / 1_000

function faultText(fault: Fault): string {
  if (fault.action === 'partition') return `partition ${fault.groups.map(group => group.join(' ')).join(' | ')}`
  if (fault.action === 'topology' && typeof fault.graph === 'string') return fault.graph
  if ('member' in fault) return `${fault.action} ${fault.member}`
  return 'nodes' in fault ? `${fault.action} ${fault.nodes.join(' ')}` : fault.action
}

/** Faults and adversaries as marks on a chart over seconds; one that comes again is named once. */
export function marksOf({ phases, faults, network }: Manifest): ChartMark[] {
  const named = new Set<number>()
  const broken = stretchesOf(faults, phases.faults).map(({ fault, from, to }): ChartMark => {
    const text = named.has(fault) ? '' : faultText(faults[fault]!)
    named.add(fault)
    return { from: seconds(phases.warmUp + from), to: seconds(phases.warmUp + to), text }
  })
  const adversaries = Object.entries(network.byzantine).map(([node, entry]): ChartMark => {
    const { from, name, file } = misbehaviourOf(entry)
    const at = from === undefined ? 0 : seconds(phases.warmUp + from)
    return { from: at, to: at, text: `${node}: ${name ?? file}` }
  })
  return [...adversaries, ...broken]
}
