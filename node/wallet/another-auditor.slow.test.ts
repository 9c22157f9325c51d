// A wallet whose user moves to another auditor, with the real bank, auditors and tills.
import * as fs from 'node:fs/promises'
import * as path from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { afterEach, expect, it, vi } from 'vitest'
import { backUp, restoreWallet } from '../../cli/wallet/operations.ts'
import { bytesOfHex, toHex } from '../../proto/bytes.ts'
import { MupibError } from '../../proto/errors.ts'
import { signStatement } from '../../proto/statements.ts'
import type { Auditor } from '../auditor/auditor.ts'
import { transactionsOf } from '../auditor/store.ts'
import * as timers from '../platform/runtime/timers.ts'
import { openLevelDatabase } from '../platform/storage/level-database.ts'
import { rekey } from '../testing/parties/auditor.ts'
import { endMember, openAccount } from '../testing/parties/bank.ts'
import { keepCopy, payWith, restoreCopy, weighNextRefusal } from '../testing/parties/homes.ts'
import { PartyWorld } from '../testing/parties/party-world.ts'
import { Stall } from '../testing/stall.ts'
import { atOneMoment, eventually } from '../testing/waiting.ts'
import { Auditors } from '../till/auditors.ts'
import type { Sale } from '../till/store.ts'
import type { TillCore } from '../till/till.ts'
import { WalletStore } from './store.ts'
import type { WalletCore } from './wallet.ts'

let world: PartyWorld
afterEach(async () => {
  vi.restoreAllMocks()
  await world.close()
})

const nowhere = 'http://127.0.0.1:9'
const newspaper = (price: bigint) => ({ vendor: 'kiosk', item: 'newspaper', price })
const atSecond = () => world.wallet('alice', 0, { auditor: 'auditor-2' })

/** Alice has three tokens, and names the first auditor. */
async function setUp(timing = {}, money = 3) {
  world = await PartyWorld.start({ moreAuditors: ['auditor-2'], timing })
  const [first, second] = [await world.auditor(20), await world.auditor(20, 10_000, 'auditor-2')]
  await openAccount(world.bank, world.net, 'vendor', 'kiosk')
  const kiosk = await world.till('kiosk', { auditors: ['auditor', 'auditor-2'] })
  const wallet = await world.wallet('alice', money)
  await wallet.withdraw(3)
  return { first, second, kiosk, wallet }
}

async function endFirstAuditor(): Promise<void> {
  endMember(world.net, 'auditor')
  await eventually(() => expect(world.bank.home.members.hasEnded('auditor', 'auditor')).toBe(true))
}

/** Has an auditor send its queues, and returns the ledger's verdicts on the user's tokens in its first block. */
async function verdictsAt(auditor: Auditor, { home }: WalletCore): Promise<string[]> {
  await auditor.flush()
  const block = auditor.blockAnswer(toHex(home.key.publicKey), 1)
  return block ? transactionsOf(block).flatMap(({ tokens }) => tokens.map(({ verdict }) => verdict)) : []
}

async function payAndClose(wallet: WalletCore, till: TillCore): Promise<Sale> {
  const { entry } = await wallet.pay(newspaper(1n))
  await wallet.close()
  return till.sale(entry.digest)
}

/** Has a vendor present a sale to an auditor that its payment does not name. */
function misdirect({ given, presentation }: Sale, { home }: TillCore, auditor: Auditor) {
  const misled = signStatement({ ...presentation.statement, auditor: auditor.home.name }, home.key)
  return auditor.intake.present({ ...given, presentation: misled }, home.certificate)
}

it('has its payment presented there again while the till still waits for the first', async () => {
  const { kiosk, wallet } = await setUp()
  const { network, key, certificate } = wallet.home
  const tokens = wallet.state.tokensIn('free')
  const take = (auditor: string, at: number) => {
    const payment = payWith(network, key, [tokens[at]!], { vendor: 'kiosk', auditor })
    return kiosk.till.take({ certificate: certificate.der, payment })
  }
  const away = new MupibError('unreachable', 'away')
  const silence = Promise.withResolvers()
  const present = vi
    .spyOn(Auditors.prototype, 'present')
    .mockRejectedValueOnce(away)
    .mockImplementationOnce(() => silence.promise.then(() => Promise.reject(away)))
    .mockRejectedValueOnce(away)
  await take('auditor', 0)
  await eventually(() => expect(present).toHaveBeenCalledTimes(2))
  await take('auditor-2', 1)
  await eventually(() => expect(present).toHaveResolved()).finally(silence.resolve)
})

