import * as path from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, it, type MockInstance, onTestFinished, vi } from 'vitest'
import { toHex } from '../../../proto/bytes.ts'
import { sha256Hex } from '../../../proto/crypto/hash.ts'
import type { SigningKey } from '../../../proto/crypto/keys.ts'
import { createAmount } from '../../../proto/money.ts'
import { Members } from '../../../proto/payment/members.ts'
import { decodeRecord, signRecord } from '../../../proto/records.ts'
import { signStatement, type Transfer } from '../../../proto/statements.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import type { LooseToken } from '../../../proto/token.ts'
import { decodeRecordAnswer, encodeRecordAnswer } from '../../../proto/wire/client-messages.ts'
import { bankExtensions } from '../../extensions/bank.ts'
import type { Database } from '../../platform/storage/database.ts'
import { createMemoryDatabase, type MemoryDatabase } from '../../platform/storage/memory-database.ts'
import { createTestNetwork, TestLedger, type TestNetwork } from '../../testing/client.ts'
import { decideBlock, identify, openAccount } from '../../testing/parties/bank.ts'
import { payWith, returnWith, userKey, writeHome } from '../../testing/parties/homes.ts'
import { dyingAt, kept } from '../../testing/parties/stores.ts'
import { Stall } from '../../testing/stall.ts'
import { atOneMoment, eventually, until } from '../../testing/waiting.ts'
import { Bank, type BankOptions } from '../bank.ts'
import { openBankHome } from '../home.ts'
import { OwnRecords } from '../tokens/own-records.ts'
import { BankStore } from '../tokens/store.ts'
import { expireTokens } from '../tokens/token-use.ts'
import { AccountStore } from './account-store.ts'
import { transfers } from './account-tables.ts'
import type { BankEntry } from './accounts.ts'

let net: TestNetwork
let folder: string
/** The store of the one bank that all tests use, so that its record numbers continue from test to test. */
const database: MemoryDatabase = createMemoryDatabase()
let bank: Bank
const logged: { readonly kind: string }[] = []
const auditorKey = keyOf('auditor')
const auditor = toHex(auditorKey.publicKey)

async function openBank(options: Partial<BankOptions> = {}): Promise<Bank> {
  return Bank.open({
    extensions: bankExtensions,
    home: openBankHome(folder),
    database,
    log: event => logged.push(event),
    ...options,
  })
}

beforeAll(async () => {
  net = await createTestNetwork({ moreAuditors: ['auditor-2'] })
  folder = writeHome(net, 'bank')
  bank = await openBank()
  await openAccount(bank, net, 'auditor', 'auditor', 0, auditorKey)
})

beforeEach(() => {
  logged.length = 0
})

afterAll(async () => {
  // whatever happened, the books balance
  expect((await bank.books()).check).toEqual({ sum: 0n, holds: true, faults: [] })
  await bank.close()
  await net.close()
})

let users = 0

/** Creates a user with this much money and this many tokens. */
async function user(money: number, count: number): Promise<{ key: SigningKey; account: string; tokens: LooseToken[] }> {
  users += 1
  const key = userKey(`saver ${users}`)
  await openAccount(bank, net, 'user', `saver-${users}`, money, key)
  const tokens = count === 0 ? [] : [...(await bank.issueFinal({ holder: key.publicKey, count })).tokens]
  return { key, account: toHex(key.publicKey), tokens }
}

const balanceOf = (account: string): bigint => bank.account(account).balance
const pay = (key: SigningKey, ...tokens: LooseToken[]) => payWith(net.ledger.network, key, tokens)
const order = (number: number): string => number.toString(16).padStart(32, '0')

function giveBack(key: SigningKey, tokens: readonly LooseToken[]) {
  return returnWith(net.ledger.network, key, tokens)
}

const redeem = (...answers: Uint8Array[]) => bank.redeem(answers, 'operator')

