import * as fs from 'node:fs'
import * as path from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { verifyFile } from '../../../cli/verify/verify.ts'
import { toHex } from '../../../proto/bytes.ts'
import { MupibError } from '../../../proto/errors.ts'
import { presentedToJson } from '../../../proto/payment/payment.ts'
import { signStatement, statementToJson } from '../../../proto/statements.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import { Bank } from '../../bank/bank.ts'
import { auditorExtensions } from '../../extensions/auditor.ts'
import { bankExtensions } from '../../extensions/bank.ts'
import { identityOf } from '../../party/party-home.ts'
import { signedCall } from '../../platform/http/client.ts'
import type { Identity } from '../../platform/http/identity.ts'
import { createServer } from '../../platform/http/server.ts'
import type { Database } from '../../platform/storage/database.ts'
import { createMemoryDatabase } from '../../platform/storage/memory-database.ts'
import { auditBooks } from '../../testing/parties/audit.ts'
import { AuditorWorld, said, type TestUser } from '../../testing/parties/auditor.ts'
import { admit, endMember, identify, openAccount, revoke } from '../../testing/parties/bank.ts'
import { altered, keepCopy, restoreCopy, weighNextRefusal, wipe } from '../../testing/parties/homes.ts'
import { kept } from '../../testing/parties/stores.ts'
import { Stall } from '../../testing/stall.ts'
import { atOneMoment, eventually, until } from '../../testing/waiting.ts'
import { Auditor } from '../auditor.ts'
import { BankExposure } from '../authorization/exposure.ts'
import { heldMax } from '../authorization/rules.ts'
import { openAuditorHome } from '../home.ts'
import { newestTransfers } from '../recovery/paid-transfers.ts'
import { booksJson, riskJson, trustFileJson, trustHistoryJson, trustJson, userRiskJson } from '../reports/reports.ts'

let world: AuditorWorld
const opened: Auditor[] = []

const started = async (money?: bigint): Promise<AuditorWorld> => {
  world = await AuditorWorld.start(money)
  return world
}

afterEach(async () => {
  vi.restoreAllMocks()
  for (const auditor of opened.splice(0)) await auditor.close()
  await world.close()
})

async function open(own: Record<string, unknown> = {}, name = 'auditor'): Promise<Auditor> {
  const auditor = await world.auditor(own, undefined, name)
  opened.push(auditor)
  return auditor
}

const last = async (auditor: Auditor, digest: string): Promise<string> => said((await auditor.authorization(digest))!)
const balance = (key: Uint8Array): bigint => world.bank.account(toHex(key)).balance
const reached = (auditor: Auditor, { key }: TestUser, blocks: number) =>
  eventually(() => expect(trustJson(auditor, key)).toMatchObject({ blocks }))

