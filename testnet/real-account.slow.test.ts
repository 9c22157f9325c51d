// Money in and out at a running bank, which is killed during an import, with its store in LevelDB and in PostgreSQL.
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { bankIban, camtOf, senderIban } from '../cli/bank/wires/testing/statements.ts'
import { run } from '../cli/testing/in-process.ts'
import { mupib } from '../cli/testing/programs.ts'
import { openBankHome } from '../node/bank/home.ts'
import { runningService } from '../node/party/party-home.ts'
import { eventually } from '../node/testing/waiting.ts'
import { paymentReference } from '../proto/joining/payment-reference.ts'
import { PostgresServer, postgresPrograms } from './postgres/server.ts'

it.for(['LevelDB', ...(postgresPrograms() ? ['PostgreSQL'] : [])])('in %s', { timeout: 300_000 }, async store => {
  const folder = fs.mkdtempSync(join(tmpdir(), 'real-account-'))
  const [dir, file] = [join(folder, 'net'), (name: string) => join(folder, name)]
  const postgres = store === 'PostgreSQL' ? await PostgresServer.open() : undefined
  const command = async (runner, ...args: string[]) => {
    const { output, errors } = await runner(...args, '--dir', dir, '--quiet')
    expect(errors).toBe('')
    return args.includes('--csv') || args.includes('--no-json') ? output : JSON.parse(output)
  }
  const cli = (...args: string[]) => command(run, ...args)
  onTestFinished(async () => {
    await mupib('testnet', 'down', '--dir', dir)
    postgres?.close()
    fs.rmSync(folder, { recursive: true })
  })
  const options = [
    '--validators',
    '1',
    '--vendors',
    '1',
    '--iban',
    bankIban,
    ...(postgres ? ['--postgres', postgres.url] : []),
  ]
  await command(mupib, 'testnet', 'up', '--detach', ...options)
  await cli('user', 'create', 'alice')
  const text = paymentReference(openBankHome(dir).network, (await cli('bank', 'open', 'alice')).key)
  const balance = async () => Number((await cli('bank', 'statement', 'alice', '--from', '2100-01-01')).closing)

  const entries = [...Array(5_000).fill({ amount: 1, text }), { amount: 7 }]
  fs.writeFileSync(file('1.xml'), camtOf([{ id: '1', date: '2027-01-04', opening: 0, entries }]))
  const importing = mupib('bank', 'import', file('1.xml'), '--dir', dir)
  await eventually(async () => expect(await balance()).toBeGreaterThan(0), 60_000)
  process.kill(runningService(dir, 'bank').pid, 'SIGKILL')
  await command(mupib, 'testnet', 'restart', 'bank')
  await importing
  await cli('bank', 'import', file('1.xml'))
  expect(await balance()).toBe(5_000)

  await cli('user', 'withdraw', '--count', '50', '--user', 'alice')
  await cli('user', 'pay', '--vendor', 'vendor-1', '--item', '=tea', '--price', '50', '--user', 'alice')
  await cli('auditor', 'flush')
  const [stray] = await cli('bank', 'unmatched')
  await cli('bank', 'freeze', 'alice', '--reason', 'case 17')
  await command(mupib, 'testnet', 'restart', 'bank')
  expect(await cli('bank', 'accounts', senderIban)).toMatchObject([{ name: 'alice', frozen: true }])
  expect(await cli('user', 'balance', '--user', 'alice', '--no-json')).toContain('(frozen: contact your bank)')
  await cli('bank', 'unfreeze', 'alice', '--reason', 'cleared')
  await cli('bank', 'send-back', stray.id, '--decisions', file('decisions.json'))
  await cli('bank', 'iban', 'vendor-1', senderIban, '--holder', 'Tea & Co', '--reserve', '5')
  const { payouts } = await cli('bank', 'payout', '--batch', 'a', '--out', file('a.xml'), '--yes')
  expect(payouts).toMatchObject([{ name: 'vendor-1', amount: '35' }, { amount: '7' }])
  const debits = payouts.map(({ id, amount }) => ({ amount: -amount, endToEndId: id }))
  fs.writeFileSync(file('2.xml'), camtOf([{ id: '2', date: '2027-01-05', opening: 5_007, entries: debits }]))
  await cli('bank', 'import', ...['2.xml', 'a.xml', 'decisions.json'].map(file))
  expect(await cli('bank', 'payouts', 'a')).toMatchObject([{ state: 'paid' }, { state: 'paid' }])
  expect(await cli('bank', 'books')).toMatchObject({ check: { faults: [] }, realAccount: { closingBalance: '4965' } })
  expect(await cli('bank', 'books', '--no-json')).toMatch(/closing balance of 2027-01-05 +49\.65 EUR/)

  const statement = (...flags: string[]) => cli('vendor', 'statement', '--vendor', 'vendor-1', ...flags)
  const { rows, ...sums } = await statement()
  expect(sums).toMatchObject({ opening: '0', prices: '50', fees: '10', closing: '5' })
  expect(rows).toMatchObject([{ item: '=tea', price: '50', fee: '10', amount: '40' }, { reference: payouts[0].id }])
  expect(await statement('--from', rows[1].time)).toMatchObject({ opening: '40', fees: '0', closing: '5' })
  expect(await statement('--csv')).toContain(",'=tea,50,10,40,40\r\n")
  expect(await statement('--no-json')).toMatch(/=tea +0\.50 EUR +0\.10 EUR +0\.40 EUR/)
})
