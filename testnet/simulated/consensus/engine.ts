// The engine of `network.scope: consensus`: validators without libp2p, HTTP or other parties, under the phases and faults
// of an experiment. It runs inside a simulated world, and records the same kind of history as the other engine.
import { setMaxListeners } from 'node:events'
import { checkRows } from '../../../cli/node/check.ts'
import { networkLimits } from '../../../node/platform/p2p/limits.ts'
import { toMupibError } from '../../../node/platform/runtime/errors.ts'
import type { Engine } from '../../experiments/engine.ts'
import type { Manifest } from '../../experiments/file/manifest.ts'
import type { ConsensusAction } from '../../experiments/file/scope.ts'
import { lastingGraphOf, longestLinkMs } from '../../experiments/file/topology.ts'
import * as clockFaults from '../../experiments/runner/faults/clocks.ts'
import type { Begin, SharedContext } from '../../experiments/runner/faults/fault.ts'
import { beginningWith, runFaults } from '../../experiments/runner/faults/index.ts'
import * as linkFaults from '../../experiments/runner/faults/links.ts'
import * as processFaults from '../../experiments/runner/faults/processes.ts'
import { powerLoss } from '../../experiments/runner/faults/stores.ts'
import { votingLimitMs } from '../../experiments/runner/healing.ts'
import { baseRules } from '../../experiments/runner/links/base-rules.ts'
import { Recorder } from '../../experiments/runner/recorder.ts'
import { contentOf, unsoundStore } from '../../experiments/runner/stores.ts'
import { SeededRandom } from '../../shared/random.ts'
import { forAll, holdsWithin, pause } from '../../shared/waiting.ts'
import { Disks } from '../replaced/disks.ts'
import { countTraffic } from '../replaced/links/traffic.ts'
import { Client } from './client.ts'
import { Cluster } from './cluster.ts'

const sampleEveryMs = 500
/** From this size on a virtual second takes seconds, so the run reports each. */
const slowFromValidators = 40
/** How long the end of a run waits for open records, and for validators to catch up. Only a failing run waits this long. */
const drainLimitMs = 90_000

/** The faults of this scope are those of the whole system. The check of an experiment's file refuses all others. */
const begins: { readonly [Name in ConsensusAction]: Begin<Name, SharedContext> } = {
  ...clockFaults,
  ...linkFaults,
  ...processFaults,
  powerLoss,
}

interface ClusterContext extends SharedContext {
  readonly supervisor: Cluster
}

export const consensusEngine: Engine = async (manifest, options) => {
  const { network } = manifest
  const { seed, progress, signal } = options
  // Every fault that waits adds a listener to the signal.
  setMaxListeners(0, signal)
  const recorder = new Recorder()
  const supervisor = new Cluster(manifest, options, recorder)
  const [disks, proxy] = [new Disks('', supervisor), supervisor.lines]
  const endAfterSteps = (name: string, steps: number): void => supervisor.node(name).incarnation?.endAfter(steps)
  const context = {
    supervisor,
    disks,
    proxy,
    endAfterSteps,
    recorder,
    random: new SeededRandom(seed),
    progress,
    signal,
  }
  await supervisor.faults.add(context, { links: baseRules(manifest) })
  await connect(context)
  await conduct(context, manifest)
  await readStores(context)
  recorder.see({ type: 'phase', phase: 'ends' })
  return {
    engine: 'simulated',
    seed,
    traceHash: undefined,
    startedAt: undefined,
    loadBeganAt: recorder.beganAt,
    durationMs: Math.round(recorder.now),
    validators: supervisor.validators,
    adversaries: Object.keys(network.byzantine),
    lost: [],
    timeoutMs: network.timeout,
    redialCapMs: networkLimits.redialCapMs,
    linkMs: longestLinkMs(manifest),
    graph: lastingGraphOf(manifest),
    zeroTime: recorder.zeroTime,
    history: recorder.history,
  }
}

