// Faults of clocks: off by a constant, jumping once, going too fast or too slow.
import { type ClockShift, setClock } from '../../../network/clock/clock.ts'
import { type Begin, type Begun, type FaultContext, named, nothingToEnd } from './fault.ts'

/** Sets the clocks of these processes until the fault ends. */
function shifted({ field }: FaultContext, nodes: readonly string[], shift: ClockShift, what: string): Begun {
  const set = (to: ClockShift): void => {
    for (const name of nodes) setClock(field.actor(name), to)
  }
  set(shift)
  return { nodes, text: `clocks of ${named(nodes)} ${what}`, end: async () => set({}) }
}

const signed = (milliseconds: number): string => `${milliseconds < 0 ? '−' : '+'}${Math.abs(milliseconds)} ms`

export const clockSkew: Begin<'clockSkew'> = async (context, { nodes, by }) =>
  shifted(context, nodes, { offsetMs: by }, `${signed(by)} off`)

export const clockJump: Begin<'clockJump'> = async (context, { nodes, by }) => ({
  ...shifted(context, nodes, { offsetMs: by }, `jump by ${signed(by)}`),
  end: nothingToEnd,
})

export const clockDrift: Begin<'clockDrift'> = async (context, { nodes, rate }) =>
  shifted(context, nodes, { driftRate: rate }, `drift by ${signed(Math.round(rate * 1_000))} each second`)
