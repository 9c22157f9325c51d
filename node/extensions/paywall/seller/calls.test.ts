import { once } from 'node:events'
import { text } from 'node:stream/consumers'
import express from 'express'
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { requireSodium } from '../../../../proto/crypto/sodium.ts'
import { MupibError } from '../../../../proto/errors.ts'
import { encodeHeader, headerNames } from '../../../../proto/x402/headers.ts'
import { itemOf } from '../../../../proto/x402/item.ts'
import { createMemoryDatabase } from '../../../platform/storage/memory-database.ts'
import { dyingAt, kept } from '../../../testing/parties/stores.ts'
import { eventually, until } from '../../../testing/waiting.ts'
import { paywall } from './paywall.ts'
import { sellerOf } from './seller.ts'
import { paymentOf, Shop, summaryOf } from './testing/shop.ts'

let shop: Shop
beforeAll(async () => {
  shop = await Shop.start()
})
afterAll(() => shop.world.close())
afterEach(() => {
  vi.useRealTimers()
  shop.auditor.script = () => 'approved'
})

let sellers = 0

/** A seller whose till can be started again behind the same URL. Its handler counts its runs. */
async function seller(own = {}) {
  const [name, database] = [`kiosk-${++sellers}`, createMemoryDatabase()]
  const self = {
    runs: 0,
    padding: '',
    work: async () => 200,
    /** Makes the till die at a write for a call, counted from now. */
    dieAt(write: number, reaches: boolean) {
      const dying = dyingAt(database, write, reaches)
      // The tables of sales and of calls. The till also notes what it learns of members, at times of its own.
      const isOfCall = ({ key }) => [0x50, 0x51, 0x57, 0x59].includes(key[0])
      self.store.write = ops => (ops.some(isOfCall) ? dying : database).write(ops)
    },
    async start() {
      await self.served?.stop().catch(() => {})
      self.store = kept(database)
      Object.assign(self, await shop.till(name, own, self.store))
      const longest = { price: 1, timeoutSeconds: 600 }
      self.wall = paywall(self.till, { '/a': 1, '/first': { price: 1, settleFirst: true }, '/longest': longest })
    },
  }
  await self.start()
  self.url = await shop.listen((request, response) =>
    self.wall(request, response, async () => {
      const run = ++self.runs
      response.writeHead(await self.work(request), { 'x-run': run }).end(`run ${run}${self.padding}`)
    }),
  )
  return self
}

const isPresented = (response: Response) => shop.auditor.presented.has(paymentOf(response).transaction)