describe('trust', () => {
  beforeEach(() => started())

  it('is folded over the blocks of all auditors, the same at each, and proved by a file', async () => {
    const [one, two] = [await open({ trust: { w0: 10 } }), await open({ trust: { w0: 10 } }, 'auditor-2')]
    const user = await world.user(20)
    const { tokens } = user
    await world.buy(one, user, tokens.slice(0, 4))
    await one.queues.flush()
    await reached(two, user, 1)
    // spend the same token again at the other auditor; what the first one has queued now exceeds the remaining W
    await world.buy(one, user, tokens.slice(4, 12))
    await world.buy(two, user, [tokens[0]!, tokens[1]!, tokens[2]!, tokens[12]!])
    await two.queues.flush()
    await reached(one, user, 3)
    await reached(two, user, 3)
    expect(trustJson(one, user.key)).toMatchObject({ gamma: 3, blockSize: 7, model: 'neutral', w0: 10 })
    expect(trustJson(two, user.key)).toEqual(trustJson(one, user.key))
    expect(one.queues.state(user.key)).toMatchObject({ queue: [], block: undefined, blockSize: 7 })
    const { history } = (await trustHistoryJson(one, user.key)) as { history: unknown[] }
    expect(history).toMatchObject([
      { block: 1, beta: 0, gamma: 0, blockSize: 10, auditor: 'auditor' },
      { block: 2, beta: 3, gamma: 3, blockSize: 7, auditor: 'auditor-2' },
      { block: 3, beta: 0, blockSize: 7, auditor: 'auditor' },
    ])
    // one that recovers with other terms in its config keeps those that it has signed for this user
    await two.close()
    opened.splice(opened.indexOf(two), 1)
    const later = await open({ trust: { w0: 10, model: 'pessimistic' } }, 'auditor-2')
    expect(trustJson(later, user.key)).toMatchObject({ gamma: 3, blocks: 3, model: 'neutral' })
    const file = path.join(world.net.dir, 'trust.json')
    const trust = await trustFileJson(one, user.key)
    const write = (changed: object = {}) => fs.writeFileSync(file, JSON.stringify({ ...trust, ...changed }))
    write()
    expect(verifyFile(file, world.net.genesisFile).result).toMatchObject({ holds: true, gamma: 3, blockSize: 7 })
    const steps = trust.steps as unknown[]
    for (const lie of [
      { steps: steps.slice(1) },
      { steps: [steps[0], steps[2]] },
      { user: '00'.repeat(32) },
      { terms: { w0: 100, model: 'neutral', rounding: 'floor' } },
    ]) {
      write(lie)
      expect(() => verifyFile(file, world.net.genesisFile), JSON.stringify(lie).slice(0, 40)).toThrow()
    }
  })

  it('is told with the whole history behind it, though that is still on its way to the disk', async () => {
    const memory = createMemoryDatabase()
    let isSlow = false
    const slow: Database = {
      ...kept(memory),
      async write(operations) {
        if (isSlow) await pause(200)
        await memory.write(operations)
      },
    }
    const auditor = await world.auditor({ trust: { w0: 10 } }, slow)
    opened.push(auditor)
    const user = await world.user(4)
    await world.buy(auditor, user, user.tokens.slice(0, 4))
    isSlow = true
    void auditor.queues.flush()
    await eventually(() => expect(trustJson(auditor, user.key)).toMatchObject({ blocks: 1 }), 1_000, 1)
    expect(await trustHistoryJson(auditor, user.key)).toMatchObject({ blocks: 1, history: [{ block: 1 }] })
  })

  it('at W = 0 blocks the user, at other auditors as well', async () => {
    const [one, two] = [await open({ trust: { w0: 3 } }), await open({ trust: { w0: 3 } }, 'auditor-2')]
    const user = await world.user(12)
    const { tokens } = user
    const first = await world.buy(one, user, tokens.slice(0, 5))
    expect(await last(one, first.digest)).toBe('approved')
    await reached(two, user, 1)
    await world.buy(one, user, [tokens[8]!])
    const again = await world.buy(two, user, tokens.slice(0, 5))
    expect(await last(two, again.digest)).toBe('declined invalid_tokens')
    await reached(one, user, 3)
    for (const auditor of [one, two]) {
      expect(trustJson(auditor, user.key)).toMatchObject({ gamma: 5, blockSize: 0, blocked: true })
      expect((await world.buy(auditor, user, tokens.slice(9, 10))).said).toBe('declined blocked')
    }
  })

  it('with early checking a queue is sent ahead, and nobody waits below W', async () => {
    const auditor = await open({ trust: { w0: 10 }, early: { share: 5_000 } })
    const user = await world.user(16)
    world.net.ledger.isHolding = true
    const told = []
    for (const [from, to] of [
      [0, 5],
      [5, 8],
      [8, 9],
      [9, 12],
    ]) // prettier-ignore
      told.push(await world.buy(auditor, user, user.tokens.slice(from, to)))
    expect(told.map(bought => bought.said)).toEqual(['approved', 'approved', 'approved', 'pending'])
    expect(auditor.queues.state(user.key)).toMatchObject({ block: { pending: false, tokens: 5 } })
    world.net.ledger.release()
    expect(await last(auditor, told[3]!.digest)).toBe('approved')
  })

  it('what waits in the queue is sent before its tokens expire', async () => {
    const auditor = await open()
    const user = await world.user(2)
    const soon = token => ({ ...token, group: { ...token.group, payBy: Date.now() + 400 } })
    const bought = await atOneMoment(() => world.buy(auditor, user, user.tokens.map(soon)))
    expect(bought.said).toBe('approved')
    await eventually(() => expect(trustJson(auditor, user.key)).toMatchObject({ blocks: 1 }), 5_000)
  })

  it('and after a month whatever date they name', async () => {
    const auditor = await open()
    const user = await world.user(2)
    const dates = { payBy: Date.now() + 1e14, expiry: Date.now() + 2e14 }
    await world.buy(
      auditor,
      user,
      user.tokens.map(token => ({ ...token, group: { ...token.group, ...dates } })),
    )
    vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 31 * 86_400_000, shouldAdvanceTime: true })
    onTestFinished(() => void vi.useRealTimers())
    await eventually(() => expect(trustJson(auditor, user.key)).toMatchObject({ blocks: 1 }), 10_000)
  })
})

