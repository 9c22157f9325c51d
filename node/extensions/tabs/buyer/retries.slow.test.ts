// Retries on a tab after a lost response (TC7).
import { readFileSync } from 'node:fs'
import { request as send } from 'node:http'
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest'
import { run } from '../../../../cli/testing/in-process.ts'
import { encodeHeader, headerNames } from '../../../../proto/x402/headers.ts'
import { until } from '../../../testing/waiting.ts'
import { publicWallet } from '../../paywall/buyer/open-wallet.ts'
import { paywall } from '../../paywall/seller/paywall.ts'
import { paymentOf } from '../../paywall/seller/testing/shop.ts'
import { Bar, startWorld } from './testing/bar.ts'

let world
beforeAll(async () => {
  world = await startWorld()
})
afterAll(() => world.close())

const post = { method: 'POST', body: 'one question' }
const textOf = answer => answer.then(async response => `${response.status} ${await response.text()}`)
const paidBy = async bar => (await bar.wallet.closeTabs()).reduce((sum, { paid }) => sum + paid, 0)

/** Starts a seller behind a line. Each of `line.losses` gets the buyer's connection in place of one paid response. */
async function start(price) {
  const bar = await Bar.start(world, { '/ask': price }, { tabs: true })
  bar.handler = ({ payment }, response) => {
    if (price.upTo) payment.charge(20)
    response.end(`answer ${bar.runs}\n`)
  }
  const line = { losses: [], isDown: false }
  const seller = bar.url
  bar.url = await bar.listen((request, response) => {
    if (line.isDown) return response.destroy()
    const passed = request.pipe(send(seller + request.url, { method: request.method, headers: request.headers }))
    passed.on('error', () => response.destroy())
    passed.on('response', answer => {
      const lose = request.url === '/ask' && answer.statusCode === 200 && line.losses.shift()
      if (lose) answer.once('readable', () => lose(response))
      else answer.pipe(response.writeHead(answer.statusCode, answer.headers))
    })
  })
  return { bar, line, pay: bar.fetch() }
}

const drop = response => response.destroy()

it.each([20, { upTo: 30 }])('a call at %j is paid once, however its responses are lost', async price => {
  const { bar, line, pay } = await start(price)
  const caller = new AbortController()
  line.losses = [drop, () => caller.abort(), response => response.writeHead(504).end()]
  await expect(pay('/ask', post)).rejects.toMatchObject({ code: 'unreachable' })
  await expect(pay('/ask', { ...post, signal: caller.signal })).rejects.toMatchObject({ name: 'AbortError' })
  expect(await textOf(pay('/ask', post))).toBe('504 ')
  const last = { ...post, headers: { 'x-stainless-retry-count': '3' } }
  expect([await textOf(pay('/ask', last)), await textOf(pay('/ask', post))]).toEqual([
    '200 answer 1\n',
    '200 answer 2\n',
  ])
  expect(await paidBy(bar)).toBe(40)
})

it('a call that a gateway has given up on is paid once', async () => {
  const { bar, line, pay } = await start(20)
  for (const [at, status] of [504, 408, 302].entries()) {
    line.losses = [response => response.writeHead(status).end()]
    expect(await textOf(pay('/ask', post))).toBe(`${status} `)
    expect(await textOf(pay('/ask', post))).toBe(`200 answer ${at + 1}\n`)
  }
  expect(await paidBy(bar)).toBe(60)
})

it.each([
  [200, '200 answer 1\n'],
  [500, '200 answer 2\n'],
])('a retry right after an abort waits for the handler, which answers %i', async (status, text) => {
  const { bar, pay } = await start(20)
  const [caller, served] = [new AbortController(), bar.handler]
  const first = Promise.withResolvers()
  bar.handler = (_, response) => first.resolve(response)
  pay('/ask', { ...post, signal: caller.signal }).catch(() => {})
  const response = await first.promise
  bar.handler = served
  caller.abort()
  const retry = textOf(pay('/ask', post))
  await until(() => response.req.socket.destroyed)
  response.writeHead(status).end('answer 1\n')
  expect([await retry, await paidBy(bar)]).toEqual([text, 20])
})

it('a retry waits for a line that was down when the wallet asked for the charge', async () => {
  const { bar, line, pay } = await start(20)
  line.losses = [response => Object.assign(line, { isDown: true }) && drop(response)]
  for (const _ of [1, 2]) await expect(pay('/ask', post)).rejects.toMatchObject({ code: 'unreachable' })
  line.isDown = false
  expect([await textOf(pay('/ask', post)), await paidBy(bar)]).toEqual(['200 answer 1\n', 20])
})

it('a charged call that cannot be repeated gets response_gone once', async () => {
  const { bar, line, pay } = await start({ perEvent: 20 })
  line.losses = [drop]
  await expect(pay('/ask', post)).rejects.toMatchObject({ code: 'unreachable' })
  expect(await textOf(pay('/ask', post))).toMatch(/^410 .*response_gone/s)
  expect([await textOf(pay('/ask', post)), await paidBy(bar)]).toEqual(['200 answer 2\n', 40])
})

it('another user of the wallet, or another request, does not get a lost response', async () => {
  const { line, pay } = await start(20)
  line.losses = [drop]
  await expect(pay('/ask', post)).rejects.toMatchObject({ code: 'unreachable' })
  expect(await textOf(pay('/ask', { ...post, headers: { authorization: 'bob' } }))).toBe('200 answer 2\n')
  expect(await textOf(pay('/ask', { ...post, body: 'another' }))).toBe('200 answer 3\n')
  expect(await textOf(pay('/ask', post))).toBe('200 answer 1\n')
})

