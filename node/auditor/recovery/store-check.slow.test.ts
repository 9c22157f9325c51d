// An auditor whose store lacks payments and no blocks, so that only a bank or a till can tell.
import { afterEach, beforeEach, describe, expect, it, type MockInstance, onTestFinished, vi } from 'vitest'
import { toHex } from '../../../proto/bytes.ts'
import { statementToText } from '../../../proto/payment/authorization.ts'
import { type Authorization, signStatement } from '../../../proto/statements.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import { AccountStore } from '../../bank/accounts/account-store.ts'
import type { Bank } from '../../bank/bank.ts'
import { MemberNews } from '../../party/members/member-news.ts'
import { endMember, openAccount } from '../../testing/parties/bank.ts'
import { keepCopy, payWith, restoreCopy, wipe, writeHome } from '../../testing/parties/homes.ts'
import { PartyWorld, type ServedTill } from '../../testing/parties/party-world.ts'
import { Stall } from '../../testing/stall.ts'
import { eventually, until } from '../../testing/waiting.ts'
import { VendorStore } from '../../till/store.ts'
import type { PaymentEntry } from '../../wallet/entries.ts'
import type { WalletCore } from '../../wallet/wallet.ts'
import { Auditor } from '../auditor.ts'
import { tokenStates } from '../authorization/token-state.ts'
import * as paidTransfers from './paid-transfers.ts'

let world: PartyWorld
let second: Bank
let kiosk: ServedTill
let wallet: WalletCore
let auditor: Auditor
let bankUrl: string
/** Tills show nothing until this is restored, so that the bank is the only witness. */
let shown: MockInstance<VendorStore['newestOf']>

beforeEach(async () => {
  shown = vi.spyOn(VendorStore.prototype, 'newestOf').mockReturnValue(undefined)
  world = await PartyWorld.start({ timing: { driftMs: 1, idleMs: 100 } })
  second = await world.addBank('bank-2')
  await world.auditor(20)
  kiosk = await world.till('kiosk')
  await openAccount(world.bank, world.net, 'vendor', 'kiosk')
  wallet = await world.wallet('alice', 10)
  await wallet.withdraw(10)
  bankUrl = world.urlOf('bank')
  auditor = await world.restartAuditor(keepCopy)
})
afterEach(() => world.close().finally(() => shown.mockRestore()))

const behind = { code: 'store_behind' }
const asItIs = (): void => {}
const bankIsBack = (): void => world.address('bank', bankUrl)

async function restartWithoutBank(meanwhile: (store: string) => void): Promise<void> {
  world.address('bank', 'http://127.0.0.1:9')
  auditor = await world.restartAuditor(meanwhile)
}

/** Resolves once the vendor is paid, unless that cannot be done now. */
async function buy(price: bigint, vendor = 'kiosk'): Promise<PaymentEntry> {
  const { entry } = await wallet.pay({ vendor, item: 'newspaper', price })
  expect(entry.state).toBe('delivered')
  await auditor.outbox.settled()
  return entry
}

async function stateOfFirstToken(): Promise<unknown> {
  const serial = `bank-${(await world.bank.publications()).find(({ tokens }) => tokens > 0)!.publication}-0`
  return (await tokenStates(auditor, toHex(wallet.home.key.publicKey), [serial]))[serial]
}

/** Returns what happens when every payment has had its time. */
async function later<T>(work: () => Promise<T>): Promise<T> {
  const clock = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + auditor.home.genesis.timing.paymentMs + 1_000)
  return work().finally(() => clock.mockRestore())
}

const isChecked = (): Promise<void> =>
  eventually(() => expect(auditor.status()).toMatchObject({ isStoreChecked: true }), 15_000)

it('is refused, and again while the bank is away', async () => {
  await buy(3n)
  await expect(world.restartAuditor(restoreCopy)).rejects.toMatchObject(behind)
  world.address('bank', 'http://127.0.0.1:9')
  await expect(Auditor.open({ extensions: [], home: auditor.home })).rejects.toMatchObject(behind)
})

it('checks no more transfers than a bank has reason to show', async () => {
  await buy(3n)
  const [paid] = await world.bank.transfersOf(auditor.home.certificate, {})
  vi.spyOn(world.bank, 'transfersOf').mockResolvedValue(Array(1_000).fill(paid))
  auditor = await world.restartAuditor(asItIs)
  expect(auditor.status()).toMatchObject({ isStoreChecked: false })
})

