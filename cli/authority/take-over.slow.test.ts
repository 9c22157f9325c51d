// A new authority among running parties, and what a thief of the old key can still do to them.
import * as fs from 'node:fs'
import { expect, it, onTestFinished, vi } from 'vitest'
import { keepIssued } from '../../node/authority/users.ts'
import { Bar } from '../../node/extensions/tabs/buyer/testing/bar.ts'
import { readCertificateFile } from '../../node/party/party-home.ts'
import { renewAt } from '../../node/party/renewal.ts'
import { signedCall } from '../../node/platform/http/client.ts'
import { CertificateChecks } from '../../node/platform/http/identity.ts'
import { admit, identify, openAccount, revoke } from '../../node/testing/parties/bank.ts'
import { BankWorld } from '../../node/testing/parties/bank-world.ts'
import { eventually, until } from '../../node/testing/waiting.ts'
import { openWalletHome } from '../../node/wallet/home.ts'
import { toBase64, toHex } from '../../proto/bytes.ts'
import { certificateToPem, parseCertificate } from '../../proto/certificates.ts'
import { issueCertificate } from '../../proto/issuing.ts'
import { fetchRenewal } from '../../proto/joining/applicant.ts'
import { keyOf } from '../../proto/testing/fixtures.ts'
import { joiningWorld } from '../join/testing/world.ts'
import { run } from '../testing/in-process.ts'

const forever = { notBefore: 0, notAfter: Date.UTC(9999, 0) }

/** The routes of each service, as its server has registered them. */
const routes = new Map()
const { serve } = BankWorld.prototype
BankWorld.prototype.serve = async function (name, server) {
  const url = await serve.call(this, name, server)
  const tree = server.printRoutes({ commonPrefix: false }).split('\n')
  const parents = []
  const listed = tree.flatMap(line => {
    const [, indent, part, methods] = /^(.*?)── (\S+) \((.*)\)$/.exec(line) ?? []
    if (!part) return []
    parents.splice(indent.length >> 2, parents.length, part)
    const path = parents.join('').replaceAll(/:[\w|:]+/g, 'x')
    return ['GET', 'POST'].filter(method => methods.includes(method)).map(method => [method, path])
  })
  routes.set(name, listed)
  return url
}

/** Starts bank, auditor and the till `shop`, and gives alice tokens. The register has both customers. */
async function start() {
  const joining = await joiningWorld()
  const { world, file, operate, issuer } = joining
  await world.net.changeValidators({})
  const state = { auditor: await world.auditor(100), count: 0 }
  await openAccount(world.bank, world.net, 'vendor', 'shop')
  const shop = await world.till('shop')
  const alice = await world.wallet('alice', 100)
  await alice.withdraw(20)
  const register = certificate => keepIssued({ folder: file('authority') }, certificate)
  const registerAll = async () => {
    for (const { role, certificate } of await world.bank.accounts())
      if (role !== 'auditor') register(parseCertificate(certificate))
  }
  await registerAll()

  async function seal(root, formerUntil) {
    const { der, facts } = readCertificateFile(root)
    await world.net.changeValidators({ annex: { authority: { root: der, publicKey: facts.publicKey, formerUntil } } })
    const { number } = world.net.ledger.epochs.present
    await until(() => [world.bank, state.auditor].every(({ home }) => home.epochs.present.number === number))
  }

  /** Steps 1 to 4 of the runbook. Returns what `take-over` prints. */
  async function replace({ cutOff = false, isLost = false } = {}) {
    const [fresh, old] = [file('new'), file(`old-${++state.count}`)]
    await operate('key', 'create', 'authority', '--role', 'authority', '--no-encrypt', '--out', fresh)
    await seal(`${fresh}/certificate.pem`, cutOff ? 0 : Date.now() + 86_400_000)
    fs.renameSync(file('authority'), old)
    fs.renameSync(fresh, file('authority'))
    const taken = await operate('authority', 'take-over', ...(isLost ? [] : [old]))
    for (const { home } of [world.bank, state.auditor])
      await operate('authority', 'renew', home.name, '--out', home.certificateFile)
    await world.restartBank(() => {})
    state.auditor = await world.restartAuditor(() => {})
    return taken
  }

  const forge = async (role, name, more = {}) => {
    const key = more.key ?? keyOf('thief')
    const certificate = await issueCertificate({ ...issuer, role, name, publicKey: key.publicKey, ...forever, ...more })
    return { network: world.net.ledger.network, key, certificate }
  }
  const pay = async wallet => (await wallet.pay({ vendor: 'shop', item: 'tea', price: 1n })).entry.state
  const isRenewed = ({ home }) => home.roots.present.epoch > 0 && !home.roots.isFormer(home.certificate)
  const tillRenews = till => eventually(() => expect(isRenewed(till)).toBe(true), 20_000)
  return { ...joining, state, shop, alice, register, registerAll, seal, replace, forge, pay, isRenewed, tillRenews }
}

