import { expect, it } from 'vitest'
import type { TokenGroup } from '../../proto/token.ts'
import { UnpaidStorage } from './unpaid-storage.ts'

it('counts the groups of a payment, of which each token can have its own', () => {
  const unpaid = new UnpaidStorage()
  const group = {} as TokenGroup
  const [together, apart] = [
    Array(200_000).fill({ group }),
    Array.from({ length: 200_000 }, () => ({ group: { ...group } })),
  ]
  unpaid.count('alice', together)
  unpaid.count('bob', apart)
  expect(() => unpaid.check('alice')).not.toThrow()
  expect(() => unpaid.check('bob')).toThrow(expect.objectContaining({ code: 'rate_limited' }))
})
