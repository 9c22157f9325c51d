import { writeFileSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { toHex } from '../../../proto/bytes.ts'
import { sha256Hex } from '../../../proto/crypto/hash.ts'
import { limits } from '../../../proto/limits.ts'
import { createAmount } from '../../../proto/money.ts'
import { paymentDigest, returnToJson } from '../../../proto/payment/payment.ts'
import { signStatement, statementToJson, type Transfer } from '../../../proto/statements.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import { signedCall } from '../../platform/http/client.ts'
import type { Identity } from '../../platform/http/identity.ts'
import { RequestAdmission } from '../../platform/http/rate-limit.ts'
import { createServer } from '../../platform/http/server.ts'
import { signRequest } from '../../platform/http/signed-http.ts'
import { admit, decideBlock, identify, revoke } from '../../testing/parties/bank.ts'
import { keyText, order, ServedBank } from '../../testing/parties/bank-service.ts'
import { payWith, returnWith, userKey } from '../../testing/parties/homes.ts'
import { eventually, until } from '../../testing/waiting.ts'
import { createTrustPolicy, type IssuePolicy, openPolicy } from '../tokens/policy.ts'
import { statementRowsMax } from './json.ts'

let served: ServedBank
let policy: IssuePolicy = openPolicy

beforeAll(async () => {
  served = await ServedBank.start(() => policy)
})

afterAll(async () => {
  expect(await served.close()).toEqual([])
})

describe('accounts', () => {
  it('are opened once for each key and name', async () => {
    const first = await identify(served.net, 'user', 'carol', userKey('carol 1'))
    const second = await identify(served.net, 'user', 'carol', userKey('carol 2'))
    const opened = { account: { key: keyText(first), name: 'carol', role: 'user', balance: '0' } }
    expect(await served.open(first)).toEqual(opened)
    expect(await served.open(first)).toEqual(opened)
    const failure = await served.open(second).catch((error: unknown) => error)
    expect(JSON.parse(JSON.stringify(failure))).toEqual({
      code: 'name_taken',
      message: 'user carol has an account with another key',
      field: 'certificate',
      account: keyText(first),
    })
    // unless the authority says that it is the same person, who then keeps the money, including later deposits
    await served.bank.deposit(keyText(first), createAmount(5n), 'before the new key')
    const replacing = await identify(served.net, 'user', 'carol', userKey('carol 3'), [keyText(first)])
    expect(await served.open(replacing)).toMatchObject({ account: { key: keyText(replacing), balance: '5' } })
    await served.bank.deposit(keyText(first), createAmount(2n), 'after it')
    expect(await served.open(first)).toMatchObject({ account: { balance: '2' } })
    expect(await served.open(replacing)).toMatchObject({ account: { balance: '7' } })
    // a vendor may have the same name, but not the same key
    expect(await served.open(await identify(served.net, 'vendor', 'carol', userKey('carol 2')))).toMatchObject({
      account: { name: 'carol', role: 'vendor' },
    })
    const asVendor = await identify(served.net, 'vendor', 'carol-2', userKey('carol 1'))
    const namesake = await identify(served.net, 'user', 'caroline', replacing.key)
    await expect(served.withdraw(namesake, 1)).rejects.toMatchObject({ code: 'conflict' })
    await expect(served.open(asVendor)).rejects.toMatchObject({ code: 'conflict' })
    await expect(served.open(await identify(served.net, 'bank', 'bank-2'))).rejects.toMatchObject({
      code: 'wrong_role',
    })
    await expect(served.ask(second, 'GET', '/account')).rejects.toMatchObject({ code: 'conflict' })
    await expect(served.ask(await identify(served.net, 'user', 'nobody'), 'GET', '/account')).rejects.toMatchObject({
      code: 'no_account',
    })
  })

  it('of auditors are closed to users with a certificate for the same key', async () => {
    const conflict = { code: 'conflict' }
    const rich = await served.party('auditor', 10n)
    const thief = await identify(served.net, 'user', 'thief', rich.key)
    await expect(served.withdraw(thief, 10)).rejects.toMatchObject(conflict)
    // nor can a user wait under the key of an auditor that has no account yet
    const coming = await identify(served.net, 'auditor', 'coming')
    admit(served.net, coming.certificate)
    await until(() => served.bank.home.members.find('auditor', 'coming'), 1_000)
    await expect(served.open(await identify(served.net, 'user', 'squatter', coming.key))).rejects.toMatchObject(
      conflict,
    )
    const { certificate } = await identify(served.net, 'auditor', 'squatter', coming.key)
    await expect(served.bank.openAccount(certificate)).rejects.toMatchObject(conflict)
  })

  it('of a revoked key get no new tokens from the operator, but those of an earlier order', async () => {
    const user = await served.party('user', 5n)
    const issue = (number: number) =>
      served.ask(served.operator, 'POST', '/issue', { holder: keyText(user), count: 1, order: order(number) })
    const first = await issue(1)
    const { fingerprint } = user.certificate.facts
    revoke(served.net, fingerprint)
    await until(() => served.bank.home.members.isRevoked(fingerprint))
    await expect(issue(2)).rejects.toMatchObject({ code: 'certificate_dead' })
    expect(await issue(1)).toEqual(first)
  })

  it('pay each debit once, also across a new key, and never more than they hold', async () => {
    const first = await identify(served.net, 'user', 'dora', userKey('dora'))
    const next = await identify(served.net, 'user', 'dora', userKey('dora 2'), [keyText(first)])
    const debit = (of: typeof first, amount: string, reference: string) =>
      served.ask(served.operator, 'POST', '/debits', { account: keyText(of), amount, reference })
    await served.open(first)
    await served.bank.deposit(keyText(first), createAmount(70n), 'wire 1')
    await expect(debit(first, '71', 'wire 1')).rejects.toMatchObject({ code: 'insufficient_funds' })
    expect(await debit(first, '50', 'wire 1')).toEqual({ account: expect.objectContaining({ balance: '20' }) })
    const hint = expect.stringContaining('of dora by -50')
    await expect(debit(first, '5', 'wire 1')).rejects.toMatchObject({ code: 'conflict', hint })
    for (const alike of ['wire 1 ', ' wire 1', 'wire\u00a01', 'wire 1\u200b'])
      await expect(debit(first, '5', alike)).rejects.toMatchObject({ code: 'bad_input' })
    await expect(debit(await served.party('user', 50n), '50', 'wire 1')).rejects.toMatchObject({ code: 'conflict' })
    await served.open(next)
    expect(await debit(next, '50', 'wire 1')).toMatchObject({
      account: { balance: '20' },
      bookedBefore: expect.any(String),
    })
    expect((await served.bank.books()).check.faults).toEqual([])
  })

  it('take each deposit once, up to 2^63 - 1', async () => {
    const user = await served.party('user')
    const account = keyText(user)
    const deposit = (amount: string, reference: string) =>
      served.ask(served.operator, 'POST', '/deposits', { account, amount, reference })
    expect(await deposit('70', 'first')).toMatchObject({ account: { balance: '70' } })
    expect(await deposit('70', 'first')).toMatchObject({ account: { balance: '70' } })
    await expect(deposit('71', 'first')).rejects.toMatchObject({ code: 'conflict', fields: { field: 'reference' } })
    await expect(deposit(limits.amount.toString(), 'too much')).rejects.toMatchObject({ code: 'too_large' })
    await expect(
      served.ask(served.operator, 'POST', '/deposits', { account: '00'.repeat(32), amount: '1', reference: 'nobody' }),
    ).rejects.toMatchObject({ code: 'no_account' })
  })

  it('show what moved on them', async () => {
    const user = await served.party('user', 10n)
    await served.withdraw(user, 4)
    const statement = await served.ask<{ rows: object[] }>(user, 'GET', '/statement')
    expect(statement).toMatchObject({
      account: { balance: '6' },
      rows: [
        { kind: 'deposit', amount: '10', balance: '10' },
        { kind: 'issue', amount: '-4', balance: '6', reference: order(1) },
      ],
    })
    expect(await served.ask(served.operator, 'GET', `/statement/${keyText(user)}`)).toEqual(statement)
    const content = { method: 'GET', path: '/statement?format=csv', body: Buffer.from('') }
    const csv = await fetch(served.base + content.path, { headers: signRequest(user, served.peer, content).headers })
    expect(csv.headers.get('link')).toBeNull()
    const [row] = await served.bank.statement(keyText(user))
    vi.spyOn(served.bank, 'statement').mockResolvedValueOnce(Array(statementRowsMax).fill({ ...row, entry: 7 }))
    const full = await fetch(served.base + content.path, { headers: signRequest(user, served.peer, content).headers })
    expect(full.headers.get('link')).toBe('<?format=csv&after=7>; rel="next"')
    expect(csv.headers.get('content-type')).toBe('text/csv; charset=utf-8')
    expect((await csv.text()).split('\r\n')).toEqual([
      'entry,time,kind,reference,amount,balance',
      expect.stringMatching(/^\d+,20.*Z,deposit,r\d+,10,10$/),
      expect.stringMatching(/^\d+,20.*Z,issue,0{31}1,-4,6$/),
      '',
    ])
  })
})

describe('withdrawals', () => {
  it('that have piled up while the ledger stood still are answered one after the other', async () => {
    const user = await served.party('user', 10n)
    const [issue, scan] = [vi.spyOn(served.bank, 'issue'), vi.spyOn(RequestAdmission.prototype, 'scan')]
    onTestFinished(() => void vi.restoreAllMocks())
    served.net.ledger.isHolding = true
    const orders = [1, 2, 3].map(number => served.withdraw(user, 3, number))
    await eventually(() => expect(issue).toHaveResolvedTimes(3), 20_000)
    // a scan must not wait for the ledger
    expect(scan).not.toHaveBeenCalled()
    served.net.ledger.release()
    await Promise.all(orders)
    expect(scan).toHaveBeenCalledTimes(3)
  })

  it('are debited once and give the same tokens again', async () => {
    const user = await served.party('user', 10n)
    const { withdrawn, tokens } = await served.withdraw(user, 6)
    expect(withdrawn).toMatchObject({ order: order(1), balance: '4' })
    expect(tokens.every(({ group }) => toHex(group.holder) === keyText(user))).toBe(true)
    expect((await served.withdraw(user, 6)).withdrawn).toEqual(withdrawn)
    await expect(served.withdraw(user, 5)).rejects.toMatchObject({ code: 'conflict', fields: { field: 'count' } })
    const failure = await served.withdraw(user, 5, 2).catch((error: unknown) => error)
    expect(JSON.parse(JSON.stringify(failure))).toEqual({
      code: 'insufficient_funds',
      message: '5 are needed and the account holds 4',
      hint: 'mupib bank deposit USER AMOUNT',
      balance: '4',
      needed: '5',
    })
    await expect(served.withdraw(await identify(served.net, 'user', 'nobody'), 1)).rejects.toMatchObject({
      code: 'no_account',
    })
    // tokens that the operator issues are paid for as well
    const issued = await served.ask(served.operator, 'POST', '/issue', { holder: keyText(user), count: 3 })
    expect(issued).toMatchObject({ tokens: { length: 3 } })
    await expect(
      served.ask(served.operator, 'POST', '/issue?publish=0', { holder: keyText(user), count: 2 }),
    ).rejects.toMatchObject({
      code: 'insufficient_funds',
    })
  })

  it('are for users whom the auditor trusts, if the policy says so', async () => {
    const user = await served.party('user', 10n)
    const home = { ...served.bank.home, servicesFile: `${served.net.dir}/policy-services.json` }
    policy = createTrustPolicy(home, served.checks, { auditor: 'auditor', minimumBlockSize: 3 })
    await expect(served.withdraw(user, 1)).rejects.toMatchObject({ code: 'unreachable', hint: expect.any(String) })
    let blockSize: number | string | Error = 'x'.repeat(300_000)
    const trusting = createServer({ identity: served.auditor, checks: served.checks })
    const answer = vi.fn(async () => (blockSize instanceof Error ? Promise.reject(blockSize) : { blockSize }))
    trusting.get('/trust/:user', { config: { access: ['bank'] } }, answer)
    const http = await trusting.listen({ port: 0, host: '127.0.0.1' })
    writeFileSync(home.servicesFile, JSON.stringify({ auditor: http }))
    await expect(served.withdraw(user, 1)).rejects.toThrow(/cannot be believed.*answers more than/)
    blockSize = new Error('a bug of the auditor, not of the bank')
    await expect(served.withdraw(user, 1)).rejects.toMatchObject({ code: 'unreachable' })
    for (blockSize of ['3', 3.5])
      await expect(served.withdraw(user, 1)).rejects.toThrow('did not say how far it trusts')
    blockSize = 2
    await expect(served.withdraw(user, 1)).rejects.toMatchObject({
      code: 'blocked',
      fields: { blockSize: 2, minimumBlockSize: 3 },
    })
    answer.mockClear()
    const atOnce = await Promise.all([policy.refusalOf(keyText(user)), policy.refusalOf(keyText(user))])
    expect([...atOnce.map(refusal => refusal?.code), answer.mock.calls.length]).toEqual(['blocked', 'blocked', 1])
    blockSize = 3
    const { withdrawn } = await served.withdraw(user, 1)
    await trusting.close()
    // the policy is not asked again about tokens that are paid for
    expect((await served.withdraw(user, 1)).withdrawn).toEqual(withdrawn)
    await expect(served.withdraw(user, 1, 2)).rejects.toMatchObject({ code: 'unreachable' })
    policy = openPolicy
    expect(await served.ask(user, 'GET', '/account')).toMatchObject({ balance: '9' })
  })
})

it.for([
  ['/withdrawals', '3'],
  ['/returns', '10'],
] as const)(
  'a repeat of %s takes no room once its caller has hung up, while the ledger stands still',
  async ([path, balance]) => {
    const user = await served.party('user', 10n)
    const { ledger } = served.net
    const { tokens } = await served.withdraw(user, 4)
    const body =
      path === '/returns' ? returnToJson(returnWith(ledger.network, user.key, tokens)) : { order: order(2), count: 3 }
    const handle = vi.spyOn(RequestAdmission.prototype, 'handle')
    onTestFinished(() => handle.mockRestore())
    ledger.isHolding = true
    onTestFinished(() => ledger.release())
    for (const calls of [1, 2]) {
      const ending = new AbortController()
      const asked = signedCall(
        { identity: user, checks: served.checks, signal: ending.signal },
        served.peer,
        'POST',
        path,
        body,
      )
      await until(() => handle.mock.calls.length === calls && ledger.waitingRecords === 1)
      ending.abort()
      await expect(asked).rejects.toMatchObject({ code: 'stopped' })
    }
    await until(() => handle.mock.settledResults[1]?.type === 'rejected')
    ledger.release()
    expect(await served.ask(user, 'POST', path, body)).toMatchObject({ balance })
  },
)

describe('returns', () => {
  it('go on behind another of their holder who has hung up, because their tokens may expire', async () => {
    const user = await served.party('user', 2n)
    const { tokens } = await served.withdraw(user, 2)
    const given = tokens.map(token => returnWith(served.net.ledger.network, user.key, [token]))
    await Promise.all(given.map(one => served.bank.returnTokens(one, AbortSignal.abort())))
    expect(served.bank.account(keyText(user)).balance).toBe(2n)
  })

  it('are refunded to their holder only, once, and not for what was spent', async () => {
    const user = await served.party('user', 10n)
    const other = await served.party('user')
    const { tokens } = await served.withdraw(user, 4)
    decideBlock(served.net.ledger, user.key, [payWith(served.net.ledger.network, user.key, [tokens[0]!])])
    const signed = returnWith(served.net.ledger.network, user.key, tokens)
    const body = returnToJson(signed)
    await expect(served.ask(other, 'POST', '/returns', body)).rejects.toMatchObject({ code: 'holder_mismatch' })
    const back = await served.ask<{ tokens: { serial: string; verdict: string }[] }>(user, 'POST', '/returns', body)
    const digest = paymentDigest(served.net.ledger.network, signed)
    expect(back).toMatchObject({ digest, refundedTokens: 3, balance: '9' })
    expect(back.tokens.map(({ verdict }) => verdict)).toEqual(['10', '11', '11', '11'])
    expect(back.tokens[0]!.serial).toMatch(/^bank-\d+-0$/)
    expect(await served.ask(user, 'POST', '/returns', body)).toEqual(back)
    expect(await served.ask(served.operator, 'POST', '/returns', body)).toEqual(back)
  })
})

describe('redemption and transfers', () => {
  const transferTo = (
    payee: Identity,
    amount: bigint,
    name: string,
    parts: Partial<Transfer> = {},
    by = served.auditor,
  ) =>
    statementToJson(
      signStatement(
        {
          kind: 'transfer',
          network: served.net.ledger.network,
          signer: by.certificate.facts.fingerprint,
          payload: sha256Hex(Buffer.from(name)),
          time: Date.now(),
          bank: 'bank',
          payee: payee.key.publicKey,
          amount,
          ...parts,
        },
        by.key,
      ),
    )

  it('pay the auditor for its own blocks, and vendors from its account', async () => {
    const user = await served.party('user', 10n)
    const vendor = await served.party('vendor')
    const { tokens } = await served.withdraw(user, 10)
    const answer = toHex(
      decideBlock(served.net.ledger, user.key, [payWith(served.net.ledger.network, user.key, tokens)]),
    )
    // the auditor of genesis signed it; it may come under another certificate of the same key, but not from another
    // auditor
    const rival = await served.party('auditor')
    await expect(served.ask(rival, 'POST', '/redemptions', { answers: [answer] })).rejects.toMatchObject({
      code: 'wrong_role',
    })
    const redeemed = { user: keyText(user), number: 1, tokens: 10, amount: '10' }
    const pay = (...transfers: object[]) => served.ask(served.auditor, 'POST', '/transfers', { transfers })
    expect(await pay(transferTo(vendor, 8n, 'p1'))).toMatchObject({
      results: [{ state: 'insufficient_funds', amount: '8' }],
      balance: '0',
    })
    expect(await served.ask(served.auditor, 'POST', '/redemptions', { answers: [answer] })).toMatchObject({
      results: [{ ...redeemed, state: 'redeemed' }],
      balance: '10',
    })
    expect(await served.ask(served.operator, 'POST', '/redemptions', { answers: [answer] })).toMatchObject({
      results: [{ ...redeemed, state: 'repeated' }],
      balance: '10',
    })
    await expect(served.ask(served.auditor, 'POST', '/redemptions', { answers: ['00'] })).rejects.toMatchObject({
      code: 'malformed',
    })
    const nobody = await identify(served.net, 'vendor', 'no-account')
    const paid = transferTo(vendor, 8n, 'p1')
    expect(await pay(paid, paid, transferTo(nobody, 1n, 'p2'), transferTo(vendor, 3n, 'p3'))).toMatchObject({
      results: [{ state: 'paid' }, { state: 'repeated' }, { state: 'no_account' }, { state: 'insufficient_funds' }],
      balance: '2',
    })
    // signed again, it is still the same payment
    expect(await pay(transferTo(vendor, 8n, 'p1', { time: 5 }))).toMatchObject({ results: [{ state: 'repeated' }] })
    await expect(pay(transferTo(vendor, 1n, 'p4'), transferTo(vendor, 7n, 'p1'))).rejects.toMatchObject({
      code: 'conflict',
    })
    // a vendor may bring another order for the same payment, or one of an auditor whose account is lost
    const bring = (transfer: object) => served.ask(vendor, 'POST', '/transfers', { transfers: [transfer] })
    const { fingerprint: signer } = served.net.genesis.members.find(({ role }) => role === 'auditor')!.certificate
    expect(await bring(transferTo(vendor, 7n, 'p1', { signer }))).toMatchObject({ results: [{ state: 'repeated' }] })
    const poor = await identify(served.net, 'auditor', 'poor')
    admit(served.net, poor.certificate)
    await until(() => served.bank.home.members.find('auditor', 'poor'), 1_000)
    expect(await bring(transferTo(vendor, 1n, 'p6', {}, poor))).toMatchObject({ results: [{ state: 'no_account' }] })
    expect(await served.ask(served.auditor, 'GET', '/account')).toMatchObject({ balance: '2' })
    expect(await served.ask(vendor, 'GET', '/account')).toMatchObject({ balance: '8' })
    const selfMade = transferTo(vendor, 1n, 'p5', { signer }, vendor)
    await expect(bring(selfMade)).rejects.toMatchObject({ code: 'bad_signature' })
    await expect(pay(transferTo(vendor, 1n, 'p5', {}, rival))).rejects.toMatchObject({ code: 'bad_signature' })
    await expect(pay(transferTo(vendor, 1n, 'p5', { bank: 'bank-2' }))).rejects.toMatchObject({ code: 'bad_input' })
    const otherNetwork = transferTo(vendor, 1n, 'p5', { network: '00'.repeat(32) })
    await expect(pay(otherNetwork)).rejects.toMatchObject({ code: 'wrong_network' })
    const { rows } = await served.ask<{ rows: { kind: string; reference: string }[] }>(
      served.auditor,
      'GET',
      '/statement',
    )
    expect(rows.filter(({ kind }) => kind === 'transfer')).toMatchObject([{ payee: keyText(vendor), amount: '-8' }])
    const { reference } = rows.find(({ kind }) => kind === 'redeem')!
    const paidFor = (record: string) => served.ask(served.operator, 'GET', `/redemptions/${record}`)
    expect(await paidFor(reference)).toMatchObject({ redemption: redeemed })
    expect(await paidFor('00'.repeat(32))).toEqual({})
    const books = await served.ask<{ check: object }>(served.operator, 'GET', '/books')
    expect(books.check).toEqual({ sum: '0', holds: true, faults: [] })
  })

  it('know an auditor by all its certificates, and pay it what it is due under earlier ones', async () => {
    const [user, vendor] = [await served.party('user', 2n), await served.party('vendor')]
    const { tokens } = await served.withdraw(user, 2)
    const payment = payWith(served.net.ledger.network, user.key, tokens)
    const answer = toHex(decideBlock(served.net.ledger, user.key, [payment]))
    const balanceBefore = await served.ask<{ balance: string }>(served.auditor, 'GET', '/account')
    const second = await identify(served.net, 'auditor', 'auditor', keyOf('auditor'))
    const third = await identify(served.net, 'auditor', 'auditor', keyOf('a new key'))
    for (const { certificate } of [second, third]) admit(served.net, certificate)
    const { members } = served.bank.home
    await eventually(() => expect(members.ofCertificate(third.certificate.facts.fingerprint)).toBeDefined())
    const balance = String(BigInt(balanceBefore.balance) + 2n)
    expect(await served.ask(third, 'POST', '/redemptions', { answers: [answer] })).toMatchObject({ balance })
    const first = served.net.genesis.members.find(({ role }) => role === 'auditor')!.certificate
    const transfers = [first, second.certificate.facts].map(({ fingerprint: signer }, i) =>
      transferTo(vendor, 1n, `earlier ${i}`, { signer }),
    )
    expect(await served.ask(third, 'POST', '/transfers', { transfers })).toMatchObject({
      results: [{ state: 'paid' }, { state: 'paid' }],
      balance: balanceBefore.balance,
    })
  })
})
