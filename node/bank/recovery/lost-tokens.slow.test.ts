// After `bank serve --recover`, whoever got tokens or channels from the lost store pays for them, once. That store
// makes no notes here, like one of 0.4.0, so the accounts and deposits come back only when the operator repeats them.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { toHex } from '../../../proto/bytes.ts'
import { certificateToPem } from '../../../proto/certificates.ts'
import { type SigningKey, signingKeyFromSeed } from '../../../proto/crypto/keys.ts'
import { createAmount } from '../../../proto/money.ts'
import { decodeRecord, type Return, signRecord } from '../../../proto/records.ts'
import { createTestChannel, openingOf, type TestChannel } from '../../../proto/testing/channel.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import { bankExtensions } from '../../extensions/bank.ts'
import { ChannelStore } from '../../extensions/channels/escrow/store.ts'
import { codec, column, table } from '../../party/table.ts'
import { writeKeyFile } from '../../platform/runtime/files.ts'
import type { Database } from '../../platform/storage/database.ts'
import { createMemoryDatabase, type MemoryDatabase } from '../../platform/storage/memory-database.ts'
import { createTestNetwork, seedOfName, type TestNetwork } from '../../testing/client.ts'
import { admit, decideBlock, dismissUnnoted, identify, openAccount, revoke } from '../../testing/parties/bank.ts'
import { channelsAt, reputationsAt } from '../../testing/parties/bank-world.ts'
import { payWith, returnWith, userKey, writeHome } from '../../testing/parties/homes.ts'
import { dyingAt, kept } from '../../testing/parties/stores.ts'
import { eventually, until } from '../../testing/waiting.ts'
import { Bank, type BankOptions, type DeliveredTokens } from '../bank.ts'
import { openBankHome } from '../home.ts'
import { NoteStore } from '../notes/store.ts'
import { OwnRecords } from '../tokens/own-records.ts'
import { sealOrders } from '../tokens/sealed-orders.ts'
import { BankStore } from '../tokens/store.ts'

const [alice, shop] = [userKey('alice'), userKey('shop')]

let net: TestNetwork
let folder: string
let store: MemoryDatabase
let bank: Bank

beforeEach(async () => {
  vi.spyOn(NoteStore.prototype, 'put').mockReturnValue([])
  vi.spyOn(Bank.prototype, 'fence').mockResolvedValue()
  net = await createTestNetwork({ timing: { idleMs: 100 } })
  folder = writeHome(net, 'bank')
  store = createMemoryDatabase()
  bank = await Bank.open({ extensions: bankExtensions, home: openBankHome(folder), database: kept(store) })
})

afterEach(async () => {
  vi.restoreAllMocks()
  await bank.close()
  await net.close()
})

async function restart(database: Database, recover = true, options: Partial<BankOptions> = {}): Promise<void> {
  await bank.close()
  bank = await Bank.open({
    extensions: bankExtensions,
    home: openBankHome(folder),
    database: kept(database),
    recover,
    ...options,
  })
  await dismissUnnoted(bank)
}

const open = (name: string, money: number) => openAccount(bank, net, 'user', name, money)
const buy = (holder: SigningKey, count: number) => bank.issueFinal({ holder: holder.publicKey, count })
const balance = (of: SigningKey): bigint => bank.account(toHex(of.publicKey)).balance
const faults = async (): Promise<readonly string[]> => (await bank.books()).check.faults
const unpaid = (publication: number) => expect.stringContaining(`paid for the tokens of publication ${publication},`)
const unread = (publication: number) =>
  expect.stringContaining(`publication ${publication}, which the bank cannot read`)

/** Opens a channel of 30 from Alice to the shop. */
async function openToShop(): Promise<TestChannel> {
  const terms = { network: net.ledger.network, bank: bank.home.fingerprint, openBy: Date.now() + 60_000 }
  const channel = createTestChannel({ client: alice, vendor: shop, bank: keyOf('bank') }, terms)
  await channelsAt(bank).open(channel)
  return channel
}

/** Alice pays the shop 6 of 30 through a channel. */
async function payShop(): Promise<void> {
  const channel = await openToShop()
  await channelsAt(bank).book.close(channel.channel, channel.byVendor(2))
}

/** The same, with money that comes in after a copy of the store was made. Returns that copy. */
async function payShopAfterCopy(): Promise<MemoryDatabase> {
  await open('alice', 0)
  await openAccount(bank, net, 'vendor', 'shop')
  const copy = store.snapshot()
  await open('alice', 30)
  await payShop()
  return copy
}

