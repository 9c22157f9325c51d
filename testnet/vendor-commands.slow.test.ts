// The vendor's commands on a real network with denominations and a currency, with the paywall as a real process.
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import * as fs from 'node:fs'
import { createServer } from 'node:http'
import * as https from 'node:https'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { run } from '../cli/testing/in-process.ts'
import { openTill, openWallet, type Wallet } from '../index.ts'
import { eventually, until } from '../node/testing/waiting.ts'
import { parseCurrency } from '../proto/money.ts'
import { encodeHeader, headerNames, readPaymentResponse } from '../proto/x402/headers.ts'
import { clientScheme } from '../x402.ts'
import { startPaywall } from './bench/load/paywall-process.ts'
import { type RunningNetwork, upNetwork } from './network/network.ts'
import { programFile } from './shared/run-program.ts'

const folder = fs.mkdtempSync(join(tmpdir(), 'vendor-'))
const dir = join(folder, 'net')
const seen: { url: string; payment: string }[] = []
let isHanging = false
const upstream = createServer(({ url, headers }, response) => {
  seen.push({ url, payment: headers['mupib-payment'] })
  if (url !== '/api/hangs' && !isHanging) response.end(`answer ${seen.length}`)
})
let network: RunningNetwork
let wallet: Wallet

async function mupib(...args: string[]) {
  const { output, errors } = await run(...args, '--dir', dir, '--quiet')
  return args.includes('--no-json') ? output + errors : JSON.parse(output || errors)
}

async function paywall(port = '0', ...more: string[]) {
  const behind = `http://127.0.0.1:${upstream.address().port}`
  const prices = ['--price', 'GET /api/*=2', '--price', 'GET /shirt=19.99EUR']
  const started = await startPaywall([
    '--dir',
    dir,
    '--vendor',
    'shop',
    '--upstream',
    behind,
    '--port',
    port,
    ...prices,
    ...more,
  ])
  onTestFinished(() => started.stop('SIGKILL'))
  return started
}

beforeAll(async () => {
  const options = { validators: 1, vendors: 1, denominations: true, currency: parseCurrency('EUR') }
  network = await upNetwork(dir, options, () => {}, new AbortController().signal)
  await once(upstream.listen(0, '127.0.0.1'), 'listening')
  expect(await mupib('vendor', 'create', 'shop')).toMatchObject({ accounts: ['bank'], accountsMissing: [] })
  await mupib('user', 'create', 'alice')
  await mupib('bank', 'open', 'alice')
  await mupib('bank', 'deposit', 'alice', '10000')
  wallet = await openWallet(join(dir, 'users', 'alice'))
  await wallet.withdraw(5_000)
}, 180_000)

afterAll(async () => {
  upstream.close().closeAllConnections()
  await wallet?.close()
  await network?.stop()
  fs.rmSync(folder, { recursive: true })
})

it('refuses what cannot work, and says why', async () => {
  for (const [name, code] of [
    ['shop', 'name_taken'],
    ['vendor-1', 'name_taken'],
    ['bank', 'name_taken'],
    ['../x', 'usage'],
  ])
    expect(await mupib('vendor', 'create', name)).toMatchObject({ error: { code } })
  await expect(openTill(dir, { vendor: 'vendor-1' })).rejects.toMatchObject({ code: 'already_running' })
  const start = (...more) =>
    mupib('vendor', 'paywall', '--vendor', 'shop', '--upstream', 'http://127.0.0.1:1', '--port', '0', ...more)
  for (const [more, why] of [
    [['--price', '/a'], 'is not ROUTE=PRICE'],
    [['--price', '/a=1', '--tls-key', 'key.pem'], 'belong together'],
    [['--price', '/a=1', '--settle-first', '/b'], 'has no price'],
    [['--price', '/a=1000000000'], 'fit into a header'],
  ])
    expect((await start(...more)).error.message).toContain(why)
})

it('sells at any price through the proxy, follows the sales, and refunds one', async () => {
  const { url, stop } = await paywall()
  const follower = spawn(process.execPath, [
    programFile,
    'vendor',
    'sales',
    '--follow',
    '--dir',
    dir,
    '--vendor',
    'shop',
  ])
  onTestFinished(() => void follower.kill('SIGKILL'))
  const followed = []
  createInterface({ input: follower.stdout }).on('line', line => followed.push(JSON.parse(line)))
  await once(follower.stderr, 'data')
  expect(await (await fetch(`${url}/shirt`, { headers: { accept: 'text/html' } })).text()).toContain('19.99 EUR')
  expect((await wallet.fetch({ maxPrice: '20EUR' })(`${url}/shirt`)).status).toBe(200)
  const { payment } = seen.at(-1)
  await until(() => followed.length > 0)
  expect(followed).toMatchObject([{ payment, price: '1999', state: 'delivered' }])
  follower.kill('SIGINT')
  expect(await once(follower, 'exit')).toEqual([0, null])

  const refund = (...more) => mupib('vendor', 'refund', payment, '--vendor', 'shop', ...more)
  expect(await refund('--amount', '5.00EUR', '--reference', 'late', '--no-json')).toContain(
    'refunded 5.00 EUR to alice',
  )
  expect(await refund('--amount', '500', '--reference', 'late')).toMatchObject({ state: 'repeated', refunded: '500' })
  expect(await mupib('vendor', 'sales', '--vendor', 'shop', '--no-json')).toMatch(/19\.99 EUR +5\.00 EUR +delivered/)
  expect(await stop()).toBe(0)
  expect(await mupib('vendor', 'sales', payment, '--vendor', 'shop', '--no-json')).toMatch(
    /refund .* 5\.00 EUR {2}late/,
  )
  // The auditor has withheld its share, and the vendor bears it.
  expect(await refund()).toMatchObject({ error: { code: 'insufficient_funds' } })
}, 120_000)

