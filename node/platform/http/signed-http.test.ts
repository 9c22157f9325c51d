// Signed requests and replies over a real socket: who may ask, and that nobody in between can change anything.

import Fastify, { type FastifyInstance } from 'fastify'
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import type { Certificate } from '../../../proto/certificates.ts'
import { zeroDigest } from '../../../proto/crypto/hash.ts'
import type { SigningKey } from '../../../proto/crypto/keys.ts'
import { sodium } from '../../../proto/crypto/sodium.ts'
import { MupibError } from '../../../proto/errors.ts'
import { createRootCertificate, issueCertificate } from '../../../proto/issuing.ts'
import { Members } from '../../../proto/payment/members.ts'
import type { Role } from '../../../proto/records.ts'
import { rootsOf } from '../../../proto/testing/charters.ts'
import { digestOfName, keyOf } from '../../../proto/testing/fixtures.ts'
import { ownService, signedCall } from './client.ts'
import { callerOf } from './handler.ts'
import { CertificateChecks, type Identity } from './identity.ts'
import { createServer } from './server.ts'
import { announcedBytes, signRequest, verifyReply } from './signed-http.ts'

const network = digestOfName('network')
const dayMs = 86_400_000
let members: Members
let root: Certificate
let server: FastifyInstance
let base: string
let bank: Identity
let alice: Identity
let received = 0

const roots = () => rootsOf(root)

async function party(name: string, role: Exclude<Role, 'authority'>, days = 30, seed = name): Promise<Identity> {
  const key = keyOf(`${role} ${seed}`)
  const validity = { notBefore: Date.now() - 60 * dayMs, notAfter: Date.now() + days * dayMs }
  const request = { issuer: root, issuerKey: keyOf('root'), name, role, publicKey: key.publicKey, ...validity }
  return { network, key, certificate: await issueCertificate(request), roots: roots() }
}

beforeAll(async () => {
  const validity = { notBefore: Date.now() - 90 * dayMs, notAfter: Date.now() + 90 * dayMs }
  root = await createRootCertificate({ name: 'authority', key: keyOf('root'), ...validity })
  bank = await party('bank', 'bank')
  alice = await party('alice', 'user')
  const { facts } = bank.certificate
  const member = { name: 'bank', role: 'bank' as const, certificate: facts, tokenValue: 1n }
  members = new Members({ members: [member] })
  server = createServer({ identity: bank, checks: new CertificateChecks(roots(), members) })
  server.get('/status', { config: { access: 'anyone' } }, () => ({ state: 'running' }))
  server.get('/account', { config: { access: ['user'] } }, request => ({ name: callerOf(request).name }))
  server.post('/deposits', request => ({ by: callerOf(request).name, body: request.body }))
  server.post('/orders', { config: { access: ['user'] } }, request => {
    received += 1
    return request.body
  })
  server.get('/refuse', { config: { access: ['user'] } }, () => {
    throw new MupibError('insufficient_funds', 'there is too little', { field: 'amount' })
  })
  server.get('/old', { config: { access: ['user', 'self'] } }, () => {
    throw new MupibError('store_behind', 'this store is an old copy', { hint: 'restore it' })
  })
  server.get('/busy', { config: { access: ['user'] } }, () => {
    received += 1
    throw new MupibError('rate_limited', 'come back at once', { retryAfterMs: 0 })
  })
  base = await server.listen({ host: '127.0.0.1', port: 0 })
})

afterAll(() => server.close())

const peer = () => ({ base, name: 'bank', role: 'bank' as const })
const as = (identity: Identity) => ({ identity, checks: new CertificateChecks(roots()) })
const code = (promise: Promise<unknown>): Promise<string> =>
  promise.then(
    () => 'answered',
    error => (error as MupibError).code,
  )

/** Sends a request after replacing some of what was signed. With `service`, it has a code instead of a signature. */
async function send(
  change: {
    readonly body?: string
    readonly path?: string
    readonly headers?: Record<string, string>
    readonly key?: SigningKey
  },
  service?: Certificate,
): Promise<string> {
  const body = '{"order":1}'
  const identity = change.key ? { ...alice, key: change.key } : alice
  const content = { method: 'POST', path: '/orders', body: Buffer.from(body) }
  const { headers: signed } = signRequest(identity, peer(), content, { service })
  const headers = { ...signed, 'content-type': 'application/json', ...change.headers }
  const response = await fetch(base + (change.path ?? '/orders'), {
    method: 'POST',
    headers,
    body: change.body ?? body,
  })
  const answer = (await response.json()) as { error?: { code: string } }
  return answer.error?.code ?? 'answered'
}

