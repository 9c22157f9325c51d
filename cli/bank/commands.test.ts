import { spawn } from 'node:child_process'
import { once } from 'node:events'
import * as fs from 'node:fs'
import * as path from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { expect, it, onTestFinished, vi } from 'vitest'
import { withStore } from '../../node/extensions/bank.ts'
import { createTestNetwork } from '../../node/testing/client.ts'
import { decideBlock, identify, openAccount } from '../../node/testing/parties/bank.ts'
import { foundBank } from '../../node/testing/parties/bank-world.ts'
import { payWith, userKey, writeHome } from '../../node/testing/parties/homes.ts'
import { bytesOfHex, toHex } from '../../proto/bytes.ts'
import { certificateToPem } from '../../proto/certificates.ts'
import { groupFromJson } from '../../proto/payment/payment.ts'
import { keyOf } from '../../proto/testing/fixtures.ts'
import { run as runHere } from '../testing/in-process.ts'
import { certificateOf } from './arguments.ts'
import { writeLastStatement } from './last-statement.ts'
import * as lazy from './lazy.ts'

const program = fileURLToPath(new URL('../mupib.js', import.meta.url))

it('an operator opens accounts, takes deposits, issues, redeems and reads the books, with and without the service', async () => {
  const net = await createTestNetwork()
  writeHome(net, 'bank')
  const write = async (folder: string, role: 'user' | 'vendor' | 'auditor', key = userKey(folder)) => {
    const { certificate } = await identify(net, role, path.basename(folder), key)
    fs.mkdirSync(path.join(net.dir, folder), { recursive: true })
    fs.writeFileSync(path.join(net.dir, folder, 'certificate.pem'), certificateToPem(certificate))
    return key
  }
  const alice = await write('users/alice', 'user')
  await write('users/twin', 'user')
  await write('vendors/twin', 'vendor')
  await write('auditor', 'auditor', keyOf('auditor'))
  const run = async <T>(...args: string[]): Promise<T> => {
    const { output, errors, exitCode } = await runHere('bank', ...args, '--dir', net.dir, '--quiet')
    expect([exitCode, exitCode === 0 ? '' : errors]).toEqual([0, ''])
    return (args.includes('--csv') ? output : JSON.parse(output)) as T
  }
  const child = spawn(process.execPath, [program, 'bank', 'serve', '--dir', net.dir], {
    stdio: ['ignore', 'ignore', 'pipe'],
  })
  try {
    for await (const line of createInterface({ input: child.stderr })) if (line.includes('answers at')) break
    expect(await run('open', 'alice')).toMatchObject({ name: 'alice', role: 'user', balance: '0' })
    expect(certificateOf(net.dir, 'vendors/twin')).toMatchObject({ name: 'twin', role: 'vendor' })
    for (const wrong of ['twin', 'nobody', '../users/alice'])
      expect(() => certificateOf(net.dir, wrong)).toThrow(expect.objectContaining({ code: 'bad_input' }))
    expect(await run('open', path.join(net.dir, 'auditor', 'certificate.pem'))).toMatchObject({ role: 'auditor' })
    expect((await runHere('bank', 'deposit', 'alice', '1.50', '--dir', net.dir)).errors).toContain('not an amount')
    expect(await run('deposit', 'alice', '50', '--reference', 'cash')).toMatchObject({ balance: '50' })
    const issued = await run<{ tokens: { group: unknown; index: number; signature: string }[] }>(
      'issue',
      'alice',
      '--count',
      '4',
      '--publish',
    )
    const tokens = issued.tokens.map(({ group, index, signature }) => ({
      group: groupFromJson(group, 'tokens'),
      index,
      signature: bytesOfHex(signature),
    }))
    const answer = toHex(decideBlock(net.ledger, alice, [payWith(net.ledger.network, alice, tokens)]))
    const file = path.join(net.dir, 'answers.json')
    fs.writeFileSync(file, JSON.stringify({ answers: [answer] }))
    expect(await run('redeem', file)).toMatchObject({ results: [{ tokens: 4, state: 'redeemed' }], balance: '4' })
    for (const twin of ['users/twin', 'vendors/twin']) await run('open', twin)
    for (const twin of ['users/twin', 'vendors/twin']) fs.rmSync(path.join(net.dir, twin), { recursive: true })
    for (const [why, ...args] of [
      ['is the name of 2 parties', 'statement', 'twin'],
      ['no account has the name', 'statement', 'nobody'],
      ['no account has the name', 'statement', 'No Name'],
      ['is no number of a publication', 'proof', '0'],
      ['holds no answers of the ledger', 'redeem', path.join(net.dir, 'auditor', 'certificate.pem')],
      ['cannot read', 'redeem', net.dir],
    ])
      expect((await runHere('bank', ...args, '--dir', net.dir)).errors).toContain(why)
    // by name, the bank finds the account that is in use, wherever the wallet is
    const former = await write('users/bob', 'user')
    await run('open', 'bob')
    const { certificate } = await identify(net, 'user', 'bob', userKey('new'), [toHex(former.publicKey)])
    fs.writeFileSync(path.join(net.dir, 'new.pem'), certificateToPem(certificate))
    await run('deposit', 'bob', '1', '--reference', 'repeated later')
    const early = await runHere('bank', 'deposit', path.join(net.dir, 'new.pem'), '1', '--dir', net.dir)
    expect(early.errors).toMatch(/no_account.*new\.pem has no account.*bank open --dir \S+ \S*new\.pem/)
    const { key } = await run<{ key: string }>('open', path.join(net.dir, 'new.pem'))
    await run('deposit', 'bob', '1', '--reference', 'repeated later')
    expect(await run('deposit', 'bob', '7')).toMatchObject({ key, balance: '8' })
    expect(await run('debit', 'bob', '5')).toMatchObject({ key, balance: '3' })
    expect((await runHere('bank', 'issue', 'bob', '--count', '1', '--dir', net.dir)).errors).toContain(
      'certificate_dead',
    )
    fs.rmSync(path.join(net.dir, 'users', 'bob'), { recursive: true })
    expect(await run('statement', 'bob')).toEqual(await run('statement', key))
    expect(await run('statement', 'alice', '--after', '1')).toMatchObject({ rows: [{ entry: 2 }] })
    child.kill('SIGTERM')
    expect(await once(child, 'exit')).toEqual([0, null])
    // no service is running, so the command opens the store itself
    expect(await run('statement', 'alice', '--csv')).toMatch(
      /^entry,.*\r\n1,.*,deposit,cash,50,50\r\n2,.*,issue,.*,-4,46\r\n$/,
    )
    expect(await run('books')).toMatchObject({
      own: { cash: '-53', tokens: '0', expired: '0' },
      check: { sum: '0', holds: true },
    })
    const { output } = await runHere('bank', 'accounts', '--dir', net.dir, '--quiet', '--no-json')
    expect(output.split('\n').map(line => line.split(/ {2,}/).slice(0, 3))).toEqual(
      expect.arrayContaining([
        ['name', 'role', 'balance'],
        ['auditor', 'auditor', '4'],
      ]),
    )
  } finally {
    child.kill('SIGKILL')
    await net.close()
  }
}, 120_000)

