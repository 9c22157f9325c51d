// Tabs without JavaScript: `vendor paywall` and `user proxy` as processes, and the commands that pay, show and close.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import * as fs from 'node:fs'
import { createServer, request as send } from 'node:http'
import * as path from 'node:path'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { gzipSync } from 'node:zlib'
import { Client } from '@modelcontextprotocol/sdk/client/index.js'
import { StreamableHTTPClientTransport } from '@modelcontextprotocol/sdk/client/streamableHttp.js'
import { McpServer } from '@modelcontextprotocol/sdk/server/mcp.js'
import { StreamableHTTPServerTransport } from '@modelcontextprotocol/sdk/server/streamableHttp.js'
import OpenAI from 'openai'
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest'
import { Browser, chromium, chromiumNote } from '../cli/testing/browser.ts'
import { run } from '../cli/testing/in-process.ts'
import { answers } from '../node/extensions/paywall/seller/testing/llm-answers.ts'
import { startWorld } from '../node/extensions/tabs/buyer/testing/bar.ts'
import { openVendorHome } from '../node/extensions/till.ts'
import { openAccount } from '../node/testing/parties/bank.ts'
import { type PartyWorld, writePartyHome } from '../node/testing/parties/party-world.ts'
import { eventually } from '../node/testing/waiting.ts'
import { openWalletHome } from '../node/wallet/home.ts'
import { toHex } from '../proto/bytes.ts'
import { type PaywallProcess, startPaywall } from './bench/load/paywall-process.ts'
import { programFile } from './shared/run-program.ts'

const timeout = 180_000
const MiB = 1024 * 1024
let world: PartyWorld
let shop: string
let wall: PaywallProcess
let wallFlags: string[]
/** The requests that have reached the upstream. */
const seen = []
/** Gets the function that answers a request for /v1/held. */
let holding
let isFilmWhole = false

async function serveTools(request, response) {
  const tools = new McpServer({ name: 'shop', version: '1' })
  tools.registerTool('time', {}, () => {
    response.setHeader('mupib-charge', '1')
    return { content: [{ type: 'text', text: 'noon' }] }
  })
  const transport = new StreamableHTTPServerTransport({ enableJsonResponse: true })
  await tools.connect(transport)
  await transport.handleRequest(request, response)
}

function upstream(request, response) {
  seen.push(request)
  const name = request.url.split(/[/?]/)[2]
  if (name === 'mcp') return request.method === 'POST' ? serveTools(request, response) : response.writeHead(405).end()
  if (name === 'file') return response.end(Buffer.alloc(3 * MiB))
  if (name === 'feed') return response.end('a line\n'.repeat(250))
  if (name === 'held' && holding) return holding(() => response.end('held'))
  if (name === 'film') response.setHeader('content-length', 3 * MiB)
  if (name === 'film' && !isFilmWhole)
    return response.write(Buffer.alloc(2 * MiB), () => setTimeout(() => response.destroy(), 200))
  if (name === 'film') return response.end(Buffer.alloc(3 * MiB))
  if (name === 'endless') return response.write('a beginning')
  if (name === 'moved') return response.writeHead(302, { location: '/v1/quote?x' }).end()
  if (name === 'zipped') return response.writeHead(200, { 'content-encoding': 'gzip' }).end(gzipSync('unzipped'))
  if (name !== 'chat') return response.end('a quote')
  response.writeHead(200, { 'content-type': 'text/event-stream', trailer: 'Mupib-Charge' })
  for (const content of ['one', 'two'])
    response.write(`data: ${JSON.stringify({ choices: [{ delta: { content } }] })}\n\n`)
  response.addTrailers({ 'mupib-charge': '1500000micro' })
  response.end('data: [DONE]\n\n')
}

const paywallFlags = (behind, ...prices) => [
  '--dir',
  shop,
  '--upstream',
  behind,
  '--port',
  '0',
  ...prices.flatMap(price => ['--price', price]),
]

