// The summary of a replay: from the outcomes of its purchases and the blocks that the auditor got verdicts for.

import type { Reconciled } from '../../../cli/auditor/reconcile.ts'
import { trustLegend } from '../../../cli/auditor/trust-commands.ts'
import type { EvidenceItem } from '../../../cli/evidence/evidence.ts'
import { pairs, table } from '../../../cli/terminal/output.ts'
import { percentile, rounded } from '../../../cli/terminal/statistics.ts'
import { groupBy } from '../../../node/platform/runtime/lists.ts'
import type { Way } from '../../../node/validator/mempool/arrivals.ts'
import { counted } from '../../../proto/formatting.ts'
import { type Currency, formatAmount } from '../../../proto/money.ts'
import type { Verdict } from '../../../proto/verdict.ts'
import { type Environment, environmentText } from '../../shared/environment.ts'
import type { AuditorAnswer } from '../network-client.ts'
import type { Outcome } from '../shopper.ts'
import { isHonestUser } from '../trace/trace.ts'
import { resultText } from './outcomes.ts'

type ListedBlock = Extract<AuditorAnswer<'blocks'>[number], { state: 'decided' }>
type DecidedToken = Pick<ListedBlock['tokens'][number], 'serial' | 'payload' | 'verdict' | 'use'>

/** A decided token block, as far as a replay looks at it. */
export interface DecidedBlock extends Pick<ListedBlock, 'digest' | 'state' | 'latencyMs'> {
  readonly tokens: readonly DecidedToken[]
}

/** How far a user is trusted, as the auditor tells it. */
export type UserTrust = Pick<AuditorAnswer<'trust'>[number], 'gamma' | 'trust' | 'blockSize'>

export interface ProofCheck {
  readonly verdict: Verdict
  readonly serial: string
  /** Where it is kept, if it is. */
  readonly file?: string
  /** Whether `mupib verify` accepted the proof, in a separate process. */
  readonly holds: boolean
  /** What the proof shows, or why it was rejected. */
  readonly statement: string
}

export interface UserSummary {
  readonly user: string
  readonly purchases: number
  readonly tokens: number
  readonly rejected: number
  /** Share of its purchases that had to wait. */
  readonly waited: number
  /** γ: tokens that count against the user, over all its blocks. */
  readonly gamma: number
  readonly trust: string
  /** W: 0 for a user who is blocked. */
  readonly blockSize: number
}

/** What `auditor books` and `auditor books --reconcile` say, as far as the summary shows it. Amounts in minor units, as decimal strings. */
type BooksSummary = Pick<Reconciled, 'holds' | 'checks'> & Pick<AuditorAnswer<'books'>, 'decided'>

export interface ReplaySummary {
  readonly purchases: number
  readonly delivered: { readonly atOnce: number; readonly afterWaiting: number }
  /** Delivered purchases, over the time from the first purchase to the last verdict. */
  readonly purchasesPerSecond: number
  readonly rejected: number
  readonly rejectedBy: Readonly<Record<string, number>>
  /** Purchases that were never answered or never sent, by reason. */
  readonly unanswered: Readonly<Record<string, number>>
  /** The message of the first error for which a purchase was not sent. */
  readonly firstError: string | undefined
  /** From the user's call to the delivery, in milliseconds. */
  readonly latency: { readonly p50Ms: number | null; readonly p99Ms: number | null }
  readonly verdicts: Readonly<Record<Verdict, number>>
  readonly users: readonly UserSummary[]
  /** Of the purchases that had to wait, in milliseconds. */
  readonly waiting: { readonly share: number; readonly p50Ms: number | null; readonly p99Ms: number | null }
  readonly ledger: {
    readonly blocks: number
    readonly tokens: number
    readonly seconds: number
    readonly tokensPerSecond: number
    readonly verdictP50Ms: number | null
    readonly verdictP99Ms: number | null
  }
  /** By which way validators first had their records, added up over the validators, each since its start. */
  readonly arrivals?: Readonly<Record<Way, number>> | undefined
  /** Violations of what the trace implies, such as a token that was consumed twice. */
  readonly faults: readonly string[]
  readonly books: BooksSummary
  /** Who cheated, as the auditor and the validators can prove it. */
  readonly findings: readonly EvidenceItem[]
  readonly proofs: readonly ProofCheck[]
  /** Folder of the proof files and of the genesis file by which they are checked, where they are kept. */
  readonly proofsDir?: string
  /** The hash of the measured network's genesis. */
  readonly network: string
  /** True if that network was started for the replay, and removed after it. */
  readonly isTemporary?: boolean
  readonly environment: Environment
}

/** All verdicts, in the order in which people read them. */
export const verdictKinds: readonly Verdict[] = ['11', '01', '10', '00']

export const verdictNames: Readonly<Record<Verdict, string>> = {
  '11': 'valid',
  '01': 'altered',
  '10': 'duplicate',
  '00': 'never published',
}

const roundedOrNull = (value: number | undefined): number | null => (value === undefined ? null : rounded(value))

