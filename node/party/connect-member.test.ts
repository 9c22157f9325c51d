import { expect, it, onTestFinished } from 'vitest'
import { zeroDigest } from '../../proto/crypto/hash.ts'
import { PartyWorld } from '../testing/parties/party-world.ts'

it('a member believes the proof of its last record under a former certificate, and not of another member’s', async () => {
  const world = await PartyWorld.start({ validators: 4 })
  onTestFinished(() => world.close())
  const other = await world.addBank('bank-2')
  await (await world.wallet('alice', 1)).withdraw(1)
  const head = await world.bank.client.sequenceHead('publication')
  await world.renewBank()
  const clients = [world.bank.client, other.client]
  await Promise.all(clients.map(client => client.ready(4)))
  // a liar and a validator that is behind agree on an older head
  const heads = [{ number: 0, digest: zeroDigest }, { number: 0, digest: zeroDigest }, head, { ...head, number: 9 }]
  for (const [at, validator] of world.net.validators.entries())
    validator.script = (frame, reply) => {
      if (frame.type === 'querySequence') reply({ type: 'sequenceHead', ...heads[at]! })
      return frame.type === 'querySequence'
    }
  expect(await Promise.all(clients.map(client => client.sequenceHead('publication')))).toEqual([head, heads[0]])
})
