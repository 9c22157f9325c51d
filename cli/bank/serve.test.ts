import * as fs from 'node:fs'
import { expect, it, onTestFinished, vi } from 'vitest'
import { Bank } from '../../node/bank/bank.ts'
import { openBankHome } from '../../node/bank/home.ts'
import { OwnRecords } from '../../node/bank/tokens/own-records.ts'
import { bankExtensions } from '../../node/extensions/bank.ts'
import { until } from '../../node/testing/waiting.ts'
import { run } from '../testing/in-process.ts'
import { serveBank } from './serve.ts'
import { bankWithRealAccount, payeeIban } from './wires/testing/world.ts'

it('BN3: the payout that exposes an old copy says store_behind, and writes no file', async () => {
  const { net, cli, file, write, reference, backUp } = await bankWithRealAccount()
  const online = (...args: string[]) => run('bank', ...args, '--dir', net.dir, '--quiet', '--yes')
  const payOut = (name: string) => online('payout', '--batch', name, '--out', file(name))
  await cli('iban', 'kiosk', payeeIban, '--holder', 'Kiosk')
  onTestFinished(() => void vi.restoreAllMocks())
  expect((await online('import', write([{ amount: 500, text: reference('kiosk') }]))).errors).toBe('')
  const putBack = backUp()
  expect((await payOut('monday')).errors).toBe('')
  putBack()

  // A snapshot that is resumed with its memory does not compare its store with the ledger.
  vi.spyOn(OwnRecords.prototype, 'resume').mockImplementation(async function (this: OwnRecords) {
    return { publication: this.sequence('publication').decided, return: this.sequence('return').decided }
  })
  const ended = serveBank({ dir: net.dir, progress() {} } as never, { spending: true }).catch(error => error)
  await until(() => fs.existsSync(openBankHome(net.dir).runFile))
  const { errors } = await payOut('tuesday')
  expect([JSON.parse(errors).error.code, (await ended).code]).toEqual(['store_behind', 'store_behind'])
  expect(fs.existsSync(file('tuesday'))).toBe(false)
})

it('BN11: a recovery takes the next publication number before the bank serves, so a withheld publication is void', async () => {
  const { net } = await bankWithRealAccount()
  const before = await Bank.open({ extensions: bankExtensions, home: openBankHome(net.dir), isForCommand: true })
  const { publications } = before.status()
  await before.close()
  const stop = new Error('stop here')
  const missing = vi.spyOn(Bank.prototype, 'missing').mockImplementation(async function (this: Bank) {
    stop.cause = this.status().publications
    await this.close()
    throw stop
  })
  onTestFinished(() => missing.mockRestore())
  await expect(serveBank({ dir: net.dir, progress() {} } as never, { spending: true, recover: true })).rejects.toBe(
    stop,
  )
  expect(stop.cause).toBe(publications + 1)
})
