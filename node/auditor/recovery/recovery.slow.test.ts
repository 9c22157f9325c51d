// Lost disks: whoever has signed messages returns them, and nobody loses money. With a real bank, auditor, tills and
// wallets, and scripted validators.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest'
import { toHex } from '../../../proto/bytes.ts'
import { MupibError } from '../../../proto/errors.ts'
import { renewCertificate } from '../../../proto/issuing.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import { Bank } from '../../bank/bank.ts'
import { BankStore } from '../../bank/tokens/store.ts'
import { writeRunFile } from '../../platform/runtime/run-file.ts'
import { reconcileBooks } from '../../testing/parties/audit.ts'
import { rekey } from '../../testing/parties/auditor.ts'
import { admit, endMember, identify, openAccount, revoke } from '../../testing/parties/bank.ts'
import { keepCopy, payWith, restoreCopy, userKey, wipe } from '../../testing/parties/homes.ts'
import { loseReplies } from '../../testing/parties/lost-replies.ts'
import { PartyWorld, type ServedTill } from '../../testing/parties/party-world.ts'
import { eventually, until } from '../../testing/waiting.ts'
import { Auditors } from '../../till/auditors.ts'
import { TillCore } from '../../till/till.ts'
import type { WalletCore } from '../../wallet/wallet.ts'
import type { Auditor } from '../auditor.ts'
import { tokenStates } from '../authorization/token-state.ts'
import { SalesWindow } from './sales-window.ts'

let world: PartyWorld

beforeEach(async () => {
  // an auditor that recovers waits for the largest difference between clocks, and for two blocks
  world = await PartyWorld.start({ timing: { driftMs: 1, idleMs: 100, paymentMs: 10_000 } })
})
afterEach(() => world.close())

/** Returns what is wrong in the books of auditor, bank and vendors. */
async function faults(auditor: Auditor): Promise<unknown[]> {
  const { dir } = world.net
  for (const [folder, name] of [
    ['bank', 'bank'],
    ['vendors/kiosk', 'kiosk'],
  ] as const) {
    const about = { pid: process.pid, startedAt: '', peerId: '', multiaddrs: [], http: world.urlOf(name) }
    writeRunFile(path.join(dir, folder, 'run.json'), about)
  }
  const { checks, unchecked } = await reconcileBooks(auditor, 2, dir)
  return [...checks.filter(({ holds }) => !holds), ...unchecked]
}

async function openAccounts(): Promise<void> {
  await openAccount(world.bank, world.net, 'vendor', 'kiosk')
  await openAccount(world.bank, world.net, 'user', 'alice', 30)
  await openAccount(world.bank, world.net, 'auditor', 'auditor', 10_000, keyOf('auditor'))
}

const buy = async (wallet: WalletCore, ...prices: bigint[]): Promise<void> => {
  for (const price of prices)
    expect((await wallet.pay({ vendor: 'kiosk', item: 'newspaper', price })).entry.state).toBe('delivered')
}

/** Another one than the bank runs with. */
async function revokeKeyOfBank(): Promise<void> {
  const { certificate } = await identify(world.net, 'bank', 'bank', keyOf('stolen key'))
  admit(world.net, certificate, 1n)
  revoke(world.net, certificate.facts.fingerprint)
}

/** Makes a copy of the bank's store, and then has the kiosk paid 8 for 10 tokens. */
async function paidAfterCopy(): Promise<{ auditor: Auditor; kiosk: ServedTill }> {
  const auditor = await world.auditor(20)
  const kiosk = await world.till('kiosk')
  const wallet = await world.wallet('alice')
  await openAccounts()
  await wallet.withdraw(10)
  await world.restartBank(keepCopy)
  await buy(wallet, 10n)
  await auditor.outbox.settled()
  return { auditor, kiosk }
}

it('vendors keep their money though bank and auditor are both lost', async () => {
  let auditor = await world.auditor(20)
  const { till } = await world.till('kiosk')
  const earned = (): bigint => world.bank.account(toHex(till.home.key.publicKey)).balance
  const wallet = await world.wallet('alice')
  await openAccounts()
  await wallet.withdraw(20)
  await buy(wallet, 1n, 1n, 3n, 1n)
  await auditor.flush()
  await buy(wallet, 1n, 1n, 2n)
  await auditor.outbox.settled()
  expect(earned()).toBe(8n)
  expect(await faults(auditor)).toEqual([])

  await world.restartBank(wipe, true)
  await openAccounts()
  auditor = await world.restartAuditor(wipe, true)
  await eventually(async () => expect([earned(), await faults(auditor)]).toEqual([8n, []]), 15_000, 500)
})