it('pays there although a vendor has shown it a payment for the first', async () => {
  const { second, kiosk, wallet } = await setUp()
  const sale = await payAndClose(wallet, kiosk.till)
  const { statement } = await misdirect(sale, kiosk.till, second)
  expect(statement.reason).toBe('wrong_auditor')
  const { holder, time, signature } = sale.given.payment
  const { payments } = second.context.store
  expect(await payments.marksOf(holder).next()).toMatchObject({ done: true })
  // as an earlier version left it
  await second.context.write([
    { operations: [payments.putMark(holder, { digest: statement.payload, time, signature })] },
  ])
  expect((await (await atSecond()).pay(newspaper(1n))).entry.state).toBe('delivered')
})

it('as an old copy, gives no tokens of an open payment back that were spent there since', async () => {
  const { second, kiosk, wallet } = await setUp()
  vi.spyOn(kiosk.till, 'take').mockRejectedValueOnce(new Error('out of order'))
  expect((await atOneMoment(() => wallet.pay({ ...newspaper(3n), deadlineMs: 300 }))).entry.state).toBe('open')
  await wallet.close()
  keepCopy(wallet.home.store)
  await pause(300)
  const original = await atSecond()
  expect((await original.recover(true)).outcomes).toMatchObject([{ entry: { state: 'declined' } }])
  await endFirstAuditor()
  expect((await original.pay(newspaper(3n))).entry.state).toBe('delivered')
  await original.close()
  restoreCopy(wallet.home.store)
  const [copy, url] = [await atSecond(), world.urlOf('auditor-2')]
  world.address('auditor-2', nowhere)
  expect((await copy.recover(false)).outcomes).toMatchObject([{ entry: { state: 'open' } }])
  world.address('auditor-2', url)
  await copy.recover(false)
  expect(copy.balance()).toMatchObject({ unchecked: 3, open: 0 })
  expect([world.moneyOf(wallet), await verdictsAt(second, wallet)]).toEqual([0n, ['11', '11', '11']])
})

it.each([
  ['waits at the first', false, { tokens: 2, unchecked: 1 }],
  ['the first may have used before its end', true, { tokens: 0, unchecked: 0 }],
])('after a restore, frees no token that %s', async (_, hasEnded, left) => {
  const { wallet } = await setUp({ paymentMs: 1_500, driftMs: 1 })
  const file = path.join(world.net.dir, 'alice.json')
  await backUp(wallet, file, undefined)
  expect((await wallet.pay(newspaper(1n))).entry.state).toBe('delivered')
  const restore = async (lost: WalletCore, from: string): Promise<WalletCore> => {
    await lost.close()
    await fs.rm(lost.home.dir, { recursive: true })
    await restoreWallet(from, lost.home.dir, world.net.dir, undefined)
    return atSecond()
  }
  // a backup that names the second auditor still knows of the first
  const between = await restore(wallet, file)
  await backUp(between, `${file}.later`, undefined)
  const restored = await restore(between, `${file}.later`)
  if (hasEnded) await endFirstAuditor()
  await eventually(async () => expect((await restored.recover()).problem).toBeUndefined(), 10_000)
  expect(restored.balance()).toMatchObject(left)
})

it('restored from a backup from before the move, frees no token that waits at the second', async () => {
  const { kiosk, wallet } = await setUp({ paymentMs: 1_500, driftMs: 1 })
  const file = path.join(world.net.dir, 'alice.json')
  await backUp(wallet, file, undefined)
  await wallet.close()
  await payAndClose(await atSecond(), kiosk.till)
  await fs.rm(wallet.home.dir, { recursive: true })
  await restoreWallet(file, wallet.home.dir, world.net.dir, undefined)
  const [restored, url] = [await world.wallet('alice', 0, { auditor: 'auditor' }), world.urlOf('auditor-2')]
  world.address('auditor-2', nowhere)
  await eventually(
    async () => expect((await restored.recover()).problem?.message).toMatch(/^auditor-2 does not/),
    10_000,
  )
  expect(restored.balance()).toMatchObject({ tokens: 0, unchecked: 3 })
  world.address('auditor-2', url)
  await eventually(async () => expect((await restored.recover()).problem).toBeUndefined(), 10_000)
  expect(restored.balance()).toMatchObject({ tokens: 2, unchecked: 1 })
})

