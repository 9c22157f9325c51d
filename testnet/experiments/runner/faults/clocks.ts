// Faults of clocks: off by a constant, jumping once, going too fast or too slow.
import type { ClockShift } from '../../../network/clock/clock.ts'
import { type Begin, type Begun, named, nothingToEnd, type SharedContext } from './fault.ts'

/** Sets the clocks of these processes until the fault ends. */
function shifted({ field }: SharedContext, nodes: readonly string[], shift: ClockShift, what: string): Begun {
  const set = (to: ClockShift): void => {
    for (const name of nodes) field.setClock(name, to)
  }
  set(shift)
  return { nodes, text: `clocks of ${named(nodes)} ${what}`, end: async () => set({}) }
}

const signed = (milliseconds: number): string => `${milliseconds < 0 ? '−' : '+'}${Math.abs(milliseconds)} ms`

export const clockSkew: Begin<'clockSkew', SharedContext> = async (context, { nodes, by }) =>
  shifted(context, nodes, { offsetMs: by }, `${signed(by)} off`)

export const clockJump: Begin<'clockJump', SharedContext> = async (context, { nodes, by }) => ({
  ...shifted(context, nodes, { offsetMs: by }, `jump by ${signed(by)}`),
  end: nothingToEnd,
})

export const clockDrift: Begin<'clockDrift', SharedContext> = async (context, { nodes, rate }) =>
  shifted(context, nodes, { driftRate: rate }, `drift by ${signed(Math.round(rate * 1_000))} each second`)