it('in good time: payments go on before and after the round, which renews everybody, also after a lost register', async () => {
  const { world, alice, shop, replace, round, pay, list, isRenewed } = await start()
  const taken = await replace({ isLost: true })
  expect(taken).toMatchObject({
    copied: 0,
    renew: ['bank', 'auditor'],
    unknownRecords: [expect.stringMatching('admits the bank')],
  })
  expect(await pay(alice)).toBe('delivered')
  // A thief of the key that seems lost could have signed any of them.
  expect(await round()).toMatchObject({
    certified: { renewed: 0, skipped: [{ code: 'refused' }, { code: 'refused' }] },
  })
  expect(await round('--trust-batch')).toMatchObject({
    renewals: 2,
    certified: { renewed: 2, skipped: [] },
    admitted: { renewed: 2 },
  })
  expect(await list()).toMatchObject({ renewals: 0 })
  await renewAt('bank', shop.till.home)
  await alice.close()
  const again = await world.openWallet(alice.home.dir)
  expect([await pay(again), isRenewed(again), isRenewed(shop.till)]).toEqual(['delivered', true, true])
})

it('after a lost register, the round tells the new authority which keys are revoked', async () => {
  const { world, replace, round, file } = await start()
  const { certificate, key } = await openAccount(world.bank, world.net, 'user', 'bob')
  revoke(world.net, certificate.facts.fingerprint)
  await replace({ isLost: true })
  expect(await round('--trust-batch')).toMatchObject({ certified: { renewed: 2, skipped: [] } })
  const bob = ['bob', '--role', 'user', '--public-key', toHex(key.publicKey), '--out', file('bob')]
  const { errors } = await run('authority', 'issue', ...bob, '--dir', file('authority'))
  expect(errors).toContain('the key of bob was revoked')
})

it('names the inner folder if the earlier one was moved into a folder that existed', async () => {
  const { file } = await joiningWorld()
  fs.mkdirSync(file('old/authority'), { recursive: true })
  const { errors } = await run('authority', 'take-over', file('old'), '--dir', file('authority'))
  expect(errors).toContain(`name ${file('old/authority')}`)
})

it('a running wallet buys from a till that shows a root of which the wallet has not heard', async () => {
  const { alice, shop, replace, round, pay } = await start()
  expect(await pay(alice)).toBe('delivered')
  await replace()
  await round()
  await renewAt('bank', shop.till.home)
  // The wallet asks for the offer again, and the reply has a code instead of the till's certificate.
  const now = performance.now.bind(performance)
  const later = vi.spyOn(performance, 'now').mockImplementation(() => now() + 11_000)
  onTestFinished(() => later.mockRestore())
  expect(await pay(alice)).toBe('delivered')
})

