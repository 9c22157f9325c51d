// Nobody is told of a rare decision before it is on disk. The tests of each party do the same for its everyday ones.
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { Stall } from '../node/testing/stall.ts'
import { Context as BankContext } from './bank/context.ts'
import { BankStore } from './bank/store.ts'
import { returnWith } from './testing/homes.ts'
import { PartyWorld } from './testing/party-world.ts'
import type { Wallet } from './wallet/wallet.ts'

let world: PartyWorld
let wallet: Wallet
beforeEach(async () => {
  world = await PartyWorld.start({ timing: { driftMs: 1, idleMs: 100, paymentMs: 1 } })
  wallet = await world.wallet('alice', 10)
})
afterEach(() => world.close())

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

it('a bank forgets a return that the ledger has refused', async () => {
  const { network, key } = wallet.home
  const { tokens } = await world.bank.issueFinal({ holder: key.publicKey, count: 1 })
  expireBank()
  const stall = Stall.after(BankContext.prototype, vi.spyOn(BankStore.prototype, 'dropReturnOf'))
  await expect(stall.holdsUp(world.bank.takeBack(returnWith(network, key, tokens)))).rejects.toMatchObject(dead)
})

it('a wallet frees the tokens that it has checked', async () => {
  const { context } = await world.auditor(20)
  await wallet.withdraw(1)
  await wallet.book.doubt(1)
  vi.spyOn(context.salesWindow, 'end').mockReturnValue(0)
  await new Stall(wallet.book.store).holdsUp(wallet.checkRestored())
  expect(wallet.balance()).toMatchObject({ tokens: 1, unchecked: 0 })
})
