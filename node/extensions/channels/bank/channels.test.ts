// Channels at the bank (BE1 to BE4): escrow, payout whoever submitted the records, crashes at every write,
// reputation.

import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { toHex } from '../../../../proto/bytes.ts'
import type { ChannelClaim } from '../../../../proto/channel/claims.ts'
import { encodeMisconduct } from '../../../../proto/channel/misconduct.ts'
import { type ChannelPayment, signPayment } from '../../../../proto/channel/payment.ts'
import type { ChannelTerms } from '../../../../proto/channel/terms.ts'
import { digestOf } from '../../../../proto/crypto/hash.ts'
import type { SigningKey } from '../../../../proto/crypto/keys.ts'
import { MupibError } from '../../../../proto/errors.ts'
import { lockSuite } from '../../../../proto/locks/suites.ts'
import { createProof, verifyProof } from '../../../../proto/proof.ts'
import { type LedgerRecord, signRecord, unnumbered } from '../../../../proto/records.ts'
import { createTestChannel, settleClaim, type TestChannel } from '../../../../proto/testing/channel.ts'
import { digestOfName, keyOf } from '../../../../proto/testing/fixtures.ts'
import { encodeRecordAnswer } from '../../../../proto/wire/client-messages.ts'
import { Bank, type BankOptions } from '../../../bank/bank.ts'
import { openBankHome } from '../../../bank/home.ts'
import type { Database } from '../../../platform/storage/database.ts'
import { createMemoryDatabase, type MemoryDatabase } from '../../../platform/storage/memory-database.ts'
import { createTestNetwork, type TestNetwork } from '../../../testing/client.ts'
import { admit, identify, openAccount } from '../../../testing/parties/bank.ts'
import { channelsAt, reputationsAt } from '../../../testing/parties/bank-world.ts'
import { userKey, writeHome } from '../../../testing/parties/homes.ts'
import { dyingAt, kept } from '../../../testing/parties/stores.ts'
import { Stall } from '../../../testing/stall.ts'
import { eventually } from '../../../testing/waiting.ts'
import { bankExtensions } from '../../bank.ts'
import { ChannelStore } from '../escrow/store.ts'
import { ChannelTracker } from '../escrow/tracker.ts'

let net: TestNetwork
let folder: string
const database: MemoryDatabase = createMemoryDatabase()
let bank: Bank
const logged: { readonly kind: string; readonly [field: string]: unknown }[] = []

/** Where the bank's writes go. A test changes it while the bank runs, because a start has no fixed number of writes. */
let disk: Database = database
const store: Database = { ...kept(database), write: ops => disk.write(ops) }

const openBank = (options: Partial<BankOptions> = {}): Promise<Bank> =>
  Bank.open({
    extensions: bankExtensions,
    home: openBankHome(folder),
    database: store,
    log: event => logged.push(event),
    ...options,
  })

beforeAll(async () => {
  net = await createTestNetwork()
  folder = writeHome(net, 'bank')
  bank = await openBank()
})

beforeEach(() => {
  logged.length = 0
  net.ledger.release()
})

afterAll(async () => {
  // whatever happened, the books balance
  expect((await bank.books()).check).toEqual({ sum: 0n, holds: true, faults: [] })
  await bank.close()
  await net.close()
})

async function reopen(options: Partial<BankOptions> = {}): Promise<void> {
  await bank.close()
  disk = database
  database.crash()
  bank = await openBank(options)
}

let parties = 0

interface Party extends TestChannel {
  readonly user: string
  readonly shop: string
}

/** Creates a user with 100 units and a vendor, and terms for up to 10 payments of 3 units. */
async function agree(
  parts: Partial<ChannelTerms> = {},
  keys?: { client: SigningKey; vendor: SigningKey },
): Promise<Party> {
  parties += 1
  const { client, vendor } = keys ?? { client: userKey(`payer ${parties}`), vendor: userKey(`shop ${parties}`) }
  if (!keys) {
    await openAccount(bank, net, 'user', `payer-${parties}`, 100, client)
    await openAccount(bank, net, 'vendor', `shop-${parties}`, 0, vendor)
  }
  const facts = { network: net.ledger.network, bank: bank.home.fingerprint, openBy: Date.now() + 60_000 }
  const channel = createTestChannel({ client, vendor, bank: keyOf('bank') }, { ...facts, ...parts })
  return { ...channel, user: toHex(client.publicKey), shop: toHex(vendor.publicKey) }
}