describe('money', () => {
  it('follows the worked example to the unit, from vendor to bank', async () => {
    await started()
    const auditor = await open({ trust: { w0: 100 }, withholding: 2_000 })
    const user = await world.user(100)
    const { tokens } = user
    const before = balance(auditor.home.key.publicKey)
    // 19 payments of 5 tokens; each of the last six repeats one token of the first six
    let at = 0
    for (let i = 0; i < 19; i++) {
      const own = i < 13 ? 5 : 4
      const spent = [...tokens.slice(at, at + own), ...(i < 13 ? [] : [tokens[i - 13]!])]
      at += own
      expect((await world.buy(auditor, user, spent)).said).toBe('approved')
    }
    const closing = await world.buy(auditor, user, tokens.slice(at, at + 5))
    expect(await last(auditor, closing.digest)).toBe('declined block_invalid')
    await auditor.outbox.settled()
    const risk = await userRiskJson(auditor, user.key)
    expect(risk).toMatchObject({ risk: '-13', grossLoss: '4.8', paid: 76n, received: 89n, margin: 19n, covered: 6n })
    expect(risk.history).toMatchObject([{ settled: 19, invalid: 6, redeemed: [{ bank: 'bank', amount: 89n }] }])
    expect(balance(world.vendor.key.publicKey)).toBe(76n)
    expect(balance(auditor.home.key.publicKey) - before).toBe(89n - 76n)
    expect(await booksJson(auditor)).toMatchObject({
      decided: { balances: true },
      undecided: { payments: 0, worth: 0n },
    })
    const { checks, settlements } = await auditBooks(auditor)
    expect(checks.filter(({ holds }) => !holds)).toEqual([])
    expect(settlements).toHaveLength(19)
    // what is approved now remains exposed until the next verdict
    await world.buy(auditor, user, tokens.slice(at, at + 5))
    const [row] = await riskJson(auditor)
    expect(row).toMatchObject({
      blockSize: 94,
      exposure: { tokens: 5, amount: 5n, below: { tokens: 94, amount: 94n } },
    })
  })

  it('that is lacking comes with the next redemption, and a payment is paid for once', async () => {
    await started(0n)
    const auditor = await open({ withholding: 0 })
    const user = await world.user(6)
    await world.buy(auditor, user, user.tokens.slice(0, 2))
    await world.buy(auditor, user, user.tokens.slice(2, 5))
    await eventually(() =>
      expect(auditor.status()).toMatchObject({ outbox: { transfers: { lastFailure: 'insufficient_funds' } } }),
    )
    expect(balance(world.vendor.key.publicKey)).toBe(0n)
    await auditor.queues.flush()
    await eventually(() => expect(auditor.outbox.openTransfers()).toEqual([]), 5_000)
    expect(balance(world.vendor.key.publicKey)).toBe(5n)
    expect(balance(auditor.home.key.publicKey)).toBe(0n)
  })

  it('for a vendor without an account is not all sent again with each redemption, and comes once it has one', async () => {
    await started()
    const auditor = await open({ withholding: 0 })
    const user = await world.user(6)
    const vendor = await world.identify('vendor', 'newcomer')
    for (const token of user.tokens.slice(1)) await world.buy(auditor, user, [token], { vendor })
    await auditor.outbox.settled()
    const transfer = vi.spyOn(world.bank, 'transfer')
    await world.buy(auditor, user, user.tokens.slice(0, 1))
    await auditor.flush()
    const sent = transfer.mock.calls.flatMap(([transfers]) => transfers.map(({ statement }) => statement.payload))
    expect([new Set(sent).size, balance(world.vendor.key.publicKey)]).toEqual([2, 1n])
    await world.bank.openAccount(vendor.certificate)
    await auditor.outbox.settled()
    expect(balance(vendor.key.publicKey)).toBe(5n)
  })

  it.each([
    ['the last of it', false, 1],
    ['much of it', true, 1],
    ['much of it, and has worked since', true, 2],
  ])('reaches the vendor although the bank came back from a copy that lacks %s', async (_, isLong, starts) => {
    await started()
    const auditor = await open({ trust: { w0: 4 }, withholding: 0 })
    const user = await world.user(6)
    const { store } = world.bank.home
    await world.restartBank(() => fs.cpSync(store, `${store}.copy`, { recursive: true }))
    const now = Date.now.bind(Date)
    if (isLong) vi.spyOn(Date, 'now').mockImplementation(() => now() + 120_000)
    // a whole block leads to transfers to the vendor and a redemption
    await world.buy(auditor, user, user.tokens.slice(0, 2))
    const { digest } = await world.buy(auditor, user, user.tokens.slice(2, 4))
    expect(await last(auditor, digest)).toBe('approved')
    await auditor.outbox.settled()
    const account = balance(auditor.home.key.publicKey)
    expect(balance(world.vendor.key.publicKey)).toBe(4n)
    await world.restartBank(() => {
      wipe(store)
      fs.renameSync(`${store}.copy`, store)
    })
    expect(balance(world.vendor.key.publicKey)).toBe(0n)
    if (starts > 1) {
      await openAccount(world.bank, world.net, 'user', 'somebody', 1)
      await world.restartBank(() => {})
    }
    // the auditor learns of it with the next payment, or at the end of a day without any
    const bought = isLong ? 1n : 0n
    if (isLong) await world.buy(auditor, user, user.tokens.slice(4, 5))
    else await auditor.flush()
    await eventually(() => expect(balance(world.vendor.key.publicKey)).toBe(4n + bought), 5_000)
    await eventually(() => expect(balance(auditor.home.key.publicKey)).toBe(account - bought), 5_000)
  })

  it('reaches the vendor again though it had waited for the bank since long before the copy', async () => {
    await started()
    const auditor = await open({ withholding: 0 })
    const user = await world.user(2)
    const now = Date.now.bind(Date)
    const passed = (ms: number) => vi.spyOn(Date, 'now').mockImplementation(() => now() + ms)
    world.address('bank', 'http://127.0.0.1:9')
    await world.buy(auditor, user, user.tokens.slice(0, 1))
    passed(120_000)
    await openAccount(world.bank, world.net, 'user', 'somebody', 1)
    await world.restartBank(store => fs.cpSync(store, `${store}.copy`, { recursive: true }))
    passed(240_000)
    await auditor.outbox.settled()
    await world.buy(auditor, user, user.tokens.slice(1))
    await auditor.outbox.settled()
    expect(balance(world.vendor.key.publicKey)).toBe(2n)
    await world.restartBank(store => {
      wipe(store)
      fs.renameSync(`${store}.copy`, store)
    })
    await auditor.flush()
    await eventually(() => expect(balance(world.vendor.key.publicKey)).toBe(2n), 5_000)
  })

  it('is redeemed again from an old copy of the bank, though no payment came since', async () => {
    await started()
    const auditor = await open({ withholding: 0 })
    const user = await world.user(2)
    await world.buy(auditor, user, user.tokens)
    await auditor.outbox.settled()
    await world.restartBank(store => fs.cpSync(store, `${store}.copy`, { recursive: true }))
    await auditor.outbox.askBanks()
    await auditor.outbox.settled()
    const now = Date.now.bind(Date)
    vi.spyOn(Date, 'now').mockImplementation(() => now() + 240_000)
    await auditor.flush()
    const paid = balance(auditor.home.key.publicKey)
    await world.restartBank(store => {
      wipe(store)
      fs.renameSync(`${store}.copy`, store)
    })
    await auditor.flush()
    expect(balance(auditor.home.key.publicKey)).toBe(paid)
  })

  it('is ordered again from a copy of the bank whose recovery had been tried out', async () => {
    const user = await (await started()).user(4)
    const auditor = await open({ withholding: 0 })
    await world.restartBank(keepCopy)
    await world.buy(auditor, user, user.tokens)
    await auditor.flush()
    await world.user(1)
    const now = Date.now.bind(Date)
    vi.spyOn(Date, 'now').mockImplementation(() => now() + 600_000)
    // no auditor hears of this start, which books the last tokens
    const { home } = world.bank
    await (
      await Bank.open({ extensions: bankExtensions, home: { ...home, store: `${home.store}.old` }, recover: true })
    ).close()
    await world.user(1)
    await world.restartBank(() => {})
    await auditor.flush()
    await world.restartBank(restoreCopy, true)
    await auditor.flush()
    expect(balance(world.vendor.key.publicKey)).toBe(4n)
  })

  it('is ordered again in full, also if hundreds of orders followed the copy within seconds', async () => {
    await started()
    const auditor = await open({ trust: { w0: 400 }, withholding: 0 })
    const user = await world.user(300)
    await world.restartBank(keepCopy)
    for (const token of user.tokens) await world.buy(auditor, user, [token])
    await auditor.outbox.settled()
    await world.restartBank(restoreCopy)
    await auditor.flush()
    expect(balance(world.vendor.key.publicKey)).toBe(300n)
  })

  it('is ordered again when the auditor starts, also if the bank is away then', async () => {
    await started()
    const auditor = await open({ withholding: 0 })
    const user = await world.user(1)
    await world.restartBank(keepCopy)
    await world.buy(auditor, user, user.tokens)
    await auditor.outbox.settled()
    await auditor.close()
    await world.restartBank(restoreCopy)
    vi.spyOn(world.bank, 'transfer').mockRejectedValueOnce(new MupibError('stopped', 'away'))
    opened.push(await world.auditorAt(auditor.home))
    await eventually(() => expect(balance(world.vendor.key.publicKey)).toBe(1n), 5_000)
  })

  it('is not ordered again for a late reply from before a start of the bank', async () => {
    await started()
    const auditor = await open({ withholding: 0 })
    await auditor.outbox.askBanks()
    const late = Promise.withResolvers()
    const reply = { results: [], balance: 0n, startedAt: world.bank.startedAt }
    const asked = vi.spyOn(world.bank, 'transfer').mockImplementationOnce(() => late.promise.then(() => reply))
    const asking = auditor.outbox.askBanks()
    await eventually(() => expect(asked).toHaveBeenCalled())
    asked.mockResolvedValueOnce({ ...reply, startedAt: reply.startedAt + 1 })
    await auditor.outbox.askBanks()
    const told = vi.spyOn(world.bank, 'startsAfter')
    late.resolve()
    await asking
    expect(told).not.toHaveBeenCalled()
  })

  it('is counted once while it is redeemed again', async () => {
    await started()
    const auditor = await open({ withholding: 0 })
    const user = await world.user(2)
    await world.buy(auditor, user, user.tokens)
    await auditor.flush()
    await world.restartBank(() => {})
    vi.spyOn(world.bank, 'redeem').mockRejectedValue(new MupibError('rate_limited', 'later'))
    expect(await auditor.flush()).toEqual({ flushed: 0, refused: 0, undone: 1 })
    const { checks, redemptions } = await auditBooks(auditor)
    expect([checks.filter(({ holds }) => !holds), redemptions]).toMatchObject([[], [{ state: 'open' }]])
  })

  it('is not confirmed by a long reply, which a bank could give for each order', async () => {
    await started()
    const auditor = await open({ withholding: 0 })
    const user = await world.user(2)
    await world.buy(auditor, user, user.tokens)
    vi.spyOn(world.bank, 'redeem').mockRejectedValue(new MupibError('refused', 'x'.repeat(300_000)))
    expect(await auditor.flush()).toEqual({ flushed: 1, refused: 0, undone: 1 })
    expect(auditor.outbox.status()).toMatchObject({ redemptions: { lastFailure: 'unreachable' } })
  })

  it('is ordered again only once from a bank that reports a loss in every reply, and confirms nothing', async () => {
    await started()
    const auditor = await open({ trust: { w0: 2 }, withholding: 0 })
    const user = await world.user(4)
    await last(auditor, (await world.buy(auditor, user, user.tokens.slice(0, 2))).digest)
    await auditor.outbox.settled()
    let startedAt = 0
    const told = vi.spyOn(world.bank, 'startsAfter').mockResolvedValue({ booksUpTo: 0, hasRecovered: true })
    vi.spyOn(world.bank, 'transfer').mockImplementation(async () => ({
      results: [],
      balance: 0n,
      startedAt: ++startedAt,
    }))
    vi.spyOn(world.bank, 'redeem').mockImplementation(async () => ({
      results: [],
      balance: 0n,
      startedAt: ++startedAt,
    }))
    await auditor.outbox.askBanks()
    await eventually(() => expect(told.mock.calls.length).toBeGreaterThan(3), 20_000)
    expect([auditor.outbox.openTransfers().length, auditor.outbox.openRedemptions().length]).toEqual([1, 1])
  })

  it('stays at risk at a bank that confirms one redemption and garbles the next', async () => {
    await started()
    const auditor = await open({ withholding: 10_000 })
    const { redeem } = Bank.prototype
    const lying = vi.spyOn(world.bank, 'redeem').mockRejectedValue(new MupibError('rate_limited', 'later'))
    for (const user of [await world.user(2), await world.user(3)]) await world.buy(auditor, user, user.tokens)
    await auditor.queues.flush()
    const counted = vi.spyOn(BankExposure.prototype, 'add')
    lying.mockImplementation(async (...given) => {
      const reply = await redeem.apply(world.bank, given)
      return {
        ...reply,
        results: reply.results.map(one => (one.amount === 3n ? { ...one, amount: 'x' as never } : one)),
      }
    })
    for (let attempt = 0; attempt < 3; attempt++) await auditor.outbox.settled()
    expect(counted.mock.calls.filter(([, amount]) => amount < 0n)).toEqual([['bank', -2n]])
  })

  it('fills no log with what a bank says that it has paid', async () => {
    await started()
    const log = vi.fn()
    const auditor = await Auditor.open({
      extensions: auditorExtensions,
      home: openAuditorHome(world.home({ withholding: 0 })),
      log,
    })
    const results = [{ state: 'redeemed', amount: '9'.repeat(100_000) }]
    vi.spyOn(world.bank, 'redeem').mockResolvedValue({ results, balance: 0n, startedAt: 1 } as never)
    const user = await world.user(2)
    await world.buy(auditor, user, user.tokens)
    await auditor.flush().finally(() => auditor.close())
    expect(log).toHaveBeenCalledWith(expect.objectContaining({ kind: 'redemption_differs', amount: '9'.repeat(20) }))
  })

  it('stays due at a bank that names no start, and so would not be asked again after a theft', async () => {
    await started()
    const auditor = await open()
    const results = [{ state: 'redeemed', amount: 2n }]
    vi.spyOn(world.bank, 'redeem').mockResolvedValue({ results, balance: 0n, startedAt: 0 } as never)
    const user = await world.user(2)
    await world.buy(auditor, user, user.tokens)
    await auditor.flush()
    expect(auditor.outbox.openRedemptions()).toHaveLength(1)
  })

  it('stays due at a bank whose replies are malformed', async () => {
    await started()
    const auditor = await open()
    const { home, checks } = auditor
    const user = await world.user(5)
    let reply: object = {}
    const server = createServer({ identity: identityOf(world.bank.home), checks })
    const route = { url: '/transfers', config: { access: ['auditor'] } } as const
    server.route({
      ...route,
      method: ['GET', 'POST'],
      handler: async () => ({ startedAt: world.bank.startedAt, ...reply }),
    })
    await world.serve('bank', server)
    await world.buy(auditor, user, user.tokens)
    const { payload } = auditor.outbox.openTransfers()[0]!
    for (reply of [{}, { results: [null] }, { results: [{ payload, state: ['whatever it likes'] }] }]) {
      await auditor.outbox.settled()
      expect(auditor.outbox.status()).toMatchObject({ transfers: { open: 1, lastFailure: 'malformed' } })
    }
    const paid = () => newestTransfers({ identity: identityOf(home), checks }, home, 'bank', 1)
    await expect(paid()).rejects.toMatchObject({ code: 'malformed' })
    const { statement } = auditor.outbox.openTransfers()[0]!.transfer!
    reply = { transfers: [statementToJson(signStatement({ ...statement, bank: 'gold' }, home.key))] }
    await expect(paid()).rejects.toThrow('bank shows a transfer for gold')
    // it would not know whom it has paid
    await auditor.close()
    await expect(world.auditorAt(home, undefined, true)).rejects.toThrow(/does not say whom it has paid/)
  })

  it('is redeemed in parts that a bank takes, however long the backlog is', async () => {
    await started()
    const auditor = await open({ withholding: 10_000 })
    const { outbox, queues } = auditor
    const redeem = vi.spyOn(world.bank, 'redeem').mockRejectedValue(new MupibError('rate_limited', 'later'))
    const user = await world.user(1)
    await world.buy(auditor, user, user.tokens)
    await queues.flush()
    await outbox.settled()
    const [redemption] = outbox.openRedemptions()
    for (let more = 0; more < 1_025; more++) outbox.addRedemption(outbox.next('redemption'), redemption!)
    await outbox.settled()
    // too many are refused before they get here, and then come one by one
    expect(Math.max(...redeem.mock.calls.map(([answers]) => answers.length))).toBeGreaterThan(1)
  })

  it('is redeemed in parts that fit into a request, however large the blocks are', async () => {
    await started()
    const auditor = await open({ withholding: 10_000 })
    const { outbox, queues, context } = auditor
    const redeem = vi.spyOn(world.bank, 'redeem').mockRejectedValue(new MupibError('rate_limited', 'later'))
    const user = await world.user(1)
    await world.buy(auditor, user, user.tokens)
    await queues.flush()
    await outbox.settled()
    const small = auditor.blockAnswer(user.key, 1)!
    const answer = { ...small.answer, transactionLeaves: Array(100).fill(new Uint8Array(11_000)) }
    vi.spyOn(context.store, 'blockAnswer').mockReturnValue({ ...small, answer })
    const [redemption] = outbox.openRedemptions()
    for (let more = 0; more < 3; more++) outbox.addRedemption(outbox.next('redemption'), redemption!)
    await outbox.settled()
    expect(redeem.mock.lastCall![0].length).toBe(2)
  })

  it('is ordered again once after a key of the bank is revoked, though nobody pays and the bank has not started again', async () => {
    await started()
    const auditor = await open()
    const user = await world.user(1)
    await world.buy(auditor, user, user.tokens)
    await auditor.flush()
    const redeem = vi.spyOn(world.bank, 'redeem')
    const { certificate } = await identify(world.net, 'bank', 'bank', keyOf('stolen key'))
    vi.spyOn(world.bank, 'transfer').mockRejectedValueOnce(new MupibError('stopped', 'away'))
    admit(world.net, certificate, 1n)
    revoke(world.net, certificate.facts.fingerprint)
    await eventually(() => expect(redeem).toHaveBeenCalled(), 5_000)
    await auditor.flush()
    expect(redeem).toHaveBeenCalledOnce()
  })

  it("also if that bank's very first reply was still being written then", async () => {
    await started()
    const other = await world.addBank('bank-2')
    await openAccount(other, world.net, 'auditor', 'auditor', 0, keyOf('auditor'))
    const identity = await openAccount(other, world.net, 'user', 'carol', 1)
    const { tokens } = await other.issueFinal({ holder: identity.key.publicKey, count: 1 })
    const auditor = await open({ limits: { banks: { 'bank-2': '100' } } })
    const { store, money, home } = auditor.context
    const [noted, redeem] = [vi.spyOn(money, 'putBankStart'), vi.spyOn(other, 'redeem')]
    const stall = new Stall(store, () => noted.mock.calls.some(([bank]) => bank === 'bank-2'))
    await world.buy(auditor, { identity, tokens, key: toHex(identity.key.publicKey) }, tokens)
    await auditor.queues.flush()
    await stall.reached()
    const { certificate } = await identify(world.net, 'bank', 'bank-2', keyOf('stolen key'))
    admit(world.net, certificate, 1n)
    revoke(world.net, certificate.facts.fingerprint)
    await until(() => home.members.revokedCount('bank-2') > 0)
    stall.end()
    await eventually(() => expect(redeem).toHaveBeenCalledTimes(2), 5_000)
  })

  it('stays due over several starts while the bank is away', async () => {
    await started()
    const home = openAuditorHome(world.home({ withholding: 0 }))
    const user = await world.user(3)
    await (await world.auditorAt(home)).close()
    const at = world.urlOf('bank')
    world.address('bank', 'http://127.0.0.1:9')
    for (const tokens of [user.tokens.slice(0, 1), user.tokens.slice(1)]) {
      const auditor = await world.auditorAt(home)
      await world.buy(auditor, user, tokens)
      await auditor.queues.flush()
      await auditor.close()
    }
    world.address('bank', at)
    const auditor = await world.auditorAt(home)
    opened.push(auditor)
    await auditor.outbox.settled()
    expect([balance(world.vendor.key.publicKey), balance(home.key.publicKey)]).toEqual([3n, 1_000_000n])
  })

  it('waits for a bank that does not answer', async () => {
    await started()
    const auditor = await open({ withholding: 10_000 })
    const free = await world.user(3)
    await world.buy(auditor, free, free.tokens)
    expect(auditor.outbox.openTransfers()).toEqual([])
    const at = world.urlOf('bank')
    world.address('bank', 'http://127.0.0.1:9')
    await auditor.queues.flush()
    await eventually(() =>
      expect(auditor.status()).toMatchObject({ outbox: { redemptions: { open: 1, lastFailure: 'unreachable' } } }),
    )
    world.address('bank', at)
    await eventually(() => expect(auditor.outbox.openRedemptions()).toEqual([]), 5_000)
    expect((await riskJson(auditor))[0]).toMatchObject({ paid: 0n, margin: 3n, received: 3n, risk: '-3' })
  })
})