function countsBy<T>(items: readonly T[], nameOf: (item: T) => string): Record<string, number> {
  return Object.fromEntries([...groupBy(items, nameOf)].map(([name, { length }]) => [name, length]))
}

function userSummaries(outcomes: readonly Outcome[], trustStates: ReadonlyMap<string, UserTrust>): UserSummary[] {
  const byUser = groupBy(outcomes, ({ purchase }) => purchase.user)
  return [...trustStates]
    .map(([user, { gamma, trust, blockSize }]) => {
      const own = byUser.get(user) ?? []
      return {
        user,
        purchases: own.length,
        tokens: own.reduce((sum, { tokens }) => sum + tokens, 0),
        rejected: own.filter(({ result }) => result === 'declined').length,
        waited: rounded(own.filter(({ waited }) => waited).length / Math.max(1, own.length), 4),
        gamma,
        trust,
        blockSize,
      }
    })
    .sort((a, b) => (a.user < b.user ? -1 : 1))
}

const percentilesOf = (timesMs: readonly number[]): ReplaySummary['latency'] => ({
  p50Ms: roundedOrNull(percentile(timesMs, 0.5)),
  p99Ms: roundedOrNull(percentile(timesMs, 0.99)),
})

/** Compares verdicts and deliveries with each user's behaviour in the trace, and returns the violations. */
function faultsOf(outcomes: readonly Outcome[], tokens: readonly DecidedToken[]): string[] {
  const consumed = tokens.filter(({ use }) => use === 'consumed')
  const invalid = new Set(tokens.filter(({ verdict }) => verdict !== '11').map(({ payload }) => payload))
  const decided = new Set(tokens.map(({ payload }) => payload))
  const cheats = new Set(outcomes.flatMap(({ purchase }) => (isHonestUser(purchase) ? [] : purchase.user)))
  const unnoticed = outcomes.filter(
    ({ purchase, payment = '' }) =>
      ['altered', 'forged'].includes(purchase.behaviour) && decided.has(payment) && !invalid.has(payment),
  )
  const unserved = outcomes.filter(({ purchase, result }) => !cheats.has(purchase.user) && result !== 'delivered')
  return Object.entries({
    'tokens that were consumed again': consumed.length - new Set(consumed.map(({ serial }) => serial)).size,
    'payments with an altered or forged token that passed as valid': unnoticed.length,
    'purchases of honest users that were not delivered': unserved.length,
  }).flatMap(([what, count]) => (count > 0 ? `${what}: ${count}` : []))
}

/** Puts the summary together; `seconds` is how long the replay took. */
export function summarize(
  outcomes: readonly Outcome[],
  blocks: readonly DecidedBlock[],
  trustStates: ReadonlyMap<string, UserTrust>,
  seconds: number,
): Omit<ReplaySummary, 'proofs' | 'proofsDir' | 'books' | 'findings' | 'network' | 'environment'> {
  const delivered = outcomes.filter(({ result }) => result === 'delivered')
  const afterWaiting = delivered.filter(({ waited }) => waited).length
  const unanswered = outcomes.filter(({ result }) => result === 'unsent' || result === 'unknown')
  const tokens = blocks.flatMap(block => block.tokens)
  const verdicts = { '11': 0, '01': 0, '10': 0, '00': 0, ...countsBy(tokens, ({ verdict }) => verdict) }
  const waits = outcomes.filter(({ waited }) => waited)
  const latencies = blocks.map(({ latencyMs }) => latencyMs)
  const rejected = outcomes.filter(({ result }) => result === 'declined')
  return {
    purchases: outcomes.length,
    delivered: { atOnce: delivered.length - afterWaiting, afterWaiting },
    purchasesPerSecond: seconds === 0 ? 0 : rounded(delivered.length / seconds),
    rejected: rejected.length,
    rejectedBy: countsBy(rejected, ({ purchase, reason }) => `${purchase.behaviour}: ${reason ?? 'declined'}`),
    unanswered: countsBy(unanswered, outcome => `${resultText(outcome)}: ${outcome.reason ?? ''}`),
    firstError: unanswered.find(({ error }) => error)?.error,
    latency: percentilesOf(delivered.map(({ latencyMs }) => latencyMs)),
    verdicts,
    faults: faultsOf(outcomes, tokens),
    users: userSummaries(outcomes, trustStates),
    waiting: {
      share: outcomes.length === 0 ? 0 : rounded(waits.length / outcomes.length, 4),
      ...percentilesOf(waits.map(({ latencyMs }) => latencyMs)),
    },
    ledger: {
      blocks: blocks.length,
      tokens: tokens.length,
      seconds: rounded(seconds),
      tokensPerSecond: seconds === 0 ? 0 : Math.round(tokens.length / seconds),
      verdictP50Ms: roundedOrNull(percentile(latencies, 0.5)),
      verdictP99Ms: roundedOrNull(percentile(latencies, 0.99)),
    },
  }
}

