// `bank serve --recover`: the ledger knows channels and tokens that the old copy of the store lacks. The lost store makes
// no notes here, like one of 0.4.0, so the accounts and deposits come back only when the operator repeats them.
import * as path from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished, vi } from 'vitest'
import { toHex } from '../../../proto/bytes.ts'
import { createAmount } from '../../../proto/money.ts'
import { createTestChannel, openingOf, type TestChannel } from '../../../proto/testing/channel.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import { bankExtensions } from '../../extensions/bank.ts'
import { Channels } from '../../extensions/channels/bank/channels.ts'
import { createTestNetwork, type TestNetwork } from '../../testing/client.ts'
import { decideBlock, dismissUnnoted, openAccount } from '../../testing/parties/bank.ts'
import { channelsAt } from '../../testing/parties/bank-world.ts'
import { keepCopy, payWith, restoreCopy, returnWith, userKey, wipe, writeHome } from '../../testing/parties/homes.ts'
import { eventually } from '../../testing/waiting.ts'
import { Bank } from '../bank.ts'
import { openBankHome } from '../home.ts'
import { NoteStore } from '../notes/store.ts'

let net: TestNetwork
let folder: string
let bank: Bank

const open = async (recover = false): Promise<Bank> => {
  bank = await Bank.open({ extensions: bankExtensions, home: openBankHome(folder), recover })
  await dismissUnnoted(bank)
  return bank
}

beforeAll(async () => {
  net = await createTestNetwork({ validators: 4, timing: { idleMs: 100 } })
  folder = writeHome(net, 'bank')
})

beforeEach(() => {
  vi.spyOn(NoteStore.prototype, 'put').mockReturnValue([])
  vi.spyOn(Bank.prototype, 'fence').mockResolvedValue()
})

afterAll(async () => {
  await bank.close()
  await net.close()
})

const [alice, bob, carol, shop] = [userKey('alice'), userKey('bob'), userKey('carol'), userKey('shop')]

/** Agrees on a channel of up to 10 payments of 3 units. */
const agree = (client = alice): TestChannel =>
  createTestChannel(
    { client, vendor: shop, bank: keyOf('bank') },
    { network: net.ledger.network, bank: bank.home.fingerprint, openBy: Date.now() + 60_000 },
  )

/** Makes an auditor submit an opening that the bank has signed. */
function carryElsewhere(channel: TestChannel): void {
  const signer = net.genesis.members.find(({ role }) => role === 'auditor')!.certificate.fingerprint
  net.ledger.take(openingOf(channel, keyOf('auditor'), signer))
}

const balance = (of: typeof alice): bigint => bank.account(toHex(of.publicKey)).balance

it('finds the channels of the lost store, takes their escrow, and pays each once', async () => {
  await open()
  await openAccount(bank, net, 'user', 'alice', 100, alice)
  await openAccount(bank, net, 'vendor', 'shop', 0, shop)
  await bank.close()
  const store = path.join(folder, 'store')
  keepCopy(store)

  await open()
  const [settled, running] = [agree(), agree()]
  await channelsAt(bank).open(settled)
  await channelsAt(bank).open(running)
  await channelsAt(bank).book.close(settled.channel, settled.byVendor(5))
  // a client whose money came after the copy was made, and a channel that the bank signed and somebody else opens
  await openAccount(bank, net, 'user', 'bob', 40, bob)
  const unbacked = agree(bob)
  await channelsAt(bank).open(unbacked)
  await channelsAt(bank).book.close(unbacked.channel, unbacked.byVendor(2))
  const late = agree()
  expect([balance(alice), balance(bob), balance(shop)]).toEqual([55n, 34n, 21n])
  await bank.close()
  restoreCopy(store)

  await expect(open()).rejects.toMatchObject({ code: 'store_behind' })
  await open(true)
  expect([balance(alice), balance(shop)]).toEqual([55n, 15n])
  expect(await bank.books()).toMatchObject({
    own: { escrow: 30n },
    openChannels: { count: 1, amount: 30n },
    check: { holds: false, faults: [expect.stringContaining(unbacked.channel)] },
  })
  expect(channelsAt(bank).book.show(running.channel)).toMatchObject({
    status: { state: 'open' },
    due: running.terms.expiry + 10_000,
  })
  // what the channel waits for buys nothing else
  await openAccount(bank, net, 'user', 'bob', 5, bob)
  const lacking = { code: 'insufficient_funds' }
  await expect(bank.issueFinal({ holder: bob.publicKey, count: 1 })).rejects.toMatchObject(lacking)
  await expect(bank.debit(toHex(bob.publicKey), createAmount(1n), 'out')).rejects.toMatchObject(lacking)
  // once the lost deposit is booked again, the bank pays what it owed
  await bank.deposit(toHex(bob.publicKey), createAmount(35n), 'the rest')
  expect([balance(alice), balance(bob), balance(shop)]).toEqual([55n, 34n, 21n])
  expect(await bank.books()).toMatchObject({ own: { escrow: 30n }, check: { holds: true } })

  // from now on without the flag, even if a channel of the lost store opens only now
  await bank.close()
  await open()
  carryElsewhere(late)
  await eventually(() => expect(balance(alice)).toBe(25n), 5_000, 5)
  await channelsAt(bank).book.close(running.channel, running.byVendor(10))
  await channelsAt(bank).book.close(late.channel, late.joint(0))
  expect([balance(alice), balance(bob), balance(shop)]).toEqual([55n, 34n, 51n])
  expect(await bank.books()).toMatchObject({ own: { escrow: 0n }, check: { holds: true } })
})

