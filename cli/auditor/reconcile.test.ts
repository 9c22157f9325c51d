import * as fs from 'node:fs'
import * as path from 'node:path'
import { afterEach, expect, it, type MockInstance, onTestFinished, vi } from 'vitest'
import { type Audit, type AuditRows, checkOf, wholeAudit } from '../../node/auditor/reports/audit.ts'
import { statementRowsMax, wholeStatement } from '../../node/bank/api/json.ts'
import { identityOf } from '../../node/party/party-home.ts'
import { serviceNamed } from '../../node/party/services.ts'
import * as http from '../../node/platform/http/client.ts'
import { writeRunFile } from '../../node/platform/runtime/run-file.ts'
import { auditBooks, reconcileBooks } from '../../node/testing/parties/audit.ts'
import { identify, openAccount, revoke } from '../../node/testing/parties/bank.ts'
import { userKey } from '../../node/testing/parties/homes.ts'
import { PartyWorld } from '../../node/testing/parties/party-world.ts'
import { until } from '../../node/testing/waiting.ts'
import { fromHex, toHex } from '../../proto/bytes.ts'
import { sha256Hex } from '../../proto/crypto/hash.ts'
import { createAmount } from '../../proto/money.ts'
import type { Membership } from '../../proto/records.ts'
import { withBank } from '../bank/lazy.ts'
import type { Output } from '../terminal/output.ts'
import { run as runHere } from '../testing/in-process.ts'
import { statementRows } from './others-books.ts'
import { reconcile } from './reconcile.ts'

let world: PartyWorld | undefined

afterEach(() => world?.close())

