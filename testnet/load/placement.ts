// Regions of parties that are no validators. This is the version for real processes, whose connections pass no fault proxy
// and so have no delay; testnet/simulated/replaced/ has the simulated one.

import type { Geography } from '../network/fault-proxy/geography.ts'
import type { NetworkFiles } from '../network/folders.ts'

/** Delays the packets between placed parties by the time between their regions, from now on. */
export function placeParties(_network: NetworkFiles, _geography: Geography): void {}

/** Runs a user's work, so that its calls come from that user's region. */
export const asUser = <T>(_name: string, work: () => T): T => work()