it('also a vendor, to whom earlier versions issued tokens, as soon as a channel pays it', async () => {
  await open('alice', 30)
  await openAccount(bank, net, 'vendor', 'shop')
  const copy = store.snapshot()
  await openAccount(bank, net, 'vendor', 'shop', 4)
  await buy(shop, 4)
  await restart(copy)
  await payShop()
  expect([balance(shop), await faults()]).toEqual([2n, []])
})

it('also for a channel between two keys of one user, which only a thief of the bank’s key would sign', async () => {
  await open('alice', 30)
  const next = await identify(net, 'user', 'alice', userKey('next'), [toHex(alice.publicKey)])
  await bank.openAccount(next.certificate)
  await bank.close()
  const [network, signer] = [net.ledger.network, bank.home.fingerprint]
  const opened = createTestChannel(
    { client: alice, vendor: next.key, bank: keyOf('bank') },
    { network, bank: signer, openBy: Date.now() + 60_000 },
  )
  net.ledger.take(openingOf(opened, keyOf('bank')))
  await restart(store)
  await channelsAt(bank).book.close(opened.channel, opened.byVendor(2))
  expect([balance(next.key), await faults()]).toEqual([30n, []])
})

it('and a holder who repeats a return hears of the refund, not of a thief’s copy of it', async () => {
  await open('alice', 10)
  const given = returnWith(net.ledger.network, alice, (await buy(alice, 10)).tokens)
  const first = await bank.returnTokens(given)
  await bank.close()
  const { record } = decodeRecord(net.ledger.records.get(first.record)!)
  net.ledger.take(signRecord({ ...(record as Return), number: 2, previous: first.record }, keyOf('bank')).bytes)
  await restart(store)
  expect((await bank.returnTokens(given)).refunded).toBe(10)
})

it('but not for a thief’s publication, which the log does not call published', async () => {
  await open('alice', 100)
  await bank.close()
  const log = vi.fn()
  const honest = await Bank.open({ extensions: bankExtensions, home: openBankHome(folder), database: kept(store), log })
  const order = { holder: alice.publicKey, count: 1 }
  await honest.issueFinal(order)
  await restart(store.snapshot(), false)
  await buy(alice, 99)
  await expect(honest.issueFinal(order)).rejects.toMatchObject({ code: 'stopped' })
  await honest.close()
  expect(log.mock.calls.flat().filter(event => 'publication' in event)).toEqual([{ kind: 'published', publication: 1 }])
  const signed = log.mock.calls.flat().filter(({ kind }) => kind === 'publication_signed')
  expect((await bank.publications()).map(({ digest }, at) => digest === signed[at].digest)).toEqual([true, false])
})

it('also if the tokens have expired, and somebody else comes first', async () => {
  await open('alice', 100)
  await buy(alice, 100)
  await restart(createMemoryDatabase())
  vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 60 * 86_400_000)
  await open('somebody', 0)
  expect(await faults()).toEqual([expect.stringContaining('owes 100')])
  await open('alice', 100)
  expect([balance(alice), await faults()]).toEqual([0n, []])
})

it('also for tokens that share a publication with those of somebody who comes later', async () => {
  for (const name of ['alice', 'bob', 'carol', 'dave']) await open(name, 1)
  const copy = store.snapshot()
  const late = { first: 1_000, second: 5 }
  for (const [name, money] of Object.entries(late)) await open(name, money)
  // while the first order is signed, the others gather for one publication
  const bought = await Promise.all([buy(userKey('first'), 1_000), buy(userKey('second'), 5), buy(alice, 1)])
  expect(bought[2].tokens).toMatchObject([{ index: 5 }])
  await restart(copy)
  for (const [name, money] of Object.entries(late)) await open(name, money)
  expect([balance(alice), await faults()]).toEqual([0n, []])
})

it('also if the holder has another key by then', async () => {
  await open('alice', 100)
  await buy(alice, 100)
  await restart(createMemoryDatabase())
  const { certificate, key } = await identify(net, 'user', 'alice', userKey('next'), [toHex(alice.publicKey)])
  await bank.openAccount(certificate)
  await bank.deposit(toHex(key.publicKey), createAmount(100n), 'again')
  expect([balance(key), await faults()]).toEqual([0n, []])
})

