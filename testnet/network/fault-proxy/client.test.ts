// Speaking to a fault proxy that does not answer.
import { once } from 'node:events'
import * as net from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { FaultProxyClient } from './client.ts'

test('a relay that takes a request and is silent is given up on, with a hint', async () => {
  const silent = net.createServer(socket => socket.resume()).listen(0, '127.0.0.1')
  onTestFinished(() => void silent.close())
  await once(silent, 'listening')
  const client = new FaultProxyClient(`http://127.0.0.1:${(silent.address() as net.AddressInfo).port}`, { limitMs: 50 })
  for (const asking of [() => client.links(), () => client.set([]), () => client.heal(), () => client.reset()])
    await expect(asking()).rejects.toMatchObject({ code: 'timeout', hint: expect.stringMatching(/resume relay/) })
})
