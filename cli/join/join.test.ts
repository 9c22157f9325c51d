import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { expect, it, onTestFinished, vi } from 'vitest'
import { joining } from '../../node/extensions/joining/bank.ts'
import { sellerOf } from '../../node/extensions/paywall/seller/seller.ts'
import { askingAt } from '../../node/party/renewal.ts'
import { readIdentity } from '../../node/platform/runtime/network-files.ts'
import { openLevelDatabase } from '../../node/platform/storage/level-database.ts'
import { openAccount, revoke } from '../../node/testing/parties/bank.ts'
import { rowsOf } from '../../node/testing/storage/database-suite.ts'
import { until } from '../../node/testing/waiting.ts'
import { bytesOfHex, toHex } from '../../proto/bytes.ts'
import { apply, meetBank } from '../../proto/joining/applicant.ts'
import { signApplication } from '../../proto/joining/application.ts'
import { signEnrolment } from '../../proto/joining/enrolment.ts'
import { nameOfKey, paymentReference } from '../../proto/joining/payment-reference.ts'
import { certificateToText } from '../../proto/payment/certificate-text.ts'
import { keyOf } from '../../proto/testing/fixtures.ts'
import { bankIban, senderIban } from '../bank/wires/testing/statements.ts'
import { joiningWorld } from './testing/world.ts'

const otherIban = 'NL91ABNA0417164300'
const refusal = code => ({ error: expect.objectContaining({ code }) })
const readJson = file => JSON.parse(fs.readFileSync(file, 'utf8'))

it('a stranger joins with a transfer and a round, and every step can be repeated', async () => {
  const { join, transfer, round, list, certify, admitAll, attempt, file, certificates, world } = await joiningWorld()
  const { reference, name, ...applied } = await join('user', 'ann')
  expect(applied).toMatchObject({
    state: 'unpaid',
    iban: bankIban,
    payto: `payto://iban/${bankIban}?receiver-name=Tokens%20%26%20Co&message=${reference}`,
    epc: `BCD\n002\n1\nSCT\n\nTokens & Co\n${bankIban}\n\n\n${reference}`,
    certificate: null,
  })
  expect(await join('user', 'ann', '--no-json')).toContain(applied.qr)
  expect((await attempt(file('ann'), 'user', 'balance')).error.hint).toContain('mupib user join')
  expect(await round()).toMatchObject({ users: 0, unpaid: 1, admitted: { opened: 0 } })

  await transfer({ amount: 500, text: reference })
  expect(await join('user', 'ann')).toMatchObject({ state: 'paid', reference })
  const arrived = await join('user', 'ann', '--no-json')
  expect(arrived).toContain('Your transfer has arrived')
  expect(arrived).not.toMatch(/IBAN|payto:|█/)
  await list()
  await certify()
  const first = readJson(certificates)
  expect([await certify(), readJson(certificates)]).toMatchObject([{ users: 1 }, first])
  expect([await admitAll(), await admitAll()]).toMatchObject([{ opened: 1 }, { opened: 0, known: 1 }])
  expect(await join('user', 'ann')).toMatchObject({ state: 'admitted', name, reference })
  await transfer({ amount: 7, text: reference })
  await attempt(file('ann'), 'user', 'withdraw', '--count', '2')
  expect(world.bank.accountsNamed(name)).toMatchObject([{ balance: 505n }])
  expect(await list()).toMatchObject({ users: 0, unpaid: 0, renewals: 0 })
})

it('an account that an earlier version has opened gets its reference at the next start', async () => {
  const { transfer, world } = await joiningWorld()
  const { network } = world.bank.home
  const { key } = await openAccount(world.bank, world.net, 'user', 'old')
  await world.restartBank(async store => {
    const database = await openLevelDatabase(store, { genesisHash: bytesOfHex(network) })
    const rows = await rowsOf(database, { gte: Uint8Array.of(0xc0), lt: Uint8Array.of(0xd0) })
    await database.write(rows.map(([key]) => ({ type: 'delete', key })))
    await database.close()
  })
  await transfer({ amount: 5, text: paymentReference(network, toHex(key.publicKey)) })
  expect(world.bank.accountsNamed('old')).toMatchObject([{ balance: 5n }])
})

