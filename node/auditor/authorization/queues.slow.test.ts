// A user's queue where rare things meet: refused blocks, flushes, old copies, and late blocks of a lost store.
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { MupibError } from '../../../proto/errors.ts'
import { statementToText } from '../../../proto/payment/authorization.ts'
import { decodeRecord, spendingIn } from '../../../proto/records.ts'
import { signStatement, statementToJson } from '../../../proto/statements.ts'
import * as connecting from '../../party/connect-member.ts'
import * as decidedRecords from '../../party/decided-records.ts'
import * as timers from '../../platform/runtime/timers.ts'
import type { Database } from '../../platform/storage/database.ts'
import { createMemoryDatabase } from '../../platform/storage/memory-database.ts'
import { auditBooks } from '../../testing/parties/audit.ts'
import { AuditorWorld, type Bought, said, type TestUser } from '../../testing/parties/auditor.ts'
import { openAccount } from '../../testing/parties/bank.ts'
import { altered } from '../../testing/parties/homes.ts'
import { kept } from '../../testing/parties/stores.ts'
import { Stall } from '../../testing/stall.ts'
import { until } from '../../testing/waiting.ts'
import type { Auditor } from '../auditor.ts'
import type { AuditorSettings } from '../home.ts'
import { booksJson } from '../reports/reports.ts'
import { MoneyStore } from '../settlement/money-store.ts'
import { queueLimits } from './queues.ts'

let world: AuditorWorld
let first: Auditor
let store: ReturnType<typeof createMemoryDatabase>
let user: TestUser

beforeEach(async () => {
  world = await AuditorWorld.start()
  store = createMemoryDatabase()
  first = await world.auditor({ trust: { w0: 6 } }, kept(store))
  user = await world.user(12)
})
afterEach(() => world.close().finally(() => vi.restoreAllMocks()))

const lastAnswer = async (auditor: Auditor, digest: string): Promise<string> =>
  said((await auditor.authorization(digest))!)

/** Has the auditor close a block of six tokens, which the ledger holds back. */
async function closeBlock(from = 0): Promise<string> {
  world.net.ledger.isHolding = true
  const { digest } = await world.buy(first, user, user.tokens.slice(from, from + 6))
  await until(() => world.net.ledger.waitingRecords === 1)
  return digest
}

async function recoverWith(copy: Database): Promise<Auditor> {
  await first.close()
  const auditor = await world.auditorAt(first.home, copy, true)
  world.onClose(() => auditor.close())
  return auditor
}

function refuseBlocks(): void {
  for (const validator of world.net.validators)
    validator.script = (frame, reply) => {
      if (frame.type === 'submit') reply({ type: 'error', code: 'certificate_dead', message: 'dead', hint: undefined })
      return frame.type === 'submit'
    }
}

function skipTime(ms: number): void {
  const { now } = Date
  vi.spyOn(Date, 'now').mockImplementation(() => now() + ms)
}

// Or a user who pays all the time would get a block for every verdict, and the flush would never end.
it('a flush neither sends nor waits for what comes after it', async () => {
  world.onClose(() => first.close())
  await world.buy(first, user, user.tokens.slice(0, 1))
  world.net.ledger.isHolding = true
  const flushed = first.queues.flush()
  await until(() => world.net.ledger.waitingRecords === 1)
  await world.buy(first, user, user.tokens.slice(1, 2))
  world.net.ledger.release()
  await flushed
  expect(first.queues.state(user.key)).toMatchObject({ last: { number: 1 }, block: undefined, queuedTokens: 1 })
})

it('a block is submitted only once it is on disk', async () => {
  await first.close()
  const connect = vi.spyOn(connecting, 'connectMember')
  first = await world.auditorAt(first.home, kept(store))
  world.onClose(() => first.close())
  await world.buy(first, user, user.tokens.slice(0, 1))
  const stall = new Stall(store)
  const submit = vi.spyOn(await connect.mock.results[0]!.value, 'submit')
  const flushed = first.queues.flush()
  await until(() => first.queues.state(user.key)!.block)
  await stall.reached()
  const early = submit.mock.calls.length
  stall.end()
  await flushed
  expect([early, submit.mock.calls.length]).toEqual([0, 1])
})

