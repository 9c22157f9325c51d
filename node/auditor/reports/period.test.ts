import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { sha256Hex } from '../../../proto/crypto/hash.ts'
import { localCalls } from '../../platform/http/operation.ts'
import { createMemoryDatabase } from '../../platform/storage/memory-database.ts'
import { AuditorWorld } from '../../testing/parties/auditor.ts'
import { openAccount } from '../../testing/parties/bank.ts'
import type { Auditor } from '../auditor.ts'
import { auditorOperations } from '../operations.ts'
import { rebook, saleBooking } from '../settlement/journal.ts'
import { verdictFinder } from './payments.ts'

let world: AuditorWorld
let auditor: Auditor
let database
const ask = () => localCalls(auditorOperations, auditor)

beforeEach(async () => {
  world = await AuditorWorld.start()
  database = createMemoryDatabase()
  vi.spyOn(database, 'close').mockResolvedValue()
  auditor = await world.auditor({ trust: { w0: 50 }, withholding: 2_000 }, database)
})
afterEach(async () => {
  vi.restoreAllMocks()
  await auditor.close()
  await world.close()
})

/** Returns a time that is later than all before the call, and not later than any after it. */
async function boundary(): Promise<number> {
  const time = Date.now() + 1
  while (Date.now() < time) await new Promise(setImmediate)
  return time
}

/** A user buys for 10. Later it buys for 20 and 5 at two vendors, and pays those 5 with spent tokens. */
async function twoPeriods() {
  const [user, shop] = [await world.user(40), await openAccount(world.bank, world.net, 'vendor', 'shop')]
  await world.buy(auditor, user, user.tokens.slice(0, 10))
  await auditor.flush()
  const middle = await boundary()
  await world.buy(auditor, user, user.tokens.slice(10, 30), { vendor: shop })
  await boundary()
  await world.buy(auditor, user, user.tokens.slice(0, 5))
  await auditor.flush()
  return { user, middle }
}

it("shows each period's profit and each vendor's sales, fees and pay", async () => {
  const { middle } = await twoPeriods()
  expect(await ask().profit({ end: middle })).toMatchObject({ fees: '2', invalidTokens: '0', profit: '2' })
  expect(await ask().profit({ start: middle })).toEqual({
    ...{ fees: '5', invalidTokens: '5', thefts: '0', removedBanks: '0', profit: '0' },
    isShifted: false,
    vendors: [
      { name: 'shop', payments: 1, sales: '20', fees: '4', pay: '16' },
      { name: 'vendor-1', payments: 1, sales: '5', fees: '1', pay: '4' },
    ],
  })
  expect(await ask().books()).toMatchObject({ profit: '2', decided: { covered: '5', grossLoss: '4', risk: '-2' } })
})

it('keeps a reported period as it was when the clock steps back into it, also after a restart', async () => {
  await twoPeriods()
  const end = await boundary()
  const reported = await ask().period({ end })
  await auditor.close()
  auditor = await world.auditor({ trust: { w0: 50 }, withholding: 2_000 }, database)
  const sale = { kind: 'sale', reference: '', vendor: '', name: '', figures: [1n, 5n, 4n], time: end - 1 } as const
  await auditor.context.write([{ operations: auditor.context.journal.append(sale) }])
  expect(await ask().period({ end })).toEqual(reported)
  expect(await ask().profit({ start: end })).toMatchObject({ fees: '1' })
})

it('dates a verdict rightly after a report under a clock that was ahead', async () => {
  const [user, dayMs] = [await world.user(1), 86_400_000]
  await world.buy(auditor, user, user.tokens)
  const [start, restart] = [await boundary(), () => auditor.close().then(() => world.auditorAt(auditor.home, database))]
  const clock = vi.spyOn(Date, 'now').mockReturnValue(start + 2 * dayMs)
  auditor.context.journal.calendar.reached(Date.now())
  const reported = ask().period({ end: start + dayMs })
  await reported.finally(() => clock.mockRestore())
  auditor = await restart()
  await auditor.flush()
  auditor = await restart()
  expect(auditor.context.journal.calendar.dateOf(Date.now())).toBeLessThanOrEqual(Date.now())
  expect(await ask().entries(await ask().period({ start, end: await boundary() }))).toMatchObject([{ kind: 'verdict' }])
})

it('says of the periods between a backup and its recovery that entries may have moved', async () => {
  const { middle } = await twoPeriods()
  const lost = await boundary()
  await auditor.close()
  auditor = await world.auditorAt(auditor.home, database, true)
  const spans = [{ end: middle }, { end: lost }, { start: lost }, { start: middle }, { start: await boundary() }]
  const shifted = await Promise.all(spans.map(async span => (await ask().profit(span)).isShifted))
  expect(shifted).toEqual([false, true, true, false, false])
})

it("lists a user's or a vendor's payments of a period with outcome and verdict", async () => {
  const { user, middle } = await twoPeriods()
  await world.buy(auditor, user, user.tokens.slice(30, 31))
  await boundary()
  await world.buy(auditor, user, user.tokens.slice(31, 32), { details: { price: 9n } })
  const listed = async query =>
    (await ask().payments(query)).payments.map(({ price, outcome, verdict }) => `${price} ${outcome} ${verdict}`)
  const later = ['20 approved valid', '5 approved duplicate', '1 approved undefined', '9 declined undefined']
  expect(await listed({ user: user.identity.certificate.name, start: middle })).toEqual(later)
  expect(await listed({ user: user.key, end: middle })).toEqual(['10 approved valid'])
  expect(await listed({ vendor: 'vendor-1', start: middle })).toEqual(later.slice(1))
  expect(await listed({ user: user.key, vendor: 'shop' })).toEqual(later.slice(0, 1))
  const [{ time, payment }] = (await ask().payments({ user: user.key })).payments
  expect(await listed({ user: user.key, after: `${Date.parse(time)}-${payment}` })).toEqual(later)
  await expect(listed({ vendor: 'vendor' })).rejects.toMatchObject({ code: 'not_found' })
})

