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

const [firstSeed, lastSeed = firstSeed] = (process.env.HISTORY_SEEDS ?? '1-300').split('-').map(Number)
const sum = amounts => amounts.reduce((total, amount) => total + Number(amount), 0)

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
  return { cast, copy, read, reference: world.reference }
}

/** Imports a history's files, and returns what the operator had to do beyond that. */
async function play(seed, { cast, copy, read, reference }, log) {
  const history = new History(seed, cast)
  const { habits, movements } = history
  const { books, bank } = await copy()
  const shown = new Set()
  const nameOf = ({ text, endToEndId }) => text ?? endToEndId
  const sent = (name, among = movements) =>
    sum(among.flatMap(({ entry }) => (nameOf(entry) === name && entry.amount > 0 ? [entry.amount] : [])))
  const parties = [
    ...['alice', 'bob'].map(name => [name, reference(name)]),
    ...['kiosk', 'shop'].map((name, at) => [name, cast.payouts[at].id]),
  ]
  const balanceOf = async name => Number((await books.accounts()).find(of => of.name === name).balance)
  async function load(statements) {
    const misfits = await new Booker({ progress() {} }, bank).bookAll(pagesOf(statements), { ignoresNumbers: false })
    for (const { head, wires } of statements)
      log.push(
        `${head.id} page ${head.page} no. ${head.sequence}: ${head.opening} [${wires.map(of => `${of.date.slice(8)} ${of.amount} ${(of.text || of.endToEndId).slice(-3)} ${of.bankReference}`).join(', ')}] ${head.closing}`,
      )
    log.push(
      `=> ${books.context.wires.position().balance} ${[...misfits.values()].map(({ fields }) => `${fields.statement} ${fields.reason}`)}`,
    )
    const seen = movements.filter(({ number }) => shown.has(number))
    for (const [name, id] of parties)
      expect(await balanceOf(name), `${name} has too much`).toBeLessThanOrEqual(sent(id, seen))
    for (const { id } of cast.payouts) expect(books.context.wires.payout(id).debits, 'paid twice').toBeUndefined()
    return [...misfits.keys()].flat()
  }
  log.push(JSON.stringify(habits))
  let refused = []
  for (const { pages, of } of history.commands()) {
    for (const { number } of of.flatMap(({ shows }) => shows)) shown.add(number)
    const misfits = await load(pages.flatMap(read))
    // The operator names a refused file again with all its pages.
    refused.push(...of.filter(({ id }) => misfits.some(({ head }) => head.id === id)))
  }
  const wasRefused = refused.length > 0
  const misfits = wasRefused ? await load(refused.flatMap(({ pages }) => pages.flatMap(read))) : []
  refused = refused.filter(({ id, isRegular }) => isRegular && misfits.some(({ head }) => head.id === id))
  // Without numbers, nothing says where a statement begins within its day, so only an export of whole days is complete.
  const splitsBlindly = habits.splitsDays && habits.numbers !== 'statements'
  const needsExport = refused.length > 0 || splitsBlindly
  if (needsExport) expect(await load(history.wholeExport().pages.flatMap(read)), 'the export is refused').toEqual([])

  const { wires } = await bank.list({})
  const waiting = wires.filter(({ reason }) => reason)
  const credits = wires.filter(({ amount, isEarly }) => !amount.startsWith('-') && !isEarly)
  for (const [name, id] of parties)
    expect(
      sum(credits.filter(of => [of.text, of.endToEndId].includes(id)).map(of => of.amount)),
      `${name} lacks a credit`,
    ).toBeGreaterThanOrEqual(sent(id))
  expect(Number(books.context.wires.position().balance), 'the balance').toBe(history.balance)
  expect((await books.books()).check.faults).toEqual([])
  if (
    habits.references === 'unique' &&
    !habits.moves &&
    habits.arrival === 'in order' &&
    !history.looksLikeExport &&
    !splitsBlindly
  ) {
    // A statement that lists a reversal before its credit makes it wait, whatever is booked.
    expect(
      waiting.filter(({ reason }) => reason !== 'returned'),
      'what waits',
    ).toEqual([])
    expect(refused, 'what is refused').toEqual([])
    expect(books.context.wires.position().early ?? '0', 'early credits').toBe('0')
  }
  return { wasRefused, needsExport: refused.length > 0, waits: waiting.some(({ reason }) => reason === 'maybe_repeat') }
}

it('BW6, BW11, BW12, BW18, BW19: no credit is booked twice or lost, and references leave no doubt', {
  timeout: 3_600_000,
}, async () => {
  const world = await template()
  const [failures, counts] = [[], { wasRefused: 0, needsExport: 0, waits: 0 }]
  for (let seed = firstSeed; seed <= lastSeed; seed++) {
    const log = []
    await play(seed, world, log).then(
      outcome => {
        for (const key of Object.keys(counts)) counts[key] += Number(outcome[key])
      },
      error => failures.push({ seed, message: error.message, log }),
    )
  }
  if (process.env.HISTORY_SEEDS) console.log(counts, `${failures.length} failures`)
  expect(failures.slice(0, 1)).toEqual([])
})
