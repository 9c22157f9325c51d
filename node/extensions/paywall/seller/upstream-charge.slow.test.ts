// Tabs through the reverse proxy: what an upstream can say about its cost, and streams on their way through nginx.
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import compression from 'compression'
import express from 'express'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import type { PartyWorld } from '../../../testing/parties/party-world.ts'
import { eventually } from '../../../testing/waiting.ts'
import { Bar, startWorld } from '../../tabs/buyer/testing/bar.ts'
import { paywall } from './paywall.ts'
import { proxyTo, upstreamOf } from './proxy.ts'
import { hasNginx, startNginx } from './testing/nginx.ts'

let world: PartyWorld
beforeAll(async () => {
  world = await startWorld()
})
afterAll(() => world.close())

const timeout = 120_000
const sse = { 'content-type': 'text/event-stream' }
const announced = { ...sse, trailer: 'Mupib-Charge' }

/** Puts the proxy in front of an upstream. `costs` waits until both sides have counted so much more, in micros. */
async function proxied(upstream, options = {}) {
  const bar = await Bar.start(world, {})
  const prices = { '/chat': { upTo: 5 }, '/fixed': '7micro', '/feed': { perEvent: '10000micro' } }
  const wall = paywall(bar.till, prices, options)
  const warn = text => void bar.warnings.push(text)
  bar.url = await bar.listen(proxyTo(upstreamOf(await bar.listen(upstream)), wall, warn, options))
  let total = 0n
  async function costs(micros: number): Promise<void> {
    total += BigInt(micros)
    const sums = async () => [await bar.served.tabs.list(), await (await bar.core.tabs()).list()]
    await eventually(async () => expect(await sums()).toMatchObject([[{ spent: total }], [{ spent: total }]]), 30_000)
  }
  return { bar, pay: bar.fetch(), costs }
}

it('charges what the header or the trailer says, and shows the buyer neither', { timeout }, async () => {
  let given
  const { bar, pay, costs } = await proxied((request, response) => {
    const { status = 200, head = {}, trailer = {} } = given
    // An upstream that repeats the request's headers must not let the buyer set the cost.
    const echoed = request.headers['mupib-charge']
    response.writeHead(status, { ...head, ...(echoed && { 'mupib-charge': echoed }) }).addTrailers(trailer)
    response.end('answer')
  })
  const charge = amount => ({ 'mupib-charge': amount })
  const cases = [
    [{ head: charge('250micro') }, 250],
    [{ head: { ...charge(['1', '3micro']), 'content-length': 6 } }, 1_000_003],
    [{ head: announced, trailer: charge('40micro') }, 40],
    [{ head: sse, trailer: charge('41micro') }, 41],
    [{ head: { ...announced, ...charge('2micro') }, trailer: charge('40micro') }, 42],
    [{}, 0],
    [{ status: 404, head: charge('1') }, 0],
    [{ head: charge('6') }, 5_000_000],
    [{ head: announced }, 0],
    [{ head: { ...announced, ...charge('2micro') }, trailer: charge('-1') }, 2],
    [{ head: charge('0.30000000000000004') }, 300_000],
    [{ head: announced, trailer: charge('1.26e-05') }, 13],
    [{ head: charge('NaN'), shown: 502 }, 0],
    [{ path: '/fixed', head: charge('1') }, 7],
    [{ path: '/free', head: charge('1') }, 0],
  ]
  for (const [answer, micros] of cases) {
    given = answer
    const response = await pay(given.path ?? '/chat', { headers: charge('1micro') })
    expect(await response.text()).toContain(given.shown ? 'has sent a faulty response' : 'answer')
    expect([response.status, response.headers.get('mupib-charge')]).toEqual([given.shown ?? given.status ?? 200, null])
    await costs(micros)
  }
  expect(bar.warnings).toEqual(
    ['nothing was charged', 'is missing', '"-1"', '"NaN"'].map(part => expect.stringContaining(part)),
  )
})

it('reads on for the trailer after a hang-up, but not for ever, and not after a final header', {
  timeout,
}, async () => {
  let [head, upstream] = [announced, Promise.withResolvers()]
  const { pay, costs } = await proxied(
    (_, response) => {
      response.writeHead(200, head).write('data: first\n\n')
      upstream.resolve(response)
    },
    { timeoutSeconds: 5 },
  )
  async function hangUp() {
    upstream = Promise.withResolvers()
    const reader = (await pay('/chat')).body.getReader()
    await reader.read()
    await reader.cancel()
    return upstream.promise
  }
  const response = await hangUp()
  // More than any buffer on the way holds, so the trailer comes only if the proxy reads.
  response.write(Buffer.alloc(16 * 1024 * 1024))
  response.addTrailers({ 'mupib-charge': '123micro' })
  response.end()
  await costs(123)

  await once(await hangUp(), 'close')
  await costs(5_000_000)

  head = { ...sse, 'mupib-charge': '9micro' }
  const endless = await hangUp()
  await costs(9)
  await eventually(() => expect(endless.destroyed).toBe(true))
})

it('asks an upstream not to compress a stream that it counts', { timeout }, async () => {
  const app = express().use(compression(), (_, response) => response.type('text').send('a line\n'.repeat(250)))
  const { pay, costs } = await proxied(app)
  expect(await (await pay('/feed')).text()).toHaveLength(250 * 7)
  await costs(250 * 10_000)
})

const manual = readFileSync(new URL('../../../../docs/building/selling.md', import.meta.url), 'utf8')
const blocks = {
  "the manual's settings": /^```nginx\n(.*?)^```$/ms.exec(manual)[1],
  'its defaults': 'location / { proxy_pass http://127.0.0.1:8402; }',
}

it.skipIf(!hasNginx).for(Object.keys(blocks))('a stream runs through nginx with %s', { timeout }, async name => {
  let isRead
  const event = 'data: 0123456789\n\n'
  const { bar, costs } = await proxied(
    async (_, response) => {
      response.writeHead(200, sse).write(event)
      await isRead.promise
      response.addTrailers({ 'mupib-charge': '10' })
      response.end(event.repeat(999))
    },
    { trustProxy: true },
  )
  const nginx = await startNginx(blocks[name].replace('http://127.0.0.1:8402', bar.url))
  onTestFinished(nginx.close)
  bar.url = nginx.url
  for (const [path, micros] of [
    ['/feed', 1_000 * 10_000],
    ['/chat', 5_000_000],
  ]) {
    isRead = Promise.withResolvers()
    let bytes = 0
    for await (const chunk of (await bar.fetch()(path)).body) {
      bytes += chunk.length
      isRead.resolve()
    }
    expect(bytes).toBe(1_000 * event.length)
    await costs(micros)
  }
  expect(await bar.wallet.closeTabs()).toMatchObject([{ paid: 15 }])
})
