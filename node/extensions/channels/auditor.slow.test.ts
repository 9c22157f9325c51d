// Channels at the auditor: if the bank drops an opening or a claim, the auditor submits it, even after a restart, and
// tells both parties.
import { afterAll, beforeAll, beforeEach, expect, it, vi } from 'vitest'
import { bytesEqual, fromHex, toHex } from '../../../proto/bytes.ts'
import { encodeClaim } from '../../../proto/channel/claims.ts'
import { type ChannelTerms, encodeTerms } from '../../../proto/channel/terms.ts'
import { validatorKeys } from '../../../proto/genesis.ts'
import { verifyAnswer } from '../../../proto/proof.ts'
import { decodeRecord, type RecordKind } from '../../../proto/records.ts'
import { createTestChannel, settleClaim, type TestChannel } from '../../../proto/testing/channel.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import { decodeRecordAnswer } from '../../../proto/wire/client-messages.ts'
import type { Auditor } from '../../auditor/auditor.ts'
import type { Bank } from '../../bank/bank.ts'
import { type CallLimits, signedCall } from '../../platform/http/client.ts'
import type { Identity } from '../../platform/http/identity.ts'
import { AuditorWorld } from '../../testing/parties/auditor.ts'
import { openAccount } from '../../testing/parties/bank.ts'
import { channelsAt } from '../../testing/parties/bank-world.ts'
import { eventually } from '../../testing/waiting.ts'
import { Channels } from './auditor.ts'

let world: AuditorWorld
let auditor: Auditor
let client: Identity
let shop: Identity

const tracker = () => auditor.extensions.find(part => part instanceof Channels)!.book

beforeAll(async () => {
  world = await AuditorWorld.start()
  auditor = await world.auditor({})
  await world.serveAuditor(auditor)
  client = await openAccount(world.bank, world.net, 'user', 'payer', 1_000)
  shop = await openAccount(world.bank, world.net, 'vendor', 'shop')
})

beforeEach(() => {
  for (const validator of world.net.validators) validator.script = undefined
})

afterAll(async () => {
  await auditor.close()
  await world.close()
})

/** Agrees on a channel of up to 10 payments of 3 units. */
const agree = (parts: Partial<ChannelTerms> = {}): TestChannel => {
  const keys = { client: client.key, vendor: shop.key, bank: keyOf('bank') }
  const facts = { network: world.net.ledger.network, bank: world.bank.home.fingerprint, openBy: Date.now() + 60_000 }
  return createTestChannel(keys, { ...facts, ...parts })
}

/** Opens a channel at the bank, and waits until the auditor knows. */
async function openChannel(): Promise<TestChannel> {
  const agreed = agree()
  await channelsAt(world.bank).open(agreed)
  await eventually(() => expect(tracker().show(agreed.channel).status?.state).toBe('open'))
  return agreed
}

/** Makes a bank or an auditor drop all records of a kind, so that no validator receives them. */
function dropFrom({ home }: Bank | Auditor, kind: RecordKind): void {
  for (const validator of world.net.validators)
    validator.script = frame => {
      if (frame.type !== 'submit') return false
      const { record } = decodeRecord(frame.record)
      return record.kind === kind && record.signer === home.fingerprint
    }
}

interface NewsJson {
  readonly height: number
  readonly channels: readonly { readonly channel: string; readonly status: object; readonly answer: string }[]
}

const at =
  (name: 'bank' | 'auditor', by: Identity, limits: CallLimits = {}) =>
  <T = Record<string, unknown>>(method: 'GET' | 'POST', path: string, body?: unknown): Promise<T> =>
    signedCall<T>(
      { identity: by, checks: auditor.checks, ...limits },
      { base: world.urlOf(name), name, role: name },
      method,
      path,
      body,
    )