it('a queue counts against its bank after a restart, and is sent if the limit has been lowered', async () => {
  world.onClose(() => first.close())
  await world.buy(first, user, user.tokens.slice(0, 3))
  world.net.ledger.isHolding = true
  await first.close()
  const own = { ...first.home.own, limits: { banks: new Map([['bank', 5n]]) } }
  first = await world.auditorAt({ ...first.home, own }, kept(store))
  expect(first.queues.state(user.key)).toMatchObject({ block: { tokens: 3 } })
  expect((await world.buy(first, user, user.tokens.slice(3, 6))).said).toBe('declined bank_limit')
  expect((await world.buy(first, user, user.tokens.slice(3, 4))).said).toBe('approved')
})

it('a refused block is not sent again and again because its bank is near the limit', async () => {
  world.onClose(() => first.close())
  refuseBlocks()
  vi.spyOn(first.banks, 'isStrained').mockReturnValue(true)
  await world.buy(first, user, user.tokens.slice(0, 1))
  await until(() => first.queues.state(user.key)!.refusal)
})

it('the oldest queue is sent once all together hold too much, also after a restart', async () => {
  world.onClose(() => first.close())
  vi.spyOn(queueLimits, 'tokens', 'get').mockReturnValue(5)
  const other = await world.user(4)
  await world.buy(first, user, user.tokens.slice(0, 3))
  await first.close()
  first = await world.auditorAt(first.home, kept(store))
  const queued = () => [user, other].map(({ key }) => first.queues.state(key)!.queuedTokens)
  await world.buy(first, other, other.tokens.slice(0, 2))
  expect(queued()).toEqual([3, 2])
  await world.buy(first, other, other.tokens.slice(2, 3))
  expect(queued()).toEqual([0, 3])
})

function buyDueIn(buyer: TestUser, ms: number): Promise<Bought> {
  const token = buyer.tokens[0]!
  return world.buy(first, buyer, [{ ...token, group: { ...token.group, payBy: Date.now() + ms } }])
}

it('a refused block is not sent again because its tokens are due', async () => {
  world.onClose(() => first.close())
  const other = await world.user(1)
  refuseBlocks()
  for (const buyer of [user, other]) await buyDueIn(buyer, 60_000)
  await first.queues.flush(user.key)
  const closed = vi.spyOn(first.context.store, 'putBlock')
  skipTime(60_000)
  await until(() => closed.mock.calls.length > 0)
  expect(closed.mock.calls.map(([name]) => name)).toEqual([other.key])
})

it('a queue that is due sets no timer while it waits for the block before it', async () => {
  world.onClose(() => first.close())
  world.net.ledger.isHolding = true
  await world.buy(first, user, user.tokens.slice(1, 2))
  void first.queues.flush()
  const planned = vi.spyOn(timers, 'timerMsUntil')
  const { payment } = await buyDueIn(user, 60_000)
  expect(first.queues.state(user.key)).toMatchObject({ queuedTokens: 1 })
  // once that time has passed, each such timer would set the next at once
  expect(planned).not.toHaveBeenCalledWith(payment.tokens[0]!.group.payBy)
})

it('each queue is sent when it is due, however busy the auditor is', async () => {
  world.onClose(() => first.close())
  const other = await world.user(1)
  await buyDueIn(user, 60_000)
  await buyDueIn(other, 120_000)
  skipTime(60_000)
  await until(() => {
    if (first.queues.state(user.key)!.queuedTokens === 0) return true
    first.queues.noteTrust(other.key)
    return false
  })
  expect(first.queues.state(other.key)).toMatchObject({ queuedTokens: 1 })
  vi.restoreAllMocks()
  skipTime(120_000)
  await until(() => first.blockAnswer(other.key, 1))
})

