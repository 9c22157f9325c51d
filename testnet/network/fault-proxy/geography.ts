// Where the parties of a network are, and how fast validators can send. The fault proxy applies this beneath the rules of
// links, so faults add to it, and healing leaves it in place.
import { MupibError } from '../../../proto/errors.ts'
import { shippedRegions, shippedRoundTripMs } from './round-trips.ts'

/** The names of the parties in each region. */
export type Regions = Readonly<Record<string, readonly string[]>>

export interface Geography {
  readonly regions: Regions
  /** Milliseconds, as `roundTrips[from][to]`. They take precedence over those that ship. */
  readonly roundTrips?: Readonly<Record<string, Readonly<Record<string, number>>>> | undefined
  /** What each validator can send to all others together, such as `100Mbit`. */
  readonly bandwidth?: string | undefined
}

/** Bits per second, above zero. */
export const bandwidthPattern = /^(?=.*[1-9])(\d+(?:\.\d+)?)(k|M|G)bit$/
export const bandwidthForm = 'bits per second with their unit, such as 500kbit, 100Mbit or 1Gbit'

export function bytesPerSecondOf(bandwidth: string): number {
  const [, count, prefix] = bandwidthPattern.exec(bandwidth)!
  return (Number(count) * 1_000 ** ('kMG'.indexOf(prefix!) + 1)) / 8
}

/**
 * Gives a region to every validator that has none: the first of those with the fewest validators. Empty regions are
 * thus filled in turn.
 */
export function dealOut(given: Regions | readonly string[], validators: readonly string[]): Regions {
  const entries = Array.isArray(given) ? given.map(region => [region, []]) : Object.entries(given)
  const regions = (entries as [string, string[]][]).map(([region, names]) => ({ region, names: [...names] }))
  for (const validator of validators) {
    if (regions.some(({ names }) => names.includes(validator))) continue
    const counts = regions.map(({ names }) => names.filter(name => validators.includes(name)).length)
    regions[counts.indexOf(Math.min(...counts))]?.names.push(validator)
  }
  return Object.fromEntries(regions.map(({ region, names }) => [region, names]))
}

/** Returns the geography after validators have come or gone. Those that stay keep their regions. */
export function withNodes(geography: Geography, validators: readonly string[]): Geography {
  const kept = Object.entries(geography.regions).map(([region, names]) => [
    region,
    names.filter(name => validators.includes(name)),
  ])
  return { ...geography, regions: dealOut(Object.fromEntries(kept), validators) }
}

export const regionOf = (geography: Geography | undefined, name: string): string | undefined =>
  Object.entries(geography?.regions ?? {}).find(([, names]) => names.includes(name))?.[0]

/** A round trip that is given for one direction only holds for both. Within a region that does not ship it is 0. */
export function roundTripMs({ roundTrips = {} }: Geography, from: string, to: string): number | undefined {
  const own = (one: string, other: string): number | undefined =>
    Object.hasOwn(roundTrips, one) && Object.hasOwn(roundTrips[one]!, other) ? roundTrips[one]![other] : undefined
  return own(from, to) ?? own(to, from) ?? shippedRoundTripMs(from, to) ?? (from === to ? 0 : undefined)
}

/** Returns how long bytes travel from one party to another: half a round trip, or 0 if either has no region. */
export function travelMs(geography: Geography | undefined, from: string, to: string): number {
  const [here, there] = [regionOf(geography, from), regionOf(geography, to)]
  return geography && here && there ? roundTripMs(geography, here, there)! / 2 : 0
}

/** Returns a line for each region with its parties, and one for the bandwidth. */
export const geographyLines = ({ regions, bandwidth }: Geography): string[] => [
  ...Object.entries(regions).map(([region, names]) => `${region}: ${names.join(' ') || 'nobody'}`),
  ...(bandwidth === undefined ? [] : [`each validator sends at most ${bandwidth}/s`]),
]

/** Reads a list of regions that ship, such as `us-east-1,eu-west-1`. Throws `usage`. */
export function parseRegions(text: string): string[] {
  const regions = text.split(',').map(region => region.trim())
  const hint = `choose from ${shippedRegions.join(', ')}`
  for (const [at, region] of regions.entries()) {
    if (!shippedRegions.includes(region)) throw new MupibError('usage', `no region is called "${region}"`, { hint })
    if (regions.indexOf(region) < at) throw new MupibError('usage', `${region} is named twice`, { hint })
  }
  return regions
}

/** Throws `usage` unless the text is a bandwidth. */
export function parseBandwidth(text: string): string {
  if (bandwidthPattern.test(text)) return text
  throw new MupibError('usage', `"${text}" is no bandwidth`, { hint: `write ${bandwidthForm}` })
}

/** Returns whether a value that was read from a file is a geography with a round trip for every pair of regions. */
export function isGeography(value: unknown): value is Geography {
  const { regions, roundTrips = {}, bandwidth } = Object(value) as Geography
  if (!regions || !roundTrips || !Object.values(regions).every(Array.isArray)) return false
  if (!Object.values(roundTrips).every(Boolean)) return false
  const names = Object.keys(regions)
  const isKnown = (from: string, to: string): boolean => Number.isFinite(roundTripMs(value as Geography, from, to))
  return (
    names.every(from => names.every(to => isKnown(from, to))) &&
    (bandwidth === undefined || bandwidthPattern.test(bandwidth))
  )
}