it('an auditor sends no orders to a bank that was removed, since it would believe no reply', async () => {
  await started(0n)
  const auditor = await open({ trust: { w0: 10 } })
  const user = await world.user(2)
  await world.buy(auditor, user, user.tokens)
  endMember(world.net, 'bank')
  await until(() => auditor.home.members.hasEnded('bank', 'bank'), 1_000)
  await auditor.outbox.settled()
  const transfer = vi.spyOn(world.bank, 'transfer')
  await auditor.outbox.settled()
  expect([transfer.mock.calls, auditor.outbox.openTransfers().length]).toEqual([[], 1])
})

it('an auditor stores only so many refused payments and empty inquiries of one user in a day', async () => {
  await started()
  const auditor = await open()
  const [declined, inquiring, honest] = [await world.user(1), await world.user(1), await world.user(1)]
  const late = { details: { deadline: Date.now() - 1 } }
  const inquire = () =>
    auditor.intake.inquire(world.pay(inquiring, inquiring.tokens, late), inquiring.identity.certificate)
  weighNextRefusal()
  expect((await world.buy(auditor, declined, declined.tokens, late)).said).toMatch('declined')
  await expect(world.buy(auditor, declined, declined.tokens)).rejects.toMatchObject({ code: 'rate_limited' })
  weighNextRefusal()
  expect(said(await inquire())).toBe('not_queued')
  await expect(inquire()).rejects.toMatchObject({ code: 'rate_limited' })
  expect((await world.buy(auditor, honest, honest.tokens)).said).toBe('approved')
})

