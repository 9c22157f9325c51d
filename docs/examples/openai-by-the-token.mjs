// The unmodified OpenAI SDK pays for a streamed answer by its tokens. The server stands in for a model.
import { once } from 'node:events'
import { createServer } from 'node:http'
import { openTill, openWallet, paywall, startTestnet } from 'mupib'
import OpenAI from 'openai'

const currency = { code: 'EUR', decimals: 2 }
const net = await startTestnet({ validators: 1, users: ['alice'], vendors: ['shop'], currency })

// The seller reserves up to 5 cents, and charges for the tokens that it has sent.
function complete(request, response) {
  const tokens = Array.from({ length: 2000 }, (_, at) => `word${at} `)
  response.writeHead(200, { 'content-type': 'text/event-stream' })
  for (const content of tokens) response.write(`data: ${JSON.stringify({ choices: [{ delta: { content } }] })}\n\n`)
  request.payment.charge('0.000015EUR', tokens.length)
  response.end('data: [DONE]\n\n')
}

const till = await openTill(net.vendorDir('shop'))
const wall = paywall(till, { 'POST /v1/chat/completions': { upTo: '0.05EUR' } })
const server = createServer((request, response) =>
  wall(request, response, () => (request.payment ? complete(request, response) : response.writeHead(404).end())),
)
await once(server.listen(0, '127.0.0.1'), 'listening')

// The buyer gives the SDK a fetch that pays. If the SDK retries a call whose response is lost, the wallet pays once.
const wallet = await openWallet(net.userDir('alice'))
const openai = new OpenAI({
  baseURL: `http://127.0.0.1:${server.address().port}/v1`,
  apiKey: 'none',
  fetch: wallet.fetch({ maxPrice: '0.05EUR', tab: { deposit: '1EUR' } }),
})

const messages = [{ role: 'user', content: 'Count for me.' }]
const answer = []
for await (const { choices } of await openai.chat.completions.create({ model: 'counter', messages, stream: true }))
  answer.push(choices[0].delta.content)
console.log(`${answer.length} tokens`) // → 2000 tokens

const [{ vendor, paid, returned }] = await wallet.closeTabs()
console.log(`${paid} cents to ${vendor}, ${returned} back`) // → 3 cents to shop, 97 back

server.close()
await Promise.all([wallet.close(), till.close()])
await net.stop()