beforeAll(async () => {
  world = await startWorld()
  const server = createServer(upstream).listen(0, '127.0.0.1')
  await once(server, 'listening')
  world.onClose(async () => void server.close().closeAllConnections())
  await openAccount(world.bank, world.net, 'vendor', 'shop', 0)
  shop = await writePartyHome(world.net, 'vendor', 'shop', {})
  const prices = [
    '/v1/quote=10000micro',
    '/v1/plain=2',
    '/v1/held=2',
    '/v1/film=3',
    'POST /v1/mcp=upto:5',
    'POST /v1/chat/*=upto:5',
    '/v1/feed=10000micro/event',
    '/v1/file=1/MiB',
  ]
  wallFlags = [...paywallFlags(`http://127.0.0.1:${server.address().port}`, ...prices), '--tabs']
  wall = await startPaywall(wallFlags)
}, timeout)
afterAll(() => wall?.stop().then(() => world.close()))

async function newBuyer(name: string) {
  await openAccount(world.bank, world.net, 'user', name, 1_000)
  return writePartyHome(world.net, 'user', name, { auditor: 'auditor' })
}

async function json(...words: string[]) {
  const { output, errors } = await run(...words)
  return errors ? JSON.parse(errors).error : JSON.parse(output)
}

it('fetch pays the four kinds of price on one tab, which all commands show and one closes', { timeout }, async () => {
  const alice = await newBuyer('alice')
  const file = path.join(world.net.dir, 'body')
  const told = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
  onTestFinished(() => told.mockRestore())
  const words = (page, flags) => ['fetch', `${wall.url}/v1/${page}`, '--dir', alice, '--max-price', '5', ...flags]
  async function paid(page, ...flags) {
    const { errors } = await run(...words(page, ['--tab', '100', '-o', file, ...flags]))
    const amount = /^paid (\S+) to shop, on the tab /.exec(String(told.mock.lastCall))?.[1]
    return [errors && JSON.parse(errors).error.code, amount, fs.statSync(file).size]
  }
  expect(await json(...words('quote', []))).toMatchObject({ code: 'tab_required', hint: 'allow tabs: --tab DEPOSIT' })
  expect(await json(...words('file', ['--dry-run']))).toMatchObject({ price: '1', kind: 'perMiB', vendor: 'shop' })
  expect(await json(...words('plain', ['--dry-run']))).toMatchObject({ price: '2', settlesFirst: false })
  expect(await json(...words('quote', ['--tab-ahead', '1']))).toMatchObject({ code: 'usage' })
  expect(await json('user', 'history', '--dir', alice)).toEqual([])

  expect(await paid('quote')).toEqual(['', '0.01', 7])
  expect(await paid('plain')).toEqual(['', '2', 7])
  expect(await paid('chat/completions', '-d', 'x')).toEqual(['', '1.5', 112])
  expect(await paid('feed')).toEqual(['', '2.5', 1_750])
  expect(await paid('file')).toEqual(['', '3', 3 * MiB])
  expect((await paid('feed', '--max-price', '2')).slice(0, 2)).toEqual(['price_too_high', '2'])

  const open = { kind: 'tab', state: 'open', deposit: '100', spent: '11.01' }
  const [{ channel }] = await json('channel', 'show', '--dir', alice)
  expect(await json('channel', 'show', '--dir', alice)).toMatchObject([{ ...open, vendor: 'shop' }])
  expect(await json('channel', 'show', channel.slice(0, 6), '--dir', alice)).toMatchObject(open)
  expect((await run('channel', 'show', channel, '--dir', alice, '--no-json')).output).toMatch(/reputation: client \d/)
  expect(await json('user', 'history', '--dir', alice)).toMatchObject([open])
  expect(await json('vendor', 'sales', '--dir', shop)).toMatchObject([{ ...open, channel }])
  expect(await json('vendor', 'sales', channel, '--dir', shop)).toMatchObject({ ...open, channel })
  expect(await json('channel', 'show', '--dir', shop, '--vendor', 'shop')).toMatchObject([{ ...open, channel }])
  expect(await json('channel', 'close', '--alone', '--dir', alice)).toMatchObject({ code: 'refused' })
  expect(await json('channel', 'close', '--dir', alice)).toMatchObject({ state: 'settled', paid: '12', returned: '88' })
  for (const command of [
    ['channel', 'show', '--dir', alice],
    ['user', 'history', '--dir', alice],
    ['vendor', 'sales', '--dir', shop],
  ])
    await eventually(async () => expect((await run(...command, '--no-json')).output).toMatch(/ settled .* 12 /), 30_000)
  const statement = () => run('vendor', 'statement', '--dir', shop, '--no-json')
  await eventually(async () => expect((await statement()).output).toMatch(/channels and tabs +12\n/), 30_000)
})

