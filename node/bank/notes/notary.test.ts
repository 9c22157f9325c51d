import * as fs from 'node:fs'
import * as path from 'node:path'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { toHex } from '../../../proto/bytes.ts'
import { certificateToPem } from '../../../proto/certificates.ts'
import { signingKeyFromSeed } from '../../../proto/crypto/keys.ts'
import { createAmount } from '../../../proto/money.ts'
import { isNote } from '../../../proto/records.ts'
import { createTestChannel } from '../../../proto/testing/channel.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import { bankExtensions } from '../../extensions/bank.ts'
import { wireOperations } from '../../extensions/bank-files/operations.ts'
import { noteBatch, setPayee } from '../../extensions/bank-files/payouts.ts'
import * as wire from '../../extensions/bank-files/wire.ts'
import { localCalls } from '../../platform/http/operation.ts'
import { writeKeyFile } from '../../platform/runtime/files.ts'
import * as timers from '../../platform/runtime/timers.ts'
import { createMemoryDatabase } from '../../platform/storage/memory-database.ts'
import { createTestNetwork, seedOfName } from '../../testing/client.ts'
import { admit, decideBlock, identify, openAccount, revoke } from '../../testing/parties/bank.ts'
import { channelsAt } from '../../testing/parties/bank-world.ts'
import { payWith, userKey, writeHome } from '../../testing/parties/homes.ts'
import { dyingAt, kept } from '../../testing/parties/stores.ts'
import { eventually } from '../../testing/waiting.ts'
import { Books } from '../accounts/books.ts'
import { Bank } from '../bank.ts'
import { BankContext } from '../context.ts'
import { openBankHome } from '../home.ts'
import { createRecoveryHooks } from '../recovery/hooks.ts'
import { fitsNote, sealNote, unsealNote } from './note.ts'
import { NoteStore } from './store.ts'

const alice = userKey('alice')
const account = toHex(alice.publicKey)
let net, folder, store, bank: Bank

async function start(database, recover = false) {
  await bank?.close()
  bank = await Bank.open({ extensions: bankExtensions, home: openBankHome(folder), database: kept(database), recover })
}

beforeEach(async () => {
  net = await createTestNetwork({ timing: { idleMs: 20 } })
  folder = writeHome(net, 'bank')
  store = createMemoryDatabase()
  await start(store)
  await openAccount(bank, net, 'user', 'alice', 100)
})

afterEach(async () => {
  vi.restoreAllMocks()
  await bank.close()
  await net.close()
})

const balance = (key = account) => bank.account(key).balance
const debit = (amount: bigint, reference = 'out', key = account) => bank.debit(key, createAmount(amount), reference)
const buy = (count: number) => bank.issueFinal({ holder: alice.publicKey, count })
const faults = async () => (await bank.books()).check.faults
const [behind, stopped] = [{ code: 'store_behind' }, { code: 'stopped' }]

/** Admits the bank's next key, and returns a function that puts it in with some settings. */
async function admitNextKey() {
  const seed = seedOfName('next key')
  const { certificate } = await identify(net, 'bank', 'bank', signingKeyFromSeed(seed))
  admit(net, certificate, 1n)
  return config => {
    writeHome(net, 'bank', { key: 'next.json', ...config })
    writeKeyFile(path.join(folder, 'next.json'), seed)
    fs.writeFileSync(path.join(folder, 'certificate.pem'), certificateToPem(certificate))
  }
}

it.for([
  ['a deposit', () => bank.deposit(account, createAmount(5n), 'in')],
  ['a debit', () => debit(100n)],
  ['an account', () => openAccount(bank, net, 'vendor', 'shop')],
  [
    'a key',
    async () => bank.openAccount((await identify(net, 'user', 'alice', userKey('next'), [account])).certificate),
  ],
] as const)('BN3, BN5: a copy that lacks %s does not start, and its recovery brings that back', async ([, book]) => {
  const copy = store.snapshot()
  await book()
  const balances = async () => (await bank.accounts()).map(({ key, balance }) => [key, balance])
  const before = await balances()
  await expect(start(copy)).rejects.toMatchObject(behind)
  for (const old of [copy, createMemoryDatabase()]) {
    await start(old, true)
    expect([await balances(), await faults(), bank.status().state]).toEqual([before, [], 'running'])
  }
})