it('AU1, AU5: after a cut-off, no route takes a forged certificate, however it is dated or cached', async () => {
  const { world, state, shop, alice, forge, seal, operate, file, issuer } = await start()
  const root = { network: world.net.ledger.network, key: keyOf('authority'), certificate: issuer.issuer }
  const callers = [
    await forge('user', 'alice'),
    await forge('user', 'alice', { notBefore: 0, notAfter: Date.now() + 600_000 }),
    await forge('vendor', 'shop'),
    await forge('auditor', 'auditor', { key: keyOf('auditor') }),
    root,
  ]
  const services = [world.bank, state.auditor, shop.till].map(({ home: { name, role } }) => ({
    name,
    role,
    base: world.urlOf(name),
  }))
  const errorOf = (identity, peer, [method, path]) =>
    signedCall({ identity, checks: new CertificateChecks('any issuer') }, peer, method, path).then(
      () => 'served',
      error => error.fields.root ?? error.code,
    )
  for (const peer of services)
    for (const caller of callers.slice(0, 3)) expect(await errorOf(caller, peer, ['GET', '/status'])).toBe('served')

  await operate('key', 'create', 'authority', '--role', 'authority', '--no-encrypt', '--out', file('new'))
  await seal(file('new/certificate.pem'), 0)
  await until(() => shop.till.home.roots.present.epoch > 0)
  for (const peer of services) {
    expect(routes.get(peer.name).length).toBeGreaterThan(5)
    for (const [place, route] of routes.get(peer.name).entries()) {
      const caller = callers[place % callers.length]
      expect([route, await errorOf(caller, peer, route)]).toEqual([route, 'ended'])
    }
  }
  // The operator still reaches the service, and a wallet refuses the vendor whose offer it has cached.
  expect(await operate('bank', 'status')).toMatchObject({ name: 'bank' })
  await expect(alice.withdraw(1)).rejects.toMatchObject({ code: expect.stringMatching(/certificate_dead|unreachable/) })
  await expect(alice.pay({ vendor: 'shop', item: 'tea', price: 1n })).rejects.toMatchObject({
    fields: { root: 'ended' },
  })
})

it('after a cut-off, the round renews only what both the batch and the register have, and no revoked key', async () => {
  const { world, forge, register, registerAll, replace, list, certify, admitAll, batch, certificates, alice } =
    await start()
  const bob = await openAccount(world.bank, world.net, 'user', 'bob')
  await registerAll()
  const inBatch = await forge('user', 'mallory')
  await world.bank.openAccount(inBatch.certificate)
  // The register alone has a stranger, and a certificate that would make alice's key replace bob's.
  register((await forge('user', 'eve', { key: keyOf('eve') })).certificate)
  register(
    (await forge('user', 'alice', { key: alice.home.key, replacedKeys: [toHex(bob.key.publicKey)] })).certificate,
  )
  revoke(world.net, bob.certificate.facts.fingerprint)
  admit(world.net, (await identify(world.net, 'auditor', 'planted', keyOf('planted'))).certificate)
  const taken = await replace({ cutOff: true })
  expect(taken.formerUntil).toBe('cut off')
  expect(taken.unknownRecords.join()).toMatch(/admits the auditor planted.*revokes/)

  await list()
  const listed = JSON.parse(fs.readFileSync(batch, 'utf8'))
  fs.writeFileSync(batch, JSON.stringify({ ...listed, renewals: [...listed.renewals, toBase64(bob.certificate.der)] }))
  const issued = () =>
    JSON.parse(fs.readFileSync(certificates, 'utf8')).certificates.map(text =>
      parseCertificate(Buffer.from(text, 'base64')),
    )
  expect((await certify()).skipped.map(({ code }) => code)).toEqual(['refused', 'certificate_dead'])
  expect(
    issued()
      .map(({ name, replacedKeys }) => [name, replacedKeys])
      .sort(),
  ).toEqual([
    ['alice', []],
    ['shop', []],
  ])
  expect(await admitAll()).toMatchObject({ renewed: 2 })
  expect(await certify('--trust-batch')).toMatchObject({ renewed: 3, skipped: [{ code: 'certificate_dead' }] })
})

it("a record that only the old folder has does not get the thief's key renewed", async () => {
  const { world, file, forge, replace } = await start()
  const { certificate } = await forge('bank', 'bank')
  fs.mkdirSync(file('authority/records'))
  const planted = { kind: 'membership', number: 1, digest: 'ff'.repeat(32), certificate: certificateToPem(certificate) }
  fs.writeFileSync(file('authority/records/membership-1.json'), JSON.stringify(planted))
  expect((await replace({ cutOff: true })).unknownRecords).toHaveLength(1)
  expect(world.bank.home.certificate.facts.publicKey).toEqual(keyOf('bank').publicKey)
})

