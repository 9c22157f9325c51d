import * as fs from 'node:fs'
import * as path from 'node:path'
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { backUp, restoreWallet } from '../../cli/wallet/operations.ts'
import { bytesOfHex, toHex } from '../../proto/bytes.ts'
import { certificateToPem, parseCertificate } from '../../proto/certificates.ts'
import { MupibError } from '../../proto/errors.ts'
import { issueCertificate } from '../../proto/issuing.ts'
import { statementFromJson } from '../../proto/payment/authorization.ts'
import { certificateToText } from '../../proto/payment/certificate-text.ts'
import { paymentDigest, returnTo } from '../../proto/payment/payment.ts'
import { createProof, proofToJson } from '../../proto/proof.ts'
import { decodeRecord, type Publication, signRecord } from '../../proto/records.ts'
import { type Authorization, signStatement, statementToJson } from '../../proto/statements.ts'
import { keyOf } from '../../proto/testing/fixtures.ts'
import { groupDigest, signPayload, signToken, TokenHasher } from '../../proto/token.ts'
import { BankStore } from '../bank/tokens/store.ts'
import { identityOf } from '../party/party-home.ts'
import { serviceNamed } from '../party/services.ts'
import { signedCall } from '../platform/http/client.ts'
import { CertificateChecks } from '../platform/http/identity.ts'
import { createServer } from '../platform/http/server.ts'
import type { Database } from '../platform/storage/database.ts'
import { createMemoryDatabase } from '../platform/storage/memory-database.ts'
import { decideBlock, endMember, identify, openAccount } from '../testing/parties/bank.ts'
import { keepCopy, restoreCopy, returnWith, userKey } from '../testing/parties/homes.ts'
import { PartyWorld, type ScriptedAuditor } from '../testing/parties/party-world.ts'
import { dyingAt, kept } from '../testing/parties/stores.ts'
import { atOneMoment, eventually, until } from '../testing/waiting.ts'
import { Counterparties } from './counterparties.ts'
import type { PaymentEntry } from './entries.ts'
import type { Outcome } from './entry-runner.ts'
import { openWalletHome, renewHome } from './home.ts'
import { beginReturns } from './returns.ts'
import type { PaymentState } from './rules.ts'
import type { WalletCore } from './wallet.ts'
import { checkWithdrawn } from './withdrawn.ts'

const worlds: PartyWorld[] = []

afterEach(async () => {
  for (const world of worlds.splice(0)) await world.close()
})

async function setUp(timing = {}): Promise<{ world: PartyWorld; auditor: ScriptedAuditor }> {
  const world = await PartyWorld.start({ timing })
  worlds.push(world)
  return { world, auditor: await world.scriptedAuditor() }
}

const newspaper = (vendor = 'kiosk', price = 2n) => ({ vendor, item: 'newspaper', price })

/** Counts free, pledged and spent tokens. */
const counts = (wallet: WalletCore): unknown[] => {
  const { tokens, pledged, totals } = wallet.balance() as {
    tokens: number
    pledged: number
    totals: { spent: number }
  }
  return [tokens, pledged, totals.spent]
}

/** Recovers until the only open payment reaches this state. */
const recoverTo = (wallet: WalletCore, state: PaymentState): Promise<Outcome> =>
  eventually(async () => {
    const { outcomes } = await wallet.recover()
    expect(outcomes[0]?.entry).toMatchObject({ state })
    return outcomes[0]!
  }, 10_000)

it('a wallet that names another bank leaves the tokens of the former one alone (U8)', async () => {
  const { world } = await setUp()
  const before = await world.wallet('alice', 10)
  await before.withdraw(3)
  await before.close()
  await openAccount(await world.addBank('bank-2'), world.net, 'user', 'alice', 10)
  const wallet = await world.wallet('alice', 0, { bank: 'bank-2' })
  await wallet.withdraw(5)
  await world.till('kiosk', { bank: 'bank-2' })
  const { entry } = await wallet.pay(newspaper())
  expect(entry.payment.tokens.map(({ group }) => wallet.home.members.bankOf(group.bank)?.name)).toEqual([
    'bank-2',
    'bank-2',
  ])
  expect(await wallet.returnTokens()).toMatchObject([{ entry: { refunded: 3 } }])
  expect(wallet.balance()).toMatchObject({ tokens: 0, ofOtherBanks: 3 })
  await wallet.close()
  expect((await world.wallet('alice')).balance()).toMatchObject({ tokens: 3, ofOtherBanks: 0 })
})

it('a wallet takes the receipt for a payment whose auditor has ended since', async () => {
  const { world, auditor } = await setUp()
  const { till } = await world.till('kiosk')
  const before = await world.wallet('alice', 10)
  await before.withdraw(2)
  auditor.script = () => {
    void before.close()
    return 'approved'
  }
  const { entry } = await before.pay(newspaper())
  expect([entry.state, (await till.saleStatus(entry.digest, true)).answer]).toEqual(['open', 'delivered'])
  endMember(world.net, 'auditor')
  await eventually(() => expect(world.bank.home.members.named('auditor', 'auditor').hasEnded).toBe(true))
  const { outcomes } = await (await world.wallet('alice')).recover()
  expect(outcomes).toMatchObject([{ entry: { state: 'delivered' }, problem: undefined }])
})

it('a wallet gives back what is unused of a payment whose auditor has ended (U4)', async () => {
  const { world, auditor } = await setUp()
  const till = await world.till('kiosk')
  const before = await world.wallet('alice', 3)
  await before.withdraw(3)
  auditor.script = () => 'silent'
  const { entry } = await before.pay({ ...newspaper('kiosk', 3n), deadlineMs: 300 })
  await Promise.all([till.stop(), before.close()])
  // as a later copy of the wallet may have done
  const given = { ...returnTo('bank', Date.now()), tokens: entry.payment.tokens.slice(0, 1) }
  await world.bank.returnTokens({
    ...given,
    signature: signPayload(paymentDigest(before.home.network, given), userKey('alice')),
  })
  endMember(world.net, 'auditor')
  await eventually(() => expect(world.bank.home.members.named('auditor', 'auditor').hasEnded).toBe(true))
  const wallet = await world.wallet('alice')
  await wallet.recover()
  expect(world.moneyOf(wallet)).toBe(3n)
})

it('a wallet counts a payment as paid if the bank has paid for all of a payment whose auditor has ended (U4)', async () => {
  const { world, auditor } = await setUp()
  const till = await world.till('kiosk')
  const before = await world.wallet('alice', 2)
  await before.withdraw(2)
  till.till.take = () => Promise.reject(new MupibError('stopped', 'the till stops'))
  const { entry } = await before.pay(newspaper())
  await Promise.all([till.stop(), before.close()])
  await world.bank.openAccount(auditor.identity.certificate)
  await world.bank.redeem([decideBlock(world.net.ledger, userKey('alice'), [entry.payment])], 'operator')
  endMember(world.net, 'auditor')
  await eventually(() => expect(world.bank.home.members.named('auditor', 'auditor').hasEnded).toBe(true))
  const wallet = await world.wallet('alice')
  expect((await wallet.recover()).outcomes).toMatchObject([{ entry: { state: 'claim' } }])
  expect(counts(wallet)).toEqual([0, 0, 2])
})

