// Late proposer: sends its proposals shortly before the timeout, so that its views take long and still succeed.
import { withDelays } from './delays.ts'
import type { Wrap } from './wrap.ts'

export const lateProposer: Wrap = (machine, { config }) => {
  const delayMs = Math.round(0.85 * config.timing.timeoutMs)
  return withDelays(machine, message => (message.type === 'proposal' ? delayMs : 0))
}
