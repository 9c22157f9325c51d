// An auditor has moved to another bank, and the former one is away or has ended.
import * as fs from 'node:fs'
import { dirname } from 'node:path'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { writeLastStatement } from '../../../cli/bank/last-statement.ts'
import { toHex } from '../../../proto/bytes.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import { statementToText } from '../../../proto/payment/authorization.ts'
import { signStatement, statementToJson } from '../../../proto/statements.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import type { Bank } from '../../bank/bank.ts'
import { clockSkewMsMax } from '../../platform/http/signed-http.ts'
import { reconcileBooks } from '../../testing/parties/audit.ts'
import { rekey } from '../../testing/parties/auditor.ts'
import { endMember, openAccount } from '../../testing/parties/bank.ts'
import { keepCopy, restoreCopy, userKey, wipe, writeHome } from '../../testing/parties/homes.ts'
import { PartyWorld, type ServedTill } from '../../testing/parties/party-world.ts'
import { eventually } from '../../testing/waiting.ts'
import { Auditors, readAuditorReply } from '../../till/auditors.ts'
import { LostSales } from '../../till/recovery/lost-sales.ts'
import type { Auditor } from '../auditor.ts'
import { answerJson } from '../json.ts'
import { journalPeriod, profitOf, totalsIn } from '../reports/period.ts'
import { booksJson } from '../reports/reports.ts'
import { DoubtedApprovals } from './doubted-approvals.ts'
import { unaskedBanksFor } from './unasked-banks.ts'

let world: PartyWorld
let second: Bank
let auditor: Auditor
let kiosk: ServedTill
let firstPayment: Digest
let payment: Digest

// The first bank pays the kiosk 8 for two sales, which are in no block yet. The share of the second is rounded up from 0.8.
beforeEach(async () => {
  world = await PartyWorld.start({ timing: { driftMs: 1, idleMs: 100 } })
  second = await world.addBank('bank-2')
  auditor = await world.auditor(100)
  await openAccount(second, world.net, 'auditor', 'auditor', 1_000, keyOf('auditor'))
  for (const bank of [world.bank, second]) await openAccount(bank, world.net, 'vendor', 'kiosk')
  const wallet = await world.wallet('alice', 10)
  await wallet.withdraw(10)
  await world.restartBank(keepCopy)
  kiosk = await world.till('kiosk', { bank: 'bank-2' })
  firstPayment = (await wallet.pay({ vendor: 'kiosk', item: 'newspaper', price: 9n })).entry.digest
  payment = (await wallet.pay({ vendor: 'kiosk', item: 'newspaper', price: 1n })).entry.digest
  await auditor.outbox.settled()
  await kiosk.stop()
})
afterEach(() => world.close().finally(() => vi.restoreAllMocks()))

const received = (): bigint[] =>
  [world.bank, second].map(bank => bank.account(toHex(userKey('kiosk').publicKey)).balance)

const move = () => writeHome(world.net, 'auditor', { bank: 'bank-2', services: '../services.json' })

/** Returns a function that brings the bank back. */
function hideBank(name = 'bank'): () => void {
  const url = world.urlOf(name)
  world.address(name, 'http://127.0.0.1:1')
  return () => world.address(name, url)
}

/** The auditor recovers at the second bank, and the kiosk brings its sales back. */
async function recover(key: 'same' | 'new', ...without: string[]): Promise<void> {
  auditor = await world.restartAuditor(
    async store => {
      wipe(store)
      move()
      if (key === 'new') await rekey(world, auditor.home)
    },
    true,
    without,
  )
  await bringSales()
}

async function bringSales(): Promise<void> {
  const bring = vi.spyOn(LostSales.prototype, 'replay')
  const { stop } = await world.openTill(kiosk.till.home.dir)
  await eventually(() => expect(bring).toHaveResolved(), 10_000)
  await stop()
}

async function sellToBob(price: bigint, afterWithdrawal?: () => unknown): Promise<Digest> {
  const wallet = await world.wallet('bob', 10)
  await wallet.withdraw(10)
  afterWithdrawal?.()
  const { stop } = await world.openTill(kiosk.till.home.dir)
  const { entry } = await wallet.pay({ vendor: 'kiosk', item: 'newspaper', price })
  await stop()
  return entry.digest
}

