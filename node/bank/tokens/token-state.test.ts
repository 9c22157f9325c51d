import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest'
import { paymentDigest, returnTo, returnToJson } from '../../../proto/payment/payment.ts'
import { signPayload } from '../../../proto/token.ts'
import type { Identity } from '../../platform/http/identity.ts'
import { ServedBank } from '../../testing/parties/bank-service.ts'
import { returnWith } from '../../testing/parties/homes.ts'
import { eventually } from '../../testing/waiting.ts'
import { BankStore } from './store.ts'

let served: ServedBank

beforeAll(async () => {
  served = await ServedBank.start()
})

afterAll(async () => {
  expect(await served.close()).toEqual([])
})

it('a bank tells a holder what it knows of the own tokens', async () => {
  const [alice, bob] = [await served.party('user', 5n), await served.party('user', 5n)]
  const { tokens } = await served.withdraw(alice, 3)
  const serials = tokens.map(({ group, index }) => `bank-${group.publication}-${index}`)
  const ask = async (by: Identity, asked = serials): Promise<string[]> => {
    const { states } = await served.ask<{ states: Record<string, string> }>(by, 'POST', '/tokens/state', {
      serials: asked,
    })
    return asked.map(serial => states[serial]!)
  }
  expect(await ask(alice)).toEqual(['unknown', 'unknown', 'unknown'])
  const { network } = served.net.ledger
  served.net.ledger.isHolding = true
  // the second waits for the first, and has no record yet
  const returning = tokens
    .slice(0, 2)
    .map(token => served.ask(alice, 'POST', '/returns', returnToJson(returnWith(network, alice.key, [token]))))
  await eventually(async () => expect(await ask(alice)).toEqual(['queued', 'queued', 'unknown']))
  served.net.ledger.release()
  await Promise.all(returning)
  expect(await ask(alice)).toEqual(['consumed', 'consumed', 'unknown'])
  await expect(ask(bob)).rejects.toMatchObject({ code: 'holder_mismatch' })
  await expect(ask(alice, ['bank-99-0'])).rejects.toMatchObject({ code: 'not_found' })
})

it('holders who share a publication hear only of their own part', async () => {
  const [alice, bob] = [await served.party('user', 2n), await served.party('user')]
  const { publication } = (await served.withdraw(alice, 2)).withdrawn
  // whether orders meet in a publication depends on the disk's speed
  const stored = BankStore.prototype.publication
  const read = vi.spyOn(BankStore.prototype, 'publication').mockImplementation(function (this: BankStore, number) {
    const issued = stored.call(this, number)!
    const shares = [alice, bob].map(({ key }, start) => ({
      ...issued.shares[0]!,
      holder: key.publicKey,
      start,
      count: 1,
    }))
    return { ...issued, shares }
  })
  onTestFinished(() => read.mockRestore())
  const ask = ({ key }: Identity) => served.bank.tokenStates(key.publicKey, [`bank-${publication}-1`])
  expect(Object.values(await ask(bob))).toEqual(['unknown'])
  await expect(ask(alice)).rejects.toMatchObject({ code: 'holder_mismatch' })
})

it('a return costs the bank one reading of each publication, however its tokens are grouped', async () => {
  const mallory = await served.party('user', 20n)
  const { tokens } = await served.withdraw(mallory, 20)
  const regrouped = tokens.map(token => ({ ...token, group: { ...token.group } }))
  const unsigned = {
    ...returnTo('bank', Date.now()),
    tokens: regrouped.with(19, { ...tokens[19]!, signature: tokens[0]!.signature }),
  }
  const signature = signPayload(paymentDigest(served.net.ledger.network, unsigned), mallory.key)
  const read = vi.spyOn(BankStore.prototype, 'publication')
  await expect(served.bank.returnTokens({ ...unsigned, signature })).rejects.toMatchObject({ code: 'not_found' })
  expect(read).toHaveBeenCalledTimes(1)
  read.mockRestore()
})
