import { setTimeout as pause } from 'node:timers/promises'
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { bytesOfHex, toHex } from '../../proto/bytes.ts'
import { createFinding } from '../../proto/evidence/verify.ts'
import { signedParts } from '../../proto/payment/payment.ts'
import { parseProof, verifyProof } from '../../proto/proof.ts'
import { decodeRecord, spendingIn } from '../../proto/records.ts'
import { signStatement, statementToJson, verifyStatement } from '../../proto/statements.ts'
import { keyOf } from '../../proto/testing/fixtures.ts'
import { decodeRecordVerdict, decodeTransactionVerdict } from '../../proto/verdict.ts'
import { identityOf } from '../party/party-home.ts'
import { signedCall } from '../platform/http/client.ts'
import { CertificateChecks } from '../platform/http/identity.ts'
import { createServer } from '../platform/http/server.ts'
import { transfersPerPage } from '../platform/runtime/parts.ts'
import type { Database } from '../platform/storage/database.ts'
import { createMemoryDatabase } from '../platform/storage/memory-database.ts'
import { AuditorWorld, said, type TestUser } from '../testing/parties/auditor.ts'
import { admit, identify } from '../testing/parties/bank.ts'
import { altered } from '../testing/parties/homes.ts'
import { dyingAt, kept } from '../testing/parties/stores.ts'
import { Stall } from '../testing/stall.ts'
import { atOneMoment, eventually } from '../testing/waiting.ts'
import type { Auditor } from './auditor.ts'
import { openAuditorHome } from './home.ts'
import { paidTransfer } from './recovery/paid-transfers.ts'
import { blocksJson, trustJson } from './reports/reports.ts'
import { tokenProof } from './reports/tokens.ts'
import { emptyTotals } from './settlement/rules.ts'

const trust = { w0: 6 }

let world: AuditorWorld
const opened: Auditor[] = []

beforeAll(async () => {
  world = await AuditorWorld.start()
}, 60_000)

afterEach(async () => {
  world.net.ledger.isHolding = false
  world.net.ledger.release()
  for (const auditor of opened.splice(0)) await auditor.close()
})

afterAll(() => world.close())

async function open(database?: Database, own: Record<string, unknown> = { trust }, name?: string): Promise<Auditor> {
  const auditor = await world.auditor(own, database, name)
  opened.push(auditor)
  return auditor
}

const last = async (auditor: Auditor, digest: string): Promise<string> => said((await auditor.authorization(digest))!)

/** Counts how often each payment is in a decided block of the ledger. */
function decidedPayloads(): Map<string, number> {
  const counts = new Map<string, number>()
  for (const { recordLeaf, transactionLeaves } of world.net.ledger.answers.values())
    for (const leaf of decodeRecordVerdict(recordLeaf).kind === 'tokenBatch' ? [] : transactionLeaves) {
      const { payload } = decodeTransactionVerdict(leaf)
      counts.set(payload, (counts.get(payload) ?? 0) + 1)
    }
  return counts
}

interface BlockRow {
  readonly tokens: { verdict: string; use: string; charged: boolean }[]
}
const blocksOf = (auditor: Auditor, { key }: TestUser): BlockRow[] =>
  blocksJson(auditor, [[key, auditor.queues.state(key)!]]) as unknown as BlockRow[]

