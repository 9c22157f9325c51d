// Which requests a service accepts, seen from outside: it refuses before it reads a body, and a greedy caller delays
// only itself.

import { once } from 'node:events'
import { type ClientRequest, request as httpRequest, type IncomingMessage } from 'node:http'
import { connect } from 'node:net'
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { MupibError } from '../../../proto/errors.ts'
import { limits } from '../../../proto/limits.ts'
import { certificateToText } from '../../../proto/payment/certificate-text.ts'
import { Members } from '../../../proto/payment/members.ts'
import { fieldsOfPayment } from '../../../proto/payment/payment.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import { createTestNetwork, type TestNetwork } from '../../testing/client.ts'
import { identify } from '../../testing/parties/bank.ts'
import { until } from '../../testing/waiting.ts'
import { connectionsMax } from '../runtime/connections-max.ts'
import { costOfEach } from './batcher.ts'
import { type Peer, signedCall } from './client.ts'
import { exchange } from './exchange.ts'
import { CertificateChecks, type Identity } from './identity.ts'
import { machineSpeed } from './machine-speed.ts'
import { bodyLimits } from './request.ts'
import { createServer } from './server.ts'
import { type PartyName, signRequest } from './signed-http.ts'

let net: TestNetwork
let server: ReturnType<typeof createServer>
let bank: Peer
let members: Members
let mallory: Identity
let bob: Identity
let vendor: Identity
let operator: Identity
/** Ends of the slow requests that have begun. */
let scans: ((result: object) => void)[]

/** Starts the service on a machine that checks so many signatures a second. */
async function start(checksPerSecond: number): Promise<void> {
  const speed = vi.spyOn(machineSpeed, 'checksPerSecond').mockReturnValue(checksPerSecond)
  scans = []
  net = await createTestNetwork()
  operator = await identify(net, 'bank', 'bank', keyOf('bank'))
  mallory = await identify(net, 'user', 'mallory')
  bob = await identify(net, 'user', 'bob')
  vendor = await identify(net, 'vendor', 'kiosk')
  members = new Members(net.genesis)
  server = createServer({ identity: operator, checks: new CertificateChecks(operator.roots, members) })
  speed.mockRestore()
  const ofUsers = { access: ['user'] } as const
  const inVain = (): Promise<never> => Promise.reject(new MupibError('bad_input', 'in vain'))
  server.get('/status', { config: { access: 'anyone' } }, () => ({ state: 'running' }))
  server.post(
    '/orders',
    { config: { access: ['user', 'vendor', 'self'] }, bodyLimit: bodyLimits.batch },
    request => request.body,
  )
  server.post('/notes', { config: ofUsers }, request => request.body)
  server.post('/proofs', { config: { ...ofUsers, cost: () => 1_500 } }, inVain)
  server.post('/ruin', { config: { ...ofUsers, cost: () => 30_000 } }, inVain)
  server.get('/costly', { config: { access: ['vendor'], cost: () => 30_000 } }, () => ({}))
  server.get('/share', { config: { access: ['user', 'vendor'], cost: () => 3_000 } }, () => ({}))
  server.get('/padding', { config: ofUsers }, () => Array(200_000).fill({}))
  server.get('/statement', { config: ofUsers }, () => ({ text: 'x'.repeat(17 * 1024 * 1024) }))
  server.get('/news', { config: { access: ['user', 'vendor'] } }, () => new Promise(end => scans.push(end)))
  server.get('/history', { config: { ...ofUsers, isScan: true } }, () => new Promise(end => scans.push(end)))
  server.get('/books', { config: { isScan: true } }, () => new Promise(end => scans.push(end)))
  server.get('/accounts', { config: { isScan: true } }, () => ({}))
  server.post('/slow', { config: ofUsers, bodyLimit: bodyLimits.batch }, () => new Promise(end => scans.push(end)))
  server.post('/once', { config: ofUsers }, async () => {
    if (scans.length > 0) return {}
    await new Promise(end => scans.push(end))
    throw new MupibError('insufficient_funds', 'not yet')
  })
  server.post('/never', { config: ofUsers }, () => Promise.reject(new MupibError('conflict', 'never')))
  /** Stands for two seconds of computing, a few promises away from where the request was let through. */
  const toil = async (): Promise<never> => {
    for (let step = 0; step < 5; step++) await Promise.resolve()
    vi.advanceTimersByTime(2_000)
    return inVain()
  }
  server.post('/toil/handler', { config: ofUsers }, toil)
  server.post('/toil/body', { config: ofUsers, preValidation: toil }, () => ({}))
  server.post('/toil/paid', { config: { ...ofUsers, cost: () => 20_000 } }, toil)
  bank = { base: await server.listen({ host: '127.0.0.1', port: 0 }), name: 'bank', role: 'bank' }
}

