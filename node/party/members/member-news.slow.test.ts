// Tills and wallets learn about members and revocations from banks and auditors, one of which may hide them.

import { writeFileSync } from 'node:fs'
import * as path from 'node:path'
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { backUp, restoreWallet } from '../../../cli/wallet/operations.ts'
import { toHex } from '../../../proto/bytes.ts'
import { certificateToPem } from '../../../proto/certificates.ts'
import { MupibError } from '../../../proto/errors.ts'
import { readAuthorization } from '../../../proto/payment/authorization.ts'
import { digestOfName, keyOf } from '../../../proto/testing/fixtures.ts'
import { encodeRecordAnswer } from '../../../proto/wire/client-messages.ts'
import * as exchanges from '../../platform/http/exchange.ts'
import { CertificateChecks } from '../../platform/http/identity.ts'
import { createServer } from '../../platform/http/server.ts'
import { writeKeyFile } from '../../platform/runtime/files.ts'
import { createMemoryDatabase } from '../../platform/storage/memory-database.ts'
import { seedOfName } from '../../testing/client.ts'
import { World } from '../../testing/ledger-state.ts'
import { admit, endMember, identify, openAccount, revoke } from '../../testing/parties/bank.ts'
import { PartyWorld } from '../../testing/parties/party-world.ts'
import { eventually, until } from '../../testing/waiting.ts'
import { LostSales } from '../../till/recovery/lost-sales.ts'
import { LostTransfers } from '../../till/recovery/lost-transfers.ts'
import { identityOf, type PartyHome } from '../party-home.ts'
import type { PartyLog } from '../party-log.ts'
import { MemberNews } from './member-news.ts'

let world: PartyWorld
beforeEach(async () => {
  world = await PartyWorld.start({ timing: { paymentMs: 2_000 } })
})
afterEach(() => world.close())

const newspaper = { vendor: 'kiosk', item: 'newspaper', price: 1n }