/** Returns whether the user gets credit for a token under a key that replaces the first. */
async function hasCreditWithNewKey(auditor: Auditor, successor: TestUser): Promise<boolean> {
  vi.spyOn(auditor.trustTracker.people, 'replacedBy').mockImplementation(key =>
    key === successor.key ? [user.key] : [],
  )
  return (await world.buy(auditor, successor, successor.tokens)).said === 'approved'
}

it('a user gets no credit under any key, and a flush waits, until W after a verdict is known', async () => {
  world.onClose(() => first.close())
  const { trustTracker, queues } = first
  const [successor, before] = [await world.user(1), trustTracker.trustState(user.key)]
  // as if an earlier verdict of another auditor were still missing
  const lagging = vi.spyOn(trustTracker, 'trustState').mockReturnValue(before)
  await lastAnswer(first, (await world.buy(first, user, user.tokens.slice(0, 6))).digest)
  const flushed = queues.flush(user.key).then(() => queues.state(user.key)!.awaitsTrust)
  queues.noteTrust(user.key)
  expect(await hasCreditWithNewKey(first, successor)).toBe(false)
  expect((await world.buy(first, user, user.tokens.slice(6, 7))).said).toBe('pending')
  lagging.mockRestore()
  queues.noteTrust(user.key)
  expect(await flushed).toBe(false)
})

it('a user who has used up the share of the ledger cannot keep a lost sale out of the queue', async () => {
  const { payment } = await world.buy(first, user, user.tokens.slice(0, 5))
  await first.outbox.settled()
  const { context, intake, queues } = await recoverWith(createMemoryDatabase())
  context.shares.count(user.key, 1e12)
  await intake.present(world.presented(user, payment), world.vendor.certificate)
  expect(queues.state(user.key)).toMatchObject({ queuedTokens: 5 })
})

it('a lost block is asked for until validators have it, and a new key gets no credit meanwhile', async () => {
  const successor = await world.user(1)
  await closeBlock()
  const auditor = await recoverWith(createMemoryDatabase())
  const asked = vi.spyOn(decidedRecords, 'lostRecord').mockRejectedValue(new MupibError('unreachable', 'not yet'))
  world.net.ledger.release()
  await until(() => asked.mock.calls.length > 0)
  expect(await hasCreditWithNewKey(auditor, successor)).toBe(false)
  asked.mockRestore()
  await until(() => auditor.blockAnswer(user.key, 1))
})

it('a payment that was pending in an overtaken block gets its answer', async () => {
  await closeBlock()
  const auditor = await recoverWith(createMemoryDatabase())
  const { digest } = await world.buy(auditor, user, user.tokens.slice(6))
  await until(() => world.net.ledger.waitingRecords === 2)
  world.net.ledger.release()
  await until(() => auditor.context.store.payments.hasFinalAnswer(digest))
  expect(await lastAnswer(auditor, digest)).toBe('approved')
})

it('a flush ends the refusal of a block that had only a pending payment', async () => {
  world.onClose(() => first.close())
  refuseBlocks()
  const { digest } = await world.buy(first, user, user.tokens.slice(0, 6))
  expect(await lastAnswer(first, digest)).toBe('declined block_refused')
  await first.queues.flush()
  expect((await world.buy(first, user, user.tokens.slice(6, 7))).said).toBe('approved')
})

it('a flush goes on after a lost block has taken the number of its own', async () => {
  await closeBlock()
  const auditor = await recoverWith(createMemoryDatabase())
  const { queues } = auditor
  await world.buy(auditor, user, user.tokens.slice(6, 7))
  const flushed = queues.flush()
  await until(() => world.net.ledger.waitingRecords === 2)
  world.net.ledger.release()
  await flushed
  expect(queues.state(user.key)).toMatchObject({ last: { number: 2 }, queuedTokens: 0 })
})