describe('payments', () => {
  it('are not taken for lost if they are signed in the millisecond in which a new store opens', async () => {
    // The shared world has blocks of earlier auditors, so a new store would need a recovery there.
    const unused = await AuditorWorld.start()
    onTestFinished(() => unused.close())
    const user = await unused.user(1)
    const bought = await atOneMoment(async () => {
      const auditor = await unused.auditorAt(openAuditorHome(unused.home({ trust })))
      return unused.buy(auditor, user, user.tokens).finally(() => auditor.close())
    })
    expect(bought.said).toBe('approved')
  })

  it('are delivered below W, and the one that reaches it by the verdict', async () => {
    const auditor = await open()
    const user = await world.user(8)
    expect((await world.buy(auditor, user, user.tokens.slice(0, 4))).said).toBe('approved')
    const closing = await world.buy(auditor, user, user.tokens.slice(4, 6))
    expect(closing.said).toBe('pending')
    expect(await last(auditor, closing.digest)).toBe('approved')
    expect((await world.buy(auditor, user, user.tokens.slice(6))).said).toBe('approved')
    await auditor.queues.flush()
    expect(blocksOf(auditor, user)).toMatchObject([
      { number: 1, state: 'decided', pending: true, transactions: 2, tokenCount: 6 },
      { number: 2, state: 'decided', pending: false, transactions: 1, tokenCount: 2 },
    ])
  })

  it('get the authorization that they got, signed, however often they come', async () => {
    const auditor = await open()
    const user = await world.user(6)
    const payment = world.pay(user, user.tokens.slice(0, 2))
    const present = () => auditor.intake.present(world.presented(user, payment), world.vendor.certificate)
    const [one, two] = await Promise.all([present(), present()])
    expect(two.content).toEqual(one.content)
    expect(verifyStatement(one, auditor.home.key.publicKey)).toBe(true)
    expect(one.statement).toMatchObject({ payload: world.digest(payment), answer: 'approved', block: 0 })
    const closing = await world.buy(auditor, user, user.tokens.slice(2))
    expect(await last(auditor, closing.digest)).toBe('approved')
    expect((await present()).content).toEqual(one.content)
    expect(decidedPayloads().get(world.digest(payment))).toBe(1)
    expect(await auditor.accusations.all()).toEqual([])
  })

  it('go back into the queue where validators refuse the block for its dead certificate, and are decided later', async () => {
    const auditor = await open()
    const user = await world.user(6)
    const { validators } = world.net
    // one that validators refuse stays refused, however often the client sends it, in a batch or alone
    let refused: string | undefined
    for (const validator of validators)
      validator.script = (frame, reply) => {
        if (frame.type !== 'submit') return false
        const signed = decodeRecord(frame.record)
        const { digest } = spendingIn(signed)[0] ?? signed
        refused ??= digest
        if (digest !== refused) return false
        reply({ type: 'error', code: 'certificate_dead', message: 'no more', hint: undefined })
        return true
      }
    const queued = await world.buy(auditor, user, user.tokens.slice(0, 4))
    const closing = await world.buy(auditor, user, user.tokens.slice(4))
    expect(await last(auditor, closing.digest)).toBe('declined block_refused')
    expect(auditor.queues.state(user.key)).toMatchObject({ refusal: 'certificate_dead', block: undefined })
    await auditor.queues.flush()
    expect(decidedPayloads().get(queued.digest)).toBe(1)
  })

  it('of a double spender are rejected when pending, and what was released pays again', async () => {
    const auditor = await open(undefined, { trust: { w0: 8 } })
    const user = await world.user(10)
    const { tokens } = user
    await world.buy(auditor, user, tokens.slice(0, 3))
    // token 0 a second time, in another payment
    await world.buy(auditor, user, [tokens[0]!, tokens[3]!])
    const closing = await world.buy(auditor, user, tokens.slice(4, 7))
    expect(await last(auditor, closing.digest)).toBe('declined block_invalid')
    expect((await world.buy(auditor, user, tokens.slice(4, 7))).said).toBe('approved')
    await auditor.queues.flush()
    const [first, second] = blocksOf(auditor, user)
    expect(first!.tokens.map(({ verdict }) => verdict)).toEqual(['11', '11', '11', '10', '11', '11', '11', '11'])
    expect(first!.tokens.filter(({ charged }) => charged)).toHaveLength(1)
    expect(first!.tokens.slice(5).map(({ use }) => use)).toEqual(['released', 'released', 'released'])
    expect(second!.tokens.map(({ use }) => use)).toEqual(['consumed', 'consumed', 'consumed'])
    expect(trustJson(auditor, user.key)).toMatchObject({ gamma: 1, blockSize: 7, blocks: 2, blocked: false })
    expect(await auditor.accusations.all()).toMatchObject([{ kind: 'double_spending' }])
  })

  it('have a proof for every verdict, checked with the genesis alone', async () => {
    const auditor = await open(undefined, { trust: { w0: 20 } })
    const user = await world.user(6)
    const { tokens } = user
    const forged = { ...tokens[2]!, group: { ...tokens[2]!.group, publication: 1_000_000 } }
    await world.buy(auditor, user, [tokens[0]!, altered(tokens[1]!), forged, tokens[3]!])
    const again = await world.buy(auditor, user, [tokens[0]!])
    await auditor.queues.flush()
    const { publication } = tokens[0]!.group
    const prove = async (serial: string, payload?: string) =>
      verifyProof(parseProof(JSON.stringify(await tokenProof(auditor, serial, payload))), world.net.genesis).token
    expect(await prove(`bank-${publication}-0`)).toMatchObject({ verdict: '11', use: 'consumed' })
    expect(await prove(`bank-${publication}-1`)).toMatchObject({ verdict: '01', reason: 'altered', charged: true })
    expect(await prove('bank-1000000-2')).toMatchObject({ verdict: '00', reason: 'unpublished' })
    expect(await prove(`bank-${publication}-0`, again.digest)).toMatchObject({ verdict: '10' })
    await expect(tokenProof(auditor, `bank-${publication}-5`, undefined)).rejects.toMatchObject({ code: 'not_found' })
    // of several verdicts on a token, the one that consumed it: later in its block, or in a later block
    await world.buy(auditor, user, [altered(tokens[4]!)])
    await world.buy(auditor, user, [tokens[4]!])
    await auditor.queues.flush()
    await world.buy(auditor, user, [tokens[1]!])
    await auditor.queues.flush()
    for (const index of [0, 1, 4])
      expect(await prove(`bank-${publication}-${index}`)).toMatchObject({ use: 'consumed' })
    await expect(tokenProof(auditor, 'nonsense', undefined)).rejects.toMatchObject({ code: 'usage' })
  })

  it('of many users are decided at the same time', async () => {
    const auditor = await open()
    const payers = await Promise.all(Array.from({ length: 12 }, () => world.user(6)))
    world.net.ledger.isHolding = true
    const told = await Promise.all(payers.map(user => world.buy(auditor, user, user.tokens)))
    expect(told.map(bought => bought.said)).toEqual(payers.map(() => 'pending'))
    expect(auditor.status()).toMatchObject({ awaited: 12 })
    world.net.ledger.release()
    const after = await Promise.all(told.map(({ digest }) => last(auditor, digest)))
    expect(after).toEqual(payers.map(() => 'approved'))
  })

  it('of 1,000 tokens, or larger than W, are a block of their own', async () => {
    const auditor = await open()
    const user = await world.user(1_000)
    const bought = await world.buy(auditor, user, user.tokens)
    expect([bought.said, await last(auditor, bought.digest)]).toEqual(['pending', 'approved'])
    expect(blocksOf(auditor, user)).toMatchObject([{ pending: true, transactions: 1, tokenCount: 1_000 }])
  })
})