const startProxy = (folder: string, ...flags: string[]) => startProxyFor(wall.url, folder, ...flags)

async function startProxyFor(seller: string, folder: string, ...flags: string[]) {
  const words = ['user', 'proxy', `${seller}/v1`, '--dir', folder, '--port', '0', '--tab', '100', ...flags]
  const child = spawn(process.execPath, [programFile, ...words])
  onTestFinished(() => void child.kill('SIGKILL'))
  const ended = Promise.all([once(child, 'close'), text(child.stderr)]).then(([[exitCode], said]) => ({
    exitCode,
    said,
  }))
  const failed = ended.then(({ said }) => [JSON.stringify({ url: said })])
  const [line] = await Promise.race([once(createInterface({ input: child.stdout }), 'line'), failed])
  return { url: new URL(JSON.parse(line).url), stop: (signal = 'SIGINT') => child.kill(signal) && ended }
}

it('user proxy pays for a program that knows its secret, within its limits, and for no browser', {
  timeout,
}, async () => {
  const bob = await newBuyer('bob')
  const secretFile = path.join(world.net.dir, 'secret')
  const { url, stop } = await startProxy(bob, '--max-price', '5', '--budget', '9', '--secret-file', secretFile)
  const secret = fs.readFileSync(secretFile, 'utf8').trim()
  expect([url.pathname, fs.statSync(secretFile).mode & 0o777]).toEqual([`/${secret}`, 0o600])
  async function call(target, headers = {}) {
    const [response] = await once(send({ host: url.hostname, port: url.port, path: target, headers }).end(), 'response')
    return { status: response.statusCode, headers: response.headers, body: await text(response) }
  }

  seen.length = 0
  const quote = `/${secret}/quote`
  const strangers = [
    ['/quote'],
    [`/${secret}x/quote`],
    [`/${secret}/%2e%2e/other`],
    [quote, { host: `shop.example:${url.port}` }],
    [quote, { origin: url.origin }],
    [quote, { 'sec-fetch-site': 'none' }],
  ]
  for (const stranger of strangers) expect((await call(...stranger)).status, String(stranger)).toBe(403)
  expect(seen).toEqual([])

  const openai = new OpenAI({ baseURL: url.href, apiKey: 'key', defaultHeaders: { referer: url.href }, maxRetries: 0 })
  const words = []
  for await (const { choices } of await openai.chat.completions.create({ model: 'm', messages: [], stream: true }))
    words.push(choices[0].delta.content)
  expect([words, seen[0].headers.authorization]).toEqual([['one', 'two'], 'Bearer key'])
  expect(await call(quote)).toMatchObject({ status: 200, body: 'a quote' })
  expect(await call(`/${secret}/moved`)).toMatchObject({ status: 302, headers: { location: `${url}/quote?x` } })
  const zipped = await call(`/${secret}/zipped`)
  expect([zipped.body, zipped.headers['content-encoding']]).toEqual(['unzipped', undefined])
  expect(JSON.stringify(seen.map(({ url, headers }) => [url, headers]))).not.toContain(secret)

  for (let left = 3; left > 0; left--) expect((await call(`/${secret}/plain`)).status).toBe(200)
  const refused = await call(`/${secret}/plain`)
  expect([refused.status, JSON.parse(refused.body).error.code]).toEqual([402, 'over_budget'])
  // A stream that reaches the budget must not look whole.
  await expect(call(`/${secret}/feed`)).rejects.toThrow()

  await (await fetch(`${url}/endless/left`)).body.cancel()
  const cut = await fetch(`${url}/endless/cut`)
  seen.at(-1).socket.destroy()
  await expect(cut.text()).rejects.toThrow()

  const { exitCode, said } = await stop()
  expect(said.match(/.*endless.*/g)).toEqual(['GET /v1/endless/cut: the response was cut before its end [unreachable]'])
  expect(said).toContain('POST /v1/chat/completions: paid 1.5 to shop')
  expect([exitCode, said.split('\n').at(-2)]).toEqual([0, 'shop gets 9'])
})

