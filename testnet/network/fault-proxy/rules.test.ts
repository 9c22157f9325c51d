// What people read of broken links.
import { expect, test } from 'vitest'
import { directionsOf, linksText, partitionRules, ruleAll } from './rules.ts'

const validators = ['v1', 'v2', 'v3']

test('broken links are told by what is broken, each pair once', () => {
  const cut = partitionRules(validators, [['v1', 'v2']])
  expect(linksText(validators, cut)).toEqual(['v1 v2 – v3: cut'])
  const slow = ruleAll(directionsOf(validators), { delayMs: 100, jitterMs: 20 })
  expect(linksText(validators, slow)).toEqual(['all links: 100 ms longer, ± 20 ms'])
  const lossy = [{ from: 'v1', to: 'v2', rules: { lossRate: 0.1, bytesPerSecond: 5_000 } }]
  expect(linksText(validators, lossy)).toEqual(['v1 → v2: 10 % of the packets lost, at most 5 kB/s'])
  expect(linksText(validators, [])).toEqual([])
})

test('a partition reads as its sides, however many it has', () => {
  const four = [...validators, 'v4']
  expect(linksText(four, partitionRules(four, [['v1', 'v2']]))).toEqual(['v1 v2 – v3 v4, v3 – v4: cut'])
  const crossed = partitionRules(four, [
    ['v1', 'v3'],
    ['v2', 'v4'],
  ])
  expect(linksText(four, crossed)).toEqual(['v1 v3 – v2 v4: cut'])
})