describe('a paid call', () => {
  it.each(['/a', '/first'])(
    'runs %s once if its header comes ten times at once, and after a restart (PW2)',
    async path => {
      const kiosk = await seller()
      const { send } = await shop.prepare(kiosk.url + path)
      const responses = await Promise.all(Array.from({ length: 10 }, () => send()))
      await kiosk.start()
      for (const response of [...responses, await send()])
        expect([summaryOf(response), response.headers.get('x-run'), await response.text()]).toEqual([
          '200 paid',
          '1',
          'run 1',
        ])
      expect([kiosk.runs, kiosk.served.till.status().sales]).toEqual([1, 1])
    },
  )

  // The writes of a call: marker, the sale with its response, the auditor's answer.
  it.each([
    [1, false, '200 paid', 1],
    [1, true, '402 not_charged interrupted', 0],
    [2, false, '402 not_charged interrupted', 1],
    [2, true, '200 paid', 1],
    [3, false, '200 paid', 1],
    [3, true, '200 paid', 1],
  ])('whose seller dies at write %i (stored: %s) ends as %s (PW2, PW3)', async (write, reaches, summary, runs) => {
    const kiosk = await seller()
    kiosk.dieAt(write, reaches)
    const { send } = await shop.prepare(`${kiosk.url}/a`)
    const before = shop.auditor.presented.size
    const lost = send()
    await kiosk.served.till.failed.catch(() => {})
    expect(shop.auditor.presented.size - before).toBe(write === 3 ? 1 : 0)
    await kiosk.start()
    expect((await lost).status).toBe(503)
    const repeat = await send()
    expect([summaryOf(repeat), kiosk.runs]).toEqual([summary, runs])
    expect(isPresented(repeat)).toBe(summary === '200 paid')
    if (repeat.ok) expect(await repeat.text()).toBe('run 1')
  })

  // The writes of a call that settles first: marker, sale, the auditor's answer, the marker of its run, response.
  it.each([
    [1, true, '200 paid', 1],
    [2, true, '200 paid', 1],
    [3, false, '200 paid', 1],
    [4, false, '200 paid', 1],
    [4, true, '410 paid', 0],
    [5, false, '410 paid', 1],
    [5, true, '200 paid', 1],
  ])(
    'that settles first, and whose seller dies at write %i (stored: %s), ends as %s (PW2)',
    async (write, reaches, summary, runs) => {
      const kiosk = await seller()
      kiosk.dieAt(write, reaches)
      const { send } = await shop.prepare(`${kiosk.url}/first`)
      const lost = send()
      await kiosk.served.till.failed.catch(() => {})
      await kiosk.start()
      expect((await lost).status).toBe(503)
      expect([summaryOf(await send()), kiosk.runs, kiosk.served.till.status().sales]).toEqual([summary, runs, 1])
    },
  )

  it.each([
    ['/a', 2],
    ['/first', 4],
  ])('to %s asks for a repeat if write %i fails, because it may be charged', async (path, write) => {
    const kiosk = await seller()
    kiosk.dieAt(write, path === '/a')
    const dying = kiosk.store.write
    kiosk.store.write = (...given) =>
      dying(...given).catch(() => Promise.reject(new MupibError('disk_full', '/secret')))
    const { send } = await shop.prepare(kiosk.url + path)
    const failed = await send()
    expect([failed.status, await failed.text()]).toEqual([503, expect.not.stringContaining('/secret')])
    await kiosk.start()
    expect([await (await send()).text(), kiosk.runs]).toEqual(['run 1', 1])
  })

  /** A seller whose till cannot make its first sale, as when the auditor does not say in time whether it trusts the buyer. */
  async function sellerThatFailsOnce() {
    const kiosk = await seller()
    vi.spyOn(kiosk.served.till.parts.sales, 'create').mockRejectedValueOnce(new MupibError('timeout', 'no answer'))
    return kiosk
  }

  it('keeps its response for the repeat if the till fails after the handler has run (PW3)', async () => {
    const kiosk = await sellerThatFailsOnce()
    const { send } = await shop.prepare(`${kiosk.url}/a`)
    expect((await send()).status).toBe(503)
    const repeat = await send()
    expect([summaryOf(repeat), await repeat.text(), kiosk.runs]).toEqual(['200 paid', 'run 1', 1])
  })

  it('is not presented if only its response is stored, and its deadline has passed (PW3)', async () => {
    const kiosk = await sellerThatFailsOnce()
    const { send } = await shop.prepare(`${kiosk.url}/a`)
    expect((await send()).status).toBe(503)
    await kiosk.start()
    vi.setSystemTime(Date.now() + 61_000)
    const repeat = await send()
    expect([summaryOf(repeat), isPresented(repeat)]).toEqual(['402 not_charged deadline_passed', false])
  })

  it.each(['/a', '/first'])('to %s gets nothing while it is pending, and its response afterwards (PW4)', async path => {
    const kiosk = await seller()
    // The till stops waiting at once, as it does when its time is up.
    const status = vi.spyOn(kiosk.served.till.parts.sales, 'saleStatus')
    status.mockImplementationOnce(digest => kiosk.served.till.saleStatus(digest, false))
    shop.auditor.script = () => 'pending'
    const { send } = await shop.prepare(kiosk.url + path)
    const pending = await send()
    expect([summaryOf(pending), pending.headers.get('x-run')]).toEqual(['402 settlement_pending', null])
    expect([(await pending.json()).error.code, kiosk.runs]).toEqual(['payment_pending', path === '/a' ? 1 : 0])
    await until(() => isPresented(pending))
    await kiosk.start()
    const sale = new Promise(resolve => kiosk.till.once('sale', resolve))
    shop.auditor.rule(paymentOf(pending).transaction, 'approved')
    expect(await sale).toMatchObject({ payment: paymentOf(pending).transaction })
    expect([await (await send()).text(), kiosk.runs]).toEqual(['run 1', 1])
  })

  it('that is declined gets no response, and its buyer has to settle first afterwards (PW4, PW5)', async () => {
    const kiosk = await seller()
    shop.auditor.script = () => 'declined'
    const { send } = await shop.prepare(`${kiosk.url}/a`)
    for (const response of [await send(), await send(), await shop.pay(`${kiosk.url}/a`)]) {
      expect(summaryOf(response)).toBe('402 payment_declined invalid_tokens')
      expect(await response.text()).not.toContain('run 1')
      expect(paymentOf(response).extra.authorization).toBeDefined()
    }
    expect(kiosk.runs).toBe(1)
  })

  it('is asked to last twice as long as its handler, and runs nothing with less than half of that (PW7)', async () => {
    const kiosk = await seller()
    const { accepts } = JSON.parse(atob((await fetch(`${kiosk.url}/a`)).headers.get(headerNames.required)))
    expect(accepts[0].maxTimeoutSeconds).toBe(60)
    const hasty = await shop.pay(`${kiosk.url}/a`, {}, { deadline: Date.now() + 29_000 })
    expect([summaryOf(hasty), isPresented(hasty), kiosk.runs]).toEqual(['402 not_charged deadline_too_soon', false, 0])
    expect(summaryOf(await shop.pay(`${kiosk.url}/first`, {}, { deadline: Date.now() + 29_000 }))).toBe('200 paid')
    expect(summaryOf(await shop.pay(`${kiosk.url}/longest`))).toBe('200 paid')
  })

  it('runs nothing while its auditor is known to be down, and is taken as soon as that is back (PW7)', async () => {
    const kiosk = await seller()
    const [first, second] = [await shop.prepare(`${kiosk.url}/a`), await shop.prepare(`${kiosk.url}/a`)]
    const url = shop.world.urlOf('auditor')
    shop.world.address('auditor', await shop.listen(request => request.socket.destroy()))
    onTestFinished(() => shop.world.address('auditor', url))
    const waiting = first.send()
    await eventually(async () => expect((await kiosk.served.till.parts.sales.list())[0]?.reason).toBe('unreachable'))
    expect([summaryOf(await second.send()), kiosk.runs]).toEqual(['402 payment_refused auditor_down', 1])
    shop.world.address('auditor', url)
    expect([summaryOf(await second.send()), summaryOf(await waiting)]).toEqual(['200 paid', '200 paid'])
  })

  it.each([
    ['GET', '/a', 4],
    ['GET', '/first', 4],
    ['POST', '/a', 1],
  ])('to %s %s that is too long to store is delivered %i times, across restarts (PW2)', async (method, path, times) => {
    const kiosk = await seller()
    kiosk.padding = 'x'.repeat(1024 * 1024)
    const { send } = await shop.prepare(kiosk.url + path, { method })
    for (let run = 1; run <= times; run++) {
      // A rerun that fails must not become the answer to later repeats.
      kiosk.work = async () => (run === 2 ? 500 : 200)
      kiosk.padding = run === 2 ? '' : 'x'.repeat(1024 * 1024)
      expect((await (await send()).text()) === `run ${run}${kiosk.padding}`).toBe(true)
      if (run === 1) await kiosk.start()
    }
    expect([summaryOf(await send()), kiosk.runs, kiosk.served.till.status().sales]).toEqual(['410 paid', times, 1])
  })

  it('that is a download runs no more once its sale is refunded in full (PW2)', async () => {
    const kiosk = await seller()
    kiosk.padding = 'x'.repeat(1024 * 1024)
    const { send } = await shop.prepare(`${kiosk.url}/a`)
    const first = await send()
    await first.text()
    const refund = { time: Date.now(), amount: 1n, reference: 'cut download', refunded: 1n }
    await kiosk.served.till.store.putRefund(paymentOf(first).transaction, refund)
    expect([summaryOf(await send()), kiosk.runs]).toEqual(['410 paid', 1])
  })

  it.each([
    ['/a', '402 not_charged interrupted', []],
    ['/first', '200 paid', ['asked']],
  ])('to %s whose buyer leaves while its marker is written is followed by %s', async (path, summary, expected) => {
    const { till } = await seller()
    const [bodies, requests] = [[], []]
    const wall = paywall(till, { '/a': 1, '/first': { price: 1, settleFirst: true } })
    const app = express().use(wall, express.text(), ({ body }, response) => response.json(bodies.push(body)))
    const url = await shop.listen((request, response) => requests.push(request) && app(request, response))
    const { send } = await shop.prepare(url + path, { method: 'POST', body: 'asked' })
    const { store } = sellerOf(till).calls
    const putMarker = store.putMarker.bind(store)
    store.putMarker = async (digest, marker, deadline) => {
      const { socket } = requests[1]
      if (marker.stage === 'run' && !socket.destroyed) await once(socket.destroy(), 'close')
      await putMarker(digest, marker, deadline)
    }
    await expect(send()).rejects.toThrow('fetch failed')
    expect([summaryOf(await send()), bodies]).toEqual([summary, expected])
  })

  it('takes three writes, and its response is in the batch of its sale', async () => {
    const kiosk = await seller()
    const write = vi.spyOn(kiosk.store, 'write')
    await shop.pay(`${kiosk.url}/a`)
    const tables = write.mock.calls.map(([ops]) =>
      [0x57, 0x50, 0x59, 0x51].filter(of => ops.some(op => op.key[0] === of)),
    )
    expect(tables.filter(written => written.length > 0)).toEqual([[0x57], [0x50, 0x59, 0x51], [0x51]])
  })

  it('keeps its response if its buyer gives the payment to the till while the handler runs', async () => {
    const kiosk = await seller()
    const check = vi.spyOn(kiosk.served.till.parts.sales, 'check')
    kiosk.work = () => kiosk.served.till.parts.sales.take(check.mock.calls[0][1]).then(() => 200)
    const { send } = await shop.prepare(`${kiosk.url}/a`)
    for (const _ of [1, 2]) expect(await (await send()).text()).toBe('run 1')
  })

  it("has its holder's signature verified once, and again for a repeat that could make the sale", async () => {
    const kiosk = await seller()
    const verify = vi.spyOn(requireSodium(), 'crypto_sign_verify_detached')
    onTestFinished(() => verify.mockRestore())
    const { sales } = kiosk.served.till.parts
    const check = vi.spyOn(sales, 'check')
    // The handler fails, so this payment is checked and makes no sale.
    kiosk.work = async () => 500
    await shop.pay(`${kiosk.url}/a`)
    const [digest, { certificate, payment }] = check.mock.calls[0]
    const forged = { certificate, payment: { ...payment, signature: new Uint8Array(64) } }
    await expect(sales.create(digest, forged)).rejects.toMatchObject({ fields: { reason: 'holder_signature' } })
    kiosk.work = async () => 200
    expect(summaryOf(await shop.pay(`${kiosk.url}/a`))).toBe('200 paid')
    const { signature } = check.mock.calls[1][1].payment
    expect(verify.mock.calls.filter(([checked]) => checked === signature)).toHaveLength(1)
  })

  it('is stored and presented although its buyer has left', async () => {
    const kiosk = await seller()
    const leaving = new AbortController()
    const sale = Promise.withResolvers()
    kiosk.till.once('sale', sale.resolve)
    kiosk.work = request => new Promise(resolve => leaving.abort(request.socket.once('close', () => resolve(200))))
    const { send } = await shop.prepare(`${kiosk.url}/a`)
    await expect(send(undefined, { signal: leaving.signal })).rejects.toBeDefined()
    await sale.promise
    expect(await (await send()).text()).toBe('run 1')
  })

  it('that settles first keeps its run for a buyer who left before the verdict', async () => {
    const kiosk = await seller()
    const [leaving, closed, { wall }] = [new AbortController(), Promise.withResolvers(), kiosk]
    const { send } = await shop.prepare(`${kiosk.url}/first`, { method: 'POST', body: 'asked' })
    kiosk.wall = (request, response, next) => wall(request, response.once('close', closed.resolve), next)
    kiosk.work = async request => ((await text(request)) === 'asked' ? 200 : 400)
    const presented = Promise.withResolvers()
    shop.auditor.script = digest => {
      presented.resolve(digest)
      return 'pending'
    }
    const lost = send(undefined, { signal: leaving.signal }).catch(() => {})
    const digest = await presented.promise
    leaving.abort()
    await Promise.all([lost, closed.promise])
    shop.auditor.rule(digest, 'approved')
    expect([summaryOf(await send()), kiosk.runs]).toEqual(['200 paid', 1])
  })

  it.each([
    ['sealed', 'wrong_item'],
    ['plain', 'wrong_secret'],
  ])('with a %s item gives its stored response to nobody who lacks its secret', async (form, reason) => {
    const kiosk = await seller()
    const item = itemOf({ method: 'GET', url: `${kiosk.url}/a`, path: '/a', body: new Uint8Array() })
    const { send, header } = await shop.prepare(`${kiosk.url}/a`, {}, form === 'plain' ? { item } : {})
    expect(summaryOf(await send())).toBe('200 paid')
    const content = JSON.parse(atob(header))
    const bytes = Buffer.from(content.payload.payment, 'base64')
    bytes[1] ^= 1
    const headers = {
      [headerNames.signature]: encodeHeader({ ...content, payload: { payment: bytes.toString('base64') } }),
    }
    expect(summaryOf(await send(undefined, { headers }))).toBe(`402 payment_refused ${reason}`)
  })
})