it('a wallet and a till that have slept through two replacements and a cut-off pay and sell at once', async () => {
  const { world, alice, shop, replace, round, pay, forge, tillRenews } = await start()
  await Promise.all([alice.close(), shop.stop()])
  await replace()
  await round()
  await replace({ cutOff: true })
  await round()
  await tillRenews((await world.openTill(shop.till.home.dir)).till)
  const woken = await world.openWallet(alice.home.dir)
  expect([await pay(woken), await pay(woken), woken.state.tokensIn('free').length]).toEqual([
    'delivered',
    'delivered',
    18,
  ])

  // AU4: a bank's thief offers the old root's certificate as a renewal, to a wallet that has or has not read its charters.
  const { certificate } = await forge('user', 'alice', { key: alice.home.key })
  const ask = async () => ({
    content: JSON.stringify({ state: 'admitted', certificate: toBase64(certificate.der) }),
    signature: '00'.repeat(64),
  })
  for (const home of [woken.home, openWalletHome(alice.home.dir)])
    expect(await fetchRenewal(ask, { ...home, bank: 'bank' })).toBeUndefined()
  expect(await fetchRenewal(ask, { ...alice.home, bank: 'bank' })).toEqual(certificate)
})

it('at a cut-off, an auditor forgets that a forged certificate has replaced a key, also after a restart', async () => {
  const { world, state, alice, shop, forge, replace, round, pay, tillRenews, seal, file } = await start()
  const key = toHex(alice.home.key.publicKey)
  const { certificate } = await forge('user', 'alice', { replacedKeys: [key] })
  const blockSize = () => state.auditor.trustTracker.trustState(key).blockSize
  state.auditor.queues.introduce(certificate)
  await replace()
  expect(blockSize()).toBe(0)
  await seal(file('authority/certificate.pem'), 0)
  await until(() => blockSize() === 100)
  state.auditor.queues.introduce(certificate)
  expect(blockSize()).toBe(100)
  state.auditor = await world.restartAuditor(() => {})
  await round()
  await tillRenews(shop.till)
  expect([blockSize(), await pay(alice)]).toEqual([100, 'delivered'])
})

it('an auditor learns no replaced key from a root whose time has run out', async () => {
  const { state, alice, forge, seal, operate, file } = await start()
  const key = toHex(alice.home.key.publicKey)
  await operate('key', 'create', 'authority', '--role', 'authority', '--no-encrypt', '--out', file('new'))
  await seal(file('new/certificate.pem'), Date.now() - 1)
  state.auditor.queues.introduce((await forge('user', 'alice', { replacedKeys: [key] })).certificate)
  expect(state.auditor.trustTracker.trustState(key).blockSize).toBe(100)
})

it('a cut-off ends the tabs of old certificates on both sides, and the seller is paid without waiting for the round', async () => {
  const { world, registerAll, replace, round, tillRenews, forge } = await start()
  const bar = await Bar.start(world, { '/*': '2500000micro' })
  await bar.fetch()('/a')
  const { channel } = await bar.sellerTab()
  await registerAll()
  await replace({ cutOff: true })
  await eventually(() => expect(bar.money().vendor).toBe(3n), 20_000)
  const thief = await forge('vendor', bar.vendor, { replacedKeys: [toHex(bar.served.till.home.key.publicKey)] })
  const caller = { identity: thief, checks: new CertificateChecks('any issuer') }
  const bank = { name: 'bank', role: 'bank', base: world.urlOf('bank') }
  await expect(signedCall(caller, bank, 'POST', `/channels/${channel}/close`, { claim: '00' })).rejects.toMatchObject({
    fields: { root: 'ended' },
  })
  expect(await round()).toMatchObject({ certified: { renewed: 4, skipped: [] }, admitted: { renewed: 4 } })
  await tillRenews(bar.served.till)
  await eventually(async () => expect((await bar.fetch()('/b')).status).toBe(200), 20_000)
  expect((await bar.sellerTab()).channel).not.toBe(channel)
})

it('services take a new daily budget while they run', async () => {
  const { world, state } = await start()
  await world.net.changeValidators({ annex: { clientBytesPerDay: 5e9 } })
  for (const service of [world.bank, state.auditor])
    await eventually(() => expect(service.status().ledgerBudget.bytesPerDay).toBe(5e9))
})
