import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { createNetwork } from '../network/create.ts'
import { inScratch } from '../network/scratch.ts'
import { openCustomers } from './customers.ts'

test('creates many users in batches, and no more after a failure', () =>
  inScratch('customers', async folder => {
    const files = await createNetwork(join(folder, 'net'), { validators: ['v1'] })
    const down = () => Promise.reject(new Error('down'))
    const networkClient = {
      files,
      tokenValue: 1n,
      bank: down,
      auditor: down,
      banks: new Map([['bank', down]]),
      auditors: new Map(),
    }
    const plans = Array.from({ length: 40 }, (_, at) => ({ name: `u${at}`, purchases: [], isHonest: true, tokens: 1 }))
    await expect(openCustomers(networkClient, plans, 1_000)).rejects.toThrow('down')
    expect(readdirSync(files.usersFolder).length).toBeLessThan(plans.length)
  }))