async function stop(): Promise<void> {
  await server.close()
  await net.close()
}

beforeEach(() => start(10_000))
afterEach(stop)

/** By default there is no time to try again after a refusal. */
const ask = (identity: Identity, method: 'GET' | 'POST', path: string, body?: unknown, limitMs = 1_000) =>
  signedCall({ identity, checks: new CertificateChecks(identity.roots), limitMs }, bank, method, path, body)

const announced: ClientRequest[] = []

/** Announces a body and sends none of it. Resolves with the refusal, if one comes anyway. */
const announce = (by: Identity | undefined, bytes: number, to: PartyName = bank): Promise<string> =>
  sendHeaders(by ? headersOfOrder(by, bytes, to) : {}, bytes)

const headersOfOrder = (by: Identity, bytes: number, to: PartyName = bank): Record<string, string> =>
  signRequest(by, to, { method: 'POST', path: '/orders', body: Buffer.alloc(bytes, '1') }).headers

function sendHeaders(signed: Record<string, string>, bytes: number): Promise<string> {
  return new Promise(resolve => {
    const headers = { ...signed, 'content-type': 'application/json', 'content-length': bytes }
    const request = httpRequest(new URL('/orders', bank.base), { method: 'POST', headers }, async response => {
      const chunks = await response.toArray()
      request.destroy()
      resolve(JSON.parse(Buffer.concat(chunks).toString()).error.code)
    })
    announced.push(request)
    request.on('error', () => resolve('closed'))
    request.flushHeaders()
  })
}

/** Has users take all but a megabyte of the room for bodies. */
async function fillWithBodies(): Promise<void> {
  for (const [at, megabytes] of [8, 8, 8, 4, 2, 1].entries()) {
    const user = await identify(net, 'user', `user-${at}`)
    void announce(user, megabytes * 1024 * 1024)
    await once(server.server, 'request')
  }
}

/** Signs a request without a body. Returns a function that sends it, as often as one likes, and returns the status. */
function recorded(by: Identity, method: 'GET' | 'POST', path: string): () => Promise<number> {
  const request = { method, path, body: new Uint8Array(0) }
  const { headers } = signRequest(by, bank, request)
  const rest = { url: new URL(path, bank.base), limitMs: 10_000, signal: undefined, replyBytesMax: 1_000 }
  return async () => (await exchange({ ...request, headers, ...rest })).status
}

/** Sends a signed request without a connection. */
function inject(by: Identity, method: 'GET' | 'POST', path: string, body = '') {
  const { headers } = signRequest(by, bank, { method, path, body: Buffer.from(body) })
  const type = body ? { 'content-type': 'application/json' } : {}
  return server.inject({ method, url: path, headers: { ...headers, ...type }, body })
}