const openingOf = ({ terms, signatures }: TestChannel) => {
  const [signedByClient, vendor, bank] = [signatures.client, signatures.vendor, signatures.bank].map(toHex)
  return { terms: toHex(encodeTerms(terms)), client: signedByClient, vendor, bank }
}
const balances = (): bigint[] => [client, shop].map(({ key }) => world.bank.account(toHex(key.publicKey)).balance)

it('carries what the bank drops: an opening and a claim, known and paid at the bank as if it had carried them', async () => {
  const channel = agree()
  const { client: signedByClient, vendor, bank, terms } = openingOf(channel)
  dropFrom(world.bank, 'channelOpen')
  const news = at('auditor', shop)<NewsJson>('GET', '/channels?wait=1')
  const asked = at('bank', client)('POST', '/channels', { terms, client: signedByClient, vendor })
  await eventually(() => expect(balances()[0]).toBe(970n), 1_000, 5)
  const forged = { ...openingOf(channel), bank: toHex(new Uint8Array(64)) }
  await expect(at('auditor', client)('POST', '/channels', forged)).rejects.toMatchObject({ code: 'bad_signature' })
  const opened = await at('auditor', client)<{ status: object }>('POST', '/channels', openingOf(channel))
  expect(opened).toMatchObject({ channel: channel.channel, status: { state: 'open' }, signatures: { bank } })
  expect(await asked).toEqual(opened)
  const { channels, height } = await news
  expect(channels).toMatchObject([{ channel: channel.channel, status: opened.status }])
  const proved = verifyAnswer(
    decodeRecordAnswer(fromHex(channels[0]!.answer)),
    world.net.ledger.network,
    validatorKeys(world.net.genesis),
  )
  expect(proved.verdict.channel).toMatchObject({ channel: channel.channel, state: 'open' })

  dropFrom(world.bank, 'channelClose')
  const claim = { claim: toHex(encodeClaim(channel.byVendor(7))) }
  const dropped = at('bank', shop)('POST', `/channels/${channel.channel}/close`, claim).catch((error: unknown) => error)
  const closed = await at('auditor', shop)('POST', `/channels/${channel.channel}/close`, claim)
  expect(closed).toMatchObject({
    status: { state: 'settled', paid: '21', returned: '9' },
    answer: expect.any(String),
  })
  await eventually(() => expect(balances()).toEqual([979n, 21n]), 1_000, 5)
  const route = `/channels/${channel.channel}`
  for (const by of [client, shop])
    expect(await at('auditor', by)('GET', route)).toEqual(await at('bank', by)('GET', route))
  const stranger = await world.identify('user', 'stranger')
  await expect(at('auditor', stranger)('GET', route)).rejects.toMatchObject({ code: 'not_found' })
  // both parties get the same news
  const query = `/channels?after=${height}&wait=1`
  const told = (await at('auditor', client)<NewsJson>('GET', query)).channels
  expect(told).toMatchObject([{ status: { state: 'settled', paid: '21' } }])
  expect((await at('bank', client)<NewsJson>('GET', query)).channels).toEqual(told)
  for (const validator of world.net.validators) validator.script = undefined
  // the bank's claim is too late now
  await dropped
})

it('keeps nothing of openings and claims that somebody made up, and submits none of them', async () => {
  const { size } = world.net.ledger.answers
  const stranger = await world.identify('user', 'eve')
  const noBank = agree({ bank: '00'.repeat(32) })
  const attempts = [
    ['/channels', openingOf(noBank), 'unknown_signer'],
    ['/channels', { ...openingOf(agree()), bank: toHex(noBank.signatures.bank) }, 'bad_signature'],
    ['/channels', openingOf(agree({ openBy: Date.now() - 1 })), 'too_late'],
    [`/channels/${noBank.channel}/close`, { claim: toHex(encodeClaim(settleClaim)) }, 'not_found'],
  ] as const
  for (const [path, body, code] of attempts)
    await expect(at('auditor', stranger)('POST', path, body)).rejects.toMatchObject({ code })
  expect(() => tracker().show(noBank.channel)).toThrow(expect.objectContaining({ code: 'not_found' }))
  expect(world.net.ledger.answers.size).toBe(size)
})

