// An auditor whose key was stolen goes on with a new one, whatever the thief has put on the ledger.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { run } from '../../../cli/testing/in-process.ts'
import { toHex } from '../../../proto/bytes.ts'
import { certificateToPem } from '../../../proto/certificates.ts'
import { MupibError } from '../../../proto/errors.ts'
import { createAmount } from '../../../proto/money.ts'
import { statementToText } from '../../../proto/payment/authorization.ts'
import { type PresentedPayment, readSignedParts } from '../../../proto/payment/payment.ts'
import { signStatement, statementToJson, type Transfer } from '../../../proto/statements.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import { MemberRegistry } from '../../party/members/member-registry.ts'
import { CertificateChecks } from '../../platform/http/identity.ts'
import { createServer } from '../../platform/http/server.ts'
import { writeRunFile } from '../../platform/runtime/run-file.ts'
import { createMemoryDatabase } from '../../platform/storage/memory-database.ts'
import { auditBooks, reconcileBooks } from '../../testing/parties/audit.ts'
import { AuditorWorld, rekey, said, type TestUser } from '../../testing/parties/auditor.ts'
import { admit, decideBlock, identify, revoke } from '../../testing/parties/bank.ts'
import { altered, keepCopy, restoreCopy } from '../../testing/parties/homes.ts'
import { kept } from '../../testing/parties/stores.ts'
import { eventually, until } from '../../testing/waiting.ts'
import type { Auditor } from '../auditor.ts'
import { tokenStates } from '../authorization/token-state.ts'
import type { AuditorHome } from '../home.ts'
import { openAuditorHome } from '../home.ts'
import { answerJson } from '../json.ts'
import { booksJson, trustFileJson } from '../reports/reports.ts'
import { TrustTracker } from '../trust/trust-tracker.ts'
import { paysVendor } from './lost-payments.ts'

/** Starts a world that ends with the test. */
async function startWorld(money?: bigint): Promise<AuditorWorld> {
  const world = await AuditorWorld.start(money)
  onTestFinished(() => world.close())
  return world
}

it('pays only for what the tokens in the thief’s blocks bring, whatever their dates', async () => {
  const world = await startWorld()
  const store = kept(createMemoryDatabase())
  const robbed = await world.auditor({ withholding: 0, trust: { w0: 6 } }, store)
  const user = await world.user(3)
  await robbed.close()

  const madeUp = Array.from({ length: 50 }, (_, at) => ({ ...user.tokens[0]!, index: 1_000 + at }))
  const [forged, genuine] = [world.pay(user, madeUp), world.pay(user, user.tokens.slice(0, 2))]
  const unsigned = { ...world.pay(user, madeUp, { time: Date.now() + 1e12 }), signature: new Uint8Array(64) }
  // the ledger consumes its token, but the bank does not pay for it, and it can be spent again
  const stripped = world.pay(user, user.tokens.slice(2))
  for (const payment of [genuine, { ...stripped, signature: unsigned.signature }, forged, unsigned])
    decideBlock(world.net.ledger, user.identity.key, [payment])
  await expect(world.auditorAt(robbed.home, store)).rejects.toMatchObject({ code: 'store_behind' })

  const auditor = await world.auditorAt(await rekey(world, robbed.home), store, true)
  world.onClose(() => auditor.close())

  const answers: string[] = []
  for (const payment of [forged, stripped, genuine])
    answers.push(said(await auditor.intake.present(world.presented(user, payment), world.vendor.certificate)))
  expect(answers).toEqual(['declined store_lost', 'declined store_lost', 'approved'])
  await auditor.outbox.settled()
  expect(world.bank.account(toHex(world.vendor.key.publicKey)).balance).toBe(2n)
  expect(auditor.outbox.openRedemptions()).toEqual([])
  expect((await auditBooks(auditor)).checks.filter(({ holds }) => !holds)).toEqual([])
  // the thief's first block names 100
  expect(auditor.context.store.user(user.key)!.terms.w0).toBe(6)
  await expect(trustFileJson(auditor, user.key)).rejects.toMatchObject({ code: 'conflict' })
  expect((await auditor.intake.newestOf(user.identity.key.publicKey))!.time).toBeLessThanOrEqual(Date.now())
})

it('names the user whose valid tokens a thief has used up in a payment that fails', async () => {
  const world = await startWorld()
  const robbed = await world.auditor({})
  const user = await world.user(3)
  await robbed.close()
  for (const tokens of [user.tokens.slice(0, 1), user.tokens])
    decideBlock(world.net.ledger, user.identity.key, [world.pay(user, tokens)])
  const auditor = await world.auditorAt(await rekey(world, robbed.home), createMemoryDatabase(), true)
  world.onClose(() => auditor.close())
  await auditor.outbox.settled()
  const failed = (await auditBooks(auditor, 1)).checks.filter(({ holds }) => !holds)
  expect(failed).toMatchObject([{ found: '2', faults: [expect.stringContaining(`in block 2 of ${user.key}: 2`)] }])
})

function transferAsThief(
  world: AuditorWorld,
  { network, fingerprint: signer, key, certificate }: AuditorHome,
  payload: string,
  amount = 0n,
  payee = world.vendor.key.publicKey,
) {
  const order = { network, signer, payload, time: Date.now(), bank: 'bank', payee }
  return world.bank.transfer([signStatement({ kind: 'transfer', ...order, amount }, key)], certificate)
}

/** Starts an auditor and a user, then lets a thief act with the auditor's key, and recovers with another. */
async function afterTheft(
  own: Record<string, unknown>,
  steal: (
    world: AuditorWorld,
    user: TestUser,
    transfer: (payload: string) => Promise<unknown>,
    robbed: AuditorHome,
  ) => unknown,
) {
  const world = await startWorld()
  const store = kept(createMemoryDatabase())
  const robbed = await world.auditor({ withholding: 0, ...own }, store)
  const user = await world.user(2)
  await robbed.close()
  await steal(world, user, payload => transferAsThief(world, robbed.home, payload), robbed.home)
  const auditor = await world.auditorAt(await rekey(world, robbed.home), store, true)
  world.onClose(() => auditor.close())
  return { world, user, auditor, store }
}

