// A wallet that has much to catch up on asks for it in parts that a slow link can carry in time.
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { toHex } from '../../proto/bytes.ts'
import { MupibError } from '../../proto/errors.ts'
import { revoke } from '../testing/parties/bank.ts'
import { PartyWorld } from '../testing/parties/party-world.ts'
import { until } from '../testing/waiting.ts'
import { Counterparties } from './counterparties.ts'
import { beginReturns } from './returns.ts'

let world: PartyWorld
beforeEach(async () => {
  world = await PartyWorld.start()
  await world.auditor(5)
})
afterEach(async () => {
  vi.restoreAllMocks()
  await world.close()
})

it('repeats open orders one at a time, and waits only once for a bank that is silent', async () => {
  const wallet = await world.wallet('alice', 3)
  const { bank } = Counterparties.prototype
  const calls = vi.spyOn(Counterparties.prototype, 'bank').mockRejectedValue(new MupibError('timeout', 'silent'))
  for (let order = 0; order < 3; order++) await expect(wallet.withdraw(1)).rejects.toThrow('silent')
  calls.mockClear()
  expect((await wallet.recover()).outcomes.map(({ problem }) => problem?.code)).toEqual(Array(3).fill('timeout'))
  expect(calls).toHaveBeenCalledOnce()
  const tokensBefore: number[] = []
  calls.mockImplementation(function (this: Counterparties, ...call) {
    tokensBefore.push(wallet.state.tokens.size)
    return bank.apply(this, call)
  })
  await wallet.recover()
  expect([tokensBefore, wallet.balance().tokens]).toEqual([[0, 1, 2], 3])
})

it('repeats the parts of a return one at a time, the smallest first, and beside its orders', async () => {
  const wallet = await world.wallet('alice', 4)
  await wallet.withdraw(3)
  const calls = vi.spyOn(Counterparties.prototype, 'bank').mockRejectedValue(new MupibError('timeout', 'silent'))
  await expect(wallet.withdraw(1)).rejects.toThrow('silent')
  await beginReturns(wallet, 2)
  const [small] = await beginReturns(wallet, 1)
  calls.mockClear()
  await wallet.recover()
  expect(calls.mock.calls.map(([, [, path]]) => path).sort()).toEqual(['/returns', '/withdrawals'])
  expect(JSON.stringify(calls.mock.calls)).toContain(toHex(small!.payment.signature))
  calls.mockRestore()
  expect((await wallet.recover()).outcomes.slice(1)).toMatchObject([2, 1].map(refunded => ({ entry: { refunded } })))
})

it('gets revocations in small pages', async () => {
  const revoked = Array.from({ length: 70 }, (_, at) => at.toString(16).padStart(64, 'f'))
  const wallet = await world.wallet('alice', 1)
  revoke(world.net, ...revoked)
  await until(() => world.bank.members.head('revocation').number === revoked.length, 10_000)
  expect(world.bank.members.after('revocation', 0)!.records).toHaveLength(64)
  await wallet.withdraw(1)
  expect(revoked.filter(fingerprint => !wallet.home.members.isDead(fingerprint))).toEqual([])
})