describe('a payment is refused', () => {
  it('with a signed authorization if it is authentic, and keeps it', async () => {
    const auditor = await open()
    const user = await world.user(3)
    const { tokens } = user
    const now = Date.now()
    const other = await world.user(1)
    const of = (group: Partial<(typeof tokens)[number]['group']>) =>
      tokens.map(token => ({ ...token, group: { ...token.group, ...group } }))
    const refused = async (given: typeof tokens, details = {}): Promise<string> =>
      (await world.buy(auditor, user, given, { details })).said
    expect(await refused(tokens, { price: 2n })).toBe('declined price')
    expect(await refused(tokens, { price: 0n })).toBe('declined price')
    expect(await refused(tokens, { deadline: now - 1 })).toBe('declined deadline_passed')
    expect(await refused(of({ payBy: now - 1 }))).toBe('declined pay_by_passed')
    expect(await refused(of({ bank: 'ab'.repeat(32) }))).toBe('declined bank_unknown')
    await expect(refused(other.tokens)).rejects.toMatchObject({ code: 'holder_mismatch' })
    expect(await refused(Array.from({ length: 1_025 }, () => tokens[0]!))).toBe('declined too_many_tokens')
    // a payment that was rejected remains rejected, even after a restart
    const expiring = await world.buy(auditor, user, tokens, { details: { deadline: now - 1 } })
    expect(await last(auditor, expiring.digest)).toBe('declined deadline_passed')
    expect(auditor.status()).toMatchObject({ queued: 0 })
  })

  it('with an error where user or vendor cannot have sent it', async () => {
    const auditor = await open()
    const user = await world.user(3)
    const { vendor } = world
    const thief = await world.identify('vendor', 'thief')
    const payment = world.pay(user, user.tokens)
    const good = world.presented(user, payment)
    const { statement } = good.presentation
    const signedBy = (parts: object, key = vendor.key) => signStatement({ ...statement, ...parts }, key)
    const refusal = async (given: Partial<typeof good>, caller = vendor): Promise<string> =>
      auditor.intake.present({ ...good, ...given }, caller.certificate).then(said, error => error.code)
    expect(await refusal({ presentation: signedBy({}, keyOf('somebody')) })).toBe('bad_signature')
    expect(await refusal({ presentation: signedBy({ payload: 'ab'.repeat(32) }) })).toBe('bad_signature')
    expect(await refusal({ presentation: signedBy({ auditor: 'auditor-2' }) })).toBe('bad_input')
    expect(await refusal({ presentation: signedBy({ network: 'ab'.repeat(32) }) })).toBe('wrong_network')
    expect(await refusal({ presentation: signedBy({ holderSignature: new Uint8Array(64) }) })).toBe('bad_signature')
    expect(await refusal({ certificate: vendor.certificate.der })).toBe('wrong_role')
    expect(await refusal({ certificate: (await world.user(1)).identity.certificate.der })).toBe('holder_mismatch')
    expect(await auditor.accusations.all()).toEqual([])
    // the auditor keeps what can be used against the vendor
    const forged = { ...payment, signature: new Uint8Array(64) }
    expect(await refusal(world.presented(user, forged))).toBe('bad_signature')
    expect(await refusal(world.presented(user, payment, thief), thief)).toBe('wrong_role')
    const accused = (await auditor.accusations.all()) as { kind: string }[]
    expect(accused.map(({ kind }) => kind).sort()).toEqual(['forgery', 'stolen_payload'])
    // none of this prevents the payment itself
    expect(await refusal({})).toBe('approved')
    expect(await refusal(world.presented(user, payment, vendor, 2))).toBe('approved')
    expect(await auditor.accusations.all()).toContainEqual(expect.objectContaining({ kind: 'double_selling' }))
  })

  it('where its price is that of another auditor', async () => {
    const auditor = await open()
    const user = await world.user(1)
    const payment = world.pay(user, user.tokens, { details: { auditor: 'auditor-2' } })
    const presented = world.presented(user, payment)
    const { statement } = presented.presentation
    const presentation = signStatement({ ...statement, auditor: 'auditor' }, world.vendor.key)
    const authorization = await auditor.intake.present({ ...presented, presentation }, world.vendor.certificate)
    expect(said(authorization)).toBe('declined wrong_auditor')
    // nobody can show that the vendor presented it anywhere else
    expect(await auditor.accusations.all()).toEqual([])
  })

  it('after its holder was told that it was not queued', async () => {
    const auditor = await open()
    const user = await world.user(2)
    const time = Date.now()
    const late = world.pay(user, user.tokens, { details: { deadline: time - 1 } })
    const early = world.pay(user, user.tokens)
    const ask = (payment: typeof late, by = user) =>
      auditor.intake.inquire(payment, by.identity.certificate).then(said, error => error.code)
    expect(await ask(early)).toBe('too_early')
    expect(await ask(late, await world.user(1))).toBe('holder_mismatch')
    expect(await ask({ ...late, signature: new Uint8Array(64) })).toBe('bad_signature')
    expect(await ask(world.pay(user, user.tokens, { details: { deadline: time - 1, auditor: 'auditor-2' } }))).toBe(
      'bad_input',
    )
    expect(await ask(late)).toBe('not_queued')
    const present = () => auditor.intake.present(world.presented(user, late), world.vendor.certificate)
    expect(said(await present())).toBe('not_queued')
    expect((await world.buy(auditor, user, user.tokens)).said).toBe('approved')
    expect(await ask(early)).toBe('too_early')
  })
})