it('join leaves other folders alone, keeps its key, and needs the hash of genesis over plain HTTP', async () => {
  const { join, attempt, file, world } = await joiningWorld()
  // It is refused before anything is sent.
  expect(await attempt(file('ann'), 'user', 'join', 'http://bank.invalid')).toEqual(refusal('usage'))
  expect(await join('user', 'ann', '--network', '0'.repeat(64))).toEqual(refusal('wrong_network'))
  expect(fs.existsSync(file('ann'))).toBe(false)
  expect([await join('user', 'authority'), await join('user', 'bank')]).toEqual([refusal('usage'), refusal('usage')])
  const { publicKey } = await join('user', 'ann', '--network', world.bank.home.network)
  for (const lost of ['config', 'genesis', 'services']) fs.rmSync(file(`ann/${lost}.json`))
  expect(await join('user', 'ann')).toMatchObject({ publicKey })
  expect(await join('vendor', 'ann')).toEqual(refusal('usage'))
  expect(await join('user', 'ann', '--replace', 'bob')).toEqual(refusal('conflict'))
})

it('join on a read-only mount says which addresses to enter by hand, and passes once they are there', async () => {
  const { join, file, world } = await joiningWorld()
  await join('user', 'ann')
  const services = file('ann/services.json')
  const current = fs.readFileSync(services)
  fs.writeFileSync(services, '{}')
  const { openSync } = fs
  const readOnly = vi.spyOn(fs, 'openSync').mockImplementation((name, flags, mode) => {
    if (flags !== 'wx' || !name.startsWith(file('ann'))) return openSync(name, flags, mode)
    throw Object.assign(new Error('read-only file system'), { code: 'EROFS', path: name })
  })
  syncBuiltinESMExports()
  onTestFinished(() => {
    readOnly.mockRestore()
    syncBuiltinESMExports()
  })
  const { error } = await join('user', 'ann')
  expect(error).toMatchObject({ code: 'permission', message: `not permitted: ${services}` })
  expect(error.hint).toMatch(new RegExp(`by hand: .*${world.urlOf('bank')}`))
  fs.writeFileSync(services, current)
  expect(await join('user', 'ann')).toMatchObject({ state: 'unpaid' })
})

it("only the certified bank's fresh answer is believed, also after it has changed its key", async () => {
  const { world } = await joiningWorld()
  const key = keyOf('applicant')
  const wish = { purpose: 'join', role: 'user', name: nameOfKey(world.bank.home.network, 'user', toHex(key.publicKey)) }
  const oldKey = world.bank.home.key
  await world.replaceBankKey()
  const ask = askingAt(world.urlOf('bank'), 30_000)
  const bank = await meetBank(ask, world.bank.home.network)
  let recorded
  const changing = change => async (method, path) => change(await ask(method, path))
  await apply(
    changing(reply => (recorded = reply)),
    bank,
    wish,
    key,
  )
  const forged = ({ content }) => content.replace(bankIban, otherIban)
  for (const change of [
    reply => ({ ...reply, content: forged(reply) }),
    reply => signEnrolment(JSON.parse(forged(reply)), oldKey),
    () => recorded,
  ])
    await expect(apply(changing(change), bank, wish, key)).rejects.toMatchObject({ code: 'bad_signature' })
  const auditor = world.net.genesis.members.find(({ role }) => role === 'auditor').certificate.fingerprint
  const asAuditor = changing(({ genesis }) => ({ genesis, certificate: auditor }))
  await expect(meetBank(asAuditor, undefined)).rejects.toMatchObject({ code: 'not_admitted' })
})