it('wherever the recovery is cut off', async () => {
  await open('alice', 100)
  const copy = store.snapshot()
  await buy(alice, 60)
  await buy(alice, 40)
  for (let write = 1, isCut = true; isCut; write++) {
    const disk = copy.snapshot()
    isCut = await restart(dyingAt(disk, write, false)).then(
      () => false,
      () => true,
    )
    // an operator who is told nothing does not recover again
    await restart(disk, false).catch(() => restart(disk))
    expect([write, balance(alice), await faults()]).toEqual([write, 0n, []])
  }
})

it('but not for what a channel gave back, which may have bought tokens since', async () => {
  const copy = await payShopAfterCopy()
  await buy(alice, 24)
  await restart(copy)
  await open('alice', 30)
  expect([balance(alice), balance(shop), await faults()]).toEqual([0n, 6n, []])
})

/** Returns a function that gives the bank its next key, with these settings. */
async function admitNextKey(): Promise<(config: Record<string, unknown>) => void> {
  const seed = seedOfName('next key')
  const { certificate } = await identify(net, 'bank', 'bank', signingKeyFromSeed(seed))
  admit(net, certificate, 1n)
  return config => {
    writeHome(net, 'bank', { key: 'next.json', ...config })
    writeKeyFile(path.join(folder, 'next.json'), seed)
    fs.writeFileSync(path.join(folder, 'certificate.pem'), certificateToPem(certificate))
  }
}

it('also if the bank has another key by then', async () => {
  await open('alice', 40)
  await openAccount(bank, net, 'vendor', 'shop')
  const copy = store.snapshot()
  await payShop()
  await buy(alice, 10)
  // the thief's, which returns some under a key that the bank does not know
  const { key: madeUp } = await open('made-up', 20)
  await bank.returnTokens(returnWith(net.ledger.network, madeUp, (await buy(madeUp, 20)).tokens.slice(0, 5)))
  const owed = expect.stringContaining('is owed 5')
  const stolenKey = bank.home.fingerprint
  const rekey = await admitNextKey()
  rekey({})
  await restart(copy)
  expect([balance(shop), await faults()]).toEqual([6n, [unread(1), unread(2), unpaid(1), unpaid(2), owed]])
  rekey({ formerKeys: [{ key: 'key.json', upTo: 1 }] })
  await restart(copy)
  expect([balance(alice), await faults()]).toEqual([24n, [unread(2), unpaid(2), owed]])
  revoke(net, stolenKey)
  await restart(copy)
  expect([balance(alice), await faults(), (await bank.books()).stolen]).toEqual([
    24n,
    [],
    { publications: [2], amount: 20n, returned: 5n },
  ])
  rekey({})
  await restart(copy)
  expect(await faults(), 'only the operator knows which are stolen').toEqual([unpaid(2), owed])
})

it('and not for tokens that the copy had signed under a number that went to others', async () => {
  await open('alice', 10)
  await open('bob', 10)
  const before = store.snapshot()
  await bank.issue({ holder: alice.publicKey, count: 3 })
  const copy = store.snapshot()
  await restart(before, false)
  await buy(userKey('bob'), 4)
  await restart(copy)
  expect([balance(alice), balance(userKey('bob')), await faults()]).toEqual([10n, 6n, []])
})

it('and gets them again for the same order, also if the copy has never heard of it', async () => {
  await open('alice', 10)
  const copy = store.snapshot()
  const { order, tokens } = await buy(alice, 4)
  await restart(copy)
  expect((await bank.issueFinal({ holder: alice.publicKey, count: 4, order })).tokens).toEqual(tokens)
  expect([balance(alice), await faults()]).toEqual([6n, []])
})

it('also if the copy had signed that order under a number that went to other tokens', async () => {
  await open('alice', 10)
  const before = store.snapshot()
  const { order } = await bank.issue({ holder: alice.publicKey, count: 3 })
  const copy = store.snapshot()
  await restart(before, false)
  const take = () => bank.issueFinal({ holder: alice.publicKey, count: 3, order })
  const { tokens } = await take()
  await restart(copy)
  expect([(await take()).tokens, balance(alice), await faults()]).toEqual([tokens, 7n, []])
})