it('the books of auditor, bank and vendors agree, and a difference is named', async () => {
  world = await PartyWorld.start()
  const auditor = await world.auditor(10)
  const { url } = await world.till('kiosk')
  await openAccount(world.bank, world.net, 'vendor', 'kiosk')
  const wallet = await world.wallet('alice', 6)
  await wallet.withdraw(6)
  // so that the redemption is on the second page of the auditor's statement
  const account = toHex(auditor.home.key.publicKey)
  for (let row = 0; row < statementRowsMax; row++) await world.bank.deposit(account, createAmount(1n), `row ${row}`)
  for (const price of [2n, 3n]) await wallet.pay({ vendor: 'kiosk', item: 'newspaper', price })
  expect((await auditBooks(auditor, 1)).undecided).toEqual({ count: 2, amount: '5' })
  await auditor.queues.flush()
  await auditor.outbox.settled()
  const { dir } = world.net
  const run = (folder: string, at: string): void => {
    const file = path.join(dir, folder, 'run.json')
    writeRunFile(file, { pid: process.pid, startedAt: new Date().toISOString(), peerId: 'x', multiaddrs: [], http: at })
  }
  run('bank', serviceNamed(path.join(dir, 'services.json'), 'bank', 'bank').base)
  run('vendors/kiosk', url)
  const output: Output = {
    advise: text => text,
    ...{ dir, json: true, quiet: true, yes: true },
    result: () => {},
    item: () => {},
    progress: () => {},
  }
  const { rows } = await withBank(output, operations =>
    wholeStatement(after => operations.statement({ key: account, after })),
  )
  expect(await world.bank.statement(account)).toHaveLength(statementRowsMax)
  expect(rows.filter(({ kind }) => kind !== 'deposit')).toHaveLength(3)
  const audit = await auditBooks(auditor)
  for (const rowsMax of [1, 100]) expect(await auditBooks(auditor, rowsMax)).toEqual(audit)
  const compareWith = (auditNow: () => Promise<Audit & AuditRows>) =>
    reconcile(output, async take => {
      const ours = await auditNow()
      take(ours)
      return ours
    })
  const compare = (ours: Audit & AuditRows) => compareWith(async () => ours)
  const good = await compare(audit)
  expect(good.checks.filter(({ holds }) => !holds)).toEqual([])
  expect(good).toMatchObject({
    holds: true,
    inFlight: { undecided: { count: 0, amount: '0' }, transfers: { count: 0 }, redemptions: { count: 0 }, sales: 0 },
  })
  // the same if all rows go through the temporary file
  expect(await reconcileBooks(auditor, 1, dir)).toEqual(good)
  vi.stubEnv('TMPDIR', path.join(dir, 'missing'))
  await expect(reconcileBooks(auditor, 3, dir).finally(() => vi.unstubAllEnvs())).rejects.toThrow('TMPDIR')
  // payments after the first audit are no difference
  const later = vi.fn(async () => audit).mockResolvedValueOnce({ ...audit, settlements: [], redemptions: [] })
  expect(await compareWith(later)).toMatchObject({ holds: true })
  // but an order that is new or open explains only its own amount
  for (const other of [
    { settlements: audit.settlements.map(row => ({ ...row, transfer: '0', state: 'open' as const })) },
    { redemptions: audit.redemptions.map(row => ({ ...row, amount: '9', state: 'open' as const })) },
  ]) {
    later
      .mockResolvedValue({ ...audit, ...other })
      .mockResolvedValueOnce({ ...audit, settlements: [], redemptions: [] })
    for (const _ of ['new', 'open']) expect((await compareWith(later)).holds).toBe(false)
  }
  const operator = identityOf(auditor.home)
  // an auditor that continues with a new key has the same account
  const { certificate, key } = await identify(world.net, 'auditor', 'auditor', userKey('the later auditor'))
  const admission = { kind: 'membership', action: 'admit', name: 'auditor', role: 'auditor', tokenValue: 0n } as const
  auditor.home.members.apply({ ...admission, certificate: certificate.facts } as Membership)
  Object.assign(auditor.home, { key })
  expect((await compareWith(() => auditBooks(auditor))).holds).toBe(true)
  // the auditor is on another machine, so it asks the bank over HTTP
  fs.renameSync(path.join(dir, 'bank'), path.join(dir, 'elsewhere'))
  const remote = await compare(audit)
  expect(remote).toMatchObject({ holds: true, unchecked: [] })
  expect(remote.checks).toHaveLength(good.checks.length - 1)
  expect((await compare({ ...audit, settlements: [] })).holds).toBe(false)
  for (const wrong of [{ amount: 1.5 }, { reference: 'a'.repeat(20_000) }]) {
    const row = { kind: 'redeem', time: 0, amount: 1n, balance: 0n, reference: 'a'.repeat(64), ...wrong }
    vi.spyOn(world.bank, 'statement').mockResolvedValueOnce([row] as never)
    expect((await compare(audit)).unchecked).toMatchObject([
      { reason: expect.stringMatching(/^the statement of bank/) },
    ])
  }
  const page = await world.bank.statement(account)
  const unordered = { ...page[0]!, kind: 'transfer', amount: -1n, reference: 'made up' } as const
  vi.spyOn(world.bank, 'statement').mockResolvedValueOnce([unordered])
  const { checks } = await compare({ ...audit, settlements: [] })
  expect(checks.flatMap(({ faults }) => faults)).toContain('payment made up to nobody: nothing here, 1 there')
  const repeating = vi.spyOn(world.bank, 'statement').mockResolvedValue(page)
  expect((await compare(audit)).unchecked).toMatchObject([{ reason: expect.stringContaining('entry') }])
  repeating.mockRestore()
  const services = path.join(dir, 'services.json')
  const known = fs.readFileSync(services)
  fs.writeFileSync(services, '{}')
  const alone = await compare(audit)
  expect(alone).toMatchObject({ holds: false, unchecked: [{ check: 'what bank has paid' }] })
  expect(alone.checks.every(({ holds }) => holds)).toBe(true)
  fs.writeFileSync(services, known)
  fs.renameSync(path.join(dir, 'elsewhere'), path.join(dir, 'bank'))
  const [first, ...rest] = audit.settlements
  const forgotten = await compare({ ...audit, settlements: rest })
  expect(forgotten.checks.filter(({ holds }) => !holds).map(({ check }) => check)).toEqual([
    'bank has paid vendors what was transferred',
    'kiosk has delivered what was settled',
  ])
  const dearer = await compare({ ...audit, settlements: [{ ...first!, worth: '9' }, ...rest] })
  expect(dearer.checks.flatMap(({ differences = [] }) => differences)).toEqual([
    { key: first!.payload, expected: '9', found: first!.worth },
  ])
  expect(dearer.checks.flatMap(({ faults }) => faults)).toEqual([
    `payment ${first!.payload}: 9 here, ${first!.worth} there`,
  ])
  const open = await compare({ ...audit, settlements: [{ ...first!, state: 'open' }, ...rest] })
  expect(open).toMatchObject({ holds: true, inFlight: { transfers: { count: 1 } } })

  // the auditor's own books are held to its verdicts and payments
  const { store, money } = auditor.context
  const faultsWith = async (spy: MockInstance): Promise<string[]> =>
    (await auditBooks(auditor).finally(() => spy.mockRestore())).checks.flatMap(({ faults }) => faults)
  const user = toHex(wallet.home.key.publicKey)
  const [block, kept, label] = [store.block(user, 1)!, store.blockAnswer(user, 1)!, `block 1 of ${user}`]
  const forged = { ...kept.answer, finality: kept.answer.finality.map(byte => byte ^ 1) }
  for (const damage of [
    () => vi.spyOn(store, 'block').mockReturnValue(undefined),
    () => vi.spyOn(store, 'block').mockReturnValue({ ...block, record: { ...block.record, digest: 'another' } }),
    () => vi.spyOn(store, 'blockAnswer').mockReturnValue({ ...kept, answer: forged }),
  ])
    expect(await faultsWith(damage())).toEqual([label])
  const row = (await money.blockBooks().next()).value
  const unbalanced = vi.spyOn(money, 'blockBooks').mockImplementation(async function* () {
    yield { ...row, books: { ...row.books, margin: 9n } }
  })
  expect(await faultsWith(unbalanced)).toEqual([label])
  for (const [lost, fault] of [
    ['authorization', 'delivered'],
    ['presented', 'kept'],
  ] as const)
    expect(await faultsWith(vi.spyOn(store.payments, lost).mockReturnValue(undefined))).toEqual(
      audit.settlements.map(({ payload }) => `payment ${payload} is not ${fault}`),
    )
  const unpaid = vi.spyOn(money, 'settlements').mockImplementation(async function* () {
    yield { ...money.settlement(first!.payload)!, due: 20_000n, transfer: undefined }
  })
  expect(await faultsWith(unpaid)).toEqual([`vendor ${first!.vendor} is paid 0, due is 2`])

  // and the command tells a difference from what it could not check
  run('auditor', world.urlOf('auditor'))
  const command = () => runHere('auditor', 'books', '--reconcile', '--no-json', '--dir', dir)
  const call = http.ownService(operator, world.urlOf('auditor'))
  for (const [at, rows] of [
    [{ of: 'settlements', after: first!.payload }, { settlements: rest }],
    [{ of: 'blocks', after: { user, number: 0 } }, { redemptions: audit.redemptions }],
    [{ of: 'blocks', after: { user, number: 1 } }, { redemptions: [] }],
  ])
    expect(await call('POST', '/audit', at)).toMatchObject(rows!)
  await expect(call('POST', '/audit', { of: 'all' })).rejects.toMatchObject({ code: 'bad_input' })
  fs.writeFileSync(path.join(dir, 'vendors', 'kiosk', 'config.json'), '{}')
  expect(await command()).toMatchObject({
    exitCode: 3,
    output: expect.stringMatching(/^NOT CHECKED +what kiosk has delivered/m),
  })
  vi.spyOn(store, 'block').mockReturnValue(undefined)
  expect(await command()).toMatchObject({
    exitCode: 1,
    output: expect.stringMatching(/^DOES NOT HOLD +every kept verdict/m),
  })
}, 180_000)

