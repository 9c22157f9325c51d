import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import { bytesOfHex, toHex } from '../../../proto/bytes.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import { groupDigest, type LooseToken, signToken } from '../../../proto/token.ts'
import { signedCall } from '../../platform/http/client.ts'
import { auditBooks } from '../../testing/parties/audit.ts'
import { AuditorWorld, type TestUser } from '../../testing/parties/auditor.ts'
import { eventually } from '../../testing/waiting.ts'
import type { Auditor } from '../auditor.ts'
import { bankRiskJson, riskJson } from '../reports/reports.ts'

let world: AuditorWorld
const opened: Auditor[] = []

beforeAll(async () => {
  world = await AuditorWorld.start(1_000_000n, { rules: 3 }, { denominations: true })
}, 60_000)

afterEach(async () => {
  for (const auditor of opened.splice(0)) await auditor.close()
})

afterAll(() => world.close())

async function open(config: Record<string, unknown> = {}): Promise<Auditor> {
  const auditor = await world.auditor(config)
  opened.push(auditor)
  return auditor
}

const priceOf = (tokens: readonly LooseToken[]): bigint => tokens.reduce((sum, { group }) => sum + group.value, 0n)
const buy = (auditor: Auditor, user: TestUser, tokens: readonly LooseToken[], price = priceOf(tokens)) =>
  world.buy(auditor, user, tokens, { details: { price } })
const mix = async (user: TestUser, ...values: bigint[]): Promise<LooseToken[]> =>
  (await Promise.all(values.map(value => world.withdraw(user, 1, value)))).flat()
const failedChecks = async (auditor: Auditor) => (await auditBooks(auditor)).checks.filter(({ holds }) => !holds)

describe('tokens of several values', () => {
  it('are paid to the vendor, redeemed and booked at their values, also by a store that recovers', async () => {
    const auditor = await open()
    const user = await world.user(1)
    const balances = () =>
      [world.vendor.key, auditor.home.key].map(({ publicKey }) => world.bank.account(toHex(publicKey)).balance)
    const [vendor, own] = balances()
    const [small, large] = [[...user.tokens, ...(await mix(user, 64n))], await mix(user, 1024n, 512n, 4n)]
    expect((await buy(auditor, user, small)).said).toBe('approved')
    expect((await buy(auditor, user, large)).said).toBe('pending')
    await eventually(() => expect(balances()).toEqual([vendor! + 1_284n, own! + 321n]))
    const books = { received: 1_605n, covered: 0n, risk: '-321' }
    expect(await riskJson(auditor)).toMatchObject([books])
    expect(await failedChecks(auditor)).toEqual([])

    await opened.pop()!.close()
    const recovered = await open()
    expect(await riskJson(recovered)).toMatchObject([books])
    expect(await failedChecks(recovered)).toEqual([])
    expect(balances()).toEqual([vendor! + 1_284n, own! + 321n])
  })

  it('are declined if the price is their number, or the ledger would not allow their value', async () => {
    const auditor = await open()
    const user = await world.user(1)
    expect((await buy(auditor, user, await mix(user, 8n), 1n)).said).toBe('declined price')
    for (const value of [3n, 2n ** 21n]) {
      const group = { ...user.tokens[0]!.group, value }
      const signature = signToken(groupDigest(bytesOfHex(world.net.ledger.network), group), 0, keyOf('bank'))
      expect((await buy(auditor, user, [{ group, index: 0, signature }])).said).toBe('declined price')
    }
  })

  it("take nothing from a bank's limit if the bank has not signed their value", async () => {
    const auditor = await open({ limits: { banks: { bank: '1030' } } })
    const [forger, honest] = [await world.user(1), await world.user(10)]
    const forged = forger.tokens.map(token => ({ ...token, group: { ...token.group, value: 1_024n } }))
    await eventually(() => expect(bankRiskJson(auditor)).toMatchObject([{ atRisk: 0n }]))
    world.net.ledger.isHolding = true
    expect((await buy(auditor, forger, forged)).said).toBe('declined price')
    expect((await buy(auditor, honest, honest.tokens)).said).toBe('approved')
    expect(bankRiskJson(auditor)).toMatchObject([{ atRisk: 10n }])
    world.net.ledger.release()
  })

  it("leave half of a bank's limit to others if a revoked key has signed their value", async () => {
    const auditor = await open({ limits: { banks: { bank: '1030' } } })
    const [thief, accomplice, honest] = [await world.user(1), await world.user(1), await world.user(10)]
    const { network, members } = auditor.home
    const buyForged = (user: TestUser, value: bigint) => {
      const group = { ...user.tokens[0]!.group, value, publication: 1_000 }
      const signature = signToken(groupDigest(bytesOfHex(network), group), 0, keyOf('bank'))
      return buy(auditor, user, [{ group, index: 0, signature }])
    }
    await eventually(() => expect(bankRiskJson(auditor)).toMatchObject([{ atRisk: 0n }]))
    const { bank } = honest.tokens[0]!.group
    const heading = { network, signer: bank, number: 1, previous: bank }
    members.apply({ kind: 'revocation', ...heading, certificate: bank, reason: 'stolen' })
    world.net.ledger.isHolding = true
    const bought = [
      await buyForged(thief, 1_024n),
      await buyForged(thief, 512n),
      await buyForged(accomplice, 512n),
      await buy(auditor, honest, honest.tokens),
    ]
    world.net.ledger.release()
    expect(bought.map(({ said }) => said)).toEqual(['declined bank_limit', 'pending', 'declined bank_limit', 'pending'])
    for (const { digest } of bought) await auditor.authorization(digest)
  })
})

