// The page of many runs: what went wrong, the charts, the means of a sweep, and every run with the command that repeats it.
import { groupBy } from '../../../node/platform/runtime/lists.ts'
import { counted } from '../../../proto/formatting.ts'
import { captioned } from '../../shared/chart.ts'
import { escapeText } from '../../shared/drawing.ts'
import { environmentText } from '../../shared/environment.ts'
import { runFiles } from '../folder.ts'
import type { RunsReport } from '../measures.ts'
import { type Column, tableOf } from '../report/parts.ts'
import { pageOf } from '../report/style.ts'
import { probesNote } from '../report/text.ts'
import { allQuantities, type Quantity } from './quantities.ts'
import {
  differencesTitle,
  figureText,
  keptFolder,
  type Means,
  meanText,
  pointText,
  type SweepReport,
  sweptColumns,
} from './sweep.ts'

type Run = RunsReport['runs'][number]

/** A list on top of the page shows this many entries, and folds the others. */
const listedMax = 10

const nameOf = (report: RunsReport, run: Run): string => [...pointText(report, run), `seed ${run.seed}`].join(', ')

function listOf(kind: 'fail' | 'unknown', items: readonly string[]): string {
  const list = (some: readonly string[]): string =>
    `<ul class="reasons ${kind}"><li>${some.join('</li>\n<li>')}</li></ul>`
  const rest = items.slice(listedMax)
  const more = rest.length === 0 ? '' : `<details><summary>${rest.length} more</summary>${list(rest)}</details>`
  return items.length === 0 ? '' : list(items.slice(0, listedMax)) + more
}

/** Lists the runs that failed with links to their reports, then those that prove nothing, then each warning once. */
function troublesOf(report: RunsReport): string {
  const runsThat = (outcome: Run['outcome']): Run[] => report.runs.filter(run => run.outcome === outcome)
  const reasonsOf = (run: Run): string => escapeText(`${nameOf(report, run)}: ${run.reasons.join('; ')}`)
  const linkOf = (run: Run): string => [...keptFolder(run), runFiles.page].map(encodeURIComponent).join('/')
  const warned = report.runs.flatMap(run => [...new Set(run.warnings)].map(warning => ({ warning, run })))
  const warnings = [...groupBy(warned, ({ warning }) => warning)].map(([warning, [first, ...others]]) =>
    escapeText(`${warning} (${nameOf(report, first!.run)}${others.length > 0 ? `, and ${others.length} more` : ''})`),
  )
  return [
    listOf(
      'fail',
      runsThat('fail').map(run => `${reasonsOf(run)} (<a href="${linkOf(run)}">report</a>)`),
    ),
    listOf('unknown', runsThat('unknown').map(reasonsOf)),
    listOf('unknown', warnings),
  ].join('')
}

/** `charts` are SVGs. */
export function runsPage(report: RunsReport | SweepReport, charts: Iterable<string>): string {
  const { experiment, title, outcome, command, parameter, runs, environment } = report
  const varied = sweptColumns(report)
  const keys = varied.map(({ head }) => `<code>${escapeText(head)}</code>`)
  const over = keys.length === 0 ? '' : ` over ${keys.join(' and ')}`
  const measured = <Row>(text: (row: Row, of: Quantity) => string): Column<Row>[] =>
    allQuantities
      .filter(({ of }) => runs.some(run => run[of] !== null))
      .map(({ of, head }) => ({ head, cell: row => text(row, of) || '–', isNumber: true }))
  const section = (heading: string, rows: readonly Means[]): string =>
    `<h2>${escapeText(heading)}</h2>\n${tableOf(rows, [...varied, ...measured<Means>((row, of) => meanText(row[of]))])}`
  const means =
    'means' in report
      ? section('Means over the seeds, with 95 % intervals', report.means) +
        section(differencesTitle(report), report.differences)
      : ''
  const all = tableOf(runs, [
    ...varied,
    { head: 'seed', cell: ({ seed }) => String(seed) },
    { head: 'outcome', cell: run => run.outcome },
    ...measured<Run>((run, of) => figureText(run[of])),
    { head: 'again', cell: run => run.command },
  ])
  return pageOf(
    parameter === undefined ? experiment : `${experiment}: ${parameter}`,
    `<h1>${escapeText(title)}</h1>
<p><span class="badge ${outcome}">${outcome}</span> ${counted(runs.length, 'run')} of <code>${escapeText(experiment)}</code>${over}.
Again: <code>${escapeText(command)}</code></p>
${troublesOf(report)}
${report.hasProbes ? `<p class="note">${escapeText(probesNote)}</p>` : ''}
${[...charts].map(captioned).join('\n')}
${means}
<h2>All runs</h2>
${all}
<footer>${escapeText(environmentText(environment))}</footer>`,
  )
}
