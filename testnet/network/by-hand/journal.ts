// The journal of a local network's faults. Whoever has broken or mended something notes it once it has happened.
// `testnet report` draws the journal, and a relay that restarts takes the rules of its links from it.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { groupBy } from '../../../node/common/runtime/lists.ts'
import { toJson } from '../../../proto/formatting.ts'
import { jsonLines } from '../logs.ts'
import { type LinkRule, linksText } from '../relay/rules.ts'

export interface NotedFault {
  readonly action: 'kill' | 'pause' | 'restart' | 'clockSkew' | 'partition' | 'delay'
  readonly nodes: readonly string[]
  readonly text: string
}

type Subject = `process ${string}` | `clock ${string}` | 'links'

/** From `at` on, in milliseconds since 1970, the subject has exactly these faults. */
export interface Note {
  readonly at: number
  readonly subject: Subject
  readonly faults: readonly NotedFault[]
  /** For `links`: the directions that have rules. */
  readonly rules?: readonly LinkRule[] | undefined
}

const fileIn = (dir: string): string => path.join(dir, 'faults.jsonl')

export const readJournal = (dir: string): Note[] => jsonLines<Note>(fileIn(dir))

export function note(dir: string, subject: Subject, faults: readonly NotedFault[], rules?: readonly LinkRule[]): void {
  fs.appendFileSync(fileIn(dir), `${toJson({ at: Date.now(), subject, faults, rules })}\n`)
}

/** Notes that the faults of a subject have ended, or those of all subjects. */
export function noteEnd(dir: string, only?: Subject): void {
  for (const [subject, notes] of groupBy(readJournal(dir), ({ subject }) => subject))
    if (subject === (only ?? subject) && notes.at(-1)!.faults.length > 0) note(dir, subject, [])
}

/** Notes the rules of all directions between validators. The cuts are one fault, and each length of a delay is another. */
export function noteLinks(dir: string, links: readonly LinkRule[]): void {
  const validators = [...new Set(links.map(({ from }) => from))]
  const parts = links.flatMap(({ from, to, rules: { cut, ...others } }): LinkRule[] => [
    ...(cut ? [{ from, to, rules: { cut } }] : []),
    ...(others.delayMs ? [{ from, to, rules: others }] : []),
  ])
  const faults = [...groupBy(parts, ({ rules }) => toJson(rules)).values()].map(
    (same): NotedFault => ({
      action: same[0].rules.cut ? 'partition' : 'delay',
      nodes: [...new Set(same.map(({ from }) => from))],
      text: linksText(validators, same).join(),
    }),
  )
  const ruled = links.flatMap(({ from, to, rules }) => (Object.keys(rules).length > 0 ? { from, to, rules } : []))
  note(dir, 'links', faults, ruled)
}
