import { afterEach, beforeEach, expect, it } from 'vitest'
import { toHex } from '../../../proto/bytes.ts'
import { short } from '../../../proto/formatting.ts'
import { authorityNamed } from '../../../proto/testing/charters.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import { signPardon } from '../../../proto/trust/pardon.ts'
import { verifyText } from '../../../proto/verify/verify.ts'
import { localCalls } from '../../platform/http/operation.ts'
import { createMemoryDatabase } from '../../platform/storage/memory-database.ts'
import { AuditorWorld, type TestUser } from '../../testing/parties/auditor.ts'
import { identify, revoke } from '../../testing/parties/bank.ts'
import { altered, userKey } from '../../testing/parties/homes.ts'
import { kept } from '../../testing/parties/stores.ts'
import { eventually } from '../../testing/waiting.ts'
import type { Auditor } from '../auditor.ts'
import { auditorOperations } from '../operations.ts'
import { trustJson } from '../reports/reports.ts'

let world: AuditorWorld
let auditor: Auditor
let store

async function start(database, w0 = 10) {
  await auditor?.close()
  auditor = await world.auditor({ trust: { w0 } }, kept(database))
}

beforeEach(async () => {
  world = await AuditorWorld.start()
  store = createMemoryDatabase()
  await start(store)
})

afterEach(async () => {
  await auditor.close()
  await world.close()
})

const calls = () => localCalls(auditorOperations, auditor)
const pardon = ({ key }: TestUser, reason = 'case 17') => calls().pardon({ user: key, reason })
const trustOf = ({ key }: TestUser) => trustJson(auditor, key)
const verify = file => verifyText(JSON.stringify(file), auditor.home.genesis).result

/** Pays with this many altered tokens, which the ledger charges. */
async function cheat(user: TestUser, count: number, at = auditor): Promise<string> {
  const { said } = await world.buy(at, user, user.tokens.splice(0, count).map(altered))
  await at.queues.flush()
  return said
}

async function withNewKey({ identity, key: former, tokens }: TestUser): Promise<TestUser> {
  const key = userKey('next')
  const held = tokens.map(token => ({ ...token, group: { ...token.group, holder: key.publicKey } }))
  const next = await identify(world.net, 'user', identity.certificate.name, key, [former])
  return { identity: next, tokens: held, key: toHex(key.publicKey) }
}

it('AP1, AP4: a blocked user starts anew, only later charges count, and the trust file proves each W', async () => {
  const user = await world.user(20)
  const proved = async () => verify(await calls().trustFile({ user: user.key }))
  expect(await pardon(user)).toMatchObject({ outcome: 'not_charged' })
  await cheat(user, 10)
  expect(await cheat(user, 1)).toBe('declined blocked')
  const anew = { gamma: 10, pardoned: 10, blockSize: 10, trust: '0.916667' }
  expect(await pardon(user)).toMatchObject({ outcome: 'pardoned', tokens: 10, ...anew })
  expect(await proved()).toMatchObject(anew)
  // Without the pardon, so many charges would leave no credit.
  expect(await cheat(user, 3)).toBe('approved')
  const later = { gamma: 13, pardoned: 10, blockSize: 7 }
  expect(await pardon(user)).toMatchObject({ outcome: 'earlier', ...later })
  await start(store)
  expect([trustOf(user), await proved()]).toMatchObject([later, later])
  expect(await calls().trustOf({ user: short(user.key) })).toMatchObject({
    pardons: [{ reason: 'case 17', afterBlock: 1 }],
    history: [{ blockSize: 0 }, { gamma: 13, blockSize: 7 }],
  })
  expect(JSON.stringify([trustOf(user), await calls().trustFile({ user: user.key })])).not.toContain('case 17')
  await pardon(user, 'case 18')
  expect(await proved()).toMatchObject({ gamma: 13, pardoned: 13, blockSize: 10 })
})

