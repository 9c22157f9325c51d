// Somebody repeats a vendor's request from before the auditor's start. A lost store may have answered it, so any answer
// could convict the auditor.
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import type { PresentedPayment } from '../../../proto/payment/payment.ts'
import { AuditorWorld, said, type TestUser } from '../../testing/parties/auditor.ts'
import { altered } from '../../testing/parties/homes.ts'
import { until } from '../../testing/waiting.ts'
import type { Auditor } from '../auditor.ts'
import { Queues } from '../authorization/queues.ts'

let world: AuditorWorld
beforeEach(async () => {
  world = await AuditorWorld.start()
})
afterEach(() => {
  vi.restoreAllMocks()
  return world.close()
})

async function restart(first: Auditor): Promise<Auditor> {
  await first.close()
  const auditor = await world.auditorAt(first.home)
  world.onClose(() => auditor.close())
  return auditor
}

const ask = ({ intake }: Auditor, user: TestUser, payment: PresentedPayment, askedAt: number): Promise<string> =>
  intake.present({ ...world.presented(user, payment), askedAt }, world.vendor.certificate).then(said)

it.for([
  ['approved', {}],
  ['pending', { trust: { w0: 1 } }],
  ['declined bank_limit', { limits: { banks: { bank: '0' } } }],
  ['declined no_account', { requireAccount: true }],
  ['declined deadline_passed', {}],
] as const)('is answered with "%s" only when the vendor asks again', async ([answer, settings]) => {
  const user = await world.user(2)
  const first = await world.auditor(settings)
  const payment = world.pay(user, answer.endsWith('no_account') ? user.tokens.map(altered) : user.tokens)
  const auditor = await restart(first)
  if (answer.endsWith('deadline_passed'))
    vi.spyOn(auditor.queues, 'place').mockImplementationOnce((...given) => {
      // the clock ticks after the first check
      vi.spyOn(Date, 'now').mockReturnValue(payment.details.deadline + 1)
      Queues.prototype.place.apply(auditor.queues, given)
    })
  await expect(ask(auditor, user, payment, payment.time - 2)).rejects.toMatchObject({ code: 'too_early' })
  expect(await ask(auditor, user, payment, Date.now())).toBe(answer)
})

it('does not hold up a later payment at a vendor whose clock is behind', async () => {
  const user = await world.user(1)
  const auditor = await restart(await world.auditor({}))
  await until(() => Date.now() > auditor.context.startedAt + auditor.home.genesis.timing.driftMs + 2)
  expect(await ask(auditor, user, world.pay(user, user.tokens), Date.now() - 60_000)).toBe('approved')
})
