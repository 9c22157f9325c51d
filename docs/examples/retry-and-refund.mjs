// A buyer repeats a call without paying again, meets its budget, and gets a part of the price back.
import { once } from 'node:events'
import { createServer } from 'node:http'
import { MupibError, openTill, openWallet, paywall, startTestnet } from 'mupib'

const currency = { code: 'EUR', decimals: 2 }
const net = await startTestnet({ validators: 1, users: ['alice'], vendors: ['shop'], currency })

let reports = 0
const till = await openTill(net.vendorDir('shop'))
const wall = paywall(till, { 'POST /reports': '19.99EUR' }, { refuseUnpriced: true })
const server = createServer((request, response) => wall(request, response, () => response.end(`report ${++reports}`)))
await once(server.listen(0, '127.0.0.1'), 'listening')

const wallet = await openWallet(net.userDir('alice'))
const pay = wallet.fetch({ maxPrice: '20EUR', budget: { amount: '30EUR', per: 'day' }, topUp: '25EUR' })

async function order(idempotencyKey) {
  try {
    const response = await pay(`http://127.0.0.1:${server.address().port}/reports`, { method: 'POST', idempotencyKey })
    return await response.text()
  } catch (error) {
    if (error instanceof MupibError) return error.code
    throw error
  }
}

console.log(await order('march')) // → report 1
console.log(await order('march')) // → report 1
console.log(await order('april')) // → over_budget

const [{ payment }] = await wallet.payments()
const { state, amount } = await till.refund(payment, { amount: '5EUR', reference: 'late' })
console.log(state, amount) // → refunded 500

server.close()
await Promise.all([wallet.close(), till.close()])
await net.stop()