async function expectSettled(balances: readonly bigint[]): Promise<void> {
  expect([await auditor.flush(), received()]).toMatchObject([{ undone: 0 }, balances])
  const { checks, unchecked } = await reconcileBooks(auditor)
  expect([...checks.filter(({ holds }) => !holds), ...unchecked]).toEqual([])
}

it('reconciles without a bank that has ended, and says so', async () => {
  await auditor.flush()
  endMember(world.net, 'bank')
  auditor = await world.restartAuditor(move)
  expect(await reconcileBooks(auditor)).toMatchObject({ holds: true, endedBanks: ['bank'] })
})

it('does not tell its operator to start a bank that has ended', async () => {
  endMember(world.net, 'bank')
  await expect(world.restartAuditor(wipe, true)).rejects.toMatchObject({ hint: expect.stringContaining('another') })
})

it.for(['same', 'new'] as const)('repeats nothing of a bank that has ended, with the %s key', async key => {
  await auditor.flush()
  endMember(world.net, 'bank')
  await recover(key)
  await expectSettled([8n, 0n])
})

it('recovers only once every bank has told whom it has paid', async () => {
  await auditor.flush()
  const bringBack = hideBank()
  await expect(recover('same')).rejects.toMatchObject({
    code: 'unreachable',
    hint: expect.stringMatching(/--without bank$/),
  })
  await expect(recover('same', 'bnak')).rejects.toMatchObject({ code: 'not_admitted' })
  bringBack()
  await recover('same')
  await expectSettled([8n, 0n])
})

it('does not recover without its own bank', async () => {
  hideBank()
  await expect(world.restartAuditor(wipe, true)).rejects.toMatchObject({ hint: 'start the bank first' })
})

it('refuses to leave out its own bank', async () => {
  await expect(world.restartAuditor(wipe, true, ['bank'])).rejects.toMatchObject({ code: 'usage' })
})

it('does not pay again what a bank that is away has paid under a revoked key', async () => {
  await auditor.flush()
  const bringBack = hideBank()
  await recover('new', 'bank')
  bringBack()
  await expectSettled([8n, 0n])
})

it('pays at its present bank if the former one says that it has not', async () => {
  await auditor.flush()
  await auditor.outbox.close()
  await world.restartBank(restoreCopy)
  await recover('new')
  await expectSettled([0n, 7n])
})

it('asks the former bank before it pays a doubted approval', async () => {
  vi.spyOn(DoubtedApprovals.prototype, 'checkPayable').mockReturnValue()
  const bringBack = hideBank()
  await recover('new', 'bank')
  await expect(auditor.frozen.rule(payment, 'pay')).rejects.toMatchObject({ code: 'unreachable' })
  bringBack()
  for (const row of await auditor.frozen.list())
    expect(await auditor.frozen.rule(row.payment, 'pay')).toBe('paid_already')
  await expectSettled([8n, 0n])
})

it('pays no doubted approval that a bank may have paid before its end', async () => {
  vi.spyOn(DoubtedApprovals.prototype, 'checkPayable').mockReturnValue()
  endMember(world.net, 'bank')
  await recover('new')
  await expect(auditor.frozen.rule(payment, 'pay')).rejects.toMatchObject({ code: 'conflict' })
  for (const row of await auditor.frozen.list())
    expect(await auditor.frozen.rule(row.payment, 'confirm')).toBe('confirmed')
  await expectSettled([8n, 0n])
})

/** The kiosk shows no transfers from now on. */
function hideTransfers(): void {
  const { present } = Auditors.prototype
  vi.spyOn(Auditors.prototype, 'present').mockImplementation(function (this: Auditors, sale) {
    return present.call(this, { ...sale, transfer: undefined })
  })
}

/** Returns the payment of the only frozen transfer. The other sale has no whole unit of its own. */
async function expectFrozen(): Promise<Digest> {
  expect([await auditor.flush(), received()]).toMatchObject([{ undone: 1 }, [8n, 0n]])
  const rows = await auditor.frozen.list()
  expect(rows).toMatchObject([{ amount: 7n, perhapsPaidAt: ['bank'] }])
  // its vendor could take it to the bank
  expect(answerJson(auditor, (await auditor.authorization(rows[0]!.payment))!).transfer).toBeUndefined()
  return rows[0]!.payment
}

