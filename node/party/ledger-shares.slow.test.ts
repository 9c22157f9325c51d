import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { toHex } from '../../proto/bytes.ts'
import { createAmount } from '../../proto/money.ts'
import { createTestChannel } from '../../proto/testing/channel.ts'
import { keyOf } from '../../proto/testing/fixtures.ts'
import { decodeRecordVerdict } from '../../proto/verdict.ts'
import { Bank } from '../bank/bank.ts'
import { openBankHome } from '../bank/home.ts'
import { NoteStore } from '../bank/notes/store.ts'
import { bankExtensions } from '../extensions/bank.ts'
import { blockCost, recordCost } from '../ledger/cost.ts'
import { RateLimiter } from '../platform/http/shares.ts'
import { toMupibError } from '../platform/runtime/errors.ts'
import type { Database } from '../platform/storage/database.ts'
import { createMemoryDatabase } from '../platform/storage/memory-database.ts'
import { createTestNetwork, type TestNetwork } from '../testing/client.ts'
import { AuditorWorld, said } from '../testing/parties/auditor.ts'
import { openAccount } from '../testing/parties/bank.ts'
import { channelsAt } from '../testing/parties/bank-world.ts'
import { altered, returnWith, userKey, writeHome } from '../testing/parties/homes.ts'
import { LedgerQuotas } from './ledger-shares.ts'

let net: TestNetwork
let bank: Bank

/** The operator's notes count against the budget too, and would blur the customers' figures. */
function withoutNotes(): void {
  vi.spyOn(NoteStore.prototype, 'put').mockReturnValue([])
  vi.spyOn(Bank.prototype, 'fence').mockResolvedValue()
}
beforeEach(withoutNotes)

beforeAll(async () => {
  withoutNotes()
  net = await createTestNetwork({ validators: 4, limits: { clientBytesPerDay: 200_000 } })
  bank = await Bank.open({ extensions: bankExtensions, home: openBankHome(writeHome(net, 'bank')) })
  await openAccount(bank, net, 'vendor', 'shop')
})

afterAll(async () => {
  await bank.close()
  await net.close()
})

/** Starts a network and a bank for one test, with the vendor `shop`. */
async function startOwnBank(clientBytesPerDay: number): Promise<{ net: TestNetwork; bank: Bank }> {
  const net = await createTestNetwork({ validators: 4, limits: { clientBytesPerDay } })
  const bank = await Bank.open({ extensions: bankExtensions, home: openBankHome(writeHome(net, 'bank')) })
  onTestFinished(() => bank.close().then(() => net.close()))
  await openAccount(bank, net, 'vendor', 'shop')
  return { net, bank }
}

/** Repeats something until it is refused. Returns the error's code, and how often it worked. */
async function asOftenAsPossible(work: () => Promise<unknown>): Promise<[string, number]> {
  for (let times = 0; times < 100; times++) {
    try {
      await work()
    } catch (error) {
      return [toMupibError(error).code, times]
    }
  }
  return ['never', 100]
}

it('nobody uses up what a bank may add to the ledger in a day', async () => {
  const greedy = async (name: string): Promise<[string, number]> => {
    const key = userKey(name)
    await openAccount(bank, net, 'user', name, 10)
    return asOftenAsPossible(async () => {
      const { tokens } = await bank.issueFinal({ holder: key.publicKey, count: 10 })
      await bank.returnTokens(returnWith(net.ledger.network, key, tokens))
    })
  }
  expect(await greedy('alice')).toEqual(['rate_limited', 7])
  expect(await greedy('bob')).toEqual(['rate_limited', 4])
  expect(bank.status().ledgerBudget).toMatchObject({ bytesPerDay: 200_000, refusals: 2 })

  const [client, vendor] = [userKey('carol'), userKey('shop')]
  await openAccount(bank, net, 'user', 'carol', 10, client)
  const openAndClose = async (): Promise<void> => {
    const channel = createTestChannel(
      { client, vendor, bank: keyOf('bank') },
      { network: net.ledger.network, bank: bank.home.fingerprint, openBy: Date.now() + 60_000, unit: 1n },
    )
    await channelsAt(bank).open(channel)
    await channelsAt(bank).book.close(channel.channel, channel.joint(0), toHex(client.publicKey))
  }
  expect(await asOftenAsPossible(openAndClose)).toEqual(['rate_limited', 1])
  // an opening with money in escrow would go to the ledger in the end, at the bank's cost
  await bank.deposit(toHex(client.publicKey), createAmount(10n), 'more')
  const { openChannels } = await bank.books()
  await expect(openAndClose()).rejects.toMatchObject({ code: 'rate_limited' })
  expect((await bank.books()).openChannels).toEqual(openChannels)
})

