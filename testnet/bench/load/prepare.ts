// Signs the load of a benchmark on all cores.
import { limits } from '../../../proto/limits.ts'
import { runOnCores } from '../../shared/worker-pool.ts'
import type { PreparedUser, UserOrder } from './prepared-user.ts'

/**
 * Adds users if one user's blocks would hold more tokens than a publication allows. The total number of blocks stays at
 * least the same.
 */
export function spreadBlocks(
  users: number,
  blocksPerUser: number,
  tokensPerBlock: number,
): { readonly users: number; readonly blocks: number } {
  const blocks = Math.min(blocksPerUser, Math.floor(limits.publicationTokens / tokensPerBlock))
  return { users: Math.ceil((users * blocksPerUser) / blocks), blocks }
}

/** Prepares all users, and reports the number done after each. Throws the signal's reason if it aborts. */
export function prepareUsers(
  orders: readonly UserOrder[],
  onDone?: (count: number) => void,
  signal?: AbortSignal,
): Promise<PreparedUser[]> {
  return runOnCores(new URL('./prepare-worker.ts', import.meta.url), orders, onDone, signal)
}