/** Turns the store into a copy from the time when an approved payment was still held. */
async function holdAgain({ digest }: PaymentEntry): Promise<void> {
  const { store } = auditor.context
  const { statement } = store.payments.authorization(digest)!
  await store.write([
    store.payments.putAuthorization(signStatement({ ...statement, answer: 'pending' }, auditor.home.key)),
  ])
}

it('is refused if it holds a payment as pending that the bank has paid', async () => {
  await holdAgain(await buy(3n))
  await expect(world.restartAuditor(asItIs)).rejects.toMatchObject(behind)
})

it('is refused although the bank has paid an older transfer last', async () => {
  await world.till('cafe')
  await buy(3n, 'cafe')
  const [waiting] = auditor.outbox.openTransfers()
  auditor = await world.restartAuditor(keepCopy)
  await buy(3n)
  await openAccount(world.bank, world.net, 'vendor', 'cafe')
  await world.bank.transfer([waiting!.transfer!], auditor.home.certificate)
  await expect(world.restartAuditor(restoreCopy)).rejects.toMatchObject(behind)
})

it('frees no tokens while its bank is away, stops when that is back, and signs no block then', async () => {
  const { payment, digest } = await buy(3n)
  await restartWithoutBank(restoreCopy)
  expect(await later(stateOfFirstToken)).toBe('unsure')
  // as from a till that has missed the lost store's answer
  const { given, presentation } = kiosk.till.sale(digest)
  const vendor = kiosk.till.home.certificate
  const again = later(() => auditor.intake.present({ ...given, presentation }, vendor))
  await expect(again).rejects.toMatchObject({ code: 'too_early' })
  await expect(auditor.intake.authorization(digest, false, vendor)).rejects.not.toHaveProperty('fields.time')
  const inquiry = later(() => auditor.intake.inquire(payment, wallet.home.certificate))
  await expect(inquiry).rejects.toMatchObject({ code: 'too_early' })
  await buy(2n)
  bankIsBack()
  await expect(auditor.failed).rejects.toMatchObject(behind)
  await auditor.flushSoon()
  expect(auditor.status()).toMatchObject({ queued: 1 })
  expect((await world.restartAuditor(asItIs, true)).status()).toMatchObject({ isStoreChecked: true })
})

it('stops although the bank has paid many newer transfers, and there was another start', async () => {
  await buy(3n)
  await restartWithoutBank(restoreCopy)
  await restartWithoutBank(asItIs)
  const { transfersOf } = world.bank
  // only the question about the time before the first start gets past the newer ones
  const since = auditor.context.store.uncheckedSince()
  vi.spyOn(world.bank, 'transfersOf').mockImplementation(async (by, which) =>
    which.newestBefore === since ? transfersOf.call(world.bank, by, which) : [],
  )
  bankIsBack()
  await expect(auditor.failed).rejects.toMatchObject(behind)
})

it.for([restoreCopy, wipe])('stops for what a former bank has paid: %o', async lose => {
  await buy(3n)
  // or it might bring the sale back first
  await kiosk.stop()
  await openAccount(second, world.net, 'auditor', 'auditor', 100, keyOf('auditor'))
  auditor = await world.restartAuditor(store => {
    lose(store)
    writeHome(world.net, 'auditor', { bank: 'bank-2', services: '../services.json' })
  })
  await expect(auditor.failed).rejects.toMatchObject(behind)
})

it('does not have a bank read an account with few transfers from end to end', async () => {
  const { digest } = await buy(3n)
  const reads = vi.spyOn(AccountStore.prototype, 'entry')
  onTestFinished(() => reads.mockRestore())
  const newest = await world.bank.transfersOf(auditor.home.certificate, { newestBefore: Date.now() + 1 })
  expect([newest.map(({ statement }) => statement.payload), reads.mock.calls]).toEqual([[digest], []])
})

it('keeps no start of its bank that it could not ask about', async () => {
  await auditor.outbox.askBanks()
  vi.spyOn(world.bank, 'transfer').mockResolvedValueOnce({ results: [], balance: 0n, startedAt: 10 ** 15 })
  await auditor.outbox.askBanks()
  expect(auditor.context.money.bankStart('bank')).toBe(world.bank.startedAt)
})

