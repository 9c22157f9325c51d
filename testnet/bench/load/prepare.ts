// Signs the load of a benchmark on all cores.
import { limits } from '../../../proto/limits.ts'
import { runOnCores } from '../../shared/worker-pool.ts'
import type { PreparedUser, UserOrder } from './prepared-user.ts'

/** Gives the same number of blocks to more users where those of one hold more tokens than a publication may. */
export function spreadBlocks(
  users: number,
  blocksPerUser: number,
  tokensPerBlock: number,
): { readonly users: number; readonly blocks: number } {
  const blocks = Math.min(blocksPerUser, Math.floor(limits.publicationTokens / tokensPerBlock))
  return { users: Math.ceil((users * blocksPerUser) / blocks), blocks }
}

/** Prepares all users; tells after each how many are done. Throws the signal's reason if it aborts. */
export function prepareUsers(
  orders: readonly UserOrder[],
  onDone?: (count: number) => void,
  signal?: AbortSignal,
): Promise<PreparedUser[]> {
  return runOnCores(new URL('./prepare-worker.ts', import.meta.url), orders, onDone, signal)
}
