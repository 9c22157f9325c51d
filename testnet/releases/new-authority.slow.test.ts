// The network of release 0.4.0 takes rules 4, and replaces its authority twice by the commands of
// docs/operating/membership.md#replace-the-authority.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { root } from '../../cli/built.js'
import { readCertificateFile } from '../../node/party/party-home.ts'
import { eventually } from '../../node/testing/waiting.ts'
import { startStoredNetwork } from './stored-network.ts'

const page = fs.readFileSync(path.join(root, 'docs/operating/membership.md'), 'utf8')
const runbook = page.split(/^## /m).find(section => section.startsWith('Replace the authority\n'))
const commands = [...runbook.matchAll(/^ +((?:mupib|mv) .*)$/gm)].map(([, command]) => command)

it('a network of 0.4.0 replaces its authority in good time and then with a cut-off, and pays', async () => {
  const { network, mupib, close } = await startStoredNetwork('e5f6165')
  onTestFinished(close)
  const at = (file: string): string => path.join(mupib.folder, file)
  const soon = work => eventually(work, 60_000, 1_000)

  async function sign(file: string) {
    for (const name of ['governor-1', 'governor-2'])
      await mupib.run(`charter sign ${file} --key .mupib/governors/${name}/key.json`)
    const { validators } = await mupib.run('charter show')
    // A validator that has just started signs only once it has caught up.
    for (const { name } of validators)
      await soon(() => mupib.run(`node ready ${file} --config .mupib/validators/${name}/config.json`))
  }
  const buy = async () =>
    expect(await mupib.run('user pay --user alice --vendor vendor-1 --item tea --price 1')).toMatchObject({
      state: 'delivered',
    })

  /** Types the runbook, and calls `after` with each command. */
  async function follow(options: string, after: (command: string) => Promise<unknown>) {
    for (const file of ['old-authority', 'charter.json']) fs.rmSync(at(file), { recursive: true, force: true })
    for (const command of commands) {
      const [program, ...words] = command.replace('$OPTIONS', options).split(' ')
      if (program === 'mv') fs.renameSync(at(words[0]), at(words[1]))
      else await mupib.run([...words, ...(words[0] === 'key' ? ['--no-encrypt'] : [])].join(' '))
      if (words[1] === 'draft') await sign('charter.json')
      await after(command)
    }
    expect(await mupib.run('bank applications --out applications.json')).toMatchObject({ renewals: 0 })
  }

  await mupib.run('bank deposit alice 100')
  await mupib.run('user withdraw --user alice --count 20')
  const before = await mupib.run('user balance --user alice')
  expect(await mupib.fail('charter draft --client-gb 9 --out early.json')).toMatchObject({
    error: { code: 'bad_charter' },
  })
  await mupib.run('charter draft --rules 4 --out rules.json')
  await sign('rules.json')
  await mupib.run('charter submit rules.json')

  await follow('--client-gb 9', async command => /submit|renew auditor|bank admit/.test(command) && buy())
  expect(await mupib.run('bank status')).toMatchObject({ ledgerBudget: { bytesPerDay: 9e9 } })
  await follow('--cut-off', async command => {
    if (command.includes('draft'))
      expect(await mupib.fail('charter submit charter.json')).toMatchObject({ error: { code: 'wrong_role' } })
    if (command.includes('submit')) await mupib.fail('user withdraw --user alice --count 1')
  })
  const { name } = readCertificateFile(at('.mupib/authority/certificate.pem'))
  await soon(() => expect(readCertificateFile(network.files.vendors[0].certificateFile).issuer).toContain(name))
  await soon(() => mupib.run('auditor books --reconcile'))
  await soon(buy)

  expect(readCertificateFile(at('.mupib/users/alice/certificate.pem')).issuer).toContain(name)
  expect(BigInt(before.amount) - BigInt((await mupib.run('user balance --user alice')).amount)).toBe(4n)
  await mupib.run('vendor statement --vendor vendor-1')
  await mupib.run('user create newcomer')
  await mupib.run('bank open newcomer')
  await mupib.run('auditor flush')
  expect(await mupib.run('bank books')).toMatchObject({ check: { holds: true } })
  await mupib.run('charter show --out charters.json')
  const proofs = fs.readdirSync(at('old-authority/records')).filter(file => file.endsWith('-1.proof.json'))
  expect(proofs).not.toEqual([])
  for (const file of proofs)
    expect(
      await mupib.run(`verify old-authority/records/${file} --genesis .mupib/genesis.json --charters charters.json`),
    ).toMatchObject({ holds: true })
}, 400_000)
