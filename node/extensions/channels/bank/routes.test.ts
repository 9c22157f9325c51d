// Channels and reputations over HTTP: who may ask for what, and the form of the answers.
import * as fs from 'node:fs'
import * as nodePath from 'node:path'
import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { verifyFile } from '../../../../cli/verify/verify.ts'
import { toHex } from '../../../../proto/bytes.ts'
import { type ChannelClaim, encodeClaim } from '../../../../proto/channel/claims.ts'
import { encodeTerms } from '../../../../proto/channel/terms.ts'
import { createTestChannel } from '../../../../proto/testing/channel.ts'
import { keyOf } from '../../../../proto/testing/fixtures.ts'
import { signedCall } from '../../../platform/http/client.ts'
import { RequestAdmission } from '../../../platform/http/rate-limit.ts'
import { signRequest } from '../../../platform/http/signed-http.ts'
import { keyText, ServedBank } from '../../../testing/parties/bank-service.ts'

let served: ServedBank

interface NewsJson {
  readonly height: number
  readonly channels: readonly { readonly channel: string; readonly status: object; readonly answer: string }[]
}

beforeAll(async () => {
  served = await ServedBank.start()
})

afterAll(async () => {
  // every answer matched its schema
  expect(await served.close()).toEqual([])
})

it('a client opens, a party closes, and both see how they stand', async () => {
  const [user, vendor, stranger] = [
    await served.party('user', 50n),
    await served.party('vendor'),
    await served.party('user'),
  ]
  const keys = { client: user.key, vendor: vendor.key, bank: keyOf('bank') }
  const facts = { network: served.net.ledger.network, bank: served.bank.home.fingerprint, openBy: Date.now() + 60_000 }
  const channel = createTestChannel(keys, facts)
  const route = `/channels/${channel.channel}`
  const terms = toHex(encodeTerms(channel.terms))
  const { client, vendor: accepted } = channel.signatures
  const body = { terms, client: toHex(client), vendor: toHex(accepted) }
  await expect(served.ask(stranger, 'POST', '/channels', body)).rejects.toMatchObject({ code: 'wrong_role' })
  await expect(served.ask(vendor, 'POST', '/channels', body)).rejects.toMatchObject({ code: 'wrong_role' })
  await expect(served.ask(user, 'POST', '/channels', { ...body, terms: '00' })).rejects.toMatchObject({
    code: 'malformed',
  })
  const opened = await served.ask<{ status: object; answers: { open: string } }>(user, 'POST', '/channels', body)
  expect(opened).toMatchObject({
    channel: channel.channel,
    terms,
    signatures: { bank: toHex(channel.signatures.bank) },
    status: { state: 'open', index: 0, paid: '0' },
    answers: { open: expect.any(String) },
  })
  expect(await served.ask(user, 'POST', '/channels', body)).toEqual(opened)
  expect(await served.ask(vendor, 'GET', route)).toEqual(opened)
  expect(await served.ask(served.operator, 'GET', route)).toEqual(opened)
  await expect(served.ask(stranger, 'GET', route)).rejects.toMatchObject({ code: 'not_found' })

  // only the parties get news, and they can wait for it
  const news = (by: typeof user, query = '') => served.ask<NewsJson>(by, 'GET', `/channels${query}`)
  const first = await news(user)
  expect(first).toEqual({
    height: expect.any(Number),
    channels: [{ channel: channel.channel, height: first.height, status: opened.status, answer: opened.answers.open }],
  })
  expect(await news(stranger)).toEqual({ ...first, channels: [] })
  expect(await news(vendor, `?after=${first.height}`)).toEqual({ ...first, channels: [] })
  await expect(news(served.auditor)).rejects.toMatchObject({ code: 'wrong_role' })
  // a page costs far more than a request is charged in advance
  const scan = vi.spyOn(RequestAdmission.prototype, 'scan')
  await news(user)
  expect(scan).toHaveBeenCalledOnce()
  scan.mockRestore()
  // at most four requests may wait, and a closed connection stops waiting
  const peer = { base: served.base, name: 'bank', role: 'bank' } as const
  const path = `/channels?wait=1&after=${first.height}`
  // a recorded request takes none of these places
  const { headers } = signRequest(vendor, peer, { method: 'GET', path, body: new Uint8Array(0) })
  const recorder = new AbortController()
  const replays = [1, 2, 3, 4, 5].map(() => fetch(new URL(path, served.base), { headers, signal: recorder.signal }))
  expect((await Promise.race(replays)).status).toBe(200)
  recorder.abort()
  await Promise.allSettled(replays)
  const hangUp = new AbortController()
  const caller = { identity: vendor, checks: served.checks, signal: hangUp.signal }
  const ends = Array.from({ length: 5 }, () =>
    signedCall(caller, peer, 'GET', path).catch((error: { code: string }) => error.code),
  )
  expect(await Promise.race(ends)).toBe('rate_limited')
  hangUp.abort()
  expect((await Promise.all(ends)).sort()).toEqual(['rate_limited', ...Array(4).fill('stopped')])
  const waiting = Array.from({ length: 4 }, async () => {
    for (;;) {
      const told = await served.ask<NewsJson>(vendor, 'GET', path).catch((error: { code: string }) => error.code)
      if (told !== 'rate_limited') return told as NewsJson
    }
  })

  const close = (by: typeof user, claim: ChannelClaim) =>
    served.ask<{ proof: object; answer: string }>(by, 'POST', `${route}/close`, { claim: toHex(encodeClaim(claim)) })
  expect(await close(user, channel.byClient(1))).toMatchObject({ status: { state: 'closing', index: 1 } })
  const told = await Promise.all(waiting)
  expect(told[0]).toMatchObject({ channels: [{ status: { state: 'closing', index: 1 } }] })
  expect(told[0]!.height).toBeGreaterThan(first.height)
  const closed = await close(vendor, channel.byVendor(4))
  // each channel appears once, with its current state, and genesis is enough to check the answer
  const { channels } = await news(user, '?wait=1')
  expect(channels).toMatchObject([{ status: { state: 'settled', paid: '12' }, answer: closed.answer }])
  expect(closed).toMatchObject({ status: { by: 'vendor', paid: '12', returned: '18', contestedAt: 1 } })
  const file = nodePath.join(served.net.dir, 'settled.json')
  fs.writeFileSync(file, JSON.stringify(closed.proof))
  expect(verifyFile(file, served.net.genesisFile).result).toMatchObject({
    holds: true,
    statement: `channel ${channel.channel} is settled after 4 payments, as the vendor proved: 12 go to the vendor, 18 back to the client; the client had closed it at 1`,
    record: { kind: 'channelClose', channel: { channel: channel.channel, contestedAt: 1 } },
  })
  await expect(close(vendor, channel.byVendor(5))).rejects.toMatchObject({ code: 'already_settled' })
  expect(await served.ask(vendor, 'GET', '/account')).toMatchObject({ balance: '12' })
  expect(await served.ask(user, 'GET', '/account')).toMatchObject({ balance: '38' })
  expect(await served.ask(served.operator, 'GET', '/books')).toMatchObject({
    own: { escrow: '0' },
    openChannels: { count: 0, amount: '0' },
    check: { holds: true },
  })

  const reputation = { key: keyText(user), reputation: 70, findings: [{ kind: 'contested_close', severity: 30 }] }
  expect(await served.ask(vendor, 'GET', `/reputation/${keyText(user)}`)).toMatchObject(reputation)
  expect(await served.ask(user, 'GET', `/reputation/${keyText(vendor)}`)).toMatchObject({
    reputation: 100,
    findings: [],
  })
  const evidence = { kind: 'contested_close', terms, material: closed.answer }
  expect(await served.ask(vendor, 'POST', '/misconduct', evidence)).toMatchObject(reputation)
  await expect(served.ask(vendor, 'POST', '/misconduct', { ...evidence, kind: 'bad_lock' })).rejects.toMatchObject({
    code: 'malformed',
  })
  await expect(served.ask(user, 'GET', `/reputation/${'00'.repeat(32)}`)).rejects.toMatchObject({ code: 'no_account' })
})