describe('a service', () => {
  it('refuses a copy of a request that it has refused, but not a new one', async () => {
    const send = recorded(bob, 'POST', '/once')
    let arrived = 0
    server.server.on('request', () => arrived++)
    const together = Promise.all([send(), send()])
    await until(() => arrived === 2 && scans.length === 1)
    scans[0]!({})
    expect([...(await together), await send()]).toEqual([409, 429, 429])
    expect(await ask(bob, 'POST', '/once')).toEqual({})
  })

  it('refuses a request whose caller is revoked before its body has come', async () => {
    const isDead = vi.spyOn(members, 'isDead')
    const refusal = announce(mallory, 2)
    await until(() => isDead.mock.calls.length > 0)
    isDead.mockReturnValue(true)
    announced.at(-1)!.end('11')
    expect(await refusal).toBe('certificate_dead')
  })

  it('still refuses a copy after so many other refusals that it has forgotten this one', async () => {
    const send = recorded(bob, 'POST', '/once')
    const first = send()
    await until(() => scans.length === 1)
    scans[0]!({})
    expect(await first).toBe(409)
    for (let count = 0; count < 256; count++) expect(await recorded(bob, 'POST', '/never')()).toBe(409)
    expect(await send()).toBe(429)
    expect(await ask(bob, 'POST', '/once')).toEqual({})
  })

  it('counts the body of a caller who has hung up until it is done with it', async () => {
    const { checks, body } = { checks: new CertificateChecks(mallory.roots), body: ['x'.repeat(7_000_000)] }
    for (const begun of [1, 2]) {
      const hanging = new AbortController()
      const asked = signedCall({ identity: mallory, checks, signal: hanging.signal }, bank, 'POST', '/slow', body)
      await until(() => scans.length === begun)
      hanging.abort()
      await expect(asked).rejects.toMatchObject({ code: 'stopped' })
    }
    await ask(bob, 'POST', '/notes', {}, 30_000)
    expect(await announce(mallory, 7_000_000)).toBe('rate_limited')
    for (const end of scans) end({})
  })

  it('scans its store for each caller once at a time, and not for one who has hung up', async () => {
    let arrived = 0
    server.server.on('request', () => arrived++)
    const hanging = new AbortController()
    const caller = { identity: mallory, checks: new CertificateChecks(mallory.roots), signal: hanging.signal }
    const asked = Promise.allSettled([1, 2, 3].map(() => signedCall(caller, bank, 'GET', '/history')))
    await until(() => arrived === 3 && scans.length === 1)
    hanging.abort()
    await asked
    const answered = ask(bob, 'GET', '/history', undefined, 30_000)
    await until(() => scans.length >= 2)
    for (const end of scans) end({})
    await answered
    expect(scans).toHaveLength(2)
  })

  it('answers its operator about something else during a long scan', async () => {
    const books = ask(operator, 'GET', '/books', undefined, 30_000)
    await until(() => scans.length === 1)
    await ask(operator, 'GET', '/accounts', undefined, 10_000).finally(() => scans[0]!({}))
    await books
  })

  it('scans for copies of a request once at a time, and does not have its signer wait for them', async () => {
    const send = recorded(operator, 'GET', '/books')
    let arrived = 0
    server.server.on('request', () => arrived++)
    const all = Promise.all([send(), send(), send()])
    await until(() => arrived === 3 && scans.length >= 2)
    await ask(bob, 'POST', '/notes', {}, 30_000)
    expect(scans).toHaveLength(2)
    scans[0]!({})
    const own = ask(operator, 'GET', '/books', undefined, 30_000)
    await until(() => scans.length === 3)
    scans[2]!({})
    await own
    scans[1]!({})
    await until(() => scans.length === 4)
    scans[3]!({})
    await all
  })

  it("takes nothing of a vendor's share for copies of its request, and little of anybody's", async () => {
    const headers = headersOfOrder(vendor, 7_000_000)
    void sendHeaders(headers, 7_000_000)
    await once(server.server, 'request')
    expect(await sendHeaders(headers, 7_000_000)).toBe('rate_limited')
    const order = { text: 'x'.repeat(3_000_000) }
    expect(await ask(vendor, 'POST', '/orders', order, 20_000)).toEqual(order)
  })

  it('has no user wait for copies', async () => {
    vi.useFakeTimers({ toFake: ['performance'] })
    onTestFinished(() => void vi.useRealTimers())
    const repeated = recorded(vendor, 'GET', '/costly')
    await repeated()
    vi.advanceTimersByTime(5_000)
    expect([await repeated(), await recorded(mallory, 'POST', '/ruin')()]).toEqual([200, 400])
    for (let count = 0; count < 2; count++) await ask(bob, 'GET', '/status', undefined, 20_000)
  })

  it('keeps room for the bodies of a vendor when users have taken the rest', async () => {
    await fillWithBodies()
    expect(await announce(bob, 1_000_000)).toBe('rate_limited')
    const order = { text: 'x'.repeat(1_000_000) }
    expect(await ask(vendor, 'POST', '/orders', order, 20_000)).toEqual(order)
  })

  it('keeps room for the requests of a vendor when users have taken the rest', async () => {
    const poll = (by: Identity) => inject(by, 'GET', '/news').then(({ statusCode }) => statusCode)
    const users: Identity[] = []
    for (let share = connectionsMax() >> 2; share >= 8; share >>= 1) {
      const [user, open] = [await identify(net, 'user', `user-${share}`), scans.length + share]
      users.push(user)
      for (let count = 0; count < share; count++) void poll(user)
      await until(() => scans.length === open, 30_000)
    }
    expect((await inject(users[0]!, 'GET', '/status')).body).toContain('too many open requests')
    const open = scans.length + 16
    const polls = Array.from({ length: 16 }, () => poll(vendor))
    await Promise.race([until(() => scans.length === open), ...polls])
    for (const end of scans) end({})
    expect(await Promise.all(polls)).toEqual(Array(16).fill(200))
  })

  it('refuses by the headers, and waits for no body', async () => {
    expect(await announce(undefined, 1_000)).toBe('bad_signature')
    expect(await announce({ ...mallory, key: bob.key }, 1_000)).toBe('bad_signature')
    expect(await announce(mallory, 1_000, { role: 'bank', name: 'other-bank' })).toBe('bad_signature')
    expect(await announce(mallory, bodyLimits.batch + 1)).toBe('too_large')
  })

  it('refuses a body that is not JSON, and an unsigned one even for an open page', async () => {
    expect((await inject(mallory, 'POST', '/notes', '{')).body).toContain('the body is not JSON')
    expect((await server.inject({ url: '/status', body: '{}' })).body).toContain('a request with a body is signed')
  })

  it('reads no long address', async () => {
    expect(await recorded(bob, 'GET', `/status?${'a&'.repeat(2_000)}`)()).toBe(400)
  })

  it('takes no payment apart that is a text, or has many fields', () => {
    for (const value of ['x'.repeat(100), { ...Array(100).fill(0) }])
      expect(() => fieldsOfPayment(value)).toThrow(expect.objectContaining({ code: 'bad_input' }))
  })

  it('takes small bodies unless a route asks for more', async () => {
    const note = { text: 'x'.repeat(bodyLimits.usual) }
    await expect(ask(bob, 'POST', '/notes', note, 20_000)).rejects.toMatchObject({ code: 'too_large' })
    expect(await ask(bob, 'POST', '/orders', note, 20_000)).toEqual(note)
  })

  it('parses no body with a huge number of values, nor does its caller', async () => {
    const refused = { code: 'too_large' }
    const values = Array(40_000).fill(0)
    await expect(ask(bob, 'POST', '/orders', values, 20_000)).rejects.toMatchObject(refused)
    expect(await ask(operator, 'POST', '/orders', values, 20_000)).toEqual(values)
    await expect(ask(operator, 'POST', '/orders', Array(200_000).fill({}), 20_000)).rejects.toMatchObject(refused)
    await expect(ask(bob, 'GET', '/padding', undefined, 20_000)).rejects.toMatchObject(refused)
  })

  it("keeps nothing of a caller's share for recorded requests that somebody pipelines", async () => {
    const { headers } = signRequest(bob, bank, { method: 'GET', path: '/news', body: new Uint8Array() })
    const lines = Object.entries({ host: 'bank', ...headers }).map(([name, value]) => `${name}: ${value}\r\n`)
    const socket = connect(Number(new URL(bank.base).port), '127.0.0.1').on('error', () => {})
    socket.write(`GET /news HTTP/1.1\r\n${lines.join('')}\r\n`.repeat(1_100))
    await until(() => socket.destroyed)
    expect(await ask(bob, 'POST', '/notes', {}, 20_000)).toEqual({})
  })

  it('keeps only so many long replies for a caller that does not read', async () => {
    const begin = (by: Identity) =>
      new Promise<IncomingMessage>((resolve, reject) => {
        const { headers } = signRequest(by, bank, { method: 'GET', path: '/statement', body: new Uint8Array() })
        httpRequest(new URL('/statement', bank.base), { headers, agent: false }, resolve).on('error', reject).end()
      })
    const [ofBob, older, newer] = [await begin(bob), await begin(mallory), await begin(mallory)]
    await expect(older.toArray()).rejects.toMatchObject({ code: 'ECONNRESET' })
    await Promise.all([ofBob.toArray(), newer.toArray()])
  })

  it('keeps no more bodies of one caller than it leaves room for', async () => {
    const refusals = Array.from({ length: 3 }, () => announce(mallory, bodyLimits.batch))
    expect(await Promise.race(refusals)).toBe('rate_limited')
    const order = { text: 'x'.repeat(1_000_000) }
    expect(await ask(bob, 'POST', '/orders', order, 20_000)).toEqual(order)
  })

  it('says when to try again, and its caller does', async () => {
    const refusals = Array.from({ length: 10 }, () => announce(mallory, bodyLimits.batch))
    expect(await Promise.race(refusals)).toBe('rate_limited')
    const order = { text: 'x'.repeat(1_000_000) }
    await expect(ask(mallory, 'POST', '/orders', order)).rejects.toMatchObject({
      code: 'rate_limited',
      fields: { retryAfterMs: expect.any(Number) },
    })
    const served = ask(mallory, 'POST', '/orders', order, 20_000)
    for (const request of announced.splice(0)) request.destroy()
    expect(await served).toEqual(order)
  })

  it('charges payments for certificates that it has to read, and for no more tokens than it would check', () => {
    const checks = new CertificateChecks(bob.roots)
    checks.check(bob.certificate.der, ['user'], Date.now())
    const by = ({ certificate }: Identity, tokens: number) => ({
      certificate: certificateToText(certificate),
      payment: { tokens: new Array(tokens) },
    })
    expect(costOfEach({ payments: [by(bob, 1), by(bob, 1)] }, checks)).toBe(4)
    expect(costOfEach({ payments: [by(bob, 1), by(mallory, 1)] }, checks)).toBe(19)
    expect(costOfEach(by(bob, 500_000), checks)).toBe(1 + limits.blockTokens)
  })

  it('has no signed caller wait for strangers, however many addresses they have', async () => {
    // shares do not grow back while the clock stands
    vi.useFakeTimers({ toFake: ['performance'] })
    const strangers = Array.from({ length: 700 }, (_, n) =>
      server.inject({ url: '/unknown', remoteAddress: `10.0.${n >> 8}.${n & 255}` }),
    )
    await Promise.race(strangers)
    onTestFinished(() => void vi.useRealTimers())
    expect(await ask(bob, 'POST', '/notes', {}, 20_000)).toEqual({})
    // nor for a refusal, after which it would try again
    await fillWithBodies()
    expect(await announce(vendor, bodyLimits.batch)).toBe('rate_limited')
    vi.useRealTimers()
    await Promise.all(strangers)
  })

  it('has no vendor wait for users, however many have used up their shares', async () => {
    // shares do not grow back while the clock stands
    vi.useFakeTimers({ toFake: ['performance'] })
    onTestFinished(() => void vi.useRealTimers())
    for (const user of [mallory, bob]) await expect(ask(user, 'POST', '/ruin', {}, 20_000)).rejects.toThrow('in vain')
    for (let count = 0; count < 2; count++) await ask(vendor, 'GET', '/status', undefined, 20_000)
  })

  it('gives users half the time that other parties get', async () => {
    vi.useFakeTimers({ toFake: ['performance'] })
    onTestFinished(() => void vi.useRealTimers())
    const order: string[] = []
    await ask(bob, 'GET', '/share', undefined, 20_000)
    const arrived = once(server.server, 'request')
    const again = ask(bob, 'GET', '/share', undefined, 20_000).then(() => order.push('user'))
    await arrived
    for (let count = 0; count < 2; count++) await ask(vendor, 'GET', '/share', undefined, 20_000)
    order.push('vendor')
    vi.advanceTimersByTime(5_000)
    await again
    expect(order).toEqual(['vendor', 'user'])
  })

  it.each([
    [5_000, 1],
    [20_000, 4],
    [80_000, 14],
  ])(
    'on a machine that checks %i signatures a second, admits %i costly requests of a user at once',
    async (speed, admitted) => {
      await stop()
      await start(speed)
      vi.useFakeTimers({ toFake: ['performance'] })
      onTestFinished(() => void vi.useRealTimers())
      for (let count = 0; count < admitted; count++)
        await expect(ask(bob, 'POST', '/proofs', {}, 20_000)).rejects.toThrow('in vain')
      const order: string[] = []
      const arrived = once(server.server, 'request')
      const next = ask(bob, 'GET', '/status', undefined, 20_000).then(() => order.push('user'))
      await arrived
      await ask(vendor, 'GET', '/status', undefined, 20_000)
      order.push('vendor')
      vi.advanceTimersByTime(5_000)
      await next
      expect(order).toEqual(['vendor', 'user'])
    },
  )

  it('takes the quickest signature check for the speed of its machine, and a clock that stands for a very fast one', () => {
    let [now, reads] = [0, 0]
    const clock = vi.spyOn(performance, 'now').mockImplementation(() => (now += ++reads === 20 ? 0.25 : 4))
    onTestFinished(() => clock.mockRestore())
    expect(machineSpeed.checksPerSecond()).toBe(4_000)
    clock.mockReturnValue(0)
    expect(machineSpeed.checksPerSecond()).toBe(200_000)
  })

  it('does nothing for a caller that has hung up while it waited for its turn', async () => {
    vi.useFakeTimers({ toFake: ['performance'] })
    onTestFinished(() => void vi.useRealTimers())
    await expect(ask(mallory, 'POST', '/toil/handler', {}, 20_000)).rejects.toThrow('in vain')
    const arrived = once(server.server, 'request')
    const { headers } = signRequest(mallory, bank, { method: 'POST', path: '/slow', body: new Uint8Array(0) })
    // not by our own client, which would send it again
    const lost = once(httpRequest(new URL('/slow', bank.base), { method: 'POST', headers }).end(), 'error')
    const [{ socket }] = await arrived
    await Promise.all([once(socket.destroy(), 'close'), lost])
    vi.advanceTimersByTime(5_000)
    await ask(mallory, 'POST', '/notes', {}, 20_000)
    expect(scans).toEqual([])
  })

  it.each([
    ['by the estimate of its route', ['/proofs', '/proofs']],
    ['in a handler that has no estimate', ['/toil/handler']],
    ['before the handler', ['/toil/body']],
    ['at once, having paid before', ['/toil/paid']],
  ])('has a caller wait that has used more than its share %s, and nobody else', async (_, paths) => {
    const order: string[] = []
    // shares grow back within a second, and a busy machine may take longer
    vi.useFakeTimers({ toFake: ['performance'] })
    onTestFinished(() => void vi.useRealTimers())
    for (const path of paths) await expect(ask(mallory, 'POST', path, {}, 20_000)).rejects.toThrow('in vain')
    const arrived = once(server.server, 'request')
    const next = ask(mallory, 'GET', '/status', undefined, 20_000).then(() => order.push('mallory'))
    await arrived
    await ask(bob, 'POST', '/notes', {}, 20_000)
    order.push('bob')
    vi.advanceTimersByTime(5_000)
    await next
    expect(order).toEqual(['bob', 'mallory'])
  })
})