it('goes on with its newest store when the bank is back', async () => {
  await buy(3n)
  await restartWithoutBank(asItIs)
  expect(auditor.status()).toMatchObject({ isStoreChecked: false })
  bankIsBack()
  await isChecked()
})

it('does not wait for a bank that has ended', async () => {
  await restartWithoutBank(asItIs)
  endMember(world.net, 'bank')
  await isChecked()
})

it('denies no payment of its lost store if its bank has ended, and cannot tell', async () => {
  const { payment } = await buy(3n)
  await kiosk.stop()
  await restartWithoutBank(restoreCopy)
  endMember(world.net, 'bank')
  await isChecked()
  const { statement } = await later(() => auditor.intake.inquire(payment, wallet.home.certificate))
  expect(statement).toMatchObject({ reason: 'store_lost' })
})

it('starts although a thief has had a payment paid that it had rejected', async () => {
  const { digest: payload } = await buy(3n)
  const { payments } = auditor.context.store
  const approval = payments.authorization(payload)!
  const rejection = signStatement({ ...approval.statement, answer: 'not_queued' }, auditor.home.key)
  await auditor.context.store.write([payments.putAuthorization(rejection)])
  await expect(world.restartAuditor(asItIs)).resolves.toBeDefined()
})

it('takes an empty store for a new one once the bank is back, so that tills bring their sales', async () => {
  await restartWithoutBank(wipe)
  const { context } = auditor
  const stall = Stall.after(context.store, vi.spyOn(context.store, 'putRecovery'))
  bankIsBack()
  await stall.holdsUp(until(() => context.guards.uncheckedUpTo === 0))
  await isChecked()
  expect(auditor.context.store.recoveredAt()).toBeGreaterThan(0)
})

it('is not refused after its recovery, whatever a vendor brings to the bank only', async () => {
  await restartWithoutBank(asItIs)
  await buy(3n)
  const [sale] = await kiosk.till.sales()
  await kiosk.stop()
  await world.restartAuditor(store => {
    wipe(store)
    bankIsBack()
  }, true)
  await world.bank.transfer([sale!.transfer!], kiosk.till.home.certificate)
  await expect(world.restartAuditor(asItIs)).resolves.toBeDefined()
})

it('puts no lost payment into a block once it has called its tokens unused', async () => {
  const { digest } = await buy(3n)
  await kiosk.stop()
  auditor = await world.restartAuditor(wipe, true)
  expect([await stateOfFirstToken(), await later(stateOfFirstToken)]).toEqual(['unsure', 'unknown'])
  auditor = await world.restartAuditor(asItIs, true)
  await world.till('kiosk')
  await eventually(() => expect(auditor.context.store.payments.presented(digest)).toBeDefined(), 15_000)
  expect(auditor.status()).toMatchObject({ queued: 0 })
})

describe('while it is writing down that its store is old', () => {
  /** Shows the auditor an approval that its store lacks. */
  function hearOf({ authorization }: PaymentEntry): Promise<void> {
    const statement = { ...authorization!.statement, payload: 'ab'.repeat(32) }
    const heard = auditor.storeCheck.checkNewest('kiosk', statementToText(signStatement(statement, auditor.home.key)))
    return expect(heard).rejects.toMatchObject({ code: 'stopped' })
  }

  it('frees no tokens', async () => {
    const entry = await buy(3n)
    const { key, network, certificate } = wallet.home
    const unknown = payWith(network, key, entry.payment.tokens, { deadline: Date.now() - 1 })
    const stall = new Stall(auditor.context.store)
    const heard = hearOf(entry)
    const asked = auditor.intake.inquire(unknown, certificate).catch(({ code }) => code)
    await stall.holdsUp(heard)
    expect(await asked).toBe('too_early')
  })

  it('does not let a bank that knows of nothing undo that', async () => {
    await restartWithoutBank(asItIs)
    const entry = await buy(3n)
    await restartWithoutBank(wipe)
    const stall = new Stall(auditor.context.store)
    const heard = hearOf(entry)
    const asked = vi.spyOn(paidTransfers, 'newestTransfers')
    onTestFinished(() => asked.mockRestore())
    bankIsBack()
    const { calls, settledResults } = asked.mock
    await until(
      () => calls.filter(([, , bank], at) => bank === 'bank' && settledResults[at]?.type === 'fulfilled').length > 1,
    )
    await stall.holdsUp(heard)
    await expect(world.restartAuditor(asItIs)).rejects.toMatchObject(behind)
  })
})

