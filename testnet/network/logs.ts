// Reading the logs of a network's processes as one, once or as they grow: lines of all processes in the order of their times.
import * as fs from 'node:fs'
import type { Actor } from './folders.ts'
import { lastLogLines } from './start-process.ts'

const chunkBytes = 64 * 1024

/** A line of a process's log. */
export interface LogLine {
  readonly process: string
  readonly text: string
}

/** Hands on the whole lines that a file gained since the last call. */
class LogReader {
  readonly #actor: Actor
  #offset: number
  #rest = ''

  constructor(actor: Actor) {
    this.#actor = actor
    this.#offset = fs.existsSync(actor.logFile) ? fs.statSync(actor.logFile).size : 0
  }

  read(): LogLine[] {
    if (!fs.existsSync(this.#actor.logFile)) return []
    const found: LogLine[] = []
    const handle = fs.openSync(this.#actor.logFile, 'r')
    try {
      const buffer = Buffer.alloc(chunkBytes)
      for (;;) {
        const count = fs.readSync(handle, buffer, 0, chunkBytes, this.#offset)
        if (count === 0) return found
        this.#offset += count
        const lines = (this.#rest + buffer.toString('utf8', 0, count)).split('\n')
        this.#rest = lines.pop() ?? ''
        for (const text of lines) found.push({ process: this.#actor.name, text })
      }
    } finally {
      fs.closeSync(handle)
    }
  }
}

type Fields = Readonly<Record<string, unknown>>

/** Undefined of a line that is none of ours, such as a stack trace. */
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

const valueText = (value: unknown): string => {
  const text = typeof value === 'string' ? value : JSON.stringify(value)
  return text.length > 48 ? `${text.slice(0, 12)}…` : text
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
  const readers = actors.map(actor => new LogReader(actor))
  const before = actors.flatMap(actor => lastLogLines(actor, count).map(text => ({ process: actor.name, text })))
  inOrder(before).forEach(onLine)
  if (!follow || follow.aborted) return
  // a change of one file is a reason to look at all of them: their lines come out together, in order
  const read = (): void => inOrder(readers.flatMap(reader => reader.read())).forEach(onLine)
  const watchers = actors.map(actor => fs.watch(actor.folder, read))
  await new Promise<void>(resolve => follow.addEventListener('abort', () => resolve(), { once: true }))
  for (const watcher of watchers) watcher.close()
}