it.each([
  ['byVendor', 'shop'],
  ['joint', 'shop'],
  ['byVendor', 'new key'],
] as const)('nor so that a vendor cannot contest a close (%s, %s)', async (form, key) => {
  const { net, bank } = await startOwnBank(100_000)
  const [client, vendor] = [userKey('erin'), userKey('shop')]
  await openAccount(bank, net, 'user', 'erin', 100_000, client)
  const channel = createTestChannel(
    { client, vendor, bank: keyOf('bank') },
    { network: net.ledger.network, bank: bank.home.fingerprint, openBy: Date.now() + 60_000, unit: 1n },
  )
  await channelsAt(bank).open(channel)
  await channelsAt(bank).book.close(channel.channel, channel.byClient(0), toHex(client.publicKey))
  for (const name of ['first', 'second']) {
    await openAccount(bank, net, 'user', name, 1_000)
    await bank.issueFinal({ holder: userKey(name).publicKey, count: 1_000 })
  }
  const closeAs = (caller: Uint8Array, formerKeys?: string[]) =>
    channelsAt(bank).book.close(channel.channel, channel[form](5), toHex(caller), formerKeys)
  await expect(closeAs(client.publicKey)).rejects.toMatchObject({ code: 'rate_limited' })
  await closeAs(userKey(key).publicKey, key === 'shop' ? [] : [toHex(vendor.publicKey)])
  expect(channelsAt(bank).book.show(channel.channel).status).toMatchObject({ state: 'settled', index: 5 })
})

it('nor by opening many channels before the first is decided', async () => {
  // enough for more openings than are submitted at once
  const { net, bank } = await startOwnBank(500_000)
  const [client, vendor] = [userKey('dave'), userKey('shop')]
  await openAccount(bank, net, 'user', 'dave', 100_000, client)
  const terms = { network: net.ledger.network, bank: bank.home.fingerprint, openBy: Date.now() + 60_000 }
  net.ledger.isHolding = true
  const opening = Array.from({ length: 80 }, (_, at) =>
    channelsAt(bank).open(
      createTestChannel({ client, vendor, bank: keyOf('bank') }, { ...terms, unit: BigInt(at + 1) }),
    ),
  )
  const opened = Promise.allSettled(opening)
  // this waits behind every opening that has got as far as the books
  await bank.deposit(toHex(client.publicKey), createAmount(1n), 'last')
  net.ledger.release()
  await opened
  expect((await bank.books()).openChannels.count).toBeLessThanOrEqual(32)
})

it('nobody uses up what an auditor may add to the ledger in a day', async () => {
  const world = await AuditorWorld.start(1_000n, { validators: 4, limits: { clientBytesPerDay: 200_000 } })
  const auditor = await world.auditor({})
  const greedy = async (): Promise<[string, number]> => {
    const user = await world.user(30)
    const tokens = [...user.tokens]
    return asOftenAsPossible(async () => {
      await world.buy(auditor, user, tokens.splice(0, 1))
      await auditor.queues.flush(user.key)
    })
  }
  expect(await greedy()).toEqual(['rate_limited', 14])
  expect(await greedy()).toEqual(['rate_limited', 7])
  await auditor.close()
  await world.close()
})

it('nor with payments that it holds while a verdict is due', async () => {
  const world = await AuditorWorld.start(1_000n, { validators: 4, limits: { clientBytesPerDay: 200_000 } })
  const auditor = await world.auditor({ trust: { w0: 1 } })
  onTestFinished(() => auditor.close().then(() => world.close()))
  const user = await world.user(30)
  world.net.ledger.isHolding = true
  const bought = await Promise.all(user.tokens.map(token => world.buy(auditor, user, [token])))
  world.net.ledger.release()
  await auditor.queues.flush(user.key)
  const answers = bought.map(({ digest }) => said(auditor.context.store.payments.authorization(digest)!))
  expect(answers).toEqual([...Array(14).fill('approved'), ...Array(16).fill('declined daily_share')])
})

it('status shows the daily budget as the purchases that the counted bytes allow', async () => {
  const world = await AuditorWorld.start(1_000n)
  const [auditor, charge] = [await world.auditor({ trust: { w0: 50 } }), vi.spyOn(RateLimiter.prototype, 'charge')]
  onTestFinished(() =>
    auditor
      .close()
      .then(() => world.close())
      .finally(() => charge.mockRestore()),
  )
  const perSecond = (purchases: number): number => {
    const counted = charge.mock.calls.reduce((sum, [, bytes]) => sum + bytes, 0)
    charge.mockClear()
    return ((7 / 8) * 64e9 * purchases) / counted / 86_400
  }
  const shown = (party): number => party.status().ledgerBudget.purchasesPerSecond
  const user = await world.user(100)
  expect(shown(world.bank) / perSecond(20)).toBeCloseTo(1, 1)
  for (let at = 0; at < 50; at += 5) await world.buy(auditor, user, user.tokens.slice(at, at + 5))
  await auditor.queues.flush()
  expect(shown(auditor) / perSecond(10)).toBeCloseTo(1, 1)
})

