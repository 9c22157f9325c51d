import * as path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { writeRunFile } from '../shared/run-file.ts'
import { PartyWorld } from '../testing/party-world.ts'
import { mupib } from '../testing/programs.ts'

it('flush and status say what the bank has not paid, and why', async () => {
  const world = await PartyWorld.start()
  onTestFinished(() => world.close())
  const { dir } = (await world.auditor(10)).home
  const running = { pid: process.pid, startedAt: '', peerId: '', multiaddrs: [], http: world.urlOf('auditor') }
  writeRunFile(path.join(dir, 'run.json'), running)
  await world.till('kiosk')
  const wallet = await world.wallet('alice', 5)
  await wallet.withdraw(5)
  await wallet.pay({ vendor: 'kiosk', item: 'newspaper', price: 5n })
  for (const command of ['flush', 'status']) {
    const { output } = await mupib('auditor', command, '--no-json', '--dir', dir)
    expect(output).toMatch(/^open transfers +1 \(no_account\)\nopen redemptions +0$/m)
    expect(output).not.toContain('nothing is open')
  }
})