/** Creates a vendor and gives the auditor 5 units. Returns a call that has the bank pay them to the vendor. */
async function orderFor(name: string) {
  const vendor = userKey(name)
  await openAccount(bank, net, 'vendor', name, 0, vendor)
  await bank.deposit(auditor, createAmount(5n), `float for ${name}`)
  const { certificate } = await identify(net, 'auditor', 'auditor', auditorKey)
  const payload = sha256Hex(Buffer.from(`a payment to ${name}`))
  const { fingerprint: signer } = bank.home.members.named('auditor', 'auditor').certificates[0]!
  const heading = { network: net.ledger.network, signer, payload, time: Date.now() }
  const order: Transfer = { kind: 'transfer', ...heading, bank: 'bank', payee: vendor.publicKey, amount: 5n }
  const transfer = () => bank.transfer([signStatement(order, auditorKey)], certificate)
  return { transfer, payload, certificate, account: toHex(vendor.publicKey) }
}

describe('a bank that is still writing', () => {
  it('a transfer lists it for an auditor that has lost its store', async () => {
    const { transfer, payload, certificate } = await orderFor('slow-vendor')
    const stall = new Stall(database)
    const paying = transfer()
    expect(await stall.holdsUp(bank.transfersOf(certificate, { payment: payload }))).toHaveLength(1)
    await paying
  })

  it('an order lists it for a wallet that has lost its store', async () => {
    const { publicKey: holder } = (await user(1, 0)).key
    const stall = new Stall(database)
    const issuing = bank.issueFinal({ holder, count: 1 })
    await stall.reached()
    expect(await stall.holdsUp(bank.ordersOf(holder))).toHaveLength(1)
    await issuing
  })

  it('that it is to publish submits nothing, however often it is asked', async () => {
    await bank.issue({ holder: (await user(1, 0)).key.publicKey, count: 1 })
    const submit = vi.spyOn(OwnRecords.prototype, 'submit')
    onTestFinished(() => submit.mockRestore())
    const stall = new Stall(database)
    const publishing = Promise.all([bank.publish(), bank.publish()])
    await stall.holdsUp(until(() => submit.mock.calls.length))
    await publishing
  })
})

