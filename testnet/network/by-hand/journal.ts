// The journal of a local network's faults. Whoever has broken or mended something notes it once it has happened.
// Commands, the console, `testnet report` and a fault proxy that restarts all take the faults from it.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { groupBy } from '../../../node/platform/runtime/lists.ts'
import { toJson } from '../../../proto/formatting.ts'
import type { ActiveFault } from '../intended.ts'
import { jsonLines } from '../logs.ts'

export interface NotedFault extends ActiveFault {
  readonly action: 'kill' | 'pause' | 'restart' | 'clockSkew' | 'partition' | 'delay' | 'changeValidators'
  readonly nodes: readonly string[]
  readonly text: string
  /** For a charter: who has validated before it, and who does after it. */
  readonly validators?: { readonly before: readonly string[]; readonly after: readonly string[] }
}

/** The only fault of the `network` is that it is down. */
type Subject = `process ${string}` | `clock ${string}` | 'links' | 'charter' | 'network'

/** From `at` on, in milliseconds since 1970, the subject has exactly these faults. */
export interface Note {
  readonly at: number
  readonly subject: Subject
  readonly faults: readonly NotedFault[]
}

const fileIn = (dir: string): string => path.join(dir, 'faults.jsonl')

export const readJournal = (dir: string): Note[] => jsonLines<Note>(fileIn(dir))

export const faultsOf = (dir: string, subject: Subject): readonly NotedFault[] =>
  readJournal(dir).findLast(noted => noted.subject === subject)?.faults ?? []

export function note(dir: string, subject: Subject, faults: readonly NotedFault[], at = Date.now()): void {
  fs.appendFileSync(fileIn(dir), `${toJson({ at, subject, faults })}\n`)
}

/** Notes that the faults of a subject have ended, or those of all subjects but the `network`. */
export function noteEnd(dir: string, only?: Subject): void {
  for (const [subject, notes] of groupBy(readJournal(dir), ({ subject }) => subject))
    if ((only ? subject === only : subject !== 'network') && notes.at(-1)!.faults.length > 0) note(dir, subject, [])
}

/** Notes a step that is over at once. */
export function noteMoment(dir: string, subject: Subject, step: Omit<NotedFault, 'sinceMs'>): void {
  const at = Date.now()
  for (const faults of [[{ ...step, sinceMs: at }], []]) note(dir, subject, faults, at)
}

/** A fault from its beginning to its end, which it lacks while it lasts. */
export interface Span extends NotedFault {
  untilMs?: number
}

/** Returns all faults in the order of their beginnings. A fault lasts while each note of its subject has its text. */
export function spansIn(journal: readonly Note[]): Span[] {
  const spans = new Set<Span>()
  const open = new Map<Subject, Span[]>()
  for (const { at, subject, faults } of journal) {
    const ended = open.get(subject) ?? []
    const lasting = faults.map(fault => {
      const same = ended.findIndex(({ text }) => text === fault.text)
      return same < 0 ? { ...fault, sinceMs: at } : ended.splice(same, 1)[0]!
    })
    for (const span of ended) span.untilMs = at
    for (const span of lasting) spans.add(span)
    open.set(subject, lasting)
  }
  return [...spans]
}
