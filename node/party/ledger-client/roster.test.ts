import { expect, it, onTestFinished } from 'vitest'
import { createTestNetwork, seedOfName } from '../../testing/client.ts'
import { connectLedger } from './client.ts'

it('a client that starts refuses none of its own validators', async () => {
  const net = await createTestNetwork()
  onTestFinished(() => net.close())
  const logged = []
  const { genesis, peersFile } = net
  const client = await connectLedger({ genesis, peersFile, seed: seedOfName('bank'), log: event => logged.push(event) })
  onTestFinished(() => client.close())
  await client.ready()
  expect(logged.filter(({ kind }) => kind === 'peer_refused')).toEqual([])
})
