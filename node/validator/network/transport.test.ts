import { expect, it, onTestFinished, vi } from 'vitest'
import { createBlock, signProposal } from '../../../proto/chain.ts'
import { zeroDigest } from '../../../proto/crypto/hash.ts'
import { digestOfName } from '../../../proto/testing/fixtures.ts'
import * as stores from '../../platform/storage/level-database.ts'
import { keyOf, TestNetwork } from '../../testing/network.ts'
import { Hand } from '../../testing/records.ts'
import { Stall } from '../../testing/stall.ts'
import { eventually, until } from '../../testing/waiting.ts'
import { type SentMessage, sentMessages } from '../monitoring/traffic.ts'
import { ConsensusLoop } from '../replica/consensus-loop.ts'
import { Fetcher } from '../sync/fetcher.ts'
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

it('tells subscribers of each message that it sends, and counts the same', async () => {
  const net = await TestNetwork.create({ validators: 2 })
  const sent: SentMessage[] = []
  const note = (message: unknown) => void sent.push(message as SentMessage)
  sentMessages.subscribe(note)
  onTestFinished(() => net.close().finally(() => void [sentMessages.unsubscribe(note), vi.restoreAllMocks()]))
  const transports = vi.spyOn(Transport.prototype, 'start').mock.contexts as Transport[]
  await net.start(0)
  await net.start(1)
  await (await net.client('bank')).submit(new Hand(net, 'bank').publication(1, 'ann').signed)
  const [from, to] = [net.validator(0).name, [net.validator(1).name]]
  expect(sent).toContainEqual(expect.objectContaining({ from, to, kind: 'vote', view: expect.any(Number) }))
  expect(sent.map(({ kind }) => kind)).toEqual(expect.arrayContaining(['proposal', 'gossip', 'request', 'answer']))
  for (const [kind, total] of transports[0]!.traffic.totals) {
    const own = sent.filter(message => message.from === from && message.kind === kind)
    expect(total).toEqual({ messages: own.length, bytes: own.reduce((sum, { bytes }) => sum + bytes, 0) })
  }
})

it('a validator whose disk stalls says so, keeps little of a flood, and goes on afterwards', async () => {
  // with two, each needs the other's link for every block
  const net = await TestNetwork.create({ validators: 2 })
  onTestFinished(() => net.close().finally(() => void vi.restoreAllMocks()))
  const transports = vi.spyOn(Transport.prototype, 'start').mock.contexts as Transport[]
  const opened = vi.spyOn(stores, 'openLevelDatabase')
  await net.start(0)
  await net.start(1)
  const [bank, issuer, flooder] = [await net.client('bank'), new Hand(net, 'bank'), transports[1]!]
  await bank.submit(issuer.publication(1, 'ann').signed)
  const stall = new Stall(await opened.mock.results[0]!.value)
  const decided = bank.submit(issuer.publication(1, 'ann').signed)
  const stalled = { state: 'stalled', reason: expect.stringContaining('its disk') }
  await eventually(() => expect(net.validator(0).status()).toMatchObject(stalled), 10_000)

  const header = { network: net.network, height: 9, view: 999, parent: zeroDigest, parentOutcome: zeroDigest, time: 1 }
  const block = createBlock(
    header,
    Array.from({ length: 1_024 }, (_, at) => digestOfName(String(at))),
  )
  const signature = signProposal(net.network, block, keyOf('v1'))
  const proposal = { block, signature, parentCertificate: undefined, nullifications: [] }
  const [queued, admitted] = [
    vi.spyOn(ConsensusLoop.prototype, 'pushFrom'),
    vi.spyOn(ConsensusLoop.prototype, 'admits'),
  ]
  for (let copy = 0; copy < 200; copy++) flooder.send(0, { type: 'proposal', proposal })
  await until(() => admitted.mock.results.some(({ value }) => !value))
  await until(() => queued.mock.calls.some(([, { type }]) => type === 'linkUp'))
  // 4 MiB
  expect(queued.mock.calls.filter(([, { type }]) => type === 'proposal').length).toBeLessThan(140)
  stall.end()
  await decided
  await until(() => net.validator(0).status().state === 'voting')
})