it('as an old copy from before the move, does not spend again what waits at the first', async () => {
  const { kiosk, wallet } = await setUp({ paymentMs: 1_500, driftMs: 1 })
  await wallet.close()
  keepCopy(wallet.home.store)
  await payAndClose(await world.wallet('alice'), kiosk.till)
  restoreCopy(wallet.home.store)
  const copy = await atSecond()
  await expect(copy.pay(newspaper(1n))).rejects.toMatchObject({ code: 'store_behind' })
  await eventually(() => copy.checkRestored(), 10_000)
  expect(copy.balance()).toMatchObject({ tokens: 2, unchecked: 1 })
})

it('nor if the first has a new key, and storing that takes longer than the wallet waits for it', async () => {
  const { first, kiosk, wallet } = await setUp()
  await wallet.close()
  keepCopy(wallet.home.store)
  await payAndClose(await world.wallet('alice'), kiosk.till)
  restoreCopy(wallet.home.store)
  await world.restartAuditor(() => rekey(world, first.home, false))
  const database = await openLevelDatabase(wallet.home.store, { genesisHash: bytesOfHex(wallet.home.network) })
  const copy = await world.wallet('alice', 0, { auditor: 'auditor-2' }, database)
  const stall = new Stall(database)
  // its patience ends when the write begins, and never after that
  vi.spyOn(timers, 'atMost')
    .mockImplementation((_, asked) => asked)
    .mockImplementationOnce((_, asked) => Promise.race([asked, stall.reached()]))
  const paying = copy.pay(newspaper(1n))
  await expect(stall.holdsUp(paying)).rejects.toMatchObject({ code: 'store_behind' })
})

it('pays there while the first is away, and then has no more questions for that', async () => {
  const { kiosk, wallet } = await setUp()
  await wallet.close()
  world.address('auditor', nowhere)
  expect((await payAndClose(await atSecond(), kiosk.till)).state).toBe('delivered')
  expect((await atSecond()).state.formerAuditor).toBeUndefined()
})

it('forgets the first auditor once all its tokens are checked, whatever is open since', async () => {
  const { kiosk, wallet } = await setUp({ paymentMs: 1_500, driftMs: 1 })
  await wallet.state.treatAsRestored(1)
  await wallet.close()
  const moved = await atSecond()
  expect(moved.state.auditorsToAsk).toEqual(['auditor-2', 'auditor'])
  // new auditors are unsure at first
  await eventually(() => moved.checkRestored(), 10_000)
  vi.spyOn(kiosk.till, 'take').mockRejectedValueOnce(new Error('out of order'))
  expect((await moved.pay({ ...newspaper(1n), deadlineMs: 300 })).entry.state).toBe('open')
  expect(moved.state.auditorsToAsk).toEqual(['auditor-2'])
})

it('after a restore, frees no tokens of a payment whose auditor has ended, but gives them back', async () => {
  const { first, kiosk, wallet } = await setUp({ paymentMs: 1_500 })
  const [file, bank] = [path.join(world.net.dir, 'alice.json'), world.urlOf('bank')]
  const take = kiosk.till.take.bind(kiosk.till)
  vi.spyOn(kiosk.till, 'take').mockImplementationOnce(async (...given) => {
    await backUp(wallet, file, undefined)
    return take(...given)
  })
  expect((await wallet.pay(newspaper(3n))).entry.state).toBe('delivered')
  await Promise.all([wallet.close(), kiosk.stop()])
  // the auditor gets them onto the ledger, and ends before the bank hears of it
  world.address('bank', nowhere)
  expect(await verdictsAt(first, wallet)).toEqual(['11', '11', '11'])
  await first.close()
  await endFirstAuditor()
  world.address('bank', bank)
  const { dir } = wallet.home
  const restore = async (from: string): Promise<WalletCore> => {
    await fs.rm(dir, { recursive: true })
    await restoreWallet(from, dir, world.net.dir, undefined)
    return atSecond()
  }
  // a second backup, after the payment was closed and before its tokens were checked, forgets nothing
  const between = await restore(file)
  expect((await between.recover()).problem).toMatchObject({ code: 'too_early' })
  expect(between.balance()).toMatchObject({ unchecked: 3, open: 0 })
  await backUp(between, `${file}.later`, undefined)
  await between.close()
  const restored = await restore(`${file}.later`)
  await eventually(async () => expect((await restored.recover()).problem).toBeUndefined(), 10_000)
  expect(restored.balance()).toMatchObject({ tokens: 0, unchecked: 0, open: 0, totals: { lost: 3 } })
  expect(await restored.history(1)).toMatchObject([{ kind: 'return', refunded: 0 }])
})

