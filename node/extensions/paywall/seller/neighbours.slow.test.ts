// The paywall among other people's unmodified parts: nginx on either side, `compression` and Hono.
import { readFileSync } from 'node:fs'
import { Readable } from 'node:stream'
import { getRequestListener } from '@hono/node-server'
import compression from 'compression'
import express from 'express'
import { Hono } from 'hono'
import { stream } from 'hono/streaming'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { headerTokensMax } from '../../../../proto/x402/payload.ts'
import { paywall } from './paywall.ts'
import { proxyTo, upstreamOf } from './proxy.ts'
import { hasNginx, startNginx } from './testing/nginx.ts'
import { Shop, summaryOf } from './testing/shop.ts'
import type { Till } from './types.ts'

let shop: Shop
let till: Till
beforeAll(async () => {
  shop = await Shop.start()
  till = (await shop.till('kiosk')).till
})
afterAll(() => shop.world.close())

const textChunksOf = response => response.body.pipeThrough(new TextDecoderStream()).getReader()

async function nginx(directives) {
  const { url, close } = await startNginx(directives)
  shop.world.onClose(close)
  return url
}

function proxyFor(upstream, options = {}) {
  const wall = paywall(till, { '/paid/*': 1, '/dear': headerTokensMax }, options)
  return shop.listen(proxyTo(upstreamOf(upstream), wall, () => {}, options))
}

describe.skipIf(!hasNginx)('in front of nginx', () => {
  const disposition = 'attachment; filename="Übersicht 表.csv"'
  let url: string
  beforeAll(async () => {
    const site = await nginx(`
      location ~ /file$ { add_header Content-Disposition '${disposition}'; return 200 'a,b'; }
      location ~ /moved$ { return 301 /site/new/; }`)
    url = await proxyFor(`${site}/site`)
  })

  it('passes on the bytes of a name in UTF-8: free, paid and repeated', async () => {
    const { send } = await shop.prepare(`${url}/paid/file`)
    for (const response of [await fetch(`${url}/file`), await send(), await send()]) {
      const name = Buffer.from(response.headers.get('content-disposition'), 'latin1').toString()
      expect([name, await response.text()]).toEqual([disposition, 'a,b'])
    }
  })

  it('leads its redirects through the paywall', async () => {
    const init = { redirect: 'manual' }
    for (const { headers } of [await fetch(`${url}/moved`, init), await shop.pay(`${url}/paid/moved`, init)])
      expect(headers.get('location')).toBe(`${url}/new/`)
  })
})

describe.skipIf(!hasNginx)('behind nginx', () => {
  const cookie = `a=${'x'.repeat(4_000)}`
  let inner: string
  let url: string
  let block: string
  beforeAll(async () => {
    const app = await shop.listen((request, response) => {
      const { 'x-forwarded-proto': scheme, 'x-forwarded-host': host } = request.headers
      if (request.url === '/paid/events')
        response.writeHead(200, { 'content-type': 'text/event-stream' }).write('first')
      else request.resume().on('end', () => response.setHeader('set-cookie', cookie).end(`${scheme}://${host}`))
    })
    inner = await proxyFor(app, { trustProxy: true })
    const page = readFileSync(new URL('../../../../docs/building/selling.md', import.meta.url), 'utf8')
    block = /^```nginx\n(.*?)^```$/ms.exec(page)[1].replace('http://127.0.0.1:8402', inner)
    url = await nginx(block)
  })

  it("with the manual's block, takes the longest payment and the longest body, and returns a large cookie", async () => {
    const call = await shop.prepare(`${url}/dear`, { method: 'POST', body: Buffer.alloc(8 * 1024 * 1024) })
    expect(call.header.length).toBeGreaterThan(8_192)
    const response = await call.send()
    expect([summaryOf(response), response.headers.get('set-cookie')]).toEqual(['200 paid', cookie])
  })

  it("with the manual's block, waits longer than any call may take", () => {
    expect(Number(/proxy_read_timeout (\d+)s;/.exec(block)[1])).toBeGreaterThan(3_600)
  })

  it("with the manual's block, lets a stream flow", async () => {
    const chunks = textChunksOf(await shop.pay(`${url}/paid/events`))
    expect((await chunks.read()).value).toBe('first')
    await chunks.cancel()
  })

  it("with the manual's block, tells the upstream and the buyer the outer address, whatever a client says", async () => {
    const headers = { 'x-forwarded-host': 'forged.example', 'x-forwarded-proto': 'https' }
    expect(await (await shop.pay(`${url}/paid/a`, { headers })).text()).toBe(url)
    const secure = await nginx(block.replace('$scheme', 'https'))
    const outer = secure.replace('http:', 'https:')
    expect(await (await shop.pay(`${secure}/paid/a`)).text()).toBe(outer)
    expect(await (await fetch(`${secure}/paid/a`, { headers: { accept: 'text/html' } })).text()).toContain(
      `${outer}/paid/a`,
    )
  })

  it('with its defaults, gives the terms for a long query, and keeps a paid response that nginx loses', async () => {
    const plain = await nginx(`location / { proxy_pass ${inner}; }`)
    const path = `/paid/a?${'x'.repeat(6_000)}`
    const { send } = await shop.prepare(plain + path)
    expect((await send()).status).toBe(502)
    expect(summaryOf(await send(inner + path))).toBe('200 paid')
  })
})

