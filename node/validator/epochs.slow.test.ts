// Running validators across changes of their list.
import { rmSync } from 'node:fs'
import { expect, it, onTestFinished, vi } from 'vitest'
import { verifyAnswer } from '../../proto/answer.ts'
import { newestRules } from '../../proto/charter/charter.ts'
import { peerIdOf } from '../../proto/crypto/peer-id.ts'
import { answerFromJson } from '../../proto/proof.ts'
import { approvedCharter, changeValidators, epochsOfNetwork, submitCharter } from '../testing/charters.ts'
import { keyOf, TestNetwork } from '../testing/network.ts'
import { RawClient } from '../testing/peers.ts'
import { Hand } from '../testing/records.ts'
import { eventually, until } from '../testing/waiting.ts'
import { Transport } from './network/transport.ts'
import { ConsensusLoop } from './replica/consensus-loop.ts'

async function network(validators = 4, timing = {}) {
  const net = await TestNetwork.create({ validators, timing })
  const blamed = vi.spyOn(Transport.prototype, 'blame')
  onTestFinished(async () => {
    const blames = [...blamed.mock.calls]
    await net.close().finally(() => void vi.restoreAllMocks())
    expect(blames).toEqual([])
  })
  const issuer = new Hand(net, 'bank')

  /** Has a record decided through one node, and returns what its answer proves. */
  async function decide(at: number) {
    const { signed } = issuer.publication(1, 'ann')
    const client = await RawClient.open(net, 'bank', net.validator(at))
    await until(() => client.ups > 0)
    client.send({ id: 1, type: 'submit', record: signed.bytes, sentToAll: false, answer: true })
    await until(() => client.of('answer').length > 0)
    await client.close()
    return verifyAnswer(client.of('answer')[0]!.answer, net.network, await epochsOfNetwork(net))
  }

  const shows = (nodes: number[], status: object) =>
    eventually(() => {
      for (const node of nodes) expect(net.validator(node).status()).toMatchObject(status)
    }, 20_000)

  /** Has a record decided in an epoch, and waits until all these nodes hold the same block. */
  async function agree(nodes: number[], epoch: number) {
    const proved = await decide(nodes[0]!)
    expect(proved.epoch).toBe(epoch)
    await eventually(async () => {
      for (const node of nodes) expect((await net.get(node, `/blocks/${proved.height}`)).digest).toBe(proved.block)
    }, 20_000)
  }

  const stop = async (...nodes: number[]) => {
    for (const node of nodes) await net.stopValidator(node)
  }
  return { net, decide, shows, agree, stop }
}

const names = (...nodes: number[]) => nodes.map(node => `v${node}`)

it('a newcomer waits, follows as an observer, and then takes the place of a validator, which retires', async () => {
  const { net, decide, shows, agree, stop } = await network()
  net.addNode(4)
  await net.start(0, 1, 2, 3, 4)
  const first = await decide(0)
  await shows([4], { state: 'following', height: 0, reason: expect.stringContaining('non-voting node') })

  await changeValidators(net, { standbys: ['v4'] })
  await shows([4], { state: 'standby', standby: true, epoch: 1, caughtUp: true })
  await shows([0], { state: 'voting', epoch: 1, validators: names(0, 1, 2, 3), standbys: ['v4'] })
  await agree([4, 0, 1, 2, 3], 1)

  await changeValidators(net, { validators: names(4, 1, 2, 3), standbys: [] })
  await shows([0], { state: 'retired', epoch: 2 })
  await stop(0, 1)
  await agree([4, 2, 3], 2)

  const { proof } = await net.get(4, `/records/${first.digest}`)
  const anew = verifyAnswer(answerFromJson(proof), net.network, await epochsOfNetwork(net))
  expect(anew).toMatchObject({ epoch: 2, height: first.height })
  const metrics = await (await fetch(`${net.validator(4).http}/metrics`)).text()
  expect(metrics).toContain('mupib_epoch 2')
})

it('a node that only the peers file names gets no block, and is cut off once the file drops it', async () => {
  const { net, decide } = await network(1)
  net.addNode(1)
  await net.start(0, 1)
  const isLinked = () => (net.validator(1).status().peers as { connected: boolean }[])[0]!.connected
  await until(isLinked)
  await decide(0)
  net.setAddresses(1, [])
  await until(() => !isLinked())
  expect(net.validator(1).status()).toMatchObject({ height: 0, pendingRecords: 0 })
})

it('an observer does not count toward a quorum', async () => {
  const { net, shows, stop } = await network(2)
  net.addNode(2)
  await net.start(0, 1, 2)
  await changeValidators(net, { standbys: ['v2'] })
  await shows([2], { state: 'standby' })
  await stop(1)
  await shows([0], { state: 'stalled', reason: 'it hears 1 of 2 validators, itself included; 2 are needed' })
})

