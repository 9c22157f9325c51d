import * as fs from 'node:fs'
import { expect, it, onTestFinished, vi } from 'vitest'
import { bookingOf } from '../../../node/extensions/bank-files/corrections.ts'
import { PayoutIds } from '../../../node/extensions/bank-files/wire.ts'
import { userKey } from '../../../node/testing/parties/homes.ts'
import { toHex } from '../../../proto/bytes.ts'
import { bankWithRealAccount, payeeIban } from './testing/world.ts'

/** The batch a pays 500 to kiosk and 300 to shop. It is made on the day of the first statement. */
async function withBatch() {
  const world = await bankWithRealAccount()
  const { cli, book, reference, file, balances, books } = world
  const putBack = world.backUp()
  await book({ amount: 500, text: reference('kiosk') }, { amount: 300, text: reference('shop') })
  for (const name of ['kiosk', 'shop']) await cli('iban', name, payeeIban, '--holder', name)
  vi.useFakeTimers({
    toFake: ['Date'],
    now: new Date('2027-01-11T20:00Z'),
    shouldAdvanceTime: true,
    advanceTimeDelta: 1,
  })
  onTestFinished(() => void vi.useRealTimers())
  const {
    id: batch,
    payouts: [kiosk, shop],
  } = await world.payOut('a')
  const states = async () => (await cli('payouts', 'a')).map(({ state }) => state)
  const state = async () => [
    await balances(),
    await states(),
    await cli('unmatched', '--all'),
    (await books()).realAccount,
  ]
  return {
    ...world,
    batch,
    kiosk,
    shop,
    states,
    refused: (...args: string[]) => world.refusal(...args, '--decisions', file('decisions.json')),
    last: async () => (await cli('unmatched', '--all')).at(-1),
    /** Takes out of the store what 0.3.0 has not written. How each wire was booked must still be known. */
    asOfFormat6: () =>
      world.inStore(async context => {
        const { wires: store } = context
        for await (const { booking, ...wire } of store.wiresOf()) {
          await context.write(store.putWire(wire))
          expect(bookingOf({ store, ids: new PayoutIds(context.home) }, wire)?.as).toBe(
            booking?.as ?? (wire.account && 'credited'),
          )
        }
        for (const { name, version, decisions, from, to, ...head } of await store.statements())
          await context.write([store.putStatement(name, head)])
        for (const { debits, ...payout } of store.payoutsOf(batch)) await context.write(store.putPayout(payout))
        const { version, day, gaps, latest, references, ...position } = store.position()
        await context.write([store.putPosition(position)])
      }),
    async expectSameAfterRestore() {
      const before = await state()
      putBack()
      await cli(
        'import',
        ...fs
          .readdirSync(world.net.dir)
          .filter(name => /\.xml$|^decisions/.test(name))
          .map(file),
      )
      expect(await state()).toEqual(before)
    },
  }
}

const sumOf = (amount: number, id = 'order') => ({ amount, batch: { id, count: 2 }, details: [] })

it('BW16: a debit without ids that may be a batch waits, and the batch cannot be cancelled meanwhile', async () => {
  const { cli, book, decide, refused, states, batch, books, expectSameAfterRestore } = await withBatch()
  await book(sumOf(-800), { amount: -299 }, { amount: -900, code: 'CHRG' }, { amount: -500, iban: 'BE68539007547034' })
  const [debit, ...others] = await cli('unmatched')
  expect([debit, others]).toMatchObject([{ reason: 'maybe_payout', candidates: [batch] }, []])
  expect(await refused('cancel-payout', 'a', '--yes')).toMatchObject({ reason: 'maybe_paid', debit: debit.id })
  await expectSameAfterRestore()
  await decide('assign', debit.id, '--against', 'a')
  expect(await states()).toEqual(['paid', 'paid'])
  expect((await books()).realAccount.steps).toMatchObject({ pendingPayouts: '0', ownEntries: '-1699' })
  await expectSameAfterRestore()
})

it("BW2, BW5: a batch's id counts in the text too, and a debit that cannot be a payout any more is the operator's own", async () => {
  const { cli, book, batch, states } = await withBatch()
  await book({ amount: -400 }, { amount: -800, text: `Collective order ${batch}-1` })
  expect([await states(), await cli('unmatched')]).toEqual([['paid', 'paid'], []])
})

