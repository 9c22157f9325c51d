// Says what a validator may forget. From rules 2 on, no verdict reads the hashes or uses of an expired publication
// (V9), so a store may drop those rows and keep only their hashes in the state tree. Its root stays that of an archive.
//
// Limit: From rules 2 on, the ledger no longer looks at the hashes of an expired publication. So if an altered or
// stolen token has the value and the dates of such a publication, the ledger neither charges the user for it nor
// refuses its block.
//
// If every node has pruned, nobody can prove the pruned payments anew, and a bank or an auditor can recover only
// from a backup that is newer than what was pruned. Saved proofs stay valid.
import { MupibError } from '../../proto/errors.ts'
import { isoTime } from '../../proto/time.ts'
import { getRow, ledgerRow, type PublicationRow } from './rows.ts'
import type { StateReader } from './state.ts'

/** How far a store is pruned. Both times are in milliseconds. */
export interface Horizon {
  /** Token blocks and returns up to this block time are dropped, unless they consumed a token that is kept. */
  readonly time: number
  /** Tokens that had expired by this time are dropped. It leaves out all outages, since they extend a token's life (E7). */
  readonly runningTime: number
}

/** Returns the horizon that lies `keepMs` before the block with this state and time. */
export function horizonAt(state: StateReader, blockTime: number, keepMs: number): Horizon {
  const time = Math.max(0, blockTime - keepMs)
  return { time, runningTime: Math.max(0, time - getRow(state, ledgerRow)!.outageMs) }
}

/** Returns the horizon of a store that was pruned to both. */
export function laterHorizon(a: Horizon | undefined, b: Horizon | undefined): Horizon | undefined {
  return a && b ? { time: Math.max(a.time, b.time), runningTime: Math.max(a.runningTime, b.runningTime) } : (a ?? b)
}

/** Returns whether a store with this horizon has dropped the tokens of a publication. An archive has no horizon. */
export function isPruned({ expiry, outageMs }: PublicationRow, horizon: Horizon | undefined): boolean {
  return horizon !== undefined && horizon.runningTime + outageMs > expiry
}

/** Shows a horizon as statuses and reports do: null for an archive. */
export const prunedUntil = (horizon: Horizon | undefined): string | null => (horizon ? isoTime(horizon.time) : null)

/** Creates the error for whoever asks about something that a store has dropped. */
export function prunedError(what: string, horizon: Horizon, fields: Record<string, unknown> = {}): MupibError {
  return new MupibError('pruned', `this validator has pruned ${what}`, {
    hint: 'ask an archive, which is a node that never prunes',
    prunedUntil: prunedUntil(horizon),
    ...fields,
  })
}