it('a vendor is certified only by its reference, and nobody applies for a name that is taken', async () => {
  const { join, round, attempt, batch, certificates, world } = await joiningWorld()
  const squatter = await join('vendor', 'squatter', '--name', 'shop')
  const { reference } = await join('vendor', 'shop', '--name', 'shop')
  expect(await join('vendor', 'shop', '--no-json')).toMatch(/waiting for approval\nbank .*\nreference .*\n\nTell/)
  const impostor = await join('vendor', 'impostor', '--name', 'auditor')
  expect(await round()).toMatchObject({ certified: { vendors: [], unapproved: 3 }, admitted: { opened: 0 } })
  const byName = ['authority', 'certify', batch, '--out', certificates, '--vendor', 'shop']
  expect(await attempt(world.net.dir, ...byName)).toEqual(refusal('not_found'))
  expect(await round('--vendor', reference)).toMatchObject({
    certified: { vendors: ['shop'] },
    admitted: { opened: 1 },
  })
  expect(await join('vendor', 'shop')).toMatchObject({ state: 'admitted', name: 'shop' })
  const { certified } = await round('--vendor', squatter.reference, '--vendor', impostor.reference)
  expect(certified).toMatchObject({ vendors: [], skipped: [{ code: 'name_taken' }, { code: 'name_taken' }] })
  expect(await join('vendor', 'late', '--name', 'shop')).toEqual(refusal('name_taken'))
})

it('the authority skips each row of a batch that was tampered with', async () => {
  const { join, transfer, round, list, certify, batch, file, world } = await joiningWorld()
  const [ann, bob] = [await join('user', 'ann'), await join('user', 'bob')]
  await transfer({ amount: 1, text: ann.reference })
  await round()
  await transfer({ amount: 1, text: bob.reference })
  await list()
  const listed = readJson(batch)
  const [good] = listed.applications
  const signed = (purpose, name, key = keyOf('thief')) => signApplication(listed, { purpose, role: 'user', name }, key)
  const ofAuditor = nameOfKey(listed.network, 'user', toHex(keyOf('auditor').publicKey))
  const applications = [
    null,
    { ...good, role: 'vendor' },
    signed('join', ann.name),
    signed('replace', ann.name),
    signed('join', ofAuditor, keyOf('auditor')),
    good,
  ]
  const renewals = [certificateToText(world.bank.home.certificate), 7]
  fs.writeFileSync(batch, JSON.stringify({ ...listed, applications, renewals }))
  const { users, skipped } = await certify()
  expect([users, ...skipped.map(({ code }) => code)].join(' ')).toBe(
    '1 malformed bad_signature malformed refused wrong_role bad_certificate conflict',
  )
  expect(fs.readdirSync(file('authority/users')).sort()).toEqual([ann.name, bob.name].sort())
})

it('one IBAN admits only so many, and unpaid applications give way without losing a transfer', async () => {
  const { join, transfer, round, list, world } = await joiningWorld({ namesPerIban: 1 })
  const [ann, bob, late] = [await join('user', 'ann'), await join('user', 'bob'), await join('user', 'late')]
  await transfer({ amount: 1, text: ann.reference })
  await round()
  await transfer({ amount: 1, text: bob.reference })
  expect(await list()).toMatchObject({ users: 0, unpaid: 1, held: [{ name: bob.name, paidFrom: senderIban }] })
  expect(await list('--approve', bob.reference)).toMatchObject({ users: 1, held: [] })
  expect(await world.bank.part(joining).listBatch([], Date.now() + 15 * 86_400_000)).toMatchObject({
    unpaid: 0,
    held: [{}],
  })
  await transfer({ amount: 9, text: late.reference, iban: otherIban })
  expect(await join('user', 'late')).toMatchObject({ state: 'paid' })
  await round()
  expect(world.bank.accountsNamed(late.name)).toMatchObject([{ balance: 9n }])
})

