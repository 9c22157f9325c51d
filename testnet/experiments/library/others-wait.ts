// The check of `persistent-cheat`: during the faults, the honest users' median wait is at most twice that of the warm-up.
import { percentile } from '../../../cli/terminal/statistics.ts'
import type { Check, Run } from '../history.ts'

/** Returns the median wait of the honest payments that began in a phase and waited for a verdict, in milliseconds. */
function medianWaitMs({ history }: Run, phase: 'warmUp' | 'faults'): number | undefined {
  const phases = history.filter(event => event.type === 'phase')
  const waits = history
    .filter(event => event.type === 'payment')
    .filter(({ behaviour, waited }) => behaviour === 'honest' && waited)
    .filter(({ at, latencyMs }) => phases.findLast(begun => begun.at <= at - latencyMs)?.phase === phase)
    .map(({ latencyMs, lateMs = 0 }) => latencyMs + lateMs)
  return percentile(waits, 0.5)
}

const othersWait: Check = run => {
  const [before, during] = [medianWaitMs(run, 'warmUp'), medianWaitMs(run, 'faults')]
  if (before === undefined || during === undefined) return ['in one phase, no honest payment waited for a verdict']
  return during <= 2 * before ? [] : [`the median wait rose from ${before} ms to ${during} ms`]
}

export default othersWait
