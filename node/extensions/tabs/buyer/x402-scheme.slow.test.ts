import { wrapFetchWithPayment, x402Client } from '@x402/fetch'
import { afterAll, beforeAll, expect, it } from 'vitest'
import type { PartyWorld } from '../../../testing/parties/party-world.ts'
import { Bar, startWorld } from './testing/bar.ts'
import { tabScheme } from './x402-scheme.ts'

let world: PartyWorld
beforeAll(async () => {
  world = await startWorld()
})
afterAll(() => world.close())

function x402Fetch({ wallet, url }: Bar, options = {}) {
  const client = tabScheme(wallet, { sellers: url, maxPrice: 5, tab: { deposit: 100 }, ...options })
  const schemes = [{ network: wallet.network, client }]
  const spendControls = { allowedAssets: [{ network: wallet.network, asset: 'micro' }] }
  const pay = wrapFetchWithPayment(fetch, x402Client.fromConfig({ schemes, spendControls }))
  return (path, init?) => pay(url + path, init)
}

it('the unmodified @x402/fetch pays fixed prices through a tab, also after a restart of the till', async () => {
  const bar = await Bar.start(world, { '/*': '250000micro' })
  bar.handler = ({ url }, response) => response.writeHead(url === '/missing' ? 404 : 200).end('served')
  const pay = x402Fetch(bar)
  const statuses = await Promise.all(Array.from({ length: 11 }, async (_, at) => (await pay(`/a/${at}`)).status))
  expect(statuses).toEqual(Array(11).fill(200))
  expect((await pay('/missing')).status).toBe(404)
  await bar.served.stop()
  await bar.startSeller()
  expect(await (await pay('/b', { method: 'POST', body: 'x' })).text()).toBe('served')
  expect(bar.runs).toBe(13)
  expect(await (await bar.core.tabs()).list()).toMatchObject([{ spent: 3_000_000n }])
  expect(await bar.wallet.closeTabs()).toMatchObject([{ paid: 3, returned: 97 }])
}, 120_000)

it('opens no tab for a price that it cannot follow, one above its limit, or a server that is not listed', async () => {
  const bar = await Bar.start(world, { '/chat': { upTo: 1 }, '/dear': '5000001micro', '/cheap': '1micro' })
  await expect(x402Fetch(bar)('/chat')).rejects.toThrow('only wallet.fetch pays up to 1')
  await expect(x402Fetch(bar)('/dear')).rejects.toThrow('the most allowed is 5')
  await expect(x402Fetch(bar, { sellers: 'https://api.example.com' })('/cheap')).rejects.toThrow(
    'not among the sellers',
  )
  for (const options of [{ sellers: undefined }, { tab: undefined }, { maxPrise: 1 }])
    expect(() => x402Fetch(bar, options)).toThrow(expect.objectContaining({ code: 'usage' }))
  expect([bar.payments, await bar.served.tabs.list()]).toEqual([[], []])
}, 120_000)

it('pays once for a redirect between two priced paths, and does not take the seller for a cheat', async () => {
  const bar = await Bar.start(world, { '/a': 1, '/b': 1 }, { tabs: true })
  bar.handler = ({ url }, response) => response.writeHead(url === '/a' ? 301 : 200, { location: '/b' }).end()
  const pay = x402Fetch(bar)
  expect([(await pay('/a')).status, bar.runs]).toEqual([402, 1])
  expect(await (await bar.core.tabs()).list()).toMatchObject([{ spent: 1_000_000n }])
  expect(await bar.wallet.closeTabs()).toMatchObject([{ paid: 1 }])
  expect((await pay('/b')).status).toBe(200)
}, 120_000)