const balances = ({ user, shop }: Party): bigint[] => [bank.account(user).balance, bank.account(shop).balance]
const settled = (party: Party): Promise<unknown> =>
  eventually(() => expect(channelsAt(bank).book.show(party.channel).status?.state).toBe('settled'), 5_000, 5)

let nonce = 0

/** Makes the auditor submit a channel record that the bank does not know about. */
function carryElsewhere(body: Pick<LedgerRecord, 'kind'> & Record<string, unknown>): string {
  const { genesis, network } = net.ledger
  const signer = genesis.members.find(({ role }) => role === 'auditor')!.certificate.fingerprint
  const heading = { network, signer, ...unnumbered, nonce: nonce++ }
  return net.ledger.take(signRecord({ ...heading, ...body } as unknown as LedgerRecord, keyOf('auditor')).bytes)
}

const closeElsewhere = ({ channel }: Party, claim: ChannelClaim): string =>
  carryElsewhere({ kind: 'channelClose', channel, claim })

describe('a channel', () => {
  it('is opened against escrow, settled once, and paid out to the unit', async () => {
    const party = await agree()
    const opened = await channelsAt(bank).open(party)
    expect(opened.status).toMatchObject({ channel: party.channel, state: 'open' })
    expect(opened.signatures).toEqual(party.signatures)
    const proved = verifyProof(createProof(opened.proofs.open!, net.ledger.network), net.genesis)
    expect(proved.record).toMatchObject({ kind: 'channelOpen', channel: { channel: party.channel, state: 'open' } })
    expect(balances(party)).toEqual([70n, 0n])
    expect(await bank.books()).toMatchObject({ own: { escrow: 30n }, openChannels: { count: 1, amount: 30n } })
    // repeating the request
    expect(await channelsAt(bank).open(party)).toEqual(opened)
    const answer = await channelsAt(bank).book.close(party.channel, party.byVendor(7))
    expect(verifyProof(createProof(answer, net.ledger.network), net.genesis).record.channel).toMatchObject({ index: 7 })
    expect(balances(party)).toEqual([79n, 21n])
    await expect(channelsAt(bank).book.close(party.channel, party.joint(8))).rejects.toMatchObject({
      code: 'already_settled',
    })
    expect((await bank.statement(party.user)).map(({ kind, amount }) => [kind, amount])).toEqual([
      ['deposit', 100n],
      ['escrow', -30n],
      ['settle', 9n],
    ])
    expect(await bank.books()).toMatchObject({ own: { escrow: 0n }, check: { holds: true } })
    expect(await channelsAt(bank).open(party)).toMatchObject({ status: { state: 'settled' } })
  })

  it('is refused where terms, parties or money are not as they must be', async () => {
    const party = await agree()
    const open = (more: Partial<Party>) => channelsAt(bank).open({ ...party, ...more })
    const other = await agree({ unit: 4n }, party)
    await expect(open({ terms: other.terms })).rejects.toMatchObject({
      code: 'bad_signature',
      fields: { field: 'client' },
    })
    await expect(channelsAt(bank).open(await agree({ unit: 11n }, party))).rejects.toMatchObject({
      code: 'insufficient_funds',
    })
    await expect(channelsAt(bank).open(await agree({ openBy: Date.now() - 1 }, party))).rejects.toMatchObject({
      code: 'too_late',
      // the bank's own refusal, before it has taken any money
      hint: 'a later openBy',
    })
    await expect(channelsAt(bank).open(await agree({ openBy: Date.now() + 3_700_000 }, party))).rejects.toMatchObject({
      code: 'channel_terms',
    })
    await expect(channelsAt(bank).open(await agree({ network: '00'.repeat(32) }, party))).rejects.toMatchObject({
      code: 'wrong_network',
    })
    await expect(channelsAt(bank).open(await agree({ bank: '00'.repeat(32) }, party))).rejects.toMatchObject({
      code: 'bad_input',
    })
    await expect(channelsAt(bank).open(await agree({ unit: 0n }, party))).rejects.toMatchObject({
      code: 'channel_terms',
    })
    const strangers = { client: userKey('stranger'), vendor: party.vendor }
    await expect(channelsAt(bank).open(await agree({}, strangers))).rejects.toMatchObject({ code: 'no_account' })
    const swapped = { client: party.vendor, vendor: party.client }
    await expect(channelsAt(bank).open(await agree({}, swapped))).rejects.toMatchObject({ code: 'wrong_role' })
    expect(balances(party)).toEqual([100n, 0n])
  })

  it('is a fault of the books if its escrow is not what it is due', async () => {
    const party = await agree()
    await channelsAt(bank).open(party)
    const file = new ChannelStore(database).file(party.channel)!
    const files = vi.spyOn(ChannelStore.prototype, 'files').mockImplementationOnce(async function* () {
      yield { ...file, channel: 'ab'.repeat(32) }
    })
    expect((await bank.books().finally(() => files.mockRestore())).check.faults).toEqual([
      `channel ${'ab'.repeat(32)} holds no escrow where 30 is due`,
      `channel/${party.channel} holds 30 for no channel`,
    ])
    await channelsAt(bank).book.close(party.channel, party.joint(0))
  })

  it('is opened under any valid certificate of the bank', async () => {
    const { certificate } = await identify(net, 'bank', 'bank', keyOf('bank'))
    admit(net, certificate, 1n)
    const { fingerprint } = certificate.facts
    await eventually(() => expect(bank.home.members.ofCertificate(fingerprint)).toBeDefined())
    for (const named of [fingerprint, bank.home.fingerprint])
      expect(await channelsAt(bank).open(await agree({ bank: named }))).toMatchObject({ status: { state: 'open' } })
  })

  it('is closed for a party only by a claim that holds', async () => {
    const party = await agree()
    await channelsAt(bank).open(party)
    const close = (claim: ChannelClaim) => channelsAt(bank).book.close(party.channel, claim)
    await expect(close(party.byVendor(5, party.chain[4]))).rejects.toMatchObject({ code: 'bad_proof' })
    await expect(close({ ...party.joint(5), index: 6 } as ChannelClaim)).rejects.toMatchObject({
      code: 'bad_signature',
    })
    await expect(channelsAt(bank).book.close('00'.repeat(32), party.joint(1))).rejects.toMatchObject({
      code: 'not_found',
    })
    await expect(close(settleClaim)).rejects.toMatchObject({ code: 'too_early' })
    await close(party.byClient(5))
    const { height } = net.ledger
    await expect(close(party.byClient(6))).rejects.toMatchObject({ code: 'already_known' })
    await expect(close(party.byVendor(4))).rejects.toMatchObject({ code: 'claim_low' })
    // the bank submits nothing that the ledger would refuse
    expect(net.ledger.height).toBe(height)
    expect(channelsAt(bank).book.show(party.channel).status).toMatchObject({ state: 'closing', index: 5 })
    await close(party.joint(2))
    expect(balances(party)).toEqual([94n, 6n])
  })

  it('is paid out whoever carried its opening and its close', async () => {
    const party = await agree()
    const { terms, signatures } = party
    carryElsewhere({ kind: 'channelOpen', terms, signatures })
    expect(await channelsAt(bank).open(party)).toMatchObject({ status: { state: 'open' } })
    closeElsewhere(party, party.byVendor(4))
    await settled(party)
    expect(balances(party)).toEqual([88n, 12n])
  })

  it('is closed by no claim before the ledger has opened it', async () => {
    const party = await agree()
    const { height } = net.ledger
    for (const claim of [settleClaim, party.byVendor(3), party.joint(3)])
      await expect(channelsAt(bank).book.close(party.channel, claim)).rejects.toMatchObject({ code: 'not_found' })
    expect(net.ledger.height).toBe(height)
    await channelsAt(bank).open(party)
    await channelsAt(bank).book.close(party.channel, party.byVendor(3))
    expect(balances(party)).toEqual([91n, 9n])
  })

  it('keeps no request of a caller who hangs up after a refusal, while the bank is behind the ledger', async () => {
    const party = await agree()
    await channelsAt(bank).open(party)
    const refused = { verdict: { refusal: 'already_settled' }, height: 2 ** 40 }
    const submit = vi.spyOn(channelsAt(bank).book, 'submit').mockResolvedValueOnce(refused as never)
    onTestFinished(() => submit.mockRestore())
    const hangUp = new AbortController()
    setImmediate(() => hangUp.abort(new Error('hung up')))
    await expect(channelsAt(bank).book.close(party.channel, party.byVendor(1), '', [], hangUp.signal)).rejects.toThrow(
      'hung up',
    )
  })

  it('takes a claim again that the ledger refused as too early (C14)', async () => {
    // the window ends when the test says so
    vi.useFakeTimers({ toFake: ['Date'] })
    onTestFinished(() => void vi.useRealTimers())
    const party = await agree({ windowMs: 1_000 })
    await channelsAt(bank).open(party)
    await channelsAt(bank).book.close(party.channel, party.byClient(1))
    await expect(channelsAt(bank).book.close(party.channel, settleClaim)).rejects.toMatchObject({ code: 'too_early' })
    // if its clock differed from the ledger's, the bank might submit this
    const settle = () => channelsAt(bank).book.submit({ channel: party.channel, content: settleClaim })
    expect((await settle()).verdict).toMatchObject({ refusal: 'too_early' })
    net.ledger.passTo(channelsAt(bank).book.show(party.channel).status!.windowEnd + 1)
    expect((await settle()).verdict).toMatchObject({ refusal: undefined, channel: { state: 'settled' } })
    expect(balances(party)).toEqual([97n, 3n])
  })

  it('is closed for its vendor although its client has put the same claim behind many others (C14)', async () => {
    const all: Party[] = []
    while (all.length < 33) all.push(await agree())
    await Promise.all(all.map(each => channelsAt(bank).open(each)))
    const last = all.at(-1)!
    net.ledger.isHolding = true
    const submitted = vi.spyOn(bank.client, 'submit')
    const closes = all.map(each =>
      channelsAt(bank)
        .book.close(each.channel, each.joint(1), 'client')
        .catch(() => {}),
    )
    const vendors = channelsAt(bank).book.close(last.channel, last.joint(1), 'vendor')
    await eventually(() => expect(submitted).toHaveBeenCalledTimes(33)).finally(() => submitted.mockRestore())
    net.ledger.release()
    await Promise.all([...closes, vendors])
  })

  it('is closed for its vendor although that has asked to settle many others', async () => {
    const party = await agree()
    await channelsAt(bank).open(party)
    net.ledger.isHolding = true
    const others = Array.from({ length: 32 }, (_, at) => digestOfName(`other ${at}`))
    const settling = others.map(channel => channelsAt(bank).book.submit({ channel, content: settleClaim }, 'vendor'))
    const closing = channelsAt(bank).book.close(party.channel, party.joint(1), 'vendor')
    expect(channelsAt(bank).book.status()).toMatchObject({ carrying: 33 })
    net.ledger.release()
    await Promise.all([...settling, closing])
  })

  it('is closed as soon as if nothing else had been refused (C14)', async () => {
    const [refused, honest] = [await agree(), await agree()]
    await channelsAt(bank).open(refused)
    await channelsAt(bank).open(honest)
    net.ledger.isHolding = true
    const settling = channelsAt(bank).book.submit({ channel: refused.channel, content: settleClaim })
    const closes = [refused.joint(1), refused.joint(2)].map(claim =>
      channelsAt(bank).book.close(refused.channel, claim),
    )
    const closing = channelsAt(bank).book.close(honest.channel, honest.joint(3))
    await expect(closes[1]).rejects.toMatchObject({ code: 'rate_limited' })
    const { height } = net.ledger
    await eventually(() =>
      expect(net.validators[0]!.frames.filter(({ type }) => type === 'submit').slice(-3)).toHaveLength(3),
    )
    net.ledger.release()
    expect((await settling).verdict).toMatchObject({ refusal: 'too_early' })
    await Promise.all([closes[0], closing])
    // one record each, so none had to be created again
    expect(net.ledger.height).toBe(height + 3)
    expect([balances(refused), balances(honest)]).toEqual([
      [97n, 3n],
      [91n, 9n],
    ])
  })

  it('is settled by the bank itself when the client’s window is over', async () => {
    const party = await agree({ windowMs: 1_000 })
    await channelsAt(bank).open(party)
    await channelsAt(bank).book.close(party.channel, party.byClient(2))
    const { due, status } = channelsAt(bank).book.show(party.channel)
    expect(due).toBe(status!.windowEnd)
    await settled(party)
    expect(channelsAt(bank).book.show(party.channel).status).toMatchObject({ by: 'client', index: 2 })
    expect(balances(party)).toEqual([94n, 6n])
  })

  /** Returns a channel whose window is over, once the bank's first attempt to settle it has ended in this way. */
  async function unsettled(end: () => Promise<unknown>) {
    const party = await agree({ windowMs: 1_000 })
    await channelsAt(bank).open(party)
    // the spy has to be there before the window begins
    const claim = { channel: party.channel, content: party.byClient(2) }
    const closing = channelsAt(bank).book.submit(claim)
    const submit = vi.spyOn(ChannelTracker.prototype, 'submit').mockImplementation(end as never)
    onTestFinished(() => submit.mockRestore())
    await closing
    await eventually(() => expect(logged).toContainEqual(expect.objectContaining({ kind: 'channel_unsettled' })), 5_000)
    return { party, submit }
  }

  it('is settled at once by a bank that starts again after a refusal, as with a renewed certificate', async () => {
    const refused = async () => ({ verdict: { refusal: 'certificate_dead' }, time: Date.now() })
    const { party, submit } = await unsettled(refused)
    submit.mockRestore()
    await reopen()
    await settled(party)
  })

  it('is not asked about without pause if validators turn the bank away', async () => {
    const { party, submit } = await unsettled(() => Promise.reject(new MupibError('certificate_dead', 'for good')))
    await eventually(() => expect(channelsAt(bank).book.show(party.channel).due).toBeGreaterThan(Date.now()))
    expect(submit).toHaveBeenCalledOnce()
    submit.mockRestore()
    await reopen()
    await settled(party)
  })
})

