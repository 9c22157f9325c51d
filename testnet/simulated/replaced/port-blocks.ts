// testnet/network/port-blocks.ts of the simulated build. Every port is 0, so the machine chooses it; it never reuses a
// port.
import type * as real from '../../network/port-blocks.ts'

export const reservePorts: typeof real.reservePorts = async (_owner, count) => Array(count).fill(0)

export const reserveAgain: typeof real.reserveAgain = async () => true

export const releasePorts: typeof real.releasePorts = () => {}
