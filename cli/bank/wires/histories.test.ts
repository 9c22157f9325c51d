// The property of the import, in short histories (testing/histories.ts). HISTORY_SEEDS=1-20000 tries more.
import * as fs from 'node:fs'
import { expect, it } from 'vitest'
import { Books } from '../../../node/bank/accounts/books.ts'
import { readStatements } from '../../../node/extensions/bank-files/formats/camt.ts'
import { wireOperations } from '../../../node/extensions/bank-files/operations.ts'
import { localCalls } from '../../../node/platform/http/operation.ts'
import { Booker, pagesOf } from './booker.ts'
import { History, seedsIn } from './testing/histories.ts'
import { inMemory } from './testing/in-memory.ts'
import { bankWithRealAccount, payeeIban } from './testing/world.ts'

const kinds = [
  {
    rules: 'BW6, BW11, BW12, BW18, BW19',
    backdates: false,
    seeds: '1-400,3569,4167,5493,6370,512438,513719,518185,521783,706689,717926,722597,803443',
  },
  { rules: 'BW20', backdates: true, seeds: '1-60,119,128,224,314,356,1543' },
]
const sum = rows => rows.reduce((total, { amount }) => total + Number(amount), 0)

/** A bank with two customers and two pending payouts, of which each history gets a copy in memory. */
async function template() {
  const world = await bankWithRealAccount()
  await world.open('user', 'bob')
  for (const [name, amount] of Object.entries({ kiosk: '500', shop: '1000' })) {
    await world.cli('deposit', name, amount)
    await world.cli('iban', name, payeeIban, '--holder', name)
  }
  const cast = { payouts: (await world.payOut('a')).payouts, customers: ['alice', 'bob'].map(world.reference) }
  const { context, backUp } = await inMemory(world.net.dir)
  const putBack = await backUp()
  async function copy() {
    await putBack()
    const books = new Books(context())
    return { books, bank: localCalls(wireOperations, books) }
  }
  function read(text) {
    fs.writeFileSync(world.file('page.xml'), text)
    return readStatements(world.file('page.xml'))
  }
  const [[alice, bob], [kiosk, shop]] = [cast.customers, cast.payouts.map(({ id }) => id)]
  return { cast, copy, read, parties: { alice, bob, kiosk, shop } }
}

const describePage = ({ head, wires }) => {
  const entries = wires.map(of =>
    [of.date, of.amount, (of.text || of.endToEndId).slice(-3), of.bankReference].join(' '),
  )
  return `${head.id} page ${head.page} number ${head.sequence}: ${head.opening} [${entries.join(', ')}] ${head.closing}`
}

/** Imports a history's files, checks the property, and returns what the operator had to do beyond importing them. */
async function play(seed, { cast, copy, read, parties }, log, backdates) {
  const history = new History(seed, cast, backdates)
  const { habits, movements } = history
  const { books, bank } = await copy()
  const { wires: store } = books.context
  const shown = new Set()
  const creditsOf = (id, wires) => sum(wires.filter(of => [of.text, of.endToEndId].includes(id) && of.amount > 0))
  const sent = (id, among) =>
    creditsOf(
      id,
      among.map(({ entry }) => entry),
    )

  /** Returns the downloads that the bank has refused. */
  async function load(downloads, pages = downloads.flatMap(of => of.pages)) {
    const statements = pages.flatMap(read)
    const misfits = await new Booker({ progress() {} }, bank).bookAll(pagesOf(statements), { ignoresNumbers: false })
    const refused = [...misfits.values()].map(({ fields }) => fields.statement)
    log.push(...statements.map(describePage), `=> ${store.position().balance} ${refused}`)
    for (const { number } of downloads.flatMap(({ shows }) => shows)) shown.add(number)
    const seen = movements.filter(({ number }) => shown.has(number))
    // The credits are counted too, because a reversal could hide a double one in the balance.
    const credited = []
    for await (const wire of store.wiresOf()) if (!wire.reason && wire.booking?.as !== 'confirms') credited.push(wire)
    const balances = Object.fromEntries((await books.accounts()).map(({ name, balance }) => [name, Number(balance)]))
    for (const [name, id] of Object.entries(parties))
      expect(Math.max(creditsOf(id, credited), balances[name]), `${name} has too much`).toBeLessThanOrEqual(
        sent(id, seen),
      )
    for (const { id } of cast.payouts) expect(store.payout(id).debits, 'paid twice').toBeUndefined()
    return downloads.filter(({ id }) => refused.includes(id))
  }

  log.push(JSON.stringify(habits))
  const refused = []
  for (const { pages, of } of history.commands()) {
    const misfits = await load(of, pages)
    // If the bank refuses a page that comes alone, the operator names all pages.
    refused.push(...(misfits.length > 0 && pages.length === 1 ? await load(misfits) : misfits))
  }
  // The operator names the refused files again, now that the statements before them are there.
  const left = await load(refused)
  // ISO 20022 requires the time at which a file was made. Without it, only an export tells which file of a day is the newest.
  // If an export has brought a backdated entry before its statement, the statement may be refused, and the next export settles that.
  if (habits.hasTimes && !backdates) expect(left, 'what stays refused').toEqual([])
  // Two pairs of histories have the very same files, so no import can be right in both. In the first pair, a statement has
  // the references of the one before it, and passes for a copy. Only an export then shows that it is none.
  const looksLikeCopy = !['none', 'unique'].includes(habits.references) && history.hasLookalike(true)
  if (looksLikeCopy || !habits.hasTimes || backdates)
    expect(await load([history.wholeExport()]), 'the export is refused').toEqual([])

  const { wires } = await bank.list({})
  const stated = wires.filter(({ isEarly }) => !isEarly)
  for (const [name, id] of Object.entries(parties))
    expect(creditsOf(id, stated), `${name} lacks a credit`).toBeGreaterThanOrEqual(sent(id, movements))
  expect([Number(store.position().balance), store.position().gaps], 'the balance').toEqual([history.balance, []])
  expect((await books.books()).check.faults).toEqual([])

  // In the second pair, a statement looks like an export that repeats a file under other references, and has to wait.
  const isOrderly =
    !backdates && habits.references === 'unique' && !habits.moves && habits.arrival === 'in order' && habits.hasTimes
  const looksLikeExport = isOrderly && history.hasLookalike(false)
  const waiting = wires.filter(({ reason }) => reason)
  if (isOrderly && !looksLikeExport) expect([waiting, await store.allEarly()], 'what waits').toEqual([[], []])
  if (seed % 4 === 0) expect(await load([history.wholeExport()]), 'the export is refused').toEqual([])
  const inDoubt = waiting.some(({ reason }) => reason === 'maybe_repeat')
  return { refused: refused.length > 0, hasTimes: habits.hasTimes, inDoubt, looksLikeCopy, isOrderly, looksLikeExport }
}

it.for(kinds)('$rules: no credit is booked twice or lost', { timeout: 3_600_000 }, async ({ backdates, seeds }) => {
  const world = await template()
  const [failures, counts] = [[], {}]
  for (const seed of seedsIn(process.env.HISTORY_SEEDS ?? seeds)) {
    const log = []
    const outcome = await play(seed, world, log, backdates).catch(
      ({ message }) => void failures.push({ seed, message, log }),
    )
    for (const [key, holds] of Object.entries(outcome ?? {})) counts[key] = (counts[key] ?? 0) + Number(holds)
  }
  if (process.env.HISTORY_SEEDS) console.log(`RESULT ${JSON.stringify({ counts, failures })}`)
  expect(failures.slice(0, 1)).toEqual([])
})