describe('with a till as the only witness', () => {
  beforeEach(() => shown.mockRestore())

  it('stops although nothing is sold, and has the sale back after its recovery', async () => {
    const { digest } = await buy(3n)
    await restartWithoutBank(restoreCopy)
    await expect(auditor.failed).rejects.toMatchObject({ ...behind, message: expect.stringContaining('kiosk') })
    await expect(world.restartAuditor(asItIs)).rejects.toMatchObject(behind)
    bankIsBack()
    auditor = await world.restartAuditor(asItIs, true)
    await eventually(() => expect(auditor.context.store.payments.presented(digest)).toBeDefined(), 15_000)
    await buy(2n)
    expect(auditor.status()).toMatchObject({ queued: 2 })
  })

  it('answers no new payment, which would hide the lost one', async () => {
    await buy(3n)
    await kiosk.stop()
    const follow = vi.spyOn(MemberNews.prototype, 'follow').mockReturnValue()
    await world.till('kiosk').finally(() => follow.mockRestore())
    await restartWithoutBank(restoreCopy)
    // it stays open until the wallet is closed
    wallet.pay({ vendor: 'kiosk', item: 'newspaper', price: 2n }).catch(() => {})
    await expect(auditor.failed).rejects.toMatchObject(behind)
    expect(auditor.status()).toMatchObject({ payments: 0 })
  })

  it('stops for an approval that it holds as pending, which no answer with an earlier date displaces', async () => {
    const entry = await buy(3n)
    const { store } = kiosk.till
    const sale = kiosk.till.sale(entry.digest)
    const earlier = { ...sale.authorization!.statement, payload: 'ab'.repeat(32), time: 1 }
    await store.putStatus({ ...sale, authorization: signStatement(earlier, auditor.home.key) })
    await holdAgain(entry)
    await expect(auditor.storeCheck.checkNewest('kiosk', store.newestOf('auditor')!)).rejects.toMatchObject({
      code: 'stopped',
    })
  })

  it('stops although the till once got an authorization from the far future', async () => {
    const sale = kiosk.till.sale((await buy(3n)).digest)
    const ahead = { ...sale.authorization!.statement, time: Number.MAX_SAFE_INTEGER }
    await kiosk.till.store.putStatus({ ...sale, authorization: signStatement(ahead, auditor.home.key) })
    await buy(2n)
    await restartWithoutBank(restoreCopy)
    await expect(auditor.failed).rejects.toMatchObject(behind)
  })

  it('has a sale back that its lost store had dated ahead', async () => {
    const { digest } = await buy(3n)
    const sale = kiosk.till.sale(digest)
    const ahead = { ...sale.authorization!.statement, time: Date.now() + 600_000 }
    await kiosk.till.store.putStatus({ ...sale, authorization: signStatement(ahead, auditor.home.key) })
    auditor = await world.restartAuditor(wipe, true)
    await eventually(() => expect(auditor.context.store.payments.presented(digest)).toBeDefined(), 15_000)
  })

  it('is not stopped again after its recovery by what its lost store had dated ahead', async () => {
    const { digest } = await buy(3n)
    const { statement } = auditor.context.store.payments.authorization(digest)!
    auditor = await world.restartAuditor(wipe, true)
    const ahead = { ...statement, payload: 'ab'.repeat(32), time: Date.now() + 500 }
    await later(() => auditor.storeCheck.checkNewest('kiosk', statementToText(signStatement(ahead, auditor.home.key))))
  })

  it('goes on after a forged authorization, and after one that no recovery would cover', async () => {
    const { digest } = await buy(3n)
    const { statement } = auditor.context.store.payments.authorization(digest)!
    const show = (changes: Partial<Authorization>, key = auditor.home.key): Promise<void> => {
      const shown = signStatement({ ...statement, payload: 'ab'.repeat(32), ...changes }, key)
      return auditor.storeCheck.checkNewest('kiosk', statementToText(shown))
    }
    await show({}, kiosk.till.home.key)
    await show({ time: auditor.context.store.recoveredAt() })
    await show({ time: Date.now() + 600_000 })
    await expect(show({})).rejects.toMatchObject({ code: 'stopped' })
  })
})
