// Sends odd but legal requests and answers through the proxy. Both ends write raw bytes, and the client parses them itself,
// so that no habit of Node's hides a difference.
import { connect } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { gzipSync } from 'node:zlib'
import * as fc from 'fast-check'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { paywall } from './paywall.ts'
import { proxyTo, upstreamOf } from './proxy.ts'
import { Shop } from './testing/shop.ts'

const seed = Number(process.env.MUPIB_SEED ?? 1)
const latin1 = text => Buffer.from(text).toString('latin1')

let shop: Shop
let upstreamUrl: string
let proxyUrl: string
/** What the upstream writes next, and the last whole request that it has got. */
const upstream = { bytes: '', seen: undefined }

beforeAll(async () => {
  shop = await Shop.start(100)
  upstreamUrl = await shop.listen(async request => {
    const { method, url, rawHeaders, socket } = request
    const body = await buffer(request).catch(() => undefined)
    if (!body || url === '/abandoned') return void socket.end(upstream.bytes, 'latin1')
    const lines = rawHeaders.flatMap((name, at) => (at % 2 ? [] : [[name, rawHeaders[at + 1]]]))
    upstream.seen = { method, url, headers: comparable(lines), body: body.toString('latin1') }
    socket.end(upstream.bytes, 'latin1')
  })
  const wall = paywall((await shop.till('kiosk')).till, { '/paid': 1 })
  proxyUrl = await shop.listen(proxyTo(upstreamOf(upstreamUrl), wall, () => {}))
})
afterAll(() => shop.world.close())

/** The headers that the manual names, as far as these tests can meet them. */
const documented = /^(connection|keep-alive|transfer-encoding|upgrade|te|date|host|expect|x-forwarded-.*)$/

/** Sorts headers by name. Lines with the same name keep their order. */
const comparable = lines =>
  lines
    .map(([name, value]) => [name.toLowerCase(), value])
    .filter(([name, value]) => !documented.test(name) && `${name}: ${value}` !== 'content-length: 0')
    .sort(([a], [b]) => a.localeCompare(b))

const value = fc
  .oneof(
    fc.constantFrom('', 'a, b', 'a\tb', '"', latin1('attachment; filename="Übersicht 表.csv"'), 'filename="\xe9"'),
    fc.string({ unit: fc.integer({ min: 0x20, max: 0xfe }).map(code => String.fromCharCode(code + (code > 0x7e))) }),
  )
  .map(text => text.replace(/^ +| +$/g, ''))
const names = ['Content-Disposition', 'content-disposition', 'Content-Type', 'Set-Cookie', 'WWW-Authenticate', 'ETag']
const oddNames = ['__proto__', 'constructor', "!#$%&'*+.^_`|~", 'X_Y', '7']
const headers = fc.array(fc.tuple(fc.constantFrom(...names, ...oddNames), value), { maxLength: 5 })
const content = fc.oneof(
  fc.uint8Array({ maxLength: 40 }).map(bytes => ({ body: Buffer.from(bytes).toString('latin1'), about: [] })),
  fc.string().map(text => ({ body: gzipSync(text).toString('latin1'), about: [['Content-Encoding', 'gzip']] })),
  fc.constant({ body: '\xff'.repeat(100_000), about: [] }),
)

/** Returns the bytes of a message. Its length comes before the other headers, as nginx writes it. */
function messageOf(firstLine, lines, { body, about }, framing, hasBody = true) {
  const framed = { length: [['Content-Length', body.length]], chunked: [['Transfer-Encoding', 'chunked']], close: [] }
  const head = [firstLine, ...[...framed[framing], ...about, ...lines].map(line => line.join(': ')), '', ''].join(
    '\r\n',
  )
  if (!hasBody) return head
  const chunks = [body.slice(0, 3), body.slice(3)]
    .filter(Boolean)
    .map(one => `${one.length.toString(16)};a=b\r\n${one}\r\n`)
  return head + (framing === 'chunked' ? `${chunks.join('')}0\r\n\r\n` : body)
}

const segment = fc.constantFrom(
  'a',
  '',
  '@b%2Fc',
  '100%2525',
  'caf%E9',
  '%C3%9C',
  '%',
  'a;b=c',
  '..a',
  '*',
  '%20',
  '[|]',
)
const requests = fc
  .record({
    method: fc.constantFrom('GET', 'HEAD', 'POST', 'PUT', 'DELETE', 'OPTIONS', 'PROPFIND'),
    path: fc.array(segment, { maxLength: 3 }).map(segments => `/${segments.join('/')}`),
    query: fc.constantFrom('', '?', '?a=/../%00&b=%', '??\\'),
    lines: headers,
    hop: fc.constantFrom([], [['Expect', '100-continue']], [['Upgrade', 'h2c']], [['TE', 'trailers']]),
    content,
    framing: fc.constantFrom('length', 'chunked', 'close'),
  })
  .map(({ method, path, query, lines, hop, content, framing }) => {
    const all = [['Host', 'shop'], ['Connection', 'close'], ...hop, ...lines]
    return {
      method,
      bytes: messageOf(`${method} ${path}${query} HTTP/1.1`, all, content, framing, framing !== 'close'),
    }
  })

const answersWith = status =>
  fc.record({
    status,
    reason: value,
    interim: fc.constantFrom('', 'HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n'),
    lines: headers,
    content,
    framing: fc.constantFrom('length', 'chunked', 'close'),
  })
const answers = answersWith(fc.oneof(fc.constantFrom(200, 204, 206, 304, 402), fc.integer({ min: 200, max: 999 })))

const hasBody = (method, status) => method !== 'HEAD' && status !== 204 && status !== 304

