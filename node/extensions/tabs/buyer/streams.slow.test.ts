// Streams on a tab, and what they cost when either side stops them.
import { createHash, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { connect } from 'node:net'
import { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { setTimeout as pause } from 'node:timers/promises'
import compression from 'compression'
import express from 'express'
import Fastify from 'fastify'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import type { PartyWorld } from '../../../testing/parties/party-world.ts'
import { eventually, until } from '../../../testing/waiting.ts'
import { paywall } from '../../paywall/seller/paywall.ts'
import { Bar, startWorld } from './testing/bar.ts'

let world: PartyWorld
beforeAll(async () => {
  world = await startWorld()
})
afterAll(() => world.close())

const MiB = 1024 * 1024
const event = 'data: 0123456789\n\n'
const sse = { 'content-type': 'text/event-stream' }
const buyerSpent = async (bar: Bar) => (await (await bar.core.tabs()).list()).at(-1)!.spent

/** A seller of so many events as the path says. A window of one minor unit has 100 of them. */
async function feedBar(): Promise<Bar & { written: number }> {
  const bar = Object.assign(await Bar.start(world, { '/*': { perEvent: '10000micro' } }), { written: 0 })
  bar.handler = async ({ url, payment: { signal } }, response) => {
    response.writeHead(200, sse)
    for (let left = Number(url!.slice(1)); left > 0 && !signal.aborted; left--, bar.written++)
      if (!response.write(event)) await once(response, 'drain', { signal }).catch(() => {})
    response.end()
  }
  return bar
}

/** Reads at least so many events, or to the end. Returns how many, and the error that has ended the body. */
async function readEvents(reader: ReadableStreamDefaultReader, wanted = Number.POSITIVE_INFINITY) {
  let bytes = 0
  try {
    for (let part = await reader.read(); !part.done; part = await reader.read()) {
      bytes += part.value.length
      if (bytes >= wanted * event.length) break
    }
    return { count: Math.ceil(bytes / event.length) }
  } catch (error) {
    return { count: Math.ceil(bytes / event.length), error }
  }
}

describe('a price perEvent', () => {
  it('charges exactly the events of overlapping streams', async () => {
    const bar = await feedBar()
    const pay = bar.fetch()
    const counts = [0, 1, 100, 101, 1_234]
    const texts = await Promise.all(counts.map(async count => (await pay(`/${count}`)).text()))
    expect(texts).toEqual(counts.map(count => event.repeat(count)))
    expect((await pay('/5', { method: 'HEAD' })).status).toBe(200)
    expect(await buyerSpent(bar)).toBe(14_360_000n)
    expect(await bar.wallet.closeTabs()).toMatchObject([{ paid: 15 }])
  })

  it.for(['cancels', 'aborts', 'is killed'])(
    'holds the handler back, and costs a buyer who %s one window more',
    async how => {
      const bar = await feedBar()
      const stop = new AbortController()
      const reader = (await bar.fetch()('/1e9', { signal: stop.signal })).body!.getReader()
      const { count } = await readEvents(reader, 450)
      const { books } = await bar.sellerTab()
      await until(() => books.reserved === 0n)
      if (how === 'cancels') await reader.cancel()
      else if (how === 'aborts') stop.abort()
      else await bar.killBuyer()
      const [{ paid }] = await bar.wallet.closeTabs()
      expect(Number(books.spent / 10_000n)).toSatisfy(sent => sent >= count && sent <= count + 100)
      expect(bar.written).toBeLessThanOrEqual(count + 102)
      expect(paid).toBe(Math.ceil(Number(books.spent) / 1e6))
    },
  )

  it.for(['is killed', 'closes the tab', 'takes all credit'])(
    'fails, and costs at most one window more, if the seller %s',
    async how => {
      const bar = await feedBar()
      const reader = (await bar.fetch({ tab: { deposit: 500, ahead: 2 } })('/1e9')).body!.getReader()
      const before = await readEvents(reader, 450)
      const tab = await bar.sellerTab()
      if (how === 'takes all credit') tab.books.due = () => ({ index: tab.books.index, value: tab.books.word })
      await (how === 'is killed' ? bar.killSeller().then(() => bar.startSeller()) : tab.close('seller'))
      const after = await readEvents(reader)
      expect(after.error).toBeDefined()
      await bar.wallet.closeTabs()
      const [{ paid }] = await (await bar.core.tabs()).list()
      const read = Math.ceil((before.count + after.count) / 100)
      // A thief also gets what was revealed ahead.
      expect(Number(paid)).toSatisfy(paid => paid >= read && paid <= read + 2 + (how === 'takes all credit' ? 2 : 0))
    },
  )

  it.for([
    ['price_too_high', { maxPrice: 3 }],
    ['over_budget', { budget: { amount: 3, per: 'day' } }],
    ['insufficient_funds', { tab: { deposit: 3 } }],
  ] as const)('delivers all that is paid, and then fails with %s', async ([code, options]) => {
    const bar = await feedBar()
    const reader = (await bar.fetch(options)('/301')).body!.getReader()
    expect(await readEvents(reader)).toMatchObject({ count: 300, error: { code } })
    expect(await bar.wallet.closeTabs()).toMatchObject([{ paid: 3 }])
  })

  it('counts the event behind a byte order mark on both sides, however the mark is cut', async () => {
    const bar = await Bar.start(world, { '/*': { perEvent: 1 } })
    const body = Buffer.from(`\ufeff${event}`)
    bar.handler = async ({ url }, response) => {
      const at = Number(url.slice(1))
      response.writeHead(200, sse).write(body.subarray(0, at))
      await pause(20)
      response.end(body.subarray(at))
    }
    // No mark arrives, so a wallet of 0.3.0 counts the same.
    for (const at of [0, 1, 2, 3, 5]) expect(await (await bar.fetch()(`/${at}`)).text()).toBe(`\n\n\n${event}`)
    expect([await buyerSpent(bar), (await bar.sellerTab()).books.spent]).toEqual([5_000_000n, 5_000_000n])
  })

  it('warns the seller once of an answer in JSON, which counts as one event', async () => {
    const bar = await Bar.start(world, { 'POST /*': { perEvent: 1 } })
    bar.handler = ({ url }, response) => response.setHeader('content-type', `application${url}`).end('{}')
    const post = async path => (await bar.fetch()(path, { method: 'POST' })).text()
    await post('/x-ndjson')
    expect(bar.warnings).toEqual([])
    for (const path of ['/json', '/json;charset=utf-8']) await post(path)
    expect(bar.warnings).toEqual([expect.stringMatching(/^POST \/\* has answered with JSON/)])
  })

  it('fails if the seller breaks it off, although a proxy passes it on as a whole one', async () => {
    const bar = await Bar.start(world, { '/*': { perEvent: 1 } })
    bar.handler = (_, response) => {
      // Like HTTP/1.0, the body ends with the connection.
      response.removeHeader('transfer-encoding')
      response.writeHead(200, { ...sse, connection: 'close' }).write(event, () => response.destroy())
    }
    const reader = (await bar.fetch()('/feed')).body.getReader()
    expect(await readEvents(reader)).toMatchObject({ count: 1, error: { code: 'unreachable' } })
  })

  it('ends well if it costs exactly maxPrice', async () => {
    const bar = await feedBar()
    expect(await (await bar.fetch({ maxPrice: 3 })('/300')).text()).toBe(event.repeat(300))
  })
})

describe('a price perMiB', () => {
  const file = randomBytes(5 * MiB + 1)
  const hashOf = (bytes: Uint8Array) => createHash('sha256').update(bytes).digest('hex')

  it('charges exactly the bytes, whether the handler pipes them or ends with all at once', async () => {
    const bar = await Bar.start(world, { '/*': { perMiB: 2 } })
    bar.handler = ({ url }, response) => {
      if (url === '/missing') return response.writeHead(404).end(file)
      if (url === '/small') return response.end(file.subarray(0, MiB))
      if (url === '/whole') return response.end(file)
      const pieces = Array.from({ length: 81 }, (_, at) => file.subarray(at * 65_536, (at + 1) * 65_536))
      Readable.from(pieces).pipe(response.writeHead(200, { 'content-length': file.length }))
    }
    const pay = bar.fetch()
    for (const path of ['/piped', '/whole', '/small', '/missing']) {
      const response = await pay(path)
      expect(response.url).toBe(bar.url + path)
      expect(hashOf(Buffer.from(await response.arrayBuffer()))).toBe(
        hashOf(path === '/small' ? file.subarray(0, MiB) : file),
      )
    }
    expect([await buyerSpent(bar), (await bar.sellerTab()).books.spent]).toEqual([22_000_004n, 22_000_004n])
  })

  it('refuses a download whose length exceeds maxPrice, which then costs one window at most', async () => {
    const bar = await Bar.start(world, { '/*': { perMiB: 1 } })
    bar.handler = ({ url }, response) => response.end(url === '/fits' ? file.subarray(1) : file)
    const pay = bar.fetch({ maxPrice: 5 })
    await expect(pay('/a')).rejects.toMatchObject({ code: 'price_too_high' })
    expect(await bar.wallet.closeTabs()).toMatchObject([{ paid: 1 }])
    expect((await (await pay('/fits')).arrayBuffer()).byteLength).toBe(5 * MiB)
  })

  it('lets a player read a range whose whole length would exceed maxPrice', async () => {
    const bar = await Bar.start(world, { '/*': { perMiB: 1 } })
    bar.handler = (_, response) => response.writeHead(206).end(file)
    const response = await bar.fetch({ maxPrice: 2 })('/film', { headers: { range: 'bytes=0-' } })
    expect(response.headers.get('content-length')).toBe(String(file.length))
    expect(await readEvents(response.body.getReader())).toEqual({
      count: Math.ceil((2 * MiB) / event.length),
      error: expect.objectContaining({ code: 'price_too_high' }),
    })
  })

  it('is not compressed on either side of the paywall, and a compressed body is refused free of charge', async () => {
    const bar = await Bar.start(world, { '/*': { perMiB: 1 } })
    const text = 'x'.repeat(3 * MiB)
    const app = express().use(compression(), paywall(bar.till, bar.prices), compression())
    app.get('/text', (_, response) => response.type('text').send(text))
    app.get('/packed', (_, response) => response.set('content-encoding', 'gzip').send(text))
    const url = await bar.listen(app)
    const pay = bar.wallet.fetch({ maxPrice: 9, tab: { deposit: 50 } })
    expect((await (await pay(`${url}/text`)).text()).length).toBe(text.length)
    expect((await pay(`${url}/packed`)).status).toBe(500)
    expect(bar.warnings).toEqual([expect.stringContaining('must not be compressed')])
    expect(await bar.wallet.closeTabs()).toMatchObject([{ paid: 3 }])
  })
})

describe('a stream with a price upTo', () => {
  /** Streams one event, and then does what the test says. */
  async function chat(then: (payment, response) => unknown) {
    const bar = await Bar.start(world, { '/*': { upTo: 5, timeoutSeconds: 1 } })
    const go = Promise.withResolvers()
    bar.handler = async ({ payment }, response) => {
      response.writeHead(200, sse).write(event)
      await Promise.race([go.promise, once(payment.signal, 'abort')])
      await then(payment, response)
    }
    const reader = (await bar.fetch()('/chat')).body!.getReader()
    await reader.read()
    const costs = async (micros: bigint) => {
      await eventually(async () => expect(await buyerSpent(bar)).toBe(micros), 10_000)
      expect(await bar.wallet.closeTabs()).toMatchObject([{ paid: Math.ceil(Number(micros) / 1e6) }])
    }
    return { bar, reader, go: go.resolve, costs }
  }

  it('costs what the handler charges at its end', async () => {
    const { reader, go, costs } = await chat((payment, response) => [
      response.end(event),
      payment.charge('150micro', 8_000),
    ])
    go()
    expect(await readEvents(reader)).toEqual({ count: 1 })
    await costs(1_200_000n)
  })

  it('costs the final charge of a handler that goes on after the buyer has hung up', async () => {
    const { reader, costs } = await chat((payment, response) => response.end(payment.charge('150micro')))
    await reader.cancel()
    await costs(150n)
  })

  it.for(['ends without a charge', 'never ends'])(
    'costs the maximum if the buyer hangs up, and the handler %s',
    async how => {
      const { reader, costs } = await chat((_, response) => how === 'never ends' || response.end())
      await reader.cancel()
      await costs(5_000_000n)
    },
  )

  it.for(['stops', 'closes its tab'])('gives a handler time to charge after the buyer %s (TC4)', async how => {
    const { bar, reader, costs } = await chat(async (payment, response) => {
      response.end()
      await pause(50)
      payment.charge('100micro')
      payment.charge('50micro')
    })
    if (how === 'stops') await reader.cancel().then(() => costs(150n))
    else expect(await bar.wallet.closeTabs()).toMatchObject([{ paid: 1 }])
  })

  it.for(['pipeline', 'Fastify'])('costs what was charged if the buyer stops a stream of %s (TC4)', async kind => {
    const bar = await Bar.start(world, { '/*': { upTo: 5, timeoutSeconds: 1 } })
    const tokens = ({ payment }) => {
      payment.charge('60micro')
      return new Readable({ read() {} }).once('resume', function () {
        this.push(event)
      })
    }
    bar.handler = (request, response) => pipeline(tokens(request), response.writeHead(200, sse)).catch(() => {})
    if (kind === 'Fastify') {
      const app = Fastify({ forceCloseConnections: true }).addHook('onRequest', bar.wall)
      app.get('/chat', (request, reply) => reply.headers(sse).send(tokens(request)))
      bar.url = await app.listen({ host: '127.0.0.1', port: 0 })
      onTestFinished(() => app.close())
    }
    const reader = (await bar.fetch()('/chat')).body.getReader()
    await reader.read()
    await reader.cancel()
    await eventually(async () => expect(await buyerSpent(bar)).toBe(60n), 10_000)
  })

  it('tells a handler of a stop before its response, and is over once that has charged and ended (TC4)', async () => {
    const bar = await Bar.start(world, { '/*': { upTo: 5, timeoutSeconds: 600 } })
    const stop = new AbortController()
    bar.handler = ({ payment }, response) => {
      payment.signal.addEventListener('abort', () => response.end(payment.charge('70micro')))
      stop.abort()
    }
    await expect(bar.fetch()('/chat', { signal: stop.signal })).rejects.toThrow('aborted')
    await eventually(async () => expect(await buyerSpent(bar)).toBe(70n), 10_000)
  })

  it('warns the seller only of a call for which nothing was charged', async () => {
    const bar = await Bar.start(world, { '/*': { upTo: 5 } })
    bar.handler = ({ url, payment }, response) => response.end(url === '/charged' ? payment.charge(0) : undefined)
    await bar.fetch()('/charged')
    expect(bar.warnings).toEqual([])
    await bar.fetch()('/forgotten')
    expect(bar.warnings).toEqual([expect.stringContaining('nothing was charged')])
  })

  it('tells x402 clients that a call which has timed out was not charged (TC1)', async () => {
    const bar = await Bar.start(world, { '/*': { upTo: 5, timeoutSeconds: 1 } })
    bar.handler = () => {}
    const { status, headers } = await bar.fetch()('/chat')
    expect([status, JSON.parse(atob(headers.get('payment-response')))]).toMatchObject([504, { success: false }])
  })

  it('tells x402 clients that a call with the status 400 has failed (TC1)', async () => {
    const bar = await Bar.start(world, { '/*': { upTo: 5 } })
    bar.handler = (_, response) => response.writeHead(400).end()
    const { headers } = await bar.fetch()('/chat')
    expect(JSON.parse(atob(headers.get('payment-response')))).toMatchObject({ success: false })
  })

  it('runs no handler for a buyer who has left while its voucher was checked', async () => {
    const bar = await Bar.start(world, { '/*': { upTo: 5, timeoutSeconds: 600 } })
    const pay = bar.fetch()
    await pay('/first')
    bar.front = ({ headers, socket }, _, pass) => [pass(), headers['payment-signature'] && socket.destroy()]
    await expect(pay('/second')).rejects.toMatchObject({ code: 'unreachable' })
    await bar.wallet.closeTabs()
    expect(bar.runs).toBe(1)
  })

  it('charges no maximum if the till stops before the handler has had its time (TC5)', async () => {
    const bar = await Bar.start(world, { '/*': { upTo: 5, timeoutSeconds: 600 } })
    const left = Promise.withResolvers()
    bar.handler = ({ payment }, response) => {
      payment.signal.addEventListener('abort', left.resolve)
      response.writeHead(200, sse).write(event)
    }
    const reader = (await bar.fetch()('/chat')).body.getReader()
    await reader.read()
    await Promise.all([reader.cancel(), left.promise])
    const { books } = await bar.sellerTab()
    await bar.served.stop()
    expect(books).toMatchObject({ spent: 0n, reserved: 0n })
  })

  it('is free if Express closes the connection of a handler that has thrown (TC4)', async () => {
    const { reader, go, costs } = await chat((_, response) => response.socket.destroy())
    go()
    expect((await readEvents(reader)).error).toMatchObject({ code: 'unreachable' })
    await costs(0n)
  })

  it('is free if the buyer stops after the head, and before any of the body (TC5)', async () => {
    const bar = await Bar.start(world, { '/*': { upTo: 5, timeoutSeconds: 1 } })
    bar.handler = (_, response) => response.writeHead(200, sse).flushHeaders()
    await (await bar.fetch()('/chat')).body.cancel()
    expect(await bar.wallet.closeTabs()).toMatchObject([{ paid: 0 }])
  })

  it.for([
    ['resets the connection', socket => socket.resetAndDestroy()],
    ['sends what Node closes it for', socket => socket.write('CONNECT a:1 HTTP/1.1\r\nhost: a\r\n\r\n')],
    ['sends garbage', socket => socket.write('\0\0\0')],
  ])('costs the maximum if the buyer %s, and its handler never charges (TC5)', async ([, leave]) => {
    const bar = await Bar.start(world, { '/*': { upTo: 5, timeoutSeconds: 1 } })
    bar.handler = ({ payment }, response) => {
      payment.signal.addEventListener('abort', () => response.destroy())
      response.writeHead(200, sse).write(event)
    }
    // The wallet's own request waits for ever, and its voucher goes over a connection of the test.
    bar.front = ({ headers }, _, pass) => {
      if (!headers['payment-signature'] || headers.copy) return pass()
      const socket = connect(new URL(bar.url).port, '127.0.0.1').on('error', () => {})
      const lines = Object.entries({ ...headers, copy: 1 }).map(([name, value]) => `${name}: ${value}\r\n`)
      socket.write(`GET /chat HTTP/1.1\r\n${lines.join('')}\r\n`)
      socket.once('data', () => leave(socket))
    }
    bar
      .fetch()('/chat')
      .catch(() => {})
    await until(() => bar.runs === 1)
    const { books } = await bar.sellerTab()
    await eventually(() => expect(books).toMatchObject({ spent: 5_000_000n }), 10_000)
  })

  it('costs the maximum if the server times out because the buyer has stopped reading (TC5)', async () => {
    const bar = await Bar.start(world, { '/*': { upTo: 5, timeoutSeconds: 1 } })
    bar.handler = ({ socket }, response) => {
      socket.setTimeout(300)
      response.writeHead(200, sse).write(Buffer.alloc(32 * MiB))
    }
    const { body } = await bar.fetch()('/chat')
    const { books } = await bar.sellerTab()
    await eventually(() => expect(books).toMatchObject({ spent: 5_000_000n }), 10_000)
    await body.cancel()
  })

  it('costs the maximum if the buyer closes its tab to get around the charge', async () => {
    const { bar, reader } = await chat(() => {})
    expect(await bar.wallet.closeTabs()).toMatchObject([{ paid: 5 }])
    expect((await readEvents(reader)).error).toMatchObject({ code: 'unreachable' })
    expect((await bar.fetch()('/chat')).ok).toBe(true)
  })
})