describe('after a stop', () => {
  it('everything open goes on from the store, and authorizations stay', async () => {
    const memory = createMemoryDatabase()
    const first = await open(kept(memory))
    const user = await world.user(12)
    const { tokens } = user
    world.net.ledger.isHolding = true
    const payments = [tokens.slice(0, 2), tokens.slice(2, 6), tokens.slice(6, 8)]
    const told = []
    for (const of of payments) told.push(await world.buy(first, user, of))
    expect(told.map(bought => bought.said)).toEqual(['approved', 'pending', 'pending'])
    await first.close()
    world.net.ledger.release()
    const second = await open(kept(memory))
    for (const { digest } of told) expect(await last(second, digest)).toBe('approved')
    await second.queues.flush()
    for (const { digest } of told) expect(decidedPayloads().get(digest)).toBe(1)
  })

  it('an old copy of the store is refused', async () => {
    const memory = createMemoryDatabase()
    const old = createMemoryDatabase()
    const user = await world.user(14)
    const first = await open(kept(memory))
    await world.buy(first, user, user.tokens.slice(0, 6))
    await first.queues.flush()
    await first.close()
    const rows = []
    for await (const [key, value] of memory.iterate({ gte: Uint8Array.of(0), lt: Uint8Array.of(255) }))
      rows.push({ type: 'put' as const, key, value })
    await old.write(rows)
    const second = await open(kept(memory))
    const newest = await world.buy(second, user, user.tokens.slice(6, 12))
    await second.queues.flush()
    await second.close()
    const home = openAuditorHome(world.home({ trust }))
    await expect(world.auditorAt(home, old)).rejects.toMatchObject({ code: 'store_behind' })
    // and so does an empty store at every start, before the auditor promises anything
    const before = world.net.ledger.order.length
    const empty = createMemoryDatabase()
    for (let starts = 0; starts < 2; starts++)
      await expect(world.auditorAt(home, kept(empty))).rejects.toMatchObject({ code: 'store_behind' })
    expect(world.net.ledger.order).toHaveLength(before)
    // unless it is told to continue from the ledger: with the user's trust and the next number, and without a second
    // answer to anything that it may have answered before
    const recovered = await world.auditorAt(home, empty, true)
    opened.push(recovered)
    // the auditor can tell an old copy of the user's wallet what it lacks
    expect(await recovered.intake.newestOf(bytesOfHex(user.key))).toEqual(
      signedParts(world.net.ledger.network, newest.payment),
    )
    const earlier = { time: Date.now() - 60_000 }
    expect((await world.buy(recovered, user, user.tokens.slice(12), earlier)).said).toBe('declined store_lost')
    const bought = await world.buy(recovered, user, user.tokens.slice(12))
    expect(bought.said).toBe('approved')
    await recovered.queues.flush()
    expect(trustJson(recovered, user.key)).toMatchObject({ gamma: 0, blocks: 3 })
  })
})

