// Keeps charters that are not valid out of the mempool. The ledger never refuses a charter (CH6), so nothing else would tell
// its client what is wrong, or stop leaders from taking it for work.

import type { Input } from '../../../consensus/types.ts'
import { MupibError } from '../../../proto/errors.ts'
import type { SignedRecord } from '../../../proto/records.ts'
import type { ChainStore } from '../replica/chain-store.ts'
import type { Executor } from '../replica/executor.ts'
import type { Mempool } from './mempool.ts'

interface Ports {
  readonly executor: Executor
  readonly mempool: Mempool
  readonly chain: ChainStore
  now(): number
  push(input: Input): void
}

/** Throws `bad_charter` for a charter that the next block may not contain. */
export function checkCharter({ executor, chain, now }: Ports, signed: SignedRecord): void {
  const fault = executor.final.charterFault(signed, now())
  if (fault === undefined) return
  // The seal that is still being written may have accepted this very charter.
  if (chain.tipHeight()! < executor.tip.block.header.height && executor.final.isSealed)
    throw new MupibError('rate_limited', 'a charter is being written')
  throw new MupibError('bad_charter', `the charter is not valid: ${fault}`)
}

/** Gives up charters whose deadline has passed or whose rival has won. Returns whether there were any. */
export function giveUpCharters({ executor, mempool, push, now }: Ports): boolean {
  const invalid = mempool.charters().filter(signed => executor.final.charterFault(signed, now()))
  for (const { digest } of invalid) mempool.giveUpOne(digest)
  if (invalid.length > 0) push({ type: 'dropped', records: invalid.map(({ digest }) => digest) })
  return invalid.length > 0
}
