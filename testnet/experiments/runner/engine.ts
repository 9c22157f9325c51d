// Runs an experiment on processes, sockets and LevelDB. The engine builds the network, applies the load, injects the
// faults on schedule, heals the network, and reads the final state. However the run ends, only the logs in its folder
// remain.
import { setMaxListeners } from 'node:events'
import * as fs from 'node:fs'
import * as path from 'node:path'
import { networkLimits } from '../../../node/platform/p2p/limits.ts'
import { unlessAborted } from '../../../node/platform/runtime/interrupt.ts'
import { atMost } from '../../../node/platform/runtime/timers.ts'
import { MupibError } from '../../../proto/errors.ts'
import { floodClient } from '../../load/flood-records.ts'
import { type NetworkClient, openNetworkClient } from '../../load/network-client.ts'
import { placeParties } from '../../load/placement.ts'
import { unlessBug } from '../../load/shopper.ts'
import { trustingOf } from '../../network/create.ts'
import { FaultProxyClient } from '../../network/fault-proxy/client.ts'
import { hasLink } from '../../network/fault-proxy/topology.ts'
import { type Byzantine, beginFileIn } from '../../network/folders.ts'
import { numbered, proxiedValidatorsMax, type RunningNetwork, upNetwork } from '../../network/network.ts'
import { openScratch } from '../../network/scratch.ts'
import { SeededRandom } from '../../shared/random.ts'
import { holdsWithin, whenPassed } from '../../shared/waiting.ts'
import type { Engine, EngineOptions, EngineRun } from '../engine.ts'
import { defraudedBanks, type Manifest, namedModelOf, newcomersOf } from '../file/manifest.ts'
import { misbehaviourOf } from '../file/misbehaviour.ts'
import { genesisSettingsOf } from '../file/passed-on.ts'
import { geographyOf } from '../file/regions.ts'
import { lastingGraphOf, longestLinkMs } from '../file/topology.ts'
import { addedIn, changesOf, foundersOf } from '../file/validators.ts'
import type { Seen } from '../history.ts'
import { openBystanders, readBystanders } from '../load/bystanders.ts'
import { groupOf, tillName } from '../load/channels/parties.ts'
import { Probes, probeClients } from '../load/probes.ts'
import { PurchaseLoad } from '../load/purchase-load.ts'
import { thiefClient } from '../load/thief.ts'
import { needsDisk } from '../support.ts'
import { flushAll } from './books.ts'
import { addChannelParties, startChannels } from './channel-load.ts'
import { Disks, disksMissing } from './disks.ts'
import { beginFault, isOfLinks, runFaults, targetsOf } from './faults/index.ts'
import { endBetweenSteps } from './faults/machine.ts'
import { takeSnapshot } from './faults/stores.ts'
import { openPostgres } from './faults/takeovers.ts'
import { startStandbys } from './faults/validators.ts'
import { bringBack, finishCertifying, finishStoreChecks, votingLimitMs } from './healing.ts'
import { baseRules, lastingCuts } from './links/base-rules.ts'
import { countTraffic } from './links/traffic.ts'
import { Observer } from './observer.ts'
import { readPromises } from './promises.ts'
import { finishReading, settle } from './reading.ts'
import type { RealRun } from './real-run.ts'
import { Recorder } from './recorder.ts'
import { Supervisor } from './supervisor.ts'

/**
 * Waits until all honest validators of genesis vote, have their links to each other, and have the same height.
 * A network is up once a quorum is. Validators in far regions connect later, and a load that began without them would
 * report their start as tail latency.
 */
async function untilInStep({ manifest, supervisor, adversaries, progress, signal }: RealRun): Promise<void> {
  const honest = foundersOf(manifest).filter(name => !adversaries.includes(name))
  const graph = lastingGraphOf(manifest)
  const isDue = (one: string, other: string): boolean =>
    honest.includes(other) && (!graph || hasLink(graph, one, other))
  progress('validators connect across the regions')
  const isInStep = await holdsWithin(votingLimitMs, 100, async () => {
    signal.throwIfAborted()
    const statuses = await Promise.all(honest.map(name => supervisor.status(name)))
    return statuses.every(
      status =>
        status?.state === 'voting' &&
        status.height === statuses[0]?.height &&
        status.peers.every(({ name, connected }) => connected || !isDue(status.name, name)),
    )
  })
  if (!isInStep)
    progress(`some validators are still apart after ${votingLimitMs / 1_000} s: the load begins without them`)
}

/**
 * A call counts as unanswered after this many view timeouts. That is longer than three consecutive dead leaders plus a
 * redial pause.
 */
const callTimeouts = 6
/** How long to wait for the first verdict after the faults, in milliseconds. Only a failing run waits this long. */
const nextVerdictLimitMs = 60_000

/** Closes one resource of a run. Cleanups run in reverse order. */
type Cleanup = () => Promise<void>

