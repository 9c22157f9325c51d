import { once } from 'node:events'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { silentService } from '../../../cli/testing/in-process.ts'
import { toHex } from '../../../proto/bytes.ts'
import { Epochs } from '../../../proto/charter/epochs.ts'
import { type Digest, zeroDigest } from '../../../proto/crypto/hash.ts'
import { signRecord } from '../../../proto/records.ts'
import { digestOfName, keyOf, testGenesis } from '../../../proto/testing/fixtures.ts'
import { encodeRecordAnswer } from '../../../proto/wire/client-messages.ts'
import { Auditor } from '../../auditor/auditor.ts'
import { openAuditorHome } from '../../auditor/home.ts'
import { auditorExtensions } from '../../extensions/auditor.ts'
import * as exchanging from '../../platform/http/exchange.ts'
import type { Service } from '../../platform/http/server.ts'
import { admit, endMember, identify, revoke } from '../../testing/parties/bank.ts'
import { writeHome } from '../../testing/parties/homes.ts'
import { PartyWorld } from '../../testing/parties/party-world.ts'
import { eventually, until } from '../../testing/waiting.ts'
import type { LedgerClient } from '../ledger-client/types.ts'
import type { ActorHome } from '../party-home.ts'
import { untilDismissed } from './dismissal.ts'

let world: PartyWorld

beforeEach(async () => {
  world = await PartyWorld.start({ timing: { idleMs: 200 } })
})

afterEach(() => {
  vi.restoreAllMocks().useRealTimers()
  return world.close()
})

const auditorHome = () => openAuditorHome(writeHome(world.net, 'auditor', { services: '../services.json' }))
const fakeIntervals = () => vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] })

/** Watches over a service. `reason` has why it was stopped. */
async function serve(home: ActorHome, connected = 0): Promise<{ reason?: string }> {
  fakeIntervals()
  const client = { connections: () => Array(connected).fill({ connected: true }) } as unknown as LedgerClient
  const idle = { failed: new Promise(() => {}), close: async () => {} } as Service
  const { failed, close } = await untilDismissed(home, async () => ({ ...idle, client }))
  world.onClose(close)
  const outcome: { reason?: string } = {}
  failed.catch(({ code, message }) => Object.assign(outcome, { reason: `${code}: ${message}` }))
  return outcome
}

const afterRounds = (check: () => void): Promise<void> =>
  eventually(() => vi.advanceTimersByTime(2_000) && check(), 5_000, 5)

/** Returns once the only other member was asked, and its reply has been dealt with. */
function hearReply(): Promise<void> {
  const { calls } = vi.spyOn(exchanging, 'exchange').mockClear().mock
  return afterRounds(() => expect(calls.length).toBeGreaterThan(1))
}

it('stops a removed bank, although the first whom it asks never answers', async () => {
  await world.addBank('bank-2')
  await world.auditor(20)
  world.address('bank-2', await silentService(() => {}))
  const bank = await serve(world.bank.home)
  endMember(world.net, 'bank')
  await afterRounds(() => expect(bank.reason).toBe('bad_certificate: the authority has removed bank'))
})

it('stops a member whose key was revoked by another of its certificates', async () => {
  await world.auditor(20)
  const first = world.bank.home.fingerprint
  await world.renewBank()
  const bank = await serve(world.bank.home)
  revoke(world.net, first)
  await afterRounds(() => expect(bank.reason).toMatch(/revoked this key of bank/))
})

it('lets a removed auditor run until its key is revoked', async () => {
  const home = auditorHome()
  endMember(world.net, 'auditor')
  await until(() => world.bank.home.members.hasEnded('auditor', 'auditor'))
  const auditor = await serve(home)
  await hearReply()
  expect(auditor).toEqual({})
  revoke(world.net, home.fingerprint)
  await afterRounds(() => expect(auditor.reason).toMatch(/revoked this key of auditor/))
})

it('ends a start that no validator answers, and frees the store', async () => {
  endMember(world.net, 'auditor')
  await until(() => world.bank.home.members.hasEnded('auditor', 'auditor'))
  await world.net.validators[0]!.stop()
  const home = auditorHome()
  const start = () =>
    untilDismissed(home, signal => Auditor.open({ extensions: auditorExtensions, home, signal }) as never)
  await expect(start()).rejects.toThrow('has removed auditor')
  await expect(
    Auditor.open({ extensions: auditorExtensions, home, signal: AbortSignal.abort(new Error('early')) }),
  ).rejects.toThrow('early')
})

it('closes a service whose start has got through all the same', async () => {
  const home = auditorHome()
  revoke(world.net, home.fingerprint)
  const close = vi.fn()
  const start = untilDismissed(home, signal => once(signal, 'abort').then(() => ({ close }) as never))
  await expect(start).rejects.toThrow('revoked this key')
  expect(close).toHaveBeenCalled()
})

it.for([
  [2, 1],
  [3, 0],
] as const)('with %i of four validators, asks %i at a time', async ([connected, calls]) => {
  const exchange = vi.spyOn(exchanging, 'exchange')
  await serve({ ...auditorHome(), epochs: new Epochs(await testGenesis(4)) }, connected)
  vi.advanceTimersByTime(60_000)
  expect(exchange).toHaveBeenCalledTimes(calls)
})

it('lets no other member stop it', async () => {
  const { ledger, genesis } = world.net
  const formerKey = world.bank.home.fingerprint
  await world.replaceBankKey()
  const { home } = world.bank
  revoke(world.net, digestOfName('a user'))
  admit(world.net, (await identify(world.net, 'auditor', 'liar', keyOf('liar'))).certificate)
  endMember(world.net, 'auditor')
  await until(() => home.members.hasEnded('auditor', 'auditor'))
  expect(home.members.isRevoked(formerKey)).toBe(true)
  // the ledger refuses it for its number
  const heading = { network: ledger.network, signer: genesis.authority.fingerprint, number: 1, previous: zeroDigest }
  const revocation = { kind: 'revocation', ...heading, certificate: home.fingerprint, reason: 'x' } as const
  ledger.take(signRecord(revocation, keyOf('authority')).bytes)
  const proofOf = ({ digest }: { digest: Digest }) => ({
    record: toHex(ledger.records.get(digest)!),
    answer: toHex(encodeRecordAnswer(ledger.answers.get(digest)!)),
  })
  const tell = (reply: unknown): Promise<void> => {
    const body = Buffer.from(JSON.stringify(reply))
    vi.spyOn(exchanging, 'exchange').mockResolvedValue({ status: 200, headers: {}, body })
    return hearReply()
  }
  world.address('liar', 'http://127.0.0.1:1')
  const bank = await serve(home)
  const decided = ledger.order.map(proofOf)
  for (const lie of [...decided, { ...decided[0], record: decided.at(-1)!.record }, { record: 'x' }, null])
    await tell(lie)
  expect(bank).toEqual({})
  revoke(world.net, home.fingerprint)
  await tell(proofOf(ledger.order.at(-1)!))
  expect(bank.reason).toMatch(/revoked this key/)
})

it('tells strangers nothing about a user', async () => {
  const user = digestOfName('a user')
  revoke(world.net, user)
  await until(() => world.bank.home.members.isRevoked(user))
  expect(await exchanging.getJson(`/dismissals/${user}`, world.urlOf('bank'))).toEqual({})
})
