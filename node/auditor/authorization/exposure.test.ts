import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import { bytesOfHex, toHex } from '../../../proto/bytes.ts'
import type { SigningKey } from '../../../proto/crypto/keys.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import type { LooseToken } from '../../../proto/token.ts'
import { groupDigest, signToken } from '../../../proto/token.ts'
import { AuditorWorld, type TestUser } from '../../testing/parties/auditor.ts'
import { admit, identify, revoke } from '../../testing/parties/bank.ts'
import { eventually } from '../../testing/waiting.ts'
import type { Auditor } from '../auditor.ts'
import { bankRiskJson, riskJson } from '../reports/reports.ts'

let world: AuditorWorld
/** A bank that was admitted after genesis, and whose tokens are worth 50 each. */
let gold: string
const opened: Auditor[] = []

beforeAll(async () => {
  world = await AuditorWorld.start()
  const { certificate } = await identify(world.net, 'bank', 'gold', keyOf('gold'))
  gold = certificate.facts.fingerprint
  admit(world.net, certificate, 50n)
  world.without.push('gold')
}, 60_000)

afterEach(async () => {
  for (const auditor of opened.splice(0)) await auditor.close()
})

afterAll(() => world.close())

async function open(limits: Record<string, unknown>): Promise<Auditor> {
  const auditor = await world.auditor({ limits })
  opened.push(auditor)
  return auditor
}

/** Creates tokens that look like those of the new bank, but that nobody published; signed if there is a key. */
function madeUp({ identity }: TestUser, count: number, key?: SigningKey): LooseToken[] {
  const now = Date.now()
  const times = { issuedAt: now, payBy: now + 3_600_000, expiry: now + 7_200_000 }
  const group = { bank: gold, publication: 1, value: 50n, ...times, holder: identity.key.publicKey }
  const digest = groupDigest(bytesOfHex(world.net.ledger.network), group)
  const signatureOf = (index: number): Uint8Array => (key ? signToken(digest, index, key) : new Uint8Array(64).fill(7))
  return Array.from({ length: count }, (_, index) => ({ group, index, signature: signatureOf(index) }))
}

const payGold = async (auditor: Auditor, user: TestUser, count: number, key?: SigningKey) =>
  world.buy(auditor, user, madeUp(user, count, key), { details: { price: 50n * BigInt(count) } })
const balance = (key: Uint8Array): bigint => world.bank.account(toHex(key)).balance

