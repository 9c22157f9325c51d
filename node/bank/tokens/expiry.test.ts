import * as fs from 'node:fs'
import { expect, it, onTestFinished } from 'vitest'
import { toHex } from '../../../proto/bytes.ts'
import { createAmount } from '../../../proto/money.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import { decideBlock, identify, openAccount } from '../../testing/parties/bank.ts'
import { payWith, returnWith, userKey } from '../../testing/parties/homes.ts'
import { PartyWorld } from '../../testing/parties/party-world.ts'

const [key, account] = [userKey('ann'), toHex(userKey('ann').publicKey)]

/** Ann has put all her 10 into tokens. The setting of an earlier release, by which the bank kept expired money, has no effect. */
async function withTokens(beforeTokens = async _ => {}) {
  const world = await PartyWorld.start({ timing: { idleMs: 200 } }, { creditExpired: false })
  onTestFinished(() => world.close())
  const { net } = world
  await openAccount(world.bank, net, 'auditor', 'auditor', 0, keyOf('auditor'))
  await openAccount(world.bank, net, 'user', 'ann', 10)
  await beforeTokens(world)
  const { tokens } = await world.bank.issueFinal({ holder: key.publicKey, count: 10 })
  return {
    world,
    tokens,
    spend: (from, to) => decideBlock(net.ledger, key, [payWith(net.ledger.network, key, tokens.slice(from, to))]),
    redeem: answer => world.bank.redeem([answer], 'operator'),
    expire: () => world.bank.expireDue(tokens[0].group.expiry + world.bank.home.own.redemptionMs),
    balance: () => world.bank.accountsNamed('ann')[0].balance,
    books: () => world.bank.books(),
  }
}

it("expired tokens go back once to the holder's newest key, and a late redemption or return takes that back", async () => {
  const { world, tokens, spend, redeem, expire, balance, books } = await withTokens()
  await redeem(spend(0, 1))
  const late = spend(1, 3)
  await world.bank.openAccount((await identify(world.net, 'user', 'ann', userKey('ann 2'), [account])).certificate)
  await expire()
  await world.restartBank(() => {})
  await expire()
  expect([balance(), world.bank.account(account).balance]).toEqual([9n, 0n])
  expect([(await redeem(late)).balance, (await redeem(late)).balance, balance()]).toEqual([3n, 3n, 7n])
  await world.bank.returnTokens(returnWith(world.net.ledger.network, key, tokens.slice(3, 6)))
  expect(balance()).toBe(7n)
  expect(await books()).toMatchObject({ own: { cash: -10n, tokens: 0n, expired: 0n }, check: { holds: true } })
})

it('a credit that is spent already becomes a debt, and the auditor is paid all the same', async () => {
  const { world, spend, redeem, expire, balance, books } = await withTokens()
  const late = [spend(0, 3), spend(3, 7)]
  await expire()
  await world.bank.debit(account, createAmount(8n), 'paid out')
  expect((await world.bank.redeem(late, 'operator')).balance).toBe(7n)
  expect([balance(), (await books()).check.faults]).toEqual([0n, [expect.stringContaining('owes 5 ')]])
  await world.bank.deposit(account, createAmount(6n), 'next')
  await redeem(late[0])
  expect([balance(), await books()]).toMatchObject([1n, { own: { cash: -8n, expired: 0n }, check: { holds: true } }])
})

it('after a recovery nobody is credited until the operator confirms that the auditors have flushed', async () => {
  const copy = world => world.restartBank(store => fs.cpSync(store, `${store}.copy`, { recursive: true }))
  const { world, spend, redeem, expire, balance, books } = await withTokens(copy)
  const spent = spend(0, 4)
  await redeem(spent)
  await world.restartBank(store => {
    fs.rmSync(store, { recursive: true })
    fs.renameSync(`${store}.copy`, store)
  }, true)
  await world.restartBank(() => {})
  await expire()
  expect([balance(), await books()]).toMatchObject([0n, { expiryCreditsHeld: true, own: { expired: 10n } }])
  await redeem(spent)
  expect(await world.bank.resumeCredits()).toBe(true)
  expect([balance(), await books()]).toMatchObject([6n, { own: { expired: 0n }, check: { holds: true } }])
})

it('a publication without known holders credits nobody', async () => {
  const copy = world => world.restartBank(store => fs.cpSync(store, `${store}.copy`, { recursive: true }))
  const { world, expire, balance, books } = await withTokens(copy)
  const { store } = world.bank.home
  await world.bank.close()
  fs.rmSync(store, { recursive: true })
  fs.renameSync(`${store}.copy`, store)
  await world.replaceBankKey()
  for (const { id } of await world.bank.missing()) await world.bank.dismiss(id, 'the former key is lost')
  await world.bank.resumeCredits()
  await expire()
  expect([balance(), (await books()).own.expired]).toEqual([10n, 10n])
})