/** Backs a wallet up. Returns what restores it. */
async function backedUp(world: PartyWorld, wallet: WalletCore): Promise<() => Promise<WalletCore>> {
  const [file, folder] = [path.join(world.net.dir, 'backup.json'), path.join(world.net.dir, 'restored')]
  await backUp(wallet, file, undefined)
  return () => restoreWallet(file, folder, world.net.dir, undefined).then(() => world.openWallet(folder))
}

describe('withdrawing', () => {
  it('keeps no order that it has not sent', async () => {
    const { world } = await setUp()
    const wallet = await world.wallet('alice', 10)
    vi.spyOn(wallet.home.members, 'current').mockImplementation(() => {
      throw new MupibError('certificate_dead', 'of the bank')
    })
    await expect(wallet.withdraw(4)).rejects.toThrow('of the bank')
    expect(wallet.state.openEntries).toEqual([])
  })

  it('begins nothing with a certificate that has expired, and says whose it is', async () => {
    const { world } = await setUp()
    const wallet = await world.wallet('alice', 10)
    await wallet.withdraw(4)
    const expired = vi.spyOn(Date, 'now').mockReturnValue(wallet.home.certificate.facts.notAfter + 1)
    onTestFinished(() => expired.mockRestore())
    for (const begin of [
      () => wallet.withdraw(4),
      () => wallet.pay(newspaper('kiosk', 1n)),
      () => wallet.returnTokens(),
    ])
      await expect(begin()).rejects.toThrow('the certificate of alice expired')
    expect(wallet.state.openEntries).toEqual([])
  })

  it('gets the money of tokens whose expiry an outage has extended, when it gives back all (E7)', async () => {
    const { world } = await setUp()
    const wallet = await world.wallet('alice', 10)
    await wallet.withdraw(4)
    const now = wallet.state.tokensIn('free')[0]!.group.expiry + 1
    world.net.ledger.standStill(now - Date.now())
    vi.useFakeTimers({ toFake: ['Date'], now, shouldAdvanceTime: true })
    onTestFinished(() => void vi.useRealTimers())
    expect(await wallet.returnTokens()).toMatchObject([{ entry: { refunded: 4 } }])
  })

  it('pays from the account, checks what comes, and drops an order that the bank refuses', async () => {
    const { world } = await setUp()
    const wallet = await world.wallet('alice', 10)
    expect(await wallet.withdraw(4)).toMatchObject({ publication: 3, count: 4 })
    expect([counts(wallet), world.moneyOf(wallet)]).toEqual([[4, 0, 0], 6n])
    await expect(wallet.withdraw(7)).rejects.toMatchObject({ code: 'insufficient_funds' })
    expect(await wallet.history()).toHaveLength(1)
    expect(await wallet.recover()).toEqual({ outcomes: [], unordered: 0, problem: undefined })
  })

  it('drops an order whose tokens the ledger refuses, and has its money back', async () => {
    const { world } = await setUp()
    const wallet = await world.wallet('alice', 10)
    world.net.ledger.passTo(world.bank.home.certificate.facts.notAfter + 1)
    await expect(wallet.withdraw(4)).rejects.toMatchObject({ code: 'certificate_dead' })
    expect([wallet.state.openEntries, world.moneyOf(wallet)]).toEqual([[], 10n])
  })

  /** The bank fills an order of three tokens, stops before it answers, and recovers from its old copy. */
  async function loseFilledOrder(world: PartyWorld, wallet: WalletCore): Promise<void> {
    const issue = world.bank.issueFinal.bind(world.bank)
    vi.spyOn(world.bank, 'issueFinal').mockImplementation(async order => {
      await issue(order)
      throw new MupibError('stopped', 'the bank stops')
    })
    await expect(wallet.withdraw(3)).rejects.toMatchObject({ code: 'stopped' })
    await world.restartBank(restoreCopy, true)
  }

  it('pays once for an order whose answer was lost together with the store of the bank', async () => {
    const { world } = await setUp({ idleMs: 100 })
    const wallet = await world.wallet('alice', 10)
    await world.restartBank(keepCopy)
    await wallet.withdraw(3)
    await loseFilledOrder(world, wallet)
    await Promise.all([wallet.recover(), wallet.recover()])
    expect([counts(wallet), world.moneyOf(wallet), wallet.state.openEntries]).toEqual([[6, 0, 0], 4n, []])
    expect(await wallet.history()).toMatchObject([{ publication: 4 }, { publication: 3 }])
  })

  it('does not take an order that is still open for a lost one', async () => {
    const { world } = await setUp()
    const wallet = await world.wallet('alice', 10)
    vi.spyOn(world.bank, 'issueFinal').mockImplementationOnce(async order => {
      await world.bank.issueFinal(order)
      throw new MupibError('stopped', 'the bank stops')
    })
    await expect(wallet.withdraw(3)).rejects.toThrow('the bank stops')
    await wallet.recover(true)
    expect(wallet.balance()).toMatchObject({ tokens: 3, open: 0 })
  })

  it('fetches the tokens of an order that the bank forgot and somebody sent again, once they are published', async () => {
    const { world } = await setUp()
    const wallet = await world.wallet('alice', 10)
    await wallet.withdraw(3)
    const holder = wallet.home.key.publicKey
    const [first] = await world.bank.ordersOf(holder)
    const again = await world.bank.issueFinal({ holder, count: 3 })
    vi.spyOn(world.bank, 'issueFinal').mockResolvedValue(again)
    const listing = vi.spyOn(world.bank, 'ordersOf').mockResolvedValue([{ ...first!, publication: 0 }])
    expect(await wallet.recover(true)).toEqual({ outcomes: [], unordered: 0, problem: undefined })
    listing.mockResolvedValue([{ ...first!, publication: again.publication }])
    await wallet.recover(true)
    expect(wallet.balance()).toMatchObject({ tokens: 6, open: 0 })
  })

  it('gets a filled order although the bank has lost the account as well', async () => {
    const { world } = await setUp({ idleMs: 100 })
    await world.restartBank(keepCopy)
    const wallet = await world.wallet('alice', 10)
    await loseFilledOrder(world, wallet)
    await wallet.recover()
    expect([counts(wallet), world.moneyOf(wallet), wallet.state.openEntries]).toEqual([[3, 0, 0], 7n, []])
  })

  it('takes the tokens of an order that the bank has filled twice, but checks them first: it may be an old copy', async () => {
    const { world } = await setUp({ idleMs: 100 })
    const wallet = await world.wallet('alice', 10)
    await world.restartBank(keepCopy)
    // as if the bank lacked the key for its lost publication
    vi.spyOn(BankStore.prototype, 'holderless').mockResolvedValueOnce([])
    await loseFilledOrder(world, wallet)
    await wallet.recover()
    await world.restartBank(() => {}, true)
    expect((await wallet.recover(true)).problem).toMatchObject({ code: 'too_early' })
    expect(wallet.balance()).toMatchObject({ tokens: 0, unchecked: 6 })
  })

  it('takes no tokens that are not as ordered, proved and published', async () => {
    const { world } = await setUp()
    const wallet = await world.wallet('alice', 10)
    const { home } = wallet
    const caller = { identity: identityOf(home), checks: new CertificateChecks(home.roots) }
    const bank = serviceNamed(home.servicesFile, 'bank', 'bank')
    const order = (id: string) =>
      signedCall<Record<string, unknown>>(caller, bank, 'POST', '/withdrawals', { order: id.repeat(16), count: 2 })
    const reply = await order('aa')
    const other = await order('bb')
    const tokens = reply.tokens as { group: Record<string, unknown>; index: number; signature: string }[]
    expect(checkWithdrawn(reply, home, 2).tokens).toHaveLength(2)
    const changed = (change: object): object => ({ ...reply, tokens: tokens.map(token => ({ ...token, ...change })) })
    const group = (change: object): object => changed({ group: { ...tokens[0]!.group, ...change } })
    const { ledger } = world.net
    const proofOf = (record: string): unknown =>
      JSON.parse(proofToJson(createProof(ledger.answers.get(record)!, ledger.network)))
    const { record: published } = decodeRecord(ledger.records.get((await world.bank.publications()).at(-1)!.digest)!)
    const refused = ledger.take(signRecord({ ...published, previous: 'ab'.repeat(32) }, keyOf('bank')).bytes)
    const returned = await world.bank.returnTokens(
      returnWith(home.network, home.key, checkWithdrawn(other, home, 2).tokens),
    )
    const later = { ...tokens[1], group: { ...tokens[1]!.group, payBy: '2040-01-01T00:00:00.000Z' } }
    const lies: [object, RegExp | string][] = [
      [{ ...reply, tokens: tokens.slice(1) }, /not 2 of them/],
      [{ ...reply, tokens: [tokens[0], tokens[0]] }, /comes twice/],
      [{ ...reply, tokens: tokens.toReversed() }, /not in a row/],
      [{ ...reply, tokens: [tokens[0], later] }, /do not share/],
      [{ ...reply, tokens: other.tokens }, /of another publication/],
      [{ ...reply, proof: other.proof }, /of another publication/],
      [{ ...reply, proof: proofOf(refused) }, /not of a publication/],
      [{ ...reply, proof: proofOf(returned.record) }, /not of a publication/],
      [{ ...reply, proof: { ...(reply.proof as object), stateRoot: 'ab'.repeat(32) } }, 'bad_proof'],
      [{ ...reply, proof: undefined }, 'bad_proof'],
      [{ ...reply, record: other.record }, /of another publication/],
      [{ ...reply, record: undefined }, /publication is missing/],
      [{ ...reply, record: 'no hex' }, 'malformed'],
      [{ ...reply, publication: 2 }, /of another publication/],
      [changed({ signature: '00'.repeat(64) }), /not what the bank has published/],
      [group({ bank: 'ab'.repeat(32) }), /of another publication/],
      [group({ value: '2' }), /each is worth 2/],
      [group({ holder: 'ab'.repeat(32) }), /of another holder/],
      [group({ payBy: '2040-01-01T00:00:00.000Z' }), /not what the bank has published/],
    ]
    for (const [lie, error] of lies)
      expect(() => checkWithdrawn(lie as Record<string, unknown>, home, 2)).toThrow(
        typeof error === 'string' ? expect.objectContaining({ code: error }) : error,
      )
  })
})

