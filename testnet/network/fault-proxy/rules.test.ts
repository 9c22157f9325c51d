// What people read of broken links.
import { expect, test } from 'vitest'
import { bridge, cut, delay, isolate, partition, topology } from '../../experiments/runner/faults/links.ts'
import { directionsOf, linksText, partitionRules, ruleAll } from './rules.ts'

const validators = ['v1', 'v2', 'v3']

test('broken links are told by what is broken, each pair once', () => {
  const cuts = partitionRules(validators, [['v1', 'v2']])
  expect(linksText(cuts)).toEqual(['v1 v2 – v3: cut'])
  const slow = ruleAll(directionsOf(validators), { delayMs: 100, jitterMs: 20 })
  expect(linksText(slow)).toEqual(['all links among v1 v2 v3: 100 ms longer, ± 20 ms'])
  const lossy = [{ from: 'v1', to: 'v2', rules: { lossRate: 0.1, bytesPerSecond: 5_000 } }]
  expect(linksText(lossy)).toEqual(['v1 → v2: 10 % of the packets lost, at most 5 kB/s'])
  expect(linksText([])).toEqual([])
})

test('a partition reads as its sides, however many it has', () => {
  const four = [...validators, 'v4']
  expect(linksText(partitionRules(four, [['v1', 'v2']]))).toEqual(['v1 v2 – v3 v4, v3 – v4: cut'])
  const crossed = partitionRules(four, [
    ['v1', 'v3'],
    ['v2', 'v4'],
  ])
  expect(linksText(crossed)).toEqual(['v1 v3 – v2 v4: cut'])
})

test.for([
  ['delay', { links: { between: ['v3', 'v4'] }, by: 20, jitter: 0 }, 'v3 – v4: 20 ms longer'],
  ['delay', { links: { of: ['v3', 'v4'] }, by: 20, jitter: 0 }, 'v1 v2 – v3 v4, v3 – v4: 20 ms longer'],
  ['topology', { graph: 'ring' }, 'v1 – v3, v2 – v4: cut'],
  ['isolate', { nodes: ['v4'] }, 'v1 v2 v3 – v4: cut'],
  ['partition', { groups: [['v1', 'v2', 'v3']] }, 'v1 v2 v3 – v4: cut'],
  ['bridge', { via: ['v2'], sides: [['v1'], ['v3', 'v4']] }, 'v1 – v3 v4: cut'],
  ['cut', { from: ['v1'], to: ['v2'] }, 'v1 → v2: cut'],
])("an experiment's %s names the links that it breaks, in the same words", async ([action, given, text]) => {
  const supervisor = { validators: [...validators, 'v4'], resolve: async names => names, faults: { add() {} } }
  const faults = { bridge, cut, delay, isolate, partition, topology }
  expect(await faults[action]({ supervisor }, given)).toMatchObject({ text })
})
