// A till's requests, at a real auditor and at one that never answers.
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, it, onTestFinished, vi } from 'vitest'
import { toHex } from '../../proto/bytes.ts'
import { zeroDigest } from '../../proto/crypto/hash.ts'
import { CertificateChecks } from '../platform/http/identity.ts'
import * as machine from '../platform/runtime/connections-max.ts'
import { numbered } from '../testing/p2p.ts'
import { PartyWorld } from '../testing/parties/party-world.ts'
import { until } from '../testing/waiting.ts'
import { Auditors, waitsOfUserMax } from './auditors.ts'
import type { Sale } from './store.ts'

it('gets an answer to each kind of request while it shows the newest authorization', async () => {
  const world = await PartyWorld.start()
  onTestFinished(() => world.close())
  await world.auditor(20)
  const { till } = await world.till('kiosk')
  const wallet = await world.wallet('alice', 1)
  await wallet.withdraw(1)
  const { entry } = await wallet.pay({ vendor: 'kiosk', item: 'newspaper', price: 1n })
  const { home, store, signal } = till.parts
  expect(store.newestOf('auditor')).toBeDefined()

  const auditors = new Auditors(home, 1, store, new CertificateChecks(home.roots), signal)
  const sale = till.sale(entry.digest)
  const approved = { answer: 'approved' }
  expect(await auditors.present(sale)).toMatchObject(approved)
  expect(await auditors.wait(sale)).toMatchObject(approved)
  expect(await auditors.lookUp('auditor', sale.digest)).toMatchObject(approved)
  expect(await auditors.isUnknown('auditor', zeroDigest, 0)).toBe(true)
  expect(await auditors.isTrusted('auditor', toHex(wallet.home.key.publicKey), 1)).toBe(true)
})

const pending = (user: number): Sale =>
  ({ digest: 'ab', given: { payment: { auditor: 'auditor', holder: numbered(user) } } }) as Sale

/** Makes a call, the n-th of its kind. */
type Call = (auditors: Auditors, n: number) => Promise<unknown>

it.each<[string, Call, number, string]>([
  ['waits of one user', auditors => auditors.wait(pending(0)), waitsOfUserMax, 'auditor'],
  ['waits of many users', (auditors, n) => auditors.wait(pending(n)), 16, 'auditor'],
  ['other calls', auditors => auditors.isUnknown('auditor', 'ab', 0), 32, 'another'],
])('has only so many %s open at an auditor, and still asks other things', async (_, call, most, askedNext) => {
  const world = await PartyWorld.start()
  onTestFinished(() => world.close())
  const { home, store } = (await world.till('kiosk')).till
  const asked: string[] = []
  const silent = createServer(({ url }) => asked.push(url!)).listen({ port: 0, host: '127.0.0.1' })
  onTestFinished(() => void silent.close().closeAllConnections())
  await once(silent, 'listening')
  for (const name of ['auditor', 'another'])
    world.address(name, `http://127.0.0.1:${(silent.address() as AddressInfo).port}`)

  const ending = new AbortController()
  const callsMax = vi.spyOn(machine, 'callsMax').mockImplementation(services => 64 / services)
  onTestFinished(() => callsMax.mockRestore())
  const auditors = new Auditors(home, 2, store, new CertificateChecks(home.roots), ending.signal)
  const calls = Array.from({ length: most + 10 }, (_, n) => call(auditors, n))
  const open = (): number => asked.filter(url => url.startsWith('/payments')).length
  await until(() => open() >= most)
  calls.push(auditors.isTrusted(askedNext, 'alice', 1))
  await until(() => asked.includes('/trust/alice'))
  const opened = open()
  ending.abort()
  await Promise.allSettled(calls)
  expect(opened).toBe(most)
})

it('has its newest authorization looked up only if the auditor did not just send it', async () => {
  const world = await PartyWorld.start()
  onTestFinished(() => world.close())
  const auditor = await world.auditor(20)
  await world.till('kiosk')
  const wallet = await world.wallet('alice', 10)
  await wallet.withdraw(10)
  const checkNewest = vi.spyOn(auditor.storeCheck, 'checkNewest')
  for (const item of 'abcdefghij') await wallet.pay({ vendor: 'kiosk', item, price: 1n })
  // Nine payments show an authorization. A request in the background may cross an answer, and show the one before it.
  expect(checkNewest.mock.calls.length).toBeLessThan(5)
})