it('bank books names what does not hold, and exits with 1', async () => {
  const check = { sum: '3', holds: false, faults: ['one fault', 'another'] }
  const stolen = { publications: [6], amount: '40' }
  const doubtedChannels = [
    { client: 'alice', clientKey: 'barred', vendor: 'shop', channels: 2, open: '0', claimed: '12' },
  ]
  const books = async () => ({
    entries: 1,
    accounts: {},
    own: {},
    openOrders: { count: 1, amount: '4' },
    stolen,
    doubtedChannels,
    check,
    outstandingTokens: [],
  })
  const bank = vi.spyOn(lazy, 'withBooks').mockImplementation((_, __, work) => work({ books } as never))
  onTestFinished(() => bank.mockRestore())
  expect(await runHere('bank', 'books', '--no-json')).toMatchObject({
    exitCode: 1,
    output: expect.stringMatching(
      /not issued yet +4$.*^issued by thieves +40, from publication 6 on.*^check +one fault; another$.*^alice +barred +shop +2 +0 +12$/ms,
    ),
  })
})

it('reads the books without validators, and books cash unless a recovery has not finished', async () => {
  const { net, bank } = await foundBank()
  onTestFinished(() => net.close())
  const offline = async (...args: string[]): Promise<unknown> => {
    const { output, errors } = await runHere('bank', ...args, '--offline', '--dir', net.dir, '--quiet')
    return output ? JSON.parse(output) : JSON.parse(errors).error.code
  }
  await openAccount(bank, net, 'user', 'alice', 10)
  const whileOpen = await offline('accounts')
  await bank.close()
  await net.validators[0]!.stop()
  expect(whileOpen).toBe('store_locked')
  expect(await offline('debit', 'alice', '7')).toBe('refused')
  expect(await offline('deposit', 'alice', '7')).toMatchObject({ balance: '17' })
  expect(await offline('accounts')).toMatchObject([{ name: 'alice', balance: '17' }])
  expect(await offline('statement', 'alice')).toMatchObject({ rows: [{ amount: '10' }, { amount: '7' }] })
  expect(await offline('books')).toMatchObject({ own: { cash: '-17' }, check: { holds: true } })
  expect(await offline('deposit', 'alice', '1')).toMatchObject({ balance: '18' })
  await withStore(bank.home, context => context.write([context.tokens.putRecovering(true)]))
  expect(await offline('deposit', 'alice', '1')).toBe('store_behind')
  await expect(writeLastStatement(net.dir, 'auditor', net.dir)).rejects.toMatchObject({ code: 'store_behind' })
  expect(await offline('accounts')).toMatchObject([{ balance: '18' }])
})
