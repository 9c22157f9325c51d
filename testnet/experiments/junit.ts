// Runs as JUnit XML, which CI systems show as tests: a suite for each experiment, and a case for each run.
import { printable } from '../../proto/formatting.ts'
import { escapeText } from '../shared/drawing.ts'
import type { Measures } from './measures.ts'

export interface TestCase extends Pick<Measures, 'outcome' | 'reasons' | 'warnings'> {
  readonly experiment: string
  readonly name: string
  readonly command: string
}

/** XML has no way to write most control characters, half a surrogate pair, U+FFFE or U+FFFF. */
const xml = (text: string): string => escapeText(printable(text.toWellFormed().replace(/[\ufffe\uffff]/g, '\ufffd')))

function caseOf({ experiment, name, command, outcome, reasons, warnings }: TestCase): string {
  const tag = { pass: undefined, fail: 'failure', unknown: 'skipped' }[outcome]
  const why = tag
    ? `<${tag} message="${xml(reasons.join('; '))}">${xml([...reasons, command].join('\n'))}</${tag}>`
    : ''
  const out = `<system-out>${xml([...warnings, command].join('\n'))}</system-out>`
  return `    <testcase classname="${xml(experiment)}" name="${xml(name)}">${why}${out}</testcase>\n`
}

function countsOf(cases: readonly TestCase[]): string {
  const count = (wanted: TestCase['outcome']): number => cases.filter(({ outcome }) => outcome === wanted).length
  return `tests="${cases.length}" failures="${count('fail')}" errors="0" skipped="${count('unknown')}"`
}

export function junitOf(cases: readonly TestCase[]): string {
  const suites = [...Map.groupBy(cases, ({ experiment }) => experiment)].map(
    ([name, own]) => `  <testsuite name="${xml(name)}" ${countsOf(own)}>\n${own.map(caseOf).join('')}  </testsuite>\n`,
  )
  return `<?xml version="1.0" encoding="UTF-8"?>\n<testsuites ${countsOf(cases)}>\n${suites.join('')}</testsuites>\n`
}
