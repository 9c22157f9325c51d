// An unmodified LLM server behind the proxy. A token costs 1 micro on the way in, and 1,000 on the way out.
import { once } from 'node:events'
import { text } from 'node:stream/consumers'
import { brotliCompressSync, deflateSync, gzipSync } from 'node:zlib'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { eventually, until } from '../../testing/waiting.ts'
import { Bar, startWorld } from '../../wallet/tabs/testing/bar.ts'
import { proxyTo, upstreamOf } from '../proxy.ts'
import { answers, eventsOf } from '../testing/llm-answers.ts'

let world
beforeAll(async () => {
  world = await startWorld()
})
afterAll(() => world.close())

const sse = { 'content-type': 'text/event-stream' }
const json = { 'content-type': 'application/json' }
const { chat } = answers
/** The estimate makes 10 tokens of this request. */
const asking = { messages: [{ content: 'x'.repeat(40) }], stream: true }

async function sell() {
  const bar = await Bar.start(world, { 'POST /v1/*': { upTo: 5 }, 'GET /v1/models': 0 }, { refuseUnpriced: true })
  const llm = { bodies: [], response: undefined, answer: () => {} }
  const upstream = await bar.listen(async (request, response) => {
    llm.bodies.push(await text(request))
    llm.response = response
    llm.answer(response)
  })
  const perToken = { input: '1micro', output: '1000micro' }
  bar.url = await bar.listen(proxyTo(upstreamOf(upstream), bar.wall, line => bar.warnings.push(line), { perToken }))
  const pay = bar.fetch()
  const post = (path, body = asking, signal = undefined) =>
    pay(path, { method: 'POST', body: typeof body === 'string' ? body : JSON.stringify(body), signal })
  let total = 0n
  async function costs({ input = 0, output = 0 }) {
    total += BigInt(input + 1_000 * output)
    const sums = async () => [await bar.served.tabs.list(), await (await bar.core.tabs()).list()]
    await eventually(async () => expect(await sums()).toMatchObject([[{ spent: total }], [{ spent: total }]]), 10_000)
    await until(async () => (await bar.sellerTab()).books.reserved === 0n, 10_000)
  }
  return { bar, llm, pay, post, costs }
}

it('charges the tokens of each API, streamed or not, and compressed or not', async () => {
  const { bar, llm, post, costs } = await sell()
  const encodings = { identity: Buffer.from, gzip: gzipSync, deflate: deflateSync, br: brotliCompressSync }
  for (const { path, tokens, whole, events } of Object.values(answers))
    for (const [head, body] of [[json, JSON.stringify(whole)], ...(events ? [[sse, eventsOf(events)]] : [])])
      for (const [name, encode] of Object.entries(encodings)) {
        const bytes = encode(body)
        llm.answer = response =>
          response.writeHead(200, { ...head, 'content-encoding': name, 'content-length': bytes.length }).end(bytes)
        const asked = { stream: head === sse, stream_options: { include_usage: true } }
        expect((await (await post(path, asked)).text()) === body, `${path} ${name}`).toBe(true)
        await costs(tokens)
      }
  expect(bar.warnings).toEqual([])
})

it('asks for the usage of a streamed chat whatever the buyer says, and withholds it unless the buyer has asked', async () => {
  const { llm, post, costs } = await sell()
  llm.answer = response => response.writeHead(200, sse).end(eventsOf(chat.events))
  const without = eventsOf(chat.events.filter(({ usage }) => !usage))
  const asked = '"stream_options":{"include_usage":true}'
  for (const [path, body, sent] of [
    [chat.path, '{"seed":9007199254740993, "stream":true}\n', `{"seed":9007199254740993, "stream":true,${asked}}`],
    ['/v1/Chat/%63ompletions/', '{"stream":true,"stream_options":{"include_usage":false}}', `{"stream":true,${asked}}`],
    [chat.path, '{"stream":true,"stream_options":null}', `{"stream":true,${asked}}`],
    [chat.path, `{"stream":true, ${asked}}`],
    [chat.path, '{"stream":false}'],
    [chat.path, '{"stream":true,"stream_options":"abc"}', `{"stream":true,${asked}}`],
    ['/v1/responses', '{"stream":true}'],
  ]) {
    expect(await (await post(path, body)).text()).toBe(sent ? without : eventsOf(chat.events))
    expect(llm.bodies.at(-1)).toBe(sent ?? body)
    await costs(chat.tokens)
  }
})

