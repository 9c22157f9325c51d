// How tables show what a process says of itself, which may be anything.

import { type Json, printableLine, short, toJson } from '../../proto/formatting.ts'
import { epochOfView, firstViewOf } from '../../proto/views.ts'
import { linksText } from '../terminal/links-text.ts'
import { type Column, table } from '../terminal/output.ts'

/** Returns the text of any value of JSON. */
export const shown = (value: unknown): string =>
  value === undefined || value === null ? '-' : typeof value === 'object' ? toJson(value) : String(value)

/** Shows a view of a later epoch than the first as EPOCH:VIEW, counted from that epoch's beginning. */
function viewText(view: unknown): string {
  if (typeof view !== 'number' || epochOfView(view) < 1) return shown(view)
  return `${epochOfView(view)}:${view - firstViewOf(epochOfView(view))}`
}

/** The columns that follow name and state. */
export const progressColumns: readonly Column<Json>[] = [
  { head: 'pid', cell: row => shown(row.pid), right: true },
  { head: 'height', cell: row => shown(row.height), right: true },
  { head: 'view', cell: row => viewText(row.view), right: true },
  { head: 'state root', cell: row => short(shown(row.stateRoot)) },
  { head: 'peers', cell: row => linksText(row.peers) },
]

const listOf = (value: unknown): unknown[] => (Array.isArray(value) ? value : [])

/** In a view without work nobody votes, and nobody is missing. */
function notVotedText({ notVoted, notarized, nullified }: Json): string {
  const isIdle = listOf(notarized).length + listOf(nullified).length === 0
  return isIdle ? '' : listOf(notVoted).map(shown).join(' ')
}

const skippedText = ({ skippedLeaders }: Json): string =>
  listOf(skippedLeaders)
    .map(one => `${shown((one as Json | null)?.name)} (${shown((one as Json | null)?.reason)})`)
    .join(' ')

/** Formats validators' status as a table, with the reasons below it. */
export function statusText(rows: readonly Json[]): string {
  const lines = table(rows, [
    { head: 'name', cell: row => shown(row.name) },
    { head: 'state', cell: row => shown(row.state) },
    { head: 'epoch', cell: row => shown(row.epoch), right: true },
    { head: 'protocol', cell: row => shown(row.rules), right: true },
    ...progressColumns,
    // A validator that banks and auditors cannot reach still links to the others, since it dials them itself.
    { head: 'clients', cell: row => shown(row.sessions), right: true },
    { head: 'not voted', cell: notVotedText },
    ...(rows.some(row => skippedText(row) !== '') ? [{ head: 'skips', cell: skippedText }] : []),
  ])
  const reasons = rows.filter(row => row.reason !== undefined).map(row => `${shown(row.name)}: ${shown(row.reason)}`)
  // or one could add lines in the name of others
  return [lines, ...reasons.map(printableLine)].join('\n')
}