describe('news of members', () => {
  it('reaches a till whose auditor hides it: a revoked user pays for nothing more', async () => {
    await world.scriptedAuditor()
    const { till } = await world.till('kiosk')
    const wallet = await world.wallet('alice', 10)
    await wallet.withdraw(2)
    expect((await wallet.pay(newspaper)).entry.state).toBe('delivered')
    revoke(world.net, wallet.home.fingerprint)
    await eventually(() => expect(till.home.members.isDead(wallet.home.fingerprint)).toBe(true), 5_000)
    expect((await wallet.pay(newspaper)).problem).toMatchObject({ code: 'certificate_dead' })
  })

  it('is malformed if it has another shape, and so is what a bank says about its loss', async () => {
    const { till } = await world.till('kiosk')
    const { home, store } = till
    const checks = new CertificateChecks(home.roots)
    const bank = createServer({ identity: identityOf(world.bank.home), checks })
    let reply: object = {}
    for (const path of ['/members', '/starts']) bank.get(path, { config: { access: ['vendor'] } }, async () => reply)
    await world.serve('bank', bank)
    const log = vi.fn()
    for (const revocation of ['text', {}, { records: [null], answer: '00' }, { records: ['00'] }]) {
      reply = { revocation }
      const news = await MemberNews.open({ home, database: createMemoryDatabase(), bank: 'bank', auditors: [], log })
      await news.refresh().finally(() => news.close())
    }
    expect(log.mock.calls.map(([{ code }]) => code)).toEqual(Array(4).fill('malformed'))
    const bring = () => new LostTransfers(home, checks, new AbortController().signal, store).replay('bank', 1, 0)
    for (reply of [
      { hasRecovered: false },
      { booksUpTo: 1e300, hasRecovered: false },
      { booksUpTo: 0, hasRecovered: 1 },
    ])
      await expect(bring()).rejects.toMatchObject({ code: 'malformed' })
  })

  it('is refused with a record that the authority does not sign, or a loss that was dealt with', async () => {
    const auditor = await world.scriptedAuditor()
    const { home } = await world.wallet('alice', 0)
    revoke(world.net, digestOfName('somebody'))
    const answer = toHex(encodeRecordAnswer([...world.net.ledger.answers.values()][0]!))
    const records = [toHex(new World().publication(1, 'alice').signed.bytes)]
    const losses = { of: () => 5, newestOf: () => undefined, heard: async () => {} }
    for (const [told, message] of [
      [{ revocation: { records, answer } }, 'a publication is no record of the authority'],
      [{ recoveredAt: 5 }, 'auditor tells of a loss that is no news'],
    ] as const) {
      auditor.members = told
      const [database, log] = [createMemoryDatabase(), vi.fn()]
      const news = await MemberNews.open({ home, database, bank: 'bank', auditors: ['auditor'], losses, log })
      news.follow()
      await until(() => log.mock.calls.some(([event]) => event.message === message)).finally(() => news.close())
    }
  })

  it('keeps nobody busy who repeats old news', async () => {
    const auditor = await world.scriptedAuditor()
    const { till } = await world.till('kiosk')
    revoke(world.net, digestOfName('somebody'))
    await eventually(() => expect(till.home.members.isDead(digestOfName('somebody'))).toBe(true), 5_000)
    const answer = toHex(encodeRecordAnswer(world.bank.members.after('revocation', 0)!.answer))
    let asked = 0
    const repeat = (): object => {
      asked += 1
      return { revocation: { records: [], answer } }
    }
    Object.defineProperty(auditor, 'members', { get: repeat })
    await new Promise(resolve => setTimeout(resolve, 1_000))
    expect(asked).toBeLessThan(10)
  })

  it('has a till read its history for a fifth of the time at most, however many losses an auditor claims', async () => {
    const auditor = await world.scriptedAuditor()
    await world.till('kiosk')
    const begun: number[] = []
    const spy = vi.spyOn(LostSales.prototype, 'replay').mockImplementation(async () => {
      if (begun.push(performance.now()) === 1) await new Promise(resolve => setTimeout(resolve, 300))
      else spy.mockRestore()
      return { at: 0, since: 0 }
    })
    let recoveredAt = 0
    Object.defineProperty(auditor, 'members', { get: () => ({ recoveredAt: ++recoveredAt }) })
    await eventually(() => expect(begun.length).toBeGreaterThan(1), 20_000)
    expect(begun[1]! - begun[0]!).toBeGreaterThan(1_450)
  })

  it.each([1.5, 10 ** 15])('has a till believe no loss at %d, which it could not send back', async recoveredAt => {
    const auditor = await world.scriptedAuditor()
    await world.till('kiosk')
    const bringBack = vi.spyOn(LostSales.prototype, 'replay')
    onTestFinished(() => bringBack.mockRestore())
    const told = vi.fn(() => ({ recoveredAt }))
    Object.defineProperty(auditor, 'members', { get: told })
    await until(() => told.mock.calls.length > 1, 20_000)
    expect(bringBack).not.toHaveBeenCalled()
  })

  it('has a till believe no loss that is claimed under a revoked key', async () => {
    const thief = await world.scriptedAuditor()
    const { till } = await world.till('kiosk')
    const { fingerprint } = thief.identity.certificate.facts
    revoke(world.net, fingerprint)
    await until(() => till.home.members.isDead(fingerprint), 5_000)
    let recoveredAt = 0
    Object.defineProperty(thief, 'members', { get: () => ({ recoveredAt: ++recoveredAt }) })
    // the till asks again only after it has dealt with a reply
    await until(() => recoveredAt > 1, 20_000)
    expect(till.store.lossOf('auditor')).toBe(0)
  })

  it("has a till notice a start of its bank although the bank's clock was ahead at the one before", async () => {
    await world.scriptedAuditor()
    const { till, stop } = await world.till('kiosk')
    await until(() => till.store.lossOf('bank') === world.bank.startedAt, 1_000)
    await till.store.putLoss('bank', Date.now() + 60_000)
    await stop()
    const again = await world.till('kiosk')
    await until(() => again.till.store.lossOf('bank') === world.bank.startedAt, 5_000)
  })

  it('ends sales on which an auditor can rule no more', async () => {
    const auditor = await world.scriptedAuditor()
    auditor.script = () => {
      throw Object.assign(new Error('out of order'), { statusCode: 400 })
    }
    const { till } = await world.till('kiosk')
    const wallet = await world.wallet('alice', 10)
    await wallet.withdraw(1)
    expect((await wallet.pay(newspaper)).entry.state).toBe('open')
    endMember(world.net, 'auditor')
    await eventually(async () => expect(await till.sales()).toMatchObject([{ state: 'refused' }]), 10_000)
    // nobody can use the payment any more, so the bank takes its token back
    expect([wallet.balance().pledged, world.moneyOf(wallet)]).toEqual([1, 9n])
    await wallet.close()
    const again = await world.openWallet(wallet.home.dir)
    await again.recover()
    expect([again.balance(), world.moneyOf(again)]).toMatchObject([{ pledged: 0, returning: 0, tokens: 0 }, 10n])
  })

  it('ends a sale that waits for the verdict of a removed auditor, without waiting for its reply', async () => {
    await world.auditor(1)
    const { till } = await world.till('kiosk')
    const wallet = await world.wallet('alice', 10)
    await wallet.withdraw(1)
    for (const validator of world.net.validators) validator.script = frame => frame.type === 'submit'
    const paying = wallet.pay(newspaper)
    await eventually(() => expect(till.status()).toMatchObject({ waiting: 1 }), 5_000)
    endMember(world.net, 'auditor')
    await eventually(async () => expect(await till.sales()).toMatchObject([{ state: 'refused' }]), 10_000)
    await paying
  })

  it("lets a wallet hear of its auditor's new key from the first reply under it", async () => {
    const wallet = await world.wallet('alice', 10)
    const identity = await identify(world.net, 'auditor', 'auditor', keyOf('next'))
    const server = createServer({ identity, checks: new CertificateChecks(identity.roots) })
    server.get('/payments/newest', { config: { access: ['user'] } }, () => ({}))
    await world.serve('auditor', server)
    expect((await wallet.recover(true)).problem).toMatchObject({ fields: { fault: 'not_admitted' } })
    admit(world.net, identity.certificate)
    await until(() => world.bank.home.members.certificate(identity.certificate.facts.fingerprint), 1_000)
    // a return needs the auditor's answer too and, unlike a recovery, takes the last news for fresh
    await wallet.withdraw(1)
    expect(await wallet.returnTokens()).toMatchObject([{ entry: { refunded: 1 } }])
  })

  it.for(['bank', 'auditor'] as const)(
    'is asked for again at once by a wallet whose %s has no valid key',
    async role => {
      const auditor = await world.auditor(20)
      const { till } = await world.till('kiosk')
      const wallet = await world.wallet('alice', 10)
      await wallet.withdraw(2)
      await wallet.pay(newspaper)
      const { dir, fingerprint } = (role === 'bank' ? world.bank : auditor).home
      revoke(world.net, fingerprint)
      await until(() => till.home.members.isDead(fingerprint))
      await wallet.recover(true)
      const act = () => (role === 'bank' ? wallet.withdraw(1) : wallet.pay(newspaper))
      await expect(act()).rejects.toThrow('has no valid certificate')
      const { certificate } = await identify(world.net, role, role, keyOf('next'))
      const replaceKey = (): void => {
        admit(world.net, certificate, role === 'bank' ? 1n : 0n)
        writeKeyFile(path.join(dir, 'key.json'), seedOfName('next'))
        writeFileSync(path.join(dir, 'certificate.pem'), certificateToPem(certificate))
      }
      await (role === 'bank' ? world.restartBank(replaceKey) : world.restartAuditor(replaceKey))
      await act()
    },
  )

  it('is asked for at once by a till that knows no valid key of the auditor that a payment names', async () => {
    const { fingerprint } = (await world.auditor(20)).home
    // stands for the pause after requests that have failed
    const following = vi.spyOn(MemberNews.prototype, 'follow').mockReturnValue()
    const { till } = await world.till('kiosk').finally(() => following.mockRestore())
    const wallet = await world.wallet('alice', 10)
    await wallet.withdraw(1)
    const { certificate } = await identify(world.net, 'auditor', 'auditor', keyOf('next'))
    const validOf = till.home.members.validOf.bind(till.home.members)
    // stands for the end of the first certificate
    vi.spyOn(till.home.members, 'validOf').mockImplementation((member, now) =>
      validOf(member, now).filter(valid => valid.fingerprint !== fingerprint),
    )
    admit(world.net, certificate)
    await until(() => world.bank.home.members.certificate(certificate.facts.fingerprint))
    const { entry, problem } = await wallet.pay(newspaper)
    expect([entry.state, problem]).toEqual(['delivered', undefined])
  })

  it('has a wallet keep the tokens of a removed bank, and say why it begins nothing', async () => {
    await world.scriptedAuditor()
    const { till } = await world.till('kiosk')
    const wallet = await world.wallet('alice', 10)
    await wallet.withdraw(2)
    endMember(world.net, 'bank')
    await until(() => till.home.members.hasEnded('bank', 'bank'))
    await wallet.recover(true)
    for (const act of [() => wallet.returnTokens(), () => wallet.pay(newspaper), () => wallet.withdraw(1)])
      await expect(act()).rejects.toThrow('bank was removed')
    expect(wallet.balance()).toMatchObject({ tokens: 2 })
  })

  it('reaches a wallet that needs it over a link on which it takes three seconds', async () => {
    const { certificate } = await identify(world.net, 'auditor', 'late')
    admit(world.net, certificate)
    await until(() => world.bank.home.members.certificate(certificate.facts.fingerprint), 1_000)
    const { exchange } = exchanges
    const slow = vi.spyOn(exchanges, 'exchange').mockImplementation(async request => {
      if (request.limitMs < 3_000) throw new MupibError('timeout', 'too slow')
      return exchange(request)
    })
    onTestFinished(() => slow.mockRestore())
    expect((await world.wallet('alice', 10, { auditor: 'late' })).balance()).toMatchObject({ auditor: 'late' })
  })

  async function followBank(home: PartyHome, log?: PartyLog) {
    const options = { home, database: createMemoryDatabase(), bank: 'bank', auditors: [] }
    const news = await MemberNews.open(log ? { ...options, log } : options)
    onTestFinished(() => news.close())
    news.follow()
  }

  it('includes a charter that came while no request was open, without waiting out a long poll', async () => {
    const { home } = await world.wallet('alice', 0)
    await world.net.changeValidators({})
    await until(() => world.bank.home.epochs.present.number === 1)
    expect(home.epochs.present.number).toBe(0)
    await followBank(home)
    await eventually(() => expect(home.epochs.present.number).toBe(1), 10_000)
  })

  it('is awaited little longer than a long poll takes, since the line may be dead', async () => {
    const exchange = vi.spyOn(exchanges, 'exchange')
    onTestFinished(() => exchange.mockRestore())
    await world.till('kiosk')
    const poll = () => exchange.mock.calls.find(([{ url }]) => /members.*wait=1/.test(url.href))
    await eventually(() => expect(poll()?.[0].limitMs).toBeCloseTo(35_000, -3))
  })

  it('does not let a wallet that reaches nobody believe that its auditor was never admitted', async () => {
    world.address('bank', 'http://127.0.0.1:1')
    await expect(world.wallet('alice', 10, { auditor: 'late' })).rejects.toMatchObject({
      code: 'not_admitted',
      hint: expect.stringMatching(/^asking for news failed: .*does not answer/),
    })
  })

  it('lets a wallet use an auditor that was admitted after genesis', async () => {
    await expect(world.wallet('alice', 10, { auditor: 'late' })).rejects.toMatchObject({ code: 'not_admitted' })
    admit(world.net, (await identify(world.net, 'auditor', 'late')).certificate)
    const wallet = await world.wallet('alice', 10, { auditor: 'late' })
    expect(wallet.balance()).toMatchObject({ auditor: 'late' })
  })

  it('keeps an authorization from counting that somebody else shows under a revoked certificate', async () => {
    const auditor = await world.scriptedAuditor()
    const wallet = await world.wallet('alice', 10)
    const payment = digestOfName('payment')
    const authorization = auditor.rule(payment, 'declined')
    const read = (toldBy: 'auditor' | 'another') => () =>
      readAuthorization(authorization, wallet.home, 'auditor', payment, toldBy)
    expect(read('another')().statement.answer).toBe('declined')
    const elsewhere = { ...wallet.home, network: digestOfName('another network') }
    expect(() => readAuthorization(authorization, elsewhere, 'auditor', payment, 'auditor')).toThrow('another network')
    const { fingerprint } = auditor.identity.certificate.facts
    revoke(world.net, fingerprint)
    await eventually(() => expect(world.bank.home.members.isDead(fingerprint)).toBe(true))
    await wallet.recover()
    expect(read('another')).toThrow(expect.objectContaining({ code: 'certificate_dead' }))
    // the auditor itself confirms it under its new certificate
    expect(read('auditor')().statement.answer).toBe('declined')
  })
})

describe('a bank that has renewed its certificate', () => {
  it('issues tokens that tills take and restored wallets can check', async () => {
    const auditor = await world.auditor(100)
    await openAccount(world.bank, world.net, 'vendor', 'kiosk')
    const { till } = await world.till('kiosk')
    const wallet = await world.wallet('alice', 10)
    await wallet.withdraw(2)
    await world.renewBank()
    await wallet.withdraw(3)
    // until the till has heard of the new certificate, it refuses such tokens
    await eventually(() => expect(till.home.members.bankOf(world.bank.home.fingerprint)).toBeDefined(), 5_000)
    for (const price of [2n, 1n]) expect((await wallet.pay({ ...newspaper, price })).entry.state).toBe('delivered')
    const file = path.join(world.net.dir, 'alice.json')
    await backUp(wallet, file, undefined)
    await wallet.close()
    await auditor.flush()
    const folder = path.join(world.net.dir, 'users', 'alice-2')
    await restoreWallet(file, folder, world.net.dir, undefined)
    const restored = await world.openWallet(folder)
    await eventually(async () => expect((await restored.recover()).problem).toBeUndefined(), 10_000)
    expect(restored.balance()).toMatchObject({ tokens: 2, unchecked: 0 })
  })
})