describe('a signed request', () => {
  it('is answered under the name of its certificate, and the reply is the service’s own', async () => {
    expect(await signedCall(as(alice), peer(), 'GET', '/account')).toEqual({ name: 'alice' })
    expect(await signedCall(as(alice), peer(), 'POST', '/orders', { order: 5n })).toEqual({ order: '5' })
    expect(await signedCall(as(alice), peer(), 'GET', '/status')).toEqual({ state: 'running' })
  })

  it.each([
    ['signature', () => undefined],
    ['code', () => bank.certificate],
  ])('changes nothing if any part of it was changed on the way (%s)', async (proof, service) => {
    const before = received
    const tampered = (change: Parameters<typeof send>[0]) => send(change, service())
    expect(await tampered({ body: '{"order":2}' })).toBe('bad_signature')
    expect(await tampered({ path: '/orders?twice=1' })).toBe('bad_signature')
    expect(await tampered({ key: keyOf('mallory') })).toBe('bad_signature')
    expect(await tampered({ headers: { 'mupib-time': String(Date.now() - 1) } })).toBe('bad_signature')
    expect(await tampered({ headers: { 'mupib-time': String(Date.now() - 400_000) } })).toBe('times')
    expect(await tampered({ headers: { 'mupib-to': 'bank/bank-2' } })).toBe('bad_signature')
    expect(await tampered({ headers: { 'mupib-to': 'auditor/bank' } })).toBe('bad_signature')
    expect(await tampered({ headers: { 'mupib-to': 'constructor/bank' } })).toBe('bad_signature')
    expect(await tampered({ headers: { 'mupib-nonce': '00'.repeat(16) } })).toBe('bad_signature')
    expect(await tampered({ headers: { 'mupib-body': '00'.repeat(32) } })).toBe('bad_signature')
    expect(await tampered({ headers: { 'content-type': 'text/plain' } })).toBe('bad_input')
    expect(await tampered({ headers: { 'mupib-certificate': 'no certificate' } })).toBe('bad_certificate')
    expect(await tampered({ headers: { 'mupib-certificate': 'A'.repeat(8_196) } })).toBe('too_large')
    expect(await tampered({ headers: { [`mupib-${proof}`]: 'x' } })).toBe('bad_signature')
    expect(received).toBe(before)
    expect(await tampered({})).toBe('answered')
  })

  it('has one way to write its length, because no signature covers that', () => {
    expect(announcedBytes({ 'content-length': '0' })).toBe(0)
    expect(() => announcedBytes({ 'content-length': '00' })).toThrow(expect.objectContaining({ code: 'bad_input' }))
  })

  it('is refused without a signature, of a wrong role, and with a certificate that is dead, over, or of another root', async () => {
    expect((await fetch(`${base}/account`)).status).toBe(401)
    const vendor = await party('shop', 'vendor')
    expect(await code(signedCall(as(vendor), peer(), 'GET', '/account'))).toBe('wrong_role')
    expect(await code(signedCall(as(alice), peer(), 'POST', '/deposits', {}))).toBe('wrong_role')
    const gone = await party('gone', 'user')
    const heading = { network, signer: root.facts.fingerprint, number: 1, previous: zeroDigest }
    members.apply({ kind: 'revocation', ...heading, certificate: gone.certificate.facts.fingerprint, reason: 'stolen' })
    expect(await code(signedCall(as(gone), peer(), 'GET', '/account'))).toBe('certificate_dead')
    expect(await code(signedCall(as(await party('old', 'user', -1)), peer(), 'GET', '/account'))).toBe(
      'certificate_dead',
    )
    const validity = { notBefore: Date.now() - dayMs, notAfter: Date.now() + dayMs }
    const other = await createRootCertificate({ name: 'authority', key: keyOf('other root'), ...validity })
    const key = keyOf('foreigner')
    const certificate = await issueCertificate({
      issuer: other,
      issuerKey: keyOf('other root'),
      name: 'foreigner',
      role: 'user',
      publicKey: key.publicKey,
      ...validity,
    })
    expect(await code(signedCall(as({ ...alice, key, certificate }), peer(), 'GET', '/account'))).toBe(
      'bad_certificate',
    )
  })

  it('is refused with a certificate that has not begun, or with any certificate of a member that has ended', async () => {
    const { der, facts } = (await party('bank', 'bank', 30, 'spare')).certificate
    expect(() => new CertificateChecks(roots()).check(der, ['bank'], facts.notBefore - 1)).toThrow('not valid now')
    const member = { name: 'bank', role: 'bank', certificate: bank.certificate.facts, tokenValue: 1n } as const
    const told = new Members({ members: [member] })
    const heading = { network, signer: root.facts.fingerprint, number: 1, previous: zeroDigest }
    told.apply({ kind: 'membership', action: 'end', ...heading, ...member })
    expect(() => new CertificateChecks(roots(), told).check(der, ['bank'], undefined)).toThrow('was revoked')
  })

  it('lets whoever holds the service’s key act as its operator, and nobody else', async () => {
    expect(await signedCall(as(bank), peer(), 'POST', '/deposits', { a: 1 })).toEqual({ by: 'bank', body: { a: 1 } })
    expect(await code(signedCall(as(bank), peer(), 'GET', '/account'))).toBe('wrong_role')
    const namesake = await party('bank', 'vendor')
    expect(await code(signedCall(as(namesake), peer(), 'POST', '/deposits', {}))).toBe('wrong_role')
  })

  it('of an operator is answered only by the operator’s key, under any of its certificates', async () => {
    const renewed = await party('bank', 'bank', 60)
    expect(await code(ownService(renewed, base)('POST', '/deposits', {}))).toBe('answered')
    const thief = createServer(as(await party('bank', 'bank', 30, 'former key')))
    onTestFinished(() => thief.close())
    thief.post('/deposits', { config: { access: ['bank'] } }, () => ({}))
    const elsewhere = await thief.listen({ host: '127.0.0.1', port: 0 })
    const deposit = ownService(bank, elsewhere)('POST', '/deposits', {})
    await expect(deposit).rejects.toMatchObject({ code: 'unreachable', fields: { fault: 'bad_signature' } })
  })
})

