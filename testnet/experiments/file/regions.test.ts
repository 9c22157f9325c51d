// The keys that place an experiment's parties: what they mean, and how mistakes in them are explained.
import { expect, test } from 'vitest'
import type { MupibError } from '../../../proto/errors.ts'
import { formatManifest } from './format.ts'
import { type Problem, parseManifest, problemText } from './parse.ts'
import { geographyOf, longestTravelMs, placedParties } from './regions.ts'

const parsed = (network: string) => parseManifest(`name: a\ntitle: a\nnetwork: { ${network} }`, 'a.yaml')

test('a file places some parties, brings uneven round trips, and reads the same when written again', () => {
  const manifest = parsed(
    'regions: { home: [v2, bank], moon: [user-1] }, roundTrips: { home: { moon: 2s }, moon: { home: 3s } }, bandwidth: 1Mbit',
  )
  expect(geographyOf(manifest)?.regions).toEqual({ home: ['v2', 'bank', 'v3'], moon: ['user-1', 'v1', 'v4'] })
  expect([placedParties(manifest), longestTravelMs(manifest)]).toEqual([['bank', 'user-1'], 1_500])
  expect(parseManifest(formatManifest(manifest), 'again.yaml')).toEqual(manifest)
  expect(geographyOf(parsed('delay: 5ms'))).toBeUndefined()
})

test.for([
  ['regions: [us-east-1, eu-wset-1]', /regions\[1\]: no region is called eu-wset-1.*did you mean eu-west-1/],
  ['regions: [us-east-1, us-east-1]', /regions\[1\]: us-east-1 is named twice/],
  ['regions: []', /regions: must be at least 1/],
  ['regions: {}', /regions: names no region/],
  ['regions: us-east-1', /regions: must be a list or a mapping/],
  ['regions: { us-east-1: [v5] }', /us-east-1\[0\]: this network has no v5/],
  ['regions: { us-east-1: [leader] }', /us-east-1\[0\]: must be a party/],
  ['regions: { us-east-1: [v1], eu-west-1: [v1] }', /eu-west-1\[0\]: v1 is named twice/],
  ['regions: [a, us-east-1], roundTrips: { a: { a: 5ms } }', /no round trip between us-east-1 and a is known/],
  [
    'regions: [us-east-1, eu-west-1], roundTrips: { us-east-1: { eu-west1: 5ms } }',
    /\.eu-west1: is not among.*did you mean eu-west-1/,
  ],
  [
    'regions: { us-east-1: [v1] }, roundTrips: { us-west-1: { us-east-1: 5ms } }',
    /roundTrips\.us-west-1: is not among/,
  ],
  ['regions: [a, b], roundTrips: { a: { b: 5 } }', /roundTrips\.a\.b: must be a time with its unit/],
  ['roundTrips: { a: { b: 5ms } }', /roundTrips: places nobody/],
  ['bandwidth: 100MB', /bandwidth: must be bits per second.*1Gbit see docs/],
] as const)('%s is refused', ([network, expected]) => {
  let problems: readonly Problem[] = []
  try {
    parsed(network)
  } catch (error) {
    problems = (error as MupibError).fields.problems as Problem[]
  }
  expect(problems.map(one => `${problemText('', one)} ${one.hint}`)).toEqual([expect.stringMatching(expected)])
})
