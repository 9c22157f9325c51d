// testnet/network/port-blocks.ts of the simulated build: a simulated machine never hands out a port twice, so it may choose.
import type * as real from '../../network/port-blocks.ts'

export const reservePorts: typeof real.reservePorts = async (_owner, count) => Array(count).fill(0)

export const reserveAgain: typeof real.reserveAgain = async () => true

export const releasePorts: typeof real.releasePorts = () => {}
