import * as fs from 'node:fs'
import { expect, it } from 'vitest'
import { openAccount } from '../../../node/bank/accounts/opening.ts'
import { beforeNotes } from '../../../node/bank/notes/store.ts'
import { Enrolments } from '../../../node/extensions/joining/enrolments.ts'
import { identify } from '../../../node/testing/parties/bank.ts'
import { userKey } from '../../../node/testing/parties/homes.ts'
import { toHex } from '../../../proto/bytes.ts'
import { nameOfKey } from '../../../proto/joining/payment-reference.ts'
import { inMemory, recoverFrom } from './testing/in-memory.ts'
import { camtOf, senderIban } from './testing/statements.ts'
import { bankWithRealAccount } from './testing/world.ts'

/** Returns an item as 0.5.0 has noted it. */
const asOld = ({ number, item: { time, admittedBy: _admittedBy, ...item } }) => ({
  number,
  item: item.kind === 'deposit' ? { ...item, time } : item,
})

async function bankWithCopy() {
  const world = await bankWithRealAccount()
  const { context, backUp } = await inMemory(world.net.dir)
  const putBack = await backUp()
  async function lose(noted = row => row) {
    const items = await context().notes.unnoted()
    await putBack()
    await recoverFrom(context(), items.map(noted))
  }
  return { world, context, lose }
}

/** Monday's statement comes only after its credit was deposited by hand. */
async function withLateCredit(world) {
  const [morning, afternoon] = [{ amount: 700 }, { amount: 5_000, text: world.reference('alice') }]
  const [noon, monday, tuesday] = [
    { id: 'noon', date: '2027-01-11', opening: 0, entries: [morning], made: '2027-01-11T12:00:00Z' },
    { id: 'monday', date: '2027-01-11', opening: 0, entries: [morning, afternoon] },
    { id: 'tuesday', date: '2027-01-12', opening: 5_700, entries: [{ amount: 300 }] },
  ].map(statement => {
    fs.writeFileSync(world.file(statement.id), camtOf([statement]))
    return world.file(statement.id)
  })
  await world.cli('import', noon)
  await world.decide('import', tuesday, '--accept-gap')
  await world.cli('deposit', 'alice', '5000', '--reference', 'monday afternoon')
  await world.cli('import', monday)
  return { noon, monday, tuesday }
}

it.for([
  ['this release', undefined],
  ['0.5.0', asOld],
])('BN10: a late credit waits again after a restore from the notes of %s', async ([, noted]) => {
  const { world, lose } = await bankWithCopy()
  const { noon, monday, tuesday } = await withLateCredit(world)
  await lose(noted)
  await world.cli('import', noon, monday, tuesday)
  expect(await world.balances()).toEqual({ alice: 5_000 })
  expect(await world.cli('unmatched')).toContainEqual(expect.objectContaining({ amount: '5000', reason: 'late' }))
  expect((await world.cli('missing')).missing).toEqual([])
})

it('BN10: a late credit waits again after a restore of a copy from before notes', async () => {
  const world = await bankWithRealAccount()
  const { context, backUp } = await inMemory(world.net.dir)
  const putBack = await backUp()
  const { noon, monday, tuesday } = await withLateCredit(world)
  // The first import is from before notes.
  const [, ...items] = (await context().notes.unnoted()).filter(({ item }) => item.kind !== 'account')
  await putBack()
  await context().write(context().notes.putMissing(beforeNotes, { item: { kind: 'unnoted', since: 0 } }))
  await recoverFrom(context(), items)
  await world.cli('import', noon, monday, tuesday)
  expect(await world.balances()).toEqual({ alice: 5_000 })
  expect((await world.cli('missing')).missing).toMatchObject([{ kind: 'unnoted' }])
})

