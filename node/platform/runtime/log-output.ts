// Where a service writes its log. Each line is written at once, because the last lines before a crash matter most. If the
// reader has stalled or the disk is full, the line is dropped: neither the service's work nor its exit waits for the log.
import { writeSync } from 'node:fs'

/** Stdout or stderr. Node has no public way to set their blocking mode. A file has no handle. */
type Stream = { readonly fd: number; readonly isTTY?: boolean; readonly _handle?: { setBlocking(is: boolean): void } }

/** How often a service that has nothing more to log tries to mark a gap, in milliseconds. */
const retryMs = 1_000

let dropped = 0

/** Returns how many lines this process has dropped. */
export const droppedLogLines = (): number => dropped

/** Writes what the stream takes without waiting, and returns the rest. */
function writeNow({ fd, isTTY, _handle }: Stream, bytes: Buffer): Buffer {
  // All processes that share a pipe or a terminal also share this mode, so any of them may have changed it.
  _handle?.setBlocking(false)
  try {
    return bytes.subarray(writeSync(fd, bytes))
  } catch {
    return bytes
  } finally {
    if (isTTY) _handle?.setBlocking(true)
  }
}

/** Writes lines to a stream. Where it has dropped some, it writes a `log_gap` event in the name of `node`. */
export function logOutput(stream: Stream, node?: string): { write(line: string | Buffer): void } {
  /** The end of a line of which the stream has taken only a part. It goes first, so that the line stays whole. */
  let rest: Buffer = Buffer.alloc(0)
  let gap: { lines: number; readonly since: string } | undefined
  let retry: NodeJS.Timeout | undefined
  const begin = (line: string | Buffer): boolean => {
    const bytes = Buffer.from(line)
    const left = writeNow(stream, bytes)
    if (left.length === bytes.length) return false
    rest = left
    return true
  }
  const catchUp = (): void => {
    if (rest.length > 0) rest = writeNow(stream, rest)
    if (rest.length > 0 || !gap) return
    const mark = { level: 40, time: new Date().toISOString(), node, event: 'log_gap', ...gap, msg: 'lines are missing' }
    if (begin(`${JSON.stringify(mark)}\n`)) gap = undefined
  }
  const isBehind = (): boolean => rest.length > 0 || gap !== undefined
  const retryLater = (): void => {
    if (retry || !isBehind()) return
    retry = setTimeout(() => {
      retry = undefined
      catchUp()
      retryLater()
    }, retryMs).unref()
  }
  return {
    write(line) {
      if (line.length === 0) return
      catchUp()
      if (isBehind() || !begin(line)) {
        gap ??= { lines: 0, since: new Date().toISOString() }
        gap.lines += 1
        dropped += 1
      }
      retryLater()
    },
  }
}

/** Treats a service's progress, warnings and last error like its log, because stderr usually leads to the same place. */
export function logStderr(): void {
  const output = logOutput(process.stderr)
  process.stderr._write = (chunk: string | Buffer, _encoding, done) => {
    output.write(chunk)
    done()
  }
}
