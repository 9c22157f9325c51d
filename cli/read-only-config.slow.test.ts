// What a party keeps beside its store because it cannot write beside its config. The containers' test has real mounts.
import * as fs from 'node:fs'
import { expect, it, onTestFinished, vi } from 'vitest'
import * as files from '../node/platform/runtime/files.ts'
import { openWalletHome } from '../node/wallet/home.ts'
import { joiningWorld } from './join/testing/world.ts'

it('a wallet that cannot replace its certificate keeps the renewed one, and takes no other from there', async () => {
  const { join, transfer, round, attempt, file } = await joiningWorld()
  const [ann, bob] = [await join('user', 'ann'), await join('user', 'bob')]
  await transfer({ amount: 50, text: ann.reference }, { amount: 50, text: bob.reference })
  await round('--days', '10')
  for (const name of ['ann', 'bob']) await join('user', name)
  const endOf = (name: string): number => openWalletHome(file(name)).certificate.facts.notAfter
  const [annsEnd, bobsEnd] = [endOf('ann'), endOf('bob')]
  await round()

  const { writeAtomic } = files
  const writing = vi.spyOn(files, 'writeAtomic').mockImplementation((path, ...rest) => {
    if (path.endsWith('/certificate.pem')) throw new Error('EROFS')
    writeAtomic(path, ...rest)
  })
  onTestFinished(() => writing.mockRestore())
  expect(await attempt(file('ann'), 'user', 'withdraw', '--count', '1')).toMatchObject({ balance: { tokens: 1 } })
  expect(endOf('ann')).toBeGreaterThan(annsEnd)
  fs.copyFileSync(file('ann/renewed-certificate.pem'), file('bob/renewed-certificate.pem'))
  expect(endOf('bob')).toBe(bobsEnd)
})
