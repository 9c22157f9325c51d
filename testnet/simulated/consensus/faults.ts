// The faults of an experiment on consensus alone. Most are those of the whole system, as they are.
import type { Action } from '../../experiments/file/manifest.ts'
import type { ConsensusAction } from '../../experiments/file/scope.ts'
import * as clocks from '../../experiments/runner/faults/clocks.ts'
import { type Begin, type Begun, named, repeating, type SharedContext } from '../../experiments/runner/faults/fault.ts'
import * as links from '../../experiments/runner/faults/links.ts'
import { boundaries, hold, kill, pause, restart, slowTurnMs } from '../../experiments/runner/faults/processes.ts'
import { forAll, holdsWithin, pause as pauseFor } from '../../shared/waiting.ts'
import type { Cluster } from './cluster.ts'

export interface ClusterContext extends SharedContext {
  readonly field: Cluster
}

const powerLoss: Begin<'powerLoss', ClusterContext> = async (context, { nodes }) => {
  const end = hold(context, nodes, 'kill')
  await forAll(nodes, name => context.field.kill(name, true))
  return { nodes, text: `power lost by the disks of ${named(nodes)}`, end }
}

const killAtBoundary: Begin<'killAtBoundary', ClusterContext> = async (context, { nodes }) => {
  const { field, random } = context
  const end = hold(context, nodes, 'kill')
  await forAll(nodes, async name => {
    const { life } = field.node(name)
    life?.endAfter(random.between(0, boundaries.most))
    await holdsWithin(boundaries.limitMs, 10, () => !life?.isAlive)
    await field.kill(name)
  })
  return { nodes, text: `${named(nodes)} killed between two writes or sends`, end }
}

const slowCpu: Begin<'slowCpu', ClusterContext> = async ({ field, signal }, { nodes, share }) => {
  const onMs = Math.max(1, Math.round(slowTurnMs * share))
  const end = repeating(signal, async ended => {
    for (const name of nodes) field.node(name).life?.suspend()
    await pauseFor(slowTurnMs - onMs, ended)
    for (const name of nodes) if (!field.keptPaused.has(name)) field.node(name).life?.resume()
    await pauseFor(onMs, ended)
  })
  return { nodes, text: `${named(nodes)} run ${Math.round(share * 100)} % of the time`, end }
}

const begins: { readonly [Name in ConsensusAction]: Begin<Name, ClusterContext> } = {
  ...clocks,
  ...links,
  kill,
  killAtBoundary,
  pause,
  restart,
  slowCpu,
  powerLoss,
}

/** Begins a fault. The check of the experiment's file has refused all that this scope lacks. */
export async function beginInCluster(context: ClusterContext, action: Action): Promise<Begun> {
  const begin = begins[action.action as ConsensusAction] as (context: ClusterContext, action: Action) => Promise<Begun>
  return begin(context, 'nodes' in action ? { ...action, nodes: await context.field.resolve(action.nodes) } : action)
}
