// docs/reference/settings.md: every key of every config file, and the environment variables.
import { unitsMs } from '../../cli/terminal/durations.ts'
import { code, page, table } from './markdown.ts'
import { type Default, environment, type Setting, sections } from './settings.ts'

/** Returns milliseconds in the largest unit that divides them, such as "30 d". */
function durationText(ms: number): string {
  const [unit, unitMs] = Object.entries(unitsMs).findLast(([, size]) => ms % size === 0)!
  return `${ms / unitMs} ${unit}`
}

function defaultText(key: string, fallback: Default): string {
  if (fallback === 'required') return 'required'
  if ('words' in fallback) return fallback.words
  const value = code(JSON.stringify(fallback.value))
  return key.endsWith('Ms') ? `${value} (${durationText(Number(fallback.value))})` : value
}

const tableOf = (what: string, settings: readonly Setting[]): string =>
  table(
    [what, 'meaning', 'default'],
    settings.map(([key, meaning, fallback]) => [code(key), meaning, defaultText(key, fallback)]),
  )

export function settingsPage(): string {
  const blocks = sections.flatMap(({ title, intro, settings }) => [
    `## ${title}`,
    ...(intro === '' ? [] : [intro]),
    ...(settings.length === 0 ? [] : [tableOf('key', settings)]),
  ])
  return page('testnet/manual/settings.ts', [
    '# Settings',
    `Each process reads the \`config.json\` in its folder when it starts, and refuses unknown keys. Paths are relative to
that file. Amounts are whole minor units in quotes, such as \`"500"\`. Keys that end in \`Ms\` are milliseconds. Below,
\`a.b\` stands for \`{"a": {"b": …}}\`, and \`a[]\` for each item of a list.`,
    ...blocks,
    '## Environment variables',
    tableOf('variable', environment),
  ])
}