it('so does a flush that nobody waits for', async () => {
  await closeBlock()
  const auditor = await recoverWith(createMemoryDatabase())
  vi.spyOn(auditor.banks, 'isStrained').mockReturnValueOnce(true)
  await world.buy(auditor, user, user.tokens.slice(6, 7))
  await until(() => world.net.ledger.waitingRecords === 2)
  world.net.ledger.release()
  await until(() => auditor.blockAnswer(user.key, 2))
})

it('a flush waits for a lost block that is being taken up', async () => {
  await closeBlock()
  const auditor = await recoverWith(createMemoryDatabase())
  await world.buy(auditor, user, user.tokens.slice(6, 7))
  const { promise: isSetAside, resolve } = Promise.withResolvers<{ flushed: Promise<number> }>()
  const { store } = auditor.context
  const openPayments = store.openPayments.bind(store)
  vi.spyOn(store, 'openPayments').mockImplementationOnce(name => {
    resolve({ flushed: auditor.queues.flush() })
    return openPayments(name)
  })
  world.net.ledger.release()
  expect(await (await isSetAside).flushed).toBe(1)
  expect(auditor.queues.state(user.key)).toMatchObject({ last: { number: 2 }, queuedTokens: 0 })
})

it('a sale that comes back just before its lost block leaves the queue, however slow the disk is', async () => {
  const { payment } = await world.buy(first, user, user.tokens.slice(6, 11))
  await first.outbox.settled()
  await closeBlock()
  const empty = createMemoryDatabase()
  const { context, intake, queues } = await recoverWith(empty)
  const lostBlocks = context.store.lostBlocks.bind(context.store)
  const write = empty.write.bind(empty)
  vi.spyOn(context.store, 'lostBlocks').mockImplementationOnce(async () => {
    const disk = Promise.withResolvers()
    vi.spyOn(empty, 'write').mockImplementation((...batch) => disk.promise.then(() => write(...batch)))
    void intake.present(world.presented(user, payment), world.vendor.certificate)
    await until(() => queues.state(user.key)?.queuedTokens === 5)
    const waits = [vi.spyOn(context, 'write'), vi.spyOn(context, 'written')]
    void until(() => waits.some(({ mock }) => mock.calls.length > 0)).then(() => disk.resolve())
    return lostBlocks()
  })
  world.net.ledger.release()
  await until(() => queues.state(user.key)?.last.number === 1)
  expect(queues.state(user.key)).toMatchObject({ queuedTokens: 0, block: undefined })
})

/** Makes a copy that holds a payment. Then the payment is approved, and its deadline passes. */
async function approvedAfterCopy(): Promise<{ held: Bought; copy: Database }> {
  await closeBlock()
  const held = await world.buy(first, user, user.tokens.slice(6, 11), { details: { deadline: Date.now() + 60_000 } })
  const copy = store.snapshot()
  world.net.ledger.release()
  expect([held.said, await lastAnswer(first, held.digest)]).toEqual(['pending', 'approved'])
  await first.outbox.settled()
  skipTime(60_001)
  return { held, copy }
}

it('an unchecked copy does not contradict the approval of a payment that it holds, and pays for it', async () => {
  const url = world.urlOf('bank')
  world.address('bank', 'http://127.0.0.1:9')
  const { held, copy } = await approvedAfterCopy()
  const approval = (await first.authorization(held.digest))!
  await first.close()
  first = await world.auditorAt(first.home, kept(copy))
  expect(await lastAnswer(first, held.digest)).toBe('declined store_lost')
  await expect(first.storeCheck.checkNewest('vendor-1', statementToText(approval))).rejects.toMatchObject({
    code: 'stopped',
  })

  world.address('bank', url)
  const auditor = await recoverWith(copy)
  const shown = { authorization: statementToJson(approval), transfer: undefined }
  await auditor.intake.present({ ...world.presented(user, held.payment), shown }, world.vendor.certificate)
  await auditor.flush()
  const { settlements, redemptions } = await auditBooks(auditor)
  expect(settlements.find(({ payload }) => payload === held.digest)).toMatchObject({ worth: '5', state: 'paid' })
  // its user may have spent the tokens again
  expect(redemptions.map(({ amount }) => amount)).toEqual(['6'])
})