it.for([
  ['cancel', 0n, 0n],
  ['confirm', 0n, 7n],
  ['pay', 7n, 7n],
] as const)(
  'lets its operator %s what a vendor may have got at a bank that has ended',
  async ([ruling, paid, booked]) => {
    await auditor.flush()
    endMember(world.net, 'bank')
    hideTransfers()
    await recover('same')
    const frozen = await expectFrozen()
    await expect(auditor.frozen.rule(frozen, 'pay')).rejects.toMatchObject({ code: 'conflict' })
    await auditor.frozen.rule(frozen, ruling, ruling === 'pay')
    await expectSettled([8n, paid])
    expect(auditor.context.money.settlement(frozen)!.transfer!.statement.amount).toBe(booked)
  },
)

it('asks a bank that was left out about a transfer that its vendor hides', async () => {
  await auditor.flush()
  hideTransfers()
  await recover('same', 'bank')
  const frozen = await expectFrozen()
  const bringBack = hideBank()
  await expect(auditor.frozen.rule(frozen, 'cancel')).rejects.toMatchObject({ code: 'unreachable' })
  bringBack()
  expect([await auditor.frozen.rule(frozen, 'pay', true), received()]).toEqual(['paid_already', [8n, 0n]])
  // for the sale whose share was rounded up
  auditor = await world.restartAuditor(() => {}, true)
  await expectSettled([8n, 0n])
  expect(await booksJson(auditor)).toMatchObject({ decided: { paid: 8n } })
})

it.for(['asked', 'left out'])(
  'recalls a hidden transfer that the former bank has not paid, if that is %s',
  async how => {
    let bringBack = (): void => {}
    const digest = await sellToBob(5n, () => {
      bringBack = hideBank()
    })
    await auditor.flush()
    await auditor.outbox.close()
    const hidden = auditor.context.money.settlement(digest)!.transfer!
    bringBack()
    hideTransfers()
    await (how === 'asked' ? recover('same') : recover('same', 'bank'))
    for (const row of await auditor.frozen.list()) await auditor.frozen.rule(row.payment, 'pay')
    await auditor.flush()
    await world.restartBank(() => {})
    const { results } = await world.bank.transfer([hidden], kiosk.till.home.certificate)
    expect([results[0]!.state, received()]).toEqual(['recalled', [8n, 4n]])
  },
)

it('can recall nothing far ahead, and take no recall back; no vendor can recall anything', async () => {
  const { statement } = auditor.context.money.settlement(payment)!.transfer!
  const [own, vendors] = [auditor.home.certificate, kiosk.till.home.certificate]
  const stateOf = async (by: typeof own, time: number) =>
    (await world.bank.transfer([signStatement({ ...statement, time }, auditor.home.key)], by)).results[0]!.state
  await expect(world.bank.transfer([], vendors, 1)).rejects.toMatchObject({ code: 'wrong_role' })
  for (const upTo of [Number.MAX_SAFE_INTEGER, 1]) await world.bank.transfer([], own, upTo)
  const now = Date.now()
  const states = [
    await stateOf(vendors, now),
    await stateOf(own, now),
    await stateOf(vendors, now + clockSkewMsMax + 1),
  ]
  expect(states).toEqual(['recalled', 'repeated', 'repeated'])
})

it('keeps its doubt although the bank answers a second recovery', async () => {
  await auditor.flush()
  hideTransfers()
  move()
  await world.restartAuditor(wipe, true, ['bank'])
  auditor = await world.restartAuditor(() => {}, true)
  await bringSales()
  await expectFrozen()
})

it.for(['there', 'away'])('has the same doubt if nothing tells it of its loss, and its bank is %s', async state => {
  const { till, stop } = await world.openTill(kiosk.till.home.dir)
  const { given, presentation, authorization } = till.sale(firstPayment)
  await stop()
  endMember(world.net, 'bank')
  move()
  const bringBack = state === 'away' ? hideBank('bank-2') : undefined
  auditor = await world.restartAuditor(wipe)
  const shown = { authorization: statementToJson(authorization!), transfer: undefined }
  await auditor.intake.present({ ...given, presentation, shown }, till.home.certificate)
  bringBack?.()
  await expectFrozen()
})