it('BW16: a debit below the pending sum names the difference, and the operator leaves the rejected payout out', async () => {
  const { cli, book, decide, refused, states, batch, kiosk, shop, last, balances, books, expectSameAfterRestore } =
    await withBatch()
  await book(sumOf(-300, `${batch}-1`))
  const { id } = await last()
  expect(await cli('unmatched')).toMatchObject([{ candidates: [shop.id] }])
  expect((await refused('assign', id, '--against', 'a')).message).toContain(
    `by 5.00 EUR, which is the amount of ${kiosk.id}`,
  )
  expect((await refused('assign', id, '--against', 'a', '--except', batch)).message).toContain('is no payout of')
  await decide('assign', id, '--against', 'a', '--except', kiosk.id)
  expect(await states()).toEqual(['pending', 'paid'])
  await decide('cancel-payout', 'a')
  expect([await balances(), (await books()).realAccount.surplus]).toEqual([{ kiosk: 500 }, '0'])
  await expectSameAfterRestore()
})

it('BW14: a credit moves to another account only with --correct, and what is spent becomes arrears', async () => {
  const { cli, book, decide, refused, reference, last, balances, books, attempt, expectSameAfterRestore } =
    await withBatch()
  await book({ amount: 70, text: reference('alice') })
  const credit = await last()
  expect(credit).toMatchObject({ bookedAs: 'credited', to: ['alice'], why: 'has its payment reference' })
  expect((await refused('assign', credit.id, 'kiosk')).hint).toContain('--correct')
  for (const [how, expected] of [
    ['kiosk', { kiosk: 70 }],
    ['--own', {}],
    ['alice', { alice: 70 }],
    ['kiosk', { kiosk: 70 }],
  ]) {
    for (const repeated of [false, true])
      expect(await decide('assign', credit.id, how, '--correct')).toMatchObject({ repeated })
    expect(await balances()).toEqual(expected)
  }
  expect(await last()).toMatchObject({ to: ['kiosk'], why: 'decision 4' })
  expect((await attempt('books', '--no-json')).output).toContain(`decision 2 has corrected ${credit.id}: own`)
  await expectSameAfterRestore()
  await cli('debit', 'kiosk', '50')
  expect((await decide('assign', credit.id, 'alice', '--correct')).losses).toEqual([{ name: 'kiosk', amount: '50' }])
  expect([await balances(), (await books()).realAccount.arrears]).toEqual([
    { alice: 70 },
    [{ name: 'kiosk', amount: '50' }],
  ])
})

it('BW14: a correction never undoes a transfer', async () => {
  const { book, decide, refused, last, payOut } = await withBatch()
  await book({ amount: 9 })
  const { id } = await last()
  await decide('send-back', id)
  await payOut('b')
  expect(await refused('assign', id, 'alice', '--correct')).toMatchObject({
    code: 'conflict',
    hint: expect.stringContaining('cancel it'),
  })
})

it('BW14: a fee that has passed for a payout is corrected, also once the true debit has charged the payee', async () => {
  const { book, decide, kiosk, shop, last, states, books, balances, expectSameAfterRestore } = await withBatch()
  const fees = []
  for (const { id, amount } of [kiosk, shop]) {
    await book({ amount: -amount, endToEndId: id })
    fees.push(await last())
  }
  expect(fees[0]).toMatchObject({ bookedAs: 'paid', to: [kiosk.id] })
  await book({ amount: -500, endToEndId: kiosk.id, iban: payeeIban })
  for (const { id } of fees) await decide('assign', id, '--own', '--correct')
  expect([await states(), await balances()]).toEqual([['paid', 'pending'], {}])
  expect((await books()).realAccount).toMatchObject({ arrears: [], steps: { ownEntries: '-800' } })
  await expectSameAfterRestore()
})