it('an unchecked store gives the true answer where no lost store can have given another', async () => {
  world.onClose(() => first.close())
  const { ledger } = world.net
  const cheat = await world.user(6)
  await closeBlock()
  const inTime = await world.buy(first, user, user.tokens.slice(6, 7))
  const invalid = await world.buy(first, cheat, cheat.tokens.map(altered))
  await first.close()
  world.address('bank', 'http://127.0.0.1:9')
  first = await world.auditorAt(first.home, kept(store))
  await until(() => Date.now() > first.context.guards.uncheckedUpTo)
  const newer = await world.buy(first, user, user.tokens.slice(7, 8), { details: { deadline: Date.now() + 20_000 } })
  expect([inTime, invalid, newer].map(({ said }) => said)).toEqual(['pending', 'pending', 'pending'])
  skipTime(20_001)
  ledger.release()
  const answers = await Promise.all([inTime, invalid, newer].map(({ digest }) => lastAnswer(first, digest)))
  expect(answers).toEqual(['approved', 'declined invalid_tokens', 'declined deadline_passed'])
})

/** Starts the auditor again while its bank is away, so that its store stays unchecked. */
async function restartUnchecked(settings: Partial<AuditorSettings> = {}): Promise<void> {
  await first.close()
  world.address('bank', 'http://127.0.0.1:9')
  first = await world.auditorAt({ ...first.home, own: { ...first.home.own, ...settings } }, kept(store))
  world.onClose(() => first.close())
}

it('and no other reason than its loss for an older payment that it holds and is still writing', async () => {
  const time = Date.now()
  await closeBlock()
  await restartUnchecked()
  const stall = new Stall(store)
  const late = world.buy(first, user, user.tokens.slice(6, 7), { time, details: { deadline: Date.now() + 20_000 } })
  skipTime(20_001)
  world.net.ledger.release()
  await until(() => first.queues.state(user.key)!.held.length === 0)
  expect(await lastAnswer(first, (await stall.holdsUp(late)).digest)).toBe('declined store_lost')
})

it.each([
  ['no_account', { requiresAccount: true }],
  ['bank_limit', { limits: { banks: new Map([['bank', 1n]]) } }],
])('an unchecked store does not free the tokens of an older payment with %s', async (reason, settings) => {
  const [time, tokens] = [Date.now(), user.tokens.slice(0, 2).map(altered)]
  await restartUnchecked({ requiresAccount: false, ...settings })
  await expect(world.buy(first, user, tokens, { time })).rejects.toMatchObject({ code: 'too_early' })
  await until(() => Date.now() > first.context.guards.uncheckedUpTo)
  expect((await world.buy(first, user, tokens)).said).toBe(`declined ${reason}`)
})

it('an old copy of a wallet is told of a payment that is still being written', async () => {
  world.onClose(() => first.close())
  const { payment } = await world.buy(first, user, user.tokens.slice(0, 1))
  const stall = new Stall(store)
  const buying = world.buy(first, user, user.tokens.slice(1, 2), { time: payment.time + 1 })
  const newest = await first.intake.newestOf(user.identity.key.publicKey)
  await stall.holdsUp(buying)
  expect(newest).toMatchObject({ time: payment.time + 1 })
})

it('a flush ends only once its verdict is on disk, although an earlier write finds the queue through', async () => {
  world.onClose(() => first.close())
  await closeBlock()
  const flushed = first.queues.flush()
  const stall = new Stall(first.context.store)
  const buying = world.buy(first, user, user.tokens.slice(6, 7))
  world.net.ledger.release()
  await until(() => first.queues.state(user.key)!.last.number === 1)
  await stall.step()
  await Promise.all([stall.holdsUp(flushed), buying])
})