it('and for both, if an order was filled again before the bank could read its first publication', async () => {
  await open('alice', 10)
  const copy = store.snapshot()
  const { order, tokens } = await buy(alice, 4)
  vi.spyOn(BankStore.prototype, 'holderless').mockResolvedValueOnce([])
  await restart(copy)
  await bank.issueFinal({ holder: alice.publicKey, count: 4, order })
  await restart(copy.snapshot())
  const renamed = (await bank.ordersOf(alice.publicKey)).find(({ isRenamed }) => isRenamed)!
  // the new name outlasts another loss
  await restart(copy)
  expect([(await bank.issueFinal(renamed)).tokens, balance(alice), await faults()]).toEqual([tokens, 2n, []])
})

it.each([
  ['has no orders, as in earlier versions', () => ({})],
  [
    'names a holder for tokens of another',
    (hashes: Uint8Array) => ({
      sealedOrders: sealOrders([{ holder: alice.publicKey, order: 'ab'.repeat(16), count: 1 }], hashes, keyOf('bank')),
    }),
  ],
])('but nobody pays for a publication that %s', async (_, ordersFor) => {
  await open('alice', 10)
  const copy = store.snapshot()
  const { publication } = await bank.issue({ holder: alice.publicKey, count: 1 })
  const { sealedOrders, ...genuine } = new BankStore(store).publication(publication)!.record.record
  const hashes = new Uint8Array(32)
  net.ledger.take(signRecord({ ...genuine, hashes, ...ordersFor(hashes) }, keyOf('bank')).bytes)
  await restart(copy)
  expect([balance(alice), await faults()]).toEqual([10n, [unpaid(1)]])
  // one such token must not hold up a whole wallet
  expect(await bank.tokenStates(alice.publicKey, ['bank-1-0'])).toEqual({ 'bank-1-0': 'unknown' })
  await expect(bank.tokenStates(alice.publicKey, ['bank-1-1'])).rejects.toMatchObject({ code: 'not_found' })
})

/** Has an order of alice paid, and leaves it without a publication. */
async function leaveOpen(count: number, order: string): Promise<void> {
  const dying = vi.spyOn(OwnRecords.prototype, 'next').mockImplementation(() => expect.unreachable('killed'))
  await expect(bank.issue({ holder: alice.publicKey, count, order })).rejects.toThrow('killed')
  dying.mockRestore()
}

it('and gets the tokens of an order that was paid and never published', async () => {
  await open('alice', 10)
  const order = 'ab'.repeat(16)
  await leaveOpen(10, order)
  await restart(store)
  const { tokens } = await bank.issueFinal({ holder: alice.publicKey, count: 10, order })
  expect([tokens.length, balance(alice), await faults()]).toEqual([10, 0n, []])
})

it('and so does an operator who runs only commands', async () => {
  await open('alice', 10)
  await leaveOpen(10, 'ab'.repeat(16))
  await restart(store, false, { isForCommand: true })
  expect(await bank.publish()).toEqual([1])
})

it('and only once for an order that is open in the copy, if the operator has to raise upTo', async () => {
  await open('alice', 10)
  const order = 'ab'.repeat(16)
  await leaveOpen(4, order)
  const copy = store.snapshot()
  const take = () => bank.issueFinal({ holder: alice.publicKey, count: 4, order })
  const { tokens } = await take()
  const rekey = await admitNextKey()
  rekey({ formerKeys: [{ key: 'key.json', upTo: 0 }] })
  await restart(copy, true, { spending: false })
  await expect(take()).rejects.toMatchObject({ code: 'stopped' })
  expect(await bank.publish()).toEqual([])
  await restart(copy, false, { isForCommand: true })
  rekey({ formerKeys: [{ key: 'key.json', upTo: 1 }] })
  await restart(copy, true, { spending: false })
  expect([(await take()).tokens, balance(alice), await faults()]).toEqual([tokens, 6n, []])
})

it('and finds them under the name of the order that had brought them', async () => {
  await open('alice', 10)
  const [first, second] = ['ff'.repeat(16), '00'.repeat(16)]
  for (const order of [first, second]) await leaveOpen(5, order)
  const copy = store.snapshot()
  const take = (order: string) => bank.issueFinal({ holder: alice.publicKey, count: 5, order })
  const { tokens } = await take(first)
  await restart(copy)
  expect((await take(first)).tokens).toEqual(tokens)
  expect([(await take(second)).publication, balance(alice), await faults()]).toEqual([2, 0n, []])
})

