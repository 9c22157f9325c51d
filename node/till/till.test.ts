import { afterEach, describe, expect, it, vi } from 'vitest'
import { eachSale } from '../../cli/till/operations.ts'
import { toHex } from '../../proto/bytes.ts'
import { MupibError } from '../../proto/errors.ts'
import { paymentDigest, type UserPayment, userPaymentToJson } from '../../proto/payment/payment.ts'
import { decodeStatement, isRepeat, type StatementJson, signStatement } from '../../proto/statements.ts'
import { keyOf } from '../../proto/testing/fixtures.ts'
import type { LooseToken } from '../../proto/token.ts'
import { openAuditorHome } from '../auditor/home.ts'
import { identityOf } from '../party/party-home.ts'
import { UnpaidStorage } from '../party/unpaid-storage.ts'
import { call, ownService, signedCall } from '../platform/http/client.ts'
import { CertificateChecks } from '../platform/http/identity.ts'
import { createMemoryDatabase } from '../platform/storage/memory-database.ts'
import { endMember, identify, openAccount } from '../testing/parties/bank.ts'
import { altered, payWith, userKey, weighNextRefusal } from '../testing/parties/homes.ts'
import { PartyWorld, type ScriptedAuditor } from '../testing/parties/party-world.ts'
import { dyingAt, kept } from '../testing/parties/stores.ts'
import { atOneMoment, eventually } from '../testing/waiting.ts'
import type { SaleAnswer, SaleRow } from './json.ts'

const worlds: PartyWorld[] = []

afterEach(async () => {
  for (const world of worlds.splice(0)) await world.close()
})

const alice = userKey('alice')

interface SetUp {
  readonly world: PartyWorld
  readonly auditor: ScriptedAuditor
  readonly tokens: readonly LooseToken[]
  pay(tokens: readonly LooseToken[], parts?: Parameters<typeof payWith>[3], time?: number): Promise<UserPayment>
}

async function setUp(count = 6): Promise<SetUp> {
  const world = await PartyWorld.start()
  worlds.push(world)
  const auditor = await world.scriptedAuditor()
  const { certificate } = await openAccount(world.bank, world.net, 'user', 'alice', count)
  const { tokens } = await world.bank.issueFinal({ holder: alice.publicKey, count })
  return {
    world,
    auditor,
    tokens,
    async pay(of, parts = {}, time) {
      const payment = payWith(world.net.ledger.network, alice, of, { vendor: 'kiosk', ...parts }, time)
      return { certificate: certificate.der, payment }
    },
  }
}

async function paymentOfBob(world: PartyWorld): Promise<UserPayment> {
  const bob = userKey('bob')
  const { certificate } = await openAccount(world.bank, world.net, 'user', 'bob', 1)
  const { tokens } = await world.bank.issueFinal({ holder: bob.publicKey, count: 1 })
  return { certificate: certificate.der, payment: payWith(world.net.ledger.network, bob, tokens, { vendor: 'kiosk' }) }
}

const hex = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, 'hex'))
const read = <K extends 'presentation' | 'authorization' | 'receipt'>(kind: K, { content, signature }: StatementJson) =>
  decodeStatement(kind, hex(content), hex(signature)).statement
const outcomeOf = ({ answer, receipt }: SaleAnswer): unknown[] => [answer, receipt && read('receipt', receipt)]

