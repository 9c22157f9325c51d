import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { createMemoryDatabase } from '../../common/storage/memory-database.ts'
import { AuditorWorld } from '../../testing/parties/auditor.ts'
import { altered } from '../../testing/parties/homes.ts'
import { eventually, until } from '../../testing/waiting.ts'

let world: AuditorWorld
beforeEach(async () => {
  world = await AuditorWorld.start()
})
afterEach(() => world.close().finally(() => vi.restoreAllMocks()))

const spent = 'declined token_spent'

/** Opens an auditor with the default of `declineSpent`. */
async function open(w0: number, database?, name?) {
  const auditor = await world.auditor({ trust: { w0 }, declineSpent: undefined }, database, name)
  world.onClose(() => auditor.close())
  return auditor
}

it('declines a token that is queued, in a block or consumed, and charges nobody', async () => {
  const auditor = await open(400)
  const user = await world.user(300)
  const buy = async (...places) =>
    (
      await world.buy(
        auditor,
        user,
        places.map(at => user.tokens[at]),
      )
    ).said
  expect(await Promise.all([buy(0, 299), buy(1, 299)])).toEqual(['approved', spent])
  world.net.ledger.isHolding = true
  const flushed = auditor.flush()
  await until(() => world.net.ledger.waitingRecords === 1)
  expect(await buy(0)).toBe(spent)
  world.net.ledger.release()
  await flushed
  // 43 has the place of 299 in the row before.
  expect([await buy(1, 43), await buy(0), await buy(2, 299)]).toEqual(['approved', spent, spent])
  await auditor.flush()
  expect([await buy(0), await buy(1), await buy(2)]).toEqual([spent, spent, 'approved'])
  expect(auditor.trustTracker.trustState(user.key).gamma).toBe(0)
})

it('knows a consumed token before its row is on disk', async () => {
  const auditor = await open(10)
  const user = await world.user(1)
  const { spent: tokens } = auditor.queues
  const note = tokens.note.bind(tokens)
  let again
  vi.spyOn(tokens, 'note').mockImplementationOnce((...block) => {
    queueMicrotask(() => (again = world.buy(auditor, user, user.tokens)))
    return note(...block)
  })
  await world.buy(auditor, user, user.tokens)
  await auditor.flush()
  expect((await again).said).toBe(spent)
})

it('takes the tokens of a payment that the verdict has declined', async () => {
  const auditor = await open(2)
  const user = await world.user(2)
  const { digest } = await world.buy(auditor, user, [user.tokens[0], altered(user.tokens[1])])
  expect((await auditor.authorization(digest)).statement.reason).toBe('invalid_tokens')
  const again = await world.buy(auditor, user, user.tokens)
  expect((await auditor.authorization(again.digest)).statement.answer).toBe('approved')
})

it('learns from its verdict that a token was spent at another auditor', async () => {
  const [first, second] = [await open(10), await open(10, undefined, 'auditor-2')]
  const user = await world.user(1)
  for (const auditor of [first, second]) {
    expect((await world.buy(auditor, user, user.tokens)).said).toBe('approved')
    await auditor.flush()
  }
  expect((await world.buy(second, user, user.tokens)).said).toBe(spent)
})

it('deletes the rows of expired tokens', async () => {
  const auditor = await open(10, createMemoryDatabase())
  const user = await world.user(1)
  await world.buy(auditor, user, user.tokens)
  await auditor.flush()
  const { spent: tokens } = auditor.queues
  const [{ group }] = user.tokens
  const later = [{ group: { ...group, expiry: group.expiry + 2 }, index: 0 }]
  const block = { groups: [later[0].group], transactions: [{ tokens: [{ group: 0, index: 0 }] }] }
  vi.spyOn(Date, 'now').mockReturnValue(group.expiry + 1)
  await auditor.context.write([tokens.note(user.key, block, [{ index: 0, tokens: [{ use: 'consumed' }] }])])
  await eventually(() => expect(tokens.hasAny(user.key, user.tokens, undefined)).toBe(false))
  expect(tokens.hasAny(user.key, later, undefined)).toBe(true)
})
