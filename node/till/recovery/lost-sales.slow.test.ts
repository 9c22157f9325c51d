// What a till finds out about its closed sales once its auditor has lost its store, or a thief has answered for it (VS8).
import { setTimeout as pause } from 'node:timers/promises'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { toHex } from '../../../proto/bytes.ts'
import { MupibError } from '../../../proto/errors.ts'
import { type AnswerName, signStatement, statementToJson } from '../../../proto/statements.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import type { Auditor } from '../../auditor/auditor.ts'
import type { AuditorHome } from '../../auditor/home.ts'
import { rekey } from '../../testing/parties/auditor.ts'
import { openAccount } from '../../testing/parties/bank.ts'
import { PartyWorld, type ServedTill } from '../../testing/parties/party-world.ts'
import { until } from '../../testing/waiting.ts'
import type { WalletCore } from '../../wallet/wallet.ts'
import { type AuditorReply, Auditors } from '../auditors.ts'
import type { Sale } from '../store.ts'
import { LostSales } from './lost-sales.ts'

let world: PartyWorld
let auditor: Auditor
let stolen: AuditorHome
let kiosk: ServedTill
let wallet: WalletCore

beforeEach(async () => {
  world = await PartyWorld.start({ timing: { driftMs: 1, idleMs: 100 } })
  auditor = await world.auditor(20)
  stolen = auditor.home
  await openAccount(world.bank, world.net, 'vendor', 'kiosk')
  kiosk = await world.till('kiosk')
  wallet = await world.wallet('alice', 10)
  await wallet.withdraw(10)
  await until(() => kiosk.till.store.lastReplayTo('auditor') !== undefined)
})
afterEach(async () => {
  vi.restoreAllMocks()
  await world.close()
})

const { present } = Auditors.prototype

function forge(payload: string, answer: AnswerName, { network, fingerprint: signer, key } = stolen): AuditorReply {
  const heading = { kind: 'authorization', network, signer, payload, time: Date.now() } as const
  return { authorization: statementToJson(signStatement({ ...heading, answer, reason: '', block: 0 }, key)) }
}

/** Makes a purchase whose presentation the thief answers. Returns its digest, and what passes that request on. */
async function buy(answer: AnswerName | 'error') {
  // a request that shows the thief's authorization would stop the auditor
  vi.spyOn(kiosk.till.store, 'newestOf').mockReturnValue(undefined)
  let passOn!: (sale?: Sale) => Promise<unknown>
  vi.spyOn(Auditors.prototype, 'present').mockImplementationOnce(async function (this: Auditors, sale) {
    passOn = (shown = sale) => present.call(this, shown)
    if (answer === 'error') throw new MupibError('certificate_dead', 'says the thief')
    return forge(sale.digest, answer)
  })
  const { digest } = (await wallet.pay({ vendor: 'kiosk', item: 'tea', price: 10n, deadlineMs: 60_000 })).entry
  return { digest, passOn }
}

function passDeadline(): void {
  const { now } = Date
  vi.spyOn(Date, 'now').mockImplementation(() => now() + 70_000)
}

/** Without a recovery, so that only the revocation tells the till. */
async function replaceKey(keyName?: string): Promise<void> {
  auditor = await world.restartAuditor(() => rekey(world, auditor.home, true, keyName))
}

const reviewed = (times = 1) => until(() => kiosk.till.store.lastReplayTo('auditor')?.revoked === times, 20_000)

async function earned(): Promise<bigint> {
  await auditor.outbox.settled()
  return world.bank.account(toHex(kiosk.till.home.key.publicKey)).balance
}

it.each(['declined', 'error'] as const)('owes a sale that was paid although a thief has answered %s', async answer => {
  const { digest, passOn } = await buy(answer)
  await passOn()
  await replaceKey()
  await reviewed()
  expect(kiosk.till.sale(digest)).toMatchObject({ state: 'owed', transfer: { statement: { amount: await earned() } } })
  expect(await kiosk.till.saleStatus(digest, false)).toMatchObject({ answer: 'declined' })
  expect(kiosk.logged).toContain('owed')
})

it('refuses no sale for the error of a thief who has kept it open until the pass was over', async () => {
  vi.spyOn(Auditors.prototype, 'isUnknown').mockImplementationOnce(async () => {
    await replaceKey()
    await reviewed()
    return true
  })
  const { digest } = await buy('error')
  expect(kiosk.till.sale(digest).state).toBe('delivered')
})

it('has no tokens spent that the thief has declined and kept to itself', async () => {
  const { digest } = await buy('declined')
  passDeadline()
  await replaceKey()
  await reviewed()
  expect([kiosk.till.sale(digest).state, auditor.intake.payments]).toEqual(['refused', 0])
})

