import { afterAll, afterEach, beforeAll, expect, it } from 'vitest'
import { toHex } from '../../../proto/bytes.ts'
import { localCalls } from '../../platform/http/operation.ts'
import { createMemoryDatabase } from '../../platform/storage/memory-database.ts'
import { AuditorWorld, type TestUser } from '../../testing/parties/auditor.ts'
import { identify, revoke } from '../../testing/parties/bank.ts'
import { altered, userKey } from '../../testing/parties/homes.ts'
import { kept } from '../../testing/parties/stores.ts'
import { eventually, until } from '../../testing/waiting.ts'
import type { Auditor } from '../auditor.ts'
import { auditorOperations } from '../operations.ts'
import { trustJson } from '../reports/reports.ts'

const trust = { w0: 10 }

let world: AuditorWorld
const opened: Auditor[] = []

beforeAll(async () => {
  world = await AuditorWorld.start()
}, 60_000)

afterEach(async () => {
  for (const auditor of opened.splice(0)) await auditor.close()
})

afterAll(() => world.close())

async function open(own: Record<string, unknown> = {}, memory = createMemoryDatabase()): Promise<Auditor> {
  const auditor = await world.auditor({ trust, ...own }, kept(memory))
  opened.push(auditor)
  return auditor
}

/** Returns the same person with a new key. Its certificate names the earlier keys. */
async function withNewKey(name: string, earlier: readonly TestUser[]): Promise<TestUser> {
  const key = userKey(`${name}, key ${earlier.length + 1}`)
  const identity = await identify(
    world.net,
    'user',
    name,
    key,
    earlier.map(user => user.key),
  )
  const { tokens } = earlier[0]!
  const held = tokens.map(token => ({ ...token, group: { ...token.group, holder: key.publicKey } }))
  return { identity, tokens: held, key: toHex(key.publicKey) }
}

/** Pays with this many altered tokens, which the ledger charges. */
async function cheat(auditor: Auditor, user: TestUser, count: number): Promise<string> {
  const { said } = await world.buy(auditor, user, user.tokens.slice(0, count).map(altered))
  await auditor.queues.flush()
  return said
}

it('a new key answers for the keys that it replaces', async () => {
  const memory = createMemoryDatabase()
  const auditor = await open({}, memory)
  const first = await world.user(8)
  const name = first.identity.certificate.name
  expect(await cheat(auditor, first, 3)).toBe('approved')
  expect(trustJson(auditor, first.key)).toMatchObject({ name, gamma: 3, blockSize: 7 })
  const second = await withNewKey(name, [first])
  expect(await cheat(auditor, second, 2)).toBe('approved')
  // 3 for the old key and 2 for the new one
  expect(trustJson(auditor, second.key)).toMatchObject({ name, gamma: 5, blockSize: 5 })
  expect((await world.buy(auditor, second, second.tokens.slice(2, 7))).said).toBe('pending')
  await auditor.queues.flush()
  // the old key is not trusted any more
  expect((await world.buy(auditor, first, first.tokens.slice(0, 1))).said).toBe('declined blocked')
  const before = [first, second].map(({ key }) => trustJson(auditor, key))
  expect(before).toMatchObject([{ replacedBy: second.key }, { replaces: [first.key] }])
  await auditor.close()
  opened.length = 0
  const again = await open({}, memory)
  expect([first, second].map(({ key }) => trustJson(again, key))).toEqual(before)
})

it('follows a chain of replaced keys of any length', async () => {
  const { queues, trustTracker } = await open()
  trustTracker.people.successorOf = key => (Number(key) < 50_000 ? String(Number(key) + 1) : undefined)
  expect(() => queues.noteTrust('0')).not.toThrow()
})

it('a new key gets no credit while the old one has some', async () => {
  const auditor = await open()
  const first = await world.user(9)
  const second = await withNewKey(first.identity.certificate.name, [first])
  expect((await world.buy(auditor, first, first.tokens.map(altered))).said).toBe('approved')
  expect((await world.buy(auditor, second, second.tokens)).said).toBe('pending')
})