it('also for a channel, if both of its parties have other keys by then', async () => {
  await open('alice', 0)
  const copy = store.snapshot()
  await open('alice', 30)
  await openAccount(bank, net, 'vendor', 'shop')
  await payShop()
  await restart(copy)
  const client = await identify(net, 'user', 'alice', userKey('next'), [toHex(alice.publicKey)])
  const vendor = await identify(net, 'vendor', 'shop', userKey('next shop'), [toHex(shop.publicKey)])
  await bank.openAccount(client.certificate)
  expect(await faults()).toEqual([expect.stringContaining(toHex(client.key.publicKey))])
  await bank.deposit(toHex(client.key.publicKey), createAmount(30n), 'again')
  await expect(buy(client.key, 25)).rejects.toMatchObject({ code: 'insufficient_funds' })
  await bank.openAccount(vendor.certificate)
  expect([balance(client.key), balance(vendor.key), await faults()]).toEqual([24n, 6n, []])
})

it('also for a channel that is settled before its client has an account again', async () => {
  await openAccount(bank, net, 'vendor', 'shop')
  const copy = store.snapshot()
  await open('alice', 30)
  const terms = { network: net.ledger.network, bank: bank.home.fingerprint, openBy: Date.now() + 60_000 }
  const channel = createTestChannel({ client: alice, vendor: shop, bank: keyOf('bank') }, terms)
  await channelsAt(bank).open(channel)
  await restart(copy)
  await channelsAt(bank).book.close(channel.channel, channel.byVendor(2))
  expect(balance(shop)).toBe(0n)
  await open('alice', 30)
  expect([balance(alice), balance(shop), await faults()]).toEqual([24n, 6n, []])
})

it('also for a channel that an earlier version has recovered; and others are not slowed down by it', async () => {
  await openAccount(bank, net, 'vendor', 'shop')
  const copy = store.snapshot()
  await open('alice', 30)
  await payShop()
  await restart(copy)
  const unbackedByParty = table(0x91, [column.hex(32), column.hex(32)], codec.flag)
  const deletions = (await unbackedByParty.list(copy)).map(({ key }) => unbackedByParty.delete(key))
  await copy.write(deletions)
  await restart(copy, false)
  const reading = vi.spyOn(ChannelStore.prototype, 'file')
  await open('bob', 1)
  await buy(userKey('bob'), 1)
  expect(reading).not.toHaveBeenCalled()
  await open('alice', 30)
  expect([balance(alice), balance(shop), await faults()]).toEqual([24n, 6n, []])
})

it('and is refunded for a return, although the bank cannot find out who had bought the tokens', async () => {
  await open('alice', 10)
  await bank.returnTokens(returnWith(net.ledger.network, alice, (await buy(alice, 10)).tokens.slice(0, 4)))
  const seed = seedOfName('next key')
  const { certificate } = await identify(net, 'bank', 'bank', signingKeyFromSeed(seed))
  admit(net, certificate, 1n)
  writeKeyFile(path.join(folder, 'key.json'), seed)
  fs.writeFileSync(path.join(folder, 'certificate.pem'), certificateToPem(certificate))
  await restart(createMemoryDatabase())
  expect(await faults()).toEqual([unread(1), unpaid(1), expect.stringContaining('is owed 4')])
  await open('alice', 0)
  expect([balance(alice), await faults()]).toEqual([4n, [unread(1), unpaid(1)]])
})

it('also from what a return brings after the recovery', async () => {
  await open('alice', 0)
  await openAccount(bank, net, 'vendor', 'shop')
  const copy = store.snapshot()
  await open('alice', 36)
  await payShop()
  const { tokens } = await buy(alice, 30)
  await restart(copy)
  await bank.deposit(toHex(alice.publicKey), createAmount(6n), 'again')
  await bank.returnTokens(returnWith(net.ledger.network, alice, tokens))
  expect([await faults(), balance(alice), balance(shop)]).toEqual([[], 0n, 6n])
})

it('also from the refund for a publication that the ledger refuses after the recovery', async () => {
  await open('alice', 10)
  await bank.issue({ holder: alice.publicKey, count: 10 })
  await restart(store)
  await store.write([new BankStore(store).putDebt(toHex(alice.publicKey), 4n)])
  net.ledger.passTo(bank.home.certificate.facts.notAfter + 1)
  await expect(bank.publish()).rejects.toMatchObject({ code: 'certificate_dead' })
  expect([await faults(), balance(alice)]).toEqual([[], 6n])
})