describe('a bank that stops at any write', () => {
  async function reopen(options: Partial<BankOptions> = {}): Promise<void> {
    await bank.close()
    database.crash()
    bank = await openBank(options)
  }

  /** Opens the bank on a store that takes this many writes after those of the start. */
  async function reopenToStopAfter(writes: number): Promise<void> {
    let store: Database = database
    await reopen({ database: { ...kept(database), write: ops => store.write(ops) } })
    store = dyingAt(database, writes + 1, false)
  }

  it('neither loses nor doubles the money of a withdrawal, which gives the same tokens when it is repeated', async () => {
    const { key, account } = await user(100, 0)
    // the debit, the publication, the mark that it is to be published, and the answer
    for (let writes = 0; writes < 4; writes++) {
      const wanted = { holder: key.publicKey, count: 3, order: order(writes) }
      await reopenToStopAfter(writes)
      await expect(bank.issueFinal(wanted)).rejects.toMatchObject({ code: 'stopped' })
      await reopen()
      expect(balanceOf(account)).toBe(BigInt(100 - 3 * writes - (writes === 0 ? 0 : 3)))
      expect((await bank.books()).openOrders.count).toBe(0)
      const handed = await bank.issueFinal(wanted)
      expect(handed.tokens).toHaveLength(3)
      expect(balanceOf(account)).toBe(BigInt(100 - 3 * (writes + 1)))
      await reopen()
      expect(await bank.issueFinal(wanted)).toEqual(handed)
    }
    expect((await bank.books()).check.holds).toBe(true)
  })

  it('stops between a debit and its publication, and goes on', async () => {
    const { key, account } = await user(4_000, 0)
    const wanted = { holder: key.publicKey, count: 4_000, order: order(1) }
    net.ledger.isHolding = true
    const stopped = expect(bank.issueFinal(wanted)).rejects.toMatchObject({ code: 'stopped' })
    await eventually(() => expect(balanceOf(account)).toBe(0n), 1_000, 1)
    await reopen()
    await stopped
    net.ledger.release()
    expect(balanceOf(account)).toBe(0n)
    expect((await bank.issueFinal(wanted)).tokens).toHaveLength(4_000)
    expect((await bank.books()).check.holds).toBe(true)
  })

  it('confirms no account, deposit or redemption that is not on its disk', async () => {
    const { key, account, tokens } = await user(1, 1)
    const answer = decideBlock(net.ledger, key, [pay(key, tokens[0]!)])
    const { certificate } = await identify(net, 'vendor', 'late')
    for (const call of [
      () => bank.openAccount(certificate),
      () => bank.deposit(account, createAmount(1n), 'late'),
      () => redeem(answer),
    ]) {
      await reopenToStopAfter(0)
      await expect(call()).rejects.toMatchObject({ code: 'stopped' })
    }
    await reopen()
  })

  it('confirms a new key only once the move of its money is on its disk', async () => {
    const { account } = await user(5, 0)
    const { certificate } = await identify(net, 'user', bank.account(account).name, userKey('next key'), [account])
    // the new account comes first
    await reopenToStopAfter(1)
    await expect(bank.openAccount(certificate)).rejects.toMatchObject({ code: 'stopped' })
    await reopen()
    expect([(await bank.openAccount(certificate)).balance, balanceOf(account)]).toEqual([5n, 0n])
  })

  it('confirms a transfer only once that is on its disk, and pays it once', async () => {
    const { transfer, account } = await orderFor('kiosk')
    await bank.deposit(auditor, createAmount(5n), 'enough to pay twice')
    await reopenToStopAfter(0)
    await expect(transfer()).rejects.toMatchObject({ code: 'stopped' })
    for (const state of ['paid', 'repeated']) {
      await reopen()
      expect((await transfer()).results).toMatchObject([{ state }])
      expect(balanceOf(account)).toBe(5n)
    }
  })

  it('refunds a return once', async () => {
    const { key, account, tokens } = await user(10, 4)
    for (let writes = 0; writes < 2; writes++) {
      const back = giveBack(key, [tokens[writes]!])
      await reopenToStopAfter(writes)
      await expect(bank.returnTokens(back)).rejects.toMatchObject({ code: 'stopped' })
      await reopen()
      const returned = await bank.returnTokens(back)
      expect(returned).toMatchObject({ refunded: 1 })
      expect(await bank.returnTokens(back)).toEqual(returned)
      expect(balanceOf(account)).toBe(BigInt(7 + writes))
    }
  })

  it('gives the money back where the ledger refuses the tokens', async () => {
    const { key, account } = await user(10, 0)
    const home = openBankHome(folder)
    await reopen({ home: { ...home, own: { ...home.own, lifetime: { payByMs: 1, settlementMs: 1 } } } })
    const wanted = { holder: key.publicKey, count: 4, order: order(99) }
    net.ledger.isHolding = true
    const refused = expect(bank.issueFinal(wanted)).rejects.toMatchObject({ code: 'times' })
    await eventually(async () => expect((await bank.publications()).at(-1)?.expiry).toBeLessThan(Date.now()))
    net.ledger.release()
    await refused
    expect(balanceOf(account)).toBe(10n)
    await expect(bank.issueFinal(wanted)).rejects.toMatchObject({ code: 'times' })
    expect((await bank.statement(account)).map(({ kind, amount }) => [kind, amount])).toEqual([
      ['deposit', 10n],
      ['issue', -4n],
      ['refund', 4n],
    ])
    await reopen()
    expect((await bank.issueFinal({ ...wanted, order: order(100) })).tokens).toHaveLength(4)
    expect((await bank.books()).check.holds).toBe(true)
  })

  it('is refused unless the ledger knows it, and with a wrong config', async () => {
    const home = openBankHome(folder)
    const stranger = { ...home, members: new Members({ members: [] }), store: path.join(folder, 'other-store') }
    await expect(Bank.open({ extensions: bankExtensions, home: stranger })).rejects.toMatchObject({
      code: 'not_admitted',
    })
    writeHome(net, 'bank', { policy: { auditor: 'auditor' }, redemptionMs: 7 })
    expect(openBankHome(folder).own).toMatchObject({
      policy: { auditor: 'auditor', minimumBlockSize: 1 },
      redemptionMs: 7,
    })
    for (const wrong of [{ policy: { minimumBlockSize: 3 } }, { policy: { auditor: '' } }]) {
      writeHome(net, 'bank', wrong)
      expect(() => openBankHome(folder)).toThrow(expect.objectContaining({ code: 'bad_config' }))
    }
    writeHome(net, 'bank')
  })
})

it('paying a vendor without a signed order is a fault of the books', async () => {
  const { transfer, payload } = await orderFor('stall')
  await transfer()
  expect((await bank.books()).check.faults).toEqual([])
  const { key } = transfers.delete([auditor, payload])
  const value = database.get(key)!
  await database.write([{ type: 'delete', key }])
  const { faults } = (await bank.books()).check
  await database.write([{ type: 'put', key, value }])
  expect(faults).toEqual([expect.stringMatching(/^entry \d+ pays a vendor without an order$/)])
})

