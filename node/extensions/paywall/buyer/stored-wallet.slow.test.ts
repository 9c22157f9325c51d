import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import * as path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { startStoredNetwork } from '../../../../testnet/releases/stored-network.ts'
import { openTill } from '../seller/open-till.ts'
import { paywall } from '../seller/paywall.ts'
import { openWallet } from './open-wallet.ts'

it('a wallet that release 7235c2e has stored pays for a call with its old tokens', { timeout: 300_000 }, async () => {
  const { mupib, close } = await startStoredNetwork('7235c2e')
  onTestFinished(close, 60_000)
  await mupib.run('vendor create shop')
  const dir = path.join(mupib.folder, '.mupib')
  const till = await openTill(dir, { vendor: 'shop' })
  onTestFinished(() => till.close())
  const wall = paywall(till, { '/*': 3 })
  const server = createServer((request, response) => wall(request, response, () => response.end('text')))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close().closeAllConnections())
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`

  for (const _start of ['in the old format', 'in the new one']) {
    const wallet = await openWallet(dir, { user: 'alice' })
    try {
      const pay = wallet.fetch({ maxPrice: 3, budget: { amount: 3, per: 'day' } })
      expect(await (await pay(url, { idempotencyKey: 'k' })).text()).toBe('text')
      expect(await wallet.payments()).toMatchObject([{ vendor: 'shop' }, { item: 'tea', price: 7 }])
      expect(wallet.balance()).toEqual({ available: 80, pledged: 0 })
    } finally {
      await wallet.close()
    }
  }
})