describe('a till', () => {
  it('presents, delivers and answers a payment that comes twice as one sale', async () => {
    const { world, auditor, tokens, pay } = await setUp()
    const { till, url } = await world.till('kiosk')
    const given = await pay(tokens.slice(0, 2), { item: 'newspaper' })
    const digest = paymentDigest(world.net.ledger.network, given.payment)
    const [first, second] = await Promise.all([till.take(given), till.take(given)])
    expect(first).toEqual(second)
    expect(outcomeOf(first)).toMatchObject(['delivered', { outcome: 'delivered', payload: digest, item: 'newspaper' }])
    expect(auditor.presented.get(digest)?.size).toBe(1)
    const ask = async (name: string, method: 'GET' | 'POST', path: string, body?: unknown) => {
      const identity = await identify(world.net, 'user', name)
      const caller = { identity, checks: new CertificateChecks(identity.roots) }
      return signedCall(caller, { base: url, name: 'kiosk', role: 'vendor' }, method, path, body)
    }
    expect(await ask('alice', 'POST', '/payments', userPaymentToJson(given))).toEqual(first)
    const asked = (name: string, payment = digest) => ask(name, 'GET', `/payments/${payment}`)
    expect(await asked('alice')).toEqual(first)
    await expect(asked('alice', '0'.repeat(64))).rejects.toMatchObject({ code: 'not_found' })
    await expect(asked('bob')).rejects.toMatchObject({ code: 'not_found' })
    await expect(call(url, 'GET', `/payments/${digest}`)).rejects.toMatchObject({ code: 'bad_signature' })
    expect(await till.sales()).toMatchObject([{ number: 1, digest, state: 'delivered' }])
    expect(await call(url, 'GET', '/offer')).toMatchObject({ name: 'kiosk', bank: 'bank', auditors: ['auditor'] })
    await expect(call(url, 'GET', '/sales')).rejects.toMatchObject({ code: 'bad_signature' })
  })

  it('refuses unlisted items by default, also if it lists none (VS2)', async () => {
    const { world, tokens, pay } = await setUp()
    const tea = await pay([tokens[0]!], { item: 'tea' })
    for (const prices of [{}, { coffee: '1' }]) {
      const { till, stop } = await world.till('kiosk', { prices, refuseUnlisted: undefined, store: 'other-store' })
      await expect(till.take(tea)).rejects.toMatchObject({ code: 'refused', fields: { reason: 'unlisted_item' } })
      if ('coffee' in prices)
        expect(await till.take(await pay([tokens[0]!], { item: 'coffee' }))).toMatchObject({ answer: 'delivered' })
      await stop()
    }
  })

  it('waits for the verdict, and delivers or refuses by it', async () => {
    const { world, auditor, tokens, pay } = await setUp()
    const { till, url } = await world.till('kiosk')
    auditor.script = () => 'pending'
    for (const [i, answer] of (['approved', 'declined'] as const).entries()) {
      const given = await pay([tokens[i]!])
      const told = await till.take(given)
      expect([told.answer, read('authorization', told.authorization!).answer]).toEqual(['pending', 'pending'])
      const settled = till.take(given, true)
      auditor.rule(told.digest, answer)
      expect(outcomeOf(await settled)).toMatchObject(
        answer === 'approved' ? ['delivered', { outcome: 'delivered' }] : ['declined', { outcome: 'refused' }],
      )
    }
    expect(till.status()).toMatchObject({ sales: 2, presented: 0, waiting: 0 })
    expect(await till.sales(1)).toMatchObject([{ number: 2 }])
    expect(() => till.sale('0'.repeat(64))).toThrow('was taken here')
    const ask = (query: string) => ownService(identityOf(till.home), url)<SaleRow[]>('GET', `/sales?${query}`)
    const page = (limit: number, before = 9) => ask(`limit=${limit}&before=${before}`)
    const numbers: number[] = []
    await eachSale(page, sale => numbers.push(sale.number), 9, 1)
    await eachSale(page, sale => numbers.push(sale.number), 1, 5)
    expect(numbers).toEqual([2, 1, 2])
    await expect(ask('limit=0')).rejects.toMatchObject({ code: 'bad_input', fields: { field: 'limit' } })
  })

  it("presents only so many payments of one user at a time, who would use up everybody's share", async () => {
    const { world, auditor, tokens, pay } = await setUp(3 * 65 + 20)
    const { till } = await world.till('kiosk')
    auditor.script = () => 'silent'
    const large = [0, 65, 130].map(at => tokens.slice(at, at + 65))
    for (const of of [...large, ...tokens.slice(195).map(token => [token])]) till.take(await pay(of)).catch(() => {})
    await eventually(() => expect([till.status().presented, auditor.presented.size]).toEqual([23, 17]), 20_000)
    auditor.script = () => 'approved'
    expect(await till.take(await paymentOfBob(world))).toMatchObject({ answer: 'delivered' })
    expect(auditor.presented.size).toBe(18)
  })

  it('reads no long reply of an auditor, which could give one for each open sale', async () => {
    const { world, auditor, tokens, pay } = await setUp()
    const { till } = await world.till('kiosk')
    auditor.script = () => ({ authorization: { content: 'x'.repeat(300_000), signature: '' } })
    const { digest } = await till.take(await pay([tokens[0]!]))
    expect(till.sale(digest).reason).toBe('unreachable')
  })

  it('does not present what cannot be right (VS1 to VS4), nor start with such a config', async () => {
    const { world, auditor, tokens, pay } = await setUp()
    const { till } = await world.till('kiosk', { prices: { coffee: '3' } })
    const [a, b] = [tokens[0]!, tokens[1]!]
    for (const [own, message] of [
      [{ prices: Object.fromEntries(Array.from({ length: 10_001 }, (_, at) => [at, '1'])) }, 'at most 10000 items'],
      [{ prices: { ['x'.repeat(2_000)]: '1' } }, 'bytes each'],
      [{ channels: { unit: '0' } }, 'at least 1 minor unit'],
      [{ channels: { unit: '1', suites: ['rsa'] } }, 'suites must be of'],
    ] as const)
      await expect(world.till('stall', own)).rejects.toThrow(message)
    const bob = await identify(world.net, 'user', 'bob')
    const stolen = await pay([a])
    const refused: Record<string, UserPayment> = {
      wrong_vendor: await pay([a], { vendor: 'other' }),
      wrong_auditor: await pay([a], { auditor: 'other' }),
      holder_mismatch: { ...stolen, certificate: bob.certificate.der },
      token_twice: await pay([a, a]),
      price: await pay([a, b], { price: 1n }),
      catalogue_price: await pay([a, b], { item: 'coffee' }),
      deadline_passed: await pay([a], {}, Date.now() - 3_600_001),
      dated_ahead: await pay([a], {}, Date.now() + 60_000),
      deadline_too_late: await pay([a], { deadline: Date.UTC(9000, 0) }),
      holder_signature: { ...stolen, payment: { ...stolen.payment, holder: alice.publicKey, time: 1 } },
      token_signature: await pay([altered(a)]),
      pay_by_passed: await pay([{ ...a, group: { ...a.group, payBy: Date.now() - 1 } }]),
    }
    for (const [reason, given] of Object.entries(refused))
      await expect(till.take(given), reason).rejects.toMatchObject({ code: 'refused', fields: { reason } })
    await expect(till.take(await pay([a], { price: 0n }))).rejects.toMatchObject({ fields: { reason: 'price' } })
    const inGroup = (changes: object): LooseToken => ({ ...b, group: { ...b.group, ...changes } })
    for (const [reason, given] of [
      ['holder_mismatch', await pay([a, inGroup({ holder: bob.key.publicKey })])],
      ['too_many_tokens', await pay(Array(1_025).fill(a))],
      ['unknown_bank', await pay([inGroup({ bank: 'ab'.repeat(32) })])],
      ['price', await pay([inGroup({ value: 3n })], { price: 3n })],
      ['token_signature', await pay([inGroup({ value: 2n })], { price: 2n })],
    ] as const)
      await expect(till.take(given), reason).rejects.toMatchObject({ code: 'refused', fields: { reason } })
    const asVendor = await identify(world.net, 'vendor', 'kiosk')
    await expect(till.take({ ...stolen, certificate: asVendor.certificate.der })).rejects.toMatchObject({
      code: 'wrong_role',
    })
    expect([auditor.presented.size, await till.sales()]).toEqual([0, []])
  })

  it('leaves token signatures to the ledger if it is told to', async () => {
    const { world, tokens, pay } = await setUp()
    const { till } = await world.till('kiosk', { checkTokens: false })
    expect(await till.take(await pay([altered(tokens[0]!)]))).toMatchObject({ answer: 'delivered' })
  })

  it('asks for trust first if it has a floor', async () => {
    const { world, auditor, tokens, pay } = await setUp()
    const { till } = await world.till('kiosk', { trustFloor: 10 })
    expect(await till.take(await pay([tokens[0]!]))).toMatchObject({ answer: 'delivered' })
    for (auditor.trust of [{ blockSize: 9 }, { blockSize: 50, blocked: true }, {}])
      await expect(till.take(await pay([tokens[1]!]))).rejects.toMatchObject({ fields: { reason: 'trust' } })
    // neither is a fault of the till
    for (auditor.trust of [new Error('a bug'), new MupibError('disk_full', 'no space left')])
      await expect(till.take(await pay([tokens[1]!]))).rejects.toMatchObject({ code: 'unreachable' })
  })

  it('asks once about the trust of a user whose payments come together, since refused ones cost it nothing', async () => {
    const { world, auditor, tokens, pay } = await setUp()
    const { till } = await world.till('kiosk', { trustFloor: 10 })
    const untrusted = { blockSize: 9 }
    const first = Promise.withResolvers<object>()
    const asked = vi.fn((): object => untrusted).mockReturnValueOnce(first.promise)
    Object.defineProperty(auditor, 'trust', { get: asked })
    const payments = await Promise.all(tokens.map(token => pay([token])))
    const ofAlice = Promise.allSettled(payments.map(payment => till.take(payment)))
    await eventually(() => expect(asked).toHaveBeenCalled())
    await expect(till.take(await paymentOfBob(world))).rejects.toMatchObject({ fields: { reason: 'trust' } })
    first.resolve(untrusted)
    expect(await ofAlice).toMatchObject(payments.map(() => ({ reason: { fields: { reason: 'trust' } } })))
    expect(asked).toHaveBeenCalledTimes(2)
  })

  it('believes no authorization that the auditor did not sign about this payment', async () => {
    const { world, auditor, tokens, pay } = await setUp()
    const { till } = await world.till('kiosk')
    const lies = [
      (digest: string) => auditor.rule(digest, 'approved', keyOf('somebody')),
      () => auditor.rule('ab'.repeat(32), 'approved'),
      (digest: string) => ({ ...auditor.rule(digest, 'approved', keyOf('x')), signature: '00'.repeat(64) }),
    ]
    for (const [i, lie] of lies.entries()) {
      auditor.script = digest => ({ authorization: lie(digest) })
      const told = await till.take(await pay([tokens[i]!]))
      expect(told).toEqual({ digest: told.digest, answer: 'pending', reason: 'bad_signature' })
      auditor.script = () => 'approved'
      expect(await till.saleStatus(told.digest, true)).toMatchObject({ answer: 'delivered' })
      expect(auditor.presented.get(told.digest)?.size).toBe(1)
    }
  })

  it('goes on presenting the same bytes while the auditor is away, and stops if nobody will queue it any more (VS6, VS7)', async () => {
    const { world, auditor, tokens, pay } = await setUp()
    const { till } = await world.till('kiosk')
    world.address('auditor', 'http://127.0.0.1:1')
    const told = await till.take(await pay([tokens[0]!]))
    expect(told).toEqual({ digest: told.digest, answer: 'pending', reason: 'unreachable' })
    world.address('auditor', `http://127.0.0.1:${(auditor.server.server.address() as { port: number }).port}`)
    expect(await till.saleStatus(told.digest, true)).toMatchObject({ answer: 'delivered' })
    expect(auditor.presented.get(told.digest)?.size).toBe(1)
    // an auditor that cannot attribute the payment has not answered it, however long this lasts before the deadline
    auditor.script = () => {
      throw Object.assign(new Error('malformed'), { statusCode: 400 })
    }
    const refused = await atOneMoment(async () => till.take(await pay([tokens[2]!], { deadline: Date.now() + 1_500 })))
    expect(refused).toMatchObject({ answer: 'pending', reason: 'bad_input' })
    const settled = await eventually(async () => {
      const status = await till.saleStatus(refused.digest, true)
      expect(status.answer).toBe('declined')
      return status
    }, 10_000)
    expect(outcomeOf(settled)).toMatchObject(['declined', { outcome: 'refused' }])
    expect(settled.authorization).toBeUndefined()
  })

  it('refuses no payment that an auditor whose clock is behind may still accept (VS7)', async () => {
    const { world, auditor, tokens, pay } = await setUp()
    const { till } = await world.till('kiosk')
    let deadline = 0
    auditor.behindMs = 60_000
    let late = 0
    auditor.script = () => {
      if (Date.now() > deadline && ++late > 1) return 'approved'
      throw Object.assign(new Error('held back'), { statusCode: 400 })
    }
    const { digest } = await atOneMoment(async () => {
      deadline = Date.now() + 500
      return till.take(await pay([tokens[0]!], { deadline }))
    })
    await eventually(() => expect(till.sale(digest).state).not.toBe('presented'), 20_000)
    expect(till.sale(digest).state).toBe('delivered')
  })

  it('refuses a sale whose auditor is removed while it waits for the verdict (VS7)', async () => {
    const { world, auditor, tokens, pay } = await setUp()
    const { till } = await world.till('kiosk')
    auditor.script = () => 'pending'
    const { digest } = await till.take(await pay([tokens[0]!]))
    expect(till.sale(digest).state).toBe('waiting')
    endMember(world.net, 'auditor')
    expect(outcomeOf(await till.saleStatus(digest, true))).toMatchObject(['declined', { outcome: 'refused' }])
  })

  it('owes a sale for which its removed auditor has paid, and waits for the bank to say so (VS7)', async () => {
    const { world, auditor, tokens, pay } = await setUp()
    const { till } = await world.till('kiosk')
    const payee = (await openAccount(world.bank, world.net, 'vendor', 'kiosk')).key.publicKey
    const other = (await openAccount(world.bank, world.net, 'vendor', 'other')).key.publicKey
    const payer = openAuditorHome(`${world.net.dir}/auditor`)
    await openAccount(world.bank, world.net, 'auditor', 'auditor', 10, keyOf('auditor'))
    auditor.script = () => 'pending'
    const digests = []
    for (const [at, to] of [payee, other].entries()) {
      const { digest: payload } = await till.take(await pay([tokens[at]!]))
      const heading = { network: till.home.network, signer: payer.certificate.facts.fingerprint, time: Date.now() }
      const transfer = { kind: 'transfer', ...heading, payload, bank: 'bank', payee: to, amount: 1n }
      await world.bank.transfer([signStatement(transfer, payer.key)], payer.certificate)
      digests.push(payload)
    }
    const failing = vi.spyOn(world.bank, 'transfersOf').mockRejectedValue(new MupibError('stopped', 'the bank stops'))
    endMember(world.net, 'auditor')
    await eventually(() => expect(till.sale(digests[0])).toMatchObject({ state: 'waiting', reason: 'stopped' }))
    failing.mockRestore()
    await eventually(() => expect(digests.map(digest => till.sale(digest).state)).toEqual(['owed', 'refused']), 20_000)
    expect(till.sale(digests[0]).transfer.statement.amount).toBe(1n)
  })

  it.for([
    ['cancelled', { amount: 0n }],
    ["another vendor's", { payee: keyOf('other').publicKey }],
  ] as const)('owes nothing if a bank shows a transfer that is %s (VS7)', async ([, changes]) => {
    const { world, auditor, tokens, pay } = await setUp()
    const { till } = await world.till('kiosk')
    const payer = openAuditorHome(`${world.net.dir}/auditor`)
    auditor.script = () => 'pending'
    const { digest: payload } = await till.take(await pay([tokens[0]!]))
    const heading = { network: till.home.network, signer: payer.certificate.facts.fingerprint, time: Date.now() }
    const transfer = { kind: 'transfer', ...heading, payload, bank: 'bank', payee: till.home.key.publicKey, amount: 1n }
    vi.spyOn(world.bank, 'transfersOf').mockResolvedValue([signStatement({ ...transfer, ...changes }, payer.key)])
    endMember(world.net, 'auditor')
    await eventually(() => expect(till.sale(payload).receipt).toBeDefined(), 20_000)
    expect(till.sale(payload).state).toBe('refused')
  })

  it('stores only so many refused payments of one user in a day', async () => {
    const { world, auditor, tokens, pay } = await setUp()
    const { till } = await world.till('kiosk')
    auditor.script = () => 'declined'
    expect((await till.take(await pay([tokens[0]!]))).answer).toBe('declined')
    weighNextRefusal()
    expect((await till.take(await pay([tokens[1]!]))).answer).toBe('declined')
    await expect(till.take(await pay([tokens[2]!]))).rejects.toMatchObject({ code: 'rate_limited' })
    expect(await till.sales()).toHaveLength(2)
  })

  it('counts each of the payments that come at once before it takes the next', async () => {
    const { world, auditor, tokens, pay } = await setUp()
    const { till } = await world.till('kiosk', { trustFloor: 1 })
    auditor.script = () => 'declined'
    const payments = await Promise.all(tokens.slice(0, 3).map(token => pay([token])))
    weighNextRefusal()
    await Promise.allSettled(payments.map(payment => till.take(payment)))
    expect(await till.sales()).toHaveLength(1)
  })

  it('counts open sales as unpaid, and delivered ones no more', async () => {
    const { world, tokens, pay } = await setUp()
    const { till } = await world.till('kiosk')
    const [counted, forgiven] = [
      vi.spyOn(UnpaidStorage.prototype, 'count'),
      vi.spyOn(UnpaidStorage.prototype, 'forgive'),
    ]
    expect((await till.take(await pay([tokens[0]!]))).answer).toBe('delivered')
    expect(forgiven.mock.calls).toEqual(counted.mock.calls)
    vi.restoreAllMocks()
    world.address('auditor', 'http://127.0.0.1:1')
    weighNextRefusal()
    expect((await till.take(await pay([tokens[1]!]))).answer).toBe('pending')
    await expect(till.take(await pay([tokens[2]!]))).rejects.toMatchObject({ code: 'rate_limited' })
  })

  it('tells nobody but its holder what a payment has bought', async () => {
    const { world, tokens, pay } = await setUp()
    const { till, url } = await world.till('kiosk')
    const identity = await identify(world.net, 'user', 'bob')
    const bob = { identity, checks: new CertificateChecks(identity.roots) }
    const given = await pay(tokens)
    const overheard = userPaymentToJson({ ...given, payment: { ...given.payment, holder: identity.key.publicKey } })
    await till.take(given)
    const asked = signedCall(bob, { base: url, name: 'kiosk', role: 'vendor' }, 'POST', '/payments', overheard)
    await expect(asked).rejects.toMatchObject({ code: 'holder_mismatch' })
  })

  it('lets many sales wait at once without a warning, and answers all of them when it closes', async () => {
    const many = 12
    const { world, tokens, pay } = await setUp(many)
    const { till, stop } = await world.till('kiosk')
    const warnings: Error[] = []
    const onWarning = (warning: Error): void => void warnings.push(warning)
    process.on('warning', onWarning)
    world.address('auditor', 'http://127.0.0.1:1')
    const payments = await Promise.all(tokens.map(token => pay([token])))
    const first = await Promise.all(payments.map(given => till.take(given)))
    expect(first.map(({ reason }) => reason)).toEqual(Array.from({ length: many }, () => 'unreachable'))
    const last = first.map(({ digest }) => till.saleStatus(digest, true))
    await stop()
    expect((await Promise.all(last)).map(({ answer }) => answer)).toEqual(Array.from({ length: many }, () => 'pending'))
    process.off('warning', onWarning)
    expect(warnings).toEqual([])
  })
})

