// Merges the logs of a network's processes in order of time, and optionally follows them as they grow.
import * as fs from 'node:fs'
import { type ErrorCode, errorCodes } from '../../proto/errors.ts'
import type { Actor } from './folders.ts'

/** A line of a process's log. */
export interface LogLine {
  readonly process: string
  readonly text: string
}

/** Returns what a file holds from an offset on; nothing if there is no file. */
function bytesFrom(file: string, offset: number, end = Number.POSITIVE_INFINITY): Buffer {
  const buffer = Buffer.alloc(Math.max(0, Math.min(sizeOf(file), end) - offset))
  if (buffer.length === 0) return buffer
  const handle = fs.openSync(file, 'r')
  try {
    return buffer.subarray(0, fs.readSync(handle, buffer, 0, buffer.length, offset))
  } finally {
    fs.closeSync(handle)
  }
}

const sizeOf = (file: string): number => (fs.existsSync(file) ? fs.statSync(file).size : 0)

const logTailBytes = 16 * 1024
/** The bytes by which a rotated log is recognized. They include the time of the first line. */
const logHeadBytes = 256

/** Returns the last lines of a log, oldest first. */
export function lastLogLines({ logFile }: Actor, count: number, fromByte = 0): string[] {
  // slice(-0) would keep all lines
  if (count === 0) return []
  for (let bytes = logTailBytes; ; bytes *= 2) {
    const start = Math.max(fromByte, sizeOf(logFile) - bytes)
    const lines = bytesFrom(logFile, start).toString('utf8').split('\n').filter(Boolean)
    // one more than wanted, because the first may be cut off
    if (lines.length > count || start === fromByte) return lines.slice(-count)
  }
}

/** Returns a function that gives the whole lines that a log has gained since the last call. */
function logReader({ name, logFile }: Actor): () => LogLine[] {
  let offset = sizeOf(logFile)
  const readHead = (): Buffer => bytesFrom(logFile, 0, Math.min(offset, logHeadBytes))
  let head = readHead()
  return () => {
    // it was emptied or rotated, and may have grown again since
    if (sizeOf(logFile) < offset || !head.equals(readHead())) offset = 0
    const gained = bytesFrom(logFile, offset)
    offset += gained.lastIndexOf('\n') + 1
    head = readHead()
    const lines = gained.toString('utf8').split('\n').slice(0, -1)
    return lines.map(text => ({ process: name, text }))
  }
}

type Fields = Readonly<Record<string, unknown>>

/** Parses a JSON log line. Returns undefined for other lines, such as a stack trace. */
function fieldsOf(text: string): Fields | undefined {
  try {
    const fields: unknown = JSON.parse(text)
    return typeof fields === 'object' && fields !== null ? (fields as Fields) : undefined
  } catch {
    return undefined
  }
}

/** Returns the JSON lines of a file; none if there is no file. Leaves out one that a kill has cut off. */
export function jsonLines<Line = Fields>(file: string): Line[] {
  if (!fs.existsSync(file)) return []
  const lines = fs.readFileSync(file, 'utf8').split('\n')
  return lines.flatMap(text => fieldsOf(text) ?? []) as Line[]
}

/** Sorts by time; a line without one stays behind the line that it follows. */
export function inOrder(lines: readonly LogLine[]): LogLine[] {
  const latest = new Map<string, string>()
  const timed = lines.map(line => {
    const time = fieldsOf(line.text)?.time
    if (typeof time === 'string') latest.set(line.process, time)
    return { line, time: latest.get(line.process) ?? '' }
  })
  return timed.toSorted((a, b) => (a.time < b.time ? -1 : a.time > b.time ? 1 : 0)).map(({ line }) => line)
}

const levelNames: Readonly<Record<string, string>> = { 40: 'WARNING ', 50: 'ERROR ', 60: 'FATAL ' }

/**
 * Shortens long values without spaces, such as digests and lists. Sentences stay whole, because they explain errors.
 */
const valueText = (value: unknown): string => {
  const text = typeof value === 'string' ? value : JSON.stringify(value)
  return text.length > 48 && !text.includes(' ') ? `${text.slice(0, 12)}…` : text
}

/** A line for people: time of day, process, what happened, and its details. */
export function logLineText({ process, text }: LogLine): string {
  const fields = fieldsOf(text)
  if (!fields) return `${' '.repeat(14)}${process.padEnd(10)}${text}`
  const { time, level, event, msg, node: _node, ...details } = fields
  const clock = /T([\d:.]+)/.exec(String(time))?.[1] ?? ''
  const what = [...new Set([event, msg])].filter(one => typeof one === 'string' && one !== '').join(': ')
  const more = Object.entries(details).map(([name, value]) => `  ${name}=${valueText(value)}`)
  return `${clock.padEnd(14)}${process.padEnd(10)}${levelNames[String(level)] ?? ''}${what}${more.join('')}`
}

/** A line for scripts: as the process wrote it, with its name. */
export function logLineJson({ process, text }: LogLine): string {
  return JSON.stringify({ process, ...(fieldsOf(text) ?? { text }) })
}

/** Gives the last `count` log lines of each process; with a signal, also every later one until it aborts. */
export async function readLogs(
  actors: readonly Actor[],
  count: number,
  onLine: (line: LogLine) => void,
  follow?: AbortSignal,
): Promise<void> {
  const readers = actors.map(logReader)
  const before = actors.flatMap(actor => lastLogLines(actor, count).map(text => ({ process: actor.name, text })))
  inOrder(before).forEach(onLine)
  if (!follow || follow.aborted) return
  // Read all files together, so that their new lines come out in order of time.
  const read = (): void => inOrder(readers.flatMap(reader => reader())).forEach(onLine)
  const reading = setInterval(read, 100)
  await new Promise<void>(resolve => follow.addEventListener('abort', () => resolve(), { once: true }))
  clearInterval(reading)
}

/**
 * Returns what a starting process waits for, if its newest line of progress says so (`askingLedger` writes those). The
 * general advice that follows such a line does not replace it.
 */
export function waitingInLog(lines: readonly string[]): string | undefined {
  const last = lines.findLast(line => !fieldsOf(line) && !line.startsWith('still waiting'))
  return last?.startsWith('waiting: ') || last?.startsWith('catching up') ? last : undefined
}

// Returns the last error in these log lines. A program that refuses to start logs {"error": {"code", "message",
// "hint"}} last.
export function errorInLog(
  lines: readonly string[],
): { code: ErrorCode; message: string; hint: string | undefined } | undefined {
  for (const line of lines.toReversed()) {
    const { error } = (fieldsOf(line) ?? {}) as { error?: { code?: unknown; message?: unknown; hint?: unknown } }
    const code = errorCodes.find(known => known === error?.code)
    if (code)
      return { code, message: String(error?.message), hint: typeof error?.hint === 'string' ? error.hint : undefined }
  }
  return undefined
}