it('user proxy says why it has cut a stream that reaches --max-price', { timeout }, async () => {
  const { url, stop } = await startProxy(await newBuyer('heidi'), '--max-price', '2')
  await expect((await fetch(`${url}/feed`)).text()).rejects.toThrow()
  expect((await stop()).said).toMatch(/GET \/v1\/feed: the stream costs more than 2, .*\[price_too_high\]/)
})

it("user proxy keeps OpenAI's SDK from repeating a call whose connection has broken", { timeout }, async () => {
  let paid = 0
  const gateway = createServer((request, response) => {
    if (request.url.startsWith('/v1/') && request.headers['payment-signature'] && ++paid) return response.destroy()
    const passed = request.pipe(send(wall.url + request.url, { method: request.method, headers: request.headers }))
    passed.on('response', answer => answer.pipe(response.writeHead(answer.statusCode, answer.headers)))
  }).listen(0, '127.0.0.1')
  await once(gateway, 'listening')
  onTestFinished(() => void gateway.close().closeAllConnections())
  const seller = `http://127.0.0.1:${gateway.address().port}`
  const { url } = await startProxyFor(seller, await newBuyer('ivan'), '--max-price', '5')
  const openai = new OpenAI({ baseURL: url.href, apiKey: 'none' })
  await expect(openai.chat.completions.create({ messages: [] })).rejects.toMatchObject({ status: 502 })
  expect(paid).toBe(1)
})

it('vendor paywall --upstream-headers sends a key, and only on paths with a price', { timeout }, async () => {
  await openAccount(world.bank, world.net, 'vendor', 'keyed', 0)
  const dir = await writePartyHome(world.net, 'vendor', 'keyed', {})
  const file = path.join(dir, 'key.txt')
  fs.writeFileSync(file, 'Authorization: Bearer secret\n')
  const behind = wallFlags.slice(wallFlags.indexOf('--upstream'), wallFlags.indexOf('--price'))
  const seller = await startPaywall(['--dir', dir, ...behind, '--price', '/v1/quote=0', '--upstream-headers', file])
  onTestFinished(() => seller.stop())
  await fetch(`${seller.url}/v1/quote`, { headers: { authorization: 'Bearer none' } })
  expect(seen.at(-1).headers.authorization).toBe('Bearer secret')
  expect((await fetch(`${seller.url}/v1/other`)).status).toBe(404)
})

