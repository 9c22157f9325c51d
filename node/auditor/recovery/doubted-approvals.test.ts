// An auditor loses its key and its store while a vendor is still unpaid.
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { toHex } from '../../../proto/bytes.ts'
import { MupibError } from '../../../proto/errors.ts'
import type { PresentedPayment } from '../../../proto/payment/payment.ts'
import { type AnswerName, signStatement, statementToJson } from '../../../proto/statements.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import { UnpaidStorage } from '../../party/unpaid-storage.ts'
import type { Database } from '../../platform/storage/database.ts'
import { createMemoryDatabase } from '../../platform/storage/memory-database.ts'
import { auditBooks } from '../../testing/parties/audit.ts'
import { AuditorWorld, rekey, said, type TestUser } from '../../testing/parties/auditor.ts'
import { decideBlock } from '../../testing/parties/bank.ts'
import { altered, keepCopy } from '../../testing/parties/homes.ts'
import { kept } from '../../testing/parties/stores.ts'
import { Stall } from '../../testing/stall.ts'
import type { Auditor } from '../auditor.ts'
import type { AuditorHome } from '../home.ts'
import { openAuditorHome } from '../home.ts'
import { booksJson } from '../reports/reports.ts'
import { listedOfVendorMax, signingMsMax } from './doubted-approvals.ts'

let world: AuditorWorld
let former: AuditorHome
let auditor: Auditor
let store: Database
let user: TestUser
let payment: PresentedPayment

const overdue = () => ({ details: { deadline: Date.now() - signingMsMax } })

beforeEach(async () => {
  world = await AuditorWorld.start()
  former = openAuditorHome(world.home({ withholding: 2_000 }))
  user = await world.user(5)
  payment = world.pay(user, user.tokens, overdue())
})
afterEach(() => world.close().finally(() => vi.restoreAllMocks()))

async function recover(): Promise<void> {
  store = kept(createMemoryDatabase())
  auditor = await world.auditorAt(await rekey(world, former), store, true)
  world.onClose(() => auditor.close())
}

async function restart(database = store): Promise<void> {
  await auditor.close()
  auditor = await world.auditorAt(auditor.home, database, database !== store)
}

/** Presents the payment with an answer, by default under the revoked key. */
function show(answer: AnswerName = 'approved', { key, fingerprint } = former, time = 1, vendor = world.vendor) {
  const heading = { network: former.network, signer: fingerprint, payload: world.digest(payment), time }
  const signed = signStatement({ kind: 'authorization', ...heading, answer, reason: '', block: 0 }, key)
  const shown = { authorization: statementToJson(signed) }
  return auditor.intake.present({ ...world.presented(user, payment, vendor), shown }, vendor.certificate)
}

const received = (): bigint => world.bank.account(toHex(world.vendor.key.publicKey)).balance
const brokenChecks = async () => (await auditBooks(auditor)).checks.filter(({ holds }) => !holds)
const rule = (ruling: 'pay' | 'cancel') => auditor.frozen.rule(world.digest(payment), ruling)

it('owes nothing until its operator says so, then pays once, and leaves the tokens to their holder', async () => {
  await recover()
  expect(said(await show())).toBe('declined store_lost')
  await restart()
  expect(auditor.status()).toMatchObject({ doubted: 1 })
  expect(await auditor.flush()).toMatchObject({ undone: 0 })
  expect([received(), (await auditBooks(auditor)).settlements]).toEqual([0n, []])
  expect(await auditor.frozen.list()).toEqual([
    { payment: world.digest(payment), vendor: 'vendor-1', amount: 4n, isBooked: false },
  ])

  const rulings = await Promise.all([1, 2].map(() => rule('pay').catch(({ code }) => code)))
  expect(rulings.sort()).toEqual(['not_found', 'released'])
  await restart()
  expect(said(await show())).toBe('approved')
  await auditor.flush()
  expect([received(), await auditor.frozen.list(), await brokenChecks()]).toEqual([4n, [], []])
  expect(auditor.context.store.block(user.key, 1)).toBeUndefined()
})

it('reads none of the blocks in which the user has spent other publications', async () => {
  await recover()
  await show()
  for (let blocks = 0; blocks < 3; blocks++) {
    await world.buy(auditor, user, await world.withdraw(user, 1, 1n))
    await auditor.flush()
  }
  expect(auditor.context.store.user(user.key)!.last.number).toBe(3)
  const read = vi.spyOn(auditor.context.store, 'block')
  expect([(await auditor.frozen.list()).length, await rule('pay')]).toEqual([1, 'released'])
  expect(read).not.toHaveBeenCalled()
})

/** Has the bank pay under the revoked key, unseen by the recovery. */
function payUnseen(amount: bigint) {
  const heading = { network: former.network, signer: former.fingerprint, payload: world.digest(payment), time: 1 }
  const order = { kind: 'transfer', ...heading, bank: 'bank', payee: world.vendor.key.publicKey, amount } as const
  return world.bank.transfer([signStatement(order, former.key)], auditor.home.certificate)
}

it('asks its bank before it pays, and books the share that was paid already', async () => {
  await recover()
  await show()
  await payUnseen(4n)
  vi.spyOn(world.bank, 'transfersOf').mockRejectedValueOnce(new MupibError('timeout', 'not now'))
  await expect(rule('pay')).rejects.toMatchObject({ code: 'timeout' })
  expect(await rule('pay')).toBe('paid_already')
  expect([said(await show()), received(), await brokenChecks()]).toEqual(['approved', 4n, []])
  expect((await auditBooks(auditor)).settlements).toMatchObject([{ transfer: '4', state: 'paid' }])
})

