// Runs as JUnit XML, which CI systems show as tests: a suite for each experiment, and a case for each run.
import { sum } from '../../node/platform/runtime/lists.ts'
import { printable } from '../../proto/formatting.ts'
import { escapeText } from '../shared/drawing.ts'
import type { Measures } from './measures.ts'

export interface TestCase extends Pick<Measures, 'outcome' | 'reasons' | 'warnings'> {
  readonly experiment: string
  readonly name: string
  readonly command: string
  readonly durationMs: number
}

/** XML has no way to write most control characters, half a surrogate pair, U+FFFE or U+FFFF. */
const xml = (text: string): string => escapeText(printable(text.toWellFormed().replace(/[\ufffe\uffff]/g, '\ufffd')))

const timeOf = (ms: number): string => `time="${(ms / 1_000).toFixed(3)}"`

function caseOf({ experiment, name, command, outcome, reasons, warnings, durationMs }: TestCase): string {
  const tag = { pass: undefined, fail: 'failure', unknown: 'skipped' }[outcome]
  const why = tag
    ? `<${tag} message="${xml(reasons.join('; '))}">${xml([...reasons, command].join('\n'))}</${tag}>`
    : ''
  const out = `<system-out>${xml([...warnings, command].join('\n'))}</system-out>`
  return `    <testcase classname="${xml(experiment)}" name="${xml(name)}" ${timeOf(durationMs)}>${why}${out}</testcase>\n`
}

const countOf = (cases: readonly TestCase[], wanted: TestCase['outcome']): number =>
  cases.filter(({ outcome }) => outcome === wanted).length

/** Jenkins' schema allows these attributes on the root, and `skipped` only on a suite. */
const totalsOf = (cases: readonly TestCase[]): string =>
  `tests="${cases.length}" failures="${countOf(cases, 'fail')}" errors="0" ${timeOf(sum(cases.map(one => one.durationMs)))}`

export function junitOf(cases: readonly TestCase[]): string {
  const suites = [...Map.groupBy(cases, ({ experiment }) => experiment)].map(
    ([name, own]) =>
      `  <testsuite name="${xml(name)}" ${totalsOf(own)} skipped="${countOf(own, 'unknown')}">\n${own.map(caseOf).join('')}  </testsuite>\n`,
  )
  return `<?xml version="1.0" encoding="UTF-8"?>\n<testsuites ${totalsOf(cases)}>\n${suites.join('')}</testsuites>\n`
}
