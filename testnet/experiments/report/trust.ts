// The first paper's figures of a run: the users' block size W, and how long they wait for verdicts.
import { sum } from '../../../node/common/runtime/lists.ts'
import { applyBlock, initialTrust, type TrustState } from '../../../proto/trust/trust.ts'
import { eventsOf } from '../checkers/inquiry.ts'
import type { Manifest } from '../file/manifest.ts'
import type { Run } from '../history.ts'
import type { TrustFigures } from '../report.ts'

/** Returns the buyer's W at the end of each purchase. W follows from the tokens that the ledger has charged by then. */
function blockSizesOf({ load }: Manifest, run: Run): number[] {
  const terms = { w0: load.blockSize, model: load.trustModel ?? 'neutral', rounding: 'floor' } as const
  const names = new Map([...eventsOf(run, 'user')].map(({ key, user }) => [key, user]))
  const states = new Map<string | undefined, TrustState>()
  const stateOf = (user: string | undefined): TrustState => states.get(user) ?? initialTrust(terms)
  const sizes: number[] = []
  for (const event of run.history) {
    if (event.type === 'payment' && event.outcome !== 'unsent') sizes.push(stateOf(event.user).blockSize)
    if (event.type !== 'record' || !event.block) continue
    const user = names.get(event.user!)
    states.set(user, applyBlock(terms, stateOf(user), event.block.gammaAfter - event.block.gammaBefore))
  }
  return sizes
}

export function trustFiguresOf(manifest: Manifest, run: Run): TrustFigures | undefined {
  const taken = [...eventsOf(run, 'payment')].filter(one => one.outcome !== 'unsent' && one.reason !== 'blocked')
  if (taken.length === 0) return undefined
  const waits = taken.filter(({ waited }) => waited).map(({ latencyMs }) => latencyMs)
  const sizes = blockSizesOf(manifest, run)
  return {
    meanBlockSize: sum(sizes) / sizes.length,
    waitedShare: waits.length / taken.length,
    meanWaitMs: sum(waits) / taken.length,
  }
}