it.each([{ name: 'bank-2' }, { role: 'auditor' as const }])(
  'a request that was signed for %j is refused',
  async other => {
    const { headers } = signRequest(alice, { ...peer(), ...other }, account)
    expect((await replyTo(headers)).status).toBe(401)
  },
)

const account = { method: 'GET', path: '/account', body: new Uint8Array(0) }

async function replyTo(headers: Record<string, string>) {
  const response = await fetch(base + account.path, { headers })
  const body = new Uint8Array(await response.arrayBuffer())
  return { status: response.status, headers: Object.fromEntries(response.headers), body }
}

/** Both ways to prove a request, and with it the reply. */
const proofs = [
  ['signature', () => ({})],
  ['code', () => ({ service: bank.certificate })],
] as const

describe('a signed reply', () => {
  it('brings a refusal as the service’s own', async () => {
    const refused = signedCall(as(alice), peer(), 'GET', '/refuse')
    await expect(refused).rejects.toMatchObject({ code: 'insufficient_funds', fields: { field: 'amount' } })
  })

  it('that does not come names the party that is away', async () => {
    const asked = signedCall(as(alice), { ...peer(), base: 'http://127.0.0.1:1' }, 'GET', '/account')
    await expect(asked).rejects.toMatchObject({
      code: 'unreachable',
      message: 'bank does not answer at http://127.0.0.1:1',
    })
  })

  it('is not believed if nobody signed it, not even as a refusal', async () => {
    const other = Fastify()
    other.get('/account', (_request, reply) =>
      reply.status(409).send({ error: { code: 'insufficient_funds', message: 'says whoever is on the way' } }),
    )
    const elsewhere = { ...peer(), base: await other.listen({ host: '127.0.0.1', port: 0 }) }
    expect(await code(signedCall(as(alice), elsewhere, 'GET', '/account'))).toBe('unreachable')
    await other.close()
  })

  it.each(proofs)('does not pass if its body, status or request is another (%s)', async (_, proof) => {
    const request = signRequest(alice, peer(), account, proof())
    const reply = await replyTo(request.headers)
    const verified = (change: Partial<typeof reply>, signed = request.signed) =>
      verifyReply(new CertificateChecks(roots()), peer(), signed, { ...reply, ...change }, Date.now())
    expect(verified({}).name).toBe('bank')
    expect(() => verified({ body: Buffer.from('{"name":"bob"}') })).toThrow(/signed/)
    expect(() => verified({ status: 201 })).toThrow(/signed/)
    expect(() => verified({}, signRequest(alice, peer(), account, proof()).signed)).toThrow(/signed/)
    expect(() => verified({ headers: {} })).toThrow(/header/)
  })

  it('does not pass if another service signed it', async () => {
    const { headers, signed } = signRequest(alice, peer(), account)
    const reply = await replyTo(headers)
    const from = { name: 'other-bank', role: 'bank' } as const
    expect(() => verifyReply(new CertificateChecks(roots()), from, signed, reply, Date.now())).toThrow(/signed by bank/)
  })

  it.each(proofs)(
    'is for nobody else who asks the same, and for no other time that it is asked (%s)',
    async (_, proof) => {
      const time = Date.now()
      const { signed } = signRequest(alice, peer(), account, { ...proof(), time })
      for (const other of [await party('bob', 'user'), alice]) {
        const reply = await replyTo(signRequest(other, peer(), account, { ...proof(), time }).headers)
        expect(reply.status).toBe(200)
        const verified = () => verifyReply(new CertificateChecks(roots()), peer(), signed, reply, time)
        expect(verified).toThrow(/not what bank signed/)
      }
    },
  )

  it.each(proofs)('cannot be replaced by the refusal of a garbled copy of the request (%s)', async (name, proof) => {
    const { headers, signed } = signRequest(alice, peer(), account, proof())
    const header = `mupib-${name}`
    const refusal = await replyTo({ ...headers, [header]: '0'.repeat(headers[header]!.length) })
    expect(refusal.status).toBe(401)
    const verified = () => verifyReply(new CertificateChecks(roots()), peer(), signed, refusal, Date.now())
    expect(verified).toThrow(/not what bank signed/)
  })

  it.each(proofs)('cannot be the refusal of a copy with another body or content type (%s)', async (_, proof) => {
    const body = Buffer.from('{"order":1}')
    const { headers, signed } = signRequest(alice, peer(), { method: 'POST', path: '/orders', body }, proof())
    const copies = [
      { type: 'text/plain', content: body },
      { type: 'application/json', content: Buffer.from('{"order":2}') },
    ]
    for (const { type, content } of copies) {
      const response = await fetch(`${base}/orders`, {
        method: 'POST',
        headers: { ...headers, 'content-type': type },
        body: content,
      })
      const refusal = {
        status: response.status,
        headers: Object.fromEntries(response.headers),
        body: new Uint8Array(await response.arrayBuffer()),
      }
      expect(refusal.status).toBeGreaterThanOrEqual(400)
      expect(() => verifyReply(new CertificateChecks(roots()), peer(), signed, refusal, Date.now())).toThrow()
    }
  })

  it.each(proofs)('is not believed if the service was revoked since the request (%s)', async (_, proof) => {
    const { headers, signed } = signRequest(alice, peer(), account, proof())
    const reply = await replyTo(headers)
    const { facts } = bank.certificate
    const told = new Members({ members: [{ name: 'bank', role: 'bank', certificate: facts, tokenValue: 1n }] })
    const checks = new CertificateChecks(roots(), told)
    expect(verifyReply(checks, peer(), signed, reply, Date.now()).name).toBe('bank')
    const heading = { network, signer: root.facts.fingerprint, number: 1, previous: zeroDigest }
    told.apply({ kind: 'revocation', ...heading, certificate: facts.fingerprint, reason: 'stolen' })
    expect(() => verifyReply(checks, peer(), signed, reply, Date.now())).toThrow(/revoked/)
  })
})