it('a vendor hears that its approval is doubted after the auditor has lost key and store, and can be paid', async () => {
  const { home } = await world.auditor(20)
  const { till, logged } = await world.till('kiosk')
  const wallet = await world.wallet('alice')
  await openAccount(world.bank, world.net, 'user', 'alice', 30)
  await openAccount(world.bank, world.net, 'auditor', 'auditor', 10_000, keyOf('auditor'))
  await wallet.withdraw(10)
  // without an account, the kiosk stays unpaid
  await buy(wallet, 10n)
  const auditor = await world.restartAuditor(store => rekey(world, home).then(() => wipe(store)), true)
  await until(() => logged.includes('approval_doubted'), 15_000)

  await openAccount(world.bank, world.net, 'vendor', 'kiosk')
  const [doubted] = await auditor.frozen.list()
  // past the payment's deadline
  const { now } = Date
  const clock = vi.spyOn(Date, 'now').mockImplementation(() => now() + 20_000)
  onTestFinished(() => clock.mockRestore())
  await auditor.frozen.rule(doubted!.payment, 'pay')
  expect([world.bank.account(toHex(till.home.key.publicKey)).balance, await faults(auditor)]).toEqual([8n, []])
})

it('vendors keep what a bank had paid after its copy was made, though their auditor has ended', async () => {
  const auditor = await world.auditor(20)
  const { till } = await world.till('kiosk')
  const earned = (): bigint => world.bank.account(toHex(till.home.key.publicKey)).balance
  const wallet = await world.wallet('alice')
  await openAccounts()
  await wallet.withdraw(10)
  await buy(wallet, 3n)
  await auditor.outbox.settled()
  await world.restartBank(keepCopy)
  await buy(wallet, 2n, 2n)
  await auditor.outbox.settled()
  expect(earned()).toBe(5n)
  // one transfer that no bank takes does not keep the others from it
  const [, , first] = await till.sales()
  const forged = { ...first!.transfer!, signature: new Uint8Array(64) }
  await till.store.putStatus({ ...first!, transfer: forged })

  endMember(world.net, 'auditor')
  await eventually(() => expect(world.bank.home.members.named('auditor', 'auditor').hasEnded).toBe(true))
  // nor is a refusal of the vendor itself the last word
  const refusal = new MupibError('no_account', 'not opened again yet')
  const { transfer } = Bank.prototype
  const spy = vi.spyOn(Bank.prototype, 'transfer').mockImplementation(function (this: Bank, transfers, by) {
    if (by.role !== 'vendor') return transfer.call(this, transfers, by)
    spy.mockRestore()
    return Promise.reject(refusal)
  })
  await world.restartBank(store => {
    wipe(store)
    fs.renameSync(`${store}.old`, store)
  })
  await eventually(() => expect(earned()).toBe(5n), 15_000, 100)
})

it('a vendor keeps what it had earned under a key whose account only the lost bank had', async () => {
  const { auditor, kiosk } = await paidAfterCopy()
  const { key } = (await world.withNewKey(kiosk)).till.home
  await world.restartBank(wipe, true)
  await auditor.flush()
  expect(world.bank.account(toHex(key.publicKey)).balance).toBe(8n)
})

it('a user gets the tokens of an order that somebody sent again after the bank had forgotten it', async () => {
  await world.auditor(20)
  const wallet = await world.wallet('alice', 20)
  await world.restartBank(keepCopy)
  const { order } = await wallet.withdraw(10)
  // as if the bank lacked the key for its lost publication
  vi.spyOn(BankStore.prototype, 'holderless').mockResolvedValueOnce([])
  await world.restartBank(restoreCopy, true)
  await world.bank.issueFinal({ holder: wallet.home.key.publicKey, count: 10, order })
  for (let time = 0; time < 2; time++) await wallet.recover(true)
  expect(wallet.balance()).toMatchObject({ tokens: 20, unchecked: 0, open: 0 })
})

