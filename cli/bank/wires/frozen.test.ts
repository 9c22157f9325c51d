// Decisions about wires that would take money from a frozen account.
import { expect, it } from 'vitest'
import { withFiles } from './testing/files.ts'
import { asNotification } from './testing/statements.ts'

async function frozenWorld() {
  const world = await withFiles()
  return {
    ...world,
    freeze: () => world.cli('freeze', 'alice', '--reason', 'court order'),
    idOf: async (amount: string) => (await world.cli('unmatched', '--all')).find(of => of.amount === amount).id,
    refused: async (...args: string[]) => (await world.refusal(...args, '--decisions', world.decisions, '--yes')).code,
  }
}

it('BL1: no correction takes a credit, or a part of a sum, from a frozen account', async () => {
  const { cli, day, keep, text, to, freeze, idOf, refused, decide, balances, books } = await frozenWorld()
  const sum = { amount: 3, bankReference: 'SUM' }
  await cli('import', day(11, 0, [to('alice', 10), { ...sum, details: [] }]))
  const ids = [await idOf('10'), await idOf('3')]
  await cli('import', keep(asNotification(text(11, 0, [{ ...sum, details: [to('kiosk', 2), to('alice', 1)] }]))))
  await freeze()
  for (const id of ids)
    for (const [command, ...rest] of [['send-back'], ['assign', 'kiosk'], ['assign', '--own']])
      expect(await refused(command, id, ...rest, '--correct')).toBe('account_frozen')
  expect(await balances()).toEqual({ alice: 11, kiosk: 2 })
  await cli('unfreeze', 'alice', '--reason', 'lifted')
  await decide('send-back', ids[0], '--correct')
  expect(await balances()).toEqual({ alice: 1, kiosk: 2 })
  await books()
})

it('BL1: a frozen account is charged only what the real bank has taken back, and still gets credits', async () => {
  const { cli, day, to, freeze, idOf, refused, decide, balances } = await frozenWorld()
  await cli(
    'import',
    day(11, 0, [to('alice', 10), { amount: -4, text: 'rent' }, { amount: -3, isReversal: true }, { amount: 1 }]),
  )
  await freeze()
  expect(await refused('assign', await idOf('-4'), 'alice')).toBe('account_frozen')
  await decide('assign', await idOf('-3'), 'alice')
  await decide('assign', await idOf('1'), 'alice')
  expect(await balances()).toEqual({ alice: 8 })
})

it('BL1: a restore repeats a correction that came before the freeze', async () => {
  const { cli, day, to, freeze, idOf, decide, decisions, backUp, balances } = await frozenWorld()
  await cli('import', day(11, 0, [to('alice', 10)]))
  const putBack = backUp()
  await decide('assign', await idOf('10'), 'kiosk', '--correct')
  putBack()
  await freeze()
  await cli('import', decisions)
  expect(await balances()).toEqual({ kiosk: 10 })
})