function bytesOf({ status, reason, interim, lines, content, framing }, method) {
  const all = [...lines, ['Connection', 'close']]
  return interim + messageOf(`HTTP/1.1 ${status} ${reason || 'Odd'}`, all, content, framing, hasBody(method, status))
}

/** Returns a chunked body, or undefined if its last chunk is missing. */
function unchunked(bytes) {
  const [line, hex] = /^([0-9a-f]+).*\r\n/.exec(bytes) ?? []
  if (!line || hex === '0') return line && ''
  const end = line.length + Number.parseInt(hex, 16)
  const rest = unchunked(bytes.slice(end + 2))
  return rest === undefined ? rest : bytes.slice(line.length, end) + rest
}

/** Sends a request, and returns the final response, or 'broken' if the client can tell that it is not whole. */
async function exchange(url, { method, bytes }) {
  const socket = connect(Number(new URL(url).port), '127.0.0.1').setEncoding('latin1')
  socket.write(bytes, 'latin1')
  let received = ''
  socket.on('data', text => {
    received += text
  })
  await new Promise(resolve => socket.on('error', () => {}).on('close', resolve))
  const [, head, rest] =
    /^(HTTP\/1.1 [2-9].*?)\r\n\r\n(.*)$/s.exec(received.replace(/^(HTTP\/1.1 1.*?\r\n\r\n)+/s, '')) ?? []
  if (!head) return 'broken'
  const [statusLine, ...lines] = head.split('\r\n')
  const status = Number(statusLine.slice(9, 12))
  const isFramed = hasBody(method, status)
  const body = isFramed && /^transfer-encoding: chunked/im.test(head) ? unchunked(rest) : rest
  const length = /^content-length: (\d+)/im.exec(head)?.[1]
  if (body === undefined || (isFramed && length && body.length !== Number(length))) return 'broken'
  return { status, statusLine, headers: comparable(lines.map(line => /^(.*?): (.*)$/s.exec(line).slice(1))), body }
}

it('a free route gives the upstream the same request, and the client the same response, as without the proxy', async () =>
  await fc.assert(
    fc.property(requests, answers, async (request, answer) => {
      upstream.bytes = bytesOf(answer, request.method)
      const direct = { response: await exchange(upstreamUrl, request), seen: upstream.seen }
      expect(direct.response.status).toBe(answer.status)
      upstream.seen = undefined
      expect({ response: await exchange(proxyUrl, request), seen: upstream.seen }).toEqual(direct)
    }),
    { seed, numRuns: 300 },
  ))

it('no hang-up of the upstream or of a client ends the proxy, or makes a part of a response look whole', async () =>
  await fc.assert(
    fc.property(requests, answers, fc.nat(400), fc.nat(200), async (request, answer, answerBytes, requestBytes) => {
      const whole = bytesOf(answer, request.method)
      upstream.bytes = whole.slice(0, answerBytes % whole.length)
      const leaving = connect(Number(new URL(proxyUrl).port), '127.0.0.1').on('error', () => {})
      const begun = request.bytes.replace(/ \S+/, ' /abandoned').slice(0, requestBytes)
      await new Promise(resolve => leaving.write(begun, 'latin1', resolve))
      leaving.resetAndDestroy()
      const [direct, proxied] = [await exchange(upstreamUrl, request), await exchange(proxyUrl, request)]
      if (direct !== 'broken' && proxied !== 'broken') expect(proxied).toEqual(direct)
      else if (direct === 'broken') expect(proxied.status ?? proxied).toBeOneOf(['broken', 502])
      // Only the line that ends a chunked body is missing, which the parser of these tests does not wait for.
      else expect(upstream.bytes).toMatch(/0\r\n\r?$/)
    }),
    { seed, numRuns: 200 },
  ))

/** Its head has a byte beyond ASCII, and is sent before the upstream has finished. */
const longStream = {
  status: 200,
  reason: 'OK',
  interim: '',
  lines: [['ETag', '\xfe']],
  content: { body: 'a'.repeat(1_000_000), about: [] },
  framing: 'chunked',
}

it('a paid response and its repeat are what the upstream gives', async () =>
  await fc.assert(
    fc.property(answersWith(fc.constantFrom(200, 204, 206, 302, 304)), fc.boolean(), async (answer, isStream) => {
      const lines = isStream ? [['Content-Type', 'text/event-stream'], ...answer.lines] : answer.lines
      upstream.bytes = bytesOf({ ...answer, lines }, 'GET')
      const { header } = await shop.prepare(`${proxyUrl}/paid`)
      const head = [`Host: ${new URL(proxyUrl).host}`, 'Connection: close', `Payment-Signature: ${header}`]
      const request = { method: 'GET', bytes: `GET /paid HTTP/1.1\r\n${head.join('\r\n')}\r\n\r\n` }
      const essenceOf = ({ status, headers, body }) => {
        const kept = headers.filter(
          ([name]) => !/^(payment-response|cache-control|content-length|x-accel-buffering)$/.test(name),
        )
        return { status, headers: kept, body }
      }
      const direct = essenceOf(await exchange(upstreamUrl, request))
      expect(essenceOf(await exchange(proxyUrl, request))).toEqual(direct)
      const repeat = await exchange(proxyUrl, request)
      // On a slow machine, any response without a length may count as a stream.
      const mayBeStream = isStream || answer.framing !== 'length'
      if (repeat.status !== 410 || !mayBeStream) expect(essenceOf(repeat)).toEqual(direct)
    }),
    { seed, numRuns: 50, endOnFailure: true, examples: [[longStream, true]] },
  ))
