// An agent pays for tool calls, with the unmodified MCP SDK on both sides. Listing tools, and a tool that fails, are free.
import { once } from 'node:events'
import { createServer } from 'node:http'
import { Client } from '@modelcontextprotocol/sdk/client/index.js'
import { StreamableHTTPClientTransport } from '@modelcontextprotocol/sdk/client/streamableHttp.js'
import { McpServer } from '@modelcontextprotocol/sdk/server/mcp.js'
import { StreamableHTTPServerTransport } from '@modelcontextprotocol/sdk/server/streamableHttp.js'
import { openTill, openWallet, paywall, startTestnet } from 'mupib'
import { z } from 'zod'

const currency = { code: 'EUR', decimals: 2 }
const net = await startTestnet({ validators: 1, users: ['alice'], vendors: ['shop'], currency })

// The seller makes a server for each request, so that its tools charge that request.
async function serveTools(request, response) {
  // Without this, a request that calls no tool would look as if its charge was forgotten.
  request.payment.charge(0)
  const tools = new McpServer({ name: 'shop', version: '1.0.0' })
  tools.registerTool('root', { inputSchema: { of: z.number() } }, ({ of }) => {
    if (of < 0) throw new Error('no real root')
    request.payment.charge('0.005EUR')
    return { content: [{ type: 'text', text: String(Math.sqrt(of)) }] }
  })
  const transport = new StreamableHTTPServerTransport()
  response.on('close', () => tools.close())
  await tools.connect(transport)
  await transport.handleRequest(request, response)
}

const till = await openTill(net.vendorDir('shop'))
const wall = paywall(till, { 'POST /mcp': { upTo: '0.02EUR' } })
const server = createServer((request, response) =>
  wall(request, response, () => (request.payment ? serveTools(request, response) : response.writeHead(405).end())),
)
await once(server.listen(0, '127.0.0.1'), 'listening')

// The buyer gives the SDK's transport a fetch that pays.
const wallet = await openWallet(net.userDir('alice'))
const fetch = wallet.fetch({ maxPrice: '0.02EUR', tab: { deposit: '1EUR' } })
const agent = new Client({ name: 'agent', version: '1.0.0' })
await agent.connect(
  new StreamableHTTPClientTransport(new URL(`http://127.0.0.1:${server.address().port}/mcp`), { fetch }),
)

console.log((await agent.listTools()).tools[0].name) // → root
const results = await Promise.all([1, 4, -1, 9, 16].map(of => agent.callTool({ name: 'root', arguments: { of } })))
console.log(results.map(({ content }) => content[0].text).join(', ')) // → 1, 2, no real root, 3, 4
await agent.close()

const [{ vendor, paid, returned }] = await wallet.closeTabs()
console.log(`${paid} cents to ${vendor}, ${returned} back`) // → 2 cents to shop, 98 back

server.close()
await Promise.all([wallet.close(), till.close()])
await net.stop()
