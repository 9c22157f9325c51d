// Numbers and times as the page says them.
import { groupBy } from '../../../node/platform/runtime/lists.ts'
import { counted } from '../../../proto/formatting.ts'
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
  return `${counted(countText(offered), 'purchase')} due, ${countText(sent)} sent: ${answers}`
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

/** A warning or a reason names so many items of a list. The report's `unfinished` has them all. */
const itemsMax = 3

/** Shortens a text of the form "what; item; item; …". */
export function shortened(text: string): string {
  const [what, ...items] = text.split('; ')
  const more = items.length - itemsMax
  return more > 1 ? [what, ...items.slice(0, itemsMax), `and ${countText(more)} more`].join('; ') : text
}

/** If a smaller share of the scheduled purchases was sent, the report warns that the load was not reached. */
const sentShareMin = 0.95

/** The report warns of a stall of so many view timeouts, as a validator's status does. */
const stallTimeouts = 4

/**
 * Returns the warnings, causes before their effects: halted validators, stalls, a load that was not reached, unfinished work,
 * rules that did not apply, and keys that had no effect.
 */
export function warningsOf(report: ExperimentReport): string[] {
  const { load, engine, manifest, nodes, findings, consensus, unfinished = [] } = report
  const warnings = nodes
    .filter(({ role, states }) => role === 'honest' && states.at(-1)?.state === 'halted')
    .map(({ name, height }) => `${name} has halted at height ${height}`)
  const { longestStallMs = 0 } = consensus ?? {}
  const { timeout } = manifest.network
  // A shorter stall matters too if it leaves almost nothing of a short fault phase.
  const isLong = longestStallMs > Math.min(stallTimeouts * timeout, Math.max(2 * timeout, 0.9 * manifest.phases.faults))
  if (isLong && manifest.expect.stalls !== true)
    warnings.push(`Nothing became final for ${timeText(longestStallMs)} while records waited`)
  if (load && load.sent < sentShareMin * load.offered)
    warnings.push(`The load was not reached: ${countText(load.sent)} of ${countText(load.offered)} purchases were sent`)
  warnings.push(...onceEach(unfinished.map(shortened)).map(what => `At the end, ${what}`))
  if (report.leftProof) warnings.push(`The variant has left the proof: ${report.leftProof}`)
  if (engine === 'real' && manifest.network.syncTime !== undefined)
    warnings.push('Only a simulation takes network.syncTime: writes took as long as this disk needs')
  const unchecked = findings.filter(({ verdict, evidence }) => verdict === 'idle' && evidence[0])
  for (const [why, rules] of groupBy(unchecked, ({ evidence }) => evidence[0]))
    warnings.push(
      `${rules.map(({ invariant }) => invariant).join(', ')} ${rules.length > 1 ? 'were' : 'was'} not checked: ${why}`,
    )
  const unplaced = engine === 'real' ? placedParties(manifest) : []
  if (unplaced.length > 0)
    warnings.push(`Only a simulation gives a region to ${unplaced.join(', ')}: they had no delay`)
  return warnings
}