describe('calls with one idempotency key (PW8)', () => {
  const keyed = (key = 'k', more = {}) => ({ headers: { 'idempotency-key': key, ...more } })
  const bodyOf = async (url, init = keyed()) => (await shop.pay(url, init)).text()

  it.each(['/a', '/first'])('run %s once and are charged once, together and after a restart', async path => {
    const kiosk = await seller()
    const responses = await Promise.all([1, 2, 3].map(() => shop.pay(kiosk.url + path, keyed())))
    await kiosk.start()
    responses.push(await shop.pay(kiosk.url + path, keyed()))
    for (const response of responses)
      expect([summaryOf(response), await response.text()]).toEqual(['200 paid', 'run 1'])
    const [charged, ...others] = responses.filter(isPresented).map(paymentOf)
    expect([others, paymentOf(responses[3]).extra]).toEqual([[], { paidBy: charged.transaction }])
  })

  it('are other calls for another key, caller or request, and once the key is forgotten', async () => {
    const kiosk = await seller({ responses: { keepSeconds: 100 } })
    const others = [keyed(), keyed('l'), keyed('k', { authorization: 'bob' }), { ...keyed(), method: 'PUT' }]
    for (const _ of [1, 2])
      for (const [at, init] of others.entries()) expect(await bodyOf(`${kiosk.url}/a`, init)).toBe(`run ${at + 1}`)
    vi.setSystemTime(Date.now() + 200_000)
    await sellerOf(kiosk.till).calls.store.sweep()
    vi.useRealTimers()
    expect(await bodyOf(`${kiosk.url}/a`)).toBe('run 5')
  })

  it('run again after a failure or a declined payment, and show the response to no forged payment', async () => {
    const kiosk = await seller()
    kiosk.work = async () => 500
    expect(await bodyOf(`${kiosk.url}/a`)).toBe('run 1')
    kiosk.work = async () => 200
    shop.auditor.script = () => 'declined'
    expect((await shop.pay(`${kiosk.url}/a`, keyed())).status).toBe(402)
    shop.auditor.script = () => 'approved'
    expect([await bodyOf(`${kiosk.url}/a`), await bodyOf(`${kiosk.url}/a`)]).toEqual(['run 3', 'run 3'])
    const forged = await shop.pay(`${kiosk.url}/a`, keyed(), { vendor: 'another' })
    expect(summaryOf(forged)).toBe('402 payment_refused wrong_vendor')
  })

  it('get a download again on the first payment, and no other response that is too long to store', async () => {
    const kiosk = await seller()
    kiosk.padding = 'x'.repeat(1024 * 1024)
    const post = { ...keyed(), method: 'POST' }
    for (const run of [1, 2]) expect((await bodyOf(`${kiosk.url}/a`)).slice(0, 5)).toBe(`run ${run}`)
    await bodyOf(`${kiosk.url}/a`, post)
    expect([summaryOf(await shop.pay(`${kiosk.url}/a`, post)), kiosk.served.till.status().sales]).toEqual([
      '410 paid',
      2,
    ])
  })
})