/** A payment as a vendor presents it that says that it has delivered. */
function withApproval(world: AuditorWorld, { context }: Auditor, user: TestUser, payment: PresentedPayment) {
  const approval = context.store.payments.authorization(world.digest(payment))!
  return { ...world.presented(user, payment), shown: { authorization: statementToJson(approval), transfer: undefined } }
}

it.for([
  ['in no block', 'none', ['declined store_lost', 'declined store_lost']],
  ['in a block, where only the first has cost its user anything', 'signed', ['approved', 'declined store_lost']],
  ['behind unsigned copies, which consume its tokens each time', 'twice', ['approved', 'declined store_lost']],
] as const)('lets no vendor deliver for what a thief has had paid with nothing, %s', async ([, block, expected]) => {
  const payments: PresentedPayment[] = []
  const { world, user, auditor } = await afterTheft({ withholding: 2_000 }, async (world, user, transfer) => {
    // so small that the vendor's share of each rounds to nothing
    payments.push(...[0, 1].map(() => world.pay(user, user.tokens.slice(0, 1))))
    const unsigned = block === 'twice' ? payments.map(one => ({ ...one, signature: new Uint8Array(64) })) : []
    if (block !== 'none') decideBlock(world.net.ledger, user.identity.key, [...unsigned, ...payments])
    for (const payment of payments) await transfer(world.digest(payment))
  })
  for (const _ of ['first', 'again']) expect(await answersTo(world, auditor, user, payments)).toEqual(expected)
})

async function answersTo(
  world: AuditorWorld,
  { intake }: Auditor,
  user: TestUser,
  payments: readonly PresentedPayment[],
) {
  const answers = payments.map(payment => intake.present(world.presented(user, payment), world.vendor.certificate))
  return (await Promise.all(answers)).map(said)
}

it('reconciles after it has taken back such an approval, and is not stopped by whoever shows it', async () => {
  let payment!: PresentedPayment
  const { world, user, auditor, store } = await afterTheft({}, (world, user, transfer) => {
    payment = world.pay(user, user.tokens)
    return transfer(world.digest(payment))
  })
  // as a long recovery dates it
  const { statement } = await auditor.intake.inquire(payment, user.identity.certificate)
  const approval = signStatement({ ...statement, time: auditor.context.store.recoveredAt() + 1 }, auditor.home.key)
  expect(await answersTo(world, auditor, user, [payment])).toEqual(['declined store_lost'])
  const { checks } = await reconcileBooks(auditor)
  expect(checks.filter(({ holds }) => !holds)).toEqual([])
  await auditor.close()
  const restarted = await world.auditorAt(auditor.home, store)
  world.onClose(() => restarted.close())
  await restarted.storeCheck.checkNewest('vendor-1', statementToText(approval))
})

async function differences(auditor: Auditor): Promise<string[]> {
  const { checks } = await reconcileBooks(auditor, 1)
  return checks.flatMap(({ faults }) => faults)
}

/** Recovers a sale from its block. Only then the bank pays `amount` under the revoked key, and the vendor comes back. */
async function paidAfterRecovery(worth: number, amount: bigint, isToOther = false) {
  let payment!: PresentedPayment
  let former!: AuditorHome
  const { world, user, auditor } = await afterTheft({ withholding: 2_000 }, (world, user, _, home) => {
    former = home
    payment = world.pay(user, user.tokens.slice(0, worth))
    decideBlock(world.net.ledger, user.identity.key, [payment])
  })
  const { certificate } = auditor.home
  const payee = isToOther ? await world.identify('vendor', 'other') : world.vendor
  await world.bank.openAccount(payee.certificate)
  await world.restartBank(keepCopy)
  await auditor.flush()
  await transferAsThief(world, { ...former, certificate }, world.digest(payment), amount, payee.key.publicKey)
  const paid = (await world.bank.transfersOf(certificate, {}))[0]!
  const shown = { ...withApproval(world, auditor, user, payment).shown, transfer: statementToJson(paid) }
  const comeBack = async (vendor = world.vendor) => {
    await auditor.intake.present({ ...world.presented(user, payment, vendor), shown }, vendor.certificate)
    return auditor.flush()
  }
  return { world, auditor, paid, comeBack }
}

it.for([
  ['the share, rounded up', 2, 2n, false, 2n],
  ['more', 2, 3n, false, 1n],
  ['nothing', 2, 0n, false, 1n],
  ['another vendor', 2, 2n, true, 1n],
] as const)('books only another rounding if its bank has paid %s', async ([, worth, amount, isToOther, paid]) => {
  const { auditor, comeBack } = await paidAfterRecovery(worth, amount, isToOther)
  expect(await comeBack()).toMatchObject({ undone: 0 })
  expect(await booksJson(auditor)).toMatchObject({ decided: { paid }, vendors: [{ paid }] })
  expect((await differences(auditor)).length > 0).toBe(paid !== amount)
})

it('books the share that its bank has paid to a former key of the vendor', async () => {
  const { world, auditor, comeBack } = await paidAfterRecovery(2, 2n)
  expect(await comeBack(await world.vendorWithNextKey())).toMatchObject({ undone: 0 })
  expect(await differences(auditor)).toEqual([])
  expect(await booksJson(auditor)).toMatchObject({ decided: { paid: 2n }, vendors: [{ paid: 2n }] })
})

it.for(['forges', 'withholds'])('pays other transfers while its bank %s the one that it has paid', async lie => {
  const { world, auditor, paid, comeBack } = await paidAfterRecovery(2, 2n)
  const asked = vi.spyOn(world.bank, 'transfersOf')
  if (lie === 'forges') asked.mockResolvedValue([signStatement(paid.statement, keyOf('bank'))])
  else asked.mockRejectedValue(new MupibError('timeout', 'not now'))
  await comeBack()
  const user = await world.user(5)
  await world.buy(auditor, user, user.tokens)
  await auditor.flush()
  expect(auditor.outbox.openTransfers()).toMatchObject([{ transfer: { statement: { amount: 1n } } }])
  asked.mockRestore()
  expect(await auditor.flush()).toMatchObject({ undone: 0 })
  expect(await differences(auditor)).toEqual([])
})

it('pays a vendor without another order if its bank is restored just after a conflict', async () => {
  const { world, auditor, comeBack } = await paidAfterRecovery(2, 2n)
  const { outbox, frozen } = auditor
  vi.spyOn(frozen, 'paidAt').mockImplementationOnce(async (...asked) => {
    await world.restartBank(restoreCopy)
    return frozen.paidAt(...asked)
  })
  await comeBack()
  await until(() => outbox.openTransfers().length === 0)
  expect(world.bank.account(toHex(world.vendor.key.publicKey)).balance).toBe(1n)
})

