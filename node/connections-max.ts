// How many connections a process can afford. Whoever could use up its file descriptors could end it: a store that gets
// none cannot write.
import { readFileSync } from 'node:fs'

/** Returns how many files this process may have open; Infinity if the system does not say so as Linux does (proc(5)). */
function descriptorsMax(): number {
  try {
    return Number(/^Max open files +(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8'))?.[1] ?? Infinity)
  } catch {
    return Infinity
  }
}

/**
 * Returns how many connections an HTTP server keeps: a quarter of the process's descriptors, up to 4,096. The limits of
 * libp2p and of a till's own calls are parts of this number, so that all of them together leave some to the store.
 */
export const connectionsMax = (): number => Math.min(4_096, Math.floor(descriptorsMax() / 4))