it.for(['auditor', 'auditor-2'])('a new key loses credit by a later verdict on the old one at %s', async name => {
  const auditor = await open()
  const cheated = name === 'auditor' ? auditor : await world.auditor({ trust }, undefined, name)
  if (cheated !== auditor) opened.push(cheated)
  const first = await world.user(3)
  const second = await withNewKey(first.identity.certificate.name, [first])
  await world.buy(cheated, first, first.tokens.map(altered))
  // too late, so that the new key gets a queue but no verdict of its own
  await world.buy(auditor, second, second.tokens, { details: { deadline: Date.now() - 1 } })
  expect(auditor.queues.state(second.key)).toMatchObject({ blockSize: 10 })
  await cheated.queues.flush()
  await until(() => auditor.queues.state(second.key)!.blockSize === 7)
})

it('a block that a start closes for a new key is submitted once', async () => {
  const memory = createMemoryDatabase()
  const auditor = await open({}, memory)
  const pair = async () => {
    const first = await world.user(2)
    return [first, await withNewKey(first.identity.certificate.name, [first])] as const
  }
  let [first, second] = await pair()
  // a start takes up the queues in the order of their keys
  while (first.key > second.key) [first, second] = await pair()
  await cheat(auditor, first, 1)
  expect((await world.buy(auditor, second, second.tokens.map(altered))).said).toBe('approved')
  const { decidedBlocks } = auditor.queues
  await opened.pop()!.close()
  const again = await open({ early: { share: 1_000 } }, memory)
  await again.queues.flush()
  expect([again.context.hasFailed, again.queues.decidedBlocks]).toEqual([false, decidedBlocks + 1])
})

it('a revoked certificate replaces no key, even on a payment that is dated before a recovery', async () => {
  const auditor = await open()
  const user = await world.user(1)
  const impostor = await withNewKey(user.identity.certificate.name, [user])
  const { fingerprint: certificate } = impostor.identity.certificate.facts
  revoke(world.net, certificate)
  await eventually(() => expect(auditor.home.members.isDead(certificate)).toBe(true))
  await world.buy(auditor, impostor, impostor.tokens, { time: 0 })
  expect((await world.buy(auditor, user, user.tokens)).said).toBe('approved')
})

it('whoever was blocked stays blocked with a new key, at every auditor', async () => {
  const auditor = await open()
  const first = await world.user(10)
  await cheat(auditor, first, 10)
  expect(trustJson(auditor, first.key)).toMatchObject({ blocked: true })
  const second = await withNewKey(first.identity.certificate.name, [first])
  expect(await cheat(auditor, second, 1)).toBe('declined blocked')
  // another auditor, which never saw the old certificate
  const other = await world.auditor({ trust }, undefined, 'auditor-2')
  opened.push(other)
  expect(await cheat(other, second, 1)).toBe('declined blocked')
})

it('operators name users as their certificates do', async () => {
  const auditor = await open()
  const user = await world.user(1)
  const { name } = user.identity.certificate
  const operations = localCalls(auditorOperations, auditor)
  await expect(operations.trustOf({ user: name })).rejects.toMatchObject({ code: 'not_found' })
  await world.buy(auditor, user, user.tokens)
  expect(await operations.trustOf({ user: name })).toMatchObject({ user: user.key, name })
  expect(await operations.queue({ user: name })).toMatchObject([{ user: user.key, queuedTokens: 1 }])
  const second = await withNewKey(name, [user])
  await world.buy(auditor, second, second.tokens)
  expect(await operations.riskOf({ user: name })).toMatchObject({ user: second.key })
  const namesake = await identify(world.net, 'user', name, userKey('a namesake'))
  auditor.queues.introduce(namesake.certificate)
  await expect(operations.riskOf({ user: name })).rejects.toThrow(`2 users are called ${name}`)
  const stranger = 'ab'.repeat(32)
  for (const ask of [
    operations.riskOf,
    operations.trustFile,
    operations.purchase,
    operations.settled,
    operations.payload,
  ])
    await expect(ask({ user: stranger, digest: stranger })).rejects.toMatchObject({ code: 'not_found' })
})

it('an auditor may require an account, which a signed token proves', async () => {
  const auditor = await open({ requireAccount: true })
  const user = await world.user(3)
  const [first, second, third] = user.tokens
  expect((await world.buy(auditor, user, [altered(first!), second!])).said).toBe('declined no_account')
  expect((await world.buy(auditor, user, [second!, altered(first!)])).said).toBe('approved')
  expect((await world.buy(auditor, user, [altered(third!)])).said).toBe('approved')
})
