import * as fs from 'node:fs'
import { expect, it, onTestFinished, vi } from 'vitest'
import { painOf, readPain } from '../../../node/extensions/bank-files/formats/pain.ts'
import { bookBatch, setPayee } from '../../../node/extensions/bank-files/payouts.ts'
import { planBatch } from '../../../node/extensions/bank-files/plan.ts'
import { bankIban, senderIban } from './testing/statements.ts'
import { bankWithRealAccount, payeeIban } from './testing/world.ts'

/** The payees kiosk and shop have got 500 and 300. */
async function withPayees() {
  const world = await bankWithRealAccount()
  const putBack = world.backUp()
  await world.book({ amount: 500, text: world.reference('kiosk') }, { amount: 300, text: world.reference('shop') })
  for (const name of ['kiosk', 'shop']) await world.cli('iban', name, payeeIban, '--holder', `${name} <&> "Söhne"`)
  return { ...world, putBack }
}

const debitOf = ({ id, amount }) => ({ amount: -Number(amount), endToEndId: id })

it('writes the file that the schema of pain.001.001.09 has accepted', async () => {
  const payout = { id: 'MUPIB3FA2C1P5D1E0C4B7A92F3E80B17', source: 'RF470123456789ABCDEF', iban: payeeIban }
  const payouts = [{ ...payout, amount: '1990000', holder: 'Müller & <Söhne> ]]> "GmbH"' }]
  const batch = {
    id: 'MUPIB3FA2C1B5D1E0C4B7A92F3E8',
    number: 12,
    time: 1_799_000_000_000,
    iban: bankIban,
    holder: 'Tokens & Co',
    bic: '',
    payouts,
  }
  await expect(painOf(batch, { code: 'EUR', decimals: 4 })).toMatchFileSnapshot('testing/batch.xml')
})

it('a booked batch gives no file while the books lack something, and a refusal does not call it lost', async () => {
  const { payOut, refusal, inStore, file } = await withPayees()
  await payOut('a')
  const again = ['payout', '--batch', 'a', '--out', file('again.xml')]
  expect((await refusal(...again)).message).toContain('this batch is booked, but')
  await inStore(context => {
    const { notes } = context
    return context.write([
      notes.putStanding('blocked'),
      ...notes.putMissing([9, 1], { item: { kind: 'batch', id: 'b' } }),
    ])
  })
  expect([(await refusal(...again, '--yes')).code, fs.existsSync(file('again.xml'))]).toEqual(['stopped', false])
})

it('BW8: a batch debits first, and its name gives the same file after a crash', async () => {
  const { cli, refusal, file, balances, inStore, books, book, reference } = await withPayees()
  await cli('iban', 'kiosk', payeeIban, '--holder', 'Kiosk', '--reserve', '1EUR')
  await cli('deposit', 'shop', '1', '--reference', 'a gift')
  const payout = (name, out = name) => ['payout', '--batch', name, '--out', file(`${out}.xml`)]
  expect((await refusal(...payout('a'))).notices).toEqual([
    expect.stringContaining(`the IBAN of vendor kiosk was set to ${payeeIban}`),
    expect.stringContaining('the IBAN of vendor shop'),
    expect.stringContaining('holds 0.01 EUR less than the bank owes'),
    expect.stringMatching(/shop got 0.01 EUR by hand .* "a gift"/),
  ])
  expect((await refusal(...payout('a', 'day-1'), '--yes')).message).toContain('is there already')
  expect(await balances()).toEqual({ kiosk: 500, shop: 301 })

  await inStore(async context => {
    const { batch, reviewed } = await planBatch(context, { name: 'a' })
    for (const isNew of [true, false]) expect(await bookBatch(context, batch, { name: 'a', reviewed })).toBe(isNew)
  })
  expect(await balances()).toEqual({ kiosk: 100 })
  await book({ amount: 50, text: reference('shop') }, { amount: 1 }, { amount: 1 })
  expect((await refusal(...payout('b'), '--yes')).hint).toContain('--batch a')
  expect((await refusal(...payout('a'))).notices).toEqual([
    expect.stringContaining('kiosk is paid to a new IBAN'),
    expect.stringContaining('shop is paid to a new IBAN'),
    expect.stringContaining('a gift'),
  ])
  for (const out of ['a', 'a', 'copy'])
    expect(await cli(...payout('a', out), '--yes')).toMatchObject({ repeated: true, total: '701' })
  expect(fs.readFileSync(file('copy.xml'))).toEqual(fs.readFileSync(file('a.xml')))
  expect(await balances()).toEqual({ kiosk: 100, shop: 50 })
  expect((await books()).realAccount.steps.pendingPayouts).toBe('701')

  await cli('debit', 'kiosk', '1')
  expect(await cli(...payout('b'), '--previous', file('a.xml'))).toMatchObject({ total: '50', notices: [] })
  expect(await refusal(...payout('c'), '--previous', file('a.xml'))).toMatchObject({
    message: 'the last batch in the store is b',
  })
  expect(await cli(...payout('c'), '--previous', file('b.xml'))).toMatchObject({ payouts: [] })
  expect(fs.existsSync(file('c.xml'))).toBe(false)
})

