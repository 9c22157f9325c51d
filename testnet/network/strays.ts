// Kills stray processes, whose network was deleted. Processes of other networks, and those that an operator runs, are
// left alone.
import * as path from 'node:path'
import { killUnder } from './control.ts'
import { wasLocked } from './folder-lock.ts'
import { canonical, homeOf } from './process-table.ts'

/**
 * For a folder without network.json: kills the processes under it whose config was deleted, and those of a network that
 * was created in this very folder. Returns their process ids. Throws `timeout`.
 */
export function killStrays(folder: string): Promise<number[]> {
  const root = canonical(folder)
  return killUnder(folder, entry => {
    const home = homeOf(entry)
    return home === undefined || (wasLocked(root) && entry.workingDir === root && home.startsWith(root + path.sep))
  })
}
