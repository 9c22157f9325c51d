// When each fault begins and ends: the fault phase of an experiment laid out on one clock.
import type { ActionName, Fault } from '../file/manifest.ts'

/** One stretch of a fault, in milliseconds since the fault phase began. */
export interface Stretch {
  /** The fault's index in the experiment file. */
  readonly fault: number
  readonly from: number
  /** The same as `from` if it is over at once. */
  readonly to: number
}

/** Actions that take effect at once, and have no duration by default. */
const momentary: ReadonlySet<ActionName> = new Set<ActionName>([
  'reset',
  'killAtBoundary',
  'restart',
  'tornTail',
  'flipBit',
  'copyStore',
  'oldSnapshot',
  'wipe',
  'clockJump',
  'revoke',
  'renew',
  'admit',
  'remove',
  'join',
  'changeValidators',
  'replaceAuthority',
  'prune',
  'restore',
  'hideTransfers',
  'restartWallets',
])

/**
 * Returns the intervals of all faults, sorted by start. Those that would begin after the phase are dropped, and the
 * others end with it at the latest.
 */
export function stretchesOf(faults: readonly Fault[], phaseMs: number): Stretch[] {
  return faults.flatMap(stretchesOfOne(phaseMs)).sort((a, b) => a.from - b.from || a.fault - b.fault)
}

const stretchesOfOne =
  (phaseMs: number) =>
  (fault: Fault, index: number): Stretch[] => {
    const { at, lasts, every } = fault
    const stretches: Stretch[] = []
    for (let from = at; from < phaseMs; from += every ?? Number.POSITIVE_INFINITY) {
      const next = every === undefined ? phaseMs : from + every
      const held = momentary.has(fault.action) ? 0 : next - from
      stretches.push({ fault: index, from, to: Math.min(from + (lasts ?? held), phaseMs) })
    }
    return stretches
  }