it('vendor paywall --per-token sells an LLM server, and nothing else of it', { timeout }, async () => {
  const llm = createServer((_, response) => response.end(JSON.stringify(answers.chat.whole))).listen(0, '127.0.0.1')
  await once(llm, 'listening')
  onTestFinished(() => void llm.close().closeAllConnections())
  await openAccount(world.bank, world.net, 'vendor', 'llm', 0)
  const dir = await writePartyHome(world.net, 'vendor', 'llm', {})
  const flags = ['--dir', dir, '--upstream', `http://127.0.0.1:${llm.address().port}`, '--port', '0', '--price']
  for (const [price, perToken, code] of [
    ['POST /v1/*=upto:5', '1', 'usage'],
    ['POST /v1/*=upto:5', '1,2,3', 'usage'],
    ['POST /v1/*=5', '1,2', 'usage'],
    ['POST /v1/*=upto:5', '1,2USD', 'bad_input'],
  ])
    expect(await json('vendor', 'paywall', ...flags, price, '--per-token', perToken)).toMatchObject({ code })
  const seller = await startPaywall([...flags, 'POST /v1/*=upto:5', '--per-token', '1micro,1000micro'])
  onTestFinished(() => seller.stop())
  expect((await fetch(`${seller.url}/chat/completions`, { method: 'POST' })).status).toBe(404)
  const terms = (await fetch(`${seller.url}/v1/messages`, { method: 'POST' })).headers.get('payment-required')
  expect(JSON.parse(atob(terms)).accepts).toMatchObject([{ maxTimeoutSeconds: 600 }])
  const grace = await newBuyer('grace')
  const limits = ['--max-price', '5', '--tab', '100', '--quiet', '-o', path.join(world.net.dir, 'answer')]
  await run('fetch', `${seller.url}/v1/chat/completions`, '-d', '{}', '--dir', grace, ...limits)
  expect(await json('channel', 'show', '--dir', grace)).toMatchObject([{ spent: '0.034021' }])
})

it.skipIf(!chromium)(`a page that knows the secret cannot use the proxy${chromiumNote}`, { timeout }, async () => {
  const { url, stop } = await startProxy(await newBuyer('dave'), '--max-price', '5')
  const browser = await Browser.open()
  onTestFinished(() => browser.close())
  await browser.goto(`${wall.url}/v1/page`)
  await browser.read(`Promise.allSettled([
    fetch('${url}/quote', { mode: 'no-cors' }),
    fetch('${url}/quote', { method: 'POST', body: 'x' }),
    new Promise(onerror => Object.assign(new Image(), { onerror, src: '${url}/quote?image' })),
  ])`)
  await browser.goto(`${url}/quote?link`)
  const { said } = await stop()
  expect(said.match(/never for a browser/g).length).toBeGreaterThanOrEqual(4)
  expect(said).not.toContain('paid')
})

it('an MCP client that knows only a URL pays for its tool calls through both proxies', { timeout }, async () => {
  const { url, stop } = await startProxy(await newBuyer('erin'), '--max-price', '5')
  const agent = new Client({ name: 'agent', version: '1' })
  await agent.connect(new StreamableHTTPClientTransport(new URL(`${url}/mcp`)))
  const results = await Promise.all([1, 2, 3].map(() => agent.callTool({ name: 'time' })))
  expect(results.map(({ content }) => content[0].text)).toEqual(['noon', 'noon', 'noon'])
  await agent.close()
  expect((await stop()).said).toContain('shop gets 3\n')
})

it('fetch on a tab pays once if it is repeated after Ctrl-C', async () => {
  const [dora, file] = [await newBuyer('dora'), path.join(world.net.dir, 'held')]
  const words = [
    'fetch',
    `${wall.url}/v1/held`,
    '--dir',
    dora,
    '--max-price',
    '5',
    '--tab',
    '100',
    '--quiet',
    '-o',
    file,
  ]
  const { promise: arrived, resolve } = Promise.withResolvers()
  holding = answer => resolve({ answer })
  const child = spawn(process.execPath, [programFile, ...words], { stdio: 'ignore' })
  onTestFinished(() => void child.kill('SIGKILL'))
  const { answer } = await arrived
  holding = undefined
  child.kill('SIGINT')
  await once(child, 'exit')
  answer()
  const [{ channel }] = await json('channel', 'show', '--dir', dora)
  const runs = () => seen.filter(({ url }) => url === '/v1/held').length
  const spent = async () => (await json('vendor', 'sales', channel, '--dir', shop)).spent
  await eventually(async () => expect(await spent()).toBe('2'))

  await run(...words)
  expect([fs.readFileSync(file, 'utf8'), runs(), await spent()]).toEqual(['held', 1, '2'])
  await run(...words)
  expect([fs.readFileSync(file, 'utf8'), runs()]).toEqual(['a quote', 2])
})

