// The regions of an experiment: who is where, and the checks of these keys that the schema cannot make.
import { dealOut, type Geography, roundTripMs, travelMs } from '../../network/fault-proxy/geography.ts'
import { shippedRegions } from '../../network/fault-proxy/round-trips.ts'
import { directionsOf } from '../../network/fault-proxy/rules.ts'
import type { Flaw } from './explain.ts'
import type { Manifest } from './manifest.ts'
import { meant } from './nearest.ts'
import { nodesOf } from './validators.ts'

/** Returns undefined for an experiment that has neither regions nor a bandwidth. */
export function geographyOf(manifest: Manifest): Geography | undefined {
  const { regions, roundTrips, bandwidth } = manifest.network
  if (regions === undefined && bandwidth === undefined) return undefined
  return { regions: dealOut(regions ?? [], nodesOf(manifest)), roundTrips, bandwidth }
}

/** Returns the placed parties that are no validators. Only a simulation can delay their packets. */
export const placedParties = (manifest: Manifest): string[] =>
  Object.values(geographyOf(manifest)?.regions ?? {})
    .flat()
    .filter(name => !/^v\d+$/.test(name))

/** Returns the longest time that bytes travel between the regions of two validators. */
export function longestTravelMs(manifest: Manifest): number {
  const geography = geographyOf(manifest)
  return Math.max(0, ...directionsOf(nodesOf(manifest)).map(({ from, to }) => travelMs(geography, from, to)))
}

/** Refuses regions that are unknown or named twice, and pairs of regions without a round trip. */
function roundTripsOf(regions: readonly string[], pathOf: (at: number) => Flaw['path'], geography: Geography): Flaw[] {
  const own = Object.entries(geography.roundTrips ?? {}).flatMap(([from, row]) => [from, ...Object.keys(row)])
  const known = [...new Set([...own, ...shippedRegions])]
  return regions.flatMap((region, at) => {
    const flaw = (message: string, hint: string): Flaw => ({ path: pathOf(at), message, hint })
    if (!known.includes(region))
      return flaw(`no region is called ${region}`, `${meant(region, known)} (network.roundTrips adds others)`)
    const earlier = regions.slice(0, at).filter(other => known.includes(other))
    if (earlier.includes(region)) return flaw(`${region} is named twice`, 'name each region once')
    const apart = earlier.find(other => roundTripMs(geography, region, other) === undefined)
    if (apart === undefined) return []
    const hint = `write it under network.roundTrips, such as ${region}: { ${apart}: 80ms }`
    return flaw(`no round trip between ${region} and ${apart} is known`, hint)
  })
}

/** Refuses round trips of regions that the network lacks. After a misspelling, the time that ships would hold unnoticed. */
function strayRegions({ regions, roundTrips = {} }: Geography): Flaw[] {
  const names = Object.keys(regions)
  return Object.entries(roundTrips)
    .flatMap(([from, row]) => [[from], ...Object.keys(row).map(to => [from, to])])
    .filter(keys => !names.includes(keys.at(-1)!))
    .map(keys => ({
      path: ['network', 'roundTrips', ...keys],
      isKey: true,
      message: 'is not among network.regions',
      hint: meant(keys.at(-1)!, names),
    }))
}

/** Returns the problems of `regions` and `roundTrips`. `processes` are the names that the network has. */
export function regionsIn(manifest: Manifest, processes: readonly string[]): Flaw[] {
  const { regions, roundTrips } = manifest.network
  const path = ['network', 'regions']
  if (regions === undefined) {
    const hint = 'write network.regions too, or leave this out'
    return roundTrips ? [{ path: ['network', 'roundTrips'], message: 'places nobody', hint }] : []
  }
  const geography = geographyOf(manifest)!
  if (Array.isArray(regions))
    return [...roundTripsOf(regions, at => [...path, at], geography), ...strayRegions(geography)]
  const names = Object.keys(regions)
  if (names.length === 0) return [{ path, message: 'names no region', hint: 'such as [us-east-1, eu-west-1]' }]
  const users = Array.from({ length: manifest.load.users }, (_, at) => `user-${at + 1}`)
  const known = [...processes, 'users', ...users]
  const placed = new Set<string>()
  const misplaced = Object.entries(regions).flatMap(([region, parties]) =>
    parties.flatMap((name, at): Flaw[] => {
      const flaw = (message: string, hint: string): Flaw[] => [{ path: [...path, region, at], message, hint }]
      if (!known.includes(name)) return flaw(`this network has no ${name}`, 'raise their number, or leave it out')
      if (placed.has(name)) return flaw(`${name} is named twice`, 'give each party one region')
      placed.add(name)
      return []
    }),
  )
  return [...roundTripsOf(names, at => [...path, names[at]!], geography), ...strayRegions(geography), ...misplaced]
}
