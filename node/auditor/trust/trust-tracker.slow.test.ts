import { expect, it, onTestFinished, vi } from 'vitest'
import { toHex } from '../../../proto/bytes.ts'
import type { LedgerClient, VerifiedAnswer } from '../../party/ledger-client/types.ts'
import { AuditorWorld } from '../../testing/parties/auditor.ts'
import { openAuditorHome } from '../home.ts'
import { TrustTracker } from './trust-tracker.ts'

it('keeps only so many users in memory, however many keys another auditor invents', async () => {
  const world = await AuditorWorld.start()
  const auditor = await world.auditor({})
  onTestFinished(() => auditor.close().then(() => world.close()))
  const { trust } = auditor.context
  const keyOf = (number: number): Uint8Array => Buffer.from(number.toString(16).padStart(64, '0'), 'hex')
  const answers = Array.from({ length: 100_001 }, (_, number) => {
    const user = { key: keyOf(number), sequence: 1, gammaBefore: 0, gammaAfter: 1 }
    return { verdict: { user } } as VerifiedAnswer
  })
  const client = {
    height: async () => 1_000,
    async *follow() {
      yield* [
        { height: 999, answers },
        { height: 1_000, answers: [] },
      ]
    },
  }
  // the proofs of their blocks are of no interest here
  trust.putStep = () => trust.putHeight(0)
  const tracker = await TrustTracker.open(auditor.context, client as unknown as LedgerClient)
  await tracker.catchUp()
  const read = vi.spyOn(trust, 'trustState')
  expect(tracker.trustState(toHex(keyOf(7)))).toMatchObject({ sequence: 1, gamma: 1 })
  expect(read).toHaveBeenCalledOnce()
  const next = (gammaBefore: number, refusal?: string) =>
    ({ verdict: { refusal, user: { key: keyOf(7), sequence: 2, gammaBefore, gammaAfter: 2 } } }) as VerifiedAnswer
  // neither a refused block counts, nor one that does not follow from the last
  expect(tracker.take(next(1, 'gap')).operations).toEqual([])
  expect(() => tracker.take(next(0))).toThrow(expect.objectContaining({ code: 'store_corrupt' }))
  // a validator can change the order of a block's records, and none of them comes again
  tracker.take({ verdict: { user: { key: keyOf(7), sequence: 3, gammaBefore: 2, gammaAfter: 5 } } } as VerifiedAnswer)
  tracker.take(next(1))
  expect(tracker.trustState(toHex(keyOf(7)))).toMatchObject({ sequence: 3, gamma: 5 })
})

it('gives no credit after a start while it does not know the W that follows from its last block', async () => {
  const world = await AuditorWorld.start()
  onTestFinished(() => world.close())
  const home = openAuditorHome(world.home({ trust: { w0: 2 } }))
  const user = await world.user(3)
  // as if a block of another auditor came before its own, and the validators that it follows did not have that yet
  const lagging = vi.spyOn(TrustTracker.prototype, 'take').mockReturnValue({ operations: [] })
  onTestFinished(() => lagging.mockRestore())
  const before = await world.auditorAt(home)
  await before.authorization((await world.buy(before, user, user.tokens.slice(0, 2))).digest)
  await before.close()

  const after = await world.auditorAt(home)
  onTestFinished(() => after.close())
  expect((await world.buy(after, user, user.tokens.slice(2))).said).toBe('pending')
})
