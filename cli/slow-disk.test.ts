// Nobody is told of a rare decision before it is on disk. The tests of each party do the same for its everyday ones.
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { Queues } from '../node/auditor/authorization/queues.ts'
import { AuditorStore } from '../node/auditor/store.ts'
import { BankContext } from '../node/bank/context.ts'
import { BankStore } from '../node/bank/tokens/store.ts'
import { MemberNews } from '../node/party/members/member-news.ts'
import { returnWith, wipe } from '../node/testing/parties/homes.ts'
import { PartyWorld } from '../node/testing/parties/party-world.ts'
import { Stall } from '../node/testing/stall.ts'
import { until } from '../node/testing/waiting.ts'
import { handledLoss } from '../node/till/recovery/lost-transfers.ts'
import { backupText } from '../node/wallet/recovery/backup.ts'
import type { WalletCore } from '../node/wallet/wallet.ts'

let world: PartyWorld
let wallet: WalletCore
beforeEach(async () => {
  world = await PartyWorld.start({ timing: { driftMs: 1, idleMs: 100, paymentMs: 1 } })
  wallet = await world.wallet('alice', 10)
})
afterEach(() => world.close().finally(() => vi.restoreAllMocks()))

const dead = { code: 'certificate_dead' }
const expireBank = () => world.net.ledger.passTo(world.bank.home.certificate.facts.notAfter + 1)

it('a bank refunds an order that the ledger has refused', async () => {
  expireBank()
  const stall = Stall.after(BankContext.prototype, vi.spyOn(BankStore.prototype, 'dropTokenUse'))
  const issuing = world.bank.issueFinal({ holder: wallet.home.key.publicKey, count: 1 })
  await expect(stall.holdsUp(issuing)).rejects.toMatchObject({ ...dead, fields: { refunded: true } })
})

it('a bank does not take a call to publish a refused number for one to publish its next use', async () => {
  const order = { holder: wallet.home.key.publicKey, count: 1 }
  expireBank()
  const stall = Stall.after(BankContext.prototype, vi.spyOn(BankStore.prototype, 'dropTokenUse'))
  const refused = expect(world.bank.issueFinal(order)).rejects.toMatchObject(dead)
  await stall.reached()
  expect(await stall.holdsUp(world.bank.publish())).toEqual([])
  await refused
  await world.bank.issue(order)
  expect(await world.bank.status()).toMatchObject({ unpublished: 1, undecided: 0 })
})

it('a bank submits nothing that a refusal has voided in the same batch as the call to publish it', async () => {
  const orders = ['a', 'b', 'c'].map(id => ({ holder: wallet.home.key.publicKey, count: 1, order: id.repeat(32) }))
  for (const order of orders) await world.bank.issue(order)
  expireBank()
  const [marked, voided] = [
    vi.spyOn(BankStore.prototype, 'putPublishUpTo'),
    vi.spyOn(BankStore.prototype, 'dropTokenUse'),
  ]
  const stall = new Stall(BankContext.prototype)
  const refused = orders.slice(0, 2).map(order => expect(world.bank.issueFinal(order)).rejects.toMatchObject(dead))
  await until(() => marked.mock.calls.length === 2)
  const published = world.bank.publish()
  await until(() => marked.mock.calls.length === 3)
  await stall.step()
  await until(() => voided.mock.calls.length > 0)
  // the second mark goes alone, and the third with the refusal
  stall.end()
  await Promise.all([expect(published).resolves.toEqual([]), ...refused])
})

it('a bank forgets a return that the ledger has refused', async () => {
  const { network, key } = wallet.home
  const { tokens } = await world.bank.issueFinal({ holder: key.publicKey, count: 1 })
  expireBank()
  const stall = Stall.after(BankContext.prototype, vi.spyOn(BankStore.prototype, 'dropReturnOf'))
  await expect(stall.holdsUp(world.bank.returnTokens(returnWith(network, key, tokens)))).rejects.toMatchObject(dead)
})

it('a wallet frees the tokens that it has checked', async () => {
  const { context } = await world.auditor(20)
  await wallet.withdraw(1)
  await wallet.state.treatAsRestored(1)
  vi.spyOn(context.salesWindow, 'end').mockReturnValue(0)
  await new Stall(wallet.state.store).holdsUp(wallet.checkRestored())
  expect(wallet.balance()).toMatchObject({ tokens: 1, unchecked: 0 })
})

it('a wallet’s backup has the tokens that are still being written', async () => {
  const stall = new Stall(wallet.state.store, () => wallet.state.tokens.size)
  const withdrawn = wallet.withdraw(1)
  await stall.reached()
  const during = JSON.parse(await stall.holdsUp(backupText(wallet)))
  await withdrawn
  expect(during.publications).toMatchObject([{ tokens: [{ index: 0 }] }])
})

it('an auditor reads its queues only after its recovery', async () => {
  await world.auditor(20)
  const loading = Promise.withResolvers()
  vi.spyOn(Queues.prototype, 'load').mockImplementationOnce(async () => loading.resolve())
  const stall = Stall.after(AuditorStore.prototype, vi.spyOn(AuditorStore.prototype, 'putUncheckedSince'))
  await Promise.all([world.restartAuditor(wipe, true), stall.holdsUp(loading.promise)])
})

it('a till does not count a bank’s revocation as handled by a pass that began before it', async () => {
  const opened = vi.spyOn(MemberNews, 'open')
  vi.spyOn(MemberNews.prototype, 'follow').mockReturnValue()
  const { till } = await world.till('kiosk')
  const pass = opened.mock.lastCall![0].losses!.heard('bank', world.bank.startedAt)
  vi.spyOn(till.home.members, 'revokedCount').mockReturnValue(1)
  await pass
  expect(handledLoss(till.home, till.store, 'bank')).toBe(0)
})
