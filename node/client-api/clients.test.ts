import { expect, it, vi } from 'vitest'
import { MupibError } from '../../proto/errors.ts'
import { zeroDigest } from '../../proto/hash.ts'
import { type ClientMessage, decodeClientFrame, encodeClientFrame } from '../../proto/wire/codec.ts'
import { FairQueue } from '../mempool/fair-queue.ts'
import { networkLimits } from '../p2p/limits.ts'
import type { Session } from '../p2p/sessions.ts'
import { Clients, type ClientsPorts } from './clients.ts'

it('does no work for a session that ended while its frames waited', async () => {
  const status = vi.fn()
  const clients = new Clients({ inbox: new FairQueue(5), status } as Partial<ClientsPorts> as ClientsPorts)
  const session = { peerId: 'mallory', isOpen: true, bufferedBytes: 0 }
  const handled = clients.open(session as Session).onFrame(encodeClientFrame({ id: 1, type: 'queryStatus' }))
  session.isOpen = false
  await handled
  expect(status).not.toHaveBeenCalled()
})

/** Opens a session. Returns a function that sends a request, and returns what has come back since. */
function sessionWith(ports: object) {
  const inbox = { run: async (_: string, task: () => unknown) => task() }
  const sent: Uint8Array[] = []
  const session = { isOpen: true, bufferedBytes: 0, send: (frame: Uint8Array) => sent.push(frame) }
  const { onFrame } = new Clients({ inbox, ...ports } as unknown as ClientsPorts).open(session as unknown as Session)
  return async (id: number, message: ClientMessage) => {
    await onFrame(encodeClientFrame({ id, ...message }))
    await new Promise(resolve => setImmediate(resolve))
    return sent.splice(0).map(decodeClientFrame)
  }
}

it.each([
  [new MupibError('store_corrupt', 'in /secret'), { code: 'stopped', message: 'this validator has to stop' }],
  [new TypeError('in /secret'), { code: 'bug', message: 'a bug' }],
])('reports a failure of its own, and tells the client nothing about it: %s', async (error, told) => {
  const failed = vi.fn()
  const status = (): never => {
    throw error
  }
  expect(await sessionWith({ status, failed })(1, { type: 'queryStatus' })).toMatchObject([told])
  expect(failed).toHaveBeenCalledExactlyOnceWith(error)
})

it('counts a waiting request once however often it is repeated, and no longer once it is cancelled', async () => {
  const ask = sessionWith({ admission: { take: () => ({ state: 'held', signed: { digest: zeroDigest } }) } })
  const submit = { type: 'submit', record: Uint8Array.of(1), sentToAll: true, answer: true } as const
  const most = networkLimits.sessionWaits
  const ids = Array.from({ length: most }, (_, i) => i + 1)
  expect((await Promise.all([1, ...ids].map(id => ask(id, submit)))).flat()).toEqual([])
  expect(await ask(most + 1, submit)).toMatchObject([{ code: 'rate_limited' }])
  await ask(1, { type: 'cancel' })
  expect(await ask(most + 1, submit)).toEqual([])
})

it('starts a follower anew that asks again under its id, however often', async () => {
  const chain = { mustHave: () => ({ block: { records: [] } }) }
  const ask = sessionWith({ chain, status: () => ({ height: 2 }) })
  for (let i = 0; i <= networkLimits.sessionFollows; i++)
    expect(await ask(1, { type: 'follow', fromHeight: 1, kinds: ['publication'] })).toEqual([
      { id: 1, type: 'followed', height: 2 },
    ])
})
