// How many connections a process can afford. Whoever could use up its file descriptors could end it: a store that gets
// none cannot write.
//
// Limit: If a service may open fewer than 4,096 files, a stranger with one address for every 16 files can take all its
// connections. A stranger who hangs up after each request never waits for its share of the time.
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
 * Returns how many connections an HTTP server keeps: a quarter of the process's descriptors, up to 4,096. libp2p's clients
 * get half as many and its strangers a quarter. With two kinds of calls (`callsMax`), that leaves 5/16 to everything else.
 * LevelDB needs none for the first 1,000 tables, which it maps into memory, and keeps at most a fifth for others.
 */
export const connectionsMax = (): number => Math.min(4_096, Math.floor(descriptorsMax() / 4))

/**
 * Returns how many calls of one kind may be open at each of so many services. Together they get an eighth of the
 * descriptors, in fixed parts, so that a silent service holds up only the calls to itself. A service takes 1,024 of one
 * caller at most.
 */
export const callsMax = (services: number): number =>
  Math.max(2, Math.min(1_024, Math.floor(descriptorsMax() / 8 / services)))
