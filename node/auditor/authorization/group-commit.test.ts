import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { AuditorWorld } from '../../testing/parties/auditor.ts'
import { until } from '../../testing/waiting.ts'
import { GroupCommit } from './group-commit.ts'

let world: AuditorWorld
beforeEach(async () => {
  world = await AuditorWorld.start()
})
afterEach(() => world.close().finally(() => vi.restoreAllMocks()))

/** Starts an auditor with W = 8, and users who have so many tokens in their queues. */
async function withQueues(groupCommit: boolean, queued: number[]) {
  // Each payment counts as very many, as under heavy load.
  const { notePayment } = GroupCommit.prototype
  vi.spyOn(GroupCommit.prototype, 'notePayment').mockImplementation(function (tokens) {
    notePayment.call(this, tokens * 1e6)
  })
  const auditor = await world.auditor({ trust: { w0: 8 }, groupCommit })
  world.onClose(() => auditor.close())
  const users = []
  for (const tokens of queued) {
    const user = await world.user(16)
    await world.buy(auditor, user, user.tokens.slice(0, tokens))
    users.push(user)
  }
  world.net.ledger.isHolding = true
  /** Has one more user fill a block, and wait for it. */
  const fillBlock = async () => {
    world.net.ledger.isHolding = false
    const user = await world.user(8)
    world.net.ledger.isHolding = true
    expect((await world.buy(auditor, user, user.tokens)).said).toMatch(/^pending/)
  }
  const sent = () => users.map(({ key }) => auditor.queues.state(key)!.block?.tokens ?? 0)
  return { auditor, users, fillBlock, sent }
}

it('sends nearly full queues with a block that a payment waits for, and nobody waits for those', async () => {
  const { auditor, users, fillBlock, sent } = await withQueues(true, [5, 6, 7])
  expect(sent()).toEqual([0, 0, 0])
  await fillBlock()
  expect(sent()).toEqual([0, 6, 7])
  await until(() => world.net.ledger.waitingRecords === 3)
  expect((await world.buy(auditor, users[1], users[1].tokens.slice(6, 7))).said).toBe('approved')
  world.net.ledger.release()
  await until(() => auditor.queues.decidedBlocks === 3)
  expect(users.map(({ key }) => auditor.queues.state(key)!.queuedTokens)).toEqual([5, 1, 0])
})

it('sends only blocks of W tokens without the setting', async () => {
  const { fillBlock, sent } = await withQueues(false, [6, 7])
  await fillBlock()
  expect(sent()).toEqual([0, 0])
})

it('sends no queue of a user who has used up their share of the ledger', async () => {
  const { auditor, users, fillBlock, sent } = await withQueues(true, [6, 7])
  vi.spyOn(auditor.context.shares, 'has').mockImplementation(name => name !== users[0].key)
  await fillBlock()
  expect(sent()).toEqual([0, 7])
})

it('sends nothing along with a flush', async () => {
  const { auditor, users, sent } = await withQueues(true, [6, 7])
  const flushed = auditor.queues.flush(users[0].key)
  expect(sent()).toEqual([6, 0])
  world.net.ledger.release()
  await flushed
})

it.each([
  [500, 0, 0],
  [1_000, 0, 5],
  [1_000, 200, 2],
  [1_000, 5_000, 0],
  [50_000, 0, 25],
])('after payments of %i tokens and %i ms, %i queues of 80 tokens go along', (tokens, ms, count) => {
  const clock = vi.spyOn(performance, 'now').mockReturnValue(0)
  const group = new GroupCommit()
  const users = Array.from({ length: 30 }, (_, at) => `user-${at}`)
  for (const user of ['first', ...users]) group.noteQueue(user, 80, { blockSize: 100, held: [] })
  group.notePayment(tokens)
  clock.mockReturnValue(ms)
  const taken = group.takeAlong('first')
  clock.mockRestore()
  expect(taken).toEqual(users.slice(0, count))
})