it('and nothing is published unasked under the number of a refused publication', async () => {
  await open('alice', 10)
  await bank.issue({ holder: alice.publicKey, count: 1 })
  net.ledger.passTo(bank.home.certificate.facts.notAfter + 1)
  await expect(bank.publish()).rejects.toMatchObject({ code: 'certificate_dead' })
  await bank.issue({ holder: alice.publicKey, count: 1 })
  expect(await bank.publications()).toMatchObject([{ state: 'issued' }])
  await restart(store, false)
  expect(await bank.publications()).toMatchObject([{ state: 'issued' }])
})

it('also from what an auditor gives back after the recovery', async () => {
  await open('alice', 10)
  const { certificate } = await openAccount(bank, net, 'auditor', 'auditor', 0, keyOf('auditor'))
  const answer = decideBlock(net.ledger, alice, [payWith(net.ledger.network, alice, (await buy(alice, 10)).tokens)])
  await restart(store)
  await store.write([new BankStore(store).putDebt(toHex(alice.publicKey), 4n)])
  const { results } = await bank.redeem([answer], certificate)
  vi.spyOn(bank.home.members, 'isRevoked').mockReturnValue(true)
  await bank.redeem([answer], certificate, { [results[0]!.record]: [0] })
  expect([await faults(), balance(alice)]).toEqual([[], 6n])
})

it('also from escrow that comes back only after the recovery', async () => {
  await open('alice', 30)
  await openAccount(bank, net, 'vendor', 'shop')
  const terms = { network: net.ledger.network, bank: bank.home.fingerprint, openBy: Date.now() + 1_000 }
  net.ledger.isHolding = true
  const opening = channelsAt(bank).open(createTestChannel({ client: alice, vendor: shop, bank: keyOf('bank') }, terms))
  await until(() => Date.now() > terms.openBy, 5_000)
  const copy = store.snapshot()
  net.ledger.release()
  await expect(opening).rejects.toMatchObject({ code: 'too_late' })
  await buy(alice, 30)
  await restart(copy)
  await eventually(async () => expect((await bank.books()).own.escrow).toBe(0n), 5_000)
  await eventually(async () => expect(await faults()).toEqual([]))
  expect(balance(alice)).toBe(0n)
})

it('also from escrow that comes back to a replaced key', async () => {
  await open('alice', 30)
  await openAccount(bank, net, 'vendor', 'shop')
  const terms = { network: net.ledger.network, bank: bank.home.fingerprint, openBy: Date.now() + 60_000 }
  const channel = createTestChannel({ client: alice, vendor: shop, bank: keyOf('bank') }, terms)
  await channelsAt(bank).open(channel)
  const { certificate, key } = await identify(net, 'user', 'alice', userKey('next'), [toHex(alice.publicKey)])
  await bank.openAccount(certificate)
  const copy = store.snapshot()
  await channelsAt(bank).book.close(channel.channel, channel.byVendor(2))
  await bank.openAccount(certificate)
  await buy(key, 24)
  await restart(copy)
  expect([balance(alice), balance(key), await faults()]).toEqual([0n, 0n, []])
})