it('pays a lost channel only with its own client’s money, and takes up none that it has not signed', async () => {
  const client = userKey('short of money')
  await openAccount(bank, net, 'user', 'short-of-money', 10, client)
  const adopt = vi.spyOn(Channels.prototype, 'adopt')
  onTestFinished(() => adopt.mockRestore())
  const lost = agree(client)
  carryElsewhere(lost)
  await eventually(() => expect(channelsAt(bank).book.show(lost.channel).status?.state).toBe('open'), 5_000, 5)
  const before = balance(shop)
  await channelsAt(bank).book.close(lost.channel, lost.byVendor(2))
  expect([balance(client), balance(shop) - before]).toEqual([4n, 6n])
  expect(await bank.books()).toMatchObject({ own: { escrow: 0n }, check: { holds: true } })

  // only more than f faulty validators could certify this one
  const unsigned = { ...lost, signatures: { ...lost.signatures, bank: new Uint8Array(64) } }
  expect((adopt.mock.contexts[0] as Channels).adopt(lost.channel, unsigned)).toBeUndefined()
})

it('redeems and takes back tokens of the lost store, paid for by who had bought them', async () => {
  const store = path.join(folder, 'store')
  await openAccount(bank, net, 'auditor', 'auditor', 0, keyOf('auditor'))
  await openAccount(bank, net, 'user', 'carol', 10, carol)
  await bank.close()
  keepCopy(store)

  await open()
  const { tokens } = await bank.issueFinal({ holder: carol.publicKey, count: 4 })
  expect(balance(carol)).toBe(6n)
  await bank.close()
  restoreCopy(store)

  await expect(open()).rejects.toMatchObject({ code: 'store_behind' })
  await open(true)
  expect(balance(carol)).toBe(6n)
  const { network } = net.ledger
  const answer = decideBlock(net.ledger, carol, [payWith(network, carol, tokens.slice(0, 3))])
  expect(await bank.redeem([answer], 'operator')).toMatchObject({ results: [{ amount: 3n }] })
  expect([balance(carol), balance(keyOf('auditor'))]).toEqual([6n, 3n])
  await bank.returnTokens(returnWith(network, carol, tokens.slice(3)))
  expect(balance(carol)).toBe(7n)
  expect(await bank.books()).toMatchObject({ check: { holds: true } })
})