describe('a bank that answers an order with tokens of an earlier one (U7)', () => {
  /** Alice has withdrawn two tokens. The bank answers her further orders with what `lie` makes of that reply. */
  async function lyingBank(lie: (first: Issue, world: PartyWorld) => Issue = first => first) {
    const { world } = await setUp()
    await world.till('kiosk')
    const issuing = vi.spyOn(world.bank, 'issueFinal')
    const wallet = await world.wallet('alice', 10)
    await wallet.withdraw(2)
    issuing.mockResolvedValue(lie(await issuing.mock.results[0]!.value, world))
    return { world, wallet }
  }
  type Issue = Awaited<ReturnType<PartyWorld['bank']['issueFinal']>>

  it('does not get spent tokens into the wallet again', async () => {
    const { world, wallet: before } = await lyingBank()
    await before.pay(newspaper())
    await before.close()
    const wallet = await world.openWallet(before.home.dir)
    await expect(wallet.withdraw(2)).rejects.toThrow(/have come before/)
    expect(counts(wallet)).toEqual([0, 0, 2])
  })

  it.each([0, 1])('nor only token %i of them', async at => {
    const { wallet } = await lyingBank(first => ({ ...first, tokens: [first.tokens[at]!] }))
    await wallet.pay(newspaper())
    await expect(wallet.withdraw(1)).rejects.toThrow(/have come before/)
  })

  it('nor into a wallet that is restored', async () => {
    const { world, wallet } = await lyingBank()
    await wallet.pay(newspaper())
    const restored = await (await backedUp(world, wallet))()
    await expect(restored.withdraw(2)).rejects.toThrow(/have come before/)
  })

  it('and only unchecked into one whose backup is older than they are', async () => {
    const { world } = await setUp()
    const wallet = await world.wallet('alice', 10)
    const restore = await backedUp(world, wallet)
    const issuing = vi.spyOn(world.bank, 'issueFinal')
    await wallet.withdraw(2)
    issuing.mockResolvedValue(await issuing.mock.results[0]!.value)
    const restored = await restore()
    await restored.withdraw(2)
    expect(restored.balance()).toMatchObject({ tokens: 0, unchecked: 2 })
  })

  it.each([
    ['other terms', { issuedAt: 1 }, 0],
    ['another index', {}, 9],
  ])('nor tokens that it signs with %s, and has not published', async (_, terms, index) => {
    const { wallet } = await lyingBank((first, { bank: { home } }) => {
      const group = { ...first.tokens[0]!.group, ...terms }
      const signature = signToken(groupDigest(bytesOfHex(home.network), group), index, home.key)
      return { ...first, tokens: [{ group, index, signature }] }
    })
    await expect(wallet.withdraw(1)).rejects.toThrow(/not what the bank has published/)
  })

  it('nor tokens whose hashes it has published with other terms', async () => {
    const { wallet } = await lyingBank((first, { bank: { home }, net: { ledger } }) => {
      const group = { ...first.tokens[0]!.group, publication: 4, issuedAt: 1 }
      const digest = groupDigest(bytesOfHex(home.network), group)
      const signature = signToken(digest, 0, home.key)
      const hasher = new TokenHasher()
      hasher.group(digest)
      const { record, digest: previous } = decodeRecord(first.record)
      const { bytes } = signRecord(
        { ...(record as Publication), number: 4, previous, hashes: hasher.hash(0, signature) },
        home.key,
      )
      const proof = createProof(ledger.answers.get(ledger.take(bytes))!, ledger.network)
      return { ...first, publication: 4, record: bytes, proof, tokens: [{ group, index: 0, signature }] }
    })
    await expect(wallet.withdraw(1)).rejects.toThrow(/not what the bank has published/)
  })

  it('does not alter unpublished tokens that an earlier version took', async () => {
    const { wallet } = await lyingBank()
    const { store } = wallet.state
    const [kept] = await store.groups()
    await store.write([store.putGroup({ ...kept!, group: { ...kept!.group, issuedAt: 1 } })])
    await expect(wallet.withdraw(2)).rejects.toThrow(/differ from earlier tokens/)
  })
})