describe('a channel that is paid out', () => {
  it('is not settled again, although it was listed as due', async () => {
    const party = await agree()
    await channelsAt(bank).open(party)
    await channelsAt(bank).book.close(party.channel, party.byVendor(1))
    const files = new ChannelStore(database)
    const file = files.file(party.channel)!
    await database.write(files.putFile({ ...file, due: 1 }, file))
    const closes = (): number => net.ledger.order.filter(({ kind }) => kind === 'channelClose').length
    const before = closes()
    await reopen()
    await eventually(() => expect(files.file(party.channel)!.due).toBeUndefined())
    expect(closes()).toBe(before)
  })
})

describe('an opening that the ledger does not take', () => {
  it("names the ledger's time, if that has run ahead", async () => {
    const party = await agree({ openBy: Date.now() + 60_000 })
    net.ledger.passTo(party.terms.openBy + 1)
    await expect(channelsAt(bank).open(party)).rejects.toMatchObject({
      code: 'too_late',
      message: expect.stringMatching(/had to be open by 2.*, and the ledger's time is 2/),
      hint: expect.stringContaining('ahead'),
    })
  })

  it('costs the client nothing: its money comes back once it can never open, also over a stop', async () => {
    const party = await agree({ openBy: Date.now() + 15_000 })
    net.ledger.isHolding = true
    const waiting = expect(channelsAt(bank).open(party)).rejects.toMatchObject({ code: 'stopped' })
    await eventually(() => expect(balances(party)[0]).toBe(70n), 1_000, 1)
    await reopen()
    await waiting
    expect(balances(party)).toEqual([70n, 0n])
    const stall = Stall.after(store, vi.spyOn(ChannelStore.prototype, 'putFile'))
    net.ledger.passTo(party.terms.openBy)
    net.ledger.release()
    await stall.reached()
    // whatever comes next must see the refund
    await stall.holdsUp(bank.books())
    await eventually(() => expect(balances(party)[0]).toBe(100n), 5_000, 5)
    expect(channelsAt(bank).book.show(party.channel)).toMatchObject({ refusal: 'too_late', due: undefined })
    await expect(channelsAt(bank).open(party)).rejects.toMatchObject({ code: 'too_late' })
    expect((await bank.books()).check.holds).toBe(true)
  })
})

describe('a bank that stops at any write', () => {
  it('neither loses nor doubles money of a channel that opens and settles', async () => {
    for (let writes = 0, isDone = false; !isDone; writes++) {
      const party = await agree()
      disk = dyingAt(database, writes + 1, false)
      const went = await (async () => {
        await channelsAt(bank).open(party)
        return channelsAt(bank).book.close(party.channel, party.byVendor(6))
      })().catch((error: unknown) => error)
      // the write that fails may be one that nobody waits for
      isDone = !(went instanceof Error)
      if (!isDone) expect(went).toMatchObject({ code: 'stopped' })
      await reopen()
      const held = bank.account(party.user).balance
      expect([100n, 70n, 82n]).toContain(held)
      expect((await bank.books()).check).toMatchObject({ holds: true })
      const shown = await channelsAt(bank).open(party)
      expect(shown.signatures).toEqual(party.signatures)
      if (shown.status!.state !== 'settled') await channelsAt(bank).book.close(party.channel, party.byVendor(6))
      await settled(party)
      expect(balances(party)).toEqual([82n, 18n])
      expect((await bank.books()).check).toMatchObject({ holds: true })
      // the escrow, the ledger's answer to the opening, and its answer to the claim: at least three writes
      if (isDone) expect(writes).toBeGreaterThanOrEqual(3)
    }
  })

  it('finds settlements that others carried while it was away', async () => {
    const party = await agree()
    await channelsAt(bank).open(party)
    await bank.close()
    database.crash()
    closeElsewhere(party, party.byVendor(9))
    bank = await openBank()
    await settled(party)
    expect(balances(party)).toEqual([73n, 27n])
    await reopen()
    expect(balances(party)).toEqual([73n, 27n])
  })
})

describe('reputation', () => {
  it('falls by certified contested closes, by themselves and when they are shown, once each; at 50 nobody opens', async () => {
    const party = await agree()
    expect(await reputationsAt(bank).of(party.user)).toEqual({ key: party.user, reputation: 100, findings: [] })
    const contest = async (of: Party): Promise<Uint8Array> => {
      await channelsAt(bank).open(of)
      await channelsAt(bank).book.close(of.channel, of.byClient(2))
      return encodeRecordAnswer(await channelsAt(bank).book.close(of.channel, of.byVendor(5)))
    }
    const material = await contest(party)
    expect(balances(party)).toEqual([85n, 15n])
    expect(await reputationsAt(bank).of(party.user)).toMatchObject({ reputation: 70 })
    const evidence = { kind: 'contested_close', terms: party.terms, material } as const
    expect(await reputationsAt(bank).report(evidence, party.vendor.publicKey)).toMatchObject({
      reputation: 70,
      findings: [{ channel: party.channel }],
    })
    const honest = await agree()
    await channelsAt(bank).open(honest)
    const calm = encodeRecordAnswer(await channelsAt(bank).book.close(honest.channel, honest.byVendor(5)))
    await expect(
      reputationsAt(bank).report({ ...evidence, terms: honest.terms, material: calm }, party.vendor.publicKey),
    ).rejects.toMatchObject({
      code: 'bad_proof',
    })
    await expect(
      reputationsAt(bank).report({ ...evidence, terms: honest.terms }, party.vendor.publicKey),
    ).rejects.toMatchObject({
      code: 'bad_proof',
    })
    const again = await agree({}, party)
    await contest({ ...again, user: party.user, shop: party.shop })
    expect(await reputationsAt(bank).of(party.user)).toMatchObject({ reputation: 40 })
    await expect(channelsAt(bank).open(await agree({}, party))).rejects.toMatchObject({
      code: 'blocked',
      fields: { field: 'client', reputation: 40 },
    })
    // and so it stays with a new key
    const next = await identify(net, 'user', bank.account(party.user).name, userKey('next key'), [party.user])
    expect(await reputationsAt(bank).of((await bank.openAccount(next.certificate)).key)).toMatchObject({
      reputation: 40,
    })
  })

  it('does not fall by what is signed with a key that was replaced', async () => {
    const party = await agree()
    await channelsAt(bank).open(party)
    const next = await identify(net, 'user', bank.account(party.user).name, userKey('another key'), [party.user])
    const { key } = await bank.openAccount(next.certificate)
    await channelsAt(bank).book.close(party.channel, party.byClient(2))
    await channelsAt(bank).book.close(party.channel, party.byVendor(5))
    expect(await reputationsAt(bank).of(key)).toMatchObject({ reputation: 100 })
    const evidence = { kind: 'conflicting_payments', terms: party.terms, material: new Uint8Array(0) } as const
    await expect(reputationsAt(bank).report(evidence, party.vendor.publicKey)).rejects.toThrow(/revoked or replaced/)
    await expect(channelsAt(bank).open(await agree({ unit: 1n }, party))).rejects.toMatchObject({ code: 'blocked' })
  })

  it('falls by payments that the client signed: 50 is not enough', async () => {
    const party = await agree()
    const lockKey = lockSuite('schnorr').keyGen(new Uint8Array(32).fill(3))
    const signed = (item: string) => {
      const content = {
        channel: party.channel,
        index: 0,
        word: party.chain[0]!,
        amount: 0n,
        item: digestOf('body', Buffer.from(item)),
      }
      return signPayment(content, undefined, lockKey, party.client).payment
    }
    const shown = (first: ChannelPayment, second: ChannelPayment) => {
      const material = encodeMisconduct({ kind: 'conflicting_payments', first, second })
      return { kind: 'conflicting_payments', terms: party.terms, material } as const
    }
    const evidence = shown(signed('a song'), signed('a film'))
    for (const nothing of [shown(signed('a song'), signed('a song')), { ...evidence, kind: 'bad_lock' } as const])
      await expect(reputationsAt(bank).report(nothing, party.vendor.publicKey)).rejects.toMatchObject({
        code: 'bad_proof',
      })
    for (const [change, code] of [
      [{ client: userKey('stranger').publicKey }, 'no_account'],
      [{ client: party.vendor.publicKey }, 'wrong_role'],
      [{ network: '00'.repeat(32) }, 'wrong_network'],
    ] as const)
      await expect(
        reputationsAt(bank).report({ ...evidence, terms: { ...party.terms, ...change } }, party.vendor.publicKey),
      ).rejects.toMatchObject({ code })
    // a vendor that is answered does not report it again
    disk = dyingAt(database, 1, false)
    await expect(reputationsAt(bank).report(evidence, party.vendor.publicKey)).rejects.toMatchObject({
      code: 'stopped',
    })
    await reopen()
    expect(await reputationsAt(bank).report(evidence, party.vendor.publicKey)).toMatchObject({
      reputation: 50,
      findings: [{ kind: 'conflicting_payments' }],
    })
    await expect(channelsAt(bank).open(party)).rejects.toMatchObject({ code: 'blocked', fields: { reputation: 50 } })
    expect(balances(party)).toEqual([100n, 0n])
    await reopen()
    expect(await reputationsAt(bank).of(party.user)).toMatchObject({ reputation: 50 })
    // invented channels add nothing below 0
    for (const unit of [4n, 5n]) {
      Object.assign(party, await agree({ unit }, party))
      const { findings } = await reputationsAt(bank).report(
        shown(signed('a song'), signed('a film')),
        party.client.publicKey,
      )
      expect(findings).toHaveLength(2)
    }
  })

  it('falls by a bad lock that the vendor of an open channel reports; a good one is looked at once', async () => {
    const lockKey = lockSuite('bls').keyGen(new Uint8Array(32).fill(3))
    const locked = { suite: 'bls', channelKey: lockKey.publicKey } as const
    const party = await agree(locked)
    const content = (index: number) => ({
      channel: party.channel,
      index,
      word: party.chain[index]!,
      amount: 3n * BigInt(index),
      item: digestOf('body', Buffer.from('a song')),
    })
    const first = signPayment(content(0), undefined, lockKey, party.client)
    const [good, bad] = [first.secret, lockKey.sign(new Uint8Array(32))].map(
      previous => signPayment(content(1), previous, lockKey, party.client).payment,
    )
    const report = (second: ChannelPayment, by: SigningKey) => {
      const material = encodeMisconduct({ kind: 'bad_lock', first: first.payment, second })
      return reputationsAt(bank).report({ kind: 'bad_lock', terms: party.terms, material }, by.publicKey)
    }
    await expect(report(bad!, party.vendor)).rejects.toMatchObject({ code: 'not_found' })
    await channelsAt(bank).open(party)
    await expect(report(bad!, party.client)).rejects.toMatchObject({ code: 'wrong_role' })
    await expect(report(good!, party.vendor)).rejects.toMatchObject({ code: 'bad_proof' })
    // the bank did not check this one any more; otherwise it would have been proved
    await expect(report(bad!, party.vendor)).rejects.toMatchObject({ code: 'bad_proof' })
    await channelsAt(bank).book.close(party.channel, party.joint(0))
    const other = await agree(locked, party)
    await channelsAt(bank).open(other)
    const [zero, one] = [0, 1].map(index => ({ ...content(index), channel: other.channel }))
    const start = signPayment(zero!, undefined, lockKey, party.client).payment
    const wrong = signPayment(one!, lockKey.sign(new Uint8Array(32)), lockKey, party.client).payment
    const material = encodeMisconduct({ kind: 'bad_lock', first: start, second: wrong })
    const evidence = { kind: 'bad_lock', terms: other.terms, material } as const
    expect(await reputationsAt(bank).report(evidence, party.vendor.publicKey)).toMatchObject({ reputation: 50 })
    await channelsAt(bank).book.close(other.channel, other.joint(0))
  })
})

describe('a channel that nobody closes', () => {
  it('is settled by the bank when its time is over, also if that was while it was away, and few at a time', async () => {
    const due: Party[] = []
    for (let count = 0; count < 40; count++) due.push(await agree())
    await Promise.all(due.map(party => channelsAt(bank).open(party)))
    const { submit } = ChannelTracker.prototype
    const asked = { now: 0, most: 0 }
    const spy = vi.spyOn(ChannelTracker.prototype, 'submit').mockImplementation(function (
      this: ChannelTracker,
      ...given
    ) {
      asked.most = Math.max(asked.most, ++asked.now)
      return submit.apply(this, given).finally(() => asked.now--)
    })
    const { expiry, windowMs } = due.at(-1)!.terms
    vi.useFakeTimers({ toFake: ['Date'], now: expiry + windowMs + 1 })
    try {
      await reopen()
      for (const party of due) await settled(party)
    } finally {
      vi.useRealTimers()
      spy.mockRestore()
    }
    for (const party of due) {
      expect(channelsAt(bank).book.show(party.channel).status).toMatchObject({ by: 'expiry', index: 0 })
      expect(balances(party)).toEqual([100n, 0n])
    }
    expect(asked.most).toBeLessThanOrEqual(16)
  })
})

describe('a claim that is too late', () => {
  it('is submitted once, however often its vendor repeats it', async () => {
    const party = await agree({ windowMs: 60_000, openBy: Date.now() + 3_600_000, expiry: Date.now() + 7_200_000 })
    await channelsAt(bank).open(party)
    await channelsAt(bank).book.close(party.channel, party.byClient(1))
    net.ledger.passTo(channelsAt(bank).book.show(party.channel).status!.windowEnd + 1)
    const submit = vi.spyOn(channelsAt(bank).book, 'submit')
    for (let times = 0; times < 3; times++)
      await expect(channelsAt(bank).book.close(party.channel, party.byVendor(4))).rejects.toMatchObject({
        code: 'too_late',
      })
    expect(submit).toHaveBeenCalledOnce()
    submit.mockRestore()
  })
})

describe('an opening in the bank’s name that its store does not know', () => {
  it('stops it: the store is an old copy, or the key was stolen', async () => {
    const { terms, signatures } = await agree({ openBy: Date.now() + 3_600_000 })
    carryElsewhere({ kind: 'channelOpen', terms, signatures })
    await expect(bank.failed).rejects.toMatchObject({ code: 'store_behind' })
  })
})
