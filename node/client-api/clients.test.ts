import { expect, it, vi } from 'vitest'
import { encodeClientFrame } from '../../proto/wire/codec.ts'
import { FairQueue } from '../mempool/fair-queue.ts'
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
