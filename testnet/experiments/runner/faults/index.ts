// All faults of real runs by name, and the clock by which they begin and end.
import { MupibError } from '../../../../proto/errors.ts'
import { forAll, pause, whenPassed } from '../../../shared/waiting.ts'
import { hasSizeZero } from '../../file/effects.ts'
import type { Action, ActionName, Fault } from '../../file/manifest.ts'
import { type Stretch, stretchesOf } from '../schedule.ts'
import { bookByHand } from './bookings.ts'
import * as certificates from './certificates.ts'
import * as clocks from './clocks.ts'
import { type Begin, type Begun, type FaultContext, nothingToEnd, type SharedContext, Skipped } from './fault.ts'
import * as floods from './floods.ts'
import * as links from './links.ts'
import * as moves from './moves.ts'
import { replaceAuthority } from './new-authority.ts'
import * as processes from './processes.ts'
import * as stores from './stores.ts'
import { takeover } from './takeovers.ts'
import * as thefts from './thefts.ts'
import { changeValidators, prune, restore } from './validators.ts'
import * as wallets from './wallets.ts'

/** Each is exported under its name. */
const begins: { readonly [Name in ActionName]: Begin<Name> } = {
  ...clocks,
  ...links,
  ...floods,
  ...certificates,
  ...moves,
  ...processes,
  ...stores,
  ...thefts,
  ...wallets,
  bookByHand,
  changeValidators,
  prune,
  replaceAuthority,
  restore,
  takeover,
}

/** Returns a function that resolves a fault's `nodes` to process names, and begins it. That throws `Skipped`. */
export const beginningWith =
  <Context extends SharedContext>(known: { readonly [Name in ActionName]?: Begin<Name, Context> }) =>
  async (context: Context, action: Action): Promise<Begun> => {
    const begin = known[action.action] as (context: Context, action: Action) => Promise<Begun>
    if (!('nodes' in action)) return begin(context, action)
    return begin(context, { ...action, nodes: await context.supervisor.resolve(action.nodes) })
  }

export const beginFault = beginningWith<FaultContext>(begins)

/** Returns whether the fault proxy injects this fault. */
export const isOfLinks = ({ action }: Action): boolean => action in links

/** Targets that a fault names, as the file has them. */
export const targetsOf = (action: Action): readonly string[] => ('nodes' in action ? action.nodes : [])

/**
 * Begins and ends each fault on schedule. Resolves when the phase is over and all faults have ended. Throws the
 * signal's reason.
 */
export async function runFaults<Context extends SharedContext>(
  context: Context,
  faults: readonly Fault[],
  phaseMs: number,
  begin: (context: Context, action: Action) => Promise<Begun>,
): Promise<void> {
  const start = performance.now()
  const stretches = stretchesOf(faults, phaseMs)
  const timers = new Map<number, Promise<void>>()
  const endings = new Set(stretches.flatMap(({ from, to }) => (from < to ? to : [])))
  const until = (ms: number): Promise<void> =>
    timers.getOrInsertComputed(ms, () => whenPassed(start, ms, context.signal))
  const phase: Phase = {
    isOver: () => performance.now() - start >= phaseMs,
    untilEnd: until,
    untilBeginning: ms => until(ms).then(() => (endings.has(ms) ? pause(0) : undefined)),
    skipped: new Set(),
    lastEnds: [],
    begin: action => begin(context, action),
  }
  // A fault's next repetition waits until the previous one has ended, however long that takes.
  const turns = new Map<number, Promise<void>>()
  for (const stretch of stretches) {
    const before = turns.get(stretch.fault) ?? Promise.resolve()
    turns.set(
      stretch.fault,
      before.then(() => runStretch(context, faults[stretch.fault]!, stretch, phase)),
    )
  }
  const all = Promise.all(turns.values())
  all.catch(() => {})
  await until(phaseMs)
  await all
  await forAll(phase.lastEnds, end => end())
}

interface Phase {
  isOver(): boolean
  /** Everything that is due at one time waits for one timer, and the ends come before the beginnings. */
  untilEnd(ms: number): Promise<void>
  untilBeginning(ms: number): Promise<void>
  readonly lastEnds: Begun['end'][]
  /** The places of the faults that this engine cannot inject. */
  readonly skipped: Set<number>
  begin(action: Action): Promise<Begun>
}

async function runStretch(
  context: SharedContext,
  fault: Fault,
  { fault: place, from, to }: Stretch,
  { isOver, untilEnd, untilBeginning, lastEnds, skipped, begin }: Phase,
): Promise<void> {
  const { recorder, progress, signal } = context
  if (skipped.has(place)) return
  const isTooLate = isOver()
  await untilBeginning(from)
  signal.throwIfAborted()
  const { action } = fault
  const began = recorder.now
  const skip = (why: string): void => {
    progress(`${action} has no effect: ${why}`)
    recorder.see({ type: 'fault', fault: place, action, edge: 'skipped', nodes: [], text: why })
  }
  let begun: Begun
  try {
    if (hasSizeZero(fault)) throw new Skipped('its size is zero')
    if (isTooLate) throw new Skipped('the phase was over before it could begin again')
    begun = await begin(fault)
  } catch (error) {
    if (!(error instanceof Skipped)) throw failure(error, `${action} could not begin`)
    skipped.add(place)
    return skip(error.message)
  }
  const { nodes, text, graph, end, endWithPhase, isIdle } = begun
  if (endWithPhase) lastEnds.push(endWithPhase)
  if (isIdle) return skip(text)
  progress(`fault: ${text}`)
  // Date the fault from when it was requested, because part of it may act before `begin` returns.
  recorder.see({ type: 'fault', fault: place, action, edge: 'begins', nodes, text, ...(graph && { graph }) }, began)
  // A momentary fault is over now, also if its file gives it a duration.
  if (end !== nothingToEnd || endWithPhase) await untilEnd(to).catch(() => {})
  try {
    await end()
  } catch (error) {
    if (!signal.aborted) throw failure(error, `${action} could not end`)
  }
  recorder.see({ type: 'fault', fault: place, action, edge: 'ends', nodes, text })
  signal.throwIfAborted()
}

const failure = (cause: unknown, what: string): MupibError =>
  new MupibError('refused', `${what}: ${cause instanceof Error ? cause.message : String(cause)}`, { cause })
