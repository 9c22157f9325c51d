// Who leads decides whom `testnet kill leader` kills.
import { expect, it } from 'vitest'
import { leaderIn } from './status.ts'

it.each([
  [[9, 9, 9, 1e15], 'v2'],
  [[undefined, undefined, 10, undefined], 'v3'],
  [[undefined, 'v1', -1, {}], undefined],
])('with the views %j, %s leads, whomever a validator names', (views, leader) => {
  expect(leaderIn(views.map((view, at) => ({ name: `v${at + 1}`, state: 'voting', view, leader: 'bank' })))).toBe(
    leader,
  )
})

it('goes by the validators that most nodes name, in their order, and leaves standbys out', () => {
  const told = { state: 'voting', view: 2 ** 40 + 1, epoch: 1, validators: ['v3', 'v1'], standbys: ['v2'] }
  const liar = { ...told, name: 'v2', view: 2 ** 40 + 2, validators: ['v2'] }
  expect(leaderIn([liar, { ...told, name: 'v1' }, { ...told, name: 'v3' }])).toBe('v1')
})
