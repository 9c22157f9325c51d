// Lets an adversary send later: what it holds back waits for the only timer that a machine has, beside the machine's own times.
import type { Machine } from '../machine.ts'
import type { Effect, Message } from '../types.ts'

/**
 * A machine whose messages leave after so many milliseconds; 0 for at once.
 * @example
 * const lateVoter: Wrap = machine => withDelays(machine, message => (message.type === 'vote' ? 300 : 0))
 */
export function withDelays(machine: Machine, delayOf: (message: Message) => number): Machine {
  const held: { readonly at: number; readonly effect: Effect }[] = []
  let ownTimer: number | undefined
  return {
    ...machine,
    step(input, now, origin) {
      const isDue = input.type !== 'timer' || (ownTimer !== undefined && ownTimer <= now)
      if (input.type === 'timer' && isDue) ownTimer = undefined
      const due = held.filter(({ at }) => at <= now)
      for (const one of due) held.splice(held.indexOf(one), 1)
      const effects: Effect[] = due.map(({ effect }) => effect)
      for (const effect of isDue ? machine.step(input, now, origin) : []) {
        const delay = 'message' in effect ? delayOf(effect.message) : 0
        if (effect.type === 'timer') ownTimer = effect.at
        else if (delay > 0) held.push({ at: now + delay, effect })
        else effects.push(effect)
      }
      const next = Math.min(ownTimer ?? Number.POSITIVE_INFINITY, ...held.map(({ at }) => at))
      return [...effects, { type: 'timer', at: Number.isFinite(next) ? next : undefined }]
    },
  }
}