it('only 256 applications wait for their write at once', async () => {
  const { world } = await joiningWorld()
  const apply = (number: number) =>
    world.bank
      .part(joining)
      .enrolments.answer(
        { purpose: 'join', role: 'vendor', name: 'shop', key: number.toString(16).padStart(64, '0'), signature: '' },
        '00',
      )
  const answers = await Promise.allSettled(Array.from({ length: 257 }, (_, at) => apply(at)))
  expect(answers.filter(({ status }) => status === 'rejected')).toMatchObject([{ reason: { code: 'rate_limited' } }])
  await apply(256)
})

it('transfers without a sender count as one IBAN only at a real bank that names senders', async () => {
  const { join, transfer, list } = await joiningWorld({ namesPerIban: 1 })
  const [ann, bob, eve] = [await join('user', 'ann'), await join('user', 'bob'), await join('user', 'eve')]
  await transfer(...[ann, bob].map(({ reference }) => ({ amount: 1, text: reference, iban: '' })))
  expect(await list()).toMatchObject({ users: 2, held: [] })
  await transfer({ amount: 1, text: eve.reference })
  expect(await list()).toMatchObject({ users: 2, held: [{ paidFrom: '' }] })
})

it("the status warns if customers are told to pay to the bank's name", async () => {
  for (const [config, warnings] of [
    [{}, []],
    [{ accountHolder: undefined }, [expect.stringContaining('"accountHolder"')]],
  ])
    expect(await (await joiningWorld(config)).operate('bank', 'status')).toMatchObject({ warnings })
})

it('a lost key is replaced only by hand, and the operator sees whether the first IBAN has paid', async () => {
  const { join, transfer, round, list, operate, admitAll, certificates, file, world } = await joiningWorld()
  const ann = await join('user', 'ann')
  await transfer({ amount: 500, text: ann.reference })
  await round()
  // A later transfer proves nothing, because vendors can work out the reference.
  await transfer({ amount: 1, text: ann.reference, iban: otherIban })
  expect(await join('user', 'new', '--replace', 'nobody')).toEqual(refusal('no_account'))
  const { reference, publicKey } = await join('user', 'new', '--replace', ann.reference)
  await transfer({ amount: 2, text: reference, iban: otherIban })
  expect(await round()).toMatchObject({
    replacements: [{ name: ann.name, isConfirmed: false }],
    admitted: { opened: 0 },
  })
  await transfer({ amount: 4, text: reference })
  expect(await list()).toMatchObject({ users: 0, replacements: [{ key: publicKey, isConfirmed: true }] })

  await operate('authority', 'issue', ann.name, '--role', 'user', '--public-key', publicKey, '--out', file('issued'))
  const pem = fs.readFileSync(file('issued/certificate.pem'), 'utf8')
  fs.writeFileSync(
    certificates,
    JSON.stringify({ ...readJson(certificates), certificates: [pem.replace(/-.*-|\n/g, '')] }),
  )
  expect(await admitAll()).toMatchObject({ opened: 0, skipped: [{ code: 'refused' }] })
  await operate('bank', 'open', file('issued/certificate.pem'))
  expect(await join('user', 'new')).toMatchObject({ state: 'admitted', name: ann.name })
  const dead = await join('user', 'ann')
  expect(dead).toEqual(refusal('certificate_dead'))
  expect(JSON.stringify(dead)).toContain(`join URL --dir NEW-FOLDER --replace ${ann.name}`)
  await transfer({ amount: 8, text: ann.reference })
  expect(world.bank.accountsNamed(ann.name)).toMatchObject([{ key: publicKey, balance: 515n }])
})