it('books that share as well if it went to a former key of the vendor', async () => {
  await recover()
  await payUnseen(4n)
  await show('approved', former, 1, await world.vendorWithNextKey())
  expect([await rule('pay'), await brokenChecks()]).toEqual(['paid_already', []])
  expect((await auditBooks(auditor)).settlements).toMatchObject([{ transfer: '4', state: 'paid' }])
})

it('pays that share again if its bank is restored during the ruling', async () => {
  await world.restartBank(keepCopy)
  await recover()
  await show()
  await payUnseen(4n)
  world.restoreBankWhenAsked(auditor)
  expect([await rule('pay'), received()]).toEqual(['paid_already', 4n])
})

it.for([0n, 3n, 5n])('refuses to pay if a thief has had %s paid for the payment', async amount => {
  await recover()
  await show()
  await payUnseen(amount)
  await expect(rule('pay')).rejects.toMatchObject({ code: 'conflict' })
  expect([await rule('cancel'), (await auditBooks(auditor)).settlements]).toEqual(['cancelled', []])
})

it('leaves them to their holder after another loss, whichever approval the vendor shows', async () => {
  await recover()
  await show()
  await rule('pay')
  await restart(createMemoryDatabase())
  expect(said(await show('approved', auditor.home))).toBe('approved')
  await auditor.flush()
  expect([received(), auditor.context.store.block(user.key, 1)]).toEqual([4n, undefined])
})

it.for([
  [signingMsMax, 5],
  [signingMsMax + 1, undefined],
])('queues for a lost approval from %i ms after the deadline, of which no bank knows: %s', async ([lateMs, tokens]) => {
  await recover()
  expect(said(await show('approved', auditor.home, payment.details.deadline + lateMs!))).toBe('approved')
  expect(auditor.queues.state(user.key)?.queuedTokens).toBe(tokens)
})

it('pays only after the deadline, and needs no ruling once it sees an approval that holds', async () => {
  payment = world.pay(user, user.tokens)
  await recover()
  await show()
  await expect(rule('pay')).rejects.toMatchObject({ code: 'too_early' })
  await show('approved', auditor.home)
  expect(await auditor.frozen.list()).toEqual([])
})

it('does not let a vendor use up the room of a user by showing an approval again', async () => {
  await recover()
  const counted = vi.spyOn(UnpaidStorage.prototype, 'count')
  await Promise.all([show(), show()])
  await show()
  expect(counted).toHaveBeenCalledOnce()
})

it('answers a repeat only once the approval is noted, although its own answer was stored before', async () => {
  await recover()
  const stall = Stall.after(store, vi.spyOn(auditor.context.store.payments, 'putAuthorization'))
  const [declined, first] = [show('pending'), show()]
  await stall.step()
  await declined
  expect(await stall.holdsUp(show())).toEqual(await first)
})

it('keeps a cancellation, against a ruling in progress and when the approval is shown again', async () => {
  await recover()
  await show()
  const rulings = await Promise.allSettled([rule('pay'), rule('cancel')])
  expect(rulings).toMatchObject([{ reason: { code: 'not_found' } }, { value: 'cancelled' }])
  await restart()
  expect(said(await show())).toBe('declined store_lost')
  expect([received(), await auditor.frozen.list()]).toEqual([0n, []])
})

it('covers the loss in a block that it had to take for a thief’s', async () => {
  payment = world.pay(user, [...user.tokens.slice(1), altered(user.tokens[0]!)], overdue())
  decideBlock(world.net.ledger, user.identity.key, [payment])
  await recover()
  const declined = await auditor.authorization(world.digest(payment))
  expect(await show()).toEqual(declined)
  expect(await auditor.frozen.list()).toMatchObject([{ amount: 4n, received: 4n }])
  await rule('pay')
  expect(await booksJson(auditor)).toMatchObject({ decided: { paid: 4n, received: 4n, covered: 1n } })
  expect(await brokenChecks()).toEqual([])
})

it('lists nothing that its key has not approved, or that no store would have', async () => {
  const overpriced = world.pay(user, user.tokens, { details: { price: 6n } })
  await recover()
  await show('approved', { ...former, key: keyOf('somebody') })
  await show('pending')
  payment = overpriced
  await expect(rule('pay')).rejects.toMatchObject({ code: 'not_found' })
  await show()
  expect(await auditor.frozen.list()).toEqual([])
})

it('lists an approval beside any number that another vendor shows', async () => {
  await recover()
  await show()
  const { money, store: rows } = auditor.context
  const digest = world.digest(payment)
  const [doubted, presented] = [money.doubtedApproval(digest)!, rows.payments.presented(digest)!]
  const earlier = Array.from({ length: listedOfVendorMax + 1 }, (_, at) => String(at).padStart(64, '0'))
  await rows.write(
    earlier.flatMap(payload => [
      money.putDoubtedApproval({ ...doubted, payload, vendorName: 'accomplice' }),
      ...rows.payments.putPresented(payload, presented, 'auditor'),
    ]),
  )
  await restart()
  expect((await auditor.frozen.list()).slice(listedOfVendorMax)).toMatchObject([{ vendor: 'vendor-1' }])
})