it('BW9: a plan is not booked once an IBAN or a balance has changed', async () => {
  const { cli, inStore, balances, refusal } = await withPayees()
  const { batch, reviewed } = await inStore(context => planBatch(context, { name: 'a' }))
  const booking = () => inStore(context => bookBatch(context, batch, { name: 'a', reviewed }))
  await cli('debit', 'shop', '1')
  await expect(booking()).rejects.toThrow('the balance of shop has changed')
  await cli('iban', 'kiosk', '--remove')
  await expect(booking()).rejects.toThrow('the IBAN of kiosk has changed')
  expect(await balances()).toEqual({ kiosk: 500, shop: 299 })
  for (const [iban, holder] of [
    [`${payeeIban}1`, 'x'],
    [bankIban, 'x'],
    [payeeIban, 'two\nlines'],
    [payeeIban, 'x'.repeat(71)],
  ])
    expect(await refusal('iban', 'shop', iban, '--holder', holder)).toMatchObject({ code: 'bad_input' })
})

it('BW9: a replayed order does not bring back an earlier IBAN', async () => {
  const { inStore } = await withPayees()
  const replay = inStore(context => {
    const time = context.wires.payee({ role: 'vendor', name: 'kiosk' }).time - 1
    return setPayee(context, {
      account: context.accounts.accountNamed('vendor', 'kiosk'),
      iban: senderIban,
      holder: 'x',
      time,
    })
  })
  await expect(replay).rejects.toThrow('a later order')
})

it("credits, payouts and returns follow a party's new key", async () => {
  const { cli, book, open, payOut, reference, balances, books } = await withPayees()
  const [paid] = (await payOut('a')).payouts
  await open('vendor', 'kiosk', 'new key')
  await book(
    debitOf(paid),
    { amount: 500, endToEndId: paid.id, isReturn: true },
    { amount: 1, text: reference('kiosk') },
  )
  expect((await cli('statement', 'kiosk')).rows).toMatchObject([
    { kind: 'payout_return' },
    { kind: 'wire', balance: '501' },
  ])
  expect((await payOut('b')).payouts).toMatchObject([{ name: 'kiosk', amount: '501' }])
  expect(await balances()).toEqual({})
  await books()
})

