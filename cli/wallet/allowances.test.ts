// The rules by which the wallet's page pays without a click. The top-up is 100, so a site's daily budget is 50.
import { afterEach, beforeAll, beforeEach, expect, it, vi } from 'vitest'
import { genesisToJson } from '../../proto/genesis.ts'
import { testGenesis } from '../../proto/testing/fixtures.ts'

const day = 86_400_000
const now = 1_000 * day
const seller = { site: 'https://news.example', vendor: 'news' }
let rules

beforeAll(async () => {
  vi.stubGlobal('bundledSettings', { genesis: genesisToJson(await testGenesis()) })
  rules = await import('./page/allowances.ts').finally(() => vi.unstubAllGlobals())
})
beforeEach(() => void vi.useFakeTimers({ now, toFake: ['Date'] }))
afterEach(() => void vi.useRealTimers())

const paid = (price, more = {}) => ({
  kind: 'payment',
  time: now,
  vendor: { url: seller.site },
  state: 'delivered',
  payment: { details: { price } },
  ...more,
})

function sessionWith({ allowance = {}, history = [], restoredAt } = {}) {
  const records = { allowances: [{ ...seller, maxPrice: 5n, confirmedAt: now, ...allowance }] }
  const wallet = {
    tokenValue: 1n,
    state: { store: { newest: () => history } },
    restoration: restoredAt && { restoredAt },
  }
  return { wallet, store: { records, keep: async changed => Object.assign(records, changed) } }
}

it.for([
  ['allowed', 'at its highest price', {}],
  ['dearer', 'above that', { allowance: { maxPrice: 4n } }],
  ['not_allowed', 'for another vendor', { allowance: { vendor: 'other' } }],
  ['not_allowed', 'for another site', { allowance: { site: 'https://other.example' } }],
  ['allowed', 'three days after a click', { allowance: { confirmedAt: now - 3 * day } }],
  ['unconfirmed', 'later', { allowance: { confirmedAt: now - 3 * day - 1 } }],
  ['unconfirmed', 'within a day of a restore', { restoredAt: now - day + 1 }],
  ['allowed', 'a day after it', { restoredAt: now - day }],
  ['unconfirmed', 'without a click since', { restoredAt: now - day, allowance: { confirmedAt: now - day } }],
  ['allowed', 'up to the daily budget', { history: [paid(40n), paid(5n)] }],
  [
    'over_budget',
    'beyond it',
    { history: [{ kind: 'order' }, paid(40n, { state: 'open' }), paid(6n, { time: now - day })] },
  ],
  [
    'allowed',
    'whatever was declined, went to others, or is older than a day',
    {
      history: [
        paid(50n, { state: 'declined' }),
        paid(50n, { vendor: { url: 'other' } }),
        paid(50n, { time: now - day - 1 }),
      ],
    },
  ],
])('a payment is %s %s', async ([verdict, , given]) => {
  expect(await rules.verdictOn(sessionWith(given), seller, 5n)).toBe(verdict)
})

it('offers an allowance only for a price of up to half the daily budget', () => {
  expect([25n, 26n].map(price => rules.isSmall(sessionWith().wallet, price))).toEqual([true, false])
})

it("changes and ends one seller's allowance, and keeps the others", async () => {
  const { store } = sessionWith()
  const other = { ...seller, vendor: 'other' }
  await rules.setAllowance(store, other, 2n)
  await rules.setAllowance(store, seller, 9n)
  expect(store.records.allowances).toMatchObject([{ ...seller, maxPrice: 9n }, other])
  await rules.setAllowance(store, seller)
  expect(store.records.allowances).toEqual([{ ...other, maxPrice: 2n, confirmedAt: now }])
})