describe('a till that has lost its store', () => {
  it('presents a payment again as before, also under a renewed certificate', async () => {
    const { world, auditor, tokens, pay } = await setUp()
    const given = await pay([tokens[0]!])
    for (let started = 0; started < 2; started++) {
      const { till, stop } = await world.till('kiosk', {}, createMemoryDatabase())
      expect((await till.take(given)).answer).toBe('delivered')
      await stop()
    }
    const presented = [...auditor.presented.get(paymentDigest(world.net.ledger.network, given.payment))!]
    const [first, second] = presented.map(text => read('presentation', JSON.parse(text)))
    expect(first!.signer).not.toBe(second!.signer)
    expect(isRepeat(first!, second!)).toBe(true)
  })
})

describe('a till that is killed', () => {
  it('gives no receipt that is not on its disk', async () => {
    const { world, tokens, pay } = await setUp(1)
    // the sale is written, its delivery is not
    const { till } = await world.till('kiosk', {}, dyingAt(createMemoryDatabase(), 2, false))
    const given = await pay(tokens)
    const answer = till.take(given).catch(() => undefined)
    await expect(till.failed).rejects.toThrow()
    await till.close()
    expect((await answer)?.receipt).toBeUndefined()
  })

  it('has signed one presentation and delivers once, wherever it was', async () => {
    const { world, auditor, tokens, pay } = await setUp(8)
    auditor.script = digest => {
      setImmediate(() => auditor.rule(digest, 'approved'))
      return 'pending'
    }
    // the sale, the wait, the delivery
    const places = [1, 2, 3].flatMap(write => [false, true].map(reaches => ({ write, reaches })))
    for (const [i, { write, reaches }] of places.entries()) {
      const name = `kiosk-${i}`
      const disk = createMemoryDatabase()
      const given = await pay([tokens[i]!], { vendor: name })
      const digest = paymentDigest(world.net.ledger.network, given.payment)
      const dying = await world.till(name, {}, dyingAt(disk, write, reaches))
      await Promise.race([dying.till.take(given, true), dying.till.failed]).catch(() => {})
      await dying.stop()
      expect(auditor.presented.has(digest)).toBe(write > 1)
      const { till } = await world.till(name, {}, kept(disk))
      // if the sale was stored, it continues by itself; otherwise the user repeats the payment
      if (write > 1 || reaches) await eventually(async () => expect(await till.saleStatus(digest, true)).toBeDefined())
      const [again, same] = [await till.take(given, true), await till.take(given, true)]
      expect(outcomeOf(again), JSON.stringify({ write, reaches })).toMatchObject([
        'delivered',
        { outcome: 'delivered' },
      ])
      expect(same).toEqual(again)
      expect(auditor.presented.get(digest)?.size).toBe(1)
      expect((await till.sales()).map(sale => toHex(sale.given.payment.holder))).toEqual([toHex(alice.publicKey)])
    }
  })
})
