// Names that the bundle gets in place of globals. The real globals stay as they are: proto/platform.ts would take a global
// Buffer for Node's, and call its private methods.
export { Buffer } from 'buffer/index.js'
export { networkNow } from '../clock.ts'

/** A browser's timer, with the method of Node's. `clearTimeout` takes it for its number. */
function timerOf(id: number): object {
  const timer = { unref: () => timer, valueOf: () => id }
  return timer
}

export const setTimeout = (run: () => void, ms?: number): object => timerOf(window.setTimeout(run, ms))

export const setInterval = (run: () => void, ms?: number): object => timerOf(window.setInterval(run, ms))