it('BW2, BW3: statements mark payouts as paid, and credit back once what returns', async () => {
  const { cli, book, payOut, balances, books } = await withPayees()
  const [kiosk, shop] = (await payOut('a')).payouts
  const states = async () => (await cli('payouts', 'a')).map(({ state }) => state)
  await book(
    { amount: -1, endToEndId: kiosk.id },
    { ...debitOf(kiosk), iban: senderIban },
    { ...debitOf(kiosk), isReversal: true },
    { amount: 1, endToEndId: kiosk.id },
  )
  expect(await states()).toEqual(['pending', 'pending'])
  await book(
    { amount: -502, endToEndId: kiosk.id, iban: payeeIban },
    { amount: -300, text: [`Payout ${shop.id.slice(0, 28)}`, shop.id.slice(28)] },
  )
  expect(await states()).toEqual(['paid', 'paid'])
  const back = { amount: 490, endToEndId: kiosk.id, isReturn: true }
  await book(back, back)
  expect(await states()).toEqual(['returned', 'paid'])
  expect(await balances()).toEqual({ kiosk: 490 })
  expect((await books()).realAccount.steps).toMatchObject({ pendingPayouts: '0', ownEntries: '-2' })
  expect((await payOut('b')).notices).toContainEqual(expect.stringContaining('kiosk has come back'))
})

it('BW3: a return that exceeds its payout waits', async () => {
  const { cli, book, payOut, balances } = await withPayees()
  const [kiosk] = (await payOut('a')).payouts
  await book(debitOf(kiosk), { amount: 501, endToEndId: kiosk.id, isReturn: true })
  expect([await balances(), await cli('unmatched')]).toMatchObject([{}, [{ amount: '501', reason: 'payout_differs' }]])
})

it('BW2: one debit pays a whole batch, less what is cancelled; a payout that leaves again is charged', async () => {
  const { cli, book, payOut, balances, books, decide, refusal, file } = await withPayees()
  const {
    id,
    payouts: [kiosk, shop],
  } = await payOut('a')
  await book({ amount: -500, batch: { id: `${id}-1`, count: 2 }, details: [] })
  expect(await cli('unmatched')).toMatchObject([{ reason: 'payout_differs' }])
  for (const repeated of [false, true]) expect(await decide('cancel-payout', shop.id)).toMatchObject({ repeated })
  expect([await cli('unmatched'), await cli('payouts'), await balances()]).toEqual([[], [], { shop: 300 }])
  expect((await refusal('cancel-payout', kiosk.id, '--decisions', file('decisions.json'))).message).toContain(
    'not pending',
  )
  await book(...[shop, kiosk].map(payout => ({ ...debitOf(payout), iban: payeeIban })))
  expect(await balances()).toEqual({})
  expect((await books()).realAccount.arrears).toEqual([{ name: 'kiosk', amount: '500' }])
})

it('BW2: a fee that names a payout charges nobody, also if it is larger', async () => {
  const { cli, book, payOut, reference, balances } = await withPayees()
  const [kiosk] = (await payOut('a')).payouts
  const fee = { amount: -900, endToEndId: kiosk.id }
  await book({ amount: 500, text: reference('kiosk') }, fee, debitOf(kiosk), { ...fee, iban: payeeIban })
  const waits = { amount: '-900', reason: 'payout_differs' }
  expect([await balances(), await cli('unmatched')]).toMatchObject([{ kiosk: 500 }, [waits, waits]])
})

it('BW2, BW3, BW4: a fee waits although it has the id and the amount of a payout, or those of a credit', async () => {
  const { cli, book, payOut, reference, balances, books } = await withPayees()
  const [kiosk] = (await payOut('a')).payouts
  const fee = { ...debitOf(kiosk), iban: payeeIban, code: 'CHRG' }
  await book(fee)
  expect(await cli('payouts')).toHaveLength(2)
  await book(
    debitOf(kiosk),
    { ...fee, amount: 20, isReversal: true },
    { amount: 500, endToEndId: kiosk.id, isReturn: true },
    fee,
    { amount: -500, text: `fee for the return of ${kiosk.id}` },
    { amount: -900, text: `fee for the return of ${kiosk.id}` },
    { amount: -500, text: reference('kiosk'), isReturn: true, code: 'FEES' },
  )
  expect(await balances()).toEqual({ kiosk: 500 })
  expect((await cli('unmatched')).map(({ amount }) => Number(amount))).toEqual([-500, 20, -500, -500, -900, -500])
  await books()
})

