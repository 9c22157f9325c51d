// Running validators across a charter that replaces the authority.
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { authorityNamed } from '../../proto/testing/charters.ts'
import { digestOfName } from '../../proto/testing/fixtures.ts'
import { changeValidators, epochsOfNetwork } from '../testing/charters.ts'
import { keyOf, TestNetwork } from '../testing/network.ts'
import { RawClient } from '../testing/peers.ts'
import { Hand } from '../testing/records.ts'
import { eventually, until } from '../testing/waiting.ts'
import { restoreNode, snapshotNode } from './snapshots/operations.ts'

it('CH10: the seal drops the old key and refuses its waiting records, also for nodes that sync or restore', async () => {
  const net = await TestNetwork.create({ validators: 4 })
  onTestFinished(() => net.close())
  await net.start(0, 1, 2, 3)
  await changeValidators(net, { rules: 4 })
  await net.status(3, ({ epoch }) => epoch === 1)
  await net.stopValidator(3)

  // The second record waits for the first, which the old key never sends.
  const old = new Hand(net, 'authority')
  const [, waiting] = ['first', 'second'].map(name => old.revocation(digestOfName(name)))
  const thief = await RawClient.open(net, 'authority', net.validator(0))
  await until(() => thief.ups > 0)
  await thief.hand(waiting, false)

  const annex = { ...(await authorityNamed('second', 0, keyOf('second'))), clientBytesPerDay: 5e9 }
  await changeValidators(net, { annex })
  await until(() => thief.downs > 0)
  const client = await net.client('second', 3)
  await eventually(async () => expect((await client.lookUp(waiting.digest))?.verdict.refusal).toBe('certificate_dead'))
  const { roots } = await epochsOfNetwork(net)
  const next = new Hand(net, 'second', roots.present.signer)
  const decide = async name => {
    const { verdict, height } = await client.submit(next.revocation(digestOfName(name)))
    expect(verdict.refusal).toBeUndefined()
    await net.reach(height)
    const blocks = await Promise.all([0, 1, 2, 3].map(index => net.get(index, `/blocks/${height}`)))
    expect([...new Set(blocks.map(({ stateRoot }) => stateRoot))]).toEqual([expect.any(String)])
  }
  await net.start(3)
  await decide('after a sync')

  const configOf = index => join(net.folder, `v${index}`, 'config.json')
  await Promise.all([net.stopValidator(2), net.stopValidator(3)])
  await snapshotNode(configOf(2), join(net.folder, 'snapshot'))
  rmSync(net.storeOf(3), { recursive: true })
  await restoreNode(configOf(3), join(net.folder, 'snapshot'))
  await net.start(2, 3)
  await decide('after a restore')
  expect(await client.sequenceHead('revocation')).toMatchObject({ number: 2 })
  expect(thief.ups).toBe(1)
}, 120_000)