describe('a wallet stores nothing that it could not read again', () => {
  it('such as a payment for no item', async () => {
    const { world } = await setUp()
    await world.till('kiosk')
    const wallet = await world.wallet('alice', 10)
    await wallet.withdraw(2)
    await expect(wallet.pay({ ...newspaper(), item: '' })).rejects.toMatchObject({ code: 'bad_input' })
    await wallet.close()
    expect(counts(await world.openWallet(wallet.home.dir))).toEqual([2, 0, 0])
  })

  it('such as an order that its bank makes up', async () => {
    const { world } = await setUp()
    const wallet = await world.wallet('alice', 10)
    await wallet.state.treatAsRestored(Date.now())
    vi.spyOn(world.bank, 'ordersOf').mockResolvedValue([{ order: 'ab'.repeat(16), count: 0, publication: 9 }] as never)
    expect(await wallet.recover()).toMatchObject({ outcomes: [], problem: { code: 'malformed' } })
  })
})

it("no wallet is opened under somebody else's name", async () => {
  const { world } = await setUp()
  const { dir } = (await world.wallet('alice')).home
  expect(openWalletHome(dir, 'alice').name).toBe('alice')
  expect(() => openWalletHome(dir, 'bob')).toThrow(/folder of alice, not of bob/)
})

describe('an auditor that makes up a payment of its user, or the time of one', () => {
  it('makes none of the tokens doubtful', async () => {
    const { world, auditor } = await setUp()
    await world.till('kiosk')
    const before = await world.wallet('alice', 10)
    await before.withdraw(6)
    await before.pay(newspaper())
    await before.close()
    const wallet = await world.openWallet(before.home.dir)
    const key = toHex(wallet.home.key.publicKey)
    const signed = auditor.newest.get(key)!
    for (const changed of [
      { time: signed.time + 1 },
      { information: 'ab'.repeat(32) },
      { signature: 'cd'.repeat(64) },
    ]) {
      auditor.newest.set(key, { ...signed, ...changed })
      await expect(wallet.pay(newspaper())).rejects.toMatchObject({ code: 'bad_signature' })
    }
    expect(counts(wallet)).toEqual([4, 0, 2])
    auditor.newest.set(key, signed)
    expect((await wallet.pay(newspaper())).entry.state).toBe('delivered')
  })
})

describe('paying', () => {
  it('spends on delivery, waits with the vendor, and has tokens back on a rejection, for another vendor', async () => {
    const { world, auditor } = await setUp()
    await world.till('kiosk')
    await world.till('cafe', { prices: { coffee: '3' } })
    const wallet = await world.wallet('alice', 10)
    await wallet.withdraw(8)
    expect(await wallet.pay(newspaper())).toMatchObject({ entry: { state: 'delivered' }, problem: undefined })
    auditor.script = digest => {
      setImmediate(() => auditor.rule(digest, 'declined'))
      return 'pending'
    }
    const rejected = await wallet.pay(newspaper())
    expect(rejected.entry).toMatchObject({
      state: 'declined',
      authorization: { statement: { reason: 'invalid_tokens' } },
    })
    expect(counts(wallet)).toEqual([6, 0, 2])
    auditor.script = () => 'approved'
    expect((await wallet.pay({ vendor: 'cafe', item: 'coffee' })).entry).toMatchObject({ state: 'delivered' })
    expect(counts(wallet)).toEqual([3, 0, 5])
    expect((await wallet.history()).map(({ kind }) => kind)).toEqual(['payment', 'payment', 'payment', 'withdrawal'])
  })

  it('has no tokens back before the date of the rejection (U3)', async () => {
    const { world, auditor } = await setUp()
    await world.till('kiosk')
    const wallet = await world.wallet('alice', 10)
    await wallet.withdraw(4)
    auditor.script = () => 'declined'
    auditor.behindMs = -300
    // timers may fire early by the wall clock
    const [{ now }, begun] = [Date, Date.now()]
    const clock = vi.spyOn(Date, 'now').mockImplementation(() => begun + Math.floor((now() - begun) / 2))
    onTestFinished(() => clock.mockRestore())
    const { entry } = await wallet.pay(newspaper())
    expect(entry.state).toBe('declined')
    expect(Date.now()).toBeGreaterThanOrEqual(entry.authorization!.statement.time)
    auditor.behindMs = -86_400_000
    expect(await wallet.pay(newspaper())).toMatchObject({ entry: { state: 'open' }, problem: { code: 'too_early' } })
    expect(counts(wallet)).toEqual([2, 2, 0])
  })

  it('signs nothing that cannot be right', async () => {
    const { world } = await setUp()
    await world.till('kiosk', { prices: { coffee: '3' } })
    await world.till('stall', { auditors: ['auditor'] })
    const wallet = await world.wallet('alice', 10)
    await wallet.withdraw(3)
    const codes = await Promise.all(
      [
        newspaper('kiosk', 0n),
        newspaper('kiosk', 4n),
        { vendor: 'kiosk', item: 'newspaper' },
        { vendor: 'kiosk', item: 'constructor' },
        { vendor: 'kiosk', item: 'coffee', price: 2n },
        { ...newspaper(), deadlineMs: 700_000 },
        newspaper('nobody'),
      ].map(purchase => wallet.pay(purchase).catch((error: { code: string }) => error.code)),
    )
    expect(codes).toEqual(['bad_input', 'insufficient_tokens', 'usage', 'usage', 'refused', 'usage', 'unreachable'])
    expect([counts(wallet), (await wallet.history()).length]).toEqual([[3, 0, 0], 1])
  })

  it('takes a thousand tokens, and payments at once that share none', async () => {
    const { world, auditor } = await setUp()
    await world.till('kiosk')
    const wallet = await world.wallet('alice', 1_100)
    await wallet.withdraw(1_100)
    const paid = await Promise.all([1_000n, 40n, 60n].map(price => wallet.pay(newspaper('kiosk', price))))
    expect(paid.map(({ entry }) => entry.state)).toEqual(['delivered', 'delivered', 'delivered'])
    expect([counts(wallet), auditor.presented.size]).toEqual([[0, 0, 1_100], 3])
  })
})