it('a till brings old transfers again if the bank goes back to a copy from just after its last loss', async () => {
  let { auditor, kiosk } = await paidAfterCopy()
  const earned = (): bigint => world.bank.account(toHex(kiosk.till.home.key.publicKey)).balance
  await Promise.all([auditor.outbox.close(), kiosk.stop()])
  const now = Date.now.bind(Date)
  const clock = vi.spyOn(Date, 'now').mockImplementation(() => now() + 2 * 3_600_000)
  onTestFinished(() => clock.mockRestore())
  await world.restartBank(restoreCopy)
  await openAccount(world.bank, world.net, 'user', 'somebody', 1)
  await world.restartBank(keepCopy)
  kiosk = await world.till('kiosk')
  const brought = () => until(() => kiosk.till.store.lossOf('bank') === world.bank.startedAt, 20_000)
  await brought()
  await world.restartBank(restoreCopy)
  await brought()
  expect(earned()).toBe(8n)
})

it('a till brings its transfers again once a key is revoked under which a thief may have confirmed them', async () => {
  const { auditor, kiosk } = await paidAfterCopy()
  await Promise.all([auditor.outbox.close(), kiosk.stop()])
  await world.restartBank(restoreCopy, true)
  const thief = vi
    .spyOn(world.bank, 'transfer')
    .mockResolvedValue({ results: [], balance: 0n, startedAt: world.bank.startedAt })
  const { till } = await world.till('kiosk')
  await until(() => till.store.lossOf('bank') === world.bank.startedAt)
  thief.mockRestore()
  await revokeKeyOfBank()
  await until(() => till.store.lastReplayTo('bank')?.revoked === 1)
  expect(world.bank.account(toHex(till.home.key.publicKey)).balance).toBe(8n)
})

it('a till waits for its auditor to have money again after a theft at the bank', async () => {
  const auditor = await world.auditor(20, 0)
  const { till } = await world.till('kiosk')
  const wallet = await world.wallet('alice', 10)
  await openAccount(world.bank, world.net, 'vendor', 'kiosk')
  await wallet.withdraw(10)
  await buy(wallet, 10n)
  await auditor.outbox.close()
  const transfer = vi.spyOn(world.bank, 'transfer')
  await revokeKeyOfBank()
  await until(() => transfer.mock.settledResults.some(({ type }) => type === 'fulfilled'))
  await openAccount(world.bank, world.net, 'auditor', 'auditor', 100, keyOf('auditor'))
  await until(() => till.store.lastReplayTo('bank')?.revoked === 1)
  expect(world.bank.account(toHex(till.home.key.publicKey)).balance).toBe(8n)
})

it('a till brings a recovered bank also a transfer that had waited for hours', async () => {
  const auditor = await world.auditor(20, 0)
  const kiosk = await world.till('kiosk')
  const wallet = await world.wallet('alice', 10)
  await openAccount(world.bank, world.net, 'vendor', 'kiosk')
  const earned = (): bigint => world.bank.account(toHex(kiosk.till.home.key.publicKey)).balance
  await wallet.withdraw(10)
  await buy(wallet, 10n)
  await Promise.all([auditor.outbox.settled(), kiosk.stop()])
  const now = Date.now.bind(Date)
  const clock = vi.spyOn(Date, 'now').mockImplementation(() => now() + 2 * 3_600_000)
  onTestFinished(() => clock.mockRestore())
  world.address('bank', 'http://127.0.0.1:9')
  await openAccount(world.bank, world.net, 'auditor', 'auditor', 100, keyOf('auditor'))
  await world.restartBank(keepCopy)
  await auditor.outbox.settled()
  expect(earned()).toBe(8n)
  await auditor.outbox.close()
  clock.mockRestore()
  await world.restartBank(restoreCopy, true)
  const { till } = await world.till('kiosk')
  await until(() => till.store.lossOf('bank') === world.bank.startedAt, 20_000)
  expect(earned()).toBe(8n)
})

it('a recovered auditor repeats the transfers of its lost store if the bank loses them, too', async () => {
  const { kiosk } = await paidAfterCopy()
  await kiosk.stop()
  const auditor = await world.restartAuditor(wipe, true)
  await world.restartBank(restoreCopy)
  await auditor.flush()
  expect(world.bank.account(toHex(kiosk.till.home.key.publicKey)).balance).toBe(8n)
})

