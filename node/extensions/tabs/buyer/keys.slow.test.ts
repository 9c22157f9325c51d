import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest'
import { until } from '../../../testing/waiting.ts'
import { Bar, startWorld } from './testing/bar.ts'

let world
beforeAll(async () => {
  world = await startWorld()
})
afterAll(() => world.close())

const header = { headers: { 'idempotency-key': 'k' } }
const paidBy = async bar => (await bar.wallet.closeTabs())[0].paid

it.each([
  ['a header', 20, header],
  ['the option', { upTo: 30 }, { idempotencyKey: 'k' }],
])('calls on a tab with one key in %s run once, also after a restart of both sides (TC6)', async (_, price, init) => {
  const bar = await Bar.start(world, { '/a': price }, { tabs: true })
  bar.handler = ({ payment }, response) => {
    if (price.upTo) payment.charge(20)
    response.writeHead(bar.runs === 1 ? 500 : 201).end(`run ${bar.runs}`)
  }
  const call = () =>
    bar
      .fetch()('/a', init)
      .then(async answer => `${answer.status} ${await answer.text()}`)
  expect([await call(), await call(), await call()]).toEqual(['500 run 1', '201 run 2', '201 run 2'])
  await bar.served.stop()
  await bar.startSeller()
  await bar.restartBuyer()
  expect([await call(), await paidBy(bar)]).toEqual(['201 run 2', 20])
})

it('a retry waits for the call that its buyer has left, and tokens do not pay for it again (TC6, PW8)', async () => {
  const bar = await Bar.start(world, { '/a': 20 }, { tabs: true })
  const [caller, finishing] = [new AbortController(), Promise.withResolvers()]
  bar.handler = (_, response) => {
    caller.abort()
    void finishing.promise.then(() => response.end('done'))
  }
  await bar
    .fetch()('/a', { ...header, signal: caller.signal })
    .catch(() => {})
  const retry = bar.fetch()('/a', header)
  await until(() => bar.payments.length === 2)
  finishing.resolve()
  expect(await (await retry).text()).toBe('done')
  expect(await (await bar.fetch({ tab: undefined, topUp: 20 })('/a', header)).text()).toBe('done')
  expect([bar.runs, await paidBy(bar), bar.served.till.status().sales]).toEqual([1, 20, 0])
})

it('a metered response is not given away to a repeat, and not charged again (TC6)', async () => {
  const bar = await Bar.start(world, { '/a': { perEvent: 1 } })
  bar.handler = (_, response) => response.end('a\nb\n')
  expect(await (await bar.fetch()('/a', header)).text()).toBe('a\nb\n')
  expect([(await bar.fetch()('/a', header)).status, bar.runs, await paidBy(bar)]).toEqual([410, 1, 2])
})

it('users of one wallet who choose the same key each get their own response (TC6)', async () => {
  const bar = await Bar.start(world, { '/a': '5micro' })
  bar.handler = ({ headers }, response) => response.end(headers.authorization)
  const as = async authorization =>
    (await bar.fetch()('/a', { idempotencyKey: 'k', headers: { authorization } })).text()
  expect([await as('alice'), await as('bob'), await as('alice'), bar.runs]).toEqual(['alice', 'bob', 'alice', 2])
})

it('a call whose connection is refused does not say that it may be charged', async () => {
  const bar = await Bar.start(world, { '/a': '5micro' })
  const pay = bar.fetch()
  await pay('/a')
  const refused = new TypeError('fetch failed', {
    cause: Object.assign(new Error('refused'), { code: 'ECONNREFUSED' }),
  })
  vi.spyOn(globalThis, 'fetch').mockRejectedValueOnce(refused)
  onTestFinished(() => void vi.restoreAllMocks())
  await expect(pay('/a')).rejects.toMatchObject({ code: 'unreachable', hint: undefined })
})
