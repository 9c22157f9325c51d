// A buyer sets the terms of a tab. With a short dispute window, it could take back its money while the till is away.
import { randomBytes } from 'node:crypto'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { channelDigest, signChannel } from '../../../../proto/channel/terms.ts'
import { tabLimits } from '../../../../proto/tabs/wire.ts'
import { Bar, startWorld } from '../buyer/testing/bar.ts'

let world
beforeAll(async () => {
  world = await startWorld()
})
afterAll(() => world.close())

it('a till refuses a tab whose dispute window is shorter than the one that it asks for', async () => {
  const bar = await Bar.start(world, { '/*': '7micro' })
  await (await bar.fetch()('/')).text()
  const usual = (await bar.sellerTab()).terms
  expect(usual.windowMs).toBe(tabLimits.windowMs)
  const { key, certificate } = bar.core.home
  const offer = (windowMs: number) => {
    const terms = { ...usual, nonce: randomBytes(usual.nonce.length), windowMs }
    return bar.served.tabs.accept(certificate.der, terms, signChannel(channelDigest(terms), 'client', key))
  }
  await expect(offer(usual.windowMs - 1)).rejects.toMatchObject({
    code: 'channel_terms',
    fields: { field: 'windowMs' },
  })
  await expect(offer(usual.windowMs)).resolves.toHaveLength(64)
})
