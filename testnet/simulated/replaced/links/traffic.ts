// testnet/experiments/runner/links/traffic.ts of the simulated build. It listens inside the validators, because a request
// for their metrics would be an event of the run, and change it.
import { type SentMessage, sentMessages } from '../../../../node/validator/monitoring/traffic.ts'
import type { Traffic } from '../../../experiments/history.ts'
import { currentScheduler, perWorld } from '../../scheduler.ts'

const counting = perWorld((): { totals?: Record<string, { messages: number; bytes: number }> } => ({}))

// One subscriber serves all worlds, so a world that is aborted leaves nothing behind.
sentMessages.subscribe(sent => {
  const totals = currentScheduler() && counting().totals
  if (!totals) return
  const { kind, to, bytes } = sent as SentMessage
  totals[kind] ??= { messages: 0, bytes: 0 }
  totals[kind].messages += to.length
  totals[kind].bytes += to.length * bytes
})

export function countTraffic(_supervisor: unknown, ending: AbortSignal, onEnd: (traffic: Traffic) => void): void {
  const totals = {}
  counting().totals = totals
  ending.addEventListener('abort', () => onEnd(structuredClone(totals)), { once: true })
}