describe.each(['before', 'after'])('with compression %s the paywall', order => {
  function serve(handler) {
    const parts = [compression({ threshold: 0 }), paywall(till, { '/*': 1 }, { responseBytesMax: 1_000 })]
    return shop.listen(express().use(order === 'before' ? parts : parts.toReversed(), handler))
  }

  it.each(['text/plain', 'image/png'])('a piped stream of %s flows to its end', async type => {
    const chunks = Array.from({ length: 200 }, (_, at) => `${at} `.repeat(at < 20 ? 50 : 2_000))
    const url = await serve((_, response) => Readable.from(chunks).pipe(response.type(type)))
    const response = await shop.pay(url)
    expect(response.headers.get('content-encoding')).toBe(type === 'text/plain' ? 'gzip' : null)
    expect((await response.text()) === chunks.join('')).toBe(true)
  })

  it('an event that is flushed arrives before the next', async () => {
    const url = await serve((_, response) => {
      response.type('text/event-stream').write('first')
      response.flush()
    })
    const chunks = textChunksOf(await shop.pay(url))
    expect((await chunks.read()).value).toBe('first')
    await chunks.cancel()
  })

  it('a whole response is compressed once, also for a repeat', async () => {
    const { send } = await shop.prepare(await serve((_, response) => response.send('hello')))
    for (const response of [await send(), await send()])
      expect([response.headers.get('content-encoding'), await response.text()]).toEqual(['gzip', 'hello'])
  })
})

describe('around Hono', () => {
  const last = Promise.withResolvers()
  let url: string
  beforeAll(async () => {
    const app = new Hono()
      .post('/json', async context => context.json(await context.req.json()))
      .post('/raw', async context => context.text(await new Response(context.req.raw.body).text()))
      .post('/form', async context => context.text((await context.req.parseBody()).a))
      .get('/stream', context =>
        stream(context, async writer => {
          await writer.write('first')
          await last.promise
          await writer.write('last')
        }),
      )
    const handler = getRequestListener(app.fetch, { overrideGlobalObjects: false })
    const wall = paywall(till, { '/*': 1 })
    url = await shop.listen((request, response) => wall(request, response, () => handler(request, response)))
  })

  it.each([
    ['/json', '{"a":1}', '{"a":1}'],
    ['/raw', 'x'.repeat(200_000), 'x'.repeat(200_000)],
    ['/form', new URLSearchParams({ a: 'b' }), 'b'],
  ])('a paid POST to %s reads its body', async (path, body, expected) => {
    const response = await shop.pay(url + path, { method: 'POST', body })
    expect([summaryOf(response), await response.text()]).toEqual(['200 paid', expected])
  })

  it('a paid stream flows', async () => {
    const chunks = textChunksOf(await shop.pay(`${url}/stream`))
    expect((await chunks.read()).value).toBe('first')
    last.resolve()
    expect((await chunks.read()).value).toBe('last')
  })
})