interface RealOptions extends EngineOptions {
  /** Where the network lives until the run ends. */
  readonly scratch: string
}

/** What is done in the fault phase; it resolves when the phase is over, and every fault has ended. */
export type FaultPhase = (run: RealRun) => Promise<void>

/** Returns how many seconds of load to prepare: all phases, plus 30 seconds for healing. */
const loadSeconds = ({ warmUp, faults, settle: settling }: Manifest['phases']): number =>
  (warmUp + faults + settling + 30_000) / 1_000

async function openNetwork(
  manifest: Manifest,
  { folder, scratch, seed, progress, signal, basePort, ownCode = {} }: RealOptions,
  cleanups: Cleanup[],
): Promise<RunningNetwork> {
  const validators = manifest.network.validators + addedIn(manifest).length
  const { banks, auditors, rules, timeout, tokenLife, paymentTime, bytesPerDay, variant } = manifest.network
  if (validators > proxiedValidatorsMax && (baseRules(manifest).length > 0 || manifest.faults.some(isOfLinks)))
    throw new MupibError('usage', `${validators} validators have no relay that could slow or break their links`, {
      hint: `use at most ${proxiedValidatorsMax}, or leave the links as they are`,
    })
  const dir = path.join(scratch, 'network')
  cleanups.push(async () => keepLogs(dir, path.join(folder, 'logs')))
  const postgres = await openPostgres(manifest)
  if (postgres) cleanups.push(async () => postgres.close())
  const vendors = numbered('vendor', manifest.load.vendors)
  const options = {
    validators,
    banks,
    auditors,
    denominations: manifest.load.denominations,
    postgres: postgres?.url,
    declineSpent: manifest.network.declineSpent,
    auditorConfig: manifest.network.auditorConfig,
    genesis: genesisSettingsOf(manifest.network.genesis),
    paymentMs: paymentTime,
    clientBytesPerDay: bytesPerDay,
    newcomers: [...newcomersOf(manifest), ...addedIn(manifest)],
    ...(rules === undefined ? {} : { rules }),
    vendors,
    trustingVendors: trustingOf(vendors),
    blockSize: manifest.load.blockSize,
    userLimit: manifest.load.userLimit,
    trustModel: namedModelOf(manifest),
    clientAuditors: [...probeClients, floodClient, ...(manifest.load.thefts > 0 ? [thiefClient] : [])],
    relay: validators > 1,
    ...(basePort !== undefined && { basePort }),
    geography: geographyOf(manifest),
    cuts: lastingCuts(manifest),
    byzantine: byzantineOf(manifest, ownCode, scratch),
    variant: variant && { ...variant, file: path.join('..', variant.file) },
    timeoutMs: timeout,
    ...(tokenLife === undefined ? {} : { tokenLifeMs: tokenLife }),
    // The seed decides which peers the adversaries deceive.
    seed,
  }
  const network = await upNetwork(dir, options, progress, signal)
  cleanups.push(() => network.stop())
  if (!manifest.load.channels) return network
  const grown = await addChannelParties(network, [groupOf(manifest.load.channels)], progress, signal)
  cleanups.push(() => grown.stop())
  return grown
}

/** Returns the adversaries' settings for their processes, and writes the code of custom adversaries to `scratch`. */
function byzantineOf({ network }: Manifest, code: Readonly<Record<string, string>>, scratch: string): Byzantine {
  for (const [name, content] of Object.entries(code)) fs.writeFileSync(path.join(scratch, name), content)
  return Object.fromEntries(
    Object.entries(network.byzantine).map(([node, entry]) => {
      const { name, file, from, options } = misbehaviourOf(entry)
      return [node, { adversary: name ?? path.join('..', file!), options, later: from !== undefined }]
    }),
  )
}

/** Tells each adversary with a `from` time to start misbehaving once that time has passed, counted from this call. */
async function beginMisbehaving({ manifest, supervisor, progress, signal }: RealRun): Promise<void> {
  const start = performance.now()
  const turns = Object.entries(manifest.network.byzantine).map(async ([node, entry]) => {
    const { from } = misbehaviourOf(entry)
    if (from === undefined) return
    await whenPassed(start, from, signal)
    fs.writeFileSync(beginFileIn(supervisor.actor(node).folder), '')
    progress(`${node} misbehaves from now on`)
  })
  await Promise.all(turns)
}

/** Keeps the logs of a network's processes. */
function keepLogs(dir: string, folder: string): void {
  if (!fs.existsSync(dir)) return
  fs.mkdirSync(folder, { recursive: true })
  for (const entry of fs.readdirSync(dir, { recursive: true, encoding: 'utf8' })) {
    if (path.basename(entry) !== 'log.jsonl') continue
    fs.copyFileSync(path.join(dir, entry), path.join(folder, `${path.basename(path.dirname(entry))}.jsonl`))
  }
}

