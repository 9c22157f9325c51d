// Adversaries that a user has written, in schedules of consensus alone.
import type { Wrap } from '../../../consensus/adversaries/wrap.ts'

/** By file: loads its code anew, so that no variable of the file carries over from one schedule to the next. */
export type OwnAdversaries = Readonly<Record<string, () => Wrap>>

/**
 * Tells of every error that an adversary throws. A schedule ignores the errors of faulty validators, so an adversary
 * with a mistake would otherwise pass for a silent one, and the search would prove nothing.
 */
export function watched(wrap: Wrap, threw: (error: unknown) => void): Wrap {
  const telling =
    <Parts extends unknown[], Result>(call: (...parts: Parts) => Result) =>
    (...parts: Parts): Result => {
      try {
        return call(...parts)
      } catch (error) {
        threw(error)
        throw error
      }
    }
  return telling((honest, context) => {
    const machine = wrap(honest, context)
    return {
      ...machine,
      step: telling(machine.step.bind(machine)),
      isWanted: telling(machine.isWanted.bind(machine)),
      ...(machine.answer && { answer: telling(machine.answer.bind(machine)) }),
    }
  })
}