it('gives a store without a journal the same books and lists, even if that is interrupted', async () => {
  await twoPeriods()
  const answers = async () => [await ask().profit(), await ask().books(), await ask().payments({ vendor: 'vendor-1' })]
  const [before, { home }] = [await answers(), auditor]
  await auditor.close()
  for await (const [key] of database.iterate({ gte: Uint8Array.of(0x68), lt: Uint8Array.of(0x70) }))
    await database.write([{ type: 'delete', key }])
  const write = database.write.bind(database)
  vi.spyOn(database, 'write').mockImplementation(rows =>
    rows.some(({ key }) => key[0] === 0x68) ? Promise.reject(new Error('crash')) : write(rows),
  )
  await expect(world.auditorAt(home, database)).rejects.toThrow('crash')
  database.write.mockRestore()
  auditor = await world.auditorAt(home, database)
  expect(await answers()).toMatchObject([before[0], { decided: before[1].decided }, before[2]])
})

it('books a later change in the later period, and once although two reports ask for it', async () => {
  const { user, middle } = await twoPeriods()
  const { money } = auditor.context
  const [{ payment }] = (await ask().payments({ user: user.key })).payments
  const [closed, before] = [await ask().period({ end: middle }), money.settlement(payment)]
  const [start, cancelled] = [await boundary(), { ...before, transfer: undefined }]
  const rows = [money.putSettlement(cancelled), ...rebook(saleBooking(cancelled), saleBooking(before))]
  await auditor.context.write([{ operations: [...rows, money.putStaleBooks(user.key, 1, true)] }])
  const [period] = await Promise.all([ask().period({ start }), ask().period({ start })])
  const kinds = (await ask().entries(period)).map(({ kind }) => kind)
  expect(kinds).toEqual(['sale_reversal', 'sale', 'verdict_reversal', 'verdict'])
  expect(await ask().profit({ start })).toMatchObject({ profit: '8', vendors: [{ payments: 0, pay: '-8' }] })
  expect(await ask().period({ end: middle })).toEqual(closed)
  expect(await ask().books()).toMatchObject({ decided: { blocks: 2, paid: '20' } })
})

it.for(['flush', 'unfreeze', 'windUp'])(
  'books corrections at `%s`, and not in the period of the next report',
  async call => {
    const { user } = await twoPeriods()
    const { money } = auditor.context
    const [{ payment }] = (await ask().payments({ user: user.key })).payments
    const correct = async () => {
      const [before, cancelled] = [money.settlement(payment), { ...money.settlement(payment), transfer: undefined }]
      const rows = [money.putSettlement(cancelled), ...rebook(saleBooking(cancelled), saleBooking(before))]
      await auditor.context.write([{ operations: [...rows, money.putStaleBooks(user.key, 1, true)] }])
    }
    vi.spyOn(auditor.frozen, 'rule').mockImplementation(correct)
    vi.spyOn(auditor.bankWindUp, 'run').mockImplementation(() => correct().then(() => ({})))
    if (call === 'flush') await correct()
    await ask()[call]({ flush: {}, unfreeze: { digest: payment, ruling: 'cancel' }, windUp: { bank: 'bank' } }[call])
    expect(await ask().entries(await ask().period({ start: await boundary() }))).toEqual([])
  },
)

it('reads no more rows for its books after many sales than after few', async () => {
  const { money } = auditor.context
  const operations = Array.from({ length: 5_000 }, (_, at) => {
    const about = { payload: sha256Hex(Buffer.from(`${at}`)), vendor: 'ab'.repeat(32), vendorName: 'shop' }
    const sale = { ...about, worth: 2n, withholdingBp: 0, due: 0n, time: 1, transfer: undefined }
    return [money.putSettlement(sale), saleBooking(sale)]
  }).flat()
  await auditor.context.write([{ operations }])
  let rows = 0
  const iterate = database.iterate.bind(database)
  vi.spyOn(database, 'iterate').mockImplementation(async function* (range) {
    for await (const row of iterate(range)) {
      rows += 1
      yield row
    }
  })
  expect(await ask().books()).toMatchObject({ vendors: [{ payments: 5_000, worth: '10000' }] })
  expect(rows).toBeLessThan(1_100)
})

it('works out the verdicts of only the payments that are asked for', async () => {
  const user = await world.user(3)
  for (const token of user.tokens) await world.buy(auditor, user, [token])
  await auditor.flush()
  const [first, second] = (await ask().payments({ user: user.key })).payments.map(({ payment }) => payment)
  const verdictOf = verdictFinder(auditor, new Set([first]))
  const find = digest => verdictOf(digest, auditor.context.store.payments.presented(digest)!.payment)
  expect([await find(first), await find(second)]).toEqual([{ verdict: 'valid', verdicts: ['11'], block: 1 }, undefined])
})