describe('a bank that was admitted after genesis', () => {
  it('is known at once, and accepted by auditors that list it', async () => {
    const auditor = await open({})
    await auditor.trustTracker.catchUp()
    expect(bankRiskJson(auditor)).toEqual([
      { bank: 'bank', atRisk: 0n },
      { bank: 'gold', atRisk: 0n, limit: 0n },
    ])
    const before = balance(auditor.home.key.publicKey)
    expect((await payGold(auditor, await world.user(1), 1)).said).toBe('declined bank_limit')
    await auditor.outbox.settled()
    expect(balance(auditor.home.key.publicKey)).toBe(before)
  })

  it('is accepted no more once its membership has ended', async () => {
    const auditor = await open({ banks: { gold: '1000000' } })
    await auditor.trustTracker.catchUp()
    const user = await world.user(1)
    expect((await payGold(auditor, user, 1)).said).toBe('approved')
    const { members } = auditor.home
    const { name, tokenValue, certificates } = members.named('bank', 'gold')
    const heading = { network: auditor.home.network, signer: gold, number: 2, previous: gold }
    const ended = { action: 'end', role: 'bank', name, tokenValue, certificate: certificates[0]! } as const
    members.apply({ kind: 'membership', ...heading, ...ended })
    expect((await payGold(auditor, user, 1)).said).toBe('declined bank_limit')
  })

  it('costs no more than a user may, whatever its tokens are worth', async () => {
    const auditor = await open({ banks: { gold: '1000000' } })
    const user = await world.user(1)
    expect((await payGold(auditor, user, 1)).said).toBe('approved')
    const second = await payGold(auditor, user, 98)
    expect(second.said).toBe('pending')
    expect((await auditor.authorization(second.digest))!.statement).toMatchObject({ answer: 'declined' })
    const row = (await riskJson(auditor)).find(({ user: key }) => key === user.key)
    expect(row).toMatchObject({ paid: 40n, exposure: { amount: 0n } })
    expect(bankRiskJson(auditor)).toContainEqual({ bank: 'gold', atRisk: 0n, limit: 1_000_000n })
  })

  it('does not let a user cost the limit again with each block, one token at a time', async () => {
    const auditor = await open({ banks: { gold: '1000000' } })
    const user = await world.user(1)
    const answers: string[] = []
    for (let round = 0; round < 3; round++) {
      answers.push((await payGold(auditor, user, 1)).said)
      await auditor.flush(user.key)
    }
    expect(answers).toEqual(['approved', 'approved', 'pending'])
    expect((await world.buy(auditor, user, user.tokens)).said).toBe('approved')
  })

  it('costs no more than its limit, though it signs tokens that it never publishes', async () => {
    const limits = { user: '1000', banks: { gold: '500' } }
    let auditor = await open(limits)
    await auditor.trustTracker.catchUp()
    const [user, { publicKey }] = [await world.user(1), auditor.home.key]
    const before = balance(publicKey)
    const answers: string[] = []
    for (let round = 0; round < 4; round++) {
      answers.push((await payGold(auditor, user, 4, keyOf('gold'))).said)
      await auditor.flush(user.key)
    }
    expect(answers).toEqual(['approved', 'approved', 'declined bank_limit', 'declined bank_limit'])
    expect(auditor.trustTracker.trustState(user.key)).toMatchObject({ gamma: 0 })
    expect(before - balance(publicKey)).toBe(320n)
    await auditor.close()
    auditor = await world.auditorAt(auditor.home)
    opened.push(auditor)
    expect(bankRiskJson(auditor)).toContainEqual({ bank: 'gold', atRisk: 400n, limit: 500n })
  })

  it('costs nothing more once its key is revoked, though the thief goes on signing tokens', async () => {
    const auditor = await open({ user: '1000', banks: { gold: '1000000' } })
    await auditor.trustTracker.catchUp()
    const user = await world.user(1)
    const { atRisk } = auditor.banks.of('gold')
    expect((await payGold(auditor, user, 4, keyOf('gold'))).said).toBe('approved')
    const other = await world.user(100)
    world.net.ledger.isHolding = true
    expect((await world.buy(auditor, other, other.tokens)).said).toBe('pending')
    const held = await payGold(auditor, other, 4, keyOf('gold'))
    const heading = { network: auditor.home.network, signer: gold, number: 1, previous: gold }
    auditor.home.members.apply({ kind: 'revocation', ...heading, certificate: gold, reason: 'stolen' })
    world.net.ledger.release()
    // it came before the revocation, but had not been approved yet
    expect((await auditor.authorization(held.digest))!.statement).toMatchObject({ reason: 'invalid_tokens' })
    revoke(world.net, gold)
    await auditor.flush(user.key)
    const before = balance(auditor.home.key.publicKey)
    const stolen = await payGold(auditor, user, 4, keyOf('gold'))
    expect(stolen.said).toBe('pending')
    expect((await auditor.authorization(stolen.digest))!.statement).toMatchObject({ reason: 'invalid_tokens' })
    await auditor.outbox.settled()
    expect(balance(auditor.home.key.publicKey)).toBe(before)
    expect(auditor.banks.of('gold').atRisk).toBe(atRisk + 200n)
    // nor can the thief vouch for users without an account
    const strict = await world.auditor({ requireAccount: true }, undefined, 'auditor-2')
    opened.push(strict)
    expect((await payGold(strict, await world.user(1), 1, keyOf('gold'))).said).toBe('declined no_account')
  })
})

it('tokens of a bank that does not pay are refused at its limit, and taken again once it has paid', async () => {
  const auditor = await open({ banks: { bank: '10' } })
  const url = world.urlOf('bank')
  world.address('bank', 'http://127.0.0.1:9')
  const [one, two] = [await world.user(8), await world.user(8)]
  expect((await world.buy(auditor, one, one.tokens.slice(0, 4))).said).toBe('approved')
  // this is more than half of the limit, so the queue is sent at once; a bank that pays hardly ever reaches its limit
  expect((await world.buy(auditor, two, two.tokens.slice(0, 5))).said).toBe('approved')
  await eventually(() => expect(auditor.outbox.openRedemptions()).toMatchObject([{ amount: 5n }]))
  expect((await world.buy(auditor, two, two.tokens.slice(5, 7))).said).toBe('declined bank_limit')
  expect((await world.buy(auditor, two, two.tokens.slice(7))).said).toBe('approved')
  expect(bankRiskJson(auditor)).toContainEqual({ bank: 'bank', atRisk: 10n, limit: 10n })
  await eventually(() => expect(auditor.outbox.openRedemptions()).toMatchObject([{ amount: 5n }, { amount: 1n }]))
  world.address('bank', url)
  await auditor.outbox.settled()
  expect(bankRiskJson(auditor)).toContainEqual({ bank: 'bank', atRisk: 4n, limit: 10n })
  expect((await world.buy(auditor, two, two.tokens.slice(5, 7))).said).toBe('approved')
})
