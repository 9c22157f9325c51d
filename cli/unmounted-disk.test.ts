// A command does not take a disk that is not mounted for a wallet or a till that is empty.
import * as fs from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { PartyWorld, writePartyHome } from '../node/testing/parties/party-world.ts'
import { run } from './testing/in-process.ts'

async function start() {
  const world = await PartyWorld.start()
  onTestFinished(() => world.close())
  await world.scriptedAuditor()
  return { world, mupib: line => run(...line.split(' '), '--dir', world.net.dir, '--quiet') }
}

it.for([
  ['a folder on the disk', 'disk/store', folder => fs.mkdirSync(join(folder, 'disk'))],
  ['the mount point', 'store', folder => fs.mkdirSync(join(folder, 'store'))],
  ['a link to the disk', 'store', folder => fs.symlinkSync('disk/store', join(folder, 'store'))],
])('creates no store that is %s', async ([, store, prepare]) => {
  const { world, mupib } = await start()
  const folders = [
    await writePartyHome(world.net, 'user', 'alice', { auditor: 'auditor', store }),
    await writePartyHome(world.net, 'vendor', 'kiosk', { store }),
  ]
  for (const folder of folders) prepare(folder)
  const files = () => folders.map(folder => fs.readdirSync(folder, { recursive: true }))
  const before = files()
  const ofWallet = ['user balance', 'user history', `user backup ${folders[0]}/b`, 'user return --all', 'channel show']
  const ofTill = ['vendor sales', 'vendor events', `vendor refund ${'ab'.repeat(32)}`]
  for (const line of [...ofWallet.map(each => `${each} --user alice`), ...ofTill.map(each => `${each} --vendor kiosk`)])
    expect((await mupib(line)).errors, line).toMatch(/store_missing.*mount its disk/)
  expect(files()).toEqual(before)
})

it('shows the balance of a new wallet, and of one on another disk once its store is created', async () => {
  const { world, mupib } = await start()
  await writePartyHome(world.net, 'user', 'alice', { auditor: 'auditor' })
  await writePartyHome(world.net, 'user', 'bob', { auditor: 'auditor', store: 'disk/store' })
  await mupib('user recover --user bob')
  for (const user of ['alice', 'bob'])
    expect(JSON.parse((await mupib(`user balance --user ${user}`)).output)).toMatchObject({ amount: '0' })
})
