// Handles Ctrl-C and other signals for commands that have to clean up: the work gets an abort signal and ends
// properly.
import { closeSync, fstatSync, writeFileSync } from 'node:fs'
import { isatty } from 'node:tty'
import { MupibError } from '../../../proto/errors.ts'
import { following } from './deadline.ts'
import { errorText, isOutcomeUnknown, toMupibError } from './errors.ts'
import type { Invocation } from './invocation.ts'

/** An event of our own on `process`, beside the signals. */
const outputLost = 'mupib:outputLost'
/** `nohup` leaves a process without a terminal. It also has it ignore SIGHUP, but Node undoes that at its start. */
const hasTerminal = [0, 1, 2].some(isatty)
const signals: readonly NodeJS.Signals[] = hasTerminal ? ['SIGINT', 'SIGTERM', 'SIGHUP'] : ['SIGINT', 'SIGTERM']
const interrupts = [...signals, outputLost] as const

function writeWhole(chunk: Uint8Array, _: unknown, done: (error?: Error) => void): void {
  try {
    writeFileSync(1, chunk)
    done()
  } catch (error) {
    done(error as Error)
  }
}

const unprinted = (cause: Error): MupibError =>
  new MupibError(toMupibError(cause).code, `the result could not be printed: ${cause.message}`, {
    hint: 'the work may be done: look before you repeat a command that moves money',
    cause,
  })

/**
 * Lets SIGINT and SIGTERM end process 1 of a container as they end any other: the kernel drops the signals for which
 * that process has no handler. Call it before anything else listens to them.
 */
export function obeySignalsAsInit(): void {
  if (process.pid !== 1) return
  for (const [name, number] of [
    ['SIGINT', 2],
    ['SIGTERM', 15],
  ] as const)
    process.on(name, () => process.listenerCount(name) === 1 && process.exit(128 + number))
}

/**
 * Keeps lost output (`| head`, a closed terminal) from killing the process in the middle of its work. Interruptible
 * work gets it like Ctrl-C and cleans up; other work runs to its end, so that the exit code is its own. A process that has
 * started without a terminal also outlives SIGHUP.
 */
export function outliveOutput(): void {
  if (!hasTerminal) process.on('SIGHUP', () => {})
  const isLost = (error: NodeJS.ErrnoException): boolean => error.code === 'EPIPE' || error.code === 'EIO'
  // After a stat of a pipe without `bigint`, Node's module loader stops following links, and misses what pnpm installs.
  const isFile = fstatSync(1, { bigint: true }).isFile()
  // Node takes a part that was written to a file for the whole, and a disk that is nearly full would go unnoticed
  if (isFile) process.stdout._write = writeWhole
  process.stdout.on('error', error => {
    if (!isLost(error)) throw unprinted(error)
    const events: NodeJS.EventEmitter = process
    // not SIGPIPE, because a listener for it would also hear about every socket closed at the other end
    events.emit(outputLost, 'the end of its output')
  })
  process.stderr.on('error', error => {
    if (!isLost(error)) throw error
  })
  // Node restores the settings of its terminal at exit, and aborts if that is gone but its descriptor is open
  const terminals = [0, 1, 2].filter(isatty)
  process.on('exit', () => {
    for (const descriptor of terminals) if (!isatty(descriptor)) closeSync(descriptor)
  })
}

/** Runs work that ends early if the process is interrupted: its signal aborts once, with a `stopped` error. */
export async function interruptible<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const abort = new AbortController()
  const onInterrupt = (name: string): void => abort.abort(new MupibError('stopped', `interrupted by ${name}`))
  for (const name of interrupts) process.on(name, onInterrupt)
  // work that only waits for its signal keeps nothing else open, and Node would exit under it
  const alive = setInterval(() => {}, 2 ** 30)
  try {
    return await work(abort.signal)
  } finally {
    clearInterval(alive)
    for (const name of interrupts) process.off(name, onInterrupt)
  }
}

/**
 * Runs work that may move money although no answer comes or a disk fails. If that happens, or a signal ends the
 * process, gives the hint how to go on, if there is one by then. The process still ends at once: such work survives a
 * crash, and must not take a call that was cut off for a party's silence.
 */
export async function underWay<T>(
  output: Invocation,
  hint: () => string | undefined,
  work: () => Promise<T>,
): Promise<T> {
  const release = (): void => {
    for (const name of signals) process.off(name, onSignal)
  }
  const onSignal = (name: string): void => {
    release()
    const told = output.advise(hint() ?? '')
    if (told)
      process.stderr.write(errorText(new MupibError('stopped', `interrupted by ${name}`, { hint: told }), output.json))
    process.kill(process.pid, name)
  }
  for (const name of signals) process.on(name, onSignal)
  try {
    return await work()
  } catch (error) {
    const told = hint()
    if (!told || !(error instanceof MupibError) || !isOutcomeUnknown(error.code)) throw error
    throw new MupibError(error.code, error.message, {
      ...error.fields,
      hint: error.hint ? `${error.hint}; ${told}` : told,
      cause: error,
    })
  } finally {
    release()
  }
}

/** Resolves when the signal aborts. */
export function aborted(signal: AbortSignal): Promise<void> {
  return new Promise(resolve => {
    if (signal.aborted) resolve()
    else signal.addEventListener('abort', () => resolve(), { once: true })
  })
}

/**
 * Returns the work's result, or throws the signal's reason as soon as it aborts. Whatever the work does afterwards is
 * ignored.
 */
export async function unlessAborted<T>(signal: AbortSignal, work: Promise<T>): Promise<T> {
  const stop = following(signal)
  const abort = aborted(stop.signal).then((): never => {
    throw signal.reason
  })
  try {
    return await Promise.race([work, abort])
  } finally {
    abort.catch(() => {})
    stop.abort()
  }
}
