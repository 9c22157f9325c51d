// The sections of a report's page, each from the report to HTML. All text from outside goes through `escapeText`.

import { ownText } from '../../../cli/own-code/load.ts'
import { groupBy, sum } from '../../../node/platform/runtime/lists.ts'
import { counted } from '../../../proto/formatting.ts'
import { geographyLines } from '../../network/fault-proxy/geography.ts'
import { topologyText } from '../../network/fault-proxy/topology.ts'
import { escapeText } from '../../shared/drawing.ts'
import { environmentText } from '../../shared/environment.ts'
import type { Recovery } from '../checkers/healing.ts'
import { misbehaviourText } from '../file/misbehaviour.ts'
import { geographyOf } from '../file/regions.ts'
import { isConsensusAlone } from '../file/scope.ts'
import type { ExperimentReport, Percentiles, ReportedFault } from '../report.ts'
import {
  amountText,
  countText,
  digestText,
  loadText,
  onceEach,
  roleText,
  slowestRecovery,
  timeText,
  warningsOf,
} from './text.ts'

const marks = { pass: '✓', fail: '✗', unknown: '?' } as const
const outcomeNames = { pass: 'Pass', fail: 'Fail', unknown: 'Unknown' } as const

const e = escapeText

/** A cell that is a number, or text. */
export interface Column<Row> {
  readonly head: string
  readonly cell: (row: Row) => string
  readonly isNumber?: boolean
}

/** A table of escaped cells that scrolls by itself if the page is narrow. */
export function tableOf<Row>(rows: readonly Row[], columns: readonly Column<Row>[]): string {
  const kind = ({ isNumber }: Column<Row>): string => (isNumber === true ? ' class="number"' : '')
  const head = columns.map(column => `<th scope="col"${kind(column)}>${e(column.head)}</th>`).join('')
  const body = rows.map(
    row => `<tr>${columns.map(column => `<td${kind(column)}>${e(column.cell(row))}</td>`).join('')}</tr>`,
  )
  return `<div class="scroll"><table><thead><tr>${head}</tr></thead><tbody>${body.join('\n')}</tbody></table></div>`
}

const factsOf = (facts: readonly (readonly [string, string | undefined])[]): string =>
  `<dl class="facts">${facts
    .filter(([, value]) => value !== undefined && value !== '')
    .map(([name, value]) => `<dt>${e(name)}</dt><dd>${e(value!)}</dd>`)
    .join('')}</dl>`

/** Title, outcome and what is wrong. */
export function headPart(report: ExperimentReport): string {
  const { manifest, engine, seed, outcome, reasons, durationMs, isByHand } = report
  const engineText = engine === 'simulated' ? 'simulated, virtual time' : 'real processes'
  const eyebrow = isByHand
    ? `mupib testnet · ${engineText}`
    : `mupib experiment <strong>${e(manifest.name)}</strong> · ${engineText} · seed ${seed}`
  const list = onceEach(reasons)
    .map(reason => `<li>${e(reason)}</li>`)
    .join('')
  const warnings = warningsOf(report).map(warning => `<li>${e(warning)}</li>`)
  return `<header>
<p class="eyebrow">${eyebrow} · ${timeText(durationMs)}</p>
<h1>${e(manifest.title)}</h1>
<p><span class="badge outcome ${outcome}">${marks[outcome]} ${outcomeNames[outcome]}</span></p>
${list === '' ? '' : `<ul class="reasons ${outcome}">${list}</ul>`}
${warnings.length === 0 ? '' : `<ul class="reasons unknown">${warnings.join('')}</ul>`}
${manifest.about === '' ? '' : `<p class="about">${e(manifest.about)}</p>`}
</header>`
}

/** One figure, with its name above it and a remark below. */
export const tile = (name: string, value: string, more: string): string =>
  `<div><dt>${e(name)}</dt><dd>${e(value)}<small>${e(more)}</small></dd></div>`

function recoveryTile(name: string, recovery: Recovery | undefined): string {
  if (!recovery) return ''
  const { ms, boundMs } = recovery
  const share = ms === undefined ? 100 : Math.min(100, (ms / boundMs) * 100)
  const bar = `<span class="bar"><span style="width:${Math.round(share)}%"></span></span>`
  return `<div><dt>${e(name)}</dt><dd>${ms === undefined ? 'none' : timeText(ms)}<small>of ${timeText(boundMs)} allowed</small>${bar}</dd></div>`
}