it('a transfer after the admission never becomes the proof for a new key', async () => {
  const { join, transfer, list, certify, admitAll, world } = await joiningWorld()
  const ann = await join('user', 'ann')
  await list('--approve', ann.reference)
  await certify()
  await admitAll()
  const thief = await join('user', 'thief', '--replace', ann.name)
  expect(await list()).toMatchObject({ replacements: [{ isConfirmed: false }] })
  await expect(world.bank.part(joining).listBatch([thief.reference])).rejects.toMatchObject({ code: 'not_found' })
  await transfer(...[ann, thief].map(({ reference }) => ({ amount: 1, text: reference, iban: otherIban })))
  expect(await list()).toMatchObject({ replacements: [{ paidFrom: otherIban, isConfirmed: false }] })
})

it('the kept files tell a restored bank again which IBAN has admitted a user', async () => {
  const { join, transfer, round, list, admitAll, operate, file, world } = await joiningWorld()
  await world.restartBank(store => fs.cpSync(store, `${store}.copy`, { recursive: true }))
  const ann = await join('user', 'ann')
  await transfer({ amount: 500, text: ann.reference })
  await round()
  const putBack = store => {
    fs.rmSync(store, { recursive: true })
    fs.renameSync(`${store}.copy`, store)
  }
  await world.restartBank(putBack, true, false)
  await admitAll()
  await operate('bank', 'import', file('day-1.xml'))
  await world.restartBank(() => {})
  await transfer({ amount: 1, text: (await join('user', 'new', '--replace', ann.name)).reference })
  expect(await list()).toMatchObject({ replacements: [{ isConfirmed: true }] })
  expect(world.bank.accountsNamed(ann.name)).toMatchObject([{ balance: 500n }])
})

it('wallets and running tills fetch their renewal, also after the expiry, but not with a revoked key', async () => {
  const { join, transfer, round, attempt, file, world } = await joiningWorld()
  const [ann, bob, shop] = [await join('user', 'ann'), await join('user', 'bob'), await join('vendor', 'shop')]
  await transfer({ amount: 50, text: ann.reference }, { amount: 50, text: bob.reference })
  await round('--days', '30', '--vendor', shop.reference)
  const [, robbed] = [await join('user', 'ann'), await join('user', 'bob'), await join('vendor', 'shop')]
  revoke(world.net, robbed.certificate)
  await until(() => world.bank.home.members.isRevoked(robbed.certificate))
  await until(() => world.bank.part(joining).endingCertificates.latest().user === 1)

  vi.useFakeTimers({ toFake: ['Date', 'setInterval'], shouldAdvanceTime: true })
  onTestFinished(() => void vi.useRealTimers())
  const { openTill } = await import('../../index.ts')
  const till = await openTill(file('shop'))
  onTestFinished(() => till.close())
  const stored = () => fs.readFileSync(file('shop/certificate.pem'), 'utf8').replace(/-.*-|\n/g, '')
  const before = stored()
  vi.setSystemTime(Date.now() + 31 * 86_400_000)
  const withdraw = folder => attempt(file(folder), 'user', 'withdraw', '--count', '1')
  expect(await withdraw('ann')).toEqual(refusal('certificate_dead'))
  expect(await round()).toMatchObject({ renewals: 2, certified: { renewed: 2 }, admitted: { renewed: 2 } })
  expect([await withdraw('ann'), await withdraw('bob')]).toMatchObject([
    { balance: { tokens: 1 } },
    refusal('certificate_dead'),
  ])
  vi.advanceTimersByTime(60_000)
  await until(() => stored() !== before)
  const { http } = readJson(file('shop/run.json'))
  expect((await (await fetch(`${http}/offer`)).json()).certificate).toBe(stored())
  expect(sellerOf(till).vendorTerms.certificate).toBe(stored())
  expect(await attempt(file('shop'), 'vendor', 'sales')).toEqual([])
  expect(toHex(readIdentity(file('shop/key.json')).key.publicKey)).toBe(shop.publicKey)
  await until(() => world.bank.part(joining).endingCertificates.latest().user === 0)
  expect(await round()).toMatchObject({ renewals: 0 })
})
