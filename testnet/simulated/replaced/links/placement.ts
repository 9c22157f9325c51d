// testnet/load/placement.ts of the simulated build.
import { AsyncLocalStorage } from 'node:async_hooks'
import * as path from 'node:path'
import { type Geography, regionOf, roundTripMs } from '../../../network/fault-proxy/geography.ts'
import type { NetworkFiles } from '../../../network/folders.ts'
import { type Incarnation, perWorld } from '../../scheduler.ts'

/** One end of a connection. All users live in the runner's process, so their connections name the user. */
export interface End {
  readonly incarnation: Incarnation | undefined
  readonly user: string | undefined
}

/** `regions` has the region of each process by its folder. */
const placed = perWorld((): { geography?: Geography; regions?: ReadonlyMap<string, string | undefined> } => ({}))

const users = new AsyncLocalStorage<string>()

export function placeParties({ dir, actors }: NetworkFiles, geography: Geography): void {
  const regions = new Map(actors.map(({ name, folder }) => [path.relative(dir, folder), regionOf(geography, name)]))
  Object.assign(placed(), { geography, regions: regions.set('runner', regionOf(geography, 'users')) })
}

export const asUser = <T>(name: string, work: () => T): T =>
  regionOf(placed().geography, name) === undefined ? work() : users.run(name, work)

/** Returns the user whose work is running, if that user has a region of its own. */
export const currentUser = (): string | undefined => users.getStore()

/**
 * Returns how long a packet travels between the regions of two ends. The fault proxy has no region, so links between
 * validators are delayed only once, by the fault proxy. Users never call validators: the runner does so for its probes and
 * its observer, which have no region.
 */
export function travelBetween(from: End, to: End): number {
  const { geography, regions } = placed()
  if (!geography) return 0
  const names = [from, to].map(({ incarnation }) => incarnation?.party.name ?? '')
  if (names.includes('runner') && names.some(name => name.startsWith('validators/'))) return 0
  const [here, there] = [from, to].map(({ user }, at) => (user ? regionOf(geography, user) : regions!.get(names[at]!)))
  return here && there ? roundTripMs(geography, here, there)! / 2 : 0
}