it('a download on a tab that is cut runs three more times for free, and then keeps its partial file', async () => {
  const [emma, file] = [await newBuyer('emma'), path.join(world.net.dir, 'film')]
  const words = [
    'fetch',
    `${wall.url}/v1/film`,
    '--dir',
    emma,
    '--max-price',
    '5',
    '--tab',
    '100',
    '--quiet',
    '-o',
    file,
  ]
  const outcome = async () => {
    const { errors } = await run(...words)
    const [{ spent }] = await json('channel', 'show', '--dir', emma)
    return [errors && JSON.parse(errors).error.code, spent]
  }
  for (let cut = 0; cut < 4; cut++) expect(await outcome()).toEqual(['unreachable', '3'])
  expect(await outcome()).toEqual(['response_gone', '3'])
  expect(fs.statSync(file).size).toBeGreaterThan(MiB)
  expect(await outcome()).toEqual(['unreachable', '6'])
  isFilmWhole = true
  expect([await outcome(), fs.statSync(file).size]).toEqual([['', '6'], 3 * MiB])
})

it('SIGKILL of the seller and of the buyer loses no money and no charge', { timeout }, async () => {
  const frank = await newBuyer('frank')
  const balances = () =>
    [openWalletHome(frank), openVendorHome(shop)].map(({ key }) => world.bank.account(toHex(key.publicKey)).balance)
  const [, earned] = balances()
  let proxy = await startProxy(frank, '--max-price', '5')
  const buy = async page => expect(await (await fetch(`${proxy.url}/${page}`)).text()).toBe('a quote')
  for (const page of ['plain', 'plain', 'quote']) await buy(page)
  await wall.stop('SIGKILL')
  wall = await startPaywall([...wallFlags, '--port', new URL(wall.url).port])
  await buy('plain')
  await proxy.stop('SIGKILL')
  const [{ spent, spentMax, credit }] = await json('channel', 'show', '--dir', frank)
  expect([Number(spent) < 6.01, spentMax]).toEqual([true, credit])
  expect((await run('channel', 'show', '--dir', frank, '--no-json')).output).toContain(`${spent} to ${credit}`)

  proxy = await startProxy(frank, '--max-price', '5')
  await buy('plain')
  expect((await proxy.stop()).said).toContain('shop gets 9\n')
  expect(await json('channel', 'show', '--dir', frank)).toMatchObject([{ state: 'settled', spent: '8.01', paid: '9' }])
  await eventually(() => expect(balances()).toEqual([991n, earned + 9n]), 30_000)
})

it('a vendor closes a tab, and reads its tabs while its till does not run', { timeout }, async () => {
  const carol = await newBuyer('carol')
  const flags = ['--dir', carol, '--max-price', '1', '--tab', '10', '-o', path.join(world.net.dir, 'body'), '--quiet']
  await run('fetch', `${wall.url}/v1/quote`, ...flags)
  const [{ channel }] = await json('vendor', 'sales', '--dir', shop, '--limit', '1')
  expect(await json('channel', 'close', channel.slice(0, 8), '--dir', shop, '--vendor', 'shop')).toMatchObject({
    channel,
  })
  const newest = async () => (await json('vendor', 'sales', '--dir', shop))[0]
  await eventually(
    async () => expect(await newest()).toMatchObject({ channel, state: 'settled', paid: '1' }),
    60_000,
    300,
  )
  const running = await newest()
  await wall.stop()
  expect(await newest()).toEqual(running)
  for (const price of ['/a=upto:1/MiB', '/a=1/hour', '/a=upto:'])
    expect(await json('vendor', 'paywall', ...paywallFlags('http://127.0.0.1:1', price))).toMatchObject({
      code: 'usage',
    })
})
