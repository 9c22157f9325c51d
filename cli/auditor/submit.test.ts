import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { writeRunFile } from '../../node/platform/runtime/run-file.ts'
import { PartyWorld } from '../../node/testing/parties/party-world.ts'
import { run } from '../testing/in-process.ts'

test('`auditor submit` shows the verdicts, and says at which payment it has stopped', async () => {
  const world = await PartyWorld.start()
  onTestFinished(() => world.close())
  const { dir } = world.net
  await world.auditor(10)
  await world.till('kiosk')
  const wallet = await world.wallet('alice', 5)
  await wallet.withdraw(2)
  await wallet.pay({ vendor: 'kiosk', item: 'newspaper', price: 2n })
  const running = { pid: process.pid, startedAt: new Date().toISOString(), peerId: 'x', multiaddrs: [] }
  writeRunFile(join(dir, 'auditor/run.json'), { ...running, http: world.urlOf('auditor') })
  const auditor = (...args) => run('auditor', ...args, '--dir', dir, '--quiet')
  const [{ payment: digest }] = JSON.parse((await auditor('payments', '--user', 'alice')).output)
  const good = JSON.parse((await auditor('payload', digest)).output)
  const file = join(dir, 'payments.json')
  const submit = (payments, ...args) => {
    writeFileSync(file, JSON.stringify({ payments }))
    return auditor('submit', file, ...args)
  }

  expect(JSON.parse((await submit([good])).output)).toMatchObject([
    { digest, answer: 'approved', verdict: 'valid', verdicts: ['11', '11'], tokenBlock: 1 },
  ])
  expect((await submit([good], '--no-json')).output).toMatch(/approved +2 × 11 \(valid\) +1\n/)

  const refusalOf = async change => JSON.parse((await submit([good, { ...good, ...change }])).errors).error.message
  expect(await refusalOf({ information: { ...good.information, price: 2 } })).toMatch(
    /payments\.json: payments\[1\]: information: price must be .*; no other payment was presented$/,
  )
  expect(await refusalOf({ vendorCertificate: good.certificate })).toMatch(
    /payments\.json: payments\[1\]: .*; the 1 before it went to the auditor$/,
  )
  expect(await refusalOf({ transfer: {} })).toContain('transfer.content is missing;')
})
