// The engine of `network.scope: consensus`: validators without libp2p, HTTP or other parties, under the phases and faults
// of an experiment. It runs inside a simulated world, and records the same kind of history as the other engine.
import { setMaxListeners } from 'node:events'
import { checkRows } from '../../../cli/node/check.ts'
import { networkLimits } from '../../../node/common/p2p/limits.ts'
import { toMupibError } from '../../../node/common/runtime/errors.ts'
import type { Engine } from '../../experiments/engine.ts'
import type { Manifest } from '../../experiments/file/manifest.ts'
import { longestTravelMs } from '../../experiments/file/regions.ts'
import { runFaults } from '../../experiments/runner/faults/index.ts'
import { baseRules, LinkBook } from '../../experiments/runner/faults/link-book.ts'
import { votingLimitMs } from '../../experiments/runner/healing.ts'
import { Recorder } from '../../experiments/runner/recorder.ts'
import { contentOf, unsoundStore } from '../../experiments/runner/stores.ts'
import { directionsOf, ruleAll } from '../../network/relay/rules.ts'
import { SeededRandom } from '../../shared/random.ts'
import { forAll, holdsWithin, pause } from '../../shared/waiting.ts'
import { countTraffic } from '../replaced/links/traffic.ts'
import { Client } from './client.ts'
import { Cluster } from './cluster.ts'
import { beginInCluster, type ClusterContext } from './faults.ts'

const sampleEveryMs = 500
/** From this size on a virtual second takes seconds, so the run reports each. */
const slowFromValidators = 40
/** How long the end of a run waits for open records, and for validators to catch up. Only a failing run waits this long. */
const drainLimitMs = 90_000

/** The key in the `LinkBook` for the rules that links have apart from faults. */
const baseLinks = {}

export const consensusEngine: Engine = async (manifest, options) => {
  const { network } = manifest
  const { seed, progress, signal } = options
  // Every fault that waits adds a listener to the signal.
  setMaxListeners(0, signal)
  const recorder = new Recorder()
  const field = new Cluster(manifest, options, recorder)
  const links = new LinkBook(field.lines, field.validators)
  const context = { field, links, recorder, random: new SeededRandom(seed), progress, signal }
  const rules = baseRules(manifest)
  if (rules) await links.put(baseLinks, ruleAll(directionsOf(field.validators), rules))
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
    validators: field.validators,
    adversaries: Object.keys(network.byzantine),
    lost: [],
    timeoutMs: network.timeout,
    redialCapMs: networkLimits.redialCapMs,
    linkMs: network.delay + network.jitter + longestTravelMs(manifest),
    zeroTime: recorder.zeroTime,
    history: recorder.history,
  }
}

/** Starts all validators, and waits until the honest ones are linked and vote. */
async function connect({ field, progress }: ClusterContext): Promise<void> {
  progress(`${field.validators.length} validators start and connect`)
  await forAll(field.validators, name => field.start(name))
  await pause(networkLimits.redialCapMs + 100)
  const honest = field.validators.filter(field.isHonest)
  if (!(await holdsWithin(votingLimitMs, 100, () => honest.every(name => field.stateOf(name) === 'voting'))))
    progress(`some validators are still apart after ${votingLimitMs / 1_000} s: the load begins without them`)
}

async function conduct(context: ClusterContext, { load, phases, faults }: Manifest): Promise<void> {
  const { field, links, recorder, progress } = context
  const [counting, loading, watching] = [new AbortController(), new AbortController(), new AbortController()]
  const client = new Client(field, recorder)
  progress('warm-up: records begin')
  recorder.begin()
  recorder.see({ type: 'phase', phase: 'warmUp' })
  countTraffic(field, counting.signal, sent => recorder.see({ type: 'traffic', sent }))
  void client.submit(load.rate, loading.signal)
  void client.repeat(watching.signal)
  void sample(context, watching.signal)
  await pause(phases.warmUp)
  recorder.see({ type: 'phase', phase: 'faults' })
  progress(`faults: ${faults.length} in ${phases.faults / 1_000} s`)
  field.faultsBeganAt = performance.now()
  await runFaults(context, faults, phases.faults, beginInCluster)
  progress('all faults stop; whoever is away comes back')
  await links.healAllBut(baseLinks)
  for (const name of field.validators) field.setClock(name, {})
  await forAll(field.validators, name => field.resume(name).then(() => field.start(name)))
  recorder.see({ type: 'phase', phase: 'healed' })
  counting.abort()
  await pause(phases.settle)
  progress('no more records; what is open is finished')
  loading.abort()
  // I9 needs a record that waits after the faults, however low the rate is.
  if (client.openRecords === 0) client.submitOne()
  const heights = (): number[] => field.validators.filter(field.isHonest).map(name => field.node(name).height)
  await holdsWithin(drainLimitMs, 100, () => client.openRecords === 0 && new Set(heights()).size <= 1)
  if (client.openRecords > 0) recorder.see({ type: 'unfinished', what: `${client.openRecords} records stay open` })
  watching.abort()
  recorder.see({ type: 'phase', phase: 'settled' })
}

async function sample({ field, recorder, progress }: ClusterContext, until: AbortSignal): Promise<void> {
  for (let ms = 0; !until.aborted; ms += sampleEveryMs) {
    if (field.nodes.length >= slowFromValidators && ms > 0 && ms % 1_000 === 0)
      progress(`${ms / 1_000} s: height ${Math.max(...field.nodes.map(({ height }) => height))}`)
    for (const node of field.validators) {
      const { height, view, replica } = field.node(node)
      const sizes = { rssBytes: undefined, descriptors: undefined, pending: replica?.mempool.size }
      recorder.see({ type: 'sample', node, height, view, state: field.stateOf(node), ...sizes })
    }
    await pause(sampleEveryMs, until)
  }
}

/** Verifies each honest validator's store as `node check` does, and records a digest of it, for I4 and I5. */
async function readStores({ field, recorder }: ClusterContext): Promise<void> {
  for (const node of field.validators.filter(field.isHonest)) {
    const rows = field.node(node).storedRows
    try {
      const { height, stateRoot } = await checkRows(rows, field.genesis, () => {})
      recorder.see({ type: 'store', node, height, stateRoot, ...(await contentOf(rows)), check: 'sound' })
    } catch (error) {
      recorder.see(unsoundStore(node, toMupibError(error)))
    }
  }
}
