import * as fs from 'node:fs'
import { expect, it, onTestFinished, vi } from 'vitest'
import { openBankHome } from '../../node/bank/home.ts'
import { OwnRecords } from '../../node/bank/tokens/own-records.ts'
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
