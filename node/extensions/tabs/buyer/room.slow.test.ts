// How a wallet makes room for a call: in time, in its tabs, and in its budget.
import { setTimeout as pause } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { MupibError } from '../../../../proto/errors.ts'
import { until } from '../../../testing/waiting.ts'
import { Bar, startWorld } from './testing/bar.ts'

let world
beforeAll(async () => {
  world = await startWorld()
})
afterAll(() => world.close())

const sse = { 'content-type': 'text/event-stream' }
const tabsOf = async bar => (await bar.core.tabs()).list()
const budget = { amount: 100, per: 'day' }

it('waits for an answer and a silent stream for longer than fetch would, and asks for HTTP/1.1', async () => {
  const bar = await Bar.start(world, { '/*': { upTo: 1 } })
  await bar.fetch()('/open')
  const key = [2, 1].map(version => Symbol.for(`undici.globalDispatcher.${version}`)).find(key => globalThis[key])
  const usual = globalThis[key]
  globalThis[key] = new usual.constructor({ headersTimeout: 100, bodyTimeout: 100 })
  onTestFinished(() => void Object.assign(globalThis, { [key]: usual }))
  const dispatch = vi.spyOn(globalThis[key], 'dispatch')
  bar.handler = async (_, response) => {
    await pause(2_000)
    response.writeHead(200, sse).write('slow')
    await pause(2_000)
    response.end(' and quiet')
  }
  expect(await (await bar.fetch()('/a')).text()).toBe('slow and quiet')
  expect(new Set(dispatch.mock.calls.map(([{ allowH2 }]) => allowH2))).toEqual(new Set([false]))
})

it('opens more tabs, within tab.total, while used-up ones still carry quiet feeds', async () => {
  const bar = await Bar.start(world, { '/feed': { perEvent: '1micro' }, '/dear': 8 }, { tabs: true })
  bar.handler = ({ url }, response) => (url === '/feed' ? response.writeHead(200, sse).write(':\n\n') : response.end())
  const pay = bar.fetch({ maxPrice: 8, tab: { deposit: 12, total: 36 } })
  for (let round = 0; round < 3; round++) for (const path of ['/feed', '/dear']) expect((await pay(path)).ok).toBe(true)
  expect(await tabsOf(bar)).toMatchObject(Array(3).fill({ spent: 8_000_000n }))
})

it('opens no third tab for calls that fill two which are still in use', async () => {
  const bar = await Bar.start(world, { '/*': { upTo: 10 } })
  const open = []
  bar.handler = ({ payment }, response) => open.push(() => response.end(payment.charge(0)))
  const pay = bar.fetch({ tab: { deposit: 10 } })
  const calls = Promise.all([pay('/a'), pay('/b'), pay('/c')])
  await until(() => open.length === 2)
  await pause(1_000)
  open[0]()
  await until(() => open.length === 3)
  for (const end of open.slice(1)) end()
  await calls
  expect(await tabsOf(bar)).toHaveLength(2)
})

it('opens no third tab with a seller that leaves two used-up ones unsettled', async () => {
  const bar = await Bar.start(world, { '/*': 8 }, { tabs: true })
  const pay = bar.fetch({ tab: { deposit: 10 } })
  for (let round = 0; round < 2; round++) {
    await pay('/a')
    vi.spyOn(await bar.sellerTab(), 'close').mockRejectedValue(new MupibError('refused', 'not now'))
  }
  await expect(pay('/a')).rejects.toMatchObject({ code: 'too_many' })
})