describe('Q14: a user who spends the same tokens again and again', () => {
  const limit = 100n

  /**
   * Returns what the auditor loses to a cheat with W0 = 100. The cheat spends tokens of these values again in each of
   * `rounds` blocks, and then as many of the base value as get credit, until it is blocked.
   */
  async function costOf(auditor: Auditor, values: bigint[], rounds: number): Promise<bigint> {
    const user = await world.user(99)
    const large = await mix(user, ...values)
    const spend = async (tokens: readonly LooseToken[]): Promise<void> => {
      await buy(auditor, user, tokens)
      await auditor.queues.flush(user.key)
    }
    await spend([...user.tokens, ...large])
    for (let round = 0; round < rounds; round++) await spend(large)
    const blockSize = () => auditor.trustTracker.trustState(user.key).blockSize
    while (blockSize() > 1) await spend(user.tokens.slice(0, blockSize() - 1))
    let covered = 0n
    for await (const { books } of auditor.blockBooks(user.key)) covered += books.covered
    return covered
  }

  it("costs at most one user's limit more with denominations than without", async () => {
    const auditor = await open()
    const without = await costOf(auditor, [], 0)
    const costs = [await costOf(auditor, [64n], 36), await costOf(auditor, [64n, 32n, 2n], 1)]
    expect([without, ...costs]).toEqual([99n, 64n + 63n, 98n + 96n])
    for (const cost of costs) expect(cost).toBeLessThan(without + limit)
    expect(await failedChecks(auditor)).toEqual([])
  })

  it('still buys with valid large tokens, after their verdict', async () => {
    const auditor = await open()
    const user = await world.user(2)
    for (const _ of [1, 2]) await buy(auditor, user, user.tokens.slice(0, 1))
    await auditor.queues.flush(user.key)
    expect((await buy(auditor, user, user.tokens.slice(1))).said).toBe('approved')
    const { said, digest } = await buy(auditor, user, await mix(user, 2n))
    expect(said).toBe('pending')
    const { statement } = await auditor.intake.authorization(digest, true, world.vendor.certificate)
    expect(statement.answer).toBe('approved')
  })
})

it('a vendor has its own payment verified at once, so that it can refund it', async () => {
  const auditor = await open()
  const peer = { base: await world.serveAuditor(auditor), name: 'auditor', role: 'auditor' } as const
  const user = await world.user(5)
  const { payment, digest } = await buy(auditor, user, user.tokens)
  const verify = (identity = world.vendor) =>
    signedCall({ identity, checks: auditor.checks }, peer, 'POST', `/payments/${digest}/verify`, {})
  const refund = () => world.bank.refund({ payment, amount: 2n, reference: 'scratch' }, world.vendor.certificate)
  await expect(verify(await world.identify('vendor', 'stranger'))).rejects.toMatchObject({ code: 'not_found' })
  await expect(refund()).rejects.toMatchObject({ code: 'too_early' })
  await verify()
  await eventually(async () => expect(await refund()).toMatchObject({ refunded: 2n }))
  await buy(auditor, user, await mix(user, 2n))
  await verify()
  expect(auditor.queues.state(user.key)).toMatchObject({ queuedTokens: 1, last: { number: 1 } })
})
