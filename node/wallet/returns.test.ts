import { expect, it, onTestFinished } from 'vitest'
import { limits } from '../../proto/limits.ts'
import { PartyWorld } from '../testing/parties/party-world.ts'

it('gives back more tokens than one record holds', async () => {
  const world = await PartyWorld.start()
  onTestFinished(() => world.close())
  await world.scriptedAuditor()
  const count = limits.blockTokens + 1
  const wallet = await world.wallet('alice', count)
  await wallet.withdraw(count)
  expect((await wallet.returnTokens()).map(({ problem }) => problem)).toEqual([undefined, undefined])
  expect(world.moneyOf(wallet)).toBe(BigInt(count))
})
