// Reads services.json, and reads it again whenever it has changed.
import { readJson, statOf } from '../platform/runtime/files.ts'

interface ServicesFile {
  /** Tells one state of the file from another. */
  readonly stamp: string
  readonly listed: Record<string, unknown>
}

/** Files that have not changed since they were read. */
const known = new Map<string, ServicesFile>()
/** A file may change again without another time of change if that is as recent as this, in milliseconds. */
const recentMs = 1_000

export function servicesIn(file: string): Record<string, unknown> {
  const stats = statOf(file)
  if (stats === undefined) return {}
  const stamp = `${stats.ino} ${stats.size} ${stats.mtimeMs}`
  const before = known.get(file)
  if (before?.stamp === stamp) return before.listed
  const listed = (readJson(file, 'bad_config') ?? {}) as Record<string, unknown>
  if (Date.now() - stats.mtimeMs > recentMs) known.set(file, { stamp, listed })
  return listed
}
