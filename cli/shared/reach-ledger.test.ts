import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { createTestNetwork } from '../../node/testing/client.ts'
import { Auditor } from '../auditor/auditor.ts'
import { openAuditorHome } from '../auditor/home.ts'
import { Bank } from '../bank/bank.ts'
import { openBankHome } from '../bank/home.ts'
import { writeHome } from '../testing/homes.ts'

it.each([
  ['bank', (folder: string) => Bank.open({ home: openBankHome(folder), reachMs: 50 })],
  ['auditor', (folder: string) => Auditor.open({ home: openAuditorHome(folder), reachMs: 50 })],
] as const)('a command of the %s gives up on a ledger that is down, and frees the store', async (role, open) => {
  const net = await createTestNetwork()
  onTestFinished(() => net.close())
  const folder = writeHome(net, role)
  writeFileSync(join(net.dir, 'peers.json'), '{}')
  for (const _ of [1, 2]) await expect(open(folder)).rejects.toMatchObject({ code: 'unreachable' })
})