it('spells the name of a sender for SEPA, and warns of payees that a SEPA bank may refuse', async () => {
  const { cli, book, payOut, decide } = await withPayees()
  const { warnings } = await cli('iban', 'shop', 'BR1800360305000010009795493C1', '--holder', 'João')
  expect(warnings).toEqual([
    expect.stringContaining('outside SEPA'),
    expect.stringContaining('no postal address'),
    expect.stringContaining('"Joao"'),
  ])
  await book({ amount: 5, name: 'Łukasz Żółć & Söhne <GmbH> 李' })
  await decide('send-back', (await cli('unmatched'))[0].id)
  const { payouts, notices } = await payOut('a')
  expect(payouts.at(-1).holder).toBe('Lukasz Zolc + Sohne GmbH')
  expect(notices).toContainEqual(expect.stringContaining('(João) is outside SEPA'))
})

it('warns of an address that a SEPA bank may refuse', async () => {
  const { cli } = await bankWithRealAccount()
  const name = (street, town) =>
    cli('iban', 'shop', payeeIban, '--holder', 'Shop', '--street', street, '--town', town, '--country', 'FR')
  expect((await name('Rue de l’Église', 'Orléans')).warnings).toEqual([
    expect.stringContaining(`--street "Rue de l'Eglise"`),
    expect.stringContaining('--town "Orleans"'),
  ])
  expect((await name("Rue de l'Eglise", 'Orleans')).warnings).toEqual([])
})

it('a restore follows a replaced key, and can go on without an account that never opens again', async () => {
  const { cli, book, payOut, decide, refusal, file, balances, books, backUp, open } = await bankWithRealAccount()
  const putBack = backUp()
  for (const name of ['hal', 'gone']) await open('user', name)
  await book({ amount: 600 }, { amount: 40 }, { amount: 5 }, { amount: -700, isReversal: true })
  const waiting = await cli('unmatched')
  for (const [at, name] of ['hal', 'gone', 'alice', 'hal'].entries()) await decide('assign', waiting[at].id, name)
  await cli('iban', 'gone', payeeIban, '--holder', 'Gone')
  await decide('cancel-payout', (await payOut('a')).id)
  await book(debitOf((await payOut('b')).payouts[0]))

  putBack()
  await open('user', 'hal', 'new key')
  const restore = ['import', ...['day-1.xml', 'day-2.xml', 'a.xml', 'b.xml', 'decisions.json'].map(file)]
  expect(await refusal(...restore)).toMatchObject({
    code: 'no_account',
    message: expect.stringContaining('stopped at decision 2'),
    hint: expect.stringContaining('--skip-missing'),
  })
  expect(await balances()).toEqual({ hal: 600 })
  expect((await cli(...restore, '--skip-missing')).restored.skipped).toHaveLength(3)
  expect(await balances()).toEqual({ alice: 5 })
  await decide('assign', waiting[1].id, '--own')
  expect((await books()).realAccount).toMatchObject({
    steps: { ownEntries: '0', pendingPayouts: '0' },
    arrears: [{ name: 'hal', amount: '100' }],
  })
  expect(await payOut('c')).toMatchObject({ payouts: [] })
})

it('BW9: a credit goes back only to its sender, and not while a debit may have undone it', async () => {
  const { cli, book, payOut, decide, refusal, file, books } = await bankWithRealAccount()
  await book(
    { amount: 5, name: 'N'.repeat(90) },
    { amount: 6, iban: '' },
    { amount: 7 },
    { amount: -7, isReversal: true },
  )
  const [good, nameless, undone] = await cli('unmatched')
  expect((await refusal('send-back', nameless.id, '--decisions', file('decisions.json'))).message).toContain('no IBAN')
  for (const { id } of [good, undone]) await decide('send-back', id)
  const { payouts } = await payOut('a')
  expect(payouts).toMatchObject([{ credit: good.id, amount: '5', iban: senderIban, holder: 'N'.repeat(70) }])
  await decide('cancel-payout', payouts[0].id)
  await decide('send-back', good.id)
  const [again] = (await payOut('b')).payouts
  await book(debitOf(again), { amount: 5, endToEndId: again.id, isReturn: true })
  expect((await cli('unmatched')).map(({ amount }) => amount)).toEqual(['6', '7', '-7', '5'])
  expect((await books()).own.unmatched).toBe('18')
})