it("an earlier version's mark for another auditor hides no payment from an old copy", async () => {
  const { first, kiosk, wallet } = await setUp()
  await wallet.close()
  keepCopy(wallet.home.store)
  const original = await world.wallet('alice')
  await original.pay(newspaper(1n))
  await original.close()
  const moved = await atSecond()
  const sale = await payAndClose(moved, kiosk.till)
  const { statement } = await misdirect(sale, kiosk.till, first)
  const { holder, time, signature } = sale.given.payment
  const mark = first.context.store.payments.putMark(holder, { digest: statement.payload, time, signature })
  await first.context.write([{ operations: [mark] }])
  restoreCopy(wallet.home.store)
  await (await world.wallet('alice')).pay(newspaper(1n)).catch(() => {})
  expect(await verdictsAt(first, wallet)).toEqual(['11'])
})

it("a vendor that shows payments for the first auditor does not use up the user's allowance at the second", async () => {
  const { second, kiosk, wallet } = await setUp()
  const sale = await payAndClose(wallet, kiosk.till)
  // stands for a history of 32,000 payments or 335,000 tokens
  weighNextRefusal()
  await misdirect(sale, kiosk.till, second)
  vi.restoreAllMocks()
  const { entry } = await (await atSecond()).pay(newspaper(1n))
  expect([entry.state, kiosk.till.sale(entry.digest).reason]).toEqual(['delivered', ''])
})

it('an old copy frees no tokens that arrive while it writes down that it is old', async () => {
  const { second, kiosk, wallet } = await setUp({}, 5)
  // the copy has an open payment and an open order
  vi.spyOn(kiosk.till, 'take').mockRejectedValueOnce(new Error('out of order'))
  expect((await atOneMoment(() => wallet.pay({ ...newspaper(3n), deadlineMs: 300 }))).entry.state).toBe('open')
  const issue = world.bank.issueFinal.bind(world.bank)
  const issuing = vi.spyOn(world.bank, 'issueFinal').mockRejectedValueOnce(new Error('out of order'))
  await expect(wallet.withdraw(2)).rejects.toThrow()
  await wallet.close()
  keepCopy(wallet.home.store)
  await pause(300)
  const original = await atSecond()
  await original.recover(true)
  await endFirstAuditor()
  expect((await original.pay(newspaper(5n))).entry.state).toBe('delivered')
  await original.close()
  restoreCopy(wallet.home.store)
  // the bank's reply arrives while the wallet is writing
  const doubting = Promise.withResolvers()
  const { putRestoration, write } = WalletStore.prototype
  vi.spyOn(WalletStore.prototype, 'putRestoration').mockImplementation(function (this: WalletStore, restoration) {
    doubting.resolve()
    return putRestoration.call(this, restoration)
  })
  vi.spyOn(WalletStore.prototype, 'write').mockImplementation(async function (this: WalletStore, operations) {
    await pause(300)
    return write.call(this, operations)
  })
  issuing.mockImplementation(async request => {
    await Promise.race([doubting.promise, pause(2_000)])
    return issue(request)
  })
  const copy = await atSecond()
  await copy.recover(true)
  await copy.pay(newspaper(2n)).catch(() => {})
  expect(await verdictsAt(second, wallet)).toEqual(['11', '11', '11', '11', '11'])
})