// A ruling may change one of its payments while its verdict is being written.
it("an open block's books stay due to be made again", async () => {
  world.onClose(() => first.close())
  await closeBlock()
  const { money, store: rows } = first.context
  await rows.write([1, 2].map(number => money.putStaleBooks(user.key, number, true)))
  await booksJson(first)
  expect(await money.staleBooks()).toEqual([{ user: user.key, number: 1 }])
})

it('such a copy stops once its bank shows the transfer, and a recovery books that', async () => {
  const { held, copy } = await approvedAfterCopy()
  await first.close()
  const url = world.urlOf('bank')
  world.address('bank', 'http://127.0.0.1:9')
  first = await world.auditorAt(first.home, kept(copy))
  expect(await lastAnswer(first, held.digest)).toBe('declined store_lost')
  world.address('bank', url)
  await until(() => first.context.hasFailed || first.context.guards.uncheckedUpTo === 0)
  expect(first.context.hasFailed).toBe(true)
  const { settlements } = await auditBooks(await recoverWith(copy))
  expect(settlements.find(({ payload }) => payload === held.digest)).toMatchObject({ transfer: '4', state: 'paid' })
})

it('a payment that an old copy holds stays approved if the bank has paid for it since', async () => {
  const { held, copy } = await approvedAfterCopy()
  const auditor = await recoverWith(copy)
  expect(await lastAnswer(auditor, held.digest)).toBe('approved')
  await auditor.flush()
  const { checks, redemptions, settlements } = await auditBooks(auditor)
  expect(checks.filter(({ holds }) => !holds)).toEqual([])
  expect(redemptions.map(({ amount }) => amount)).toEqual(['6', '5'])
  expect(settlements.find(({ payload }) => payload === held.digest)).toMatchObject({ worth: '5', state: 'paid' })
})

it('but not if somebody else was paid for it', async () => {
  const accomplice = await openAccount(world.bank, world.net, 'vendor', 'accomplice')
  await closeBlock()
  const payment = world.pay(user, user.tokens.slice(6, 11))
  const present = ({ intake }: Auditor) => intake.present(world.presented(user, payment), world.vendor.certificate)
  const { payload } = (await present(first)).statement
  const { network, fingerprint: signer, key, certificate } = first.home
  const order = { network, signer, payload, time: Date.now(), bank: 'bank', payee: accomplice.key.publicKey }
  await world.bank.transfer([signStatement({ kind: 'transfer', ...order, amount: 1n }, key)], certificate)
  expect(said(await present(await recoverWith(store)))).toBe('declined store_lost')
})

it('and it is not queued if it was paid for after its deadline, when its tokens may have been given up', async () => {
  await closeBlock()
  const { payment, digest: payload } = await world.buy(first, user, user.tokens.slice(6, 11))
  const { network, fingerprint: signer, key, certificate } = first.home
  const order = { network, signer, payload, bank: 'bank', payee: world.vendor.key.publicKey, amount: 4n }
  const belated = signStatement({ kind: 'transfer', ...order, time: payment.details.deadline + 10_000 }, key)
  await world.bank.transfer([belated], certificate)
  expect((await recoverWith(store)).queues.state(user.key)).toMatchObject({ queue: [], held: [] })
})

/**
 * Recovers a copy whose open block is decided. The ledger decides the lost store's next block before the auditor has the
 * answer to its own. Returns the auditor, and a call that lets this answer through.
 */
async function overtakenCopy(copy: Database): Promise<{ auditor: Auditor; answer(): void }> {
  const { ledger, validators } = world.net
  const answers: (() => void)[] = []
  for (const validator of validators)
    validator.script = (frame, reply) => {
      const signed = frame.type === 'submit' ? decodeRecord(frame.record) : undefined
      if (!signed || spendingIn(signed)[0]?.record.number !== 1) return false
      answers.push(() => reply({ type: 'answer', answer: ledger.answers.get(signed.digest)! }))
      return true
    }
  const auditor = await recoverWith(copy)
  const looked = vi.spyOn(auditor.context.store, 'lostBlocks')
  ledger.release()
  await until(() => looked.mock.settledResults.some(({ type }) => type === 'fulfilled'))
  return {
    auditor,
    answer() {
      for (const send of answers) send()
    },
  }
}