it('lets money of the lost store buy nothing twice, and keeps refunds', async () => {
  const store = path.join(folder, 'store')
  const [dave, erin, fred] = [userKey('dave'), userKey('erin'), userKey('fred')]
  const buy = async (holder: typeof dave, count: number) =>
    (await bank.issueFinal({ holder: holder.publicKey, count })).tokens
  const giveBack = (holder: typeof dave, tokens: Awaited<ReturnType<typeof buy>>) => {
    return bank.returnTokens(returnWith(net.ledger.network, holder, tokens))
  }
  await openAccount(bank, net, 'user', 'dave', 10, dave)
  await openAccount(bank, net, 'user', 'fred', 5, fred)
  const before = await buy(fred, 5)
  await bank.close()
  keepCopy(store)

  await open()
  await buy(dave, 8)
  await bank.deposit(toHex(dave.publicKey), createAmount(4n), 'late')
  await buy(dave, 6)
  await giveBack(fred, before)
  await openAccount(bank, net, 'user', 'erin', 7, erin)
  const [lost] = await Promise.all([buy(erin, 7), buy(fred, 2)])
  await bank.close()
  restoreCopy(store)
  await open(true)

  // 14 tokens, although the copy knows of only 10; 5 were refunded and 2 spent
  expect([balance(dave), balance(fred)]).toEqual([0n, 3n])
  await expect(buy(dave, 1)).rejects.toMatchObject({ code: 'insufficient_funds' })
  expect(await bank.books()).toMatchObject({
    check: { faults: [expect.stringContaining('owes 4 for tokens'), expect.stringMatching(/owes 7 .* open it again/)] },
  })
  await bank.deposit(toHex(dave.publicKey), createAmount(4n), 'late')
  await openAccount(bank, net, 'user', 'erin', 7, erin)
  expect([balance(dave), balance(erin)]).toEqual([0n, 0n])
  expect(await bank.books()).toMatchObject({ check: { holds: true } })
  // the tokens themselves are valid, and a wallet that lacks them can fetch them
  const [order] = await bank.ordersOf(erin.publicKey)
  const { tokens } = await bank.issueFinal({ holder: erin.publicKey, count: order!.count, order: order!.order })
  expect(tokens).toEqual(lost)
  await giveBack(erin, tokens)
  expect(balance(erin)).toBe(7n)
  expect(await bank.books()).toMatchObject({ check: { holds: true } })
})

it('writes however many channels the ledger reports at once', async () => {
  const { write } = Channels.prototype
  const more = new Array(130_000).fill({ type: 'delete', key: Uint8Array.of(0xfe) })
  const writing = vi.spyOn(Channels.prototype, 'write').mockImplementationOnce(function (
    this: Channels,
    changes,
    operations,
  ) {
    return write.call(this, changes, [...operations, ...more])
  })
  onTestFinished(() => writing.mockRestore())
  carryElsewhere(agree())
  await eventually(() => expect(writing).toHaveResolved(), 10_000)
})

// comes last, because the ledger may take up the date that it sets
it('goes on from nothing but the ledger, and hears again who its customers are', async () => {
  const before = await bank.publications()
  await bank.close()
  wipe(path.join(folder, 'store'))
  await open(true)
  expect(await bank.publications()).toMatchObject([...before, { tokens: 0 }].map(({ tokens }) => ({ tokens })))
  // even if they come when all tokens have expired
  vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 60 * 86_400_000)
  await openAccount(bank, net, 'user', 'somebody', 0)
  await openAccount(bank, net, 'user', 'carol', 4, carol)
  vi.restoreAllMocks()
  // she had bought 4 tokens, and one of them came back
  expect(balance(carol)).toBe(1n)
  // no deposit of a client would help while the vendor is not back
  const { faults } = (await bank.books()).check
  expect(faults).toContainEqual(expect.stringContaining(`open the account of vendor ${toHex(shop.publicKey)}`))
})

it('lets nobody spend what was paid out since the copy, while that is booked again', async () => {
  const gina = userKey('gina')
  const store = path.join(folder, 'store')
  const payOut = () => bank.debit(toHex(gina.publicKey), createAmount(40n), 'wire')
  await openAccount(bank, net, 'user', 'gina', 40, gina)
  await openAccount(bank, net, 'vendor', 'shop', 0, shop)
  await bank.close()
  keepCopy(store)
  await open()
  await payOut()
  await bank.close()
  restoreCopy(store)

  bank = await Bank.open({ extensions: bankExtensions, home: openBankHome(folder), recover: true, spending: false })
  expect(bank.status()).toMatchObject({ state: 'no-spending' })
  await expect(bank.issue({ holder: gina.publicKey, count: 1 })).rejects.toMatchObject({ code: 'stopped' })
  await expect(channelsAt(bank).open(agree(gina))).rejects.toMatchObject({ code: 'stopped' })
  expect(await payOut()).toMatchObject({ balance: 0n, bookedBefore: undefined })
})
