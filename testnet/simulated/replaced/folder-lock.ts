// testnet/network/folder-lock.ts of the simulated build: a simulated machine has one runner, whose locks are always free.
import type * as real from '../../network/folder-lock.ts'
import { mkdirSync } from './fs.ts'

export const lockName: typeof real.lockName = '.runner'

export const wasLocked: typeof real.wasLocked = () => false

export const lockFolder: typeof real.lockFolder = async folder => {
  mkdirSync(folder, { recursive: true })
  return async () => {}
}
