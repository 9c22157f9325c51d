import * as path from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { currencyOf } from '../../node/party/currency.ts'
import { writeRunFile } from '../../node/platform/runtime/run-file.ts'
import { admit, identify, openAccount } from '../../node/testing/parties/bank.ts'
import { PartyWorld } from '../../node/testing/parties/party-world.ts'
import { until } from '../../node/testing/waiting.ts'
import { renewCertificate } from '../../proto/issuing.ts'
import { keyOf } from '../../proto/testing/fixtures.ts'
import { run } from '../testing/in-process.ts'

it("the auditor's checks and a refund's errors show the currency, and JSON fields keep minor units", async () => {
  const world = await PartyWorld.start()
  onTestFinished(() => world.close())
  const { net, bank } = world
  const auditor = await world.auditor(10)
  const { url } = await world.till('kiosk')
  await openAccount(bank, net, 'vendor', 'kiosk')
  const wallet = await world.wallet('alice', 5)
  await wallet.withdraw(5)
  await wallet.pay({ vendor: 'kiosk', item: 'newspaper', price: 5n })
  await auditor.queues.flush()
  await auditor.outbox.settled()
  const { certificate, roots } = await identify(net, 'bank', 'bank', bank.home.key)
  const renewal = { ...certificate.facts, issuer: roots.all[0], issuerKey: keyOf('authority') }
  admit(net, await renewCertificate(certificate, { ...renewal, currency: { code: 'EUR', decimals: 2 } }), 1n)
  await until(() => currencyOf(bank.home) && currencyOf(auditor.home))
  const running = { pid: process.pid, startedAt: new Date().toISOString(), peerId: 'x', multiaddrs: [] }
  const services = { bank: world.urlOf('bank'), auditor: world.urlOf('auditor'), 'vendors/kiosk': url }
  for (const [folder, http] of Object.entries(services))
    writeRunFile(path.join(net.dir, folder, 'run.json'), { ...running, http })
  const cli = (...args) => run(...args, '--dir', net.dir, '--quiet')

  const { output } = await cli('auditor', 'books', '--reconcile', '--no-json')
  expect.soft(output).toMatch(/certified by the validators of genesis +1 +1\n/)
  expect.soft(output).toMatch(/kiosk has delivered what was settled +0\.05 EUR +0\.05 EUR\n/)
  const { money } = auditor.context
  const settlement = (await money.settlements().next()).value
  const wrong = vi.spyOn(money, 'settlements').mockImplementation(async function* () {
    yield { ...settlement, worth: 9n, due: 20_000n }
  })
  const { checks } = JSON.parse((await cli('auditor', 'books', '--reconcile')).output)
  wrong.mockRestore()
  expect.soft(checks.filter(({ holds }) => !holds)).toMatchObject([
    { expected: '2', faults: [`vendor ${settlement.vendor} is paid 0.04 EUR, due is 0.02 EUR`] },
    { expected: '9', faults: [`payment ${settlement.payload}: 0.09 EUR here, 0.05 EUR there`] },
  ])

  const refund = (...args) => cli('vendor', 'refund', settlement.payload, '--vendor', 'kiosk', ...args)
  const errorOf = async (...args) => JSON.parse((await refund(...args)).errors).error
  expect
    .soft(await errorOf())
    .toMatchObject({ message: '0.05 EUR are needed and the account holds 0.04 EUR', needed: '5' })
  expect.soft((await errorOf('--amount', '6')).message).toBe('0.05 EUR of the price are left to refund, not 0.06 EUR')
  await refund('--amount', '1', '--reference', 'a')
  expect.soft((await errorOf('--amount', '2', '--reference', 'a')).message).toMatch(/of 0\.01 EUR$/)
})
