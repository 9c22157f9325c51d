// Who gets which region, and how long bytes travel between two.
import { expect, test } from 'vitest'
import {
  bytesPerSecondOf,
  dealOut,
  isGeography,
  parseBandwidth,
  parseRegions,
  travelMs,
  withNodes,
} from './geography.ts'
import { shippedRegions, shippedRoundTripMs } from './round-trips.ts'

test('validators are dealt out in turn, and keep their regions when others come and go', () => {
  const regions = dealOut(['a', 'b', 'c'], ['v1', 'v2', 'v3', 'v4'])
  expect(regions).toEqual({ a: ['v1', 'v4'], b: ['v2'], c: ['v3'] })
  expect(withNodes({ regions }, ['v1', 'v2', 'v4', 'new']).regions).toEqual({ a: ['v1', 'v4'], b: ['v2'], c: ['new'] })
  expect(dealOut({ a: ['v2'], b: ['bank'] }, ['v1', 'v2', 'v3'])).toEqual({ a: ['v2', 'v3'], b: ['bank', 'v1'] })
})

test('bytes travel for half a round trip: an own one, else the reverse of an own one, else one that ships', () => {
  const regions = { 'us-east-1': ['v1', 'v2'], 'eu-west-1': ['v3'], constructor: ['v4', 'v5'] }
  const geography = {
    regions,
    roundTrips: { constructor: { 'us-east-1': 10, 'eu-west-1': 30 }, 'eu-west-1': { constructor: 50 } },
  }
  const times = ['v1 v2', 'v1 v3', 'v4 v1', 'v1 v4', 'v4 v3', 'v3 v4', 'v4 v5', 'v1 bank'].map(pair =>
    travelMs(geography, ...(pair.split(' ') as [string, string])),
  )
  expect(times).toEqual([3, 35, 5, 5, 15, 25, 0, 0])
  expect([geography, { regions }, null, { regions: {}, bandwidth: 5 }].map(isGeography)).toEqual([
    true,
    false,
    false,
    false,
  ])
})

test('the two directions of each round trip that ships agree, so no column is out of place', () => {
  for (const from of shippedRegions)
    for (const to of shippedRegions)
      expect(Math.abs(shippedRoundTripMs(from, to)! - shippedRoundTripMs(to, from)!)).toBeLessThanOrEqual(3)
})

test('options are read, or refused', () => {
  expect(['0.8kbit', '100Mbit', '1Gbit'].map(parseBandwidth).map(bytesPerSecondOf)).toEqual([100, 12.5e6, 125e6])
  for (const text of ['0Mbit', '100', '100MB', '']) expect(() => parseBandwidth(text)).toThrow('is no bandwidth')
  expect(parseRegions('us-east-1, eu-west-1')).toEqual(['us-east-1', 'eu-west-1'])
  expect(() => parseRegions('us-east-1,mars')).toThrow('no region is called "mars"')
  expect(() => parseRegions('us-east-1,us-east-1')).toThrow('named twice')
})