it('BW14: a reversal, a charge and a return are each corrected', async () => {
  const { cli, book, decide, refused, reference, kiosk, last, balances, states, expectSameAfterRestore } =
    await withBatch()
  const text = reference('alice')
  await book({ amount: 7, text }, { amount: -7, text, isReversal: true })
  const [credit, reversal] = (await cli('unmatched', '--all')).slice(-2)
  expect((await refused('assign', credit.id, 'shop', '--correct')).hint).toContain(reversal.id)
  await decide('assign', reversal.id, 'shop', '--correct')
  expect(await balances()).toEqual({ alice: 7 })
  await decide('assign', reversal.id, '--own', '--correct')
  await book({ amount: -500, endToEndId: kiosk.id }, { amount: 500, endToEndId: kiosk.id, isReturn: true })
  await decide('assign', (await last()).id, 'shop', '--correct')
  expect([await balances(), await states()]).toEqual([{ alice: 7, shop: 500 }, ['paid', 'pending']])
  await expectSameAfterRestore()
})

it('BW13: a payout that is pending across a gap is cancelled only with a confirmation, or declared paid within it', async () => {
  const { cli, write, file, decide, refused, kiosk, shop, states, books, balances, expectSameAfterRestore } =
    await withBatch()
  const lost = write([{ amount: -500, endToEndId: kiosk.id, iban: payeeIban }])
  fs.renameSync(lost, file('lost'))
  const {
    gaps: [gap],
  } = await cli('import', write([]), '--accept-gap', '--decisions', file('decisions.json'))
  expect(await refused('cancel-payout', shop.id)).toMatchObject({ code: 'refused', reason: 'gap' })
  await decide('assign', gap.id, '--against', 'a')
  await decide('assign', gap.id, '--own', '--correct')
  await decide('cancel-payout', shop.id)
  await decide('assign', gap.id, '--against', 'a')
  expect([await states(), (await books()).realAccount.surplus]).toEqual([['paid', 'cancelled'], '0'])
  await expectSameAfterRestore()
  fs.renameSync(file('lost'), lost)
  await cli('import', lost)
  expect([await states(), await balances()]).toEqual([['paid', 'cancelled'], { shop: 300 }])
  expect((await books()).realAccount).toMatchObject({ gaps: [], arrears: [] })
  await expectSameAfterRestore()
})

it('BW13: a late debit without ids leads the operator to --against, also if the gap was set against its batch', async () => {
  const { cli, attempt, write, file, decide, batch, states, backUp, expectSameAfterRestore } = await withBatch()
  const putBack = backUp()
  const late = write([sumOf(-800), { amount: 9 }])
  const next = write([])
  const { gaps } = await cli('import', next, '--accept-gap', '--decisions', file('decisions.json'))
  await decide('assign', gaps[0].id, '--against', 'a')
  expect((await attempt('import', late, '--no-json')).output).toMatch(/2 payouts .* pending again.*--against BATCH/)
  const [debit, credit] = await cli('unmatched')
  expect(debit).toMatchObject({ reason: 'late', candidates: [batch] })
  expect(debit.advice).toMatch(/--against PAYOUT\|BATCH.*Only otherwise "assign ID --own"/)
  expect(credit.advice).toContain('by hand, "assign ID --own"')
  await decide('assign', debit.id, '--against', 'a')
  const assigned = await attempt('assign', credit.id, 'alice', '--decisions', file('decisions.json'), '--no-json')
  expect(assigned.output.trim()).toBe(`${credit.id} is booked on the account`)
  expect(await states()).toEqual(['paid', 'paid'])
  await expectSameAfterRestore()
  putBack()
  const { output } = await attempt('import', late, next, file('decisions.json'), '--no-json')
  expect(output).toMatch(/[1-9] decisions/)
  expect(output).not.toMatch(/recorded gap|of which|pending again/)
})

it.for(['has paid the batch', 'was a fee'])(
  "BW16: a late debit that is marked as the operator's own holds a cancellation, until a correction says that it %s",
  async truth => {
    const { cli, write, file, decide, refused, last, states, balances, expectSameAfterRestore } = await withBatch()
    const late = write([sumOf(-800)])
    const { gaps } = await cli('import', write([]), '--accept-gap', '--decisions', file('decisions.json'))
    await decide('assign', gaps[0].id, '--against', 'a')
    await cli('import', late)
    const { id } = await last()
    for (const repeated of [false, true]) expect(await decide('assign', id, '--own')).toMatchObject({ repeated })
    await expectSameAfterRestore()
    expect(await refused('cancel-payout', 'a', '--yes')).toMatchObject({
      reason: 'maybe_paid',
      hint: expect.stringContaining(`${id} --correct`),
    })
    if (truth === 'was a fee') {
      for (const repeated of [false, true])
        expect(await decide('assign', id, '--own', '--correct')).toMatchObject({ repeated })
      await decide('cancel-payout', 'a')
      expect(await balances()).toEqual({ kiosk: 500, shop: 300 })
    } else {
      await decide('assign', id, '--against', 'a', '--correct')
      expect([await states(), await balances()]).toEqual([['paid', 'paid'], {}])
    }
    await expectSameAfterRestore()
  },
)

