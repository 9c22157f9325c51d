// The property of the import, in short histories (testing/histories.ts). HISTORY_SEEDS=1-20000 tries more.
import * as fs from 'node:fs'
import { expect, it } from 'vitest'
import { Books } from '../../../node/bank/accounts/books.ts'
import { Context } from '../../../node/bank/context.ts'
import { openBankHome } from '../../../node/bank/home.ts'
import { createRecoveryHooks } from '../../../node/bank/recovery/hooks.ts'
import { wireOperations } from '../../../node/bank/wires/operations.ts'
import { localCalls } from '../../../node/common/http/operation.ts'
import { MemberRegistry } from '../../../node/common/party/members/member-registry.ts'
import { openPartyStore } from '../../../node/common/party/party-store.ts'
import { createMemoryDatabase } from '../../../node/common/storage/memory-database.ts'
import { Booker, pagesOf } from './booker.ts'
import { readStatements } from './camt.ts'
import { History } from './testing/histories.ts'
import { bankWithRealAccount, payeeIban } from './testing/world.ts'

/** The single seeds are rare histories, of which each has once broken a rule. */
const usual =
  '1-300,728,1647,2002,2447,3031,3845,5645,7751,9814,10266,11711,12061,12460,14096,105614,106697,108116,113189,113243,113384,115787,118923,201680,204665,206919,207677,213470,217192'
const seeds = (process.env.HISTORY_SEEDS ?? usual).split(',').flatMap(range => {
  const [first, last = first] = range.split('-').map(Number)
  return Array.from({ length: last - first + 1 }, (_, at) => first + at)
})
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
  const home = openBankHome(world.net.dir)
  const [store, rows] = [await openPartyStore(home, { createIfMissing: false }), []]
  await (await MemberRegistry.open(home, store)).close()
  for await (const [key, value] of store.iterate({ gte: Uint8Array.of(0), lt: Uint8Array.of(0xff) }))
    rows.push({ type: 'put', key, value })
  await store.close()
  async function copy() {
    const database = createMemoryDatabase()
    await database.write(rows, { sync: true })
    const options = { allowsSpending: true, isForCommand: true, createRecoveryHooks }
    const books = new Books(new Context(home, database, () => {}, options))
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
async function play(seed, { cast, copy, read, parties }, log) {
  const history = new History(seed, cast)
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
  // The operator names the refused files again, and then fetches the export that an error asks for.
  const needsExport = (await load(refused)).some(({ isRegular }) => isRegular)
  // If a day's statements lack numbers of their own or share references, only an export surely shows all of that day.
  const sharesReferences = ['repeated', 'anew in each file'].includes(habits.references)
  const splitsBlindly = habits.splitsDays && (habits.numbers !== 'statements' || sharesReferences)
  // The same holds if shuffled files lack the time at which they were made, which ISO 20022 requires.
  const isUndated = !habits.hasTimes && habits.arrival === 'shuffled'
  if (needsExport || splitsBlindly || isUndated)
    expect(await load([history.wholeExport()]), 'the export is refused').toEqual([])

  const { wires } = await bank.list({})
  const stated = wires.filter(({ isEarly }) => !isEarly)
  for (const [name, id] of Object.entries(parties))
    expect(creditsOf(id, stated), `${name} lacks a credit`).toBeGreaterThanOrEqual(sent(id, movements))
  expect(Number(store.position().balance), 'the balance').toBe(history.balance)
  expect((await books.books()).check.faults).toEqual([])

  const waiting = wires.filter(({ reason }) => reason)
  const isOrderly = habits.references === 'unique' && !habits.moves && habits.arrival === 'in order'
  const isClear = isOrderly && !splitsBlindly && !history.looksLikeExport
  // A page that comes alone may have a reversal whose credit is on the next one.
  const open = waiting.filter(({ reason }) => reason !== 'returned' || habits.pageEntries > 2)
  if (isClear) expect([open, needsExport, await store.allEarly()], 'what waits').toEqual([[], false, []])
  const inDoubt = waiting.some(({ reason }) => reason === 'maybe_repeat')
  return { refused: refused.length > 0, needsExport, inDoubt, isOrderly, orderlyInDoubt: isOrderly && inDoubt }
}

it('BW6, BW11, BW12, BW18, BW19: no credit is booked twice or lost', { timeout: 3_600_000 }, async () => {
  const world = await template()
  const [failures, counts] = [[], {}]
  for (const seed of seeds) {
    const log = []
    const outcome = await play(seed, world, log).catch(({ message }) => void failures.push({ seed, message, log }))
    for (const [key, holds] of Object.entries(outcome ?? {})) counts[key] = (counts[key] ?? 0) + Number(holds)
  }
  if (process.env.HISTORY_SEEDS) console.log(JSON.stringify({ counts, failures }))
  expect(failures.slice(0, 1)).toEqual([])
})