describe('with a key that was replaced', () => {
  const rekey = () => identify(net, 'user', 'alice', userKey('next'), [toHex(alice.publicKey)])
  const giveBack = ({ tokens }: DeliveredTokens) => bank.returnTokens(returnWith(net.ledger.network, alice, tokens))

  /** Alice buys tokens for all her 50, and gets a new key. */
  async function rekeyed() {
    await open('alice', 50)
    const bought = await buy(alice, 50)
    const next = await rekey()
    await bank.openAccount(next.certificate)
    return { bought, ...next }
  }

  it('nobody is blamed for what a thief did with it after the copy was made', async () => {
    await open('alice', 30)
    await openAccount(bank, net, 'vendor', 'shop')
    const channel = await openToShop()
    const copy = store.snapshot()
    const { certificate, key } = await rekey()
    await bank.openAccount(certificate)
    for (const claim of [channel.byClient(1), channel.byVendor(2)])
      await channelsAt(bank).book.close(channel.channel, claim)
    await restart(copy)
    await bank.openAccount(certificate)
    expect(await reputationsAt(bank).of(toHex(key.publicKey))).toMatchObject({ reputation: 100 })
  })

  it('a lost channel is paid from the money that is under it', async () => {
    const copy = await payShopAfterCopy()
    await restart(copy)
    await bank.openAccount((await rekey()).certificate)
    await bank.deposit(toHex(alice.publicKey), createAmount(30n), 'for user alice')
    expect([balance(shop), balance(alice), await faults()]).toEqual([6n, 24n, []])
  })

  it('a deposit that is booked again for a replaced key pays for its lost tokens', async () => {
    await open('alice', 0)
    const copy = store.snapshot()
    await open('alice', 50)
    await buy(alice, 50)
    await restart(copy)
    await bank.openAccount((await rekey()).certificate)
    await bank.deposit(toHex(alice.publicKey), createAmount(50n), 'for user alice')
    await expect(buy(alice, 50)).rejects.toMatchObject({ code: 'insufficient_funds' })
  })

  it('lost tokens that are found after a change of key are paid by the heir', async () => {
    await open('alice', 50)
    const copy = store.snapshot()
    await buy(alice, 50)
    // the first recovery runs without `formerKeys`
    const seed = seedOfName('next key')
    const own = await identify(net, 'bank', 'bank', signingKeyFromSeed(seed))
    admit(net, own.certificate, 1n)
    const configure = (config: Record<string, unknown>): void => {
      writeHome(net, 'bank', { key: 'next.json', ...config })
      writeKeyFile(path.join(folder, 'next.json'), seed)
      fs.writeFileSync(path.join(folder, 'certificate.pem'), certificateToPem(own.certificate))
    }
    configure({})
    await restart(copy)
    const { certificate, key } = await rekey()
    await bank.openAccount(certificate)
    configure({ formerKeys: [{ key: 'key.json', upTo: 1 }] })
    await restart(copy)
    expect(await bank.ordersOf(alice.publicKey)).toMatchObject([{ count: 50 }])
    await expect(buy(key, 50)).rejects.toMatchObject({ code: 'insufficient_funds' })
  })

  /** Money arrives for Alice's old key after she has a new one. The store is copied then. */
  async function withMoneyUnderOldKey(amount: bigint) {
    await open('alice', 0)
    const next = await rekey()
    await bank.openAccount(next.certificate)
    await bank.deposit(toHex(alice.publicKey), createAmount(amount), 'standing order')
    return { ...next, copy: store.snapshot() }
  }

  it('lost tokens of a replaced key are paid from the money that bought them', async () => {
    const { key, copy } = await withMoneyUnderOldKey(50n)
    await buy(alice, 50)
    await restart(copy)
    const after = { old: balance(alice), faults: await faults() }
    await bank.deposit(toHex(key.publicKey), createAmount(50n), 'new money')
    expect({ ...after, heir: balance(key) }).toEqual({ old: 0n, faults: [], heir: 50n })
  })

  it("a replaced key does not spend the money for its heir's lost token", async () => {
    const { certificate, key, copy } = await withMoneyUnderOldKey(1n)
    await bank.openAccount(certificate)
    await buy(key, 1)
    await restart(copy)
    await expect(buy(alice, 1)).rejects.toMatchObject({ code: 'insufficient_funds' })
  })

  it('a refund buys tokens only once', async () => {
    const { bought, certificate, key } = await rekeyed()
    const copy = store.snapshot()
    await giveBack(bought)
    await bank.openAccount(certificate)
    await buy(key, 50)
    await restart(copy)
    expect([balance(alice), balance(key)]).toEqual([0n, 0n])
  })

  it('tokens are taken back although only the lost store had its account', async () => {
    const { bought, certificate, key } = await rekeyed()
    await restart(createMemoryDatabase())
    await bank.openAccount(certificate)
    await bank.deposit(toHex(key.publicKey), createAmount(50n), 'again')
    await giveBack(bought)
    expect(balance(key)).toBe(50n)
  })
})