it("tells the ledger's refusal of an opening", async () => {
  const open = vi.spyOn(tracker(), 'open').mockResolvedValueOnce({ refusal: 'too_late', time: 0 })
  await expect(at('auditor', client)('POST', '/channels', openingOf(agree()))).rejects.toMatchObject({
    code: 'too_late',
  })
  open.mockRestore()
})

it('makes one record of a claim that is repeated while the ledger stands still, and keeps no abandoned request', async () => {
  const channel = await openChannel()
  const book = tracker()
  world.net.ledger.isHolding = true
  const [close, submit] = [vi.spyOn(book, 'close'), vi.spyOn(book, 'submit')]
  const claim = (index: number, limits?: CallLimits) =>
    at('auditor', shop, limits)('POST', `/channels/${channel.channel}/close`, {
      claim: toHex(encodeClaim(channel.byVendor(index))),
    })
  for (const times of [1, 2]) {
    const givingUp = new AbortController()
    claim(2, { signal: givingUp.signal }).catch(() => {})
    await eventually(() => expect(close).toHaveBeenCalledTimes(times))
    givingUp.abort()
    await eventually(() => expect(close.mock.settledResults[times - 1]).toMatchObject({ value: { code: 'stopped' } }))
  }
  await expect(claim(3)).rejects.toMatchObject({ code: 'rate_limited' })
  const last = claim(2)
  await eventually(() => expect(close).toHaveBeenCalledTimes(4))
  world.net.ledger.release()
  expect(await last).toMatchObject({ status: { state: 'settled', paid: '6' } })
  expect(submit).toHaveBeenCalledOnce()
  vi.restoreAllMocks()
})

it('asks ever more seldom whether a window that outages have extended is over, and not from the reserve for claims', async () => {
  const channel = await openChannel()
  const book = tracker()
  const submit = vi
    .spyOn(book, 'submit')
    .mockImplementation(async () => ({ verdict: { refusal: 'too_early' }, time: Date.now(), height: 0 }) as never)
  // no timer runs meanwhile, so nobody else sees these clocks
  vi.useFakeTimers({ toFake: ['Date', 'performance'], now: book.show(channel.channel).status!.windowEnd })
  for (let minute = 1; minute <= 24 * 60; minute++) {
    vi.advanceTimersByTime(60_000)
    await book.close(channel.channel, settleClaim, toHex(shop.key.publicKey)).catch(() => {})
  }
  vi.useRealTimers()
  expect(submit.mock.calls.map(([{ isVendors }]) => isVendors)).toEqual(Array(33).fill(false))
  submit.mockRestore()
})

it('follows what it missed while it was stopped, and takes claims on channels that others opened', async () => {
  const [first, second] = [agree(), agree()]
  await channelsAt(world.bank).open(first)
  await eventually(() => expect(tracker().show(first.channel).status?.state).toBe('open'))
  dropFrom(auditor, 'channelClose')
  const waiting = tracker()
    .close(first.channel, first.byClient(4))
    .catch((error: unknown) => error)
  await eventually(() => expect(tracker().status()).toMatchObject({ carrying: 1 }))
  const { home } = auditor
  await auditor.close()
  expect(await waiting).toMatchObject({ code: 'stopped' })
  for (const validator of world.net.validators) validator.script = undefined
  await channelsAt(world.bank).open(second)
  auditor = await world.auditorAt(home)
  await eventually(() => expect(tracker().show(second.channel).status?.state).toBe('open'))
  expect(bytesEqual(tracker().show(second.channel).signatures.bank, second.signatures.bank)).toBe(true)
  await tracker().close(first.channel, first.byVendor(5))
  await tracker().close(second.channel, second.joint(0))
})
