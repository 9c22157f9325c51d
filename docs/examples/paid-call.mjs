import { once } from 'node:events'
import { createServer } from 'node:http'
import { openTill, openWallet, paywall, startTestnet } from 'mupib'

const net = await startTestnet({ validators: 1, users: ['alice'], vendors: ['shop'] })

// The seller charges 2 cents for each article, and answers 404 to all else.
const till = await openTill(net.vendorDir('shop'))
const wall = paywall(till, { 'GET /articles/*': 2 }, { refuseUnpriced: true })
const server = createServer((request, response) => wall(request, response, () => response.end('the article')))
await once(server.listen(0, '127.0.0.1'), 'listening')

// The buyer pays up to 5 cents a call, and withdraws 200 whenever the wallet runs out.
const wallet = await openWallet(net.userDir('alice'))
const pay = wallet.fetch({ maxPrice: 5, topUp: 200 })
const response = await pay(`http://127.0.0.1:${server.address().port}/articles/1`)
console.log(await response.text(), wallet.balance().available) // → the article 198

server.close()
await Promise.all([wallet.close(), till.close()])
await net.stop()