describe('a payment that nobody answers', () => {
  it('has its tokens back once the deadline has passed and the auditor says not queued, for another vendor', async () => {
    const { world, auditor } = await setUp()
    const kiosk = await world.till('kiosk')
    await world.till('cafe')
    const wallet = await world.wallet('alice', 10)
    await wallet.withdraw(2)
    kiosk.till.take = () => Promise.reject(new Error('out of order'))
    await atOneMoment(async () => {
      const { entry, problem } = await wallet.pay({ ...newspaper(), deadlineMs: 700 })
      expect([entry.state, problem?.code, counts(wallet)]).toEqual(['open', 'bug', [0, 2, 0]])
      await kiosk.stop()
      const { outcomes } = await wallet.recover()
      expect(outcomes).toMatchObject([{ entry: { state: 'open' }, problem: { code: 'too_early' } }])
      await expect(wallet.pay(newspaper('cafe'))).rejects.toMatchObject({ code: 'insufficient_tokens' })
    })
    const freed = await recoverTo(wallet, 'declined')
    expect(freed.entry).toMatchObject({ authorization: { statement: { answer: 'not_queued' } } })
    expect((await wallet.pay(newspaper('cafe'))).entry.state).toBe('delivered')
    expect([counts(wallet), auditor.presented.size]).toEqual([[0, 0, 2], 1])
  })

  it('is paid without a receipt if the auditor let it be delivered, until the vendor shows its receipt', async () => {
    const { world, auditor } = await setUp()
    const disk = createMemoryDatabase()
    const kiosk = await world.till('kiosk', {}, kept(disk))
    const wallet = await world.wallet('alice', 10)
    await wallet.withdraw(2)
    auditor.script = () => 'pending'
    const paying = wallet.pay(newspaper())
    const [digest] = await eventually(() => {
      expect(auditor.authorizations.size).toBe(1)
      return [...auditor.authorizations.keys()]
    })
    await kiosk.stop()
    expect((await paying).entry.state).toBe('open')
    auditor.rule(digest!, 'approved')
    expect((await recoverTo(wallet, 'claim')).entry).toMatchObject({ receipt: undefined })
    expect(counts(wallet)).toEqual([0, 0, 2])
    await world.till('kiosk', {}, kept(disk))
    expect((await recoverTo(wallet, 'delivered')).entry).toMatchObject({
      receipt: { statement: { outcome: 'delivered' } },
      authorization: { statement: { answer: 'approved' } },
    })
    expect(counts(wallet)).toEqual([0, 0, 2])
  })

  it("is not made on an offer that somebody else sends with the vendor's certificate", async () => {
    const { world } = await setUp()
    const wallet = await world.wallet('alice', 10)
    await wallet.withdraw(2)
    const { certificate, roots } = await identify(world.net, 'vendor', 'baker')
    const between = await identify(world.net, 'user', 'mallory')
    const server = createServer({ identity: between, checks: new CertificateChecks(roots) })
    const offer = { name: 'baker', certificate: certificateToText(certificate), bank: 'bank', auditors: ['auditor'] }
    server.get('/offer', { config: { access: 'anyone' } }, async () => offer)
    await world.serve('baker', server)
    await expect(wallet.pay(newspaper('baker'))).rejects.toMatchObject({ fields: { fault: 'wrong_role' } })
    expect(counts(wallet)).toEqual([2, 0, 0])
  })

  it('is not made on an offer that names no vendor, another one, the own key, or not the own auditor', async () => {
    const { world } = await setUp()
    const wallet = await world.wallet('alice', 2)
    await wallet.withdraw(2)
    const baker = await identify(world.net, 'vendor', 'baker')
    const shown = async (name: string, key = userKey(name)) =>
      certificateToText((await identify(world.net, 'vendor', name, key)).certificate)
    const good = { name: 'baker', certificate: await shown('baker'), bank: 'bank', auditors: ['auditor'] }
    let offer: unknown
    const server = createServer({ identity: baker, checks: new CertificateChecks(baker.roots) })
    const advice = { error: { code: 'refused', message: 'remove your store', fault: 'certificate_dead', cause: 'x' } }
    server.get('/offer', { config: { access: 'anyone' } }, (_, reply) =>
      reply.code(offer === advice ? 400 : 200).send(offer),
    )
    const url = await world.serve('baker', server)
    for (const [vendor, offered, error] of [
      ['http://', good, /is no address/],
      [`baker@${url}/till`, good, /is no address/],
      [url, {}, /names no vendor/],
      ['baker', null, /is none of our services/],
      ['baker', { ...good, certificate: await shown('butcher') }, /shows the certificate of butcher/],
      ['baker', { ...good, certificate: await shown('baker', userKey('alice')) }, /has the key of this wallet/],
      ['baker', { ...good, bank: 'x'.repeat(100) }, /bank must be a name/],
      ['baker', { ...good, prices: { ['x'.repeat(1_000)]: '-1' } }, /prices: x{256}… must be/],
      [url, advice, /^http\S+ answers: remove your store$/],
      ['baker', advice, /^remove your store$/],
      [url, { ...good, auditors: ['other'] }, /does not accept the auditor/],
      [`butcher@${url}`, good, /baker, not (by )?butcher/],
    ] as const) {
      offer = offered
      await expect(wallet.pay(newspaper(vendor))).rejects.toThrow(error)
    }
    expect(counts(wallet)).toEqual([2, 0, 0])
  })

  it('is made only to the vendor that is named with an address', async () => {
    const { world } = await setUp()
    const wallet = await world.wallet('alice', 10)
    await wallet.withdraw(2)
    await world.till('kiosk')
    const address = world.urlOf('kiosk')
    await expect(wallet.pay(newspaper(`baker@${address}`))).rejects.toMatchObject({
      fields: { fault: 'bad_signature' },
    })
    expect((await wallet.pay(newspaper(`kiosk@${address}`))).entry.state).toBe('delivered')
  })

  it('is not made if services.json would send it to an older address than the one given', async () => {
    const { world } = await setUp()
    const wallet = await world.wallet('alice', 10)
    await wallet.withdraw(2)
    await world.till('kiosk')
    const address = world.urlOf('kiosk')
    world.address('kiosk', 'http://127.0.0.1:1')
    await expect(wallet.pay(newspaper(`kiosk@${address}`))).rejects.toThrow('go to http://127.0.0.1:1')
    expect(counts(wallet)).toEqual([2, 0, 0])
    world.address('kiosk', address.replace('127.0.0.1', 'localhost'))
    expect((await wallet.pay(newspaper(`kiosk@${address}`))).entry.state).toBe('delivered')
  })

  it('is not settled by statements that vendor and auditor did not sign, or that are about another payment', async () => {
    const { world, auditor } = await setUp()
    const wallet = await world.wallet('alice', 10)
    await wallet.withdraw(2)
    const vendor = await identify(world.net, 'vendor', 'liar')
    let reply: (digest: string) => object = () => ({})
    const server = createServer({ identity: vendor, checks: new CertificateChecks(vendor.roots) })
    const certificate = certificateToText(vendor.certificate)
    const anyone = { config: { access: 'anyone' } } as const
    const offer = { name: 'liar', certificate, bank: 'bank', auditors: ['auditor'], prices: 'a text' as unknown }
    server.get('/offer', anyone, async () => offer)
    server.post('/payments', { config: { access: ['user'] } }, async () =>
      reply(wallet.state.openEntries.map(entry => ('digest' in entry ? entry.digest : '')).at(-1)!),
    )
    await world.serve('liar', server)
    // a text would count as one price for each character
    await expect(wallet.pay(newspaper('liar'))).rejects.toMatchObject({ code: 'malformed' })
    offer.prices = {}
    const receipt = (payload: string, item: string, key = vendor.key) => {
      const signer = vendor.certificate.facts.fingerprint
      const heading = { network: vendor.network, signer, payload, time: Date.now() }
      return {
        receipt: statementToJson(signStatement({ kind: 'receipt', ...heading, outcome: 'delivered', item }, key)),
      }
    }
    const lies: ((digest: string) => object)[] = [
      digest => ({ authorization: auditor.rule(digest, 'declined', vendor.key) }),
      () => ({ authorization: auditor.rule('ab'.repeat(32), 'declined') }),
      digest => receipt(digest, 'newspaper', keyOf('somebody')),
      () => receipt('ab'.repeat(32), 'newspaper'),
      digest => receipt(digest, 'bread'),
      () => ({ answer: 'declined', reason: 'believe me' }),
    ]
    reply = lies[0]!
    const { entry, problem } = await wallet.pay(newspaper('liar'))
    expect([entry.state, problem?.code]).toEqual(['open', 'bad_signature'])
    for (reply of lies) {
      const { outcomes } = await wallet.recover()
      expect(outcomes).toMatchObject([{ entry: { state: 'open' } }])
      expect(counts(wallet)).toEqual([0, 2, 0])
    }
    reply = digest => receipt(digest, 'newspaper')
    await recoverTo(wallet, 'delivered')
  })
})

