import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import * as fs from 'node:fs'
import * as path from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { afterEach, expect, it, onTestFinished, vi } from 'vitest'
import { writeKeyFile } from '../../node/platform/runtime/files.ts'
import { readRunFile } from '../../node/platform/runtime/run-file.ts'
import { seedOfName } from '../../node/testing/client.ts'
import { decideBlock } from '../../node/testing/parties/bank.ts'
import { payWith } from '../../node/testing/parties/homes.ts'
import { PartyWorld, writePartyHome } from '../../node/testing/parties/party-world.ts'
import { settingsFor } from '../../node/wallet/home.ts'
import { parseCertificate } from '../../proto/certificates.ts'
import { derToPem } from '../../proto/crypto/pem.ts'
import { MupibError } from '../../proto/errors.ts'
import { createAmount } from '../../proto/money.ts'
import { Members } from '../../proto/payment/members.ts'
import { run, silentFor } from '../testing/in-process.ts'
import { mupib, type Result } from '../testing/programs.ts'

const program = fileURLToPath(new URL('../mupib.js', import.meta.url))
const processes: ChildProcess[] = []
let world: PartyWorld | undefined

afterEach(async () => {
  for (const child of processes.splice(0)) child.kill('SIGKILL')
  await world?.close()
})

type Json = Record<string, unknown>
const json = <T = Json>({ output, errors, exitCode }: Result): T => {
  expect([exitCode, exitCode === 0 ? '' : errors]).toEqual([0, ''])
  return JSON.parse(output) as T
}

/** Returns the exit code and error code of a refusal. */
const failure = ({ exitCode, errors }: Result): unknown[] => {
  const last = errors.trimEnd().split('\n').at(-1)!
  return [exitCode, (JSON.parse(last) as { error: { code: string } }).error.code]
}

/** Starts `mupib vendor serve`; resolves with its process once it answers. */
async function serveVendor(folder: string): Promise<ChildProcess> {
  const child = spawn(process.execPath, [program, 'vendor', 'serve', '--dir', folder], {
    stdio: ['ignore', 'ignore', 'pipe'],
  })
  processes.push(child)
  for await (const line of createInterface({ input: child.stderr! })) if (line.includes('answers at')) break
  return child
}