it('a bank that counts finer than cents pays whole cents, and keeps the rest', async () => {
  const { cli, book, payOut, reference, balances, file } = await bankWithRealAccount(4)
  await book({ amount: 150, text: reference('kiosk') })
  await cli('debit', 'kiosk', '1')
  await cli('iban', 'kiosk', payeeIban, '--holder', 'Kiosk')
  await payOut('a')
  expect(fs.readFileSync(file('a.xml'), 'utf8')).toContain('"EUR">1.49<')
  expect(await balances()).toEqual({ kiosk: 99 })
  expect(await cli('import', file('a.xml'))).toMatchObject({ restored: { batches: 0 } })
})

it('BW10: an old copy pays nothing, and the kept files bring every copy to the same books', async () => {
  const world = await withPayees()
  const { cli, book, payOut, decide, refusal, file, balances, books, reference, backUp, open } = world
  const copies = [world.putBack, backUp()]
  const step = async work => {
    const result = await work
    copies.push(backUp())
    return result
  }
  const [bob, carol] = ['bob', 'carol'].map(reference)
  await step(book({ amount: 11, text: bob }, { amount: 12, text: carol }, { amount: 13 }))
  const [ofBob, ofCarol, ofNobody] = await cli('unmatched')
  await decide('send-back', ofBob.id)
  await step(decide('assign', ofCarol.id, 'kiosk'))
  const [kiosk, shop, sentBack] = (await step(payOut('a'))).payouts
  await step(decide('cancel-payout', shop.id))
  await step(book(debitOf(kiosk), debitOf(sentBack), { amount: 510, endToEndId: kiosk.id, isReturn: true }))
  await decide('assign', ofNobody.id, '--own')
  const lackingLast = copies.length
  const second = await step(payOut('b'))
  await book({ amount: -810, batch: { id: second.id, count: 2 }, details: [] }, { amount: 1, text: bob })
  const openLater = async () => {
    for (const name of ['bob', 'carol']) await open('user', name)
  }
  await openLater()
  const state = async () => {
    const { own, realAccount } = await books()
    return [
      await balances(),
      own,
      realAccount,
      await cli('unmatched'),
      await cli('payouts', 'a'),
      await cli('payouts', 'b'),
    ]
  }
  const before = await state()
  expect(before[0]).toEqual({ bob: 1 })

  const statements = [4, 3, 2, 1].map(day => file(`day-${day}.xml`))
  const next = ['payout', '--batch', 'c', '--out', file('c.xml'), '--yes']
  for (const [at, putBack] of copies.entries()) {
    putBack()
    await openLater()
    if (at < lackingLast) {
      const behind = { code: 'store_behind' }
      expect(await refusal(...next, '--previous', file('b.xml'))).toMatchObject(behind)
      expect(await refusal('send-back', ofNobody.id, '--decisions', file('decisions.json'))).toMatchObject(behind)
      await cli('import', ...statements)
      expect(await refusal(...next, ...(at < 4 ? [] : ['--previous', file('a.xml')]))).toMatchObject(behind)
      expect((await cli('books')).check.holds).toBe(false)
    }
    if (at < 4) expect((await refusal('import', file('b.xml'))).message).toContain('is batch 2')
    for (const _twice of [1, 2])
      await cli('import', file('b.xml'), file('decisions.json'), file('a.xml'), ...statements)
    expect(await state(), `copy ${at}`).toEqual(before)
    expect(await cli(...next, '--previous', file('b.xml'))).toMatchObject({ payouts: [] })
  }
  await cli('payout', '--batch', 'b', '--out', file('b.xml'))
}, 120_000)

