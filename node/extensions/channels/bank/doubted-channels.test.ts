// A thief of the bank's key opens channels without escrow. Then the bank recovers under a new key.
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { run } from '../../../../cli/testing/in-process.ts'
import { toHex } from '../../../../proto/bytes.ts'
import type { SigningKey } from '../../../../proto/crypto/keys.ts'
import { createAmount } from '../../../../proto/money.ts'
import { createTestChannel, openingOf, type TestChannel } from '../../../../proto/testing/channel.ts'
import { keyOf } from '../../../../proto/testing/fixtures.ts'
import { identityOf } from '../../../party/party-home.ts'
import { ownService } from '../../../platform/http/client.ts'
import { AuditorWorld } from '../../../testing/parties/auditor.ts'
import { identify, openAccount, revoke } from '../../../testing/parties/bank.ts'
import { channelsAt } from '../../../testing/parties/bank-world.ts'
import { userKey } from '../../../testing/parties/homes.ts'
import type { FullBooksJson } from '../../bank.ts'
import { ChannelStore } from '../escrow/store.ts'

const [alice, shop] = [userKey('alice'), userKey('shop')]
const settled = { client: 'alice', vendor: 'shop', channels: 1, open: '0' }

let world: AuditorWorld
beforeEach(async () => {
  world = await AuditorWorld.start(1_000n)
  await openAccount(world.bank, world.net, 'vendor', 'shop')
})
afterEach(async () => {
  vi.restoreAllMocks()
  await world.close()
})

const openAlice = (money: number) => openAccount(world.bank, world.net, 'user', 'alice', money)
const balance = (of: SigningKey): bigint => world.bank.account(toHex(of.publicKey)).balance
const buy = (holder: SigningKey, count: number) => world.bank.issueFinal({ holder: holder.publicKey, count })

/** Returns the doubted channels as the operator gets them, and checks that the books hold. */
async function doubted(): Promise<FullBooksJson['doubtedChannels']> {
  const books = await ownService(identityOf(world.bank.home), world.urlOf('bank'))<FullBooksJson>('GET', '/books')
  expect(books.check.faults).toEqual([])
  return books.doubtedChannels
}

/** Opens a channel of 10 payments of 3. */
function thiefOpens(client: SigningKey, vendor = shop, openBy = Date.now() + 60_000): TestChannel {
  const [{ ledger }, { network, fingerprint: signer, key }] = [world.net, world.bank.home]
  const opened = createTestChannel({ client, vendor, bank: key }, { network, bank: signer, openBy })
  ledger.take(openingOf(opened, key))
  return opened
}

const claim = ({ channel, joint }: TestChannel, index: number) =>
  channelsAt(world.bank).book.close(channel, joint(index))

it('charges a user’s present key once it has the money, which buys nothing else before', async () => {
  await openAlice(5)
  const channel = thiefOpens(alice)
  await world.replaceBankKey()
  await claim(channel, 2)
  expect(await doubted()).toEqual([{ ...settled, clientKey: 'present', claimed: '6' }])
  await expect(buy(alice, 1)).rejects.toMatchObject({ code: 'insufficient_funds' })
  await world.bank.deposit(toHex(alice.publicKey), createAmount(1n), 'the rest')
  expect([balance(alice), balance(shop), await doubted()]).toEqual([0n, 6n, []])
})

it.each(['an', 'no'])('neither charges nor freezes the heir of a key that had %s account here', async had => {
  if (had === 'an') await openAlice(0)
  const next = await identify(world.net, 'user', 'alice', userKey('next'), [toHex(alice.publicKey)])
  await world.bank.openAccount(next.certificate)
  await world.bank.deposit(toHex(next.key.publicKey), createAmount(30n), 'wages')
  const channel = thiefOpens(alice)
  await world.replaceBankKey()
  await claim(channel, 10)
  await buy(next.key, 30)
  expect([balance(shop), await doubted()]).toEqual([0n, [{ ...settled, clientKey: 'barred', claimed: '30' }]])
})

it('charges no revoked user and no auditor', async () => {
  revoke(world.net, (await openAlice(30)).certificate.facts.fingerprint)
  for (const client of [alice, keyOf('auditor')]) thiefOpens(client)
  await world.replaceBankKey()
  expect([balance(alice), balance(keyOf('auditor'))]).toEqual([30n, 1_000n])
})

it('lets the operator take the thief’s deposit back first, and charges what is left afterwards', async () => {
  await openAlice(36)
  const [large, small] = [thiefOpens(alice), thiefOpens(alice)]
  await world.replaceBankKey('next key', false)
  await claim(large, 10)
  await claim(small, 2)
  const debit = ['bank', 'debit', 'alice', '30', '--reference', 'theft', '--dir', world.bank.home.dir]
  await world.restartBank(async () => expect(await run(...debit)).toMatchObject({ exitCode: 0 }))
  expect([balance(alice), balance(shop)]).toEqual([0n, 6n])
})

it('lists the channels of made-up keys in one row, and spends no scans on them', async () => {
  const channels = ['a', 'b', 'c'].map(name => thiefOpens(userKey(name), userKey(`${name}'s`)))
  await world.replaceBankKey()
  const scanned = vi.spyOn(ChannelStore.prototype, 'unbacked')
  await claim(channels[0]!, 0)
  await claim(channels[1]!, 1)
  expect(scanned).not.toHaveBeenCalled()
  expect(await doubted()).toEqual([{ clientKey: 'unknown', channels: 2, open: '30', claimed: '3' }])
})

it('does not go through a vendor’s doubted channels whenever another one pays it', async () => {
  await openAlice(30)
  const backed = thiefOpens(alice)
  await world.replaceBankKey()
  const scanned = vi.spyOn(ChannelStore.prototype, 'unbacked')
  await claim(backed, 1)
  expect([balance(shop), scanned.mock.calls.flat()]).toEqual([3n, [toHex(alice.publicKey)]])
})

it('stops for the next thief too, whose openings no lost store can have signed, and recovers again', async () => {
  await world.replaceBankKey()
  thiefOpens(alice, shop, Date.now() + 3_700_000)
  await expect(world.bank.failed).rejects.toMatchObject({ code: 'store_behind' })
  await world.replaceBankKey('third key')
  expect(await doubted()).toMatchObject([{ channels: 1 }])
})

it('stops right after a recovery too, rather than charge a revoked user', async () => {
  revoke(world.net, (await openAlice(30)).certificate.facts.fingerprint)
  await world.replaceBankKey()
  thiefOpens(alice)
  await expect(world.bank.failed).rejects.toMatchObject({ code: 'store_behind' })
  await world.replaceBankKey('third key')
  expect(balance(alice)).toBe(30n)
})
