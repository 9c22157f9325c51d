import { expect, it, vi } from 'vitest'
import { Books } from '../../node/bank/accounts/books.ts'
import { payerRows } from '../../node/extensions/bank-files/payer-index.ts'
import { bookBatch } from '../../node/extensions/bank-files/payouts.ts'
import { planBatch } from '../../node/extensions/bank-files/plan.ts'
import { run } from '../testing/in-process.ts'
import { senderIban } from './wires/testing/statements.ts'
import { bankWithRealAccount, payeeIban } from './wires/testing/world.ts'

const reason = ['--reason', 'case 17']

it('a frozen account is not paid out, and a closed one is paid what comes later', async () => {
  const { cli, book, reference, payOut, refusal, inStore, attempt, net } = await bankWithRealAccount()
  await book({ amount: 500, text: reference('kiosk') })
  await cli('iban', 'kiosk', payeeIban, '--holder', 'Kiosk GmbH')
  const { batch, reviewed } = await inStore(context => planBatch(context, { name: 'early' }))
  expect((await attempt('freeze', 'kiosk', ...reason, '--no-json')).output).toMatch(/is frozen\nbalance +5.00 EUR/)
  const booking = inStore(context => bookBatch(context, batch, { name: 'early', reviewed }))
  await expect(booking).rejects.toMatchObject({ code: 'account_frozen' })
  const plan = await inStore(context => planBatch(context, { name: 'early' }))
  expect([plan.batch.payouts, plan.notices.at(-1)]).toEqual([[], 'vendor kiosk is left out, because it is frozen'])
  await cli('unfreeze', 'kiosk', ...reason)
  const [{ id }] = (await payOut('first')).payouts
  await cli('freeze', 'kiosk', ...reason)
  const repeat = await inStore(context => planBatch(context, { name: 'first' }))
  expect(repeat.notices).toContainEqual(expect.stringMatching(`^vendor kiosk is frozen, .* ${id}`))
  await cli('unfreeze', 'kiosk', ...reason)
  expect(await refusal('close', 'kiosk', ...reason)).toMatchObject({ code: 'not_empty', left: { payouts: '500' } })
  await book({ amount: -500, endToEndId: id })
  await cli('close', 'kiosk', ...reason)
  await book({ amount: 30, text: reference('kiosk') })
  expect((await attempt('books', '--no-json')).output).toMatch(/closed, with money +vendor kiosk holds 0.30 EUR/)
  expect((await payOut('second')).payouts).toMatchObject([{ name: 'kiosk', amount: '30' }])
  await run('bank', 'open', 'kiosk', ...reason, '--dir', net.dir, '--quiet')
  const [{ closed, acts }] = await cli('accounts', 'kiosk')
  expect([closed, acts.map(({ action }) => action).slice(2)]).toEqual([
    undefined,
    ['freeze', 'unfreeze', 'close', 'reopen'],
  ])
})

it('says that an account is frozen when its IBAN changes', async () => {
  const { cli } = await bankWithRealAccount()
  await cli('freeze', 'kiosk', '--reason', 'a court order')
  const { warnings } = await cli('iban', 'kiosk', payeeIban, '--holder', 'Kiosk')
  expect(warnings).toEqual([expect.stringContaining('frozen')])
})

it('finds names with letters such as ø, ł and ı, or with an apostrophe, in either spelling', async () => {
  const { cli, book, reference } = await bankWithRealAccount()
  const payers = { alice: 'Łukasz Đorđević Østergård', shop: "Soren Yilmaz O'Brien", kiosk: 'Ελένη 李' }
  await book(...Object.entries(payers).map(([account, name]) => ({ amount: 1, name, text: reference(account) })))
  const asked = { alice: 'lukasz DORDEVIC oestergard', shop: 'Søren Yılmaz obrien O’Brien brien', kiosk: 'ΕΛΕΝΗ 李' }
  for (const [name, words] of Object.entries(asked))
    for (const word of words.split(' ')) expect(await cli('accounts', word), word).toMatchObject([{ name }])
})

it("finds accounts by name, key, payment reference, and the payer's or payee's name or IBAN", async () => {
  const { cli, book, reference, decide, open, inStore, net } = await bankWithRealAccount()
  const erika = { amount: 1, name: 'MUELLER-WEISS, ERIKA', iban: senderIban, text: reference('alice') }
  await book(...Array(30).fill(erika), { amount: 2, name: 'Max Müller', iban: payeeIban, text: reference('shop') })
  await cli('iban', 'kiosk', payeeIban, '--holder', 'Büdchen GmbH')
  await open('user', 'alice', 'next')
  const found = async (text: string) => (await cli('accounts', ...text.split(' '))).map(({ name }) => name).sort()
  const short = `${(await cli('accounts', 'shop'))[0].key.slice(0, 12)}…`
  for (const [text, names] of Object.entries({
    'erika Müller-Weiß': ['alice'],
    muller: ['alice', 'shop'],
    'Erika Max': [],
    'de02 1203 0000 0000 2020 51': ['alice'],
    [payeeIban]: ['kiosk', 'shop'],
    büdchen: ['kiosk'],
    Kio: ['kiosk'],
    [reference('alice').replace(/..../g, '$& ').trim()]: ['alice'],
    [short]: ['shop'],
    '*': [],
  }))
    expect([text, await found(text)]).toEqual([text, names])
  expect(await cli('accounts', 'Erika')).toMatchObject([
    { balance: '30', foundBy: [expect.stringContaining(senderIban)] },
  ])
  expect(await cli('statement', short)).toMatchObject({ account: { name: 'shop' } })
  const issuing = await run('bank', 'issue', short, '--count', '1', '--dir', net.dir, '--quiet')
  expect(issuing.errors).toContain('this account has the role vendor')
  await decide('assign', (await cli('unmatched', '--all')).at(-1).id, 'kiosk', '--correct')
  expect(await found('Max')).toEqual(['kiosk'])
  await inStore(async context => {
    // An earlier release has left no index.
    const rows = [context.payers.putComplete()]
    for await (const wire of context.wires.wiresOf()) rows.push(...payerRows(wire))
    await context.write(rows.map(({ key }) => ({ type: 'delete', key })))
    const read = vi.spyOn(context.wires, 'wire')
    expect([(await new Books(context).find('Erika')).size, read.mock.calls.length]).toEqual([1, 1])
  })
})

it('`bank unmatched` exits with 1 while money waits for a decision', async () => {
  const { attempt, book, cli, decide } = await bankWithRealAccount()
  const exitCodes = async () => [(await attempt('unmatched')).exitCode, (await attempt('unmatched', '--all')).exitCode]
  await book({ amount: 7, iban: senderIban })
  expect(await exitCodes()).toEqual([1, 0])
  await decide('send-back', (await cli('unmatched'))[0].id)
  expect(await exitCodes()).toEqual([0, 0])
})