/** Targets of all faults that need a disk of their own. */
async function diskTargets(manifest: Manifest, supervisor: Supervisor): Promise<string[]> {
  const targets = manifest.faults.filter(needsDisk).flatMap(targetsOf)
  if (targets.length === 0 || disksMissing() !== undefined) return []
  // Any validator may be the leader when the fault begins, so each needs a disk.
  return supervisor.resolve([...new Set(targets.map(target => (target === 'leader' ? 'validators' : target)))])
}

async function open(manifest: Manifest, options: RealOptions, cleanups: Cleanup[]): Promise<RealRun> {
  const { progress, signal, scratch, seed } = options
  const recorder = new Recorder()
  const network = await openNetwork(manifest, options, cleanups)
  const supervisor = new Supervisor(network, recorder)
  cleanups.push(() => supervisor.end())
  const adversaries = Object.keys(manifest.network.byzantine)
  const observer = new Observer(supervisor, recorder, adversaries)
  cleanups.push(() => observer.close())
  const disks = new Disks(path.join(scratch, 'disks'), supervisor)
  // Cleanups run in reverse order, and the processes must exit before their disks are removed.
  cleanups.splice(cleanups.length - 3, 0, () => disks.removeAll())
  const onDisks = await diskTargets(manifest, supervisor)
  if (onDisks.length > 0) progress(`giving ${onDisks.length} processes disks of their own`)
  await Promise.all(onDisks.map(name => disks.attach(name)))
  const networkClient = openNetworkClient(network.files)
  const proxy = network.files.relay && FaultProxyClient.of(network.files)
  const endAfterSteps = (name: string, steps: number): void => endBetweenSteps(supervisor.pid(name) ?? 0, steps)
  const shared = { supervisor, disks, proxy, endAfterSteps, recorder, random: new SeededRandom(seed), progress, signal }
  await supervisor.faults.add(shared, { links: baseRules(manifest) })
  const geography = geographyOf(manifest)
  if (geography) placeParties(network.files, geography)
  progress('users get certificates, accounts and tokens')
  const defrauded = defraudedBanks(manifest)
  if (defrauded.length > 0) await openBystanders(networkClient)
  for (const bank of defrauded)
    supervisor.lastSteps.push(() => readBystanders(networkClient, bank, seen => recorder.see(seen)))
  const { purchases, probes } = await openLoads(manifest, networkClient, recorder, options, cleanups)
  const run: RealRun = {
    manifest,
    network,
    networkClient,
    ...shared,
    observer,
    purchases,
    probes,
    adversaries,
    snapshots: new Map(),
    lost: new Set(),
  }
  // After a takeover the standby is using the store, so the run cannot inspect it.
  if (!manifest.faults.some(({ action }) => action === 'takeover')) supervisor.inspect = name => readPromises(run, name)
  return run
}

/** Users with wallets and tokens, and probes beside them. */
async function openLoads(
  manifest: Manifest,
  networkClient: NetworkClient,
  recorder: Recorder,
  { seed, ownCode }: RealOptions,
  cleanups: Cleanup[],
): Promise<Pick<RealRun, 'purchases' | 'probes'>> {
  const { load, network, phases } = manifest
  const seconds = loadSeconds(phases)
  const see = (seen: Seen): void => recorder.see(seen)
  const probes = await Probes.open(networkClient, {
    rate: load.probes,
    tokens: load.tokens,
    seconds,
    callLimitMs: callTimeouts * network.timeout,
    // A charter may remove all the validators that a probe knows, if it connects to only half of them.
    reachesAll: changesOf(manifest).length > 0,
    seed,
    see,
  })
  cleanups.push(() => probes.close())
  const vendors = networkClient.files.names.vendors.filter(name => name !== tillName)
  const stock = load.stock === undefined ? seconds : load.stock / 1_000
  const purchases = await PurchaseLoad.open(networkClient, load, {
    vendors,
    newcomers: newcomersOf(manifest),
    seconds: stock,
    ownCode,
    seed,
    see,
  })
  cleanups.push(() => purchases.close())
  return { purchases, probes }
}

async function warmUp(run: RealRun): Promise<void> {
  const { manifest, supervisor, signal } = run
  const { warmUp: lengthMs } = manifest.phases
  const start = performance.now()
  await startStandbys(run)
  const targets = manifest.faults.filter(({ action }) => action === 'oldSnapshot').flatMap(targetsOf)
  if (targets.length > 0) {
    await whenPassed(start, lengthMs / 2, signal)
    const names = await supervisor.resolve(targets.map(target => (target === 'leader' ? 'validators' : target)))
    for (const name of names) await takeSnapshot(run, name)
  }
  await whenPassed(start, lengthMs, signal)
}

