import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { returnToJson } from '../../../proto/payment/payment.ts'
import { signedCall } from '../../platform/http/client.ts'
import { createMemoryDatabase } from '../../platform/storage/memory-database.ts'
import { AuditorWorld } from '../../testing/parties/auditor.ts'
import { altered, returnWith } from '../../testing/parties/homes.ts'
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

it('notes as returned only tokens of the caller that a bank has signed', async () => {
  const auditor = await open(10)
  const [user, other] = [await world.user(2), await world.user(1)]
  const peer = { base: await world.serveAuditor(auditor), name: 'auditor', role: 'auditor' }
  const report = ({ identity }, tokens) => {
    const body = returnToJson(returnWith(identity.network, identity.key, tokens))
    return signedCall({ identity, checks: auditor.checks }, peer, 'POST', '/returns', body).catch(error => error.code)
  }
  const [first, second] = user.tokens
  expect(await report(other, [first])).toBe('holder_mismatch')
  expect(await report(user, [first, { ...first, index: 256 }])).toBe('bad_signature')
  expect(await report(user, [{ ...first, group: { ...first.group, bank: '00'.repeat(32) } }])).toBe('bad_signature')
  expect(await report(user, [second])).toEqual({})
  const buy = async token => (await world.buy(auditor, user, [token])).said
  expect([await buy(first), await buy(second)]).toEqual(['approved', spent])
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
