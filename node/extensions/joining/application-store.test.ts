import { expect, it } from 'vitest'
import { AccountStore } from '../../bank/accounts/account-store.ts'
import { wholeRange } from '../../platform/storage/database.ts'
import { createMemoryDatabase } from '../../platform/storage/memory-database.ts'
import { rowsOf } from '../../testing/storage/database-suite.ts'
import { ApplicationStore, unpaidMax } from './application-store.ts'

it('a flood of applications replaces the oldest unpaid ones, and no paid one', async () => {
  const database = createMemoryDatabase()
  const store = new ApplicationStore(database, new AccountStore(database), '11'.repeat(32))
  const write = operations => database.write(operations)
  const keyOf = number => number.toString(16).padStart(64, '0')
  const applied = { role: 'vendor', name: 'shop', replaces: false, signature: '', appliedAt: 0 }
  const add = (number, paidFrom) => write(store.putApplication({ ...applied, key: keyOf(number) }, paidFrom))
  await add(1, 'DE02120300000000202051')
  await add(2)
  // Sets the count of applications, in place of the flood itself.
  const counter = (await rowsOf(database, wholeRange)).find(([key]) => key[0] === 0xc2)[0]
  await write([{ type: 'put', key: counter, value: Buffer.from(unpaidMax.toString(16).padStart(16, '0'), 'hex') }])
  const kept = () => [1, 2, 3].filter(number => store.application(store.referenceOf(keyOf(number))))
  await add(3)
  expect(kept()).toEqual([1, 2, 3])
  await add(4)
  expect(kept()).toEqual([1, 3])
})