/** What matters most, in figures. */
export function tilesPart(report: ExperimentReport): string {
  const { latency, load, waiting, findings, verdicts, series, nodes } = report
  const tokens = sum(Object.values(verdicts))
  const where = `in ${counted(countText(sum(series.blocks)), 'block')} by ${counted(nodes.length, 'validator')}`
  const decided = isConsensusAlone(report.manifest)
    ? tile('Records decided', countText(report.verdictLatency?.count ?? 0), where)
    : tile('Tokens decided', countText(tokens), where)
  const tested = findings.filter(({ verdict }) => verdict !== 'idle')
  const holding = tested.filter(({ verdict }) => verdict === 'holds').length
  const idle = findings.length - tested.length
  return `<dl class="tiles">
${tile('Rules that hold', `${holding} of ${tested.length}`, idle === 0 ? 'all were put to the test' : `${idle} not put to the test`)}
${decided}
${latency ? tile('Purchase, median', timeText(latency.p50), `99th percentile ${timeText(latency.p99)}`) : ''}
${recoveryTile('Verdict after links healed', slowestRecovery(report.faults))}
${recoveryTile('Verdict after the fault phase', report.recovery)}
${load ? tile('Purchases delivered', countText(load.delivered), `of ${countText(load.offered)}, ${countText(waiting?.count ?? 0)} waited`) : ''}
</dl>`
}

/** All repetitions of one fault of the file. */
type FaultTimes = readonly [ReportedFault, ...ReportedFault[]]

/**
 * Returns a text once if it is the same for all repetitions, and otherwise lists each. For example, `leader` may be
 * another validator each time.
 */
function eachOf(times: FaultTimes, of: (fault: ReportedFault) => string): string {
  const texts = times.map(of)
  return (new Set(texts).size === 1 ? texts.slice(0, 1) : texts).join(', ')
}

/** Describes the recovery after cut links, and its bound. For a repeated fault, takes the slowest recovery. */
function mendedText(times: FaultTimes): string {
  const slowest = slowestRecovery(times)
  if (!slowest) return '–'
  return `${slowest.ms === undefined ? 'none' : timeText(slowest.ms)} of ${timeText(slowest.boundMs)} allowed`
}

const cheatText = (cheats: Readonly<Record<string, number>>): string =>
  Object.entries(cheats)
    .filter(([, share]) => share > 0)
    .map(([name, share]) => `${name} ${Math.round(share * 1_000) / 10} %`)
    .join(', ')

/** How long a fault lasted, and how often it came. */
function lengthText(times: FaultTimes): string {
  const [{ fromMs, toMs, skipped }] = times
  if (skipped !== undefined) return '–'
  const length = toMs > fromMs ? timeText(toMs - fromMs) : 'at once'
  return times.length === 1 ? length : `${length}, ${countText(times.length)} times`
}

/** Such as "withholding 1000, early.share 5000". */
const settingsText = (settings: object = {}, prefix = ''): string =>
  Object.entries(settings)
    .map(([key, value]) =>
      typeof value === 'object' ? settingsText(value, `${prefix}${key}.`) : `${prefix}${key} ${value}`,
    )
    .join(', ')

/** Network, load, and every fault. */
export function triedPart(report: ExperimentReport): string {
  if (report.isByHand) return `<section><h2>What was broken by hand</h2>${faultsTable(report)}</section>`
  const { manifest } = report
  const { network, load, phases } = manifest
  const byzantine = Object.entries(network.byzantine).map(([name, entry]) => `${name}: ${misbehaviourText(entry)}`)
  const geography = geographyOf(manifest)
  const isAlone = isConsensusAlone(manifest)
  const others = isAlone ? ' alone' : `, ${counted(network.auditors, 'auditor')}`
  const facts = factsOf([
    ['Network', `${counted(network.validators, 'validator')}${others}, view timeout ${timeText(network.timeout)}`],
    [
      'Links',
      network.delay > 0 || network.jitter > 0
        ? `${timeText(network.delay)}, jitter ${timeText(network.jitter)}`
        : undefined,
    ],
    ['Topology', network.topology && topologyText(network.topology)],
    ['Geography', geography && geographyLines(geography).join('; ')],
    ['Variant of the rules', settingsText(network.variant)],
    ['Genesis', settingsText(network.genesis)],
    ["Auditors' settings", settingsText(network.auditorConfig)],
    ['Adversaries', byzantine.join(', ')],
    ['Trust model', load.trustModel && ownText(load.trustModel)],
    ['Cheat', load.cheat && ownText(load.cheat)],
    [
      'Load',
      isAlone
        ? `${counted(load.rate, 'record')} a second, each handed to all validators`
        : `${counted(load.users, 'user pays', 'users pay')} ${counted(load.vendors, 'vendor')}, ${counted(load.rate, 'payment')} a second of up to ${counted(load.tokens, 'token')}; first blocks of ${counted(load.blockSize, 'token')}`,
    ],
    ['Cheats', cheatText(load.cheats)],
    [
      'Probes',
      load.probes === 0 || isAlone
        ? 'none'
        : `${counted(load.probes, 'token block')} a second, which the figures of purchases and tokens leave out`,
    ],
    [
      'Phases',
      `warm-up ${timeText(phases.warmUp)}, faults ${timeText(phases.faults)}, settling ${timeText(phases.settle)}`,
    ],
  ])
  return `<section><h2>What was tried</h2>${facts}${faultsTable(report)}</section>`
}