it("refuses a trust file whose pardon is altered, another user's, or another auditor's", async () => {
  const user = await world.user(3)
  await cheat(user, 3)
  await pardon(user)
  const file = await calls().trustFile({ user: user.key })
  const [good] = file.pardons
  const signed = (changes, key = keyOf('auditor')) => signPardon(file.network, { ...good, ...changes }, key)
  const { certificate } = await identify(world.net, 'auditor', 'other', keyOf('other'))
  const certificates = [...file.certificates, toHex(certificate.der)]
  expect(verify({ ...file, certificates, pardons: [signed({})] })).toMatchObject({ blockSize: 10 })
  for (const bad of [
    { ...good, sequence: 0 },
    signed({ sequence: 2 }),
    signed({ user: 'ab'.repeat(32) }),
    signed({ terms: { ...good.terms, w0: 11 } }),
    signed({ signer: certificate.facts.fingerprint }, keyOf('other')),
  ])
    expect(() => verify({ ...file, certificates, pardons: [bad] })).toThrow(/pardon 1 is/)
})

it("doubts a pardon under a key that only a root that was cut off has certified as the auditor's", async () => {
  const user = await world.user(3)
  await cheat(user, 3)
  await pardon(user)
  const file = await calls().trustFile({ user: user.key })
  const { certificate, key } = await identify(world.net, 'auditor', 'auditor', keyOf('thief'))
  const forged = {
    ...file,
    certificates: [...file.certificates, toHex(certificate.der)],
    pardons: [signPardon(file.network, { ...file.pardons[0], signer: certificate.facts.fingerprint }, key)],
  }
  const checked = each =>
    verifyText(JSON.stringify(each), auditor.home.genesis, { charters: world.net.ledger.epochs.charters })
  await world.net.changeValidators({})
  expect(checked(forged).result).not.toHaveProperty('doubtful')
  await world.net.changeValidators({ annex: await authorityNamed('second', 0) })
  expect(checked(forged).result).toMatchObject({ doubtful: true })
  expect(checked(forged).lines).toContainEqual(['doubtful', expect.stringContaining('after block 1')])
  expect(checked({ ...forged, pardons: file.pardons }).result).not.toHaveProperty('doubtful')
})

it('AP2: forgives what replaced keys have passed on, and leaves those keys blocked', async () => {
  const first = await world.user(20)
  await cheat(first, 10)
  const second = await withNewKey(first)
  expect(await cheat(second, 1)).toBe('declined blocked')
  await expect(pardon(first)).rejects.toMatchObject({ code: 'conflict' })
  expect(await pardon(second)).toMatchObject({ tokens: 10, blockSize: 10 })
  // The pardon has fixed the terms of a key that has no block yet.
  await start(store, 20)
  expect(await cheat(first, 1)).toBe('declined blocked')
  expect(await cheat(second, 2)).toBe('approved')
  expect(verify(await calls().trustFile({ user: second.key }))).toMatchObject({ blockSize: 8 })
  const other = await world.auditor({ trust: { w0: 100 } }, undefined, 'auditor-2')
  await cheat(first, 3, other).finally(() => other.close())
  await eventually(() => expect(trustOf(second)).toMatchObject({ gamma: 15, pardoned: 10, blockSize: 5 }))
})

it('AP4: a repeat forgives nothing under a later key either', async () => {
  const first = await world.user(20)
  await cheat(first, 2)
  await pardon(first)
  const second = await withNewKey(first)
  await cheat(second, 3)
  expect(await pardon(second)).toMatchObject({ outcome: 'earlier', gamma: 5, pardoned: 2 })
})

it('a pardon that a restore has lost can be repeated, and one under a revoked key is void (AP3)', async () => {
  const user = await world.user(20)
  await cheat(user, 10)
  const copy = store.snapshot()
  await pardon(user)
  await start(copy)
  expect(trustOf(user).blocked).toBe(true)
  expect(await pardon(user)).toMatchObject({ outcome: 'pardoned', blockSize: 10 })
  revoke(world.net, auditor.home.fingerprint)
  await eventually(() => expect([trustOf(user).blockSize, auditor.queues.state(user.key).blockSize]).toEqual([0, 0]))
  expect(await calls().trustFile({ user: user.key })).not.toHaveProperty('pardons')
  await expect(pardon(user)).rejects.toMatchObject({ code: 'certificate_dead' })
})