it('a till repeats a response only to its buyer, and only for its request', async () => {
  const { bar, pay } = await start(20)
  const retryOf = paymentOf(await pay('/ask', post)).transaction
  bar.front = ({ headers }, _, pass) => {
    const sent = headers[headerNames.signature] && JSON.parse(atob(headers[headerNames.signature]))
    if (sent) headers[headerNames.signature] = encodeHeader({ ...sent, payload: { ...sent.payload, retryOf } })
    pass()
  }
  const stranger = publicWallet(await world.wallet('stranger', 1_000))
  onTestFinished(() => stranger.close())
  const asStranger = await stranger.fetch({ maxPrice: 50, tab: { deposit: 100 } })(`${bar.url}/ask`, post)
  const forAnother = await pay('/ask', { ...post, body: 'another' })
  expect([asStranger.status, forAnother.status, await textOf(pay('/ask', post))]).toEqual([410, 410, '200 answer 1\n'])
  expect(await paidBy(bar)).toBe(20)
})

it('a retry that the budget refuses leaves the paid response to the next one', async () => {
  const { bar, line } = await start(20)
  const within = amount => bar.fetch({ budget: { amount, per: 'day' } })('/ask', post)
  line.losses = [drop]
  await expect(within(30)).rejects.toMatchObject({ code: 'unreachable' })
  await expect(within(30)).rejects.toMatchObject({ code: 'unreachable', cause: { code: 'over_budget' } })
  expect([await textOf(within(100)), await paidBy(bar)]).toEqual(['200 answer 1\n', 20])
})

it.each([{}, { 'idempotency-key': 'k' }])(
  'a seller that refuses the retry with %j makes no call free',
  async headers => {
    const { bar, line, pay } = await start(20)
    const usual = bar.front
    const refusing = (_, response) => response.writeHead(404).end('{"error":{"code":"not_found","message":"no tabs"}}')
    line.losses = [response => Object.assign(bar, { front: refusing }) && drop(response)]
    await expect(pay('/ask', { ...post, headers })).rejects.toMatchObject({ code: 'unreachable' })
    // Only the tab's address refuses now, and the budget lets no further call begin.
    bar.front = (request, response, pass) => (request.url === '/ask' ? pass() : refusing(request, response))
    const retry = bar.fetch({ budget: { amount: 30, per: 'day' } })('/ask', { ...post, headers })
    await expect(retry).rejects.toMatchObject({ code: 'unreachable' })
    bar.front = usual
    expect([await textOf(pay('/ask', { ...post, headers })), await paidBy(bar)]).toEqual(['200 answer 1\n', 20])
  },
)

it('tokens do not pay again for a charged call if its seller has stopped taking tabs', async () => {
  const { bar, line } = await start(20)
  const pay = bar.fetch({ topUp: 20 })
  line.losses = [drop]
  await expect(pay('/ask', post)).rejects.toMatchObject({ code: 'unreachable' })
  const usual = bar.wall
  bar.wall = paywall(bar.till, bar.prices)
  for (const _ of [1, 2]) await expect(pay('/ask', post)).rejects.toMatchObject({ code: 'unreachable' })
  bar.wall = usual
  expect([await textOf(pay('/ask', post)), bar.runs, await paidBy(bar)]).toEqual(['200 answer 1\n', 1, 20])
})

it('mupib fetch pays once if a gateway fails in place of the response, and then of the repeat', async () => {
  const { bar, line } = await start(20)
  const { dir } = bar.core.home
  const file = `${dir}/output`
  const fetch = async () => {
    await run('fetch', `${bar.url}/ask`, '--dir', dir, '--max-price', '20', '--tab', '100', '--quiet', '-o', file)
    return readFileSync(file, 'utf8')
  }
  await bar.restartBuyer(async () => {
    line.losses = [502, 410].map(status => response => response.writeHead(status).end('lost'))
    expect([await fetch(), await fetch()]).toEqual(['lost', 'lost'])
    const usual = bar.front
    bar.front = (_, response) => response.writeHead(403).end('refused')
    expect(await fetch()).toBe('refused')
    bar.front = usual
    expect([await fetch(), await fetch()]).toEqual(['answer 1\n', 'answer 2\n'])
  })
  expect(await paidBy(bar)).toBe(40)
})

it.each([
  [20, /^paid bar-\d+ earlier, and nothing now$/m],
  [{ upTo: 30 }, /^nothing is charged now, but an earlier attempt may have been$/m],
])('mupib fetch at %j fails at a login page, and its repeat does not say "not charged"', async (price, told) => {
  const { bar, line } = await start(price)
  const { dir } = bar.core.home
  const flags = ['--dir', dir, '--max-price', '30', '--tab', '100', '-o', `${dir}/output`]
  const stderr = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
  onTestFinished(() => stderr.mockRestore())
  const succeeds = async () => (await run('fetch', `${bar.url}/ask`, ...flags)).exitCode === 0
  const toLogin = response => response.writeHead(302, { location: '/login' }).end()
  await bar.restartBuyer(async () => {
    line.losses = [toLogin]
    expect(await succeeds()).toBe(false)
    const usual = bar.front
    bar.front = ({ url }, response) => (url === '/login' ? response.end('log in') : toLogin(response))
    expect(await succeeds()).toBe(false)
    bar.front = usual
    expect([await succeeds(), readFileSync(`${dir}/output`, 'utf8')]).toEqual([true, 'answer 1\n'])
  })
  expect(stderr.mock.calls.map(([text]) => text).join('')).toMatch(told)
  expect(await paidBy(bar)).toBe(20)
})