it('a payment that is declined after it was held counts as refused too', async () => {
  await started()
  const auditor = await open({ trust: { w0: 2 } })
  const user = await world.user(4)
  world.net.ledger.isHolding = true
  expect((await world.buy(auditor, user, user.tokens.slice(0, 2))).said).toBe('pending')
  weighNextRefusal()
  const held = await world.buy(auditor, user, user.tokens.slice(2).map(altered))
  world.net.ledger.release()
  expect(said((await auditor.authorization(held.digest))!)).toBe('declined invalid_tokens')
  await expect(world.buy(auditor, user, user.tokens.slice(2))).rejects.toMatchObject({ code: 'rate_limited' })
})

it('an auditor turns a payment away while too many wait, and takes it afterwards', async () => {
  await started()
  const auditor = await open({ trust: { w0: 1 } })
  const user = await world.user(heldMax + 2)
  world.net.ledger.isHolding = true
  const waiting = await Promise.all(user.tokens.slice(1).map(token => world.buy(auditor, user, [token])))
  expect(new Set(waiting.map(({ said }) => said))).toEqual(new Set(['pending']))
  const last = () => world.buy(auditor, user, user.tokens.slice(0, 1))
  await expect(last()).rejects.toThrow('too many payments of this user wait')
  world.net.ledger.release()
  await auditor.authorization(waiting[1]!.digest)
  expect((await last()).said).toBe('pending')
})

