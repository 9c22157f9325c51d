// An experiment in a simulated world: the engine for real processes runs in it as it is, and so does everything that it starts.
// Consensus alone has an engine of its own.

import { curveOf } from '../../cli/own-code/trust-function.ts'
import { toJson } from '../../proto/formatting.ts'
import type { EngineRun, SimulatedBuild } from '../experiments/engine.ts'
import { isConsensusAlone } from '../experiments/file/scope.ts'
import { MessageLog } from '../experiments/messages/messages.ts'
import { realEngine } from '../experiments/runner/engine.ts'
import { consensusEngine } from './consensus/engine.ts'
import { worldFiles } from './files.ts'
import { processTable } from './machine.ts'
import { freeSignals } from './replaced/abort-signal.ts'
import { freeHttp } from './replaced/http.ts'
import { ownTrust } from './replaced/trust.ts'
import { currentIncarnation, Scheduler } from './scheduler.ts'

/** The virtual milliseconds that a run may take beyond its phases before it is aborted. */
const othersMs = 240_000

/** Runs an experiment. The same manifest and seed give the same history and trace hash everywhere. Throws as the engine. */
export const runSimulated: SimulatedBuild['runSimulated'] = async (manifest, options) => {
  const { signal } = options
  const { processors, syncTime } = manifest.network
  // Validators alone use no streams, so the scheduler need not wait for any.
  const [engine, settling] = isConsensusAlone(manifest) ? [consensusEngine, 'promises' as const] : [realEngine]
  const scheduler = new Scheduler(options.worldSeed ?? options.seed, settling, processors)
  scheduler.syncMs = syncTime ?? scheduler.syncMs
  const { trustModel, blockSize } = manifest.load
  const curves = new Map<number, number[]>()
  const curveFor = (w0: number): number[] | undefined =>
    typeof trustModel === 'object'
      ? curves.getOrInsertComputed(w0, () => curveOf(trustModel, options.ownCode!, w0))
      : undefined
  const trustCurve = curveFor(blockSize)
  let result: EngineRun | undefined
  let failure: { readonly error: unknown } | undefined
  const fail = (error: unknown): void => {
    failure = { error }
  }
  const trace = (party: string, text: string): void =>
    options.trace?.(`${scheduler.now.toFixed(1).padStart(9)} ms  ${party.padEnd(12)} ${text.trimEnd()}`)
  const progress = (text: string): void => {
    trace('engine', text)
    // The addresses, paths and process ids in these lines exist only in the simulated world.
    options.progress(`simulated: ${text}`)
  }
  scheduler.after(0, undefined, () => {
    processTable().onLog = trace
    ownTrust().curveFor = curveFor
    const runner = processTable().start({
      party: 'runner',
      commandLine: ['node', 'experiment'],
      workingDir: '/',
      write: (_stream, text) => progress(text),
    })
    worldFiles().makeFolder('/run')
    runner.incarnation.onError = fail
    scheduler.after(0, runner.incarnation, () => {
      // The caller's signal stays outside: its listeners would run as whichever process had the last event. A world
      // leaves nothing to clean up, so an interrupt just ends it.
      engine(manifest, { ...options, progress, folder: '/run', signal: new AbortController().signal }).then(run => {
        result = run
      }, fail)
    })
  })
  const onError = (error: unknown): void => (currentIncarnation()?.onError ?? fail)(error)
  const log = options.keepsMessages ? new MessageLog(() => scheduler.now) : undefined
  process.on('unhandledRejection', onError).on('uncaughtException', onError)
  try {
    const { warmUp, faults, settle, rest = 0 } = manifest.phases
    const { each = 0, lasts = 0, window = 0 } = manifest.load.channels ?? {}
    const until = warmUp + faults + settle + rest + each * (lasts + window) + othersMs
    const isDone = (): boolean => result !== undefined || failure !== undefined || signal.aborted
    await scheduler.run({ until, eventsMax: options.eventsMax ?? Number.POSITIVE_INFINITY, isDone })
  } finally {
    log?.close()
    freeHttp()
    freeSignals()
    process.off('unhandledRejection', onError).off('uncaughtException', onError)
  }
  signal.throwIfAborted()
  if (failure) throw failure.error
  if (!result)
    throw new Error(`the experiment does not end in ${Math.round(scheduler.now)} ms and ${scheduler.events} events`)
  // Add all digests to the trace hash: unseeded randomness would change them, even if it changed no time or packet
  // length.
  for (const [digest] of toJson(result.history).matchAll(/[0-9a-f]{64}/g)) scheduler.note(digest)
  return {
    ...result,
    engine: 'simulated',
    traceHash: scheduler.hash,
    trustCurve,
    startedAt: undefined,
    durationMs: Math.round(scheduler.now),
    messages: log?.deliveries(result.loadBeganAt!),
  }
}