it('BW3: neither the return of a cancelled payout nor the cancellation of a returned one credits it again', async () => {
  const { cli, book, decide, refused, kiosk, shop, balances } = await withBatch()
  await decide('cancel-payout', shop.id)
  await book(...[kiosk, shop].map(({ id, amount }) => ({ amount: Number(amount), endToEndId: id, isReturn: true })))
  expect(await cli('unmatched')).toMatchObject([{ amount: '300', reason: 'payout_differs' }])
  expect((await refused('cancel-payout', kiosk.id)).message).toContain('not pending')
  expect(await balances()).toEqual({ kiosk: 500, shop: 300 })
})

it('a mistyped reference suggests its applicant or account, and one decision gives the credit to either', async () => {
  const { cli, book, decide, reference, inStore, open, balances } = await bankWithRealAccount()
  const [bob, alice] = ['bob', 'alice'].map(reference)
  const applied = {
    key: toHex(userKey('bob').publicKey),
    role: 'user',
    name: 'bob',
    replaces: false,
    signature: '',
    appliedAt: 1,
  } as const
  await inStore(context => context.write(context.applications.putApplication(applied)))
  await book(
    { amount: 5, text: `for ${bob.slice(0, 6)}U${bob.slice(7)}` },
    { amount: 6, text: alice.slice(0, 18) },
    { amount: 7, text: 'rent' },
  )
  const waiting = await cli('unmatched')
  expect(waiting.map(({ candidates }) => candidates)).toEqual([[bob], [alice], []])
  for (const repeated of [false, true]) expect(await decide('assign', waiting[0].id, bob)).toMatchObject({ repeated })
  await decide('assign', waiting[1].id, alice.toLowerCase())
  expect(await inStore(async ({ applications }) => applications.firstTransfer(bob))).toBeDefined()
  await open('user', 'bob')
  expect(await balances()).toEqual({ alice: 6, bob: 5 })
})

it("finds a reference in the entry's note beside the detail's, and shows the parts of a sum less a fee", async () => {
  const { book, reference, balances, attempt } = await bankWithRealAccount()
  await book(
    { amount: 1, remark: 'Incoming payment', note: `Credit, message: ${reference('alice')}` },
    { amount: 290, details: [100, 200].map(amount => ({ amount, text: reference('kiosk') })) },
  )
  expect(await balances()).toEqual({ alice: 1 })
  expect((await attempt('unmatched', '--no-json')).output).toContain(`2.00 EUR  ${reference('kiosk')} A Sender`)
})

it('BW14: what 0.3.0 has booked is explained, keeps its ids under a longer copy, and can be corrected', async () => {
  const { cli, book, write, decide, reference, kiosk, shop, states, books, balances, asOfFormat6 } = await withBatch()
  const text = reference('alice')
  const paid = { amount: -500, endToEndId: kiosk.id, iban: payeeIban }
  const entries = [
    { amount: 7, text },
    { amount: -7, text, isReversal: true },
    paid,
    paid,
    { amount: -300, endToEndId: shop.id },
    { amount: 300, endToEndId: shop.id, isReturn: true },
    { amount: -1 },
  ]
  await book(...entries)
  await asOfFormat6()
  const before = await cli('unmatched', '--all')
  await cli('import', write([{ amount: 2, text }, ...entries], { id: 'day-2', date: '2027-01-12', opening: 800 }))
  expect(await cli('unmatched', '--all')).toEqual([...before, expect.objectContaining({ amount: '2' })])
  const [, reversal, , again, , returned] = before.slice(2)
  for (const { id } of [reversal, again, returned]) await decide('assign', id, '--own', '--correct')
  expect([await balances(), await states()]).toEqual([{ alice: 9 }, ['paid', 'paid']])
  expect((await books()).realAccount).toMatchObject({ arrears: [], steps: { ownEntries: '-208' } })
})