it('an auditor denies no payment that it is still writing, and dates its denials', async () => {
  await started()
  const auditor = await open()
  const user = await world.user(1)
  const payment = world.pay(user, user.tokens)
  const ask = () => auditor.intake.authorization(world.digest(payment), false, world.vendor.certificate)
  await expect(ask()).rejects.toMatchObject({ code: 'not_found', fields: { time: expect.any(Number) } })
  const presenting = auditor.intake.present(world.presented(user, payment, world.vendor), world.vendor.certificate)
  expect(await ask()).toEqual(await presenting)
})

describe('over HTTP', () => {
  it('vendors present, holders inquire, banks and vendors ask for trust, and nobody asks for what is not theirs', async () => {
    await started()
    const auditor = await open({ trust: { w0: 5 } })
    const base = await world.serveAuditor(auditor)
    const user = await world.user(6)
    const other = await world.user(1)
    const ask = <T = Record<string, unknown>>(
      by: Identity,
      method: 'GET' | 'POST',
      at: string,
      body?: unknown,
    ): Promise<T> =>
      signedCall<T>(
        { identity: by, checks: auditor.checks },
        { base, name: 'auditor', role: 'auditor' },
        method,
        at,
        body,
      )
    const code = (asked: Promise<unknown>): Promise<string> =>
      asked.then(
        () => 'done',
        error => error.code,
      )
    const payment = world.pay(user, user.tokens.slice(0, 2))
    const digest = world.digest(payment)
    const body = world.body(world.presented(user, payment))
    const told = await ask(world.vendor, 'POST', '/payments', body)
    expect(told).toMatchObject({
      digest,
      answer: 'approved',
      authorization: { content: expect.any(String) },
      transfer: {},
    })
    expect(await ask(world.vendor, 'POST', '/payments', body)).toEqual(told)
    expect(await ask(user.identity, 'GET', `/payments/${digest}?wait=1`)).toEqual(told)
    expect(await code(ask(other.identity, 'GET', `/payments/${digest}`))).toBe('not_found')
    expect(await code(ask(user.identity, 'POST', '/payments', body))).toBe('wrong_role')
    expect(await code(ask(world.vendor, 'POST', '/payments', { ...body, presentation: undefined }))).toBe('malformed')
    expect(await ask(user.identity, 'POST', '/inquiries', presentedToJson(payment))).toEqual(told)
    expect(await ask(world.vendor, 'GET', `/trust/${user.key}`)).toMatchObject({
      blockSize: 5,
      gamma: 0,
      blocked: false,
    })
    expect(await ask(user.identity, 'GET', `/trust/${user.key}`)).toMatchObject({ user: user.key })
    expect(await code(ask(other.identity, 'GET', `/trust/${user.key}`))).toBe('wrong_role')
    expect(await ask(user.identity, 'GET', `/payloads/${digest}`)).toMatchObject({ presentation: body.presentation })
    expect(await code(ask(other.identity, 'GET', `/payloads/${digest}`))).toBe('not_found')
    expect(await code(ask(world.vendor, 'GET', '/books'))).toBe('wrong_role')
    await expect(ask(user.identity, 'GET', '/findings')).rejects.toMatchObject({ code: 'wrong_role' })
    expect(await code(ask(world.vendor, 'GET', '/purchases'))).toBe('wrong_role')
    const operator = identityOf(auditor.home)
    const short = { digest, vendor: payment.details.vendor, tokens: 2, answer: 'approved' }
    const newest = await ask(operator, 'GET', '/purchases')
    expect(newest).toMatchObject({ purchases: [short] })
    expect(await ask(operator, 'GET', `/purchases?since=${newest.next}`)).toMatchObject({ purchases: [] })
    const [begins, otherDigit] = [digest.slice(0, 9), digest.startsWith('0') ? '1' : '0']
    for (const query of [`vendor=${short.vendor}`, `begins=${begins}`])
      expect(await ask(operator, 'GET', `/purchases?since=${newest.next}&${query}`)).toMatchObject({
        purchases: [short],
      })
    for (const query of ['vendor=nobody', `begins=${otherDigit}`])
      expect(await ask(operator, 'GET', `/purchases?${query}`)).toMatchObject({ purchases: [] })
    const serials = [expect.stringMatching(/^bank-/), expect.stringMatching(/^bank-/)]
    expect(await ask(operator, 'GET', `/purchases/${digest}`)).toMatchObject({ ...short, serials })
  })
})

it('logs a limit for a bank that the ledger does not know', async () => {
  await started()
  const first = await open({ limits: { banks: { bank: '5', bnak: '5' } } })
  await first.close()
  const log = vi.fn()
  opened.push(await Auditor.open({ extensions: auditorExtensions, home: first.home, log }))
  expect(log.mock.calls.flat().filter(({ bank }) => bank)).toEqual([{ kind: 'limit_of_unknown_bank', bank: 'bnak' }])
})