it('a user buys from a vendor at the command line, with processes that come and go', { timeout: 120_000 }, async () => {
  world = await PartyWorld.start()
  const { net } = world
  const auditor = await world.scriptedAuditor()
  const at = (...args: string[]): Promise<Result> => run(...args, '--quiet', '--dir', net.dir)

  // without the authority's key, the user has to ask for a certificate
  expect(json(await at('user', 'create', 'bob'))).toMatchObject({ certificate: null, ask: /--role user --public-key/ })
  world.address('auditor-2', 'http://127.0.0.1:1')
  expect(json(await at('user', 'create', 'carol', '--auditor', 'auditor-2'))).toMatchObject({ auditor: 'auditor-2' })
  expect((await at('user', 'create', 'carol', '--auditor', 'auditor')).errors).toContain('holds a wallet already')
  expect((await run('user', 'create', 'dave', '--dir', path.join(net.dir, 'users'))).errors).toContain('no network in')
  expect(() => settingsFor(new Members({ members: [] }), {})).toThrow('this network has no bank')
  for (const name of ['nobody', 'bank'])
    expect((await at('user', 'create', 'dave', '--auditor', name)).exitCode).not.toBe(0)
  expect(fs.readdirSync(path.join(net.dir, 'users')).sort()).toEqual(['bob', 'carol'])
  fs.mkdirSync(path.join(net.dir, 'authority'))
  writeKeyFile(path.join(net.dir, 'authority', 'key.json'), seedOfName('authority'))
  fs.writeFileSync(path.join(net.dir, 'authority', 'certificate.pem'), derToPem(net.genesis.roots[0]!.der))
  const made = json<{ folder: string; publicKey: string }>(await at('user', 'create', 'alice'))
  const pem = path.join(made.folder, 'certificate.pem')

  const account = await world.bank.openAccount(parseCertificate(fs.readFileSync(pem, 'utf8')))
  expect(account.key).toBe(made.publicKey)
  await world.bank.deposit(account.key, createAmount(20n), 'alice')
  expect(json(await at('user', 'withdraw', '--count', '12', '--user', 'alice'))).toMatchObject({ state: 'received' })

  const vendor = await writePartyHome(net, 'vendor', 'kiosk', { prices: { newspaper: '5' } })
  const serving = await serveVendor(vendor)
  world.address('kiosk', readRunFile(path.join(vendor, 'run.json'))!.http)
  const buy = (...more: string[]): Promise<Result> =>
    run('user', 'pay', '--vendor', 'kiosk', '--item', 'newspaper', '--dir', made.folder, ...more)
  const paid = json(await buy('--yes'))
  expect(paid).toMatchObject({
    state: 'delivered',
    price: '5',
    answer: 'approved',
    receipt: { content: expect.any(String) },
  })
  auditor.script = digest => {
    setImmediate(() => auditor.rule(digest, 'declined'))
    return 'pending'
  }
  const rejected = await buy('--price', '5')
  expect([rejected.exitCode, JSON.parse(rejected.output)]).toMatchObject([
    1,
    { state: 'declined', reason: 'invalid_tokens' },
  ])
  const sales = json<Json[]>(await at('vendor', 'sales', '--vendor', 'kiosk'))
  expect(sales).toMatchObject([
    { number: 2, state: 'refused', reason: 'invalid_tokens' },
    { number: 1, state: 'delivered', payment: paid.payment, user: made.publicKey },
  ])
  serving.kill('SIGTERM')
  expect(await once(serving, 'exit')).toEqual([0, null])
  expect(json(await at('vendor', 'sales', String(paid.payment), '--vendor', 'kiosk'))).toMatchObject({
    ...sales[1],
    evidence: { receipt: paid.receipt, presentation: { content: expect.any(String) } },
  })
  expect((await at('vendor', 'sales', 'ab', '--vendor', 'kiosk')).errors).toContain('named by 64 hex characters')
  expect((await at('vendor', 'sales', 'ab'.repeat(32), '--vendor', 'kiosk')).errors).toContain('was taken here')
  expect((await at('channel', 'show', 'abcd', '--user', 'alice')).errors).toContain('this wallet has no channel abcd')
  const unreachable = await buy('--price', '5', '--deadline', '1')
  expect(failure(await at('user', 'balance', '--user', 'bob'))).toEqual([2, 'bad_certificate'])
  for (const whose of [[], ['--user', 'alcie']])
    expect((await at('user', 'balance', ...whose)).errors).toContain('name one with --user: alice, bob')
  expect([unreachable.exitCode, failure(unreachable)]).toMatchObject([3, [3, 'unreachable']])

  expect(json(await at('user', 'return', '--count', '3', '--user', 'alice'))).toMatchObject({
    returns: [{ refunded: 3 }],
    balance: { tokens: 4 },
  })
  const backup = path.join(net.dir, 'alice.json')
  expect(json(await at('user', 'backup', backup, '--user', 'alice'))).toMatchObject({ tokens: 4, encrypted: false })
  const copy = path.join(net.dir, 'users', 'copy')
  expect(json(await run('user', 'restore', backup, '--dir', copy, '--network', net.dir))).toMatchObject({
    name: 'alice',
    unchecked: 4,
  })
  for (const folder of [copy, path.join(copy, 'store')]) expect(fs.statSync(folder).mode & 0o077).toBe(0)
  const recovered = await run('user', 'recover', '--dir', copy)
  expect([recovered.exitCode, JSON.parse(recovered.output)]).toMatchObject([1, { problem: { code: 'too_early' } }])
  // only one process at a time can open a wallet's store, so the others wait
  const [balance, history, offline] = await Promise.all([
    mupib('user', 'balance', '--user', 'alice', '--dir', net.dir),
    mupib('user', 'history', '--user', 'alice', '--no-json', '--dir', net.dir),
    mupib('user', 'balance', '--offline', '--dir', made.folder),
  ])
  expect(json(offline)).toMatchObject({ tokens: 4, account: null })
  expect((await at('user', 'history', '--user', 'alice')).output).toMatch(/"serials":\["bank-\d+-0",/)
  expect(json(balance)).toMatchObject({
    tokens: 4,
    account: { balance: '11' },
    totals: { received: 12, spent: 5, returned: 3 },
  })
  const cut = await mupib('user', 'history', '--user', 'alice', '--limit', '1', '--no-json', '--dir', net.dir)
  expect([cut.errors, history.errors]).toEqual([expect.stringContaining('--limit shows more'), ''])
  expect(history.output).toMatch(/ [0-9a-f]{64}\b/)
  const kinds = history.output.split('\n').map(line => line.trim().split(/ {2,}/)[2])
  expect(kinds.slice(0, 5)).toEqual(['kind', 'return', 'payment', 'payment', 'withdrawal'])
  expect(json(await run('user', 'return', '--unchecked', '--dir', copy))).toMatchObject({
    returns: [{ refunded: 4 }],
    balance: { unchecked: 0 },
  })
})

/** Starts a world in which alice has this much money, and an order of three tokens that the bank has not filled. */
async function withOpenOrder(money: number) {
  world = await PartyWorld.start()
  await world.scriptedAuditor()
  const wallet = await world.wallet('alice', money)
  vi.spyOn(world.bank, 'issueFinal').mockRejectedValueOnce(new MupibError('stopped', 'the bank stops'))
  await expect(wallet.withdraw(3)).rejects.toMatchObject({ code: 'stopped' })
  await wallet.close()
  return { bank: world.bank, wallet }
}

it('recover does not call an order open that the bank has refused', async () => {
  const { wallet } = await withOpenOrder(1)
  expect(JSON.parse((await run('user', 'recover', '--dir', wallet.home.dir)).output)).toMatchObject({
    entries: [{ state: 'refused', problem: { code: 'insufficient_funds' } }],
    balance: { open: 0 },
  })
})

it('recover names tokens that somebody else has ordered, and fetches them only when asked, as unchecked', async () => {
  world = await PartyWorld.start()
  await world.scriptedAuditor()
  const wallet = await world.wallet('alice', 5)
  await wallet.withdraw(2)
  await wallet.close()
  const user = (...args: string[]) => run('user', ...args, '--dir', wallet.home.dir)
  expect(json(await user('recover', '--unordered'))).toMatchObject({ unordered: 0, balance: { tokens: 2 } })
  await world.bank.issueFinal({ holder: wallet.home.key.publicKey, count: 3 })
  expect(await user('recover', '--no-json')).toMatchObject({
    exitCode: 1,
    output: expect.stringContaining('has not ordered: 3.'),
  })
  expect(JSON.parse((await user('recover')).output)).toMatchObject({
    unordered: 3,
    balance: { tokens: 2, unchecked: 0 },
  })
  expect(JSON.parse((await user('recover', '--unordered')).output)).toMatchObject({
    unordered: 0,
    balance: { tokens: 0, unchecked: 5 },
    problem: { code: 'too_early' },
  })
  await user('return', '--unchecked')
  expect(world.moneyOf(wallet)).toBe(5n)
})

it.for([
  ['payBy', 0, 5n],
  ['expiry', 1, 0n],
] as const)('recover gives back tokens that arrive after their %s', async ([date, exitCode, money]) => {
  world = await PartyWorld.start()
  await world.scriptedAuditor()
  const wallet = await world.wallet('alice', 5)
  vi.spyOn(world.bank, 'deliverTokens').mockImplementationOnce(() => {
    throw new MupibError('stopped', 'the bank stops')
  })
  await expect(wallet.withdraw(5)).rejects.toMatchObject({ code: 'stopped' })
  await wallet.close()
  const publication = (await world.bank.publications()).at(-1)
  vi.useFakeTimers({ toFake: ['Date'], now: publication![date] + 1, shouldAdvanceTime: true })
  onTestFinished(() => void vi.useRealTimers())
  const recover = async () => JSON.parse((await run('user', 'recover', '--dir', wallet.home.dir)).output)
  // an old copy would give back what it has spent
  const auditor = world.urlOf('auditor')
  world.address('auditor', 'http://127.0.0.1:1')
  expect(await recover()).toMatchObject({ entries: [{ state: 'received' }], problem: { code: 'unreachable' } })
  world.address('auditor', auditor)
  const recovered = await run('user', 'recover', '--dir', wallet.home.dir)
  expect([recovered.exitCode, world.moneyOf(wallet)]).toEqual([exitCode, money])
  expect(recovered.output.includes('credits unspent tokens to the account')).toBe(date === 'expiry')
})

it.for([['recover'], ['return', '--all']])('%s says that the bank has credited expired tokens', async command => {
  world = await PartyWorld.start()
  await world.scriptedAuditor()
  const wallet = await world.wallet('alice', 5)
  await wallet.withdraw(5)
  await wallet.close()
  const { expiry } = (await world.bank.publications()).at(-1)
  vi.useFakeTimers({ toFake: ['Date'], now: expiry + world.bank.home.own.redemptionMs, shouldAdvanceTime: true })
  onTestFinished(() => void vi.useRealTimers())
  await world.bank.expireDue(Date.now())
  const { entries, returns = entries, balance } = json(await run('user', ...command, '--dir', wallet.home.dir))
  const credited = { refunded: 0, credited: 5, reason: expect.stringContaining('is in the account') }
  expect([returns, balance.totals, world.moneyOf(wallet)]).toMatchObject([[credited], { returned: 5, lost: 0 }, 5n])
  expect(json(await run('user', 'history', '--dir', wallet.home.dir))[0]).toMatchObject(credited)
})

it('return --all does not end well while an order is open, and begins nothing if the bank refuses the wallet', async () => {
  const { bank, wallet } = await withOpenOrder(3)
  const returnAll = () => run('user', 'return', '--all', '--anyway', '--dir', wallet.home.dir)
  expect(await returnAll()).toMatchObject({ exitCode: 1, errors: '' })
  vi.spyOn(bank, 'account').mockImplementation(() => {
    throw new MupibError('times', 'the clock is wrong')
  })
  expect((await returnAll()).errors).toContain('nothing was begun')
})

it('pay and return say how it went, also by their exit codes', async () => {
  world = await PartyWorld.start()
  const auditor = await world.scriptedAuditor()
  const { till } = await world.till('kiosk', { prices: { tea: '1' } })
  const wallet = await world.wallet('alice', 5)
  await wallet.withdraw(5)
  const spent = wallet.state.tokensIn('free').slice(2, 3)
  await wallet.close()
  const whose = ['--dir', wallet.home.dir, '--user', 'alice']
  const user = async (...args: string[]) => {
    const { exitCode, output, errors } = await run('user', ...args, '--no-json', ...whose)
    return `${exitCode} ${output}${errors}`
  }
  const pay = () => user('pay', '--vendor', 'kiosk', '--item', 'tea', '--yes')
  expect(await pay()).toBe('0 delivered: tea for 1 from kiosk\n')
  auditor.script = () => 'declined'
  expect(await pay()).toMatch(/^1 rejected: tea .* \(invalid_tokens\); the tokens are free again/)
  till.take = () => Promise.reject(new MupibError('timeout', 'too slow'))
  expect(await pay()).toMatch(/^3 not known yet: tea .* \(too slow\)\. mupib user recover --user alice --dir \S+ asks/)
  expect(await user('recover')).toMatch(/^1 entry.*payment +open/s)
  expect(await user('return', '--all', '--count', '1')).toMatch(/^2 .*how many\?/)
  decideBlock(world.net.ledger, wallet.home.key, [payWith(wallet.home.network, wallet.home.key, spent)])
  expect(await user('return', '--count', '1')).toMatch(/^1 entry/)
  world.address('auditor', 'http://127.0.0.1:1')
  expect(await user('return', '--all')).toMatch(/^3 .*does not confirm.*--anyway/)
  expect(await user('return', '--count', '1', '--anyway')).toMatch(/^0 entry/)
  expect(await user('return', '--all', '--anyway')).toMatch(/^1 entry.*^money is left/ms)
  expect((await run('channel', 'close', ...whose)).errors).toMatch(/channel open --user alice --dir \S+ --vendor/)
  world.address('bank', 'http://127.0.0.1:1')
  for (const command of ['return', 'withdraw'])
    expect(await user(command, '--count', '1')).toMatch(/^3 .*nothing was begun/)
  expect(await user('balance', '--offline')).toMatch(/^open entries +1$/m)
  expect(failure(await run('user', 'create', '../alice', '--dir', world.net.dir))).toEqual([2, 'usage'])
  world.address('bank', await silentFor(5_000))
  expect(await user('balance')).toMatch(/^0 wallet/)
})