it('a till refuses no sale that a recovered auditor had approved and paid for', async () => {
  const auditor = await world.auditor(20)
  const kiosk = await world.till('kiosk')
  const wallet = await world.wallet('alice')
  await openAccounts()
  await wallet.withdraw(5)
  const losing = loseReplies()
  const { digest } = (await wallet.pay({ vendor: 'kiosk', item: 'newspaper', price: 5n, deadlineMs: 1_000 })).entry
  await kiosk.stop()
  await auditor.outbox.settled()
  await world.restartAuditor(wipe, true)
  // past the deadline, one more presentation fails
  losing.mockReset().mockRejectedValueOnce(new MupibError('rate_limited', 'busy'))
  const { till } = await world.till('kiosk')
  await eventually(() => expect(till.sale(digest).state).not.toBe('presented'), 10_000)
  expect(till.sale(digest).state).toBe('delivered')
})

it('an auditor gets back what it had approved, and who waited for it has the tokens again', async () => {
  let auditor = await world.auditor(20)
  const { till } = await world.till('kiosk')
  const cafe = await world.till('cafe')
  await openAccounts()
  await openAccount(world.bank, world.net, 'vendor', 'cafe')
  const wallet = await world.wallet('alice')
  await wallet.withdraw(10)
  await buy(wallet, 1n, 2n, 1n)
  // two payments that reach the auditor only after it has lost its store, or never
  world.address('auditor', 'http://127.0.0.1:9')
  for (const vendor of ['kiosk', 'cafe'])
    expect((await wallet.pay({ vendor, item: 'newspaper', price: 2n })).entry.state).toBe('open')
  await cafe.stop()
  auditor = await world.restartAuditor(wipe, true)

  await eventually(() => expect(auditor.queues.states().size).toBe(1), 15_000, 100)
  await eventually(async () => expect(till.status()).toMatchObject({ presented: 0 }), 15_000, 100)
  await wallet.recover()
  expect(wallet.balance()).toMatchObject({ tokens: 4, pledged: 2 })
  await eventually(
    async () => {
      await wallet.recover()
      expect(wallet.balance()).toMatchObject({ tokens: 6, pledged: 0 })
    },
    40_000,
    1_000,
  )
  // the 4 tokens that were in no block
  const account = (): bigint => world.bank.account(toHex(auditor.home.key.publicKey)).balance
  const before = account()
  await auditor.flush()
  expect(account() - before).toBe(4n)
  expect(await faults(auditor)).toEqual([])
}, 120_000)

/** Waits until an auditor that has lost its store has so many tokens in its queues again. */
const queuedAgain = (auditor: Auditor, tokens: number): Promise<void> =>
  eventually(
    () => expect([...auditor.queues.states().values()].map(state => state.queuedTokens)).toEqual([tokens]),
    15_000,
    100,
  )

it('also from a user who dates payments before its certificate', async () => {
  await world.auditor(20)
  const { till } = await world.till('kiosk')
  const { key, certificate, roots } = await openAccount(world.bank, world.net, 'user', 'alice', 3)
  const { tokens } = await world.bank.issueFinal({ holder: key.publicKey, count: 3 })
  await pause(1_100)
  const issuer = { issuer: roots.all[0]!, issuerKey: keyOf('authority') }
  const late = await renewCertificate(certificate, { ...issuer, ...certificate.facts, notBefore: Date.now() })
  const details = { vendor: 'kiosk', deadline: Date.now() + 5_000 }
  const payment = payWith(world.net.ledger.network, key, tokens, details, late.facts.notBefore - 1)
  expect(await till.take({ certificate: late.der, payment })).toMatchObject({ answer: 'delivered' })
  await queuedAgain(await world.restartAuditor(wipe, true), 3)
})

it('also from a vendor that has another key by now, and after a reply that somebody has damaged', async () => {
  await world.auditor(20)
  const before = await world.till('kiosk')
  await openAccounts()
  const wallet = await world.wallet('alice')
  await wallet.withdraw(3)
  await buy(wallet, 3n)
  await before.stop()
  const auditor = await world.restartAuditor(wipe, true)
  const { home } = before.till
  const { key, certificate } = await identify(world.net, 'vendor', 'kiosk', userKey('next'), [
    toHex(home.key.publicKey),
  ])
  const damaged = vi
    .spyOn(Auditors.prototype, 'present')
    .mockRejectedValueOnce(new MupibError('bad_signature', 'damaged'))
  onTestFinished(() => damaged.mockRestore())
  const till = await TillCore.open({ home: { ...home, key, certificate, fingerprint: certificate.facts.fingerprint } })
  world.onClose(() => till.close())
  await queuedAgain(auditor, 3)
})