describe('the store of responses', () => {
  it('drops the oldest when it is full, also after a restart', async () => {
    const kiosk = await seller({ responses: { storeBytes: 400 } })
    const calls = []
    for (let at = 0; at < 3; at++) {
      calls.push(await shop.prepare(`${kiosk.url}/a`))
      await calls[at].send()
      if (at === 1) await kiosk.start()
    }
    await eventually(async () => expect(summaryOf(await calls[0].send())).toBe('410 paid'))
    expect([await (await calls[2].send()).text(), kiosk.runs]).toEqual(['run 3', 3])
  })

  it('forgets responses and markers with age, and still runs no payment twice (PW2)', async () => {
    const kiosk = await seller({ responses: { keepSeconds: 100 } })
    const { store } = sellerOf(kiosk.till).calls
    const [paid, failed] = [await shop.prepare(`${kiosk.url}/a`), await shop.prepare(`${kiosk.url}/a`)]
    const digests = [paymentOf(await paid.send()).transaction]
    kiosk.work = async () => 500
    digests.push(paymentOf(await failed.send()).transaction)
    await store.sweep()
    expect(summaryOf(await paid.send())).toBe('200 paid')
    vi.setSystemTime(Date.now() + 200_000)
    await store.sweep()
    expect(digests.flatMap(digest => store.marker(digest) ?? store.response(digest) ?? [])).toEqual([])
    expect(summaryOf(await paid.send())).toBe('410 paid')
    expect([summaryOf(await failed.send()), kiosk.runs]).toEqual(['402 payment_refused deadline_passed', 2])
  })
})