/** Starts all validators, and waits until the honest ones are linked and vote. */
async function connect({ supervisor, progress }: ClusterContext): Promise<void> {
  progress(`${supervisor.validators.length} validators start and connect`)
  await forAll(supervisor.validators, name => supervisor.start(name))
  await pause(networkLimits.redialCapMs + 100)
  const honest = supervisor.validators.filter(supervisor.isHonest)
  if (!(await holdsWithin(votingLimitMs, 100, () => honest.every(name => supervisor.stateOf(name) === 'voting'))))
    progress(`some validators are still apart after ${votingLimitMs / 1_000} s: the load begins without them`)
}

async function conduct(context: ClusterContext, { load, phases, faults }: Manifest): Promise<void> {
  const { supervisor, recorder, progress } = context
  const [counting, loading, watching] = [new AbortController(), new AbortController(), new AbortController()]
  const client = new Client(supervisor, recorder)
  progress('warm-up: records begin')
  recorder.begin()
  recorder.see({ type: 'phase', phase: 'warmUp' })
  countTraffic(supervisor, counting.signal, sent => recorder.see({ type: 'traffic', sent }))
  void client.submit(load.rate, loading.signal)
  void client.repeat(watching.signal)
  void sample(context, watching.signal)
  await pause(phases.warmUp)
  recorder.see({ type: 'phase', phase: 'faults' })
  progress(`faults: ${faults.length} in ${phases.faults / 1_000} s`)
  supervisor.faultsBeganAt = performance.now()
  await runFaults(context, faults, phases.faults, beginningWith(begins))
  progress('all faults stop; whoever is away comes back')
  await forAll(supervisor.validators, name => supervisor.start(name))
  recorder.see({ type: 'phase', phase: 'healed' })
  counting.abort()
  await pause(phases.settle)
  progress('no more records; what is open is finished')
  loading.abort()
  // I9 needs a record that waits after the faults, however low the rate is.
  if (client.openRecords === 0) client.submitOne()
  const heights = (): number[] =>
    supervisor.validators.filter(supervisor.isHonest).map(name => supervisor.node(name).height)
  await holdsWithin(drainLimitMs, 100, () => client.openRecords === 0 && new Set(heights()).size <= 1)
  if (client.openRecords > 0) recorder.see({ type: 'unfinished', what: `${client.openRecords} records stay open` })
  watching.abort()
  recorder.see({ type: 'phase', phase: 'settled' })
}

async function sample({ supervisor, recorder, progress }: ClusterContext, until: AbortSignal): Promise<void> {
  for (let ms = 0; !until.aborted; ms += sampleEveryMs) {
    if (supervisor.nodes.length >= slowFromValidators && ms > 0 && ms % 1_000 === 0)
      progress(`${ms / 1_000} s: height ${Math.max(...supervisor.nodes.map(({ height }) => height))}`)
    for (const node of supervisor.validators) {
      const { height, view, replica } = supervisor.node(node)
      const sizes = { rssBytes: undefined, descriptors: undefined, pending: replica?.mempool.size }
      recorder.see({ type: 'sample', node, height, view, state: supervisor.stateOf(node), ...sizes })
    }
    await pause(sampleEveryMs, until)
  }
}

/** Verifies each honest validator's store as `node check` does, and records a digest of it, for I4 and I5. */
async function readStores({ supervisor, recorder }: ClusterContext): Promise<void> {
  for (const node of supervisor.validators.filter(supervisor.isHonest)) {
    const rows = supervisor.node(node).storedRows
    try {
      const { height, stateRoot } = await checkRows(rows, supervisor.genesis, () => {})
      recorder.see({ type: 'store', node, height, stateRoot, ...(await contentOf(rows)), check: 'sound' })
    } catch (error) {
      recorder.see(unsoundStore(node, toMupibError(error)))
    }
  }
}