describe('a code', () => {
  it('takes the place of all signatures once the service has answered, until its key changes', async () => {
    const signed = vi.spyOn(sodium!, 'crypto_sign_detached')
    const caller = as(alice)
    const ask = async (): Promise<number> => {
      signed.mockClear()
      expect(await signedCall(caller, peer(), 'GET', '/account')).toEqual({ name: 'alice' })
      return signed.mock.calls.length
    }
    expect([await ask(), await ask(), await ask()]).toEqual([2, 0, 0])
    // as if the service had answered under another key before
    caller.checks.heard((await party('bank', 'bank', 30, 'before')).certificate)
    expect([await ask(), await ask()]).toEqual([3, 0])
    signed.mockRestore()
  })

  it('that the service cannot read leaves only the rest of the time for a signed request', async () => {
    const caller = { ...as(alice), limitMs: 100_000 }
    caller.checks.heard((await party('bank', 'bank', 30, 'before')).certificate)
    const timers = vi.spyOn(globalThis, 'setTimeout')
    expect(await signedCall(caller, peer(), 'GET', '/account')).toEqual({ name: 'alice' })
    const [first, second] = timers.mock.calls.flatMap(([, ms]) => (Number(ms) > 70_000 ? [Number(ms)] : []))
    timers.mockRestore()
    expect(second).toBeLessThan(first!)
  })

  it('is worth nothing under a key that neither party has', async () => {
    const mallory = { ...alice, key: keyOf('mallory') }
    const { headers } = signRequest(mallory, peer(), account, { service: bank.certificate })
    expect((await replyTo(headers)).status).toBe(401)
  })
})

it('does not ask again at once, although a service says so', async () => {
  const before = received
  expect(await code(signedCall({ ...as(alice), limitMs: 900 }, peer(), 'GET', '/busy'))).toBe('rate_limited')
  expect(received - before).toBe(1)
})

it("a service's trouble with its store is put down to it, and only its operator is told what to do", async () => {
  await expect(signedCall(as(alice), peer(), 'GET', '/old')).rejects.toMatchObject({
    code: 'store_behind',
    message: 'bank is out of order: this store is an old copy',
    hint: 'try again later, or tell the operator of bank',
    fields: { party: 'bank' },
  })
  await expect(ownService(bank, base)('GET', '/old')).rejects.toMatchObject({ hint: 'restore it' })
})