/** Brings back every process that the faults have left down or damaged. */
async function heal(run: RealRun): Promise<void> {
  const { supervisor } = run
  // A bank notices an old store only when it submits its next record. The end of the run may interrupt this recovery.
  supervisor.onBehind = name => void bringBack(run, name).catch(unlessBug)
  // Skip members with a stolen key: they restart with their new key, and a start with the revoked one may take half a
  // minute to fail.
  await Promise.all(supervisor.parties.filter(name => !supervisor.robbed.has(name)).map(name => bringBack(run, name)))
}

/** Counts the validators' traffic until the returned function is called, and then records it. */
function recordTraffic({ supervisor, recorder }: RealRun, cleanups: Cleanup[]): () => void {
  const ending = new AbortController()
  cleanups.push(async () => ending.abort())
  countTraffic(supervisor, ending.signal, sent => recorder.see({ type: 'traffic', sent }))
  return () => ending.abort()
}

async function conduct(run: RealRun, breaking: FaultPhase, cleanups: Cleanup[]): Promise<void> {
  const { manifest, recorder, observer, purchases, probes, progress, signal } = run
  const { phases } = manifest
  if (manifest.network.regions) await untilInStep(run)
  progress('warm-up: payments begin')
  recorder.begin()
  recorder.see({ type: 'phase', phase: 'warmUp' })
  const endTraffic = recordTraffic(run, cleanups)
  purchases.start()
  probes.start()
  await startChannels(run)
  await warmUp(run)
  recorder.see({ type: 'phase', phase: 'faults' })
  await Promise.all([breaking(run), beginMisbehaving(run)])
  progress('all faults stop; whoever is away comes back')
  await heal(run)
  recorder.see({ type: 'phase', phase: 'healed' })
  endTraffic()
  const since = performance.now()
  const decided = observer.nextDecision().then(() => performance.now() - since)
  // Without probes, the next verdict would have to wait until a user fills a token block, so flush the auditors.
  if (manifest.load.probes === 0) flushAll(run.networkClient).catch(unlessBug)
  const verdict = await atMost(nextVerdictLimitMs, decided)
  progress(
    verdict === undefined
      ? `no verdict within ${nextVerdictLimitMs / 1_000} s`
      : `the next verdict came ${Math.round(verdict)} ms after the faults`,
  )
  if (verdict !== undefined) await finishCertifying(run).then(() => finishStoreChecks(run))
  await whenPassed(since, phases.settle, signal)
  const books = await settle(run, verdict !== undefined)
  await finishReading(run, books)
}

const asInFile: FaultPhase = async run => {
  const { faults, phases } = run.manifest
  run.progress(`faults: ${faults.length} in ${phases.faults / 1_000} s`)
  await runFaults(run, faults, phases.faults, beginFault)
}

/** The experiment on real processes. */
export const realEngine: Engine = (manifest, options) => runReal(manifest, options, asInFile)

/**
 * Runs an experiment with `breaking` as its fault phase. The manifest's faults then only determine the setup, such as
 * disks.
 */
export async function runReal(manifest: Manifest, options: EngineOptions, breaking: FaultPhase): Promise<EngineRun> {
  const { signal, progress } = options
  signal.throwIfAborted()
  // Every starting process adds a listener to the signal.
  setMaxListeners(0, signal)
  if (options.seed < 0) throw new MupibError('usage', `${options.seed} is no seed`)
  const startedAt = new Date().toISOString()
  const start = performance.now()
  const scratch = await openScratch('experiment')
  const cleanups: Cleanup[] = []
  const work = async (): Promise<EngineRun> => {
    const run = await open(manifest, { ...options, scratch: scratch.folder }, cleanups)
    await conduct(run, breaking, cleanups)
    return {
      engine: 'real',
      seed: options.seed,
      traceHash: undefined,
      startedAt,
      loadBeganAt: run.recorder.beganAt,
      durationMs: Math.round(performance.now() - start),
      validators: run.supervisor.validators,
      adversaries: run.adversaries,
      lost: [...run.lost],
      timeoutMs: manifest.network.timeout,
      redialCapMs: networkLimits.redialCapMs,
      linkMs: longestLinkMs(manifest),
      graph: lastingGraphOf(manifest),
      zeroTime: run.recorder.zeroTime,
      history: run.recorder.history,
    }
  }
  const working = work()
  try {
    return await unlessAborted(signal, working)
  } finally {
    progress('ending what was started')
    // Aborted work may still open resources. So clean up, wait for the work to end, and clean up again.
    await cleanUp(cleanups)
    await working.catch(() => {})
    await cleanUp(cleanups)
    await scratch.remove()
  }
}

async function cleanUp(cleanups: Cleanup[]): Promise<void> {
  for (let cleanup = cleanups.pop(); cleanup; cleanup = cleanups.pop()) await cleanup().catch(() => {})
}