it('goes on while its journal is checked, and the books show what has happened meanwhile', async () => {
  const { account } = await user(10, 0)
  const { entries } = await bank.books()
  const { journal } = AccountStore.prototype
  const spy = vi.spyOn(AccountStore.prototype, 'journal').mockImplementation(async function* (
    this: AccountStore,
    after,
  ) {
    yield* journal.call(this, after)
    if (after === 0) await bank.deposit(account, createAmount(1n), 'during the check')
  })
  const books = await bank.books().finally(() => spy.mockRestore())
  expect(books).toMatchObject({ entries: entries + 1, check: { faults: [] } })
})

it('a journal, a balance or a count of tokens that was changed is a fault of the books', async () => {
  const { account, tokens } = await user(10, 2)
  const faultsWith = async (spy: MockInstance) => (await bank.books().finally(() => spy.mockRestore())).check.faults
  const { journal, balanceOf: stored } = AccountStore.prototype
  const last = (await bank.books()).entries
  const changing = (change: (entry: BankEntry) => BankEntry) =>
    vi.spyOn(AccountStore.prototype, 'journal').mockImplementation(async function* (this: AccountStore, after) {
      for await (const entry of journal.call(this, after)) yield entry.number === last ? change(entry) : entry
    })
  expect(await faultsWith(changing(entry => ({ ...entry, number: last + 1 })))).toEqual([
    `entry ${last + 1} where ${last} belongs`,
  ])
  expect(await faultsWith(changing(entry => ({ ...entry, kind: 'transfer', reference: 'no payment' })))).toEqual([
    `entry ${last} pays a vendor without an order`,
  ])
  const unpaid = changing(entry => ({
    ...entry,
    postings: entry.postings.with(0, { account, amount: -1n, balance: 8n }),
  }))
  const differs = `${account} holds what the journal does not give`
  expect(await faultsWith(unpaid)).toEqual([
    `entry ${last} leaves 8 on ${account}, not 9`,
    `the postings of entry ${last} (issue) sum to 1`,
    differs,
  ])
  const richer = vi.spyOn(AccountStore.prototype, 'balanceOf').mockImplementation(function (this: AccountStore, key) {
    return key === account ? 11n : stored.call(this, key)
  })
  expect(await faultsWith(richer)).toEqual([differs, 'all balances sum to 3'])
  const { tokenUses } = BankStore.prototype
  const fewer = vi.spyOn(BankStore.prototype, 'tokenUses').mockImplementation(function (this: BankStore, read) {
    return tokenUses.call(this, (at, use) => read(at, at === tokens[0]!.group.publication ? expireTokens(use) : use))
  })
  expect(await faultsWith(fewer)).toEqual([
    expect.stringMatching(/^the books owe \d+ for tokens, and \d+ are outstanding$/),
  ])
})

