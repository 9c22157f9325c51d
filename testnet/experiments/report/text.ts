// Numbers and times as the page says them.
import { groupBy } from '../../../node/common/runtime/lists.ts'
import type { Recovery } from '../checkers/healing.ts'
import { misbehaviourText } from '../file/misbehaviour.ts'
import { placedParties } from '../file/regions.ts'
import type { ExperimentReport, PurchaseCounts, ReportedFault } from '../report.ts'

const number = new Intl.NumberFormat('en')

/** 1,234. */
export const countText = (count: number): string => number.format(Math.round(count))

/** Minor units from a decimal string, which may be longer than a number holds. */
export const amountText = (amount: string): string => (/^-?\d+$/.test(amount) ? number.format(BigInt(amount)) : amount)

/** 90 ms, 1.24 s, 12.5 s, 3 min 20 s. */
export function timeText(ms: number): string {
  if (ms < 1_000) return `${Math.round(ms)} ms`
  if (ms < 10_000) return `${(ms / 1_000).toFixed(2)} s`
  if (ms < 120_000) return `${(ms / 1_000).toFixed(1)} s`
  const seconds = Math.round(ms / 1_000)
  return `${Math.floor(seconds / 60)} min ${seconds % 60} s`
}

/** What an adversary does. */
export function roleText({ manifest }: ExperimentReport, name: string): string {
  const entry = manifest.network.byzantine[name]
  return entry === undefined ? 'adversary' : misbehaviourText(entry)
}

/** A digest's beginning. */
export const digestText = (digest: string): string => (digest.length > 16 ? `${digest.slice(0, 12)}…` : digest)

/** What came of the purchases that were due. */
export function loadText({ offered, sent, delivered, declined, unanswered }: PurchaseCounts): string {
  const answers = `${countText(delivered)} delivered, ${countText(declined)} declined, ${countText(unanswered)} not answered`
  return `${countText(offered)} purchases due, ${countText(sent)} sent: ${answers}`
}

/** Returns the slowest recovery after those of the faults that cut links and ended within the fault phase. */
export const slowestRecovery = (faults: readonly ReportedFault[]): Recovery | undefined =>
  faults
    .flatMap(({ recovery }) => recovery ?? [])
    .toSorted((a, b) => (b.ms ?? Number.POSITIVE_INFINITY) - (a.ms ?? Number.POSITIVE_INFINITY))[0]

/** Stands beside the figures of consensus of a run that has probes. */
export const probesNote =
  'Probes count in the figures of consensus: their records add gossip, and blocks where the network would be idle. Set load.probes to 0 to leave them out.'

/** Below so many final blocks, one block that is still under way can add more than 5 % to the traffic of each. */
const fewBlocks = 20

/** Returns what stands beside the traffic of a short run. */
export function shortRunNote({ consensus }: ExperimentReport): string | undefined {
  if (!consensus?.messagesPerBlock || consensus.blocks >= fewBlocks) return undefined
  return `Messages and bytes include the blocks still under way at the end, but are divided by only ${consensus.blocks} final ones. Run longer to see what one block costs.`
}

/** Returns each text once, and says how often it came. */
export const onceEach = (texts: readonly string[]): string[] =>
  [...groupBy(texts, text => text)].map(([text, { length }]) => (length > 1 ? `${text} (${length} times)` : text))

/** If a smaller share of the scheduled purchases was sent, the report warns that the load was not reached. */
const sentShareMin = 0.95

/** The report warns of a stall of so many view timeouts, as a validator's status does. */
const stallTimeouts = 4

/**
 * Returns warnings about unfinished work, stalls, halted validators, rules that did not apply, keys that had no effect and
 * a load that was not reached.
 */
export function warningsOf(report: ExperimentReport): string[] {
  const { load, engine, manifest, nodes, findings, consensus, unfinished = [] } = report
  const warnings = onceEach(unfinished).map(what => `At the end, ${what}`)
  const { longestStallMs = 0 } = consensus ?? {}
  if (longestStallMs > stallTimeouts * manifest.network.timeout && manifest.expect.stalls !== true)
    warnings.push(`Nothing became final for ${timeText(longestStallMs)} while records waited`)
  if (engine === 'real' && manifest.network.syncTime !== undefined)
    warnings.push('Only a simulation takes network.syncTime: writes took as long as this disk needs')
  for (const { name, role, states, height } of nodes)
    if (role === 'honest' && states.at(-1)?.state === 'halted') warnings.push(`${name} has halted at height ${height}`)
  const unchecked = findings.filter(({ verdict, evidence }) => verdict === 'idle' && evidence[0])
  for (const [why, rules] of groupBy(unchecked, ({ evidence }) => evidence[0]))
    warnings.push(
      `${rules.map(({ invariant }) => invariant).join(', ')} ${rules.length > 1 ? 'were' : 'was'} not checked: ${why}`,
    )
  const unplaced = engine === 'real' ? placedParties(manifest) : []
  if (unplaced.length > 0)
    warnings.push(`Only a simulation gives a region to ${unplaced.join(', ')}: they had no delay`)
  if (!load || load.sent >= sentShareMin * load.offered) return warnings
  return [
    `The load was not reached: ${countText(load.sent)} of ${countText(load.offered)} purchases were sent`,
    ...warnings,
  ]
}