describe('after a recovery no authorization contradicts one of the lost store', () => {
  const ruled = (auditor: Auditor, digest: string): string =>
    said(auditor.context.store.payments.authorization(digest)!)

  /**
   * Returns an auditor that continues from a copy, which was made while the second payment waited for its verdict and
   * the third one waited behind it.
   */
  async function restored(beforeLoss: (auditor: Auditor) => Promise<unknown>) {
    const memory = createMemoryDatabase()
    const first = await open(kept(memory))
    const user = await world.user(8)
    // the bank does not hear about what follows
    const bank = world.urlOf('bank')
    world.address('bank', 'http://127.0.0.1:9')
    onTestFinished(() => world.address('bank', bank))
    world.net.ledger.isHolding = true
    // the deadline passes only after the approval
    vi.useFakeTimers({ toFake: ['Date'] })
    onTestFinished(() => void vi.useRealTimers())
    const deadline = Date.now() + 500
    await world.buy(first, user, user.tokens.slice(0, 2))
    const pending = await world.buy(first, user, user.tokens.slice(2, 6))
    const held = await world.buy(first, user, user.tokens.slice(6), { details: { deadline } })
    expect([pending.said, held.said]).toEqual(['pending', 'pending'])
    const copy = memory.snapshot()
    world.net.ledger.release()
    for (const { digest } of [pending, held]) expect(await last(first, digest)).toBe('approved')
    vi.useRealTimers()
    const approval = (await first.authorization(held.digest))!
    await beforeLoss(first)
    await first.close()
    world.address('bank', bank)
    await eventually(() => expect(Date.now()).toBeGreaterThan(deadline), 2_000)
    const second = await world.auditorAt(first.home, copy, true)
    opened.push(second)
    await second.queues.flush()
    const presented = world.presented(user, held.payment)
    const present = (shown = {}) => second.intake.present({ ...presented, shown }, world.vendor.certificate)
    return { second, pending, held, approval, present }
  }

  it('where the ledger has none of it', async () => {
    const { second, pending, held, approval, present } = await restored(async () => {})
    expect(ruled(second, pending.digest)).toBe('approved')
    const givenUp = await present()
    expect(said(givenUp)).toBe('declined store_lost')
    const contradiction = { kind: 'broken_authorization', authorizations: [approval, givenUp] } as const
    const { certificate, genesis } = second.home
    expect(() => createFinding(contradiction, [certificate], genesis)).toThrow('lost its store')
    // the auditor pays vendors whose payments the lost store had approved; for all others, the tokens are free again
    expect(said(await present({ authorization: statementToJson(approval) }))).toBe('approved')
    await second.queues.flush()
    expect(decidedPayloads().has(held.digest)).toBe(false)
    expect(second.context.money.settlement(held.digest)).toMatchObject({ transfer: { statement: { amount: 1n } } })
  })

  it('where it was decided by later blocks', async () => {
    const { second, pending, held } = await restored(first => first.queues.flush())
    expect([ruled(second, pending.digest), ruled(second, held.digest)]).toEqual(['approved', 'approved'])
  })

  it('though nothing is left but the ledger, and who waited is told and paid', async () => {
    const first = await open()
    const user = await world.user(7)
    world.net.ledger.isHolding = true
    const buy = async (from: number, to: number) => {
      const payment = world.pay(user, user.tokens.slice(from, to))
      const present = (auditor: Auditor) =>
        auditor.intake.present(world.presented(user, payment), world.vendor.certificate).then(said)
      return { present, before: await present(first) }
    }
    const bought = [await buy(0, 2), await buy(2, 7)]
    expect(bought.map(({ before }) => before)).toEqual(['approved', 'pending'])
    await first.outbox.settled()
    const paid = (): bigint => world.bank.account(toHex(world.vendor.key.publicKey)).balance
    const before = paid()
    await first.close()
    world.net.ledger.release()
    const second = await world.auditorAt(first.home, createMemoryDatabase(), true)
    opened.push(second)
    for (const { present } of bought)
      expect(await Promise.all([present(second), present(second)])).toEqual(['approved', 'approved'])
    await second.outbox.settled()
    // 7 tokens less a fifth, and the first 2 were paid before
    expect(paid() - before).toBe(4n)
    expect(second.outbox.openTransfers()).toEqual([])
  })

  it('and no token is called unknown while a lost block with it is being taken up', async () => {
    const first = await open()
    const user = await world.user(6)
    world.net.ledger.isHolding = true
    await world.buy(first, user, user.tokens)
    await eventually(() => expect(world.net.ledger.waitingRecords).toBe(1))
    await first.close()
    const second = await world.auditorAt(first.home, createMemoryDatabase(), true)
    opened.push(second)
    const peer = { base: await world.serveAuditor(second), name: 'auditor', role: 'auditor' } as const
    const caller = { identity: user.identity, checks: new CertificateChecks(user.identity.roots), limitMs: 20_000 }
    const serial = `bank-${user.tokens[0]!.group.publication}-0`
    const ask = () => signedCall(caller, peer, 'POST', '/tokens/state', { serials: [serial] })
    // the auditor hears of the block, but no validator gives it the answer yet
    let denied = 0
    for (const validator of world.net.validators)
      validator.script = (frame, reply) => {
        if (frame.type !== 'queryRecord') return false
        denied += 1
        reply({ type: 'received', digest: frame.digest, state: 'held' })
        return true
      }
    world.net.ledger.release()
    await eventually(() => expect(denied).toBeGreaterThan(0))
    await expect(ask()).rejects.toMatchObject({ code: 'rate_limited' })
    for (const validator of world.net.validators) validator.script = undefined
    await eventually(async () => expect(await ask()).toEqual({ states: { [serial]: 'consumed' } }), 10_000)
  })

  /** Returns an auditor without a store, while the ledger holds back the block with the lost store's only payment. */
  async function withLateBlock(tokens: number, database: Database = createMemoryDatabase()) {
    const first = await open()
    const user = await world.user(tokens)
    world.net.ledger.isHolding = true
    const { payment, digest } = await world.buy(first, user, user.tokens)
    const authorization = statementToJson(first.context.store.payments.authorization(digest)!)
    await first.outbox.settled()
    void first.queues.flush().catch(() => {})
    await eventually(() => expect(world.net.ledger.waitingRecords).toBe(1))
    await first.close()
    const second = await world.auditorAt(first.home, database, true)
    opened.push(second)
    const presented = { ...world.presented(user, payment), shown: { authorization } }
    const present = async () => said(await second.intake.present(presented, world.vendor.certificate))
    const takenUp = () => eventually(() => expect(second.queues.state(user.key)?.last.number).toBe(1), 5_000)
    return { second, digest, present, takenUp }
  }

  it('and a paid payment is in one block only, though its till comes after that was decided late', async () => {
    const { second, digest, present, takenUp } = await withLateBlock(3)
    world.net.ledger.release()
    await takenUp()
    expect(await present()).toBe('approved')
    await second.flush()
    expect(decidedPayloads().get(digest)).toBe(1)
  })

  it('and a vendor is paid who comes while the lost block is being written', async () => {
    const { second, digest, present, takenUp } = await withLateBlock(6)
    const { store, money } = second.context
    const stall = Stall.after(store, vi.spyOn(store, 'putBlockAnswer'))
    world.net.ledger.release()
    await stall.reached()
    const told = present().catch(({ code }) => code)
    stall.end()
    await takenUp()
    // a till that has an approval does not ask again
    expect([await told, money.settlement(digest)!.transfer]).toEqual(['rate_limited', undefined])
    expect(await present()).toBe('approved')
    expect(money.settlement(digest)!.transfer).toBeDefined()
  })

  it('nor one of its own that is still being written when a lost block is decided', async () => {
    const memory = createMemoryDatabase()
    let written = Promise.resolve()
    let told: Promise<string> | undefined
    // from when the till comes, each write takes a while
    const write: Database['write'] = (...given) => {
      written = written.then(() => told && pause(100)).then(() => memory.write(...given))
      return written
    }
    const { second, digest, present, takenUp } = await withLateBlock(6, { ...kept(memory), write })
    for (const validator of world.net.validators)
      validator.script = frame => {
        if (frame.type === 'queryRecord') told ??= present()
        return false
      }
    world.net.ledger.release()
    await takenUp()
    expect(ruled(second, digest)).toBe(await told)
  })

  it.each([
    ['before anything else', true],
    ['after the number was used again', false],
  ])('though the ledger decides a lost block only later, %s', async (_, isFirst) => {
    const first = await open()
    const user = await world.user(14)
    world.net.ledger.isHolding = true
    const lost = await world.buy(first, user, user.tokens.slice(0, 6))
    expect(lost.said).toBe('pending')
    await eventually(() => expect(world.net.ledger.waitingRecords).toBe(1))
    await first.close()
    const memory = createMemoryDatabase()
    const second = await world.auditorAt(first.home, kept(memory), true)
    opened.push(second)
    const stopped = vi.fn()
    second.failed.catch(stopped)
    // at first, nobody whom it asks knows that the block is decided
    for (const validator of world.net.validators)
      validator.script = (frame, reply) => {
        if (frame.type !== 'queryRecord') return false
        validator.script = undefined
        reply({ type: 'received', digest: frame.digest, state: 'held' })
        return true
      }
    if (isFirst) world.net.ledger.release()
    const next = await eventually(() => world.buy(second, user, user.tokens.slice(6, 8)), 5_000)
    const pending = await eventually(() => world.buy(second, user, user.tokens.slice(8)), 5_000)
    expect([next.said, pending.said]).toEqual(['approved', 'pending'])
    if (!isFirst) {
      await eventually(() => expect(world.net.ledger.waitingRecords).toBe(2))
      world.net.ledger.release()
    }
    expect(await last(second, pending.digest)).toBe('approved')
    const again = await second.intake.present(world.presented(user, lost.payment), world.vendor.certificate)
    expect(said(again)).toBe('approved')
    await second.queues.flush()
    expect(trustJson(second, user.key)).toMatchObject({ gamma: 0, blocks: 2 })
    const counts = decidedPayloads()
    expect([lost, next, pending].map(({ digest }) => counts.get(digest))).toEqual([1, 1, 1])
    expect(stopped).not.toHaveBeenCalled()
    // and the next start needs no other recovery
    await second.close()
    opened.push(await world.auditorAt(first.home, memory))
  })

  it('though no block was lost, and the bank has paid nothing', async () => {
    // the ledger has no block of this auditor, and the vendor's share of a single token is less than a unit
    const first = await open(undefined, { trust }, 'auditor-2')
    const user = await world.user(1)
    const { payment, digest, said: before } = await world.buy(first, user, user.tokens)
    expect(before).toBe('approved')
    const authorization = statementToJson((await first.authorization(digest))!)
    await first.close()
    const second = await world.auditorAt(first.home, createMemoryDatabase())
    opened.push(second)
    // its vendor still has time to show what it has
    await expect(second.intake.inquire(payment, user.identity.certificate)).rejects.toMatchObject({ code: 'too_early' })
    const present = () =>
      second.intake.present({ ...world.presented(user, payment), shown: { authorization } }, world.vendor.certificate)
    expect((await Promise.all([present(), present()])).map(said)).toEqual(['approved', 'approved'])
    await second.queues.flush()
    expect(decidedPayloads().get(digest)).toBe(1)
  })

  it.each([
    ['has not paid the vendor', false],
    ['has paid the vendor', true],
  ])('though the tokens of a payment have expired before its vendor shows it, and the bank %s', async (_, isPaid) => {
    const first = await open()
    const bank = world.urlOf('bank')
    if (!isPaid) world.address('bank', 'http://127.0.0.1:9')
    const user = await world.user(3)
    const { payment, digest } = await world.buy(first, user, user.tokens)
    const shown = { authorization: statementToJson((await first.authorization(digest))!) }
    if (isPaid) await first.outbox.settled()
    await first.close()
    world.address('bank', bank)
    const second = await world.auditorAt(first.home, createMemoryDatabase(), true)
    opened.push(second)
    vi.useFakeTimers({ toFake: ['Date'], now: user.tokens[0]!.group.expiry })
    const shows = second.intake.present({ ...world.presented(user, payment), shown }, world.vendor.certificate)
    vi.useRealTimers()
    expect(said(await shows)).toBe('approved')
    await second.queues.flush()
    expect(second.context.money.settlement(digest)).toMatchObject({ worth: 3n })
    expect(decidedPayloads().has(digest)).toBe(false)
  })

  it('and nobody is paid again though the auditor has another bank now', async () => {
    const first = await open()
    const user = await world.user(5)
    const { payment, digest } = await world.buy(first, user, user.tokens)
    const shown = { authorization: statementToJson((await first.authorization(digest))!) }
    await first.outbox.settled()
    await first.close()
    const gold = await identify(world.net, 'bank', 'gold', keyOf('gold'))
    admit(world.net, gold.certificate, 1n)
    const server = createServer({ identity: gold, checks: new CertificateChecks(gold.roots) })
    server.get('/transfers', { config: { access: ['auditor'] } }, async () => ({ transfers: [] }))
    server.post('/transfers', { config: { access: ['auditor'] } }, async () => ({ results: [] }))
    await world.serve('gold', server)
    const home = openAuditorHome(world.home({ trust, bank: 'gold' }))
    const second = await world.auditorAt(home, createMemoryDatabase(), true)
    opened.push(second)
    await second.intake.present({ ...world.presented(user, payment), shown }, world.vendor.certificate)
    expect(second.context.money.settlement(digest)).toMatchObject({ transfer: { statement: { bank: 'bank' } } })
    expect(second.outbox.openTransfers()).toEqual([])
  })

  it('though another bank would never end telling whom it has paid', async () => {
    const first = await open()
    const user = await world.user(5)
    const { digest } = await world.buy(first, user, user.tokens)
    await first.outbox.settled()
    const { network, fingerprint: signer, key } = first.home
    const heading = { network, signer, payload: digest, time: 1, payee: world.vendor.key.publicKey }
    const transfer = signStatement({ kind: 'transfer', ...heading, bank: 'silver', amount: 1n }, key)
    await first.close()
    const silver = await identify(world.net, 'bank', 'silver', keyOf('silver'))
    admit(world.net, silver.certificate, 1n)
    const server = createServer({ identity: silver, checks: new CertificateChecks(silver.roots) })
    const transfers = [statementToJson(transfer)]
    server.get('/transfers', { config: { access: ['auditor'] } }, async () => ({ transfers }))
    server.post('/transfers', { config: { access: ['auditor'] } }, async () => ({ results: [] }))
    await world.serve('silver', server)
    await expect(world.auditorAt(first.home, createMemoryDatabase(), true)).rejects.toThrow('silver repeats')
    world.without.push('silver')
    const second = await world.auditorAt(first.home, createMemoryDatabase(), true)
    opened.push(second)
    expect(second.context.money.settlement(digest)).toMatchObject({ transfer: { statement: { bank: 'bank' } } })

    // nor can it have more signatures checked at once than a page has
    transfers.push(...Array(transfersPerPage).fill(transfers[0]))
    const caller = { identity: identityOf(second.home), checks: new CertificateChecks(silver.roots) }
    await expect(paidTransfer(caller, second.home, 'silver', digest)).rejects.toThrow('at most 1024')
  })

  it('because a lost store is noticed though the ledger has no block of it: the bank has paid a vendor', async () => {
    const first = await open(undefined, { trust }, 'auditor-2')
    const user = await world.user(3)
    await world.buy(first, user, user.tokens)
    await first.outbox.settled()
    await first.close()
    const refused = world.auditorAt(first.home, createMemoryDatabase())
    await expect(refused).rejects.toMatchObject({ code: 'store_behind' })
  })

  it('and nobody gains who spends the tokens of a lost payment again', async () => {
    const first = await open()
    const user = await world.user(3)
    const { payment, digest } = await world.buy(first, user, user.tokens)
    const authorization = statementToJson((await first.authorization(digest))!)
    await first.close()
    const second = await world.auditorAt(first.home, createMemoryDatabase(), true)
    opened.push(second)
    expect((await world.buy(second, user, user.tokens)).said).toBe('approved')
    await second.intake.present(
      { ...world.presented(user, payment), shown: { authorization } },
      world.vendor.certificate,
    )
    await second.queues.flush()
    expect(trustJson(second, user.key)).toMatchObject({ gamma: 3 })
  })

  it('though the payment was dated ahead', async () => {
    const auditor = await open()
    const user = await world.user(1)
    const time = Date.now() + 60_000
    await expect(world.buy(auditor, user, user.tokens, { time })).rejects.toMatchObject({ code: 'too_early' })
  })
})

