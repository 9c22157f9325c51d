// The network of release 7235c2e switches denominations on, as docs/operating/bank.md says. history.ts explains the amounts.
import { expect, it, onTestFinished } from 'vitest'
import { editConfig } from '../network/folders.ts'
import { pause } from '../shared/waiting.ts'
import { startStoredNetwork } from './stored-network.ts'

it('an existing network gets denominations by a charter, and its old tokens and payments stay good', async () => {
  const { network, stock, mupib, close } = await startStoredNetwork('7235c2e')
  onTestFinished(close)
  const { bank, validators } = network.files
  editConfig(bank.configFile, () => ({ denominations: true }))
  await mupib.run('testnet restart bank')
  expect(await mupib.fail('bank issue alice --count 1 --value 2')).toMatchObject({ error: { code: 'token_value' } })

  await mupib.run('key create governor --role governor --no-encrypt --out governor')
  await mupib.run('charter draft --rules 3 --add governor/member.json --out rules.json')
  await mupib.run('charter sign rules.json --key .mupib/authority/key.json')
  // A validator that has just started signs only once it has caught up.
  const unlessEarly = (error: Error) => (error.message.includes('too_early') ? undefined : Promise.reject(error))
  for (const { configFile } of validators.slice(0, 3))
    while (!(await mupib.run(`node ready rules.json --config ${configFile}`).catch(unlessEarly))) await pause(500)
  await mupib.run('charter submit rules.json')

  await mupib.run('bank deposit alice 2000')
  expect(await mupib.run('bank status')).toMatchObject({ tokenValueMax: '1048576' })
  await mupib.run('user withdraw --user alice --amount 2000')
  // The price takes the 83 tokens of the release too.
  await mupib.run('user pay --user alice --vendor vendor-1 --item coat --price 2083')
  expect(await mupib.run('user balance --user alice')).toMatchObject({ amount: '0' })

  const [tea] = stock.answers
    .find(({ command }) => command === 'vendor sales --vendor vendor-1')!
    .output.filter(({ item, price }) => item === 'tea' && price === '7')
  expect(await mupib.run(`vendor refund ${tea.payment} --vendor vendor-1`)).toMatchObject({
    amount: '7',
    buyer: 'alice',
  })
  await mupib.run('auditor flush')
  expect(await mupib.run('auditor books --reconcile')).toMatchObject({ holds: true })
  expect(await mupib.run('bank books')).toMatchObject({ refunds: { amount: '7' }, check: { holds: true } })
}, 300_000)