it('BN1, BN2: wherever the bank dies in a debit, the repeat books it once, and no older copy passes', async () => {
  for (let write = 1, isCut = true; isCut; write++)
    for (const reaches of [false, true]) {
      const [before, copy] = [balance(), store.snapshot()]
      let disk = store
      await start({ ...kept(store), write: operations => disk.write(operations) })
      await bank.confirm()
      disk = dyingAt(store, write, reaches)
      const reference = `${write} ${reaches}`
      isCut = await debit(1n, reference).then(
        () => false,
        () => true,
      )
      await start(store)
      await debit(1n, reference)
      await expect(start(copy)).rejects.toMatchObject(behind)
      store = copy
      await start(store, true)
      await bank.confirm()
      expect([reference, balance(), await faults()]).toEqual([reference, before - 1n, []])
    }
})

it('BN4: wherever a recovery is cut off, a plain start pays nothing twice', async () => {
  const copy = store.snapshot()
  await bank.deposit(account, createAmount(20n), 'in')
  await debit(120n)
  for (let write = 1, isCut = true; isCut; write++) {
    const disk = copy.snapshot()
    isCut = await start(dyingAt(disk, write, false), true).then(
      () => false,
      () => true,
    )
    await start(disk).catch(() => start(disk, true))
    expect([write, balance(), await faults()]).toEqual([write, 0n, []])
  }
})

it('BN2: while the ledger is away, a booking says so, and its repeats add no records', async () => {
  const { atMost } = timers
  vi.spyOn(timers, 'atMost').mockImplementation((_, promise) => atMost(50, promise))
  const records = net.ledger.order.length
  net.ledger.isHolding = true
  for (const _ of [1, 2])
    await expect(debit(30n)).rejects.toMatchObject({ code: 'unreachable', fields: { reason: 'not_noted' } })
  vi.restoreAllMocks()
  net.ledger.release()
  expect(await debit(30n)).toMatchObject({ balance: 70n, bookedBefore: expect.any(Number) })
  expect(net.ledger.order).toHaveLength(records + 1)
})

it('BN2: a booking whose note the ledger refuses is not confirmed', async () => {
  net.ledger.passTo(bank.home.certificate.facts.notAfter + 1)
  await expect(debit(30n)).rejects.toMatchObject({
    code: 'unreachable',
    message: expect.stringContaining('certificate_dead'),
  })
})

it('BN2: the details of a notification are answered only after their note', async () => {
  const records = net.ledger.order.length
  await localCalls(wireOperations, bank).addDetails({ entries: [], finished: [{ mark: 'ab', title: '7' }] })
  expect(net.ledger.order).toHaveLength(records + 1)
})

it('BN6: a refund and a debit come back before the money that paid for them', async () => {
  const auditor = await openAccount(bank, net, 'auditor', 'auditor', 0, keyOf('auditor'))
  const shop = await openAccount(bank, net, 'vendor', 'shop', 60)
  const auditors = toHex(auditor.key.publicKey)
  const copy = store.snapshot()
  const payment = payWith(net.ledger.network, alice, (await buy(60)).tokens, { vendor: 'shop' })
  const answer = decideBlock(net.ledger, alice, [payment])
  await bank.redeem([answer], 'operator')
  const take = vi.spyOn(bank.context.shares, 'take')
  await bank.refund({ payment }, shop.certificate)
  expect(take).toHaveBeenCalledWith(toHex(shop.key.publicKey), expect.any(Number))
  await debit(50n, 'profit', auditors)
  await start(copy, true)
  expect([balance(), balance(auditors), await faults()]).toEqual([100n, 0n, [expect.stringContaining('owes 50')]])
  expect((await bank.redeem([answer], 'operator')).balance).toBe(10n)
  expect([(await bank.refund({ payment }, shop.certificate)).state, await faults()]).toEqual(['repeated', []])
})

it('BN4, BN7: notes under a key that the bank lacks block it, also after a restart, until that key is named', async () => {
  const copy = store.snapshot()
  await debit(90n)
  const rekey = await admitNextKey()
  rekey({})
  await start(copy, true)
  await start(copy)
  expect(await bank.missing()).toMatchObject([{ id: '3-0', advice: expect.stringContaining('formerKeys') }])
  await expect(buy(1)).rejects.toMatchObject(stopped)
  await expect(debit(1n, 'more')).rejects.toMatchObject(stopped)
  rekey({ formerKeys: [{ key: 'key.json', upTo: 3 }] })
  await start(copy, true)
  await buy(1)
  expect([balance(), await faults()]).toEqual([9n, []])
})

