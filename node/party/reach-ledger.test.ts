// What somebody who waits for the ledger hears about the validators.
import { expect, it } from 'vitest'
import { reachText } from './reach-ledger.ts'

it.for([
  [1, /^1 of 4 .*not v2, v3, v4.* it takes 2/],
  [2, /^2 of 4 .* only while 3 vote/],
  [3, /^3 of 4 .* enough, but they have not decided.*node status/],
  [4, /^4 of 4 validators answer; that is enough/],
] as const)('explains the wait if %i of 4 validators answer', ([up, text]) => {
  expect(reachText([1, 2, 3, 4].map(n => ({ name: `v${n}`, connected: n <= up, height: 1 })))).toMatch(text)
})