function faultsTable({ manifest: { network }, faults }: ExperimentReport): string {
  if (faults.length === 0) return '<p class="note">No faults.</p>'
  const withRole = (name: string): string =>
    network.byzantine[name] === undefined ? name : `${name} (${misbehaviourText(network.byzantine[name])})`
  // The repetitions of a fault share one row, and those without effect another.
  const groups = groupBy(faults, ({ fault, skipped }) => `${fault} ${skipped === undefined}`)
  const rows = [...groups.values()].sort(([one], [other]) => one.fault - other.fault)
  return tableOf(rows, [
    { head: 'No.', cell: ([{ fault }]) => String(fault + 1) },
    { head: 'From', cell: ([{ fromMs }]) => timeText(fromMs), isNumber: true },
    { head: 'For', cell: lengthText, isNumber: true },
    { head: 'Fault', cell: ([{ action }]) => action },
    { head: 'Of', cell: times => eachOf(times, ({ nodes }) => nodes.map(withRole).join(' ')) },
    {
      head: 'What',
      cell: times => eachOf(times, ({ text, skipped }) => (skipped === undefined ? text : `no effect: ${skipped}`)),
    },
    ...(faults.some(({ recovery }) => recovery)
      ? [{ head: 'Next verdict after it', cell: mendedText, isNumber: true }]
      : []),
  ])
}

/** Every rule with its verdict and what it rests on. */
export function rulesPart({ findings, manifest, expectations }: ExperimentReport): string {
  const rows = findings.map(({ invariant, rule, verdict, checked, evidence }) => {
    const isMeant = manifest.expect.broken.includes(invariant)
    const isGood = verdict === 'holds' ? !isMeant : isMeant
    const kind = verdict === 'idle' ? 'idle' : isGood ? 'pass' : 'fail'
    const mark = verdict === 'idle' ? '–' : isGood ? '✓' : '✗'
    const shown = verdict === 'idle' && evidence.length === 0 ? ['nothing in this run put it to the test'] : evidence
    const meant = isMeant ? ' (this experiment is made to break it)' : ''
    const list = [...shown, ...(checked > 0 ? [counted(countText(checked), 'observation')] : [])].map(
      text => `<li>${e(text)}</li>`,
    )
    const row = { holds: '', broken: 'isBroken', idle: 'isIdle' }[verdict]
    return `<li class="${row}"><span class="id">${invariant}</span><span><span class="badge ${kind}">${mark} ${verdict}</span></span><span class="rule">${e(rule + meant)}</span><ul class="evidence">${list.join('')}</ul></li>`
  })
  const expected = expectations.map(
    ({ text, holds }) =>
      `<li><span class="mark ${holds ? 'pass' : 'fail'}" style="background:none">${holds ? '✓' : '✗'}</span>${e(text)}</li>`,
  )
  const more =
    expected.length === 0
      ? ''
      : `<h3>Expected of this experiment</h3><ul class="expectations">${expected.join('')}</ul>`
  return `<section><h2>What must hold</h2>
<p class="note">Each rule has a checker of its own that sees only what clients, stores and messages showed.</p>
<ul class="rules">${rows.join('\n')}</ul>${more}</section>`
}