describe('money', () => {
  it('is debited once for orders that come together, and never below zero', async () => {
    const { key, account } = await user(5, 0)
    const wanted = { holder: key.publicKey, count: 5, order: order(1) }
    const [first, second] = await Promise.all([bank.issueFinal(wanted), bank.issueFinal(wanted)])
    expect(second).toEqual(first)
    expect(balanceOf(account)).toBe(0n)
    await expect(bank.issue({ ...wanted, count: 4 })).rejects.toMatchObject({ code: 'conflict' })
    await expect(bank.issue({ ...wanted, order: order(2), count: 1 })).rejects.toMatchObject({
      code: 'insufficient_funds',
      fields: { balance: '0', needed: '1' },
    })
    await expect(bank.issue({ holder: userKey('nobody').publicKey, count: 1 })).rejects.toMatchObject({
      code: 'no_account',
    })
    const rich = await user(7, 0)
    const orders = Array.from({ length: 10 }, (_, i) =>
      bank.issueFinal({ holder: rich.key.publicKey, count: 1, order: order(i) }),
    )
    const outcomes = await Promise.allSettled(orders)
    expect(outcomes.filter(({ status }) => status === 'fulfilled')).toHaveLength(7)
    expect(balanceOf(rich.account)).toBe(0n)
  })

  it('does not come back for a token that the bank has paid for while the ledger took it back', async () => {
    const { key, account, tokens } = await user(1, 1)
    // malicious validators sign a second history, in which it was spent
    const lies = new TestLedger(net.genesis)
    for (const bytes of net.ledger.records.values())
      if (decodeRecord(bytes).record.kind === 'publication') lies.take(bytes)
    net.ledger.isHolding = true
    const submit = vi.spyOn(bank.client, 'submit')
    const returning = bank.returnTokens(giveBack(key, tokens))
    await until(() => submit.mock.calls.length > 0, 1_000).finally(() => submit.mockRestore())
    await redeem(decideBlock(lies, key, [pay(key, ...tokens)]))
    net.ledger.release()
    await returning
    expect(balanceOf(account)).toBe(0n)
    expect(logged).toContainEqual(expect.objectContaining({ what: 'returned and used before' }))
  })

  it('is not moved by a certificate that claims to replace the key of somebody else', async () => {
    const { account } = await user(5, 0)
    for (const [role, name] of [
      ['user', 'heir'],
      ['vendor', bank.account(account).name],
    ] as const) {
      const { certificate } = await identify(net, role, name, userKey(`heir as ${role}`), [account])
      expect([(await bank.openAccount(certificate)).balance, balanceOf(account)]).toEqual([0n, 5n])
    }
  })

  it('is not booked for what cannot be named, or for somebody without an account', async () => {
    const { account, key } = await user(5, 0)
    for (const reference of ['', 'x'.repeat(257), 'two\nlines'])
      await expect(bank.deposit(account, createAmount(1n), reference)).rejects.toMatchObject({
        fields: { field: 'reference' },
      })
    for (const [field, wrong] of [
      ['order', 'AB'.repeat(16)],
      ['count', 1.5],
    ] as const)
      await expect(bank.issue({ holder: key.publicKey, count: 1, [field]: wrong })).rejects.toMatchObject({
        code: 'bad_input',
        fields: { field },
      })
    await expect(bank.statement('ab'.repeat(32))).rejects.toMatchObject({ code: 'no_account' })
    const { certificate } = await identify(net, 'bank', 'gold')
    await expect(bank.openAccount(certificate)).rejects.toThrow('a bank has no account')
  })

  it('comes back for unspent tokens only', async () => {
    const { key, account, tokens } = await user(10, 5)
    decideBlock(net.ledger, key, [pay(key, tokens[0]!)])
    const { tokens: verdicts } = await bank.returnTokens(giveBack(key, [tokens[0]!, tokens[1]!]))
    expect(verdicts.map(({ verdict }) => verdict)).toEqual(['10', '11'])
    expect(balanceOf(account)).toBe(6n)
    const publication = tokens[0]!.group.publication
    const row = (await bank.books()).outstandingTokens.find(of => of.publication === publication)
    expect(row).toMatchObject({ issued: 5, returned: 1, redeemed: 0, outstanding: 4 })
  })
})