it('keeps the fraction that a vendor is due when it books another rounding', async () => {
  const world = await startWorld()
  const store = kept(createMemoryDatabase())
  const copied = await world.auditor({ withholding: 2_000 }, store)
  const user = await world.user(4)
  const payments = [0, 2].map(at => world.pay(user, user.tokens.slice(at, at + 2)))
  await transferAsThief(world, copied.home, world.digest(payments[0]!), 2n)
  const url = world.urlOf('bank')
  world.address('bank', 'http://127.0.0.1:9')
  await answersTo(world, copied, user, payments)
  await copied.close()
  world.address('bank', url)
  const auditor = await world.auditorAt(copied.home, store, true)
  world.onClose(() => auditor.close())
  await auditor.flush()
  expect(await differences(auditor)).toEqual([])
})

it('shows another rounding as a difference if no lost store can have signed it', async () => {
  const world = await startWorld()
  const auditor = await world.auditor({ withholding: 2_000 })
  world.onClose(() => auditor.close())
  const user = await world.user(4)
  const payments = [0, 2].map(at => world.pay(user, user.tokens.slice(at, at + 2)))
  for (const payment of payments) await transferAsThief(world, auditor.home, world.digest(payment), 1n)
  await answersTo(world, auditor, user, payments)
  await auditor.flush()
  expect(await differences(auditor)).toEqual([expect.stringContaining('2 here, 1 there')])
})

it('does not get ahead of a transfer that the bank still takes from its vendor', async () => {
  let payment!: PresentedPayment
  let former!: AuditorHome
  const { world, user, auditor } = await afterTheft({ withholding: 2_000 }, (world, user, _, home) => {
    former = home
    payment = world.pay(user, user.tokens.slice(0, 1))
    decideBlock(world.net.ledger, user.identity.key, [payment])
  })
  const { certificate, key } = world.vendor
  const heading = { network: former.network, signer: former.fingerprint, payload: world.digest(payment), time: 1 }
  const held = signStatement(
    { kind: 'transfer', ...heading, bank: 'bank', payee: key.publicKey, amount: 1n },
    former.key,
  )
  const presented = withApproval(world, auditor, user, payment)
  const shown = { ...presented.shown, transfer: statementToJson(held) }
  await auditor.intake.present({ ...presented, shown }, certificate)
  await auditor.flush()
  // the bank has not heard of the revocation yet
  vi.spyOn(world.bank.home.members, 'isRetired').mockReturnValue(false)
  await world.bank.transfer([held], certificate)
  expect(world.bank.account(toHex(key.publicKey)).balance).toBe(1n)
})

it('lets no junk in place of a transfer get tokens that it has given up into a block after another loss', async () => {
  const world = await startWorld()
  const first = await world.auditor({ withholding: 2_000 })
  const user = await world.user(1)
  const { payment } = await world.buy(first, user, user.tokens)
  const presented = withApproval(world, first, user, payment)
  await first.close()

  const second = await world.auditorAt(first.home, createMemoryDatabase(), true)
  expect(await answersTo(world, second, user, [payment])).toEqual(['declined store_lost'])
  await second.intake.present(
    { ...presented, shown: { ...presented.shown, transfer: 'junk' } },
    world.vendor.certificate,
  )
  expect((await world.buy(second, user, user.tokens)).said).toBe('approved')
  await second.flush()
  await second.close()

  const third = await world.auditorAt(await rekey(world, first.home), createMemoryDatabase(), true)
  world.onClose(() => third.close())
  await third.intake.present(presented, world.vendor.certificate)
  await third.flush()
  expect(third.blockAnswer(user.key, 2)).toBeUndefined()
})

it.for([
  ['another rounding', 2n, 2n],
  ['too much', 3n, 1n],
] as const)('pays a vendor if its bank is restored just after it says that it has paid %s', async ([, lost, paid]) => {
  const { world, auditor, comeBack } = await paidAfterRecovery(2, lost)
  world.restoreBankWhenAsked(auditor)
  await comeBack()
  await auditor.flush()
  expect(world.bank.account(toHex(world.vendor.key.publicKey)).balance).toBe(paid)
  expect(await differences(auditor)).toEqual([])
})

it('books another rounding only once if its bank refuses that one too', async () => {
  const { world, paid, comeBack } = await paidAfterRecovery(2, 2n)
  const { payload } = paid.statement
  vi.spyOn(world.bank, 'transfer').mockRejectedValue(new MupibError('conflict', 'paid already', { payload }))
  const asked = vi.spyOn(world.bank, 'transfersOf')
  await comeBack()
  expect(asked).toHaveBeenCalledTimes(2)
})

it('does not take a transfer of more than a payment is worth for that of a lost store', async () => {
  const world = await startWorld()
  const store = kept(createMemoryDatabase())
  const robbed = await world.auditor({ withholding: 0 }, store)
  const user = await world.user(1)
  const payment = world.pay(user, user.tokens)
  await robbed.close()
  const recovered = await world.auditorAt(robbed.home, store, true)
  expect(await answersTo(world, recovered, user, [payment])).toEqual(['declined store_lost'])
  await recovered.close()
  await transferAsThief(world, robbed.home, world.digest(payment), 500n)
  const auditor = await world.auditorAt(robbed.home, store, true)
  world.onClose(() => auditor.close())
  expect(await differences(auditor)).toEqual([expect.stringContaining('nothing here, 500 there')])
})

