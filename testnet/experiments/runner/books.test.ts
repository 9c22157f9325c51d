import { expect, it } from 'vitest'
import { type BooksSeen, countMoney } from './books.ts'
import type { StoredChain } from './stores.ts'

// Only this check notices a redemption that both bank and auditor have forgotten: the sum of all tokens is the same,
// and their books agree.
it.for([
  [0, false],
  [1, true],
  [3, false],
] as const)(
  'with one token consumed for an auditor and one for a probe, may %i be redeemed? %s',
  ([redeemed, holds]) => {
    const row = {
      bank: 'bank',
      publication: 1,
      expiry: '',
      issued: 3,
      redeemed,
      returned: 0,
      expired: 0,
      isUnpaid: false,
    }
    const insurance = [{ type: 'insurance', auditor: 'auditor', loss: '0', withheld: '0', deficit: '0' }] as const
    const books: BooksSeen = {
      height: 1,
      removedBanks: [],
      issued: [row],
      filled: new Set(),
      abandoned: [],
      givenUp: [],
      buyers: [],
      accounts: [],
      insurance,
    }
    const blocks = ['auditor', 'probe-1'].map((signer, index) => ({ signer, height: 1, consumed: [`bank-1-${index}`] }))
    const consumed = new Set(blocks.flatMap(block => block.consumed))
    const records = [{ kind: 'publication', expiry: 1 }, ...blocks] as unknown as StoredChain['records']
    const counted = countMoney(books, { records, consumed, returned: new Set(), late: new Set() }, [], new Set())
    expect(counted.books.every(({ left, right }) => left === right)).toBe(holds)
  },
)
