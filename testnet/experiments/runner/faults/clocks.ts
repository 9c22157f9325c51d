// Faults of clocks: off by a constant, jumping once, going too fast or too slow.
import { type Begin, held, named, nothingToEnd, type SharedContext } from './fault.ts'

const signed = (milliseconds: number): string => `${milliseconds < 0 ? '−' : '+'}${Math.abs(milliseconds)} ms`

export const clockSkew: Begin<'clockSkew', SharedContext> = (context, { nodes, by }) =>
  held(context, nodes, { offsetMs: by }, `clocks of ${named(nodes)} ${signed(by)} off`)

export const clockJump: Begin<'clockJump', SharedContext> = async (context, { nodes, by }) => {
  const begun = await held(context, nodes, { offsetMs: by }, `clocks of ${named(nodes)} jump by ${signed(by)}`)
  return { ...begun, end: nothingToEnd, endWithPhase: begun.end }
}

export const clockDrift: Begin<'clockDrift', SharedContext> = (context, { nodes, rate }) => {
  const text = `clocks of ${named(nodes)} drift by ${signed(Math.round(rate * 1_000))} each second`
  return held(context, nodes, { driftRate: rate }, text)
}