it('shows a theft behind an open transfer, for as long as its own bank lists it', async () => {
  const world = await startWorld()
  const store = kept(createMemoryDatabase())
  const other = await world.addBank('bank-2')
  const robbed = await world.auditor({ withholding: 0 }, store)
  const user = await world.user(2)
  const vendor = await world.identify('vendor', 'without-account')
  await world.buy(robbed, user, user.tokens.slice(1), { vendor })
  const { digest } = await world.buy(robbed, user, user.tokens.slice(0, 1), { vendor })
  await robbed.flush()
  await transferAsThief(world, robbed.home, digest, 500n)
  expect(await differences(robbed)).toEqual([expect.stringContaining('nothing here, 500 there')])
  const madeUp = { ...robbed.context.money.settlement(digest)!.transfer!.statement, bank: 'bank-2' }
  const own = { ...madeUp, bank: 'bank' }
  expect([0n, 1n, 2n].map(amount => robbed.context.money.isOrdered({ ...own, amount }))).toEqual([true, true, false])
  await robbed.close()

  const home = await rekey(world, robbed.home)
  const lost = async (): Promise<unknown> => {
    const auditor = await world.auditorAt(home, store, true)
    return (await booksJson(auditor).finally(() => auditor.close())).stray
  }
  const listed = [signStatement(madeUp, robbed.home.key)]
  vi.spyOn(other, 'transfersOf').mockImplementation(async (_, { after }) => (after ? [] : listed))
  expect(await lost()).toEqual({ transfers: 1, paid: 500n })
  // as after a restore of the bank
  vi.spyOn(world.bank, 'transfersOf').mockResolvedValue([])
  expect(await lost()).toEqual({ transfers: 0, paid: 0n })
})

it.for([true, false])('books a thief’s transfers for declined payments if the key is revoked: %s', async revokes => {
  const world = await startWorld()
  const store = kept(createMemoryDatabase())
  const robbed = await world.auditor({ withholding: 0 }, store)
  const user = await world.user(3)
  await world.buy(robbed, user, user.tokens.slice(2))
  await robbed.outbox.settled()
  for (const [at, amount] of [0n, 5n].entries()) {
    const { payment } = await world.buy(robbed, user, [user.tokens[at]!], { details: { deadline: 1 } })
    await transferAsThief(world, robbed.home, world.digest(payment), amount)
  }
  await robbed.close()

  const auditor = await world.auditorAt(await rekey(world, robbed.home, revokes), store, true)
  world.onClose(() => auditor.close())
  expect((await booksJson(auditor)).stray).toEqual(revokes ? { transfers: 2, paid: 5n } : { transfers: 0, paid: 0n })
  expect(await differences(auditor)).toHaveLength(revokes ? 0 : 2)
  // the thief of the next key is not covered by that
  await transferAsThief(world, auditor.home, 'ab'.repeat(32))
  expect(await differences(auditor)).toHaveLength(revokes ? 1 : 3)
})

it.for(['outside any block', 'in the thief’s block'])(
  'approves no held payment because a thief has had it paid with nothing, %s',
  async where => {
    const world = await startWorld()
    const store = kept(createMemoryDatabase())
    const robbed = await world.auditor({ trust: { w0: 2 } }, store)
    const user = await world.user(2)
    for (const validator of world.net.validators) validator.script = frame => frame.type === 'submit'
    const [first, held] = [world.pay(user, user.tokens), world.pay(user, user.tokens)]
    expect(await answersTo(world, robbed, user, [first, held])).toEqual(['pending', 'pending'])
    await robbed.close()
    for (const validator of world.net.validators) validator.script = undefined
    await transferAsThief(world, robbed.home, world.digest(held))
    if (where !== 'outside any block') decideBlock(world.net.ledger, user.identity.key, [first, held])

    const auditor = await world.auditorAt(await rekey(world, robbed.home), store, true)
    world.onClose(() => auditor.close())
    const waited = auditor.intake.authorization(world.digest(held), true, world.vendor.certificate)
    await expect(waited).rejects.toMatchObject({ code: 'not_found' })
    expect(await answersTo(world, auditor, user, [held])).toEqual(['declined store_lost'])
    const { checks } = await auditBooks(auditor)
    expect(checks.filter(({ holds }) => !holds)).toEqual([])
  },
)

it('believes a transfer of a retired key only in full, and from its own bank', async () => {
  let transfer!: Transfer
  const { world, auditor } = await afterTheft({}, world => {
    const { fingerprint: signer } = world.net.genesis.members.find(({ role }) => role === 'auditor')!.certificate
    transfer = { signer, payee: world.vendor.key.publicKey, amount: 2n } as Transfer
  })
  const pays = (more: Partial<Transfer>) =>
    paysVendor(auditor.home, { ...transfer, ...more }, 2n, [toHex(world.vendor.key.publicKey)])
  const own = { bank: 'bank-2', signer: auditor.home.fingerprint, amount: 1n }
  expect([{ bank: 'bank' }, { bank: 'bank-2' }, own, { bank: 'bank', amount: 1n }].map(pays)).toEqual([
    true,
    false,
    true,
    false,
  ])
})

it('blames no bank for tokens that the thief has made up, and reconciles after a transfer of nothing', async () => {
  const { auditor } = await afterTheft({}, (world, user, transfer) => {
    const madeUp = { ...world.pay(user, [{ ...user.tokens[0]!, index: 1_000 }]), signature: new Uint8Array(64) }
    decideBlock(world.net.ledger, user.identity.key, [madeUp])
    return transfer(world.digest(madeUp))
  })
  expect(auditor.banks.of('bank').atRisk).toBe(0n)
  const { unchecked } = await reconcileBooks(auditor)
  expect(unchecked).toEqual([])
})

it('is paid for a queued payment that the thief has put into a block without its signature', async () => {
  const world = await startWorld()
  const store = kept(createMemoryDatabase())
  const robbed = await world.auditor({ withholding: 0 }, store)
  const user = await world.user(2)
  const { payment } = await world.buy(robbed, user, user.tokens)
  await robbed.close()
  decideBlock(world.net.ledger, user.identity.key, [{ ...payment, signature: new Uint8Array(64) }])

  const auditor = await world.auditorAt(await rekey(world, robbed.home), store, true)
  world.onClose(() => auditor.close())
  await auditor.flush()
  const { checks, redemptions } = await auditBooks(auditor)
  expect(redemptions).toMatchObject([{ amount: '2', state: 'redeemed' }])
  expect(checks.filter(({ holds }) => !holds)).toEqual([])
})