it('a lost block is taken up that is decided while the one before awaits its answer', async () => {
  const digest = await closeBlock()
  const copy = store.snapshot()
  world.net.ledger.release()
  await lastAnswer(first, digest)
  await closeBlock(6)
  const { auditor, answer } = await overtakenCopy(copy)
  answer()
  await until(() => auditor.queues.state(user.key)?.last.number === 2)
})

it('a lost block is booked once if the copy closes the very same', async () => {
  const { ledger } = world.net
  ledger.isHolding = true
  await world.buy(first, user, user.tokens.slice(0, 1))
  void first.queues.flush()
  await until(() => ledger.waitingRecords === 1)
  await world.buy(first, user, user.tokens.slice(1, 2))
  void first.queues.flush()
  const copy = store.snapshot()
  ledger.release()
  ledger.isHolding = true
  await until(() => ledger.waitingRecords === 1)
  const { auditor, answer } = await overtakenCopy(copy)
  const booked = vi.spyOn(auditor.context.money, 'putOpenRedemption')
  const flushed = auditor.queues.flush()
  answer()
  await flushed
  await until(async () => (await auditor.context.store.lostBlocks()).length === 0)
  expect(booked.mock.calls.map(([, { number }]) => number)).toEqual([1, 2])
})

it('a recovery takes no open block for decided because the one before is still noted as lost', async () => {
  await world.buy(first, user, user.tokens.slice(0, 1))
  await first.queues.flush()
  for (const validator of world.net.validators) validator.script = frame => frame.type === 'submit'
  const { digest } = await world.buy(first, user, user.tokens.slice(1, 7))
  // as if a copy had closed the very same block as its lost store, and had crashed on closing the next
  const rows = first.context.store
  await rows.write([rows.putLostBlock(user.key, 1, rows.block(user.key, 1)!.record.digest)])
  await first.close()
  for (const validator of world.net.validators) validator.script = undefined
  const booked = vi.spyOn(MoneyStore.prototype, 'putOpenRedemption')
  const auditor = await recoverWith(store)
  expect(await lastAnswer(auditor, digest)).toBe('approved')
  expect(booked.mock.calls.map(([, { number }]) => number)).toEqual([2])
})

it('a vendor is paid without asking for a payment that an old copy holds and a lost block has consumed', async () => {
  const vendor = await world.identify('vendor', 'no-account-yet')
  await closeBlock()
  const { digest } = await world.buy(first, user, user.tokens.slice(6), { vendor })
  const copy = store.snapshot()
  world.net.ledger.release()
  await lastAnswer(first, digest)
  const auditor = await recoverWith(copy)
  expect(auditor.outbox.openTransfers()).toMatchObject([{ payload: digest, vendorName: 'no-account-yet' }])
})

it('a user gets no credit while a lost block is being taken up, and its queue counts once afterwards', async () => {
  await closeBlock()
  const auditor = await recoverWith(createMemoryDatabase())
  await world.buy(auditor, user, user.tokens.slice(6, 7))
  const { promise: meanwhile, resolve } = Promise.withResolvers<{ bought: Promise<Bought> }>()
  const { store } = auditor.context
  const openPayments = store.openPayments.bind(store)
  vi.spyOn(store, 'openPayments').mockImplementationOnce(name => {
    resolve({ bought: world.buy(auditor, user, user.tokens.slice(7)) })
    return openPayments(name)
  })
  world.net.ledger.release()
  await expect((await meanwhile).bought).rejects.toMatchObject({ code: 'rate_limited' })
  await auditor.flush()
  expect(auditor.banks.of('bank').atRisk).toBe(0n)
})