it('hands over to a disjoint list, which a straggler and a retired validator find after two epochs', async () => {
  const { net, decide, shows, agree, stop } = await network()
  for (const node of [4, 5, 6, 7]) net.addNode(node)
  await net.start(0, 1, 2, 4, 5, 6)
  await decide(0)
  await changeValidators(net, { standbys: names(4, 5, 6) })
  await decide(1)
  await changeValidators(net, { validators: names(4, 5, 6, 7), standbys: [] })
  await shows([0, 1, 2], { state: 'retired' })
  await stop(0, 1, 2)
  await agree([4, 5, 6], 2)

  // Neither knows a key of any node that still runs.
  await net.start(7, 3)
  await shows([7], { state: 'voting', epoch: 2 })
  await shows([3], { state: 'retired', epoch: 2, height: (await epochsOfNetwork(net)).sealOf(1)!.height })
  await stop(4)
  await agree([7, 5, 6], 2)
})

it('all validators change their keys at once, one of them while it is down', async () => {
  const { net, shows, agree, stop } = await network()
  for (const node of [0, 1, 2, 3]) net.addNode(node, `v${node}#2`)
  await net.start(0, 1, 2)
  await changeValidators(net, { validators: names(0, 1, 2, 3).map(name => `${name}#2`) })
  const hasNewKey = (node: number) =>
    net.validator(node).multiaddrs[0]?.endsWith(peerIdOf(keyOf(`v${node}#2`).publicKey))
  await until(() => [0, 1, 2].every(hasNewKey))
  await agree([0, 1, 2], 1)

  for (const node of [0, 1, 2]) net.setAddresses(node, net.validator(node).multiaddrs)
  await net.start(3)
  await until(() => hasNewKey(3) === true)
  await stop(0)
  await agree([3, 1, 2], 1)
  await net.start(0)
  await shows([0], { state: 'voting', epoch: 1 })
})

it('a node that has lost its store replays the epochs in which it was the only validator, and signs nothing there', async () => {
  const { net, decide, shows, agree, stop } = await network(1, { idleMs: 1_000 })
  net.addNode(1)
  await net.start(0, 1)
  await decide(0)
  await changeValidators(net, { standbys: ['v1'] })
  await agree([0, 1], 1)
  await changeValidators(net, { validators: ['v1'], standbys: ['v0'] })
  await agree([1, 0], 2)

  await stop(0)
  rmSync(net.storeOf(0), { recursive: true })
  await net.start(0)
  await shows([0], { state: 'standby', epoch: 2 })
  await agree([1, 0], 2)

  // The only validator does not depend on its observer.
  await stop(0, 1)
  await net.start(1)
  await shows([1], { state: 'voting' })
})

it('goes on after every validator has stopped between the seal and the next core', async () => {
  const { net, shows, agree, stop } = await network()
  await net.start(0, 1, 2, 3)
  const held = vi.spyOn(ConsensusLoop.prototype, 'replaceCore').mockImplementation(() => {})
  await submitCharter(net, approvedCharter(await epochsOfNetwork(net), { validators: names(3, 2, 1) }))
  await until(() => held.mock.calls.length >= 3)
  await stop(0, 1, 2, 3)
  held.mockRestore()
  await net.start(0, 1, 2, 3)
  await agree([1, 2, 3], 1)
  await shows([0], { state: 'retired' })
})

it('keeps charters that are not approved, have lapsed or have lost out of the ledger', async () => {
  const { net, shows, agree } = await network(2)
  await net.start(0)
  const epochs = await epochsOfNetwork(net)
  const late = approvedCharter(epochs, { deadline: Date.now() - 1 })
  await expect(submitCharter(net, late)).rejects.toThrow('bad_charter')

  const lapsing = approvedCharter(epochs, { deadline: Date.now() + 2_000 })
  const rivals = [approvedCharter(epochs, { standbys: ['v8'] }), approvedCharter(epochs, { standbys: ['v9'] })]
  for (const signed of [lapsing, ...rivals]) await submitCharter(net, signed)
  await until(() => Date.now() > lapsing.record.charter.deadline)
  await net.start(1)
  await shows([0, 1], { epoch: 1, standbys: ['v8'], pendingRecords: 0 })
  await expect(submitCharter(net, rivals[1]!)).rejects.toThrow('bad_charter')
  await submitCharter(net, rivals[0]!)
  await agree([0, 1], 1)
})

it('commits the seal and stops with upgrade_needed if it lacks the rules, also at the next start', async () => {
  const { net, stop } = await network(1)
  await net.start(0)
  await submitCharter(net, approvedCharter(await epochsOfNetwork(net), { rules: newestRules + 1 }))
  await expect(net.validator(0).ended).rejects.toMatchObject({ code: 'upgrade_needed' })
  await stop(0)
  await expect(net.start(0)).rejects.toMatchObject({ code: 'upgrade_needed' })
})

it('tells clients of a new epoch, and gives them its charter', async () => {
  const { net } = await network(1)
  await net.start(0)
  const client = await RawClient.open(net, 'bank', net.validator(0))
  await until(() => net.validator(0).status().sessions === 1)
  await changeValidators(net, {})
  client.send({ id: 1, type: 'queryCharters', after: 0 })
  await until(() => client.of('charters').length > 0)
  expect(client.of('status')).toMatchObject([{ id: 0, status: { view: 2 ** 40 } }])
  expect(client.of('charters')[0]!.charters).toEqual((await epochsOfNetwork(net)).charters)
})