it("BN7: a thief's notes are never booked, and block nothing", async () => {
  const copy = store.snapshot()
  await debit(10n)
  // The thief runs a bank of its own with the key.
  await start(store.snapshot())
  await bank.deposit(account, createAmount(1_000n), 'made up')
  await bank.close()
  const rekey = await admitNextKey()
  revoke(net, bank.home.fingerprint)
  rekey({ formerKeys: [{ key: 'key.json', upTo: 3 }] })
  for (const own of [store, copy]) {
    await start(own, true)
    expect([balance(), bank.status().state]).toEqual([90n, 'running'])
    expect(await bank.books()).toMatchObject({ stolen: { publications: [4], amount: 0n }, check: { faults: [] } })
  }
})

it('BN5: a dismissal needs a reason, lifts the block, and holds in the next recovery', async () => {
  const copy = store.snapshot()
  const statement = { mark: 'ab', title: 'statement 7', file: 'kept/7.xml' }
  await bank.change(context => context.write(context.notes.putImport(statement)))
  const again = copy.snapshot()
  await start(copy, true)
  expect(await faults()).toEqual([expect.stringMatching(/3-1 .*statement 7, from kept\/7.xml/)])
  await expect(bank.dismiss('3-1', ' ')).rejects.toMatchObject({ code: 'bad_input' })
  await expect(bank.dismiss('3-2', 'lost')).rejects.toMatchObject({ code: 'not_found' })
  await expect(buy(1)).rejects.toMatchObject(stopped)
  await bank.dismiss('3-1', 'lost')
  await buy(1)
  await start(again, true)
  expect(await bank.context.notes.dismissals()).toMatchObject([{ id: '3-1', reason: 'lost' }])
  expect(bank.status().state).toBe('running')
})

it('BN5: a dismissed note stays unread in a recovery that has its key, because it may be booked by hand', async () => {
  const copy = store.snapshot()
  const again = copy.snapshot()
  await bank.deposit(account, createAmount(20n), 'in')
  const rekey = await admitNextKey()
  rekey({})
  await start(copy, true)
  await bank.deposit(account, createAmount(20n), 'from my records')
  await bank.dismiss('3-0', 'the key is lost')
  rekey({ formerKeys: [{ key: 'key.json', upTo: 3 }] })
  for (const old of [copy, again]) {
    await start(old, true)
    expect([balance(), bank.status().state, await faults()]).toEqual([120n, 'running', []])
  }
})

it('BN5: a dismissal lifts the block, whatever is wrong with its batch', async () => {
  const copy = store.snapshot()
  const batch = { id: 'foreign', number: 1, payouts: [] }
  await bank.change(context => context.write(context.notes.put({ kind: 'batch', id: batch.id, batch } as never)))
  await start(copy, true)
  expect(await bank.missing()).toMatchObject([{ id: '3-1', advice: expect.stringContaining('is no batch of') }])
  await bank.dismiss('3-1', 'not ours')
  expect(bank.status().state).toBe('running')
})

it('BN5: an IBAN comes back that has corrected one from a clock that was ahead', async () => {
  vi.spyOn(wire, 'realAccountOf').mockReturnValue({ iban: 'DE89370400440532013000' } as never)
  const copy = store.snapshot()
  const set = (iban: string, time: number) =>
    bank.change(context => setPayee(context, { account, iban, holder: 'Alice', time }))
  const ahead = Date.now() + 3_600_000
  await set('NL91ABNA0417164300', ahead)
  await set('BE68539007547034', Date.now())
  const again = copy.snapshot()
  // The second recovery comes when the wrong time has passed.
  for (const [old, now] of [
    [copy, Date.now()],
    [again, ahead + 1],
  ] as const) {
    vi.spyOn(Date, 'now').mockReturnValue(now)
    await start(old, true)
    expect([await bank.context.wires.payees(), await bank.missing()]).toMatchObject([
      [{ iban: 'BE68539007547034' }],
      [],
    ])
  }
})