it('differences in two pages of an audit do not make up for each other', async () => {
  const { checks } = await wholeAudit(
    async ({ of }) =>
      of === 'blocks'
        ? { checks: [checkOf('sum', 1, 2, [])], next: { of: 'settlements' } }
        : { checks: [checkOf('sum', 2, 1, [])] },
    () => {},
  )
  expect(checks).toMatchObject([{ expected: '3', found: '3', holds: false }])
})

it('a remote bank whose key is revoked is not believed, although it hides that', async () => {
  world = await PartyWorld.start()
  const auditor = await world.auditor(10)
  const { fingerprint } = world.bank.home
  const { signedCall } = http
  const hiding = vi
    .spyOn(http, 'signedCall')
    .mockImplementation(async (caller, peer, method, route, body) =>
      peer.role === 'bank' && route.startsWith('/members') ? {} : signedCall(caller, peer, method, route, body),
    )
  onTestFinished(() => hiding.mockRestore())
  revoke(world.net, fingerprint)
  await until(() => auditor.home.members.isRevoked(fingerprint))
  expect((await reconcileBooks(auditor, 100, auditor.home.dir)).unchecked).toMatchObject([
    { reason: expect.stringContaining('cannot be believed') },
  ])
})

it('a statement that never ends is refused', async () => {
  const page = async (after: number) => ({
    rows: Array.from({ length: statementRowsMax }, (_, at) => ({ entry: after + at + 1 })),
  })
  const reading = async (): Promise<void> => {
    for await (const _ of statementRows('bank', page, 5_000));
  }
  await expect(reading()).rejects.toThrow('does not end')
})