describe('a payment without a receipt whose auditor changes its answer (U4)', () => {
  type Ruling = Partial<Pick<Authorization, 'answer' | 'block' | 'time'>>

  /** Alice has paid two tokens and got no receipt. `recoverWith` has her recover while the auditor says something. */
  async function payWithoutReceipt(approval: Ruling = {}) {
    const { world, auditor } = await setUp()
    const { till } = await world.till('kiosk')
    const wallet = await world.wallet('alice', 2)
    await wallet.withdraw(2)
    till.take = () => Promise.reject(new MupibError('stopped', 'the till stops'))
    const { digest } = (await wallet.pay(newspaper())).entry
    const recoverWith = (ruling: Ruling) => {
      const { statement } = statementFromJson('authorization', auditor.rule(digest, ruling.answer ?? 'declined'))
      auditor.authorizations.set(
        digest,
        statementToJson(signStatement({ ...statement, ...ruling }, auditor.identity.key)),
      )
      return wallet.recover()
    }
    await recoverWith({ answer: 'approved', ...approval })
    expect(counts(wallet)).toEqual([0, 0, 2])
    return { wallet, recoverWith }
  }

  it('brings its tokens back only by a rejection that names no block and is not dated ahead', async () => {
    const { wallet, recoverWith } = await payWithoutReceipt()
    for (const ruling of [{ answer: 'approved' }, { block: 1 }, { time: Date.now() + 86_400_000 }] as const) {
      await recoverWith(ruling)
      expect(wallet.balance()).toMatchObject({ tokens: 0, open: 1 })
    }
    await recoverWith({ answer: 'declined' })
    expect(wallet.balance()).toMatchObject({ tokens: 2, open: 0 })
  })

  it('brings none back if the approval named a block', async () => {
    const { wallet, recoverWith } = await payWithoutReceipt({ block: 1 })
    await recoverWith({ answer: 'declined' })
    expect(wallet.balance()).toMatchObject({ tokens: 0, open: 1 })
  })

  it('brings none back to a later key, whose store would not open with them', async () => {
    const { wallet, recoverWith } = await payWithoutReceipt()
    const entry = wallet.state.openEntries[0] as PaymentEntry
    await wallet.state.record({ ...entry, payment: { ...entry.payment, holder: userKey('former').publicKey } })
    await recoverWith({ answer: 'declined' })
    expect(wallet.balance()).toMatchObject({ tokens: 0, open: 1 })
  })

  it('brings them back unchecked to an old copy (U6)', async () => {
    const { wallet, recoverWith } = await payWithoutReceipt()
    await wallet.state.treatAsRestored(Date.now())
    await recoverWith({ answer: 'declined' })
    expect(wallet.balance()).toMatchObject({ tokens: 0, unchecked: 2 })
  })
})

describe('giving back', () => {
  it('stays open whatever nonsense the bank answers, and ends if all of its tokens are used', async () => {
    const { world } = await setUp()
    const wallet = await world.wallet('alice', 2)
    await wallet.withdraw(2)
    const tokens = wallet.state.tokensIn('free')
    const returnTokens = vi
      .spyOn(world.bank, 'returnTokens')
      .mockRejectedValue(new MupibError('conflict', 'one is used'))
    expect(await wallet.returnTokens()).toMatchObject([{ problem: { code: 'conflict' } }])
    expect(returnTokens).toHaveBeenCalledOnce()
    const problem = async () => (await wallet.recover()).outcomes[0]?.problem?.message
    const states = vi.spyOn(world.bank, 'tokenStates').mockResolvedValue({})
    expect(await problem()).toMatch(/no state of token bank-3-0/)
    states.mockRestore()
    const bank = vi.spyOn(Counterparties.prototype, 'bank')
    for (const refundedTokens of [-1, 3, 0.5]) {
      bank.mockResolvedValueOnce({ refundedTokens })
      expect(await problem()).toMatch(/does not say how many/)
    }
    bank.mockRestore()
    returnTokens.mockRestore()
    await world.bank.returnTokens(returnWith(wallet.home.network, wallet.home.key, tokens))
    expect((await wallet.recover()).outcomes).toMatchObject([{ entry: { refunded: 0 }, problem: undefined }])
    expect(wallet.balance()).toMatchObject({ returning: 0, open: 0 })
  })

  it('signs no endless series of returns for a bank that calls one more token used each time', async () => {
    const { world } = await setUp()
    const wallet = await world.wallet('alice', 5)
    await wallet.withdraw(5)
    const returnTokens = vi
      .spyOn(world.bank, 'returnTokens')
      .mockRejectedValue(new MupibError('stopped', 'the bank stops'))
    await wallet.returnTokens()
    vi.spyOn(world.bank, 'tokenStates').mockImplementation(async (_, serials) =>
      Object.fromEntries(serials.map((serial, at) => [serial, at === 0 ? 'consumed' : 'unknown'])),
    )
    // without a refusal, this very return may have used them
    await wallet.recover()
    expect(wallet.balance()).toMatchObject({ returning: 5 })
    returnTokens.mockRejectedValue(new MupibError('conflict', 'one is used'))
    await wallet.recover()
    expect(wallet.balance()).toMatchObject({ returning: 3 })
  })

  /** Alice has three unchecked tokens, of which another copy has returned the first. */
  async function inDoubt() {
    const { world, auditor } = await setUp()
    const wallet = await world.wallet('alice', 3)
    await wallet.withdraw(3)
    const used = wallet.state.tokensIn('free').slice(0, 1)
    await world.bank.returnTokens(returnWith(wallet.home.network, wallet.home.key, used))
    await wallet.state.treatAsRestored(2)
    return { world, auditor, wallet }
  }

  it.each([
    ['consumed', 1n],
    ['unsure', 3n],
    ['nonsense', 3n],
  ])('holds back the rest of a refused return only if the auditor knows a use: %s (U5)', async (state, money) => {
    const { world, auditor, wallet } = await inDoubt()
    auditor.tokenState = () => state
    await beginReturns(wallet, undefined, wallet.state.tokensIn('unchecked'))
    await wallet.recover(false)
    expect(world.moneyOf(wallet)).toBe(money)
  })

  it('leaves the auditor no say about unchecked tokens, even if one of them is used (U6)', async () => {
    const { world, auditor, wallet } = await inDoubt()
    auditor.tokenState = () => 'queued'
    await wallet.returnUnchecked()
    expect(world.moneyOf(wallet)).toBe(3n)
  })

  it.each(['checkRestored', 'returnUnchecked'] as const)('may overtake the answer that %s waits for', async call => {
    const { world, wallet } = await inDoubt()
    vi.spyOn(world.bank, 'tokenStates').mockImplementationOnce(async (...asked) => {
      const states = await world.bank.tokenStates(...asked)
      await beginReturns(wallet, undefined, wallet.state.tokensIn('unchecked'))
      return states
    })
    expect(await wallet[call]()).toEqual([])
    expect(wallet.balance()).toMatchObject({ tokens: 0, returning: 3 })
  })

  it('takes all free tokens although others are unchecked, and nothing from an empty wallet', async () => {
    const { wallet } = await inDoubt()
    await wallet.withdraw(1)
    expect(await wallet.returnTokens()).toMatchObject([{ entry: { refunded: 1 } }])
    await wallet.returnUnchecked()
    expect(await wallet.returnTokens()).toEqual([])
  })

  it('includes restored tokens that the bank signed under a later certificate', async () => {
    const { world } = await setUp()
    await world.renewBank()
    const wallet = await world.wallet('alice', 2)
    await wallet.withdraw(2)
    const restored = await (await backedUp(world, wallet))()
    expect(await restored.returnUnchecked()).toMatchObject([{ entry: { refunded: 2 } }])
  })

  it('is refunded once, and repeated if the bank did not answer', async () => {
    const { world } = await setUp()
    const wallet = await world.wallet('alice', 10)
    await wallet.withdraw(5)
    expect(await wallet.returnTokens(2)).toMatchObject([{ entry: { refunded: 2 } }])
    expect([counts(wallet), world.moneyOf(wallet)]).toEqual([[3, 0, 0], 7n])
    const { base } = serviceNamed(wallet.home.servicesFile, 'bank', 'bank')
    world.address('bank', 'http://127.0.0.1:1')
    expect(await wallet.returnTokens()).toMatchObject([
      { entry: { refunded: undefined }, problem: { code: 'unreachable' } },
    ])
    expect(wallet.balance()).toMatchObject({ tokens: 0, returning: 3 })
    await world.till('kiosk')
    await expect(wallet.pay(newspaper())).rejects.toMatchObject({
      hint: expect.stringMatching(/^3 tokens are on their way/),
    })
    world.address('bank', base)
    expect((await wallet.recover()).outcomes).toMatchObject([{ entry: { refunded: 3 } }])
    expect([wallet.balance().returning, world.moneyOf(wallet)]).toEqual([0, 10n])
    await expect(wallet.returnTokens(1)).rejects.toMatchObject({ code: 'insufficient_tokens' })
  })
})