it('BN10: a second restore books the export that has stood in for a lost file', async () => {
  const world = await bankWithRealAccount()
  const { context, backUp } = await inMemory(world.net.dir)
  const entries = [{ amount: 500, text: world.reference('alice') }]
  await world.cli('import', world.write(entries))
  const [putBack, known] = [await backUp(), context().notes.lastItem]
  const [lost, next] = [world.write(entries), world.write(entries)]
  await world.cli('import', lost, next)
  const items = await context().notes.unnoted()
  await putBack()
  await recoverFrom(context(), items)
  const { item } = await world.refusal('import', next)
  const standIn = world.write(entries, { id: 'export', date: '2027-01-12', opening: 500 })
  await world.cli('import', standIn)
  await world.cli('dismiss', item, '--reason', 'lost')
  await world.cli('import', next)
  const later = (await context().notes.unnoted()).filter(({ number }) => number > known)
  await putBack()
  await recoverFrom(context(), [...items, ...later.map(of => ({ ...of, number: of.number + 100 }))])
  await world.cli('import', standIn, next)
  expect([await world.balances(), (await world.cli('missing')).missing]).toEqual([{ alice: 1_500 }, []])
})

it('BN10: a restore books no file before those that the notes have in front of it', async () => {
  const { world, lose } = await bankWithCopy()
  const { noon, monday, tuesday } = await withLateCredit(world)
  await lose()
  expect(await world.refusal('import', noon, monday)).toMatchObject({ code: 'conflict', reason: 'out_of_turn' })
  expect((await world.cli('missing')).missing).toMatchObject([
    { file: tuesday },
    { kind: 'deposit', advice: 'it is booked as soon as the items before it are' },
    { file: monday },
  ])
  await world.cli('import', monday, tuesday)
  expect(await world.balances()).toEqual({ alice: 5_000 })
})

it('BN10: the later files follow another export once the lost file is dismissed', async () => {
  const { world, lose } = await bankWithCopy()
  const entries = [{ amount: 500, text: world.reference('alice') }]
  const [first, second] = [world.write(entries), world.write(entries)]
  await world.cli('import', first, second)
  await lose()
  const { item } = await world.refusal('import', second)
  await world.cli('import', world.write(entries, { id: 'export', date: '2027-01-11', opening: 0 }))
  await world.cli('dismiss', item, '--reason', 'lost')
  await world.cli('import', second)
  expect([await world.balances(), (await world.cli('missing')).missing]).toEqual([{ alice: 1_000 }, []])
})

it.for([
  ['that has admitted a user', true, undefined, senderIban],
  ['of a stranger who pays after the admission', false, undefined, undefined],
  ['that a note of 0.5.0 does not name', true, asOld, undefined],
])('a restore confirms an IBAN only as its note says: the IBAN %s', async ([, paysFirst, noted, confirmed]) => {
  const { world, context, lose } = await bankWithCopy()
  const key = toHex(userKey('ann').publicKey)
  const name = nameOfKey(context().home.network, 'user', key)
  const { certificate } = await identify(world.net, 'user', name, userKey('ann'))
  await new Enrolments(context()).answer({ purpose: 'join', role: 'user', name, key, signature: '' }, '')
  const file = world.write([{ amount: 1, text: world.reference('ann') }])
  const steps = [() => world.cli('import', file), () => openAccount(context(), certificate)]
  for (const step of paysFirst ? steps : steps.toReversed()) await step()
  await lose(noted)
  await world.cli('import', file)
  expect([context().applications.admittingIban(name), await world.balances()]).toEqual([confirmed, { [name]: 1 }])
})

it('a deposit pays arrears at once, and so does its note', async () => {
  const { world, lose } = await bankWithCopy()
  const text = world.reference('alice')
  const files = [world.write([{ amount: 500, text }]), world.write([{ amount: -500, text, isReversal: true }])]
  await world.cli('import', files[0])
  await world.cli('debit', 'alice', '200', '--reference', 'out')
  await world.cli('import', files[1])
  await world.cli('deposit', 'alice', '300', '--reference', 'in')
  expect(await world.balances()).toEqual({ alice: 100 })
  await lose()
  await world.cli('import', ...files)
  expect(await world.balances()).toEqual({ alice: 100 })
})
