// What a call on a tab costs, for each way in which it can end and each kind of price. The test reads its table from
// docs/building/tabs.md, and runs every cell in the library and through the proxy.
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { eventually, until } from '../../../testing/waiting.ts'
import { proxyTo, upstreamOf } from '../../paywall/seller/proxy.ts'
import { Bar, startWorld } from '../buyer/testing/bar.ts'

let world
beforeAll(async () => {
  world = await startWorld()
})
afterAll(() => world.close())

const manual = readFileSync(new URL('../../../../docs/building/tabs.md', import.meta.url), 'utf8')
const [[, ...columns], , ...rows] = /^\| the call ends .*?\n\n/ms
  .exec(manual)[0]
  .trim()
  .split('\n')
  .map(line => line.split(/\s*\|\s*/).slice(1, -1))

const event = 'data: 01234567\n\n'
const maximum = 5_000_000n

/** For each column: its route and price, and what the table's words mean there, in micros. */
const kinds = {
  fixed: { path: '/fixed', price: '7micro', fixed: 7n },
  '`upTo`, with a charge': { path: '/charged', price: { upTo: 5 }, charged: 300n },
  '`upTo`, without one': { path: '/uncharged', price: { upTo: 5 } },
  '`perEvent`': { path: '/events', price: { perEvent: '1000micro' }, passed: 1_000n },
  '`perMiB`': { path: '/bytes', price: { perMiB: '1048576micro' }, passed: BigInt(event.length) },
}
const costOf = (word, { fixed, charged, passed }) =>
  ({ nothing: 0n, 'the price': fixed, 'the charge': charged, 'the maximum': maximum, 'what passed': passed })[word]

/** `begins`: whether the response has begun, with one event, when `end` happens to the calls of all columns. */
const endings = {
  'with its whole response': { begins: true, end: ({ calls }) => calls.map(({ response }) => response.end()) },
  'with a status from 400 on': { end: ({ calls }) => calls.map(({ response }) => response.writeHead(400).end()) },
  'by the timeout, before the response': { timeoutSeconds: 2, end: () => {} },
  'by a failure of handler or upstream, before the response': { end: ({ calls }) => calls.map(({ fail }) => fail()) },
  'by the same, midway': { begins: true, timeoutSeconds: 2, end: ({ calls }) => calls.map(({ fail }) => fail()) },
  'by a stop of the till, before the response': { end: restartTill },
  'by a stop of the till, midway': { begins: true, end: restartTill },
  "by the seller's close, before the response": { end: ({ bar, tab }) => bar.served.tabs.end(tab.channel) },
  "by the seller's close, midway": { begins: true, end: ({ bar, tab }) => bar.served.tabs.end(tab.channel) },
  "by the buyer's stop, before the response": {
    timeoutSeconds: 5,
    async end({ calls, stop }) {
      stop.abort()
      await Promise.all(calls.map(({ socket }) => socket.destroyed || once(socket, 'close')))
      for (const { response, head } of calls)
        response.writeHead(200, { ...head, 'content-type': 'text/plain' }).end(event)
    },
  },
  "by the buyer's stop, midway": { begins: true, timeoutSeconds: 2, end: ({ stop }) => stop.abort() },
  "by the buyer's close, before the response": { end: ({ bar }) => bar.wallet.closeTabs() },
  "by the buyer's close, midway": { begins: true, end: ({ bar }) => bar.wallet.closeTabs() },
  'by the expiry, midway': { begins: true, end: expire },
}

async function restartTill({ bar }) {
  await bar.served.stop()
  await bar.startSeller()
}

/** Moves the clock to just before the expiry, where the till closes the tab and the ledger still takes its claim. */
async function expire({ tab }) {
  // A block that is decided meanwhile would be dated an hour ahead, and the ledger would find every later tab too late.
  world.net.ledger.isHolding = true
  const idle = vi.spyOn(world.net.ledger, 'idle').mockImplementation(() => {})
  const now = Date.now
  const ahead = tab.terms.expiry - 9_000 - now()
  const clock = vi.spyOn(Date, 'now').mockImplementation(() => now() + ahead)
  onTestFinished(() => clock.mockRestore())
  await until(() => tab.books.isClosed)
  clock.mockRestore()
  idle.mockRestore()
  world.net.ledger.release()
}

/** Starts a seller whose handler or upstream waits for the test. `calls` has one entry for each call that has come. */
async function sell(way, { begins, timeoutSeconds = 30 }) {
  const prices = Object.fromEntries(Object.values(kinds).map(({ path, price }) => [path, price]))
  const bar = await Bar.start(world, prices, { timeoutSeconds })
  const [calls, sockets] = [[], {}]
  function serve({ url, payment }, response) {
    const failure = Promise.withResolvers()
    const isCharging = url === '/charged'
    if (isCharging) payment?.charge('300micro')
    const head = { 'content-type': 'text/event-stream', ...(isCharging && { 'mupib-charge': '300micro' }) }
    if (begins) response.writeHead(200, head).write(event)
    const fail = () => (payment ? failure.reject(new Error('the handler fails')) : response.destroy())
    calls.push({ response, head, fail, socket: sockets[url] })
    return failure.promise
  }
  const wall = (request, response, next) => bar.wall(request, response, next)
  const proxy = proxyTo(upstreamOf(await bar.listen(serve)), wall, () => {})
  bar.handler = serve
  bar.front = (request, response, pass) => {
    sockets[request.url] = request.socket
    return way === 'the proxy' ? proxy(request, response) : pass()
  }
  return { bar, calls }
}

it('has a test for each row and column of the table', () => {
  expect([columns, rows.map(([name]) => name)]).toEqual([Object.keys(kinds), Object.keys(endings)])
})

describe.for(['the library', 'the proxy'])('in %s, a call that ends', way => {
  it.for(rows)('%s costs what the table says (TC1 to TC5)', async ([name, ...words]) => {
    const { begins, end } = endings[name]
    const { bar, calls } = await sell(way, endings[name])
    const stop = new AbortController()
    const pay = bar.fetch()
    let begun = 0
    const read = async ({ path }) => {
      for await (const _ of (await pay(path, { signal: stop.signal })).body) begun += 1
    }
    const reads = Promise.allSettled(Object.values(kinds).map(read))
    await until(() => calls.length === columns.length && (!begins || begun === columns.length))
    const tab = await bar.sellerTab()
    await end({ bar, calls, tab, stop })

    // The proxy learns of a charge only with the upstream's head.
    const isUnheard = way === 'the proxy' && name === "by the buyer's close, before the response"
    const costs = words.map((word, at) => (isUnheard && word === 'the charge' ? 0n : costOf(word, kinds[columns[at]])))
    const total = costs.reduce((sum, cost) => sum + cost)
    // Each price leaves other digits in the sum, so the sum shows what each call has cost.
    await eventually(() => expect(tab.books).toMatchObject({ spent: total, reserved: 0n }), 20_000)
    stop.abort()
    await reads
    await bar.wallet.closeTabs()
    const [{ paid }] = await (await bar.core.tabs()).list()
    expect(paid).toBe((total + 999_999n) / 1_000_000n)
    // The wallet has not taken the seller for a cheat.
    Object.assign(bar, { front: (_, __, pass) => pass(), handler: (_, response) => response.end() })
    expect((await bar.fetch()('/fixed?another')).status).toBe(200)
  })
})
