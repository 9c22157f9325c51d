// A bank that has lost more orders than its auditor keeps in memory.
import { expect, it, onTestFinished, vi } from 'vitest'
import { toHex } from '../../../proto/bytes.ts'
import { AuditorWorld } from '../../testing/parties/auditor.ts'
import { identify } from '../../testing/parties/bank.ts'
import { keepCopy, restoreCopy } from '../../testing/parties/homes.ts'
import { repeatLimits } from './redelivery.ts'

const payments = 12

async function startWorld(float = 1_000n): Promise<AuditorWorld> {
  const world = await AuditorWorld.start(float)
  onTestFinished(() => void vi.restoreAllMocks())
  onTestFinished(() => world.close())
  vi.spyOn(repeatLimits, 'page', 'get').mockReturnValue(2)
  vi.spyOn(repeatLimits, 'open', 'get').mockReturnValue(6)
  return world
}

it.for(['nothing else happens', 'the auditor restarts', 'the bank restarts', 'the clock goes back'])(
  'repeats all orders, a few at a time, when %s',
  async event => {
    const world = await startWorld()
    let auditor = await world.auditor({ withholding: 0 })
    world.onClose(() => auditor.close())
    const user = await world.user(payments)
    await world.restartBank(keepCopy)
    for (const token of user.tokens) await world.buy(auditor, user, [token])
    await auditor.flush()
    await world.restartBank(restoreCopy)
    const stuck = vi
      .spyOn(world.bank, 'transfer')
      .mockResolvedValue({ results: [], balance: 0n, startedAt: world.bank.startedAt })
    // the redemption goes through, and may be among the first
    expect((await auditor.flush()).undone).toBeOneOf([6, 7])
    expect(auditor.outbox.status()).toMatchObject({ repeating: ['bank'] })

    const now = Date.now.bind(Date)
    const shiftClock = (ms: number) => vi.spyOn(Date, 'now').mockImplementation(() => now() + ms)
    if (event === 'the auditor restarts') {
      await auditor.close()
      auditor = await world.auditorAt(auditor.home)
    } else if (event === 'the bank restarts') {
      // by its books, this start loses none of the orders
      shiftClock(600_000)
      await world.user(1)
      await world.restartBank(() => {})
    } else if (event === 'the clock goes back')
      vi.spyOn(Date, 'now').mockReturnValue(auditor.context.money.unrepeated('bank')!.before! - 1)
    stuck.mockRestore()
    const transfer = vi.spyOn(world.bank, 'transfer')
    expect(await auditor.flush()).toMatchObject({ undone: 0 })
    const balances = [world.vendor, auditor.home].map(({ key }) => world.bank.account(toHex(key.publicKey)).balance)
    expect(balances).toEqual([BigInt(payments), 1_000n])
    expect(transfer.mock.calls.flatMap(([part]) => part)).toHaveLength(payments)
  },
)

it('is not kept from it by transfers to a vendor without an account', async () => {
  const world = await startWorld()
  const auditor = await world.auditor({ withholding: 0 })
  world.onClose(() => auditor.close())
  const [user, vendor] = [await world.user(payments), await identify(world.net, 'vendor', 'no-account')]
  await world.restartBank(keepCopy)
  for (const [at, token] of user.tokens.entries()) await world.buy(auditor, user, [token], at < 8 ? { vendor } : {})
  await auditor.flush()
  await world.restartBank(restoreCopy)
  expect(await auditor.flush()).toMatchObject({ undone: 8 })
  expect(world.bank.account(toHex(world.vendor.key.publicKey)).balance).toBe(4n)
})

it('gets the money for its old transfers after a till has emptied its account with the newest', async () => {
  const world = await startWorld(10n)
  const auditor = await world.auditor({ withholding: 0 })
  world.onClose(() => auditor.close())
  const user = await world.user(30)
  await world.restartBank(keepCopy)
  const transfers = []
  for (const token of user.tokens) {
    const { digest } = await world.buy(auditor, user, [token])
    await auditor.outbox.flush()
    transfers.unshift(auditor.context.money.settlement(digest)!.transfer!)
    if (transfers.length % 10 === 0) await auditor.flush()
  }
  await world.restartBank(restoreCopy)
  await world.bank.transfer(transfers, world.vendor.certificate)
  const scans = vi.spyOn(auditor.context.money, 'confirmedIn')
  expect(await auditor.flush()).toMatchObject({ undone: 0 })
  expect(world.bank.account(toHex(world.vendor.key.publicKey)).balance).toBe(30n)
  // the search for redemptions may pass millions of transfers, and a stop does not wait for it
  const [bank, , which, signal] = scans.mock.calls.find(([, , { skips }]) => skips)!
  await auditor.outbox.close()
  await expect(auditor.context.money.confirmedIn(bank, { from: 0 }, which, signal)).rejects.toThrow()
})