describe('a budget', () => {
  async function chatBar() {
    const bar = await Bar.start(world, { '/chat': { upTo: 10 }, '/article': 2, '/feed': { perEvent: 1 } })
    bar.handler = async ({ url, payment }, response) => {
      await pause(200)
      if (url === '/chat') payment.charge('10000micro')
      response.end(url === '/feed' ? 'line\n'.repeat(30) : 'served')
    }
    const pay = bar.fetch({ budget, topUp: 10 })
    const chats = count => Promise.all(Array.from({ length: count }, async () => (await pay('/chat')).status))
    return { bar, pay, chats }
  }

  it('lets calls wait whose maxima exceed it, and closes the idle tab to pay with tokens', async () => {
    const { bar, pay, chats } = await chatBar()
    expect(await chats(20)).toEqual(Array(20).fill(200))
    expect(await tabsOf(bar)).toMatchObject([{ state: 'open', credit: 100n }])
    await bar.restartBuyer()
    expect((await bar.fetch({ budget, topUp: 10, tab: undefined })('/article')).status).toBe(200)
    expect(await tabsOf(bar)).toMatchObject([{ state: 'settled', paid: 1n }])
    expect(bar.core.spending.spentIn('day')).toBe(3n)
    await expect(pay('/chat')).rejects.toMatchObject({ code: 'stopped' })
  })

  it.for([
    ['a call', 10, '/chat', 'served'],
    ['the rest of a stream', 9, '/feed', 'line\n'.repeat(30)],
  ])('closes the idle tab of one server for %s at another', async ([, count, path, text]) => {
    const { bar, pay, chats } = await chatBar()
    await chats(count)
    bar.url = await bar.listen((request, response) => bar.wall(request, response, () => bar.handler(request, response)))
    expect(await (await pay(path)).text()).toBe(text)
    expect(await tabsOf(bar)).toMatchObject([{ state: 'settled' }, { state: 'open' }])
  })

  it('of one caller does not keep another from paying', async () => {
    const bar = await Bar.start(world, { '/*': 2 }, { tabs: true })
    await expect(bar.fetch({ budget: { amount: 1, per: 'day' } })('/a')).rejects.toMatchObject({ code: 'over_budget' })
    expect((await bar.fetch({ topUp: 10 })('/a')).status).toBe(200)
  })

  it('fails at once, and closes nothing, if no close could cover the call', async () => {
    const bar = await Bar.start(world, { '/:price': { upTo: ({ url }) => url.slice(1) } })
    bar.handler = ({ payment }, response) => response.end(payment.charge(1))
    const pay = bar.fetch({ budget: { amount: 10, per: 'day' } })
    await pay('/5')
    await expect(pay('/10')).rejects.toMatchObject({ code: 'over_budget' })
    expect(await tabsOf(bar)).toMatchObject([{ state: 'open' }])
  })
})

// Last, because the ledger keeps the time that it has seen.
describe('a call in minute 57 of a tab', () => {
  let aheadMs = 0
  const now = Date.now
  beforeAll(() => {
    Date.now = () => now() + aheadMs
    return () => Object.assign(Date, { now })
  })

  /** Returns the bar, and the numbers of the tabs that have paid its first call and one 57 minutes later. */
  async function tabsUsed(tab, first = '/short') {
    const bar = await Bar.start(world, { '/*': { perEvent: '1micro' } })
    const used = []
    bar.handler = ({ url, payment }, response) => {
      used.push(payment.payment.split(':')[0])
      response.writeHead(200, sse)[url === '/endless' ? 'write' : 'end']('data: 1\n\n')
    }
    const response = await bar.fetch({ tab })(first)
    if (first === '/short') await response.text()
    aheadMs += 57 * 60_000
    await (await bar.fetch({ tab })('/short')).text()
    const channels = (await tabsOf(bar)).map(({ channel }) => channel)
    return [bar, used.map(channel => channels.indexOf(channel))]
  }

  it('begins on a fresh tab, and the old one closes', async () => {
    const [bar, used] = await tabsUsed({ deposit: 500 })
    expect(used).toEqual([0, 1])
    await until(async () => (await tabsOf(bar))[0].state === 'settled')
  })

  it('closes the old tab first if there is money for only one', async () => {
    expect((await tabsUsed({ deposit: 500, total: 500 }))[1]).toEqual([0, 1])
  })

  it.for([
    [6_000, [0, 1]],
    [10_000, [0, 0]],
  ])('closes a tab of %i first only if the account of 10,000 then covers another', async ([deposit, used]) => {
    expect((await tabsUsed({ deposit }))[1]).toEqual(used)
  })

  it('stays on the old tab if that is in use, and no other can open', async () => {
    expect((await tabsUsed({ deposit: 500, total: 500 }, '/endless'))[1]).toEqual([0, 0])
  })
})
