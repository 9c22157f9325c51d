// Imports that stop halfway, and what the operator imports next.
import { expect, it } from 'vitest'
import { readStatements } from '../../../node/extensions/bank-files/formats/camt.ts'
import { importPart } from '../../../node/extensions/bank-files/imports.ts'
import { withFiles } from './testing/files.ts'
import { asReport } from './testing/statements.ts'

/** Has booked the first of a statement's two pages, in one import of both. */
async function withFirstPage(first = [], second = []) {
  const world = await withFiles()
  const { cli, day, to, inStore } = world
  await cli('import', day(10, 0, []))
  const entries = [
    [to('alice', 5), ...first],
    [to('kiosk', 3), ...second],
  ]
  const pages = entries.map((of, at) =>
    day(11, at * entries[0].reduce((sum, { amount }) => sum + amount, 0), of, {
      id: 'paged',
      page: { number: at + 1, isLast: at === 1 },
    }),
  )
  const read = pages.flatMap(file => readStatements(file))
  const [order, wires] = [{ pages: read.map(({ head }) => head) }, read.flatMap(of => of.wires)]
  await inStore(context => importPart(context, { id: 'one', order, from: 0, wires }))
  return { ...world, pages }
}

it('BW7: an interrupted import is repeated with all its pages, and loses none of them', async () => {
  const { cli, refusal, pages, balances, books } = await withFirstPage()
  for (const page of pages) expect(await refusal('import', page)).toMatchObject({ reason: 'interrupted' })
  await cli('import', ...pages)
  expect(await balances()).toEqual({ alice: 5, kiosk: 3 })
  await books()
})

it('BW7: the next day does not end an interrupted import, even if the rest of that adds up to zero', async () => {
  const { cli, refusal, day, pages, balances } = await withFirstPage([], [{ amount: -3 }])
  const next = day(12, 5, [])
  expect(await refusal('import', next)).toMatchObject({ reason: 'interrupted' })
  await cli('import', next, ...pages)
  expect(await balances()).toEqual({ alice: 5, kiosk: 3 })
})

it('BW7: an import that 0.4.0 has left within a page ends with the last page', async () => {
  const { cli, day, to, interrupt, inStore, balances, books } = await withFiles()
  const many = Array.from({ length: 501 }, () => to('alice', 1))
  const first = day(11, 0, many, { id: 'paged', page: { number: 1, isLast: false } })
  await interrupt(first)
  // 0.4.0 has sent each page alone, and has noted only that page.
  await inStore(context => {
    const position = context.wires.position()
    return context.write([context.wires.putPosition({ ...position, open: { ...position.open, names: undefined } })])
  })
  await cli('import', first, day(11, 501, [to('kiosk', 3)], { id: 'paged', page: { number: 2, isLast: true } }))
  expect([await balances(), (await books()).realAccount.closingBalance]).toEqual([{ alice: 501, kiosk: 3 }, '504'])
})

it('BW7: a report whose import 0.4.0 has begun is finished as a statement', async () => {
  const { cli, day, keep, text, to, interrupt, balances, books } = await withFiles()
  await cli('import', day(10, 0, []))
  const many = Array.from({ length: 501 }, () => to('alice', 1))
  const report = keep(asReport(text(11, 0, many)))
  await interrupt(report)
  await cli('import', report)
  await cli('import', day(11, 0, many))
  expect([await balances(), (await books()).realAccount.closingBalance]).toEqual([{ alice: 501 }, '501'])
})