it('has it about a payment from that time which is settled in the ordinary way, like one that waits in a copy', async () => {
  auditor = await world.restartAuditor(move)
  await auditor.context.write([{ operations: [auditor.context.store.putUnasked('bank', Number.MAX_SAFE_INTEGER)] }])
  await sellToBob(9n)
  await expectFrozen()
})

it('has it about an ended bank that its config still names', async () => {
  endMember(world.net, 'bank')
  auditor = await world.restartAuditor(wipe)
  expect(unaskedBanksFor(auditor.context, 1)).toEqual(['bank', 'bank-2'])
})

it.for([
  ['same', 'paid_already'],
  ['new', 'released'],
] as const)('hears from a third bank what the lost store has signed, with the %s key: %s', async ([key, ruled]) => {
  const [third, lost] = [await world.addBank('bank-3'), auditor.home]
  await auditor.flush()
  endMember(world.net, 'bank')
  hideTransfers()
  await recover(key)
  const frozen = await expectFrozen()
  const { statement } = auditor.context.money.settlement(frozen)!.transfer!
  const shown = signStatement({ ...statement, bank: 'bank-3', signer: lost.fingerprint }, lost.key)
  vi.spyOn(third, 'transfersOf').mockResolvedValue([shown])
  expect(await auditor.frozen.rule(frozen, 'pay', true)).toBe(ruled)
})

it('does not let a transfer for one unasked bank, under a revoked key, speak for another', async () => {
  await auditor.flush()
  await world.addBank('bank-3')
  await recover('new', 'bank', 'bank-3')
  expect(await auditor.frozen.list()).toMatchObject([{ perhapsPaidAt: ['bank-3'] }, { perhapsPaidAt: ['bank-3'] }])
})

it('does not book whatever a bank that was left out shows', async () => {
  await auditor.flush()
  hideTransfers()
  await recover('same', 'bank')
  const frozen = await expectFrozen()
  const { statement } = auditor.context.money.settlement(frozen)!.transfer!
  const stolen = signStatement({ ...statement, bank: 'bank', amount: 1n }, auditor.home.key)
  vi.spyOn(world.bank, 'transfersOf').mockResolvedValue([stolen])
  await expect(auditor.frozen.rule(frozen, 'pay')).rejects.toMatchObject({ code: 'conflict' })
  await expect(auditor.frozen.rule(frozen, 'confirm', true)).rejects.toMatchObject({ hint: 'pay or cancel it' })
  expect(await auditor.frozen.rule(frozen, 'pay', true)).toBe('released')
})

it('is not kept from paying by a bank that stays away', async () => {
  await auditor.flush()
  hideTransfers()
  await recover('same', 'bank')
  const frozen = await expectFrozen()
  hideBank()
  expect([await auditor.frozen.rule(frozen, 'pay', true), received()]).toEqual(['released', [8n, 7n]])
})

it('lets its operator pay elsewhere what was open when its bank ended, and flushes without the rest', async () => {
  const digest = await sellToBob(5n, hideBank)
  await auditor.flush()
  endMember(world.net, 'bank')
  auditor = await world.restartAuditor(() => {})
  await expect(auditor.frozen.rule(digest, 'pay', true)).rejects.toMatchObject({ code: 'certificate_dead' })
  const afterRemoval = Date.now() + 1
  auditor = await world.restartAuditor(move)
  expect(await auditor.frozen.list()).toMatchObject([{ payment: digest, perhapsPaidAt: ['bank'] }])
  await expect(auditor.frozen.rule(digest, 'pay')).rejects.toMatchObject({ code: 'conflict' })
  await auditor.frozen.rule(digest, 'pay', true)
  await expectSettled([8n, 4n])
  expect(auditor.outbox.status()).toMatchObject({ redemptions: { open: 2, stranded: 2 } })
  expect(await booksJson(auditor)).toMatchObject({ stranded: 15n, profit: -12n })
  // The loss belongs to the time of the removal, and not to that of the first report.
  expect(profitOf(await totalsIn(auditor, { end: afterRemoval }))).toMatchObject({ removedBanks: 15n })
  const { closing } = await journalPeriod(auditor, {})
  expect(closing).toContainEqual(['expenses:removed-banks', 15n])
  expect(closing.reduce((sum, [, amount]) => sum + amount, 0n)).toBe(0n)
})

