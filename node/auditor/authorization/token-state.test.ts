import { afterEach, expect, it, vi } from 'vitest'
import { serviceNamed } from '../../party/services.ts'
import { signedCall } from '../../platform/http/client.ts'
import { CertificateChecks, type Identity } from '../../platform/http/identity.ts'
import { RateLimiter } from '../../platform/http/shares.ts'
import { atMost } from '../../platform/runtime/timers.ts'
import { identify } from '../../testing/parties/bank.ts'
import { PartyWorld } from '../../testing/parties/party-world.ts'

let world: PartyWorld | undefined

afterEach(() => world?.close())

it('an auditor tells a user what it knows of the own tokens, and nobody what it knows of others', async () => {
  world = await PartyWorld.start()
  const auditor = await world.auditor(10)
  await world.till('kiosk')
  const wallet = await world.wallet('alice', 4)
  const { publication } = await wallet.withdraw(4)
  const pay = (price: bigint) => wallet.pay({ vendor: 'kiosk', item: 'newspaper', price })
  const serials = [0, 1, 2, 3].map(index => `bank-${publication}-${index}`)
  const peer = serviceNamed(wallet.home.servicesFile, 'auditor', 'auditor')
  const ask = async (identity: Identity, asked = serials): Promise<string[]> => {
    const caller = { identity, checks: new CertificateChecks(identity.roots) }
    const body = { serials: asked }
    const reply = await signedCall<{ states: Record<string, string> }>(caller, peer, 'POST', '/tokens/state', body)
    return asked.map(serial => reply.states[serial]!)
  }
  const alice = await identify(world.net, 'user', 'alice')
  await pay(2n)
  // its empty store may have been a lost one
  expect(await ask(alice)).toEqual(['queued', 'queued', 'unsure', 'unsure'])
  await auditor.context.store.write([auditor.context.store.putRecovery({ at: 0, isComplete: true })])
  expect(await ask(alice)).toEqual(['queued', 'queued', 'unknown', 'unknown'])
  // asked while the verdict is on its way to the disk, it does not call them unknown
  const { store } = auditor.context
  const write = store.write.bind(store)
  const answered = vi.spyOn(store, 'putBlockAnswer')
  let during: Promise<string[]> | undefined
  vi.spyOn(store, 'write').mockImplementation(async operations => {
    if (answered.mock.calls.length > 0) during ??= ask(alice)
    if (during !== undefined) await atMost(300, during)
    return write(operations)
  })
  await auditor.queues.flush()
  expect(await during).toEqual(['consumed', 'consumed', 'unknown', 'unknown'])
  await pay(1n)
  expect(await ask(alice)).toEqual(['consumed', 'consumed', 'queued', 'unknown'])
  expect(await ask(await identify(world.net, 'user', 'bob'))).toEqual(['unknown', 'unknown', 'unknown', 'unknown'])
  // each publication is looked up, and the caller pays for that
  const many = Array.from({ length: 2_048 }, (_, publication) => `bank-${publication + 1}-0`)
  const spent = vi.spyOn(RateLimiter.prototype, 'spend')
  await ask(alice, many)
  expect(spent.mock.calls.map(([, units]) => units)).toContain(4_096)
  spent.mockRestore()
  await expect(ask(alice, ['nobank-1-1'])).rejects.toMatchObject({ code: 'not_found' })
  await expect(ask(await identify(world.net, 'vendor', 'kiosk'))).rejects.toMatchObject({ code: 'wrong_role' })
})
