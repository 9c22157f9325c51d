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