it('BW18: the references of what an earlier release has booked count too', async () => {
  const { cli, book, inStore, reference, asOfFormat6 } = await withBatch()
  const credit = { amount: 7, text: reference('alice'), bankReference: 'R1' }
  await book({ ...credit, bankReference: undefined })
  await inStore(async context => {
    for await (const wire of context.wires.wiresOf())
      if (wire.amount === '7') await context.write(context.wires.putWire({ ...wire, bankReference: 'R1' }))
  })
  await asOfFormat6()
  await book(credit)
  expect(await cli('unmatched')).toMatchObject([{ amount: '7', reason: 'maybe_repeat' }])
})

it('BW16: a decision of 0.3.0 that has hidden a rejected payout replays unchanged, and can be corrected', async () => {
  const { cli, book, decide, file, batch, kiosk, last, states, balances, books, inStore, asOfFormat6 } =
    await withBatch()
  await book(sumOf(-300, `${batch}-1`))
  const { id } = await last()
  const decisions = [{ number: 1, time: Date.now(), action: 'against', subject: id, target: batch }]
  const network = await inStore(async ({ home }) => home.network)
  fs.writeFileSync(file('decisions.json'), JSON.stringify({ network, bank: 'bank', decisions }))
  await cli('import', file('decisions.json'))
  await asOfFormat6()
  expect(await states()).toEqual(['paid', 'paid'])
  await decide('assign', id, '--against', 'a', '--except', kiosk.id, '--correct')
  await decide('cancel-payout', kiosk.id)
  expect([await balances(), (await books()).realAccount.steps.ownEntries]).toEqual([{ kiosk: 500 }, '0'])
})

it("BW16: a debit that has passed for the operator's own keeps its batch from being cancelled, and can be set against it", async () => {
  const { cli, book, decide, refusal, file, reference, payOut } = await bankWithRealAccount()
  await book({ amount: 500, text: reference('kiosk') }, { amount: -600, date: '2027-01-10' }, { amount: -500 })
  vi.useFakeTimers({ toFake: ['Date'], now: new Date('2027-01-11T08:00Z') })
  onTestFinished(() => void vi.useRealTimers())
  await cli('iban', 'kiosk', payeeIban, '--holder', 'Kiosk')
  await payOut('a')
  const { debit } = await refusal('cancel-payout', 'a', '--decisions', file('decisions.json'))
  expect(debit).toMatch(/-3$/)
  await decide('assign', debit, '--against', 'a')
  expect(await cli('payouts')).toEqual([])
})

it("a credit that was sent back and also reversed is the operator's loss in a restore that has the statements first", async () => {
  const { cli, book, decide, reference, payOut, backUp, file, books } = await bankWithRealAccount()
  const putBack = backUp()
  const text = reference('bob')
  await book({ amount: 11, text })
  await decide('send-back', (await cli('unmatched'))[0].id)
  await payOut('a')
  await book({ amount: -11, text, isReversal: true })
  putBack()
  await cli('import', file('day-1.xml'), file('day-2.xml'))
  await cli('import', file('a.xml'), file('decisions.json'))
  expect((await books()).realAccount.steps).toMatchObject({ ownEntries: '-11', pendingPayouts: '11' })
})

it("says why a debit is the operator's own, and shows an assigned credit before the next batch", async () => {
  const { cli, book, decide, last, refusal, file } = await withBatch()
  await book({ amount: -1, code: 'CHRG' }, { amount: -1 }, { amount: 9 })
  expect((await cli('unmatched', '--all')).slice(2, 4).map(({ why }) => why)).toEqual([
    'the real bank marks it as a fee',
    'names no payout, and fits no pending one',
  ])
  await decide('assign', (await last()).id, 'kiosk')
  const { notices } = await refusal('payout', '--batch', 'b', '--out', file('b.xml'), '--previous', file('a.xml'))
  expect(notices).toContainEqual(expect.stringContaining('kiosk was assigned 0.09 EUR'))
})