it('believes a front proxy, and lets a page of another origin read the terms, if its flags say so', async () => {
  const origin = 'https://app.example'
  const { url } = await paywall('0', '--trust-proxy', '--cors', origin, '--cors', 'https://second.example')
  const init = { headers: { origin, 'x-forwarded-host': 'shop.example', 'x-forwarded-proto': 'https' } }
  const { headers } = await fetch(`${url}/api/a`, init)
  expect(JSON.parse(atob(headers.get(headerNames.required))).resource.url).toBe('https://shop.example/api/a')
  expect(headers.get('access-control-allow-origin')).toBe(origin)
  const arriving = once(upstream, 'request')
  await fetch(`${url}/free`, init)
  expect((await arriving)[0].headers['x-forwarded-host']).toBe('shop.example')
})

it('runs nothing twice and charges for nothing unfinished if the paywall is killed', async () => {
  const first = await paywall()
  const prepare = async (path: string) => {
    const [accepted] = JSON.parse(atob((await fetch(first.url + path)).headers.get(headerNames.required))).accepts
    const signed = await clientScheme(wallet, { maxPrice: 2 }).createPaymentPayload(2, accepted)
    return () =>
      fetch(first.url + path, { headers: { [headerNames.signature]: encodeHeader({ ...signed, accepted }) } })
  }
  const before = seen.length
  const [answered, hanging] = [await prepare('/api/answers'), await prepare('/api/hangs')]
  const answer = await (await answered()).text()
  const lost = hanging().catch(() => 'lost')
  await until(() => seen.length === before + 2)
  await first.stop('SIGKILL')
  expect(await lost).toBe('lost')
  await paywall(new URL(first.url).port, '--timeout', '30')
  const repeat = readPaymentResponse((await hanging()).headers.get(headerNames.response))
  expect(repeat).toMatchObject({ errorReason: 'not_charged', extra: { reason: 'interrupted' } })
  expect([await (await answered()).text(), seen.length]).toEqual([answer, before + 2])
  expect(await mupib('vendor', 'sales', repeat.transaction, '--vendor', 'shop')).toMatchObject({
    error: { code: 'not_found' },
  })
}, 120_000)

it('a wallet pays once for its key if the paywall is killed in the handler, and gets the first tokens back', async () => {
  const first = await paywall('0', '--timeout', '10')
  const call = () => wallet.fetch({ maxPrice: 2 })(`${first.url}/api/keyed`, { idempotencyKey: 'killed' })
  const before = seen.length
  isHanging = true
  const lost = call().catch(error => error.code)
  await until(() => seen.length > before, 60_000)
  await first.stop('SIGKILL')
  isHanging = false
  expect(await lost).toBe('unreachable')
  const second = await paywall(new URL(first.url).port)
  const answer = await (await call()).text()
  await second.stop('SIGKILL')
  await paywall(new URL(first.url).port)
  expect([await (await call()).text(), seen.length]).toEqual([answer, before + 2])
  const [interrupted, paid] = seen.slice(before).map(({ payment }) => payment)
  const expected = [
    { payment: paid, state: 'delivered' },
    { payment: interrupted, state: 'declined' },
  ]
  await eventually(async () => expect(await wallet.payments(2)).toMatchObject(expected), 60_000)
}, 180_000)

it('listens with TLS, and goes on after SIGHUP', async () => {
  const [cert, key] = [join(folder, 'cert.pem'), join(folder, 'key.pem')]
  const subject = ['-subj', '/CN=shop', '-addext', 'subjectAltName=IP:127.0.0.1']
  const renew = () =>
    execFileSync(
      'openssl',
      ['req', '-x509', '-newkey', 'ed25519', '-nodes', '-out', cert, '-keyout', key, ...subject],
      { stdio: 'ignore' },
    )
  renew()
  const { url, process } = await paywall('0', '--tls-cert', cert, '--tls-key', key)
  const get = path =>
    new Promise((resolve, reject) =>
      https.get(url + path, { ca: fs.readFileSync(cert), agent: false }, resolve).on('error', reject),
    )
  expect(await text(await get('/free'))).toContain('answer')
  renew()
  process.kill('SIGHUP')
  await until(() =>
    get('/api').then(
      response => response.resume().statusCode === 402,
      () => false,
    ),
  )
}, 120_000)
