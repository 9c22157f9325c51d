import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest'
import { toHex } from '../../../proto/bytes.ts'
import { encodeTerms } from '../../../proto/channel/terms.ts'
import { MupibError } from '../../../proto/errors.ts'
import { createAmount } from '../../../proto/money.ts'
import { createTestChannel } from '../../../proto/testing/channel.ts'
import { identityOf } from '../../party/party-home.ts'
import type { Identity } from '../../platform/http/identity.ts'
import { signRequest } from '../../platform/http/signed-http.ts'
import { identify } from '../../testing/parties/bank.ts'
import { keyText, order } from '../../testing/parties/bank-service.ts'
import { BankWorld, foundBank } from '../../testing/parties/bank-world.ts'
import { until } from '../../testing/waiting.ts'

class World extends BankWorld {
  static async start(): Promise<World> {
    const world = new World(await foundBank())
    await world.serveBank()
    return world
  }
}

let world: World
let vendor: Identity
/** The callers' clock, which is a minute ahead of the bank's. */
let time = 0

beforeAll(async () => {
  world = await World.start()
  vendor = await identify(world.net, 'vendor', 'vendor')
  await world.bank.openAccount(vendor.certificate)
  time = Date.now() + 60_000
})

afterAll(() => world.close())

/** Signs a request. Whoever has the result can send it, and gets the code of the error or `booked`. */
function recorded(by: Identity, path: string, content: object, at = time++): () => Promise<string> {
  const request = { method: 'POST', path, body: Buffer.from(JSON.stringify(content)) }
  const signed = signRequest(by, { role: 'bank', name: 'bank' }, request, { time: at })
  const headers = { ...signed.headers, 'content-type': 'application/json' }
  return async () => {
    const reply = await fetch(world.urlOf('bank') + path, { ...request, headers })
    return ((await reply.json()) as { error?: { code: string } }).error?.code ?? 'booked'
  }
}

async function fund(user: Identity): Promise<void> {
  await world.bank.openAccount(user.certificate)
  await world.bank.deposit(keyText(user), createAmount(10n), user.certificate.name)
}

const withdrawal = (user: Identity, number = 1) => recorded(user, '/withdrawals', { order: order(number), count: 4 })
const byOperator = (path: string, content: object) => recorded(identityOf(world.bank.home), path, content)
const cash = (user: Identity) => ({ account: keyText(user), amount: '4', reference: 'wire' })

function opening(user: Identity) {
  const { key, network, fingerprint } = world.bank.home
  const keys = { client: user.key, vendor: vendor.key, bank: key }
  const { terms, signatures } = createTestChannel(keys, { network, bank: fingerprint, unit: 1n, openBy: time })
  const signed = { client: toHex(signatures.client), vendor: toHex(signatures.vendor) }
  return recorded(user, '/channels', { terms: toHex(encodeTerms(terms)), ...signed })
}

it.each([
  ['channel', opening],
  ['withdrawal', withdrawal],
  ['issue', (user: Identity) => byOperator('/issue', { holder: keyText(user), count: 4 })],
  ['debit', (user: Identity) => byOperator('/debits', cash(user))],
  ['deposit', (user: Identity) => byOperator('/deposits', cash(user))],
])('books neither a refused %s nor an earlier attempt after a restart', async (name, sign) => {
  const user = await identify(world.net, 'user', name)
  const [heldBack, refused, next] = [sign(user), sign(user), sign(user)]
  expect(await refused()).toBe('no_account')
  await fund(user)
  await world.restartBank(() => {})
  expect([await heldBack(), await refused()]).toEqual(['rate_limited', 'rate_limited'])
  expect(world.bank.account(keyText(user)).balance).toBe(10n)
  expect(await next()).toBe('booked')
})

it.each(['debit', 'deposit'])('books no %s that was signed before a start, unless that lies far ahead', async kind => {
  const user = await identify(world.net, 'user', `early-${kind}`)
  await fund(user)
  const sign = () => byOperator(`/${kind}s`, { ...cash(user), reference: 'another wire' })
  const heldBack = sign()
  const start = vi.spyOn(world.bank, 'startedAt', 'get').mockReturnValue(time)
  onTestFinished(() => start.mockRestore())
  expect([await heldBack(), await sign()()]).toEqual(['rate_limited', 'booked'])
  start.mockReturnValue(time + 86_400_000)
  expect(await sign()()).toBe('booked')
})

it('keeps the newer time if an older request is refused last', async () => {
  const user = await identify(world.net, 'user', 'slow')
  const [oldest, heldBack, newest] = [withdrawal(user), withdrawal(user, 2), withdrawal(user, 2)]
  vi.spyOn(world.bank, 'issueFinal').mockImplementationOnce(async () => {
    await newest()
    throw new MupibError('no_account', 'none')
  })
  expect([await oldest(), await heldBack()]).toEqual(['no_account', 'rate_limited'])
})

it('holds nothing against a caller after a failure of its own, or after the refusal of another', async () => {
  const [user, other] = [await identify(world.net, 'user', 'patient'), await identify(world.net, 'user', 'other')]
  await fund(user)
  const send = withdrawal(user)
  vi.spyOn(world.bank, 'issueFinal').mockRejectedValueOnce(new MupibError('timeout', 'the ledger is silent'))
  expect([await send(), await withdrawal(other)(), await send()]).toEqual(['timeout', 'no_account', 'booked'])
})

it('books no earlier attempt that arrives with the money, while the later one is being refused', async () => {
  const user = await identify(world.net, 'user', 'raced')
  const [heldBack, refused] = [withdrawal(user), withdrawal(user)]
  const guard = vi.spyOn(world.bank.refusals, 'guard')
  let delivered: Promise<string> | undefined
  vi.spyOn(world.bank, 'issueFinal').mockImplementationOnce(async () => {
    await fund(user)
    delivered = heldBack()
    await until(() => guard.mock.calls.length === 2)
    throw new MupibError('no_account', 'none')
  })
  expect([await refused(), await delivered]).toEqual(['no_account', 'rate_limited'])
})

it('locks nobody out for a refusal while its own clock was a day ahead', async () => {
  const user = await identify(world.net, 'user', 'early')
  const [heldBack, send] = [withdrawal(user), withdrawal(user)]
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 86_400_000 })
  onTestFinished(() => void vi.useRealTimers())
  expect(await recorded(user, '/withdrawals', { order: order(1), count: 4 }, Date.now())()).toBe('no_account')
  vi.useRealTimers()
  expect([await send(), await heldBack()]).toEqual(['no_account', 'rate_limited'])
})