it('a payout beyond the EEA warns until both sides have an address, and its file brings that back in a restore', async () => {
  const { cli, refusal, file, configure, backUp, payOut } = await withPayees()
  const putBack = backUp()
  const swiss = ['iban', 'kiosk', 'CH9300762011623852957', '--holder', 'Kiosk AG']
  const notices = async () => (await refusal('payout', '--batch', 'a', '--out', file('a.xml'))).notices.join('\n')
  expect((await cli('iban', 'shop', 'CH4431999123000889012', '--holder', 'Shop')).warnings[0]).toContain('QR-IBAN')
  expect(await notices()).toMatch(/QR-IBAN.*has no postal address.*set "address"/s)
  await cli('iban', 'shop', payeeIban, '--holder', 'Shop')
  expect(await refusal(...swiss, '--town', 'Bern')).toMatchObject({ code: 'usage' })
  for (const wrong of [
    ['--country', 'Swiss'],
    ['--country', 'UK'],
    ['--town', 'x'.repeat(36)],
    ['--bic', 'UBS'],
  ])
    expect(await refusal(...swiss, '--town', 'Bern', '--country', 'CH', ...wrong)).toMatchObject({ code: 'bad_input' })
  await cli(
    ...swiss,
    '--street',
    'Gasse',
    '--building',
    '1',
    '--town',
    'Zürich',
    '--country',
    'ch',
    '--bic',
    'UBSWCHZH80A',
  )
  const address = { street: 'Gasse', building: '1', town: 'Zürich', country: 'CH' }
  expect(await cli(...swiss, '--reserve', '0')).toMatchObject({
    address,
    warnings: [expect.stringContaining('"Zurich"')],
  })
  configure({ address: { town: 'London', country: 'UK' } })
  expect(await notices()).toContain('has the country UK')
  configure({ address: { town: 'Köln', country: 'DE' } })
  expect(await notices()).not.toContain('address')
  await payOut('a')
  const written = { address: { town: 'Köln' }, payouts: [{ address, bic: 'UBSWCHZH80A' }, { address: undefined }] }
  expect(readPain(file('a.xml'), { code: 'EUR', decimals: 2 })).toMatchObject(written)
  putBack()
  await cli('import', file('a.xml'))
  await cli('payout', '--batch', 'a', '--out', file('a.xml'))
  expect(await cli(...swiss)).toMatchObject({ address })
  expect(await cli('iban', 'kiosk', payeeIban, '--holder', 'Kiosk AG')).not.toHaveProperty('address')
})

it('warns a Swiss bank that has set no BIC', async () => {
  const { refusal, file, configure } = await withPayees()
  const notices = async () => (await refusal('payout', '--batch', 'a', '--out', file('a.xml'))).notices.join()
  expect(await notices()).not.toContain('BIC')
  configure({ iban: 'CH9300762011623852957' })
  expect(await notices()).toContain('set "bic"')
  configure({ bic: 'UBSWCHZH80A' })
  expect(await notices()).not.toContain('BIC')
})

it.for([
  ['2027-01-11T12:00Z', [], '2027-01-12'],
  ['2027-01-11T23:30Z', [], '2027-01-13'],
  ['2027-01-15T12:00Z', [], '2027-01-18'],
  ['2027-01-11T12:00Z', ['--date', '2027-01-20'], '2027-01-20'],
] as const)('a batch that is made at %s with %j is to be paid on %s', async ([now, flags, date]) => {
  const { cli, refusal, file } = await withPayees()
  vi.useFakeTimers({ toFake: ['Date'], now: new Date(now) })
  onTestFinished(() => void vi.useRealTimers())
  const payout = ['payout', '--batch', 'a', '--out', file('a.xml'), '--yes']
  for (const wrong of ['2027-01-09', '2027-02-30', 'tomorrow'])
    expect(await refusal(...payout, '--date', wrong)).toMatchObject({ code: 'usage' })
  for (const repeated of [false, true]) expect(await cli(...payout, ...flags)).toMatchObject({ date, repeated })
  expect(fs.readFileSync(file('a.xml'), 'utf8')).toContain(`<Dt>${date}</Dt>`)
  expect((await refusal(...payout, '--date', '2027-01-25')).message).toContain('cannot change')
})