const ms = (value: number | null): string => (value === null ? '-' : `${value} ms`)

/** How many there are in all, and how many for each reason, the most frequent first. */
function countRows(name: string, counts: Readonly<Record<string, number>>): (readonly [string, unknown])[] {
  const reasons = Object.entries(counts).sort(([, a], [, b]) => b - a)
  const all = reasons.reduce((sum, [, count]) => sum + count, 0)
  return [[name, all], ...reasons.map(([reason, count]) => ['', `  ${count} × ${reason}`] as const)]
}

function booksText({ holds, decided, checks }: BooksSummary, currency: Currency | undefined): string {
  const money = (amount: string): string => formatAmount(amount, currency)
  const { paid, margin, received, covered, risk, grossLoss } = decided
  const failed = checks.filter(check => !check.holds).map(({ check }) => check)
  return pairs([
    ['paid to vendors', money(paid)],
    ["auditor's fees", money(margin)],
    ['received from the bank', money(received)],
    ['losses covered', money(covered)],
    ['risk: loss, or gain below 0', `${money(risk)} (gross loss ${money(grossLoss)})`],
    ['books', holds ? `balance to the unit, ${checks.length} checks hold` : `DO NOT BALANCE: ${failed.join('; ')}`],
  ])
}

/** How often each party was caught at what. */
function findingsText(findings: readonly EvidenceItem[]): string {
  const counts = countsBy(findings, ({ kind, guilty, role }) => `${role} ${guilty}: ${kind.replaceAll('_', ' ')}`)
  return table(
    Object.entries(counts),
    [
      { head: 'who cheated, and how', cell: ([what]) => what },
      { head: 'pieces of evidence', cell: ([, count]) => count, right: true },
    ],
    'nobody was caught cheating',
  )
}

/** The summary for people. */
export function summaryText(summary: ReplaySummary, currency?: Currency): string {
  const { delivered, latency, waiting, ledger, verdicts, arrivals } = summary
  const users = table(summary.users, [
    { head: 'user', cell: row => row.user },
    { head: 'purchases', cell: row => row.purchases, right: true },
    { head: 'declined', cell: row => row.rejected, right: true },
    { head: 'tokens', cell: row => row.tokens, right: true },
    { head: 'waited', cell: row => `${rounded(row.waited * 100)} %`, right: true },
    { head: 'γ', cell: row => row.gamma, right: true },
    { head: 'trust', cell: row => row.trust, right: true },
    { head: 'W', cell: row => (row.blockSize === 0 ? 'blocked' : row.blockSize), right: true },
  ])
  const verdictRows = verdictKinds.map(verdict => {
    const proof = summary.proofs.find(candidate => candidate.verdict === verdict)
    const checked = proof ? `${proof.holds ? 'holds' : `DOES NOT HOLD (${proof.serial})`}: ${proof.statement}` : '-'
    return { verdict, name: verdictNames[verdict], count: verdicts[verdict], checked }
  })
  return [
    users,
    trustLegend,
    '',
    table(verdictRows, [
      { head: 'verdict', cell: row => row.verdict },
      { head: 'meaning', cell: row => row.name },
      { head: 'tokens', cell: row => row.count, right: true },
      { head: 'proof checked offline', cell: row => row.checked },
    ]),
    '',
    'Evidence and money, since the network began:',
    findingsText(summary.findings),
    '',
    booksText(summary.books, currency),
    '',
    pairs([
      ['purchases', summary.purchases],
      ['delivered at once', delivered.atOnce],
      ['delivered after waiting', delivered.afterWaiting],
      ...countRows('declined', summary.rejectedBy),
      ...(Object.keys(summary.unanswered).length === 0 ? [] : countRows('not answered', summary.unanswered)),
      ['first error', summary.firstError],
      ['rate', `${counted(summary.purchasesPerSecond, 'purchase')} delivered a second`],
      ['call to delivery', `p50 ${ms(latency.p50Ms)}, p99 ${ms(latency.p99Ms)}`],
      [
        'waiting',
        `${rounded(waiting.share * 100, 2)} % of purchases, p50 ${ms(waiting.p50Ms)}, p99 ${ms(waiting.p99Ms)}`,
      ],
      [
        'ledger',
        `${counted(ledger.blocks, 'token block')}, ${counted(ledger.tokens, 'token')} in ${ledger.seconds} s (${ledger.tokensPerSecond} tokens/s)`,
      ],
      [
        'records at validators',
        arrivals && `${arrivals.client} from clients, ${arrivals.gossip} by gossip, ${arrivals.fetch} by a fetch`,
      ],
      ['verdict', `p50 ${ms(ledger.verdictP50Ms)}, p99 ${ms(ledger.verdictP99Ms)}`],
      ['network', summary.isTemporary ? 'a temporary one on this machine' : summary.network],
      ['measured by', environmentText(summary.environment)],
      ['proof files', summary.proofsDir && `${summary.proofsDir}, with the genesis.json that checks them`],
    ]),
  ].join('\n')
}