it('asks until the deadline, and until a pending payment is decided', async () => {
  const { digest, passOn } = await buy('declined')
  const { lookUp } = Auditors.prototype
  vi.spyOn(Auditors.prototype, 'lookUp')
    .mockImplementationOnce(function (this: Auditors, ...asked) {
      return lookUp.apply(this, asked).finally(passOn)
    })
    .mockResolvedValueOnce(forge(digest, 'pending'))
  await replaceKey()
  await reviewed()
  expect(kiosk.till.sale(digest).state).toBe('owed')
})

it('owes nothing on the word of a thief of the next key', async () => {
  const { digest } = await buy('declined')
  passDeadline()
  vi.spyOn(Auditors.prototype, 'lookUp').mockResolvedValueOnce(forge(digest, 'approved'))
  await replaceKey()
  await reviewed()
  expect(kiosk.till.sale(digest).state).toBe('owed')
  await replaceKey('third key')
  await reviewed(2)
  expect(kiosk.till.sale(digest).state).toBe('refused')
})

it('owes nothing that the auditor has approved with its new key, and lost before it paid', async () => {
  const { digest } = await buy('declined')
  passDeadline()
  vi.spyOn(Auditors.prototype, 'lookUp').mockImplementationOnce(async () => forge(digest, 'approved', auditor.home))
  await replaceKey()
  await until(() => kiosk.till.sale(digest).state === 'owed', 20_000)
  await world.restartAuditor(() => {}, true)
  await until(() => kiosk.till.sale(digest).state === 'refused', 20_000)
})

it('has the operator of the auditor decide on what only the thief has approved', async () => {
  const { digest } = await buy('approved')
  await replaceKey()
  await reviewed()
  expect(kiosk.logged).toContain('approval_doubted')
  passDeadline()
  await auditor.frozen.rule(digest, 'pay')
  expect(await earned()).toBe(8n)
})

it("does not overlook a thief's answer that is still being written", async () => {
  const { store } = kiosk.till
  const disk = Promise.withResolvers()
  const putStatus = vi.spyOn(store, 'putStatus')
  putStatus.mockImplementationOnce(sale => disk.promise.then(() => store.putStatus(sale)))
  const buying = buy('approved')
  await until(() => putStatus.mock.calls.length > 0)
  await replaceKey()
  // enough for a till that would not wait
  await pause(1_500)
  disk.resolve()
  await Promise.all([buying, reviewed()])
  expect(await auditor.frozen.list()).toHaveLength(1)
})

it('gets no such sale given up before the bank has said whether the store is an old copy', async () => {
  const { passOn, digest } = await buy('approved')
  vi.spyOn(world.bank, 'transfersOf').mockRejectedValue(new MupibError('timeout', 'away'))
  await replaceKey()
  await until(() => kiosk.till.home.members.isValid(auditor.home.fingerprint, Date.now()))
  await expect(passOn(kiosk.till.sale(digest))).rejects.toMatchObject({ code: 'too_early' })
})

it("brings back the sales of others although a user's quota keeps the newest out", async () => {
  const sale = kiosk.till.sale((await buy('approved')).digest)
  const ofAnother = { ...sale.given, payment: { ...sale.given.payment, holder: keyOf('bob').publicKey } }
  async function* sales(): AsyncGenerator<Sale> {
    for (let number = 100; number > sale.number; number--) yield { ...sale, number, given: ofAnother }
    yield sale
  }
  const limiting = vi.fn(async (given: Sale) => {
    if (given !== sale) throw new MupibError('rate_limited', 'too many of this user')
    return forge(sale.digest, 'approved')
  })
  const lost = new LostSales(kiosk.till.home, { sales } as never, { present: limiting } as never, {} as never)
  await expect(lost.replay('auditor', Date.now(), 0)).rejects.toMatchObject({ code: 'rate_limited' })
  expect(limiting).toHaveResolvedTimes(1)
  expect(limiting.mock.calls.length).toBeLessThan(50)
})

it('brings delivered sales first, repeats what is pending, and starts over after another revocation', async () => {
  const [refused, delivered] = [await buy('declined'), await buy('approved')].map(({ digest }) =>
    kiosk.till.sale(digest),
  )
  const { home } = kiosk.till
  vi.spyOn(home.members, 'isRevoked').mockReturnValue(true)
  const sales = (done: Set<number>) => [refused!, delivered!].filter(({ number }) => !done.has(number))
  const answers: AnswerName[] = []
  const answering = (sale: Sale, answer: AnswerName) => async () => {
    answers.push(answer)
    return forge(sale.digest, answer)
  }
  const auditors = { present: answering(delivered!, 'pending'), lookUp: answering(refused!, 'declined') }
  const lost = new LostSales(home, { sales, sale: () => refused } as never, auditors as never, {} as never)
  for (const revoked of [1, 1, 2])
    await expect(lost.replay('auditor', 1, revoked)).rejects.toMatchObject({ code: 'undecided' })
  expect(answers).toEqual(['pending', 'declined', 'pending', 'pending', 'declined'])
})
