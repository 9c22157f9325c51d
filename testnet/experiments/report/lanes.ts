// Draws a lane for each validator: its state over time, the faults that hit it, and its height.
import * as Plot from '@observablehq/plot'
import { misbehaviourOf } from '../file/misbehaviour.ts'
import type { ExperimentReport, ReportedNode } from '../report.ts'
import { givenFaults, phaseEdges, pictured, seconds } from './frame.ts'
import { roleText, timeText } from './text.ts'

/** States of validators, in the order of the legend. */
export const laneColours: Readonly<Record<string, string>> = {
  voting: 'var(--voting)',
  following: 'var(--following)',
  standby: 'var(--following)',
  stalled: 'var(--stalled)',
  silent: 'var(--stalled)',
  starting: 'var(--starting)',
  leaving: 'var(--starting)',
  retired: 'var(--starting)',
  suspended: 'var(--suspended)',
  paused: 'var(--paused)',
  down: 'var(--down)',
  refuses: 'var(--refuses)',
  halted: 'var(--refuses)',
  adversary: 'var(--adversary)',
}

const laneHeight = 34

interface Stay {
  readonly lane: number
  readonly from: number
  readonly to: number
  readonly state: string
  readonly text: string
}

/** Returns when a node starts to misbehave; Infinity for an honest node. */
function turnMs({ manifest, phases }: ExperimentReport, { name, role }: ReportedNode): number {
  if (role === 'honest') return Number.POSITIVE_INFINITY
  const entry = manifest.network.byzantine[name]
  const from = entry === undefined ? undefined : misbehaviourOf(entry).from
  return from === undefined ? 0 : (phases.find(({ phase }) => phase === 'faults')?.atMs ?? 0) + from
}

function staysOf(report: ExperimentReport, node: ReportedNode, lane: number, endS: number): Stay[] {
  const turn = turnMs(report, node)
  return node.states.flatMap(({ fromMs, state }, at) => {
    if (state === 'absent') return []
    const toMs = node.states[at + 1]?.fromMs ?? endS * 1_000
    const stay = { lane, from: seconds(fromMs), to: seconds(toMs), state, text: state }
    if (toMs <= turn || !['voting', 'following', 'stalled'].includes(state)) return [stay]
    const lies = {
      ...stay,
      from: seconds(Math.max(fromMs, turn)),
      state: 'adversary',
      text: roleText(report, node.name),
    }
    return fromMs < turn ? [{ ...stay, to: seconds(turn) }, lies] : [lies]
  })
}

/** A lane for each validator: its state over time, and its height as a line that rises from the lane's floor to its ceiling. */
export function lanesChart(report: ExperimentReport): string {
  const { nodes } = report
  const top = Math.max(1, ...nodes.map(({ height }) => height))
  const height = 46 + nodes.length * laneHeight
  return pictured(report, 'State and height of every validator over time', height, frame => {
    const stays = nodes.flatMap((node, lane) => staysOf(report, node, lane, frame.endS))
    const named = stays.filter(
      ({ state, text, from, to }) => state !== 'voting' && (to - from) * frame.scale > text.length * 6.6 + 8,
    )
    const heights = nodes.flatMap(({ heights }, lane) =>
      heights.map(({ atMs, height }) => ({ lane, x: seconds(atMs), y: lane + 0.86 - (0.72 * height) / top })),
    )
    return {
      color: { domain: Object.keys(laneColours), range: Object.values(laneColours), unknown: 'var(--starting)' },
      y: { domain: [0, nodes.length], reverse: true, axis: null },
      marks: [
        Plot.rect(stays, {
          x1: 'from',
          x2: 'to',
          y1: ({ lane }) => lane + 0.1,
          y2: ({ lane }) => lane + 0.9,
          fill: 'state',
          title: ({ lane, text, from, to }) =>
            `${nodes[lane]!.name} ${text}, ${timeText(from * 1_000)} to ${timeText(to * 1_000)}`,
          rx: 2,
        }),
        Plot.rect(
          givenFaults(report).flatMap(fault =>
            fault.nodes.flatMap(name => {
              const lane = nodes.findIndex(node => node.name === name)
              return lane < 0 || fault.toMs <= fault.fromMs
                ? []
                : [{ lane, ...fault, ...fault.short?.find(({ node }) => node === name) }]
            }),
          ),
          {
            x1: ({ fromMs }) => seconds(fromMs),
            x2: ({ toMs }) => seconds(toMs),
            y1: ({ lane }) => lane + 0.1,
            y2: ({ lane }) => lane + 0.9,
            fill: 'none',
            stroke: 'var(--fault)',
            strokeWidth: 1.6,
            rx: 2,
          },
        ),
        Plot.ruleX(phaseEdges(report), { x: 'x', stroke: 'var(--muted)', strokeDasharray: '2 3' }),
        Plot.lineY(heights, { x: 'x', y: 'y', z: 'lane', stroke: 'var(--ink)', strokeWidth: 1.2, curve: 'step-after' }),
        Plot.text(named, {
          x: ({ from, to }) => (from + to) / 2,
          y: ({ lane }) => lane + 0.5,
          text: 'text',
          fill: 'var(--ink)',
          stroke: 'var(--paper)',
          strokeWidth: 3,
        }),
        Plot.text(nodes, {
          x: 0,
          y: (_, lane) => lane + 0.5,
          text: 'name',
          textAnchor: 'end',
          dx: -8,
          fill: 'var(--ink)',
          fontWeight: 'bold',
        }),
      ],
    }
  })
}