describe('with a record that is undecided here', () => {
  const bob = userKey('bob')
  const spend = (holder: SigningKey, { tokens }: DeliveredTokens): Uint8Array =>
    decideBlock(net.ledger, holder, [payWith(net.ledger.network, holder, tokens)])

  /** Stops the bank once it has submitted a record, which the validators keep to themselves. Returns the record. */
  async function heldBack(work: () => Promise<unknown>): Promise<Uint8Array> {
    let held: Uint8Array | undefined
    for (const validator of net.validators)
      validator.script = frame => {
        if (frame.type === 'submit') held = new Uint8Array(frame.record)
        return frame.type === 'submit'
      }
    work().catch(() => {})
    await until(() => held, 1_000)
    await bank.close()
    for (const validator of net.validators) validator.script = undefined
    return held!
  }

  /** Restores a copy that lacks alice's order of all her money. Returns its publication, which a validator has kept. */
  async function withheldOrder(): Promise<Uint8Array> {
    await open('alice', 50)
    await open('bob', 10)
    await openAccount(bank, net, 'auditor', 'auditor', 0, keyOf('auditor'))
    const copy = store.snapshot()
    const withheld = await heldBack(() => buy(alice, 50))
    store = copy
    await restart(store)
    return withheld
  }

  it('a publication that its only holder releases after its number was used again changes nothing', async () => {
    const withheld = await withheldOrder()
    const { record, digest } = decodeRecord(withheld)
    const anew = await buy(alice, 50)
    expect(anew.publication).toBe(record.number)
    net.ledger.take(withheld)
    expect((await bank.client.lookUp(digest))?.verdict.refusal).toBe('number_used')
    expect((await bank.redeem([spend(alice, anew)], 'operator')).balance).toBe(50n)
    await restart(store, false)
    await buy(bob, 4)
    // a later recovery does not charge for the refused one either
    await restart(store)
    expect([balance(alice), balance(bob), await faults()]).toEqual([0n, 6n, []])
  })

  it('one that overtakes the new publication stops the bank, and the same money buys tokens once', async () => {
    net.ledger.take(await withheldOrder())
    await expect(buy(alice, 50)).rejects.toMatchObject({ code: 'stopped' })
    await restart(store)
    const orders = await bank.ordersOf(alice.publicKey)
    expect([orders.map(({ count }) => count), balance(alice), await faults()]).toEqual([[50], 0n, []])
  })

  it('one that is decided during the recovery does not answer for the next', async () => {
    await open('alice', 50)
    await open('bob', 1)
    const [alices, bobs] = [await buy(alice, 50), await buy(bob, 1)]
    const copy = store.snapshot()
    const late = await heldBack(() => bank.returnTokens(returnWith(net.ledger.network, bob, bobs.tokens)))
    const { resume } = OwnRecords.prototype
    vi.spyOn(OwnRecords.prototype, 'resume').mockImplementationOnce(function (this: never, recover) {
      return resume.call(this, recover).finally(() => net.ledger.take(late))
    })
    await restart(copy)
    const given = returnWith(net.ledger.network, alice, alices.tokens)
    await expect(bank.returnTokens(given)).rejects.toMatchObject({ code: 'stopped' })
    await restart(copy)
    await bank.returnTokens(given)
    expect([balance(alice), balance(bob), await faults()]).toEqual([50n, 1n, []])
  })

  it('tokens of another publication with its number are not paid from it', async () => {
    await open('alice', 50)
    await open('bob', 10)
    await openAccount(bank, net, 'auditor', 'auditor', 0, keyOf('auditor'))
    const copy = store.snapshot()
    const { publication, order } = await bank.issue({ holder: bob.publicKey, count: 10 })
    const theirs = store.snapshot()
    await restart(copy, false)
    await bank.issue({ holder: alice.publicKey, count: 50 })
    // a thief of the key, or the lost store, gets its own onto the ledger
    const honest = bank
    bank = await Bank.open({ extensions: bankExtensions, home: openBankHome(folder), database: kept(theirs) })
    await bank.publish()
    const answer = spend(bob, bank.deliverTokens(publication, { order }))
    await bank.close()
    bank = honest
    await expect(bank.redeem([answer], 'operator')).rejects.toMatchObject({ code: 'conflict' })
    await restart(copy)
    expect([balance(alice), (await bank.redeem([answer], 'operator')).balance]).toEqual([50n, 10n])
  })

  it('its own tokens are, although the copy does not know that it was published', async () => {
    await open('alice', 5)
    await openAccount(bank, net, 'auditor', 'auditor', 0, keyOf('auditor'))
    const { order } = await bank.issue({ holder: alice.publicKey, count: 5 })
    const copy = store.snapshot()
    const answer = spend(alice, await bank.issueFinal({ holder: alice.publicKey, count: 5, order }))
    await restart(copy, false)
    await eventually(async () => expect((await bank.redeem([answer], 'operator')).balance).toBe(5n), 5_000)
  })
})