/** Withdraws, pays and returns tokens; stops if the store fails. */
async function live(wallet: WalletCore): Promise<void> {
  await wallet.withdraw(5)
  await wallet.pay(newspaper())
  await wallet.returnTokens(1)
}

describe('a wallet that is killed', () => {
  it('has lost nothing and spends nothing twice, wherever it was', async () => {
    const { world, auditor } = await setUp()
    await world.till('kiosk')
    let writes = 0
    const counted = createMemoryDatabase()
    const counting: Database = {
      ...kept(counted),
      write: ops => {
        writes += 1
        return counted.write(ops)
      },
    }
    await live(await world.wallet('counted', 5, {}, counting))
    expect(writes).toBe(6)
    const places = Array.from({ length: writes }, (_, i) => i + 1).flatMap(write =>
      [false, true].map(reaches => ({ write, reaches })),
    )
    for (const [i, { write, reaches }] of places.entries()) {
      const disk = createMemoryDatabase()
      const name = `user-${i}`
      const dying = await world.wallet(name, 5, {}, dyingAt(disk, write, reaches))
      await live(dying).catch(() => {})
      await dying.close()
      const wallet = await world.wallet(name, 0, {}, kept(disk))
      const { outcomes } = await wallet.recover()
      expect(outcomes.filter(({ problem }) => problem)).toEqual([])
      const { totals, tokens } = wallet.balance() as { totals: Record<string, number>; tokens: number }
      const where = JSON.stringify({ write, reaches, totals })
      expect(wallet.state.openEntries, where).toEqual([])
      expect(totals.received, where).toBe(tokens + totals.spent! + totals.returned!)
      expect(world.moneyOf(wallet), where).toBe(5n - BigInt(totals.received! - totals.returned!))
      if (totals.received === 0) await wallet.withdraw(5)
      await wallet.pay(newspaper('kiosk', BigInt(wallet.balance().tokens as number)))
      expect(counts(wallet).slice(0, 2), where).toEqual([0, 0])
    }
    expect([...auditor.spent.values()].every(payments => payments.size === 1)).toBe(true)
  })
})

describe('renewal', () => {
  it('takes a certificate of the same key and name, and the tokens stay', async () => {
    const { world } = await setUp()
    await world.till('kiosk')
    const wallet = await world.wallet('alice', 10)
    await wallet.withdraw(2)
    const folder = wallet.home.dir
    await wallet.close()
    const root = parseCertificate(world.net.genesis.roots[0]!.der)
    const issue = async (name: string, role: 'user' | 'vendor', key = userKey('alice'), untilMs = 86_400_000) => {
      const times = { notBefore: Date.now() - 100_000, notAfter: Date.now() + untilMs }
      const request = { issuer: root, issuerKey: keyOf('authority'), name, role, publicKey: key.publicKey, ...times }
      const file = path.join(world.net.dir, `${name}-${role}.pem`)
      const certificate = await issueCertificate(request)
      fs.writeFileSync(file, certificateToPem(certificate))
      return { file, certificate }
    }
    const wrong: [string, Promise<{ file: string }>][] = [
      ['bad_key', issue('alice', 'user', userKey('other'))],
      ['bad_certificate', issue('bob', 'user')],
      ['wrong_role', issue('alice', 'vendor')],
    ]
    for (const [code, issued] of wrong) {
      const { file } = await issued
      expect(() => renewHome(folder, undefined, file), code).toThrow(expect.objectContaining({ code }))
    }
    const expired = await issue('alice', 'user', userKey('alice'), -10_000)
    expect(() => renewHome(folder, undefined, expired.file)).toThrow(
      expect.objectContaining({ code: 'bad_certificate' }),
    )
    const { file, certificate } = await issue('alice', 'user')
    expect(renewHome(folder, undefined, file).facts.fingerprint).toBe(certificate.facts.fingerprint)
    const renewed = await world.openWallet(folder)
    expect(renewed.home.fingerprint).toBe(certificate.facts.fingerprint)
    expect((await renewed.pay(newspaper())).entry.state).toBe('delivered')
  })
})