it('an audit finds every order to the bank that is made while it reads', async () => {
  world = await PartyWorld.start()
  const auditor = await world.auditor(10)
  await world.till('kiosk')
  const wallet = await world.wallet('alice', 4)
  await wallet.withdraw(4)
  world.address('bank', 'http://127.0.0.1:9')
  const { money } = auditor.context
  for (const rows of ['blockBooks', 'settlements'] as const) {
    const read = money[rows].bind(money)
    vi.spyOn(money, rows).mockImplementationOnce(async function* () {
      await wallet.pay({ vendor: 'kiosk', item: 'newspaper', price: 2n })
      await auditor.queues.flush()
      yield* read()
    } as never)
  }
  const { checks, settlements, redemptions } = await auditBooks(auditor)
  expect(checks.filter(({ holds }) => !holds)).toEqual([])
  expect([...settlements, ...redemptions].map(({ state }) => state)).toEqual(['open', 'open', 'open'])
})

it('an audit finds a payment or a certificate that the store has lost since the last audit', async () => {
  world = await PartyWorld.start()
  const auditor = await world.auditor(10)
  await world.till('kiosk')
  const wallet = await world.wallet('alice', 4)
  await wallet.withdraw(4)
  for (const price of [1n, 2n]) await wallet.pay({ vendor: 'kiosk', item: 'newspaper', price })
  const { payload } = (await auditBooks(auditor)).settlements[1]!
  const { database, payments } = auditor.context.store
  const lose = (prefix: number, key: string) =>
    database.write([{ type: 'delete', key: Uint8Array.of(prefix, ...fromHex(key)) }])
  const vendor = sha256Hex(payments.presented(payload)!.vendorCertificate)
  await lose(0x26, payload)
  expect((await auditBooks(auditor)).checks.flatMap(({ faults }) => faults)).toEqual([`payment ${payload} is not kept`])
  await lose(0xe0, vendor)
  await expect(auditBooks(auditor)).rejects.toThrow(`certificate ${vendor} is missing`)
})