describe('redemption', () => {
  it('is for the decided blocks of one auditor that has an account', async () => {
    const { key, tokens } = await user(2, 2)
    const { ledger, genesis } = net
    const { fingerprint } = genesis.members.find(({ name }) => name === 'auditor-2')!.certificate
    const first = decideBlock(ledger, key, [pay(key, tokens[0]!)])
    const second = decideBlock(
      ledger,
      key,
      [payWith(ledger.network, key, [tokens[1]!], { auditor: 'auditor-2' })],
      false,
      fingerprint,
    )
    await expect(redeem(second)).rejects.toMatchObject({ code: 'no_account', fields: { account: 'auditor-2' } })
    await openAccount(bank, net, 'auditor', 'auditor-2', 0, keyOf('auditor-2'))
    await expect(redeem(first, second)).rejects.toThrow('blocks of two auditors')
    await expect(redeem()).rejects.toThrow('no answers')
    const { record } = decodeRecord(ledger.records.get((await redeem(first)).results[0]!.record)!)
    const refused = ledger.take(signRecord({ ...record, previous: 'ab'.repeat(32) }, auditorKey).bytes)
    await expect(redeem(encodeRecordAnswer(ledger.answers.get(refused)!))).rejects.toThrow(
      /no token block that the ledger decided/,
    )
    expect(await redeem(second)).toMatchObject({ balance: 1n })
  })

  it('pays for consumed tokens, each once', async () => {
    const { key, tokens } = await user(10, 8)
    const before = balanceOf(auditor)
    const answer = decideBlock(net.ledger, key, [pay(key, tokens[0]!, tokens[1]!), pay(key, tokens[2]!)])
    const { results, balance } = await redeem(answer)
    expect(results).toMatchObject([{ user: toHex(key.publicKey), number: 1, tokens: 3, amount: 3n, state: 'redeemed' }])
    expect(balance).toBe(before + 3n)
    expect((await redeem(answer, answer)).results.map(({ state, amount }) => [state, amount])).toEqual([
      ['repeated', 3n],
      ['repeated', 3n],
    ])
    // the duplicate beside them releases the pending transaction's tokens
    const released = decideBlock(net.ledger, key, [pay(key, tokens[3]!), pay(key, tokens[4]!, tokens[0]!)], true)
    expect((await redeem(released)).results).toMatchObject([{ tokens: 1, amount: 1n }])
    const nothing = decideBlock(net.ledger, key, [pay(key, tokens[5]!, tokens[0]!)], true)
    expect((await redeem(nothing)).results).toMatchObject([{ tokens: 0, amount: 0n, state: 'redeemed' }])
    expect((await redeem(nothing)).results).toMatchObject([{ tokens: 0, amount: 0n, state: 'repeated' }])
    // the released token is then spent
    const spent = decideBlock(net.ledger, key, [pay(key, tokens[4]!)])
    expect((await redeem(spent)).results).toMatchObject([{ tokens: 1 }])
    expect(balanceOf(auditor)).toBe(before + 5n)
  })

  it('passes on to the holder what the auditor has given up under a revoked key: once, and only what it was paid', async () => {
    const { key, account, tokens } = await user(5, 5)
    const { certificate } = await identify(net, 'auditor', 'auditor', auditorKey)
    const payments = [pay(key, tokens[0]!), pay(key, tokens[0]!, tokens[1]!, tokens[2]!), pay(key, tokens[3]!)]
    const answer = decideBlock(net.ledger, key, [
      ...payments,
      { ...pay(key, tokens[4]!), signature: new Uint8Array(64) },
    ])
    const before = balanceOf(auditor)
    // a thief of the auditor's key may have come first
    const givenUp = { [(await redeem(answer)).results[0]!.record]: [1, 1, 3, 9] }
    await expect(bank.redeem([answer], 'operator', givenUp)).rejects.toMatchObject({ code: 'wrong_role' })
    expect((await bank.redeem([answer], certificate, givenUp)).results).toMatchObject([{ amount: 4n }])
    const isRevoked = vi.spyOn(bank.home.members, 'isRevoked').mockReturnValue(true)
    onTestFinished(() => isRevoked.mockRestore())
    const { results } = await bank.redeem([answer, answer], certificate, givenUp)
    expect(results.map(({ amount }) => amount)).toEqual([2n, 2n])
    expect([balanceOf(account), balanceOf(auditor)]).toEqual([2n, before + 2n])
  })

  it('refuses what is not proved, not this auditor’s, or contradicts what was paid before', async () => {
    const { key, tokens } = await user(10, 4)
    const before = balanceOf(auditor)
    const answer = decideBlock(net.ledger, key, [pay(key, tokens[0]!, tokens[1]!)])
    const other = await openAccount(bank, net, 'auditor', 'other', 0, userKey('other auditor'))
    await expect(bank.redeem([answer], other.certificate)).rejects.toMatchObject({ code: 'wrong_role' })
    const decoded = decodeRecordAnswer(answer)
    const forged = encodeRecordAnswer({ ...decoded, finality: decoded.finality.map(byte => byte ^ 1) })
    await expect(redeem(forged)).rejects.toMatchObject({ code: 'bad_proof' })
    const publication = [...net.ledger.answers.values()][0]!
    await expect(redeem(encodeRecordAnswer(publication))).rejects.toMatchObject({ code: 'bad_input' })
    // malicious validators sign a second history of the same network, in which token 1 was spent differently
    const lies = new TestLedger(net.genesis)
    for (const bytes of net.ledger.records.values())
      if (decodeRecord(bytes).record.kind === 'publication') lies.take(bytes)
    expect(await redeem(answer)).toMatchObject({ balance: before + 2n })
    const lie = decideBlock(lies, key, [pay(key, tokens[1]!, tokens[2]!)])
    await expect(redeem(lie)).rejects.toMatchObject({ code: 'conflict', fields: { serial: expect.any(String) } })
    expect(logged.map(({ kind }) => kind)).toContain('contradiction')
    expect(balanceOf(auditor)).toBe(before + 2n)
    // all or nothing: the bank did not pay for the valid one beside the false answer either
    const good = decideBlock(net.ledger, key, [pay(key, tokens[3]!)])
    await expect(redeem(good, lie)).rejects.toMatchObject({ code: 'conflict' })
    expect((await redeem(good)).results).toMatchObject([{ state: 'redeemed' }])
  })
})