describe('a restored wallet', () => {
  it('is not made of a damaged or foreign backup, nor in the folder of a network', async () => {
    const { world } = await setUp()
    const wallet = await world.wallet('alice', 1)
    await wallet.withdraw(1)
    const { dir } = world.net
    const [file, folder, secret] = [path.join(dir, 'backup.json'), path.join(dir, 'restored'), path.join(dir, 'secret')]
    fs.writeFileSync(secret, '\n')
    await expect(backUp(wallet, file, secret)).rejects.toThrow(/is empty/)
    fs.writeFileSync(secret, 'correct horse')
    await backUp(wallet, file, undefined)
    await expect(restoreWallet(file, dir, dir, undefined)).rejects.toThrow(/holds a network/)
    const fresh = path.join(dir, 'fresh')
    fs.mkdirSync(path.join(fresh, 'validators'), { recursive: true })
    fs.copyFileSync(path.join(dir, 'genesis.json'), path.join(fresh, 'genesis.json'))
    await expect(restoreWallet(file, fresh, dir, undefined)).rejects.toThrow(/holds a network/)
    const good = JSON.parse(fs.readFileSync(file, 'utf8'))
    for (const [change, error] of [
      [{ format: 'mupib-wallet/3' }, /format must be/],
      [{ encrypted: { N: 2 } }, /N must be/],
      [{ network: 'ab'.repeat(32) }, /of another network/],
      [{ seed: 'ab'.repeat(32) }, /the key of its certificate/],
      [{ publications: [...good.publications, ...good.publications] }, /each token once/],
    ] as const) {
      fs.writeFileSync(file, JSON.stringify({ ...good, ...change }))
      await expect(restoreWallet(file, folder, dir, secret)).rejects.toThrow(error)
    }
    expect(fs.existsSync(folder)).toBe(false)
  })

  it('pays with nothing before auditor and bank know of no use of it, and never with what was spent since', async () => {
    const { world, auditor } = await setUp({ paymentMs: 3_000 })
    await world.till('kiosk')
    const wallet = await world.wallet('alice', 10)
    await wallet.withdraw(6)
    const file = path.join(world.net.dir, 'alice.json')
    const secret = path.join(world.net.dir, 'secret.txt')
    fs.writeFileSync(secret, Uint8Array.of(0xff, 0xfd))
    await expect(backUp(wallet, file, secret)).rejects.toThrow('as text in UTF-8')
    fs.writeFileSync(secret, 'correct horse\n')
    expect(await backUp(wallet, file, secret)).toMatchObject({ tokens: 6, open: 0, encrypted: true })
    expect(fs.statSync(file).mode & 0o777).toBe(0o600)
    expect(fs.readFileSync(file, 'utf8')).not.toContain(Buffer.from(wallet.home.seed).toString('hex'))
    await expect(backUp(wallet, file, undefined)).rejects.toMatchObject({ code: 'bad_input' })
    // spent and returned after the backup, so the copy knows about neither
    const { entry } = await wallet.pay(newspaper())
    await wallet.returnTokens(1)
    await wallet.close()
    const spent = new Set(entry.payment.tokens.map(({ group, index }) => `bank-${group.publication}-${index}`))
    auditor.tokenState = serial => (spent.has(serial) ? 'consumed' : serial.endsWith('-5') ? 'queued' : 'unknown')

    const folder = path.join(world.net.dir, 'users', 'alice-2')
    fs.writeFileSync(`${secret}.wrong`, 'wrong')
    for (const passphrase of [undefined, `${secret}.wrong`])
      await expect(restoreWallet(file, folder, world.net.dir, passphrase)).rejects.toMatchObject({ code: 'bad_input' })
    expect(await restoreWallet(file, folder, world.net.dir, secret)).toMatchObject({ unchecked: 6, open: 0 })
    await expect(restoreWallet(file, folder, world.net.dir, secret)).rejects.toMatchObject({ code: 'bad_input' })
    expect(openWalletHome(folder).key.publicKey).toEqual(userKey('alice').publicKey)
    const restored = await world.openWallet(folder)
    await expect(restored.pay(newspaper())).rejects.toMatchObject({ code: 'insufficient_tokens', hint: /not checked/ })
    expect((await restored.recover()).problem).toMatchObject({ code: 'too_early' })
    const { base } = serviceNamed(restored.home.servicesFile, 'auditor', 'auditor')
    world.address('auditor', 'http://127.0.0.1:1')
    await eventually(
      async () => expect((await restored.recover()).problem).toMatchObject({ code: 'unreachable' }),
      15_000,
    )
    expect(restored.balance()).toMatchObject({ tokens: 0, unchecked: 6 })
    world.address('auditor', base)
    expect((await restored.recover()).problem).toBeUndefined()
    // 6 − 2 spent − 1 given back − 1 in the auditor's queue; the bank has not paid for the spent ones
    expect(restored.balance()).toMatchObject({ tokens: 2, unchecked: 3, totals: { lost: 1 } })
    expect((await restored.pay(newspaper())).entry.state).toBe('delivered')
  })

  it('waits for payments from before also by a clock that is behind', async () => {
    const { world } = await setUp({ paymentMs: 500, driftMs: 5_000 })
    const wallet = await world.wallet('alice', 1)
    await wallet.withdraw(1)
    const restored = await (await backedUp(world, wallet))()
    const clock = vi.spyOn(Date, 'now').mockReturnValue(restored.restoration!.restoredAt + 5_500)
    await expect(restored.checkRestored().finally(() => clock.mockRestore())).rejects.toMatchObject({
      code: 'too_early',
    })
  })

  it('frees no token of a return that its bank has not finished', async () => {
    const { world } = await setUp()
    const wallet = await world.wallet('alice', 1)
    await wallet.withdraw(1)
    await wallet.state.treatAsRestored(2)
    vi.spyOn(world.bank, 'tokenStates').mockResolvedValue({ 'bank-3-0': 'queued' })
    await wallet.checkRestored()
    expect(wallet.balance()).toMatchObject({ tokens: 0, unchecked: 1 })
  })

  it('fetches what was withdrawn after its backup, and does not wait longer for that', async () => {
    const { world } = await setUp()
    const wallet = await world.wallet('alice', 1)
    const restore = await backedUp(world, wallet)
    await wallet.withdraw(1)
    const restored = await restore()
    const { restoration } = restored
    await restored.recover()
    expect([restored.balance().unchecked, restored.restoration]).toEqual([1, restoration])
  })

  it('does not order its tokens again if it has not heard of the certificate that signed them', async () => {
    const { world } = await setUp()
    const wallet = await world.wallet('alice', 1)
    await wallet.withdraw(1)
    const restored = await (await backedUp(world, wallet))()
    const { members } = restored.home
    const named = members.named.bind(members)
    vi.spyOn(members, 'bankOf').mockReturnValue(undefined)
    vi.spyOn(members, 'named').mockImplementation((role, name) => {
      const member = named(role, name)
      const certificates = member.certificates.map(earlier => ({ ...earlier, fingerprint: 'ab'.repeat(32) }))
      return { ...member, certificates }
    })
    await restored.recover()
    expect(restored.state.openEntries).toEqual([])
  })

  it('says how to get the money if its auditor was removed', async () => {
    const { world } = await setUp()
    const wallet = await world.wallet('alice', 1)
    await wallet.withdraw(1)
    const restore = await backedUp(world, wallet)
    endMember(world.net, 'auditor')
    await until(() => world.bank.home.members.hasEnded('auditor', 'auditor'), 1_000)
    const { problem } = await (await restore()).recover()
    expect(problem?.hint).toContain('mupib user return --unchecked')
  })

  it('settles what was open when it was backed up, and has what comes free by that checked', async () => {
    const { world, auditor } = await setUp({ paymentMs: 500 })
    const kiosk = await world.till('kiosk')
    const wallet = await world.wallet('alice', 10)
    await wallet.withdraw(4)
    auditor.script = () => 'pending'
    kiosk.till.take = () => Promise.reject(new Error('out of order'))
    expect((await wallet.pay(newspaper())).entry.state).toBe('open')
    const file = path.join(world.net.dir, 'alice.json')
    await backUp(wallet, file, undefined)
    await wallet.close()
    const folder = path.join(world.net.dir, 'users', 'alice-2')
    expect(await restoreWallet(file, folder, world.net.dir, undefined)).toMatchObject({ unchecked: 2, open: 1 })
    const restored = await world.openWallet(folder)
    auditor.tokenState = () => 'queued'
    await recoverTo(restored, 'declined')
    expect(restored.balance()).toMatchObject({ tokens: 0, unchecked: 4, pledged: 0 })
    auditor.tokenState = () => 'unknown'
    await eventually(async () => expect((await restored.recover()).problem).toBeUndefined(), 15_000)
    expect(restored.balance()).toMatchObject({ tokens: 4, unchecked: 0 })
  })
})