it('gives a user the money for tokens that it had given up, and that the thief has had consumed', async () => {
  const world = await startWorld()
  const store = kept(createMemoryDatabase())
  const robbed = await world.auditor({ withholding: 0 }, store)
  const user = await world.user(7)
  const late = { details: { deadline: 1 } }
  const queued = await world.buy(robbed, user, user.tokens.slice(0, 1))
  const beside = await world.buy(robbed, user, user.tokens.slice(1, 3), late)
  const alone = await world.buy(robbed, user, user.tokens.slice(3, 6), late)
  expect([queued, beside, alone].map(({ said }) => said)).toEqual([
    'approved',
    'declined deadline_passed',
    'declined deadline_passed',
  ])
  await robbed.close()
  decideBlock(world.net.ledger, user.identity.key, [queued.payment, beside.payment])
  const unsigned = { ...world.pay(user, user.tokens.slice(6)), signature: new Uint8Array(64) }
  decideBlock(world.net.ledger, user.identity.key, [unsigned, alone.payment, beside.payment])

  const auditor = await world.auditorAt(await rekey(world, robbed.home), store, true)
  world.onClose(() => auditor.close())
  await auditor.flush()
  expect(world.bank.account(user.key).balance).toBe(5n)
  expect(auditor.outbox.openRedemptions()).toEqual([])
  const { checks, holds } = await reconcileBooks(auditor)
  expect([checks.filter(check => !check.holds), holds]).toEqual([[], true])
  const serial = `bank-${user.tokens[1]!.group.publication}-1`
  expect(await tokenStates(auditor, user.key, [serial])).toEqual({ [serial]: 'consumed' })
})

it('gives a user nothing back for a payment that a lost store may have approved', async () => {
  const { world, user, auditor } = await afterTheft({}, (world, user) =>
    decideBlock(world.net.ledger, user.identity.key, [world.pay(user, [user.tokens[0]!, altered(user.tokens[1]!)])]),
  )
  await auditor.flush()
  expect((await auditBooks(auditor)).redemptions).toMatchObject([{ amount: '1', state: 'redeemed' }])
  expect(world.bank.account(user.key).balance).toBe(0n)
})

it('keeps a declined payment in the books of a thief’s block if that has consumed none of its tokens', async () => {
  const { auditor } = await afterTheft({}, (world, user) =>
    decideBlock(world.net.ledger, user.identity.key, [world.pay(user, user.tokens.map(altered))], true),
  )
  expect((await auditor.blockBooks().next()).value.books).toMatchObject({ payments: 1, invalid: 2 })
})

it('takes an unknown transfer of a revoked key for a loss only if its own bank has paid it', async () => {
  const world = await startWorld()
  const listed = vi.spyOn(await world.addBank('bank-2'), 'transfersOf')
  const store = kept(createMemoryDatabase())
  const robbed = await world.auditor({}, store)
  listed.mockRejectedValue(new MupibError('rate_limited', 'later'))
  const user = await world.user(2)
  const { digest } = await world.buy(robbed, user, user.tokens)
  const { statement } = robbed.context.money.settlement(digest)!.transfer!
  await robbed.close()
  const home = await rekey(world, robbed.home)
  const stolen = (bank: string) => signStatement({ ...statement, bank, payload: 'ab'.repeat(32) }, robbed.home.key)
  const known = signStatement({ ...statement, bank: 'bank-2', signer: home.fingerprint }, home.key)

  const auditor = await world.auditorAt(home, store)
  world.onClose(() => auditor.close())
  const lookedUp = vi.spyOn(auditor.context.store.payments, 'authorization')
  listed.mockResolvedValue([stolen('bank-2'), known])
  await until(() => lookedUp.mock.calls.length > 0)
  await auditor.close()
  expect(auditor.context.hasFailed).toBe(false)

  vi.spyOn(world.bank, 'transfersOf').mockResolvedValue([stolen('bank')])
  await expect(world.auditorAt(home, store)).rejects.toMatchObject({ code: 'store_behind' })
})

it('stops at a backdated block with an unsigned payment, which no lost store of its own can have made', async () => {
  const world = await startWorld()
  const robbed = await world.auditor({})
  world.onClose(() => robbed.close())
  const user = await world.user(1)
  const payment = { ...world.pay(user, user.tokens, { time: 0 }), signature: new Uint8Array(64) }
  decideBlock(world.net.ledger, user.identity.key, [payment])
  await expect(robbed.failed).rejects.toMatchObject({ code: 'store_behind' })
})

it('promises nothing for a backdated block that comes long after any loss of its store', async () => {
  const world = await startWorld()
  const robbed = await world.auditor({ trust: { w0: 6 } })
  world.onClose(() => robbed.close())
  const user = await world.user(1)
  const payment = world.pay(user, [{ ...user.tokens[0]!, index: 1_000 }], { time: 0 })
  world.net.ledger.passTo(robbed.context.salesWindow.end() + 1)
  decideBlock(world.net.ledger, user.identity.key, [payment])
  await until(() => robbed.blockAnswer(user.key, 1))
  const { store } = robbed.context
  expect(store.payments.authorization(world.digest(payment))!.statement.answer).toBe('declined')
  expect(store.user(user.key)!.terms.w0).toBe(6)
})

it('does not call a token consumed that only an unsigned payment has used', async () => {
  const { user, auditor } = await afterTheft({}, (world, user) =>
    decideBlock(world.net.ledger, user.identity.key, [
      { ...world.pay(user, user.tokens), signature: new Uint8Array(64) },
    ]),
  )
  const serial = `bank-${user.tokens[0]!.group.publication}-0`
  expect(await tokenStates(auditor, user.key, [serial])).toEqual({ [serial]: 'unsure' })
})

it('pays the vendor that shows an approval, not whom the transfer beside it names', async () => {
  const world = await startWorld()
  const auditor = await world.auditor({ withholding: 0 })
  world.onClose(() => auditor.close())
  const user = await world.user(2)
  const payment = world.pay(user, user.tokens)
  const { network, fingerprint: signer, key } = auditor.home
  const heading = { network, signer, payload: world.digest(payment), time: Date.now() }
  const approval = signStatement({ kind: 'authorization', ...heading, answer: 'approved', reason: '', block: 0 }, key)
  const order = signStatement({ kind: 'transfer', ...heading, bank: 'bank', payee: key.publicKey, amount: 2n }, key)
  const shown = { authorization: statementToJson(approval), transfer: statementToJson(order) }
  await auditor.intake.present({ ...world.presented(user, payment), shown }, world.vendor.certificate)
  await auditor.flush()
  expect(world.bank.account(toHex(world.vendor.key.publicKey)).balance).toBe(2n)
})

