// What a program of release 4c72fac finds at today's services.
import { afterAll, beforeAll, expect, it } from 'vitest'
import { toHex } from '../../../proto/bytes.ts'
import type { Auditor } from '../../auditor/auditor.ts'
import { auditorOperations } from '../../auditor/operations.ts'
import type { AccountStore } from '../../bank/accounts/account-store.ts'
import { formerLists } from '../../bank/api/compat.ts'
import { reputationToJson } from '../../bank/api/json.ts'
import { openAccount } from '../../testing/parties/bank.ts'
import { userKey } from '../../testing/parties/homes.ts'
import { PartyWorld, type ServedTill } from '../../testing/parties/party-world.ts'
import { identityOf, type PartyHome } from '../party/party-home.ts'
import { ownService } from './client.ts'
import { withWorstCase } from './compat.ts'

let world: PartyWorld
let auditor: Auditor
let kiosk: ServedTill
let payment: string
let entriesBefore: number

const alice = toHex(userKey('alice').publicKey)
const asOperator = (home: PartyHome, path: string) =>
  ownService(identityOf(home), world.urlOf(home.name))<Record<string, Record<string, unknown>>>('GET', path)

async function ask(name: string, path: string, init?: RequestInit) {
  const response = await fetch(world.urlOf(name) + path, init)
  return { status: response.status, ...((await response.json()) as object) } as Record<string, unknown>
}

beforeAll(async () => {
  world = await PartyWorld.start()
  auditor = await world.auditor(4)
  await openAccount(world.bank, world.net, 'vendor', 'kiosk', 0)
  kiosk = await world.till('kiosk', { channels: { unit: '2' } })
  const wallet = await world.wallet('alice', 10)
  await wallet.withdraw(3)
  entriesBefore = (await world.bank.books()).entries
  await wallet.pay({ vendor: 'kiosk', item: 'newspaper', price: 2n })
  payment = (await kiosk.till.sales(1))[0]!.digest
  await (await auditorOperations(auditor)).flush()
})
afterAll(() => world.close())

it.each([
  ['bank', 'POST', '/sessions', 'POST /channels'],
  ['bank', 'GET', '/sessions?after=3', 'GET /channels'],
  ['auditor', 'POST', '/sessions/ab/close', 'POST /channels/ab/close'],
  ['auditor', 'GET', '/audit', 'POST /audit'],
  ['kiosk', 'POST', '/sessions/ab/opening', 'POST /channels/ab/opening'],
  ['kiosk', 'GET', '/sessions/ab', 'GET /channels/ab'],
])('the %s names the successor of %s %s', async (name, method, path, successor) => {
  expect(await ask(name, path, { method })).toMatchObject({
    status: 404,
    error: { code: 'not_found', message: expect.stringContaining(`is now ${successor}`) },
  })
})

it.each(['/audit', '/sessions/ab/more', '/sessionsx'])(
  'the bank names no successor of %s, which it never had',
  async path => {
    expect(await ask('bank', path)).toMatchObject({ status: 404, error: { message: `no GET ${path} here` } })
  },
)

it('refuses a request with the headers of the old signature, and says why', async () => {
  const headers = {
    'mupib-certificate': 'AA==',
    'mupib-to': 'bank',
    'mupib-time': '1',
    'mupib-signature': 'ab'.repeat(64),
  }
  expect(await ask('bank', '/account', { headers })).toMatchObject({
    status: 401,
    error: { code: 'bad_signature', message: expect.stringContaining('4c72fac') },
  })
})

it("has the old fields in the bank's books", async () => {
  const time = expect.stringMatching(/^\d{4}-.*Z$/)
  const signer = toHex(auditor.home.key.publicKey)
  const payee = toHex(kiosk.till.home.key.publicKey)
  const { transfers, redemptions, openSessions } = await asOperator(world.bank.home, '/books')
  expect(openSessions).toEqual({ count: 0, amount: '0' })
  expect(transfers).toEqual([
    { entry: expect.any(Number), time, auditor: signer, payload: payment, payee, amount: expect.any(String) },
  ])
  const record = expect.stringMatching(/^[0-9a-f]{64}$/)
  expect(redemptions).toEqual([{ record, auditor: signer, user: alice, number: 1, tokens: 2, amount: '2', time }])
})

it('lists nothing that was booked after the books were read, and nothing at all for large books', async () => {
  expect(await world.bank.formerLists(entriesBefore)).toEqual({ transfers: [], redemptions: [] })
  expect(await formerLists({} as AccountStore, 10_001)).toEqual({})
})

it('calls the channel of a finding a session too', () => {
  const finding = { kind: 'bad_lock', channel: 'ab', severity: 1, time: 0 } as const
  expect(reputationToJson({ key: alice, reputation: 99, findings: [finding] })).toMatchObject({
    findings: [{ session: 'ab' }],
  })
})

it("has the old fields in the till's and the auditor's answers", async () => {
  expect(await ask('kiosk', '/offer')).toMatchObject({ sessions: { unit: '2' } })
  expect(await ask('auditor', '/status')).toMatchObject({ sessions: { carrying: 0 } })
  const { authorization, ruling } = await asOperator(auditor.home, `/submissions/${payment}`)
  expect(ruling).toEqual({ content: authorization!.content, signature: authorization!.signature })
  expect((await asOperator(kiosk.till.home, `/sales/${payment}`)).evidence).toMatchObject({ ruling })
  expect((await asOperator(auditor.home, `/risk/${alice}`)).exposure).toMatchObject({ worstCase: { tokens: 3 } })
})

it('gives no worst case below the present exposure', () => {
  const below = { tokens: 2, amount: 2n }
  expect(withWorstCase({ tokens: 5, amount: 7n, below }).worstCase).toEqual({ tokens: 5, amount: 7n })
})
