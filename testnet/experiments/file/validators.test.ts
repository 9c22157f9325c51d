// Changes of validators that an experiment cannot make are refused with a hint.
import { expect, test } from 'vitest'
import { manifestSchema } from './manifest.ts'
import { checkManifest } from './semantics.ts'

const flawsOf = (faults: object[], network = {}) =>
  checkManifest(manifestSchema.parse({ name: 'x', title: 'x', network, faults })).map(({ message }) => message)

const change = (changeValidators: object, at = '1s') => ({ at, changeValidators })

test('other faults may name a validator that a change adds', () => {
  expect(flawsOf([change({ add: 'v5', remove: 'v1' }), { kill: { nodes: 'v5' } }])).toEqual([])
})

test.for([
  ['changes nothing', [change({})]],
  ['happens more than once', [{ ...change({ remove: 'v1' }), every: '2s' }]],
  ['v1 is no validator then', [change({ remove: 'v1' }), change({ remove: 'v1' }, '2s')]],
  ['v2 cannot be added', [change({ add: 'v2' })]],
  ['this network has no v7', [change({ add: 'v7' })]],
  ['leaves 0 validators', [change({ remove: ['v1', 'v2', 'v3', 'v4'] })]],
  ['leaves more adversaries than 3 validators bear', [change({ remove: 'v1' })], { byzantine: { v4: 'twin' } }],
  ['is no upgrade', [change({ rules: 2 })]],
  ['leaves no archive', [{ prune: { nodes: ['v1', 'v2', 'v3'], keep: '1s' } }, change({ remove: 'v4' })]],
])('%s', ([message, faults, network]) => {
  expect(flawsOf(faults, network)).toEqual([message])
})