interface Showing {
  /** Of the transfer that is shown, if any. */
  readonly amount?: bigint | undefined
  readonly bank?: string
  readonly isGenuine?: boolean
  readonly hasAccount?: boolean
  /** Returns blocks that the thief signs while the payment is queued. */
  readonly steal?: (payment: PresentedPayment, unsigned: PresentedPayment) => PresentedPayment[][]
}

/**
 * A vendor shows an auditor that has no money an approval that its store lacks, for two tokens. Then the key is revoked,
 * and money arrives.
 */
async function afterShowing({ amount, isGenuine = false, hasAccount = true, bank = 'bank', steal }: Showing) {
  const world = await startWorld(1n)
  const store = kept(createMemoryDatabase())
  const robbed = await world.auditor({ withholding: 0 }, store)
  const user = await world.user(3)
  const tokens = user.tokens.slice(0, 2)
  const vendor = hasAccount ? world.vendor : await world.identify('vendor', 'vendor-2')
  const payment = world.pay(user, isGenuine ? tokens : tokens.map(altered), { vendor })
  const digest = world.digest(payment)
  const { network, fingerprint: signer, key } = robbed.home
  const heading = { network, signer, payload: digest, time: Date.now() }
  const payee = vendor.key.publicKey
  const approval = signStatement({ kind: 'authorization', ...heading, answer: 'approved', reason: '', block: 0 }, key)
  const order = (amount: bigint, bank: string) =>
    signStatement({ kind: 'transfer', ...heading, bank, payee, amount }, key)
  const shown = {
    authorization: statementToJson(approval),
    transfer: amount ? statementToJson(order(amount, bank)) : undefined,
  }
  const presented = { ...world.presented(user, payment, vendor), shown }
  await robbed.intake.present(presented, vendor.certificate)
  if (!steal) await robbed.flush()
  await robbed.close()
  const unsigned = { ...world.pay(user, user.tokens.slice(2)), signature: new Uint8Array(64) }
  for (const block of steal?.(payment, unsigned) ?? []) decideBlock(world.net.ledger, user.identity.key, block)

  const home = await rekey(world, robbed.home)
  const start = async () => {
    const auditor = await world.auditorAt(home, store, steal !== undefined)
    world.onClose(() => auditor.close())
    return auditor
  }
  const auditor = await start()
  await until(() => world.bank.home.members.certificate(home.fingerprint))
  await world.bank.deposit(world.bank.accountOf(home.certificate), createAmount(100_000n), 'later income')
  await auditor.flush()
  const received = (): bigint => world.bank.account(toHex(payee)).balance
  return { world, auditor, start, vendor, digest, presented, order, received }
}

it.for([
  ['with its transfer', 50_000n],
  ['alone', undefined],
] as const)(
  'pays nothing after the revocation for a thief’s approval that a vendor had shown %s',
  async ([, amount]) => {
    const { auditor, digest, received } = await afterShowing({ amount })
    expect(received()).toBe(0n)
    expect(await auditor.frozen.list()).toEqual([
      { payment: digest, vendor: 'vendor-1', amount: amount ?? 2n, received: 0n, isBooked: true },
    ])
  },
)

it.for<[string, Showing, bigint]>([
  ['is in a block', {}, 50_000n],
  ['the thief has put into two', { steal: payment => [[payment], [payment]] }, 100_000n],
  ['names no real bank', { bank: 'nobank' }, 50_000n],
])('cancels a frozen transfer that %s, and takes it out of all its books', async ([, showing, paid]) => {
  const { world, auditor, start, digest, presented, received } = await afterShowing({ amount: 50_000n, ...showing })
  expect(await booksJson(auditor)).toMatchObject({ decided: { paid } })
  const rulings = await Promise.allSettled([1, 2].map(() => auditor.frozen.rule(digest, 'cancel')))
  expect(rulings).toMatchObject([{ value: 'cancelled' }, { reason: { code: 'not_found' } }])
  await auditor.close()

  const restarted = await start()
  await restarted.intake.present(presented, world.vendor.certificate)
  await restarted.flush()
  expect([received(), restarted.outbox.openTransfers()]).toEqual([0n, []])
  expect(await booksJson(restarted)).toMatchObject({ decided: { paid: 0n }, vendors: [{ due: '0', paid: 0n }] })
  expect((await auditBooks(restarted)).checks.filter(({ holds }) => !holds)).toEqual([])
})

it.for([true, false])('remembers a cancellation without its store; the vendor has an account: %s', async hasAccount => {
  // still queued at the revocation, so the new key puts it into a block
  const showing = { amount: 50_000n, hasAccount, steal: () => [] }
  const { world, auditor, vendor, digest, presented, received } = await afterShowing(showing)
  // without an account, this transfer keeps the vendor's later ones waiting
  const other = await world.user(1)
  await world.buy(auditor, other, other.tokens, { vendor })
  await auditor.flush()
  await auditor.frozen.rule(digest, 'cancel')
  await auditor.close()

  await world.bank.openAccount(vendor.certificate)
  const recovered = await world.auditorAt(auditor.home, createMemoryDatabase(), true)
  world.onClose(() => recovered.close())
  await recovered.intake.present(presented, vendor.certificate)
  await recovered.flush()
  expect([received(), recovered.outbox.openTransfers()]).toEqual([hasAccount ? 1n : 0n, []])
  const { checks } = await reconcileBooks(recovered)
  expect(checks.filter(({ check }) => check.startsWith('bank has'))).toMatchObject([{ holds: true }, { holds: true }])
})

it.for([
  ['cancel', 'bank'],
  ['pay', 'bank'],
  ['cancel', 'nobank'],
] as const)(
  'books what its bank has paid for a frozen transfer, also if told to %s one at %s',
  async ([ruling, bank]) => {
    const { world, auditor, digest, order, received } = await afterShowing({ amount: 50_000n, bank })
    await world.bank.transfer([order(7n, 'bank')], auditor.home.certificate)
    const url = world.urlOf('bank')
    world.address('bank', 'http://127.0.0.1:9')
    await expect(auditor.frozen.rule(digest, ruling)).rejects.toMatchObject({ code: 'unreachable' })
    world.address('bank', url)
    expect(await auditor.frozen.rule(digest, ruling)).toBe('paid_already')
    await auditor.flush()
    expect([received(), auditor.outbox.openTransfers()]).toEqual([7n, []])
    expect(await booksJson(auditor)).toMatchObject({ decided: { paid: 7n }, vendors: [{ due: '7', paid: 7n }] })
  },
)

