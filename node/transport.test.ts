import { expect, it, onTestFinished, vi } from 'vitest'
import { Fetcher } from './sync/fetcher.ts'
import { TestNetwork } from './testing/network.ts'
import { eventually } from './testing/waiting.ts'
import { Transport } from './transport.ts'

it('wakes fetches when a peer can be asked, which is after its link is up', async () => {
  const net = await TestNetwork.create()
  onTestFinished(() => net.close().finally(() => void vi.restoreAllMocks()))
  const transports = vi.spyOn(Transport.prototype, 'start').mock.contexts as Transport[]
  const { wake } = Fetcher.prototype
  let reachable: number[] = []
  vi.spyOn(Fetcher.prototype, 'wake').mockImplementation(function (this: Fetcher) {
    reachable = transports.flatMap(transport => transport.reachable())
    wake.call(this)
  })
  await net.start(0, 1)
  await eventually(() => expect(reachable).toEqual([1, 0]))
})