it('suspects a bank only of payments from before its end, and before the recovery', async () => {
  endMember(world.net, 'bank')
  await recover('same')
  const { context, home } = auditor
  expect(unaskedBanksFor(context, context.store.recoveredAt() + 1)).toBeUndefined()
  vi.spyOn(context.store, 'unaskedUpTo').mockReturnValue(Number.MAX_SAFE_INTEGER)
  const last = home.members.named('bank', 'bank').endedAt! + clockSkewMsMax
  expect([last, last + 1].map(time => unaskedBanksFor(context, time))).toEqual([['bank'], undefined])
})

it('is not shown a transfer that came after the end of its bank, as a thief would sign it', async () => {
  endMember(world.net, 'bank')
  const { till } = await world.openTill(kiosk.till.home.dir)
  await eventually(() => expect(till.home.members.hasEnded('bank', 'bank')).toBe(true), 10_000)
  const sale = till.sale(payment)
  const told = { authorization: statementToJson(sale.authorization!), transfer: statementToJson(sale.transfer!) }
  expect(readAuditorReply(till.home, sale, told).transfer).toBeUndefined()
})

describe('with the last statement of the removed bank', () => {
  const write = async () => (await writeLastStatement(world.bank.home.dir, 'auditor', auditor.home.dir)).file

  /** Returns the file. Unlike validators, the ledger of these tests lets the bank start again, so its balances can be read. */
  async function handOver(before?: (store: string) => void): Promise<string> {
    let file = ''
    await world.restartBank(async store => {
      before?.(store)
      file = await write()
    }, before !== undefined)
    return file
  }

  /** Returns the sums that are not 0. */
  async function windUp(pay = false): Promise<Record<string, number>> {
    const tallies = Object.entries(await auditor.bankWindUp.run('bank', pay)).filter(([, { count }]) => count > 0)
    return Object.fromEntries(tallies.map(([kind, { amount }]) => [kind, Number(amount)]))
  }

  /** The bank never hears of a third sale, which is worth 5, of which the kiosk is due 4. */
  async function endWithOpenSale(): Promise<void> {
    await auditor.flush()
    await sellToBob(5n, hideBank)
    await auditor.flush()
    endMember(world.net, 'bank')
  }

  it.for(['none', 'before', 'after'])(
    'pays what it lacks, once and when told to; loss of the store: %s',
    async loss => {
      await endWithOpenSale()
      if (loss === 'before') await recover('same')
      await handOver()
      if (loss === 'after') await recover('new')
      if (loss === 'none') auditor = await world.restartAuditor(move)
      expect(await auditor.frozen.list()).toHaveLength(loss === 'before' ? 0 : 1)
      expect((await reconcileBooks(auditor)).holds).toBe(loss === 'none')
      const both = await Promise.all([windUp(), windUp()])
      expect([both[1], received()]).toEqual([{ unpaid: 4, lost: 5 }, [8n, 0n]])
      expect([await windUp(true), await windUp(true)]).toEqual([{ released: 4, lost: 5 }, { lost: 5 }])
      await expectSettled([8n, 4n])
    },
  )

  it('recovers what a vendor hides', async () => {
    await auditor.flush()
    endMember(world.net, 'bank')
    await handOver()
    hideTransfers()
    await recover('same')
    await expectSettled([8n, 0n])
    // from the network's folder, too
    expect(await reconcileBooks(auditor, 2, dirname(auditor.home.dir))).toMatchObject({ holds: true, endedBanks: [] })
  })

  /** The bank says that it has lost everything, confirms nothing again, and is removed. */
  async function endInMidRepeat(): Promise<void> {
    await auditor.flush()
    await world.restartBank(() => {})
    const { startedAt } = world.bank
    vi.spyOn(world.bank, 'transfer').mockResolvedValue({ results: [], balance: 0n, startedAt })
    vi.spyOn(world.bank, 'redeem').mockRejectedValue(new MupibError('stopped', 'it stops'))
    await auditor.flush()
    endMember(world.net, 'bank')
    auditor = await world.restartAuditor(move)
  }

  it('ends the open orders that it shows', async () => {
    await endInMidRepeat()
    expect(await booksJson(auditor)).toMatchObject({ stranded: 10n, profit: -8n })
    await handOver()
    expect(await windUp(true)).toEqual({ confirmed: 8 })
    expect(await booksJson(auditor)).toMatchObject({ stranded: 0n, profit: 2n })
    await expectSettled([8n, 0n])
  })

  it.for(['closed', 'repeated'])('pays nothing if it denies what the bank had confirmed, and is %s', async state => {
    await (state === 'repeated' ? endInMidRepeat() : endWithOpenSale())
    auditor = await world.restartAuditor(move)
    await handOver(restoreCopy)
    await expect(windUp(true)).rejects.toMatchObject({ code: 'conflict' })
    expect([await windUp(), received()[1]]).toMatchObject([{ denied: 8 }, 0n])
    const [frozen] = await auditor.frozen.list()
    await expect(auditor.frozen.rule(frozen!.payment, 'pay')).rejects.toMatchObject({ code: 'conflict' })
  })

  /** The statement shows a thief's transfer for the first sale. */
  async function handOverStolen(): Promise<void> {
    await auditor.flush()
    endMember(world.net, 'bank')
    const [file, own] = [await handOver(), auditor.context.money.settlement(firstPayment)!.transfer!]
    const stolen = signStatement({ ...own.statement, payee: keyOf('thief').publicKey }, auditor.home.key)
    const text = fs.readFileSync(file, 'utf8').replace(statementToText(own), statementToText(stolen))
    fs.writeFileSync(file, text.replace(toHex(own.statement.payee), toHex(stolen.statement.payee)))
  }

  it('leaves to the operator what it shows as paid to somebody else', async () => {
    await handOverStolen()
    await recover('same', 'bank')
    expect(await windUp(true)).toEqual({ confirmed: 1, left: 7 })
    expect(await auditor.frozen.rule(firstPayment, 'pay', true)).toBe('released')
  })

  it('does not take it for incomplete because a thief came first', async () => {
    await handOverStolen()
    auditor = await world.restartAuditor(move)
    expect([await windUp(true), (await reconcileBooks(auditor)).holds]).toEqual([{}, false])
  })

  it('leaves to the operator what a thief of the key may have ordered', async () => {
    await endWithOpenSale()
    await handOver()
    await recover('same')
    auditor = await world.restartAuditor(() => rekey(world, auditor.home))
    expect(await windUp(true)).toEqual({ left: 4, lost: 5 })
  })

  it('has a bank that the recovery did without in mind, too', async () => {
    await endWithOpenSale()
    await world.addBank('bank-3')
    await handOver()
    await recover('same', 'bank-3')
    expect(await auditor.frozen.list()).toMatchObject([{ perhapsPaidAt: ['bank', 'bank-3'] }])
  })

  it('refuses a bad file, and changes nothing', async () => {
    await expect(write()).rejects.toMatchObject({ code: 'store_locked' })
    await expect(windUp()).rejects.toMatchObject({ code: 'conflict' })
    await endWithOpenSale()
    await recover('same')
    await expect(windUp()).rejects.toMatchObject({ code: 'not_found' })
    // as if it had vanished after it was checked
    await expect(auditor.frozen.ruleByStatement('bank', true)).rejects.toMatchObject({ code: 'not_found' })
    const file = await handOver()
    await world.restartBank(() =>
      expect(writeLastStatement(world.bank.home.dir, 'auditr', auditor.home.dir)).rejects.toMatchObject({
        code: 'not_admitted',
      }),
    )
    const good = fs.readFileSync(file, 'utf8')
    for (const [part, instead, message] of [
      [/"time":\d+/, '"time":1', 'after the end'],
      ['"auditor":"auditor"', '"auditor":"other"', 'must be "auditor"'],
      [/.*"transfer".*\n/, '', 'incomplete'],
      [/}\n$/, '', 'line 6 of'],
      [/"order":"\w{8}/, '"order":"00000000', 'has signed'],
      [firstPayment, payment, 'has signed'],
      ['"amount":"-7"', '"amount":"-6"', 'has signed'],
    ] as const) {
      fs.writeFileSync(file, good.replace(part, instead))
      await expect(windUp(true)).rejects.toMatchObject({ code: 'malformed', message: expect.stringContaining(message) })
    }
    expect(auditor.outbox.status()).toMatchObject({ transfers: { open: 0 }, redemptions: { open: 0 } })
  })
})