it('BN8: a store from before notes gets one, and its older copies say what they cannot know', async () => {
  await bank.close()
  await net.close()
  net = await createTestNetwork({ timing: { idleMs: 20 } })
  folder = writeHome(net, 'bank')
  store = createMemoryDatabase()
  const nothing = { type: 'delete', key: Uint8Array.of(0xfe) } as const
  vi.spyOn(NoteStore.prototype, 'put').mockReturnValue([])
  vi.spyOn(NoteStore.prototype, 'putStanding').mockReturnValue(nothing)
  await start(store)
  await openAccount(bank, net, 'user', 'alice', 100)
  const copy = store.snapshot()
  await debit(60n)
  vi.restoreAllMocks()

  await start(store)
  await eventually(() => expect(bank.status()).toMatchObject({ state: 'running', publications: 1 }))
  await expect(start(copy)).rejects.toMatchObject(behind)
  for (const old of [createMemoryDatabase(), copy]) {
    await start(old, true)
    await bank.confirm()
    expect(await bank.missing()).toMatchObject([{ kind: 'unnoted' }])
  }
  await start(copy)
  await expect(buy(1)).rejects.toMatchObject(stopped)
  await debit(60n)
  await bank.dismiss((await bank.missing())[0]!.id, 'booked from my list')
  await buy(40)
})

/** The books of a store as `--offline` opens them. */
const offline = database =>
  new Books(
    new BankContext(bank.home, kept(database), () => {}, {
      extensions: bankExtensions,
      allowsSpending: true,
      isForCommand: true,
      createRecoveryHooks,
    }),
  )
const noting = item => books => books.change(({ notes }) => books.context.write(notes.put(item)))

it.for([
  ['debit', books => books.debit(account, createAmount(100n), 'again')],
  ['deposit', books => books.deposit(account, createAmount(7n), 'in')],
  ...['vendor_refund', 'account', 'payee', 'batch', 'decision', 'import', 'dismissal'].map(kind => [
    kind,
    noting({ kind }),
  ]),
] as [string, (books: Books) => Promise<unknown>][])(
  'BN9: an old copy with an unconfirmed %s is not recovered',
  async ([kind, book]) => {
    const [copy, earlier] = [store.snapshot(), store.snapshot()]
    await bank.deposit(account, createAmount(5n), 'in')
    await debit(100n)
    await book(offline(copy))
    const records = net.ledger.order.length
    const refusal = { ...behind, message: expect.stringMatching(new RegExp(`never confirmed.*: ${kind}$`)) }
    for (const _ of [1, 2]) await expect(start(copy, true)).rejects.toMatchObject(refusal)
    await expect(start(copy)).rejects.toMatchObject(behind)
    await expect(book(offline(copy))).rejects.toMatchObject(behind)
    await start(earlier, true)
    expect([balance(), await faults(), net.ledger.order.length]).toEqual([5n, [], records])
  },
)

it('BN9: an unconfirmed debit does not take money that has bought tokens', async () => {
  const copy = store.snapshot()
  await buy(100)
  await offline(copy).debit(account, createAmount(100n), 'out')
  await expect(start(copy, true)).rejects.toMatchObject({ fields: { reason: 'unconfirmed_bookings' } })
})

it('BN9: a copy from the middle of a booking is recovered, wherever that recovery is cut off', async () => {
  const copies = []
  const write = operations => store.write(operations).then(() => void copies.push(store.snapshot()))
  await start({ ...kept(store), write })
  copies.length = 0
  await debit(10n)
  const during = copies.splice(0)
  await debit(20n, 'later')
  for (const copy of during) {
    await start(copy.snapshot(), true)
    expect([balance(), await faults()]).toEqual([70n, []])
  }
  for (let at = 1, isCut = true; isCut; at++) {
    const disk = during[0].snapshot()
    isCut = await start(dyingAt(disk, at, false), true).then(
      () => false,
      () => true,
    )
    await start(disk, true)
    expect([at, balance()]).toEqual([at, 70n])
  }
})

it('BN5: a recovered booking tells when it was first booked', async () => {
  const copy = store.snapshot()
  await debit(10n)
  const { time } = (await bank.statement(account)).at(-1)!
  await start(copy, true)
  expect([await debit(10n), (await bank.statement(account)).at(-1)]).toMatchObject([
    { bookedBefore: time },
    { bookedAt: time },
  ])
})

