// The page of many runs: their charts, the medians of a sweep, every run with the command that repeats it.
import { rounded } from '../../../cli/terminal/statistics.ts'
import { escapeText } from '../../shared/drawing.ts'
import { environmentText } from '../../shared/environment.ts'
import type { RunsReport } from '../measures.ts'
import { type Column, tableOf } from '../report/parts.ts'
import { pageOf } from '../report/style.ts'
import { probesNote } from '../report/text.ts'
import { type Quantities, quantities } from './quantities.ts'
import { pointText, type SweepReport, sweptColumns } from './sweep.ts'

const measured = quantities.map(
  ({ of, head }): Column<Quantities> => ({
    head,
    cell: ({ [of]: value }) => (value === null ? '–' : String(rounded(value))),
    isNumber: true,
  }),
)

/** `charts` are SVGs. */
export function runsPage(report: RunsReport | SweepReport, charts: Iterable<string>): string {
  const { experiment, title, outcome, command, parameter, runs, environment } = report
  const varied = sweptColumns(report)
  const keys = varied.map(({ head }) => `<code>${escapeText(head)}</code>`)
  const over = keys.length === 0 ? '' : ` over ${keys.join(' and ')}`
  const medians = 'medians' in report ? tableOf(report.medians, [...varied, ...measured]) : ''
  const failures = runs
    .filter(run => run.outcome !== 'pass')
    .map(run => {
      const where = [...pointText(report, run), `seed ${run.seed}`].join(', ')
      return `<li>${escapeText(`${where}: ${run.reasons.join('; ')}`)}</li>`
    })
  const all = tableOf(runs, [
    ...varied,
    { head: 'seed', cell: ({ seed }) => String(seed) },
    { head: 'outcome', cell: run => run.outcome },
    ...measured,
    { head: 'again', cell: run => run.command },
  ])
  return pageOf(
    parameter === undefined ? experiment : `${experiment}: ${parameter}`,
    `<h1>${escapeText(title)}</h1>
<p><span class="badge ${outcome}">${outcome}</span> ${runs.length} runs of <code>${escapeText(experiment)}</code>${over}.
Again: <code>${escapeText(command)}</code></p>
${report.hasProbes ? `<p class="note">${escapeText(probesNote)}</p>` : ''}
${[...charts].join('\n')}
${medians === '' ? '' : `<h2>Medians over the seeds</h2>\n${medians}`}
${failures.length === 0 ? '' : `<h2>Not passed</h2>\n<ul>\n${failures.join('\n')}\n</ul>`}
<h2>All runs</h2>
${all}
<footer>${escapeText(environmentText(environment))}</footer>`,
  )
}
