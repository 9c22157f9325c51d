// Processes that have lost their network. Those of other networks, and those that an operator runs, are none.
import * as path from 'node:path'
import { killUnder } from './control.ts'
import { wasLocked } from './folder-lock.ts'
import { canonical, homeOf } from './process-table.ts'

/**
 * Kills the processes in or below a folder without network.json whose own files are gone, and those of a network that
 * was made in this very folder. Returns their process ids. Throws `timeout`.
 */
export function killStrays(folder: string): Promise<number[]> {
  const root = canonical(folder)
  return killUnder(folder, entry => {
    const home = homeOf(entry)
    return home === undefined || (wasLocked(root) && entry.workingDir === root && home.startsWith(root + path.sep))
  })
}