it('BW14: correcting the debit of a cancelled payout refunds its payee', async () => {
  const { book, decide, kiosk, last, balances, states } = await withBatch()
  await decide('cancel-payout', kiosk.id)
  await book({ amount: -500, endToEndId: kiosk.id, iban: payeeIban })
  expect(await balances()).toEqual({})
  await decide('assign', (await last()).id, '--own', '--correct')
  expect([await balances(), await states()]).toEqual([{ kiosk: 500 }, ['cancelled', 'pending']])
})

it('BW14: a sum of 0.3.0 that names one payout has paid its whole batch', async () => {
  const { book, kiosk, shop, last, asOfFormat6 } = await withBatch()
  await book({ ...sumOf(-800), details: [{ endToEndId: kiosk.id }] })
  await asOfFormat6()
  expect(await last()).toMatchObject({ bookedAs: 'paid', to: [kiosk.id, shop.id] })
})

it.for(['cancelled', 'paid'])(
  'BW5: a debit without ids waits if it has the sum of a batch that is %s, and --against charges the payees',
  async state => {
    const { cli, book, decide, batch, balances, books, states, expectSameAfterRestore } = await withBatch()
    if (state === 'cancelled') await decide('cancel-payout', 'a')
    else await book(sumOf(-800, `${batch}-1`))
    await book(sumOf(-800), { amount: -799 })
    const waiting = await cli('unmatched')
    expect(waiting).toMatchObject([{ amount: '-800', reason: 'maybe_payout', candidates: [batch] }])
    await expectSameAfterRestore()
    await decide('assign', waiting[0].id, '--against', 'a')
    expect([await balances(), await states()]).toEqual([{}, ['paid', 'paid']])
    expect((await books()).realAccount.steps).toMatchObject({
      ownEntries: '-799',
      losses: state === 'paid' ? '-800' : '0',
    })
    await expectSameAfterRestore()
  },
)

it('BW5: a payout that leaves again without its id waits, also after a later batch', async () => {
  const { cli, book, batch, kiosk, reference, payOut } = await withBatch()
  await book(sumOf(-800, `${batch}-1`), { amount: 900, text: reference('shop') })
  await payOut('b')
  await book({ amount: -500, iban: payeeIban }, { amount: -300, iban: 'BE68539007547034' })
  expect(await cli('unmatched')).toMatchObject([{ reason: 'maybe_payout', candidates: [kiosk.id] }])
})

it("BW16: a batch's sum that names a clearing account waits, and keeps the batch from being cancelled", async () => {
  const { cli, book, refused, batch } = await withBatch()
  await book({ amount: -800, iban: 'BE68539007547034' })
  expect(await cli('unmatched')).toMatchObject([{ reason: 'maybe_payout', candidates: [batch] }])
  expect(await refused('cancel-payout', 'a', '--yes')).toMatchObject({ reason: 'maybe_paid' })
})

it('says how to cancel a rejected payout if a fee of its amount has made the debit fit the whole batch', async () => {
  const { book, decide, refused, batch, shop, last, states, balances, expectSameAfterRestore } = await withBatch()
  await book({ amount: -800, details: [], note: `Collective order ${batch}-1` })
  const { reason, debit, hint } = await refused('cancel-payout', shop.id)
  expect([reason, debit]).toEqual(['paid', (await last()).id])
  await decide(.../"mupib bank (.*)"/.exec(hint)[1].split(' '))
  await decide('cancel-payout', shop.id)
  expect([await states(), await balances()]).toEqual([['paid', 'cancelled'], { shop: 300 }])
  await expectSameAfterRestore()
})

it.for(['a fee', 'that payout'])(
  "BW2: a batch's debit waits if it exceeds the pending payouts by a cancelled one, and was for %s",
  async cause => {
    const { cli, book, decide, batch, shop, states, balances, expectSameAfterRestore } = await withBatch()
    await decide('cancel-payout', shop.id)
    await book(sumOf(-800, `${batch}-1`))
    const waiting = await cli('unmatched')
    expect([waiting, await balances()]).toMatchObject([[{ reason: 'payout_differs' }], { shop: 300 }])
    await decide('assign', waiting[0].id, '--against', 'a', ...(cause === 'a fee' ? ['--except', shop.id] : []))
    expect([await states(), await balances()]).toEqual(
      cause === 'a fee' ? [['paid', 'cancelled'], { shop: 300 }] : [['paid', 'paid'], {}],
    )
    await expectSameAfterRestore()
  },
)