describe('tokens that expire unspent', () => {
  it('go back to their holder, and are paid for all the same when they were spent in time', async () => {
    const { key, account, tokens } = await user(10, 6)
    const before = balanceOf(auditor)
    const { publication, expiry } = tokens[0]!.group
    const early = decideBlock(net.ledger, key, [pay(key, tokens[0]!)])
    const late = decideBlock(net.ledger, key, [pay(key, tokens[1]!, tokens[2]!)])
    const back = giveBack(key, [tokens[3]!])
    await redeem(early)
    const row = async () => (await bank.books()).outstandingTokens.find(of => of.publication === publication)
    expect(await bank.expireDue(expiry)).not.toContain(publication)
    const booked = new Stall(database).holdsUp(bank.expireDue(expiry + bank.home.own.redemptionMs))
    expect(await booked).toContain(publication)
    expect(await bank.expireDue(expiry * 2)).toEqual([])
    expect(await row()).toMatchObject({ redeemed: 1, expired: 5, outstanding: 0 })
    expect((await redeem(late)).results).toMatchObject([{ tokens: 2, amount: 2n, state: 'redeemed' }])
    expect(await row()).toMatchObject({ redeemed: 3, expired: 3, outstanding: 0 })
    await bank.returnTokens(back)
    expect(await row()).toMatchObject({ redeemed: 3, returned: 1, expired: 2, outstanding: 0 })
    expect([balanceOf(auditor), balanceOf(account)]).toEqual([before + 3n, 7n])
    expect((await bank.books()).check.holds).toBe(true)
  })

  it('are not booked while they are unpublished, since their order may yet be refunded', async () => {
    const { key } = await user(2, 0)
    const { publication } = await bank.issue({ holder: key.publicKey, count: 2 })
    const expireAll = () => bank.expireDue(Number.MAX_SAFE_INTEGER)
    expect(await expireAll()).not.toContain(publication)
    await bank.publish()
    expect(await expireAll()).toContain(publication)
  })

  it('are booked by a timer, also after a start', async () => {
    const short = { lifetime: { payByMs: 400, settlementMs: 1 }, redemptionMs: 0 }
    const home = openBankHome(folder)
    await bank.close()
    database.crash()
    bank = await openBank({ home: { ...home, own: { ...home.own, ...short } } })
    const { tokens } = await atOneMoment(() => user(3, 2))
    const expired = async (of: LooseToken[]): Promise<number | undefined> =>
      (await bank.books()).outstandingTokens.find(row => row.publication === of[0]!.group.publication)?.expired
    await eventually(async () => expect(await expired(tokens)).toBe(2), 5_000, 50)
    const { tokens: more } = await atOneMoment(() => user(3, 3))
    await bank.close()
    database.crash()
    await eventually(() => expect(Date.now()).toBeGreaterThan(more[0]!.group.expiry), 5_000)
    bank = await openBank({ home: { ...home, own: { ...home.own, redemptionMs: 0 } } })
    await eventually(async () => expect(await expired(more)).toBe(3), 5_000, 50)
  })
})

describe('amounts', () => {
  it('reach 2^62 - 1 and not further', async () => {
    const { cash } = (await bank.books()).own
    const { account, key } = await user(0, 0)
    const room = 2n ** 62n - 1n + cash
    await bank.deposit(account, createAmount(room), 'all there can be')
    expect(balanceOf(account)).toBe(room)
    await expect(bank.deposit(account, createAmount(1n), 'one more')).rejects.toMatchObject({ code: 'too_large' })
    await bank.issueFinal({ holder: key.publicKey, count: 16 })
    expect(balanceOf(account)).toBe(room - 16n)
  })
})