it('tills have their whole time after a recovery that took long, and after an auditor that was down since', async () => {
  await world.auditor(20)
  const { key, certificate } = await openAccount(world.bank, world.net, 'user', 'alice', 1)
  const { tokens } = await world.bank.issueFinal({ holder: key.publicKey, count: 1 })
  const longAgo = Date.now() - 3_600_000
  const payment = payWith(world.net.ledger.network, key, tokens, { deadline: longAgo }, longAgo - 1)
  const keepsTokens = async (auditor: Auditor): Promise<void> => {
    const serial = `bank-${tokens[0]!.group.publication}-0`
    expect(await tokenStates(auditor, toHex(key.publicKey), [serial])).toEqual({ [serial]: 'unsure' })
    await expect(auditor.intake.inquire(payment, certificate)).rejects.toMatchObject({ code: 'too_early' })
  }
  const recovered = await world.restartAuditor(wipe, true)
  const { store } = recovered.context
  await store.write([store.putRecovery({ at: longAgo, isComplete: true })])
  await keepsTokens(recovered)
  const restarted = await world.restartAuditor(() => {})
  await keepsTokens(restarted)

  await until(() => !restarted.context.store.awaitsSales(), 30_000)
  const { intake } = await world.restartAuditor(() => {})
  expect((await intake.inquire(payment, certificate)).statement).toMatchObject({ reason: 'store_lost' })
})

it('a till brings back its newest sales first, several at once, and after a failure only those that are left', async () => {
  await world.auditor(20)
  const { till } = await world.till('kiosk')
  await openAccounts()
  const wallet = await world.wallet('alice')
  await wallet.withdraw(3)
  await buy(wallet, 1n, 1n, 1n)
  const presented: number[] = []
  const { promise: allUnderWay, resolve } = Promise.withResolvers()
  const { present } = Auditors.prototype
  const spy = vi.spyOn(Auditors.prototype, 'present').mockImplementation(async function (this: Auditors, sale) {
    const nth = presented.push(sale.number)
    if (nth === 3) resolve()
    await allUnderWay
    if (nth === 2) throw new MupibError('timeout', 'no answer')
    return present.call(this, sale)
  })
  const noteSale = vi.spyOn(SalesWindow.prototype, 'noteSale')
  onTestFinished(() => {
    spy.mockRestore()
    noteSale.mockRestore()
  })
  const auditor = await world.restartAuditor(wipe, true)
  await until(() => till.store.lossOf('auditor') === auditor.context.store.recoveredAt(), 15_000)
  expect(presented).toEqual([3, 2, 1, 2])
  expect(noteSale).toHaveBeenCalledTimes(3)
  await queuedAgain(auditor, 3)
})

it('the books of a lost block count each of its sales once, however they come back', async () => {
  const first = await world.auditor(20)
  const { till } = await world.till('kiosk')
  const wallet = await world.wallet('alice', 6)
  await wallet.withdraw(6)
  // the vendor has no account, so only its till has the transfers
  await buy(wallet, 2n, 2n, 2n)
  await first.flush()
  const booksOf = async (auditor: Auditor) => (await auditor.blockBooks().next()).value.books
  const before = await booksOf(first)
  expect(before).toMatchObject({ paid: 4n, vendors: [{ name: 'kiosk', payments: 3 }] })
  const { present } = Auditors.prototype
  const twice = vi.spyOn(Auditors.prototype, 'present').mockImplementation(function (this: Auditors, sale) {
    return Promise.all([present.call(this, sale), present.call(this, sale)]).then(([answer]) => answer)
  })
  onTestFinished(() => twice.mockRestore())
  const auditor = await world.restartAuditor(wipe, true)
  await until(() => till.store.lossOf('auditor') === auditor.context.store.recoveredAt(), 15_000)
  expect(await booksOf(auditor)).toEqual(before)
  expect(auditor.outbox.openTransfers()).toHaveLength(3)
  expect(await auditor.context.money.staleBooks()).toEqual([])
})
