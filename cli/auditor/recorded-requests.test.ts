// Somebody repeats a vendor's request from before the auditor's start. A lost store may have approved it, so a decline
// could convict the auditor.
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { AuditorWorld, said } from '../testing/auditor.ts'
import { altered } from '../testing/homes.ts'
import { Queues } from './queues.ts'

let world: AuditorWorld
beforeEach(async () => {
  world = await AuditorWorld.start()
})
afterEach(() => {
  vi.restoreAllMocks()
  return world.close()
})

it.for([
  ['bank_limit', { limits: { banks: { bank: '0' } } }],
  ['no_account', { requireAccount: true }],
  ['deadline_passed', {}],
] as const)('is declined as %s only when the vendor asks again', async ([reason, settings]) => {
  const user = await world.user(1)
  const recordedAt = Date.now() - 1_000
  const auditor = await world.auditor(settings)
  world.onClose(() => auditor.close())
  const payment = world.pay(user, reason === 'no_account' ? user.tokens.map(altered) : user.tokens)
  if (reason === 'deadline_passed')
    vi.spyOn(auditor.queues, 'place').mockImplementationOnce((...given) => {
      // the clock ticks after the first check
      vi.spyOn(Date, 'now').mockReturnValue(payment.details.deadline + 1)
      Queues.prototype.place.apply(auditor.queues, given)
    })
  const presented = world.presented(user, payment)
  const ask = (askedAt: number) =>
    auditor.intake.present({ ...presented, askedAt }, world.vendor.certificate).then(said)
  await expect(ask(recordedAt)).rejects.toMatchObject({ code: 'too_early' })
  expect(await ask(Date.now())).toBe(`declined ${reason}`)
})
