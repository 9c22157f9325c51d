// Where a service writes its log. Each line is written at once, because the last lines before a crash matter most. If the
// reader has paused or the disk is full, lines wait in a queue, and are dropped once that is full. The service's work never
// waits for the log, and its exit waits only while the reader takes lines.
import { writeSync } from 'node:fs'

/** Stdout or stderr. Node has no public way to set their blocking mode. A file has no handle. */
type Stream = { readonly fd: number; readonly isTTY?: boolean; readonly _handle?: { setBlocking(is: boolean): void } }

/** How many bytes may wait for each stream. */
const queueBytesMax = 2 ** 20
/** How often a service that has nothing more to log tries to write its queue, in milliseconds. */
const retryMs = 50
/** How often it tries at most as it exits. */
const retriesAtExit = 20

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
  /** The stream may have taken the beginning of the first line. */
  const queue: Buffer[] = []
  let queueBytes = 0
  let gap: { lines: number; readonly since: string } | undefined
  let retry: NodeJS.Timeout | undefined
  const enqueue = (line: string | Buffer): void => {
    queue.push(Buffer.from(line))
    queueBytes += queue.at(-1)!.length
  }
  /** Returns whether the stream has taken anything. */
  const flush = (): boolean => {
    const before = queueBytes
    while (queue.length > 0) {
      const rest = writeNow(stream, queue[0]!)
      queueBytes -= queue[0]!.length - rest.length
      queue[0] = rest
      if (rest.length > 0) break
      queue.shift()
    }
    if (queueBytes === before) return false
    // A gap ends only once there is much room, or a slow reader would get a mark for every line.
    if (gap && queueBytes <= queueBytesMax / 2) {
      const time = new Date().toISOString()
      enqueue(`${JSON.stringify({ level: 40, time, node, event: 'log_gap', ...gap, msg: 'lines are missing' })}\n`)
      gap = undefined
    }
    return true
  }
  const flushAtExit = (): void => {
    for (let tries = 0; tries < retriesAtExit && queue.length > 0; tries++) {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, retryMs)
      if (!flush()) return
    }
  }
  const flushAndRetry = (): void => {
    flush()
    if (retry || queue.length === 0) return
    process.once('exit', flushAtExit)
    retry = setTimeout(() => {
      retry = undefined
      process.off('exit', flushAtExit)
      flushAndRetry()
    }, retryMs).unref()
  }
  return {
    write(line) {
      if (line.length === 0) return
      flush()
      if (gap || queueBytes >= queueBytesMax) {
        gap ??= { lines: 0, since: new Date().toISOString() }
        gap.lines += 1
        dropped += 1
      } else enqueue(line)
      flushAndRetry()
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