it('pays a frozen transfer again if its bank is restored during the ruling', async () => {
  const { world, auditor, digest, order, received } = await afterShowing({ amount: 50_000n })
  await world.restartBank(keepCopy)
  await world.bank.transfer([order(7n, 'bank')], auditor.home.certificate)
  world.restoreBankWhenAsked(auditor)
  expect([await auditor.frozen.rule(digest, 'pay'), received()]).toEqual(['paid_already', 7n])
})

it('is paid for a payment beside which the thief has put an unsigned one', async () => {
  const { auditor } = await afterShowing({ amount: 2n, isGenuine: true, steal: (...both) => [both] })
  await auditor.flush()
  expect(await auditor.frozen.list()).toMatchObject([{ amount: 2n, received: 2n }])
  expect((await auditBooks(auditor)).redemptions).toMatchObject([{ amount: '2', state: 'redeemed' }])
})

it('freezes what it owes for forged tokens in a block that it had taken for a lost store’s, and hands out no transfer', async () => {
  const world = await startWorld()
  const store = kept(createMemoryDatabase())
  const robbed = await world.auditor({ withholding: 0 }, store)
  const user = await world.user(1)
  const payment = world.pay(user, [{ ...user.tokens[0]!, index: 1_000 }], { time: 0 })
  decideBlock(world.net.ledger, user.identity.key, [payment])
  await until(() => robbed.blockAnswer(user.key, 1))
  await robbed.close()

  const auditor = await world.auditorAt(await rekey(world, robbed.home), store, true)
  world.onClose(() => auditor.close())
  const approval = await auditor.intake.present(withApproval(world, auditor, user, payment), world.vendor.certificate)
  // the bank would take it from the vendor
  expect(answerJson(auditor, approval).transfer).toBeUndefined()
  await auditor.flush()
  expect(await auditor.frozen.list()).toMatchObject([{ amount: 1n, received: 0n }])
})

it('lets no vendor deliver for a payment whose transfer it would freeze', async () => {
  const world = await startWorld()
  const store = kept(createMemoryDatabase())
  const robbed = await world.auditor({ withholding: 0 }, store)
  const user = await world.user(1)
  const payments = [0, 1].map(time => world.pay(user, user.tokens, { time }))
  decideBlock(world.net.ledger, user.identity.key, payments)
  await until(() => robbed.blockAnswer(user.key, 1))
  await robbed.close()

  const auditor = await world.auditorAt(await rekey(world, robbed.home), store, true)
  world.onClose(() => auditor.close())
  expect(await answersTo(world, auditor, user, payments)).toEqual(['approved', 'declined store_lost'])
  await auditor.flush()
  expect([await auditor.frozen.list(), world.bank.account(toHex(world.vendor.key.publicKey)).balance]).toEqual([[], 1n])
})

it.for(['at its start', 'while it runs'])('drops the W0 that a thief has named in a first block, %s', async when => {
  const world = await startWorld()
  const store = kept(createMemoryDatabase())
  const robbed = await world.auditor({ trust: { w0: 6 } }, store)
  const user = await world.user(1)
  decideBlock(world.net.ledger, user.identity.key, [world.pay(user, user.tokens, { time: 0 })])
  await until(() => robbed.blockAnswer(user.key, 1))
  expect(robbed.trustTracker.trustState(user.key).terms.w0).toBe(100)
  await robbed.close()

  const isLater = when === 'while it runs'
  const auditor = await world.auditorAt(await rekey(world, robbed.home, !isLater), store)
  world.onClose(() => auditor.close())
  if (isLater) {
    await answersTo(world, auditor, user, [world.pay(user, user.tokens)])
    revoke(world.net, robbed.home.fingerprint)
    await until(() => auditor.home.members.isRevoked(robbed.home.fingerprint))
  }
  const payments = [1, 2, 3, 4, 5, 6].map(() => world.pay(user, user.tokens))
  expect(await answersTo(world, auditor, user, payments)).toContain('pending')
})

it('tells its operator of a frozen transfer, and pays it when told to', async () => {
  const { world, auditor, digest, received } = await afterShowing({ amount: 10n, isGenuine: true })
  const { dir } = auditor.home
  const http = await world.serveAuditor(auditor)
  writeRunFile(path.join(dir, 'run.json'), { pid: process.pid, startedAt: '', peerId: '', multiaddrs: [], http })
  const typed = async (...words: string[]) => (await run('auditor', ...words, '--no-json', '--dir', dir)).output
  expect(await typed('status')).toMatch(
    /^open transfers +1 \(.*1 frozen: see "mupib auditor frozen list --dir \S+"\)$/m,
  )
  expect(await typed('frozen', 'list')).toMatch(new RegExp(`^${digest} +vendor-1 +10 +2 +yes +-$`, 'm'))
  const flush = async () => (await run('auditor', 'flush', '--dir', dir)).exitCode
  expect(await flush()).toBe(1)
  expect(await typed('frozen', 'pay', digest)).toMatch(/^released/)
  expect(await flush()).toBe(0)
  expect(await typed('flush')).toMatch(/^open transfers +0$/m)
  expect(received()).toBe(10n)
})

it.for([
  ['names another auditor', { details: { auditor: 'auditor-2' } }],
  ['is dated years ahead', { time: Date.now() + 1e12 }],
] as const)('signs no block for a payment that %s, because of a thief’s transfer of nothing', async ([, how]) => {
  let payment!: ReturnType<AuditorWorld['pay']>
  const { world, user, auditor } = await afterTheft({}, (world, user, transfer) => {
    payment = world.pay(user, user.tokens, how)
    return transfer(world.digest(payment))
  })
  const presentation = signStatement({ ...world.presentation(payment).statement, auditor: 'auditor' }, world.vendor.key)
  await auditor.intake.present(
    { ...withApproval(world, auditor, user, payment), presentation },
    world.vendor.certificate,
  )
  await auditor.flush()
  expect(auditor.context.store.block(user.key, 1)).toBeUndefined()
})