describe('verdicts count, however long a holder makes them', () => {
  /** Returns what is counted for a record, as a multiple of what the ledger charges for it (E8). */
  async function countedOfCharged(
    decide: (world: AuditorWorld) => Promise<() => Promise<unknown>>,
    rules?: number,
  ): Promise<number> {
    const world = await AuditorWorld.start(1_000n, { rules })
    onTestFinished(() => world.close())
    const submit = await decide(world)
    const [charge, submitted] = [
      vi.spyOn(RateLimiter.prototype, 'charge'),
      vi.spyOn(LedgerQuotas.prototype, 'countAnswer'),
    ]
    onTestFinished(() => void vi.restoreAllMocks())
    await submit()
    const [, recordBytes, { recordLeaf, transactionLeaves, batch }] = submitted.mock.calls[0]!
    const counted = charge.mock.calls.reduce(
      (sum, [caller, bytes]) => sum + (caller === submitted.mock.calls[0]![0] ? bytes : 0),
      0,
    )
    if (batch) return counted / (blockCost(1) + world.net.ledger.charged(decodeRecordVerdict(recordLeaf).signer))
    const answerBytes = Buffer.concat([recordLeaf, ...transactionLeaves]).length
    return counted / (blockCost(4) + recordCost('tokenBlock', recordBytes, answerBytes))
  }

  it.for([
    ['50 small payments in a lone block', 4, 50, false],
    ['one token in a batch', 5, 1, false],
    ['50 small payments in a batch', 5, 50, false],
    ['50 small payments in a batch, one of them invalid', 5, 50, true],
  ] as const)('of %s', async ([, rules, count, hasInvalid]) => {
    const ratio = await countedOfCharged(async world => {
      const [auditor, user] = [await world.auditor({}), await world.user(count)]
      onTestFinished(() => auditor.close())
      for (const token of user.tokens)
        await world.buy(auditor, user, [hasInvalid && token.index === 0 ? altered(token) : token])
      return () => auditor.queues.flush(user.key)
    }, rules)
    expect(ratio).toBeGreaterThan(1)
  })

  it('of a return that alternates between two publications', async () => {
    const ratio = await countedOfCharged(async ({ bank, net }) => {
      const key = userKey('frank')
      await openAccount(bank, net, 'user', 'frank', 400)
      const withdraw = async () => (await bank.issueFinal({ holder: key.publicKey, count: 200 })).tokens
      const [first, second] = [await withdraw(), await withdraw()]
      const tokens = first.flatMap((token, at) => [token, second[at]!])
      return () => bank.returnTokens(returnWith(net.ledger.network, key, tokens))
    })
    expect(ratio).toBeGreaterThan(1)
  })
})

describe('after a restart', () => {
  const dayMs = 86_400_000
  const refused = expect.objectContaining({ code: 'rate_limited' })
  let database: Database
  beforeEach(() => {
    database = createMemoryDatabase()
    vi.useFakeTimers({ toFake: ['Date'] })
    onTestFinished(() => void vi.useRealTimers())
  })
  async function start(): Promise<LedgerQuotas> {
    await database.write([])
    return new LedgerQuotas(net.genesis, database)
  }

  it('what many customers have used still counts, until time has passed', async () => {
    const before = await start()
    for (let user = 0; user < 44; user++) before.count(`user-${user}`, 0)
    for (const name of ['kiosk', 'shop']) before.takeClaim(name, 4_000)
    const after = await start()
    expect(() => after.take('carol', 1)).toThrow(refused)
    expect(() => after.takeClaim('kiosk', 1)).toThrow(refused)
    vi.advanceTimersByTime(dayMs)
    const later = await start()
    later.check('carol')
  })

  it('a greedy customer has no new share, and takes none of the next', async () => {
    const before = await start()
    before.take('alice', 100_000)
    const after = await start()
    expect(() => after.check('alice')).toThrow(refused)
    after.check('bob')
  })

  it('time counts although the clock was ahead', async () => {
    const before = await start()
    before.take('alice', 40_000)
    vi.setSystemTime(Date.now() - 10 * dayMs)
    await start()
    vi.advanceTimersByTime(dayMs)
    const later = await start()
    later.check('alice')
  })
})

it('what goes to the ledger beyond a share makes the wait longer', () => {
  const waitAfter = (records: number): number => {
    const shares = new LedgerQuotas(net.genesis, createMemoryDatabase())
    shares.check('alice')
    for (let count = 0; count < records; count++) shares.count('alice', 50_000)
    try {
      shares.check('alice')
      return 0
    } catch (error) {
      return Number(toMupibError(error).fields.retryAfterMs)
    }
  }
  expect(waitAfter(10)).toBeGreaterThan(2 * waitAfter(1))
})
