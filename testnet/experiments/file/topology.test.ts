// Tests the graphs that experiment files name, and the refusal of those that cannot be meant.
import { expect, test } from 'vitest'
import { lastingCuts } from '../runner/links/base-rules.ts'
import { parseManifest } from './parse.ts'
import { lastingGraphOf, longestLinkMs } from './topology.ts'

const parsed = (network: string, fault = '') =>
  parseManifest(`name: a\ntitle: a\nnetwork: { ${network} }\nfaults: [${fault}]`, 'a.yaml')

test.each([
  ['topology: ring', '', 'v1v2 v2v3 v3v4 v4v1'],
  ['topology: star', '', 'v1v2 v1v3 v1v4'],
  ['topology: line', '{ changeValidators: { add: v5 } }', 'v1v2 v2v3 v3v4 v4v5'],
  ['topology: ring, validators: 2', '', 'v1v2'],
  ['topology: [[v3, v1], [v2, v3]], validators: 3', '', 'v3v1 v2v3'],
])('%s %s has the links %s', (network, fault, links) => {
  expect(lastingGraphOf(parsed(network, fault))!.map(link => link.join(''))).toEqual(links.split(' '))
})

test('all other links are cut in both directions, and a message may take several hops', () => {
  const manifest = parsed('topology: ring, delay: 10ms')
  expect(lastingCuts(manifest).map(({ from, to }) => from + to)).toEqual(['v1v3', 'v2v4', 'v3v1', 'v4v2'])
  expect([longestLinkMs(manifest), longestLinkMs(parsed('delay: 10ms'))]).toEqual([30, 10])
})

test.each([
  ['topology: circle', '', /topology: "circle" is not known here/],
  ['topology: [[v1, v9]]', '', /topology\[0\]: this network has no v9/],
  ['topology: [[v1, v2], [v2, v1]]', '', /topology\[1\]: is named twice/],
  ['topology: [[v1, v2], [v3, v4]]', '', /topology: has no path from v1 to v3/],
  ['topology: [[v1, v3], [v2, v3]], validators: 2', '{ changeValidators: { add: v3 } }', /no path from v1 to v2/],
  ['', '{ topology: { graph: [[v2, v2]] } }', /graph\[0\]: links v2 with itself/],
  ['validators: 1', '{ topology: { graph: ring } }', /one validator has no links/],
])('%s %s is refused', (network, fault, message) => {
  expect(() => parsed(network, fault)).toThrow(message)
})
