// Handles Ctrl-C and other signals for commands that have to clean up: the work gets an abort signal and ends
// properly.
import { closeSync } from 'node:fs'
import { isatty } from 'node:tty'
import { MupibError } from '../../proto/errors.ts'

/** An event of our own on `process`, beside the signals. */
const outputLost = 'mupib:outputLost'
const interrupts = ['SIGINT', 'SIGTERM', 'SIGHUP', outputLost] as const

/**
 * Keeps lost output (`| head`, a closed terminal) from killing the process in the middle of its work. Interruptible
 * work gets it like Ctrl-C and cleans up; a command without any ends at once.
 */
export function outliveOutput(): void {
  const isLost = (error: NodeJS.ErrnoException): boolean => error.code === 'EPIPE' || error.code === 'EIO'
  process.stdout.on('error', error => {
    if (!isLost(error)) throw error
    // not SIGPIPE, because a listener for it would also hear about every socket closed at the other end
    if (!(process as NodeJS.EventEmitter).emit(outputLost, 'the end of its output')) process.exit(0)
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
  const stop = new AbortController()
  const abort = aborted(AbortSignal.any([signal, stop.signal])).then((): never => {
    throw signal.reason
  })
  try {
    return await Promise.race([work, abort])
  } finally {
    abort.catch(() => {})
    stop.abort()
  }
}