it('refuses a chat that a server might stream without a usage', async () => {
  const { llm, post, costs } = await sell()
  for (const body of [
    'no JSON',
    'null',
    '\ufeff{"stream":true}',
    '{"stream":1}',
    '{"stream":"true"}',
    '{"Stream":true}',
  ])
    expect((await (await post(chat.path, body)).json()).error.code, body).toBe('bad_input')
  expect(llm.bodies).toEqual([])
  await costs({})
})

it('charges nothing for a stream that the seller ends before any output', async () => {
  const { bar, llm, post } = await sell()
  llm.answer = response => response.writeHead(200, sse).flushHeaders()
  await post(chat.path)
  const tab = await bar.sellerTab()
  await bar.served.tabs.end(tab.channel)
  expect([tab.books.spent, tab.books.reserved]).toEqual([0n, 0n])
})

it('stops the upstream when the buyer stops, and charges an estimate', async () => {
  const { bar, llm, post, costs } = await sell()
  llm.answer = response => response.writeHead(200, sse).write(eventsOf(chat.events.slice(0, 3)))
  const reader = (await post(chat.path)).body.getReader()
  await reader.read()
  await Promise.all([once(llm.response, 'close'), reader.cancel()])
  await costs({ input: 10, output: 12 })
  expect(bar.warnings).toEqual([expect.stringMatching(/completions: .* an estimate: 10 tokens in, 12 out/)])

  const stop = new AbortController()
  llm.answer = () => stop.abort()
  await expect(post(chat.path, asking, stop.signal)).rejects.toThrow('aborted')
  await until(() => llm.response.destroyed)
  await costs({ input: 10 })
})

it('reads on to the usage of a long body that the buyer has left', async () => {
  const { llm, post, costs } = await sell()
  const { path, whole, tokens } = answers.embeddings
  const body = JSON.stringify(whole)
  llm.answer = response => response.writeHead(200, json).write(body.slice(0, -100))
  const reader = (await post(path)).body.getReader()
  await reader.read()
  await reader.cancel()
  llm.response.end(body.slice(-100))
  await costs(tokens)
})

it('charges only the output that has passed if the upstream fails, and nothing without any', async () => {
  const { llm, post, costs } = await sell()
  llm.answer = response => response.writeHead(200, sse).write(eventsOf(chat.events.slice(0, 3)))
  const reader = (await post(chat.path)).body.getReader()
  await reader.read()
  llm.response.destroy()
  await expect(reader.read()).rejects.toMatchObject({ code: 'unreachable' })
  await costs({ input: 10, output: 12 })
  for (const [status, answer] of [
    [200, response => response.writeHead(200, sse).end(eventsOf([{ error: { message: 'overloaded' } }]))],
    [200, response => response.writeHead(200, json).end('{"error":{"message":"overloaded"}}')],
    [200, response => response.writeHead(200, json).end('{"input_tokens":7}')],
    [400, response => response.writeHead(400, json).end(JSON.stringify(chat.whole))],
    [307, response => response.writeHead(307, { location: '/v1/' }).end()],
    [502, response => response.destroy()],
    [502, response => response.writeHead(200, { ...json, 'content-encoding': 'gzip' }).end('no gzip')],
    [502, response => response.writeHead(200, { ...json, 'content-encoding': 'unknown' }).end('{}')],
  ]) {
    llm.answer = answer
    const response = await post(chat.path)
    await response.text()
    expect(response.status).toBe(status)
    await costs({})
  }
})

it("estimates an answer without a usage, and prefers an upstream's own charge", async () => {
  const { llm, post, costs } = await sell()
  llm.answer = response => response.writeHead(200, json).end(JSON.stringify({ choices: chat.whole.choices }))
  await post(chat.path)
  await costs({ input: 10, output: 12 })
  llm.answer = response =>
    response.writeHead(200, { ...json, 'mupib-charge': '3micro' }).end(JSON.stringify(chat.whole))
  await post(chat.path)
  await costs({ input: 3 })
})

it('refuses whatever has no price, and opens what has a price of 0', async () => {
  const { llm, pay, post } = await sell()
  llm.answer = response => response.end()
  const refused = [await post('/chat/completions'), await pay('/v1/responses/1'), await pay('/')]
  for (const response of refused)
    expect([response.status, (await response.json()).error.code]).toEqual([404, 'not_found'])
  expect([(await pay('/v1/models;/../../props')).status, llm.bodies]).toEqual([404, []])
  expect((await pay('/v1/models')).status).toBe(200)
})