describe('a crash at any write', () => {
  const scenario = [2, 3, 1, 2, 4, 3, 1, 6]
  // writes before the first payment only follow the ledger
  const crashes = Array.from({ length: 12 }, (_, i) => [2 * i + 3, i % 2 === 1] as const)

  it.each(crashes)(
    'number %i (done: %s) changes no authorization, and no payload is decided twice',
    async (at, isDone) => {
      const memory = createMemoryDatabase()
      // this one has restored what earlier stores signed
      const totals = async ({ context }: Auditor) =>
        (await context.money.vendorTotals()).get(toHex(world.vendor.key.publicKey)) ?? emptyTotals
      const taking = await world.auditor({ trust }, kept(memory))
      const before = await totals(taking)
      await taking.close()
      const user = await world.user(scenario.reduce((sum, count) => sum + count, 1))
      let from = 0
      const payments = scenario.map(count => {
        from += count
        return world.pay(user, user.tokens.slice(from - count, from))
      })
      const late = world.pay(user, user.tokens.slice(-1), { details: { deadline: 1 } })
      const present = (auditor: Auditor, payment = late) =>
        auditor.intake.present(world.presented(user, payment), world.vendor.certificate)
      const first = await world.auditor({ trust }, dyingAt(memory, at, isDone))
      const told = new Map<string, string>()
      void (async () => {
        for (const payment of [late, ...payments]) {
          const authorization = await present(first, payment)
          told.set(authorization.statement.payload, said(authorization))
          if (authorization.statement.answer === 'pending') await first.authorization(authorization.statement.payload)
        }
      })()
      await settledDown(() => told.size)
      await first.close()
      memory.crash()
      const second = await open(memory)
      for (const [digest, first] of told)
        expect(await last(second, digest)).toBe(first === 'pending' ? 'approved' : first)
      expect(said(await present(second))).toBe('declined deadline_passed')
      for (const payment of payments) {
        await present(second, payment)
        expect(await last(second, world.digest(payment))).toBe('approved')
      }
      await second.queues.flush()
      const decided = decidedPayloads()
      for (const payment of payments) expect(decided.get(world.digest(payment))).toBe(1)
      expect(decided.has(world.digest(late))).toBe(false)
      await eventually(() => expect(second.outbox.openTransfers()).toHaveLength(0))
      const after = await totals(second)
      expect([after.due - before.due, after.paid - before.paid]).toEqual([22n * 8_000n, 17n])
    },
  )
})

/** Resolves once a count has not changed for many turns of the event loop. */
async function settledDown(count: () => number): Promise<void> {
  let before = -1
  for (let turns = 0; turns < 200; turns++) {
    if (count() !== before) turns = 0
    before = count()
    await new Promise(resolve => setImmediate(resolve))
  }
}
