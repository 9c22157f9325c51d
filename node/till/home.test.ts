import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { openVendorHome } from '../extensions/till.ts'
import { createTestNetwork } from '../testing/client.ts'
import { writePartyHome } from '../testing/parties/party-world.ts'

it("a price list takes minor units, and amounts in the network's currency only", async () => {
  const net = await createTestNetwork()
  onTestFinished(() => net.close())
  const pricesOf = async prices => openVendorHome(await writePartyHome(net, 'vendor', 'kiosk', { prices })).own.prices
  await expect(pricesOf({ shirt: '19.99EUR' })).rejects.toMatchObject({
    code: 'bad_config',
    fields: { field: 'shirt' },
  })
  writeFileSync(join(net.dir, 'currency.json'), JSON.stringify({ network: net.ledger.network, currency: 'EUR' }))
  expect(Object.fromEntries(await pricesOf({ shirt: '19.99EUR', tea: '20' }))).toEqual({ shirt: 1999n, tea: 20n })
  for (const shirt of ['19.99USD', '19.99', 19.99]) await expect(pricesOf({ shirt })).rejects.toThrow('shirt must be')
})