it('pays nobody for the thief’s block with tokens of a bank that it does not accept', async () => {
  let payment!: ReturnType<AuditorWorld['pay']>
  const { world, user, auditor } = await afterTheft({ limits: { banks: { bank: '0' } } }, (world, user) => {
    payment = world.pay(user, user.tokens)
    decideBlock(world.net.ledger, user.identity.key, [payment])
  })
  const answer = await auditor.intake.present(world.presented(user, payment), world.vendor.certificate)
  expect(said(answer)).toBe('declined store_lost')
})

it('shows a wallet its own newest payment, not the thief’s with the same signature', async () => {
  const { user, auditor } = await afterTheft({}, (world, user) => {
    const [genuine, other] = user.tokens.map(token => world.pay(user, [token]))
    decideBlock(world.net.ledger, user.identity.key, [{ ...other!, signature: genuine!.signature }, genuine!])
  })
  const holder = user.identity.key.publicKey
  const newest = await auditor.intake.newestOf(holder)
  expect(() => readSignedParts(newest, 'auditor', holder)).not.toThrow()
})

it('does not start with a certificate before the ledger has it, and its bank takes no transfer under it', async () => {
  const world = await startWorld()
  const first = await world.auditor({})
  await first.close()
  const { certificate, key, network } = await identify(world.net, 'auditor', 'auditor', keyOf('auditor'))
  const order = { network, signer: certificate.facts.fingerprint, payload: 'ab'.repeat(32), time: 0, bank: 'bank' }
  const transfer = signStatement({ kind: 'transfer', ...order, payee: world.vendor.key.publicKey, amount: 1n }, key)
  await expect(world.bank.transfer([transfer], certificate)).rejects.toMatchObject({ code: 'bad_signature' })

  fs.writeFileSync(path.join(first.home.dir, 'certificate.pem'), certificateToPem(certificate))
  const home = openAuditorHome(first.home.dir)
  const taken = vi.spyOn(MemberRegistry.prototype, 'take')
  const pastMembers = vi.spyOn(TrustTracker, 'open')
  onTestFinished(() => void vi.restoreAllMocks())
  const starting = world.auditorAt(home)
  for (const batches of [1, 2]) {
    world.net.ledger.idle()
    await until(() => taken.mock.calls.length >= batches, 10_000)
  }
  expect(pastMembers).not.toHaveBeenCalled()
  admit(world.net, certificate)
  await (await starting).close()
})

it('does not contradict an approval in a block of its own that it must take for a thief’s', async () => {
  const world = await startWorld()
  const robbed = await world.auditor({})
  const user = await world.user(1)
  const url = world.urlOf('bank')
  world.address('bank', 'http://127.0.0.1:9')
  const bought = await world.buy(robbed, user, user.tokens.map(altered))
  expect(bought.said).toBe('approved')
  await robbed.flush()
  await robbed.close()
  world.address('bank', url)

  const auditor = await world.auditorAt(await rekey(world, robbed.home), createMemoryDatabase(), true)
  world.onClose(() => auditor.close())
  // any other reason would be evidence beside the approval
  const again = await auditor.intake.present(world.presented(user, bought.payment), world.vendor.certificate)
  expect(said(again)).toBe('declined store_lost')
})

it('submits again by itself what the ledger refuses for the old key', async () => {
  const world = await startWorld()
  const store = kept(createMemoryDatabase())
  const robbed = await world.auditor({ trust: { w0: 3 } }, store)
  const user = await world.user(4)
  await world.buy(robbed, user, user.tokens.slice(0, 1))
  for (const validator of world.net.validators) validator.script = frame => frame.type === 'submit'
  expect((await world.buy(robbed, user, user.tokens.slice(1, 3))).said).toBe('pending')
  await robbed.close()
  for (const validator of world.net.validators) validator.script = undefined

  const auditor = await world.auditorAt(await rekey(world, robbed.home), store)
  world.onClose(() => auditor.close())
  await eventually(() => expect(auditor.blockAnswer(user.key, 1)).toBeDefined(), 10_000)
  expect((await world.buy(auditor, user, user.tokens.slice(3))).said).toBe('approved')
})

it('takes no orders from a key of its own that has expired, and neither does its bank', async () => {
  const world = await startWorld()
  const auditor = await world.auditor({})
  world.onClose(() => auditor.close())
  const { key, certificate } = await identify(world.net, 'auditor', 'auditor', keyOf('retired key'))
  const { fingerprint: signer } = certificate.facts
  const { network } = auditor.home
  const member = { name: 'auditor', role: 'auditor', tokenValue: 0n } as const
  const admission = { kind: 'membership', action: 'admit', network, signer, number: 1, previous: signer } as const
  for (const { members } of [auditor.home, world.bank.home])
    members.apply({ ...admission, ...member, certificate: { ...certificate.facts, notAfter: Date.now() - 1 } })

  const user = await world.user(1)
  const payment = world.pay(user, user.tokens.map(altered))
  const heading = { network, signer, payload: world.digest(payment), time: Date.now() - 60_000 }
  const payee = world.vendor.key.publicKey
  const approval = signStatement({ kind: 'authorization', ...heading, answer: 'approved', reason: '', block: 0 }, key)
  const transfer = signStatement({ kind: 'transfer', ...heading, bank: 'bank', payee, amount: 900n }, key)
  await expect(world.bank.transfer([transfer], world.vendor.certificate)).rejects.toMatchObject({
    code: 'bad_signature',
  })
  const shown = { authorization: statementToJson(approval), transfer: statementToJson(transfer) }
  await auditor.intake.present({ ...world.presented(user, payment), shown }, world.vendor.certificate)
  await auditor.flush()
  expect(world.bank.account(toHex(payee)).balance).toBe(0n)
})

it('believes no reply in the name of its bank from a key that was never admitted', async () => {
  const world = await startWorld()
  const auditor = await world.auditor({})
  world.onClose(() => auditor.close())
  const user = await world.user(5)
  const identity = await identify(world.net, 'bank', 'bank', keyOf('applicant'))
  const impostor = createServer({ identity, checks: new CertificateChecks(identity.roots) })
  const payment = world.pay(user, user.tokens)
  const results = [{ state: 'paid', payload: world.digest(payment) }]
  impostor.post('/transfers', { config: { access: ['auditor'] } }, () => ({ startedAt: world.bank.startedAt, results }))
  await world.serve('bank', impostor)
  await auditor.intake.present(world.presented(user, payment), world.vendor.certificate)
  await auditor.outbox.settled()
  expect(auditor.outbox.openTransfers()).toHaveLength(1)
})
