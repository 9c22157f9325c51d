// Reads experiment files of the first release, which people keep, also inside reports. Its names are translated before
// the schema sees them, so help, hints and docs know only today's.

import { floodsBy } from './actions.ts'
import type { Flaw } from './explain.ts'
import type { Path } from './schema.ts'

type Mapping = Readonly<Record<string, unknown>>

const isMapping = (value: unknown): value is Mapping =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

const at = (value: unknown, key: string | number | undefined): unknown =>
  isMapping(value) && key !== undefined ? value[key] : undefined

const keyNames: ReadonlyMap<unknown, string> = new Map([
  ['sessions', 'channels'],
  ['wrong_session', 'wrong_channel'],
])

/** Returns a path with the keys that a file uses for it, given the file's content. */
export function keysAsWritten(path: Path, content: unknown): Path {
  let inner = content
  return path.map(part => {
    const old = [...keyNames].find(([, current]) => current === part)?.[0] as string | undefined
    const written = at(inner, part) === undefined && at(inner, old) !== undefined ? old! : part
    inner = at(inner, written)
    return written
  })
}

/** A mapping that has both the old and the new key keeps both, so the schema refuses the old one. */
function renamed(value: unknown): unknown {
  if (!isMapping(value)) return value === 'replays-session' ? 'replays-channel' : value
  const entries = Object.entries(value).map(([key, inner]) => {
    const current = keyNames.get(key)
    return [current === undefined || current in value ? key : current, renamed(inner)]
  })
  return Object.fromEntries(entries)
}

/**
 * In the first release, any sender accepted any of these kinds, and real runs fell back to the sender's default kind.
 * Old files keep that fallback.
 */
const oldFloods: readonly unknown[] = ['records', 'garbage', 'requests', 'connections']

function withCurrentFlood(fault: unknown): unknown {
  const flood = at(fault, 'flood')
  const [by, what] = [at(flood, 'by'), at(flood, 'what')]
  const kinds: readonly unknown[] | undefined = Object.entries(floodsBy).find(([sender]) => sender === by)?.[1]
  if (!kinds || !oldFloods.includes(what) || kinds.includes(what)) return fault
  return { ...(fault as Mapping), flood: { ...(flood as Mapping), what: kinds[0] } }
}

/** Both engines run over TCP, which hides these faults from the programs. A run leaves them out, and its report says so. */
const hiddenByTcp: readonly string[] = ['duplicate', 'reorder']

function hiddenActionOf(fault: unknown): string | undefined {
  const keys = Object.keys(isMapping(fault) ? fault : {}).filter(key => !['at', 'for', 'every'].includes(key))
  return keys.length === 1 && hiddenByTcp.includes(keys[0]!) ? keys[0] : undefined
}

function goneFeatures(faults: readonly unknown[]): Flaw[] {
  const message = 'floods by a validator are no longer a fault'
  const hint = 'make the validator an adversary: network: {byzantine: {v4: flooder}}'
  return faults.flatMap((fault, index) =>
    at(at(fault, 'flood'), 'by') === 'validator' ? [{ path: ['faults', index, 'flood', 'by'], message, hint }] : [],
  )
}

/** The content of an experiment file in today's terms. */
export interface Translation {
  readonly content: unknown
  /** Features that have no successor, with their paths in the file. */
  readonly gone: readonly Flaw[]
  /** Returns where a path of `content` is in the file. */
  asWritten(path: Path): Path
}

/** Translates the content of an experiment file. Unknown keys and values pass through, for the schema to check. */
export function translate(written: unknown): Translation {
  if (!isMapping(written)) return { content: written, gone: [], asWritten: path => path }
  // As in Compose, keys that begin with `x-` only hold anchors.
  const content = Object.fromEntries(Object.entries(written).filter(([key]) => !key.startsWith('x-')))
  for (const key of ['load', 'expect']) if (key in written) content[key] = renamed(written[key])
  const faults: readonly unknown[] = Array.isArray(written.faults) ? written.faults : []
  const kept = [...faults.keys()].filter(index => hiddenActionOf(faults[index]) === undefined)
  if (faults.length > 0) content.faults = kept.map(index => withCurrentFlood(faults[index]))
  const { about = '' } = written
  if (kept.length < faults.length && typeof about === 'string') {
    const leftOut = [...new Set(faults.flatMap(fault => hiddenActionOf(fault) ?? []))].join(' and ')
    content.about = `${about}\nLeft out of this run, because TCP hides it from the programs: ${leftOut}.`.trimStart()
  }
  const asWritten = (path: Path): Path =>
    path[0] === 'faults' && typeof path[1] === 'number' ? path.with(1, kept[path[1]]!) : keysAsWritten(path, written)
  return { content, gone: goneFeatures(faults), asWritten }
}