const verdictKinds = [
  ['11', 'valid', 'var(--first)'],
  ['10', 'duplicate', 'var(--second)'],
  ['01', 'altered', 'var(--third)'],
  ['00', 'unknown or expired', 'var(--muted)'],
] as const

/** How tokens came out, how long verdicts and payments took, and what it cost the auditors. */
export function moneyPart(report: ExperimentReport): string {
  const { verdicts, load, latency, waiting, verdictLatency, insurance } = report
  const total = sum(Object.values(verdicts))
  const kinds = verdictKinds.map(([code, name, colour]) => ({ code, name, colour, count: verdicts[code] ?? 0 }))
  const bar = kinds
    .filter(({ count }) => count > 0)
    .map(({ count, colour }) => `<span style="flex:${count} 0 2px;background:${colour}"></span>`)
  const legend = kinds.map(
    ({ code, name, colour, count }) =>
      `<li><span class="swatch" style="background:${colour}"></span>${code} ${name}: ${countText(count)}</li>`,
  )
  const times: readonly (readonly [string, Percentiles | undefined])[] = [
    ['Purchase, from when it was due to its delivery', latency],
    ['Purchase that had to wait for a verdict', waiting],
    ['Token block, from handing in to verified verdict', verdictLatency],
  ]
  const known = times.flatMap(([name, values]) => (values ? [{ name, ...values }] : []))
  const figure = (head: string, key: 'p50' | 'p90' | 'p99' | 'max'): Column<Percentiles & { name: string }> => ({
    head,
    cell: row => timeText(row[key]),
    isNumber: true,
  })
  const timeTable = tableOf(known, [
    { head: 'How long', cell: ({ name }) => name },
    { head: 'Count', cell: ({ count }) => countText(count), isNumber: true },
    figure('Median', 'p50'),
    figure('90 %', 'p90'),
    figure('99 %', 'p99'),
    figure('Longest', 'max'),
  ])
  const outcome = load ? `<p class="note">${e(loadText(load))}</p>` : ''
  const losses = tableOf(insurance, [
    { head: 'Auditor', cell: ({ auditor }) => auditor },
    { head: 'Loss (negative: gain)', cell: ({ loss }) => amountText(loss), isNumber: true },
    { head: 'Withheld', cell: ({ withheld }) => amountText(withheld), isNumber: true },
    { head: 'Deficit', cell: ({ deficit }) => amountText(deficit), isNumber: true },
  ])
  return `<section><h2>Verdicts, waiting and losses</h2>
${total === 0 ? '<p class="note">No token was decided.</p>' : `<div class="share" aria-hidden="true">${bar.join('')}</div><ul class="legend">${legend.join('')}</ul>`}
${known.length === 0 ? '' : timeTable}${outcome}
${insurance.length === 0 ? '' : `<h3>What the auditors insured, in minor units</h3>${losses}`}</section>`
}

/** Where every validator ended. */
export function nodesTable(report: ExperimentReport): string {
  return tableOf(report.nodes, [
    { head: 'Validator', cell: ({ name }) => name },
    { head: 'Is', cell: ({ name, role }) => (role === 'honest' ? role : roleText(report, name)) },
    { head: 'Ends', cell: ({ states }) => states.at(-1)?.state ?? '' },
    {
      head: 'Height',
      cell: ({ role, height }) => (role === 'adversary' && height === 0 ? '–' : countText(height)),
      isNumber: true,
    },
    { head: 'State root', cell: ({ stateRoot }) => digestText(stateRoot) },
  ])
}

/** The command that repeats the run, and a simulation's trace hash. */
export function repeatPart({ command, traceHash, engine, isByHand }: ExperimentReport): string {
  if (isByHand) return `<section><h2>Look again</h2><pre><code>${e(command)}</code></pre></section>`
  const note =
    engine === 'simulated'
      ? 'The same seed gives the same run, to the byte, on every machine.'
      : 'The seed gives the same load and the same faults; what the machine does in between is its own.'
  const hash = traceHash === undefined ? '' : `<p class="note">Trace hash <code>${e(traceHash)}</code></p>`
  return `<section><h2>Run it again</h2><pre><code>${e(command)}</code></pre><p class="note">${note}</p>${hash}</section>`
}

export function footPart({ environment, startedAt, format }: ExperimentReport): string {
  const texts = [environmentText(environment), startedAt, format]
  return `<footer>${texts.flatMap(text => (text === undefined ? [] : [e(text)])).join(' · ')}</footer>`
}