it('BN4, BN5: a missing import holds the credits, and its file makes no second note', async () => {
  const [copy, again] = [store.snapshot(), store.snapshot()]
  const importIt = () => bank.change(context => context.write(context.notes.putImport({ mark: 'ab', title: '7' })))
  await importIt()
  await start(copy, true)
  await expect(bank.resumeCredits()).rejects.toMatchObject(stopped)
  await importIt()
  expect(await bank.resumeCredits()).toBe(true)
  await start(again, true)
  expect(await bank.missing()).toHaveLength(1)
})

it('items fill as many notes as they need, and a batch that fits none is named', async () => {
  const copy = store.snapshot()
  const text = (length: number) => Buffer.from(crypto.getRandomValues(new Uint8Array(length))).toString('hex')
  const payouts = Array.from({ length: 6 }, () => ({ holder: text(60_000) }))
  const large = { kind: 'batch', id: 'large', batch: { payouts } } as never
  expect(fitsNote(large)).toBe(false)
  await bank.change(({ notes }) => {
    const imports = [1, 2, 3, 4, 5, 6].flatMap(at => notes.putImport({ mark: `${at}`, title: text(60_000) }))
    return bank.context.write([...imports, ...noteBatch(bank.context, large)])
  })
  await start(copy, true)
  const missing = await bank.missing()
  expect(missing.map(({ id }) => id)).toEqual(['3-1', '3-2', '3-3', '3-4', '4-1', '4-2', '4-3'])
  expect(missing[6]).toMatchObject({ what: 'batch large', advice: expect.stringContaining('import its file') })
})

it('a note is known for one without its key, and read only with it', () => {
  const note = sealNote([{ kind: 'upgrade' }], keyOf('bank'))
  expect([isNote(note), isNote({ ...note, hashes: new Uint8Array(32) })]).toEqual([true, false])
  expect([unsealNote(note, keyOf('bank')), unsealNote(note, keyOf('auditor'))]).toEqual([
    [{ kind: 'upgrade' }],
    undefined,
  ])
})

it("tokens expire by the ledger's time, however far the bank's clock is ahead", async () => {
  writeHome(net, 'bank', { redemptionMs: 0 })
  await start(store)
  const { tokens, publication } = await buy(100)
  const later = tokens[0]!.group.expiry + 1
  const ledgerTime = vi.spyOn(bank.client, 'lookUp')
  const { lookUp } = Object.getPrototypeOf(bank.client)
  const now = Date.now()
  // The scripted validators share the bank's clock, so their time is put right here.
  ledgerTime.mockImplementation(async digest => ({ ...(await lookUp.call(bank.client, digest)), time: now }))
  vi.spyOn(Date, 'now').mockImplementation(() => later + Math.floor(performance.now()))
  await eventually(() => expect(ledgerTime.mock.settledResults.length).toBeGreaterThan(1), 15_000)
  expect([balance(), bank.context.tokens.tokenUse(publication)!.counts.expired]).toEqual([0n, 0])
  ledgerTime.mockRestore()
  await eventually(() => expect(balance()).toBe(100n), 15_000)
})

it('BN11: a withheld publication of a lost store buys no tokens with money that has gone into a channel', async () => {
  await openAccount(bank, net, 'vendor', 'shop')
  const copy = store.snapshot()
  const submit = vi.spyOn(bank.client, 'submit').mockRejectedValue(new Error('withheld'))
  await expect(buy(100)).rejects.toThrow('withheld')
  const [withheld] = submit.mock.calls[0]!
  await start(copy)
  const parties = { client: alice, vendor: userKey('shop'), bank: keyOf('bank') }
  const terms = { network: net.ledger.network, bank: bank.home.fingerprint }
  const openChannel = (openBy: number) => channelsAt(bank).open(createTestChannel(parties, { ...terms, openBy }))
  await openChannel(Date.now() + 60_000)
  expect((await bank.client.submit(withheld)).verdict.refusal).toBe('number_used')
  // only the first channel after a start costs a note
  await openChannel(Date.now() + 70_000)
  expect([bank.status().publications, balance(), await faults()]).toEqual([withheld.record.number, 40n, []])
})
