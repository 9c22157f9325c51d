// An unmodified LLM server behind the proxy. A token costs 1 micro on the way in, and 1,000 on the way out.
import { once } from 'node:events'
import { request as send } from 'node:http'
import { brotliCompressSync, deflateSync, gzipSync, zstdCompressSync } from 'node:zlib'
import OpenAI from 'openai'
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest'
import { atMost } from '../../../../platform/runtime/timers.ts'
import { until } from '../../../../testing/waiting.ts'
import { startWorld } from '../../../tabs/buyer/testing/bar.ts'
import { answers, eventsOf } from '../testing/llm-answers.ts'
import { asking, json, sellLlm, sse } from '../testing/llm-shop.ts'

let world
beforeAll(async () => {
  world = await startWorld()
})
afterAll(() => world.close())

const { chat } = answers
const sell = (...settings) => sellLlm(world, ...settings)

it('charges the tokens of each API, streamed or not, and compressed or not', async () => {
  const { bar, llm, post, costs } = await sell()
  const encodings = {
    identity: Buffer.from,
    gzip: gzipSync,
    deflate: deflateSync,
    br: brotliCompressSync,
    zstd: zstdCompressSync,
  }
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
    [
      chat.path,
      '{"seed":9007199254740993,"top_p":1.0,"stream":true,"stream_options":{"id":9007199254740993}}',
      '{"seed":9007199254740993,"top_p":1.0,"stream":true,"stream_options":{"id":9007199254740993,"include_usage":true}}',
    ],
    [chat.path, '{"stream":true,"stream_options":7}', `{"stream":true,${asked}}`],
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

it('refuses what it cannot count, free of charge and before the server sees it', async () => {
  const { llm, pay, costs } = await sell({ '/*': { upTo: 5 } })
  const upload = new FormData()
  upload.set('file', new Blob(['sound']))
  const refusals = {
    'no JSON object': ['no JSON', 'null', '', '\ufeff{"stream":true}', upload].map(body => [chat.path, body]),
    'lower case': ['{"Stream":true}', '{"\u017ftream":true}', '{"N":4}'].map(body => [chat.path, body]),
    'is named twice': ['{"stream":true,"stream":null}', '{"n":4,"\\u006e":1}'].map(body => [chat.path, body]),
    'keys in lower case': [
      [chat.path, '{"stream":true,"stream_options":{"include_usage":true,"Include_Usage":false}}'],
    ],
    'true or false': ['{"stream":1}', '{"stream":"true"}'].map(body => [chat.path, body]),
    'is not 1': ['{"n":4}', '{"n":"4"}', '{"n_cmpl":2}', '{"best_of":2}'].map(body => [chat.path, body]),
    'a single prompt': ['{"prompt":["a","b"]}', '{"prompt":[[1],[2]]}'].map(body => ['/v1/completions', body]),
    'is not false': ['{"background":true}', '{"background":1}'].map(body => ['/v1/responses', body]),
    'method or path': [
      ...['/v1/audio/speech', '/v1/audio/transcriptions', '/v1/images/generations', '/v1/threads/1/messages'],
      ...['/api/chat', '/api/generate', '/api/embed', '/api/embeddings', '/completions'],
      ...['/v1/chat/completions/stored-1', '/v1/responses/1/cancel', '/v1/audio/speech;/v1/messages'],
    ]
      .map(path => [path, '{}'])
      .concat([
        ['/v1/responses/1', undefined, 'GET'],
        [chat.path, undefined, 'GET'],
        [chat.path, '{}', 'PUT'],
      ]),
  }
  for (const [why, calls] of Object.entries(refusals))
    for (const [path, body, method = 'POST'] of calls) {
      const response = await pay(path, { method, body })
      const error = {
        code: 'bad_input',
        message: expect.stringContaining(why),
        hint: expect.stringContaining('--price'),
      }
      expect([response.status, await response.json()], `${path} ${body}`).toMatchObject([400, { error }])
    }
  expect(llm.bodies).toEqual([])
  await costs({})
})

it('sells single choices and prompts, under the prefixes of other providers too, and any call with a price of its own', async () => {
  const { llm, post, costs } = await sell({ '/*': { upTo: 5 }, 'POST /v1/audio/speech': '7micro' })
  llm.answer = response => response.writeHead(200, json).end(JSON.stringify(chat.whole))
  for (const [path, body] of [
    ['/chat/completions', { n: 1, background: false, stream: null }],
    ['/api/v1/completions', { prompt: [1, 2, 3], n: null }],
    ['/v1/completions?a=b', { prompt: ['one'] }],
    ['/v1beta/openai/embeddings', { input: ['one', 'two'] }],
    ['/openai/deployments/small/embeddings', {}],
  ]) {
    expect((await post(path, body)).status, path).toBe(200)
    await costs(chat.tokens)
  }
  await post('/v1/audio/speech', 'any')
  await costs({ input: 7 })
})

it('drops the headers with which a server would work on, or read another request in the body', async () => {
  const { llm, pay } = await sell()
  llm.answer = response => response.writeHead(200, json).end(JSON.stringify(chat.whole))
  const headers = { 'x-conversation-id': '1', 'content-encoding': 'br', 'content-type': 'text/plain', 'x-own': 'kept' }
  await pay(chat.path, { method: 'POST', body: '{}', headers })
  expect(Object.keys(headers).map(name => llm.response.req.headers[name])).toEqual([
    undefined,
    undefined,
    'application/json',
    'kept',
  ])
})

it('stops the upstream if it goes on with another block after the buyer has left', async () => {
  const { llm, post, costs } = await sell()
  const { path, events, tokens } = answers.messages
  llm.answer = response =>
    response.writeHead(200, sse).write(eventsOf([...events.slice(0, 4), { type: 'content_block_stop' }]))
  const reader = (await post(path)).body.getReader()
  await reader.read()
  await reader.cancel()
  await until(() => llm.proxied.payment.signal.aborted)
  expect(llm.response.destroyed).toBe(false)
  await once(llm.response.write(eventsOf([{ type: 'content_block_start' }])) && llm.response, 'close')
  await costs({ input: tokens.input, output: 12 })
})

it.for([
  ['nothing after a finish', chat.path, chat.events.slice(0, 4), {}],
  ['the estimate after a block', '/v1/responses', answers.responses.events.slice(0, 4), { input: 10, output: 12 }],
])('charges %s if the buyer leaves and the usage is too late', async ([, path, events, tokens]) => {
  const { llm, post, costs } = await sell(undefined, 1)
  llm.answer = response => response.writeHead(200, sse).write(eventsOf(events))
  const reader = (await post(path)).body.getReader()
  await reader.read()
  await reader.cancel()
  await costs(tokens)
  await until(() => llm.response.destroyed)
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

it('charges nothing if the upstream fails', async () => {
  const { llm, post, costs } = await sell()
  llm.answer = response => response.writeHead(200, sse).write(eventsOf(chat.events.slice(0, 3)))
  const reader = (await post(chat.path)).body.getReader()
  await reader.read()
  llm.response.destroy()
  await expect(reader.read()).rejects.toMatchObject({ code: 'unreachable' })
  await costs({})
  for (const [status, answer] of [
    [200, response => response.writeHead(200, sse).end(eventsOf([{ error: { message: 'overloaded' } }]))],
    [200, response => response.writeHead(200, json).end('{"error":{"message":"overloaded"}}')],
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

it.for([{ error: { message: 'overloaded' } }, { type: 'response.failed' }])(
  'charges nothing if the buyer leaves after %o',
  async error => {
    const { llm, post, costs } = await sell()
    llm.answer = response => response.writeHead(200, sse).write(eventsOf([...chat.events.slice(0, 3), error]))
    const reader = (await post(chat.path)).body.getReader()
    await reader.read()
    await reader.cancel()
    await costs({})
  },
)

it('charges an estimate if the upstream gives up on a buyer who does not read', async () => {
  const { llm, post, costs } = await sell()
  llm.answer = response => response.writeHead(200, sse).write(eventsOf(chat.events.slice(0, 3)))
  const { body } = await post(chat.path)
  const filler = `:${' '.repeat(1 << 20)}\n\n`
  while (llm.response.write(filler) || (await atMost(2_500, once(llm.response, 'drain'))));
  llm.response.destroy()
  await expect(body.pipeTo(new WritableStream())).rejects.toMatchObject({ code: 'unreachable' })
  await costs({ input: 10, output: 12 })
})

it('refuses a buyer more streams after one that ends without a finish, a usage or an error', async () => {
  const { llm, post, costs } = await sell()
  llm.answer = response => response.writeHead(200, sse).end(eventsOf(chat.events.slice(0, 3)))
  await post(chat.path)
    .then(response => response.text())
    .catch(() => {})
  await costs({})
  expect((await (await post(chat.path)).json()).error.code).toBe('refused')
})

it('refuses a buyer the same kind of call for ten minutes after an answer without a usage', async () => {
  const { bar, llm, post, costs } = await sell()
  llm.answer = response => response.writeHead(200, json).end(JSON.stringify({ choices: chat.whole.choices }))
  expect((await post(chat.path, {})).status).toBe(502)
  expect(bar.warnings).toContainEqual(expect.stringContaining('its answer has no usage'))
  expect([(await (await post(chat.path, {})).json()).error.code, llm.bodies.length]).toEqual(['refused', 1])
  llm.answer = response => response.writeHead(200, json).end(JSON.stringify(chat.whole))
  await post('/v1/embeddings', {})
  await costs(chat.tokens)
  const later = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 600_000)
  onTestFinished(() => later.mockRestore())
  expect((await post(chat.path, {})).status).toBe(200)
})

it("prefers an upstream's own charge", async () => {
  const { llm, post, costs } = await sell()
  llm.answer = response =>
    response.writeHead(200, { ...json, 'mupib-charge': '3micro' }).end(JSON.stringify(chat.whole))
  await post(chat.path)
  await costs({ input: 3 })
})

it("keeps OpenAI's SDK from repeating a call that a gateway has given up on", async () => {
  const { bar, llm, costs } = await sell()
  const wall = bar.url
  const gateway = await bar.listen((request, response) => {
    const passed = request.pipe(send(wall + request.url, { method: request.method, headers: request.headers }))
    passed.on('response', answer => answer.pipe(response.writeHead(answer.statusCode, answer.headers)))
    passed.on('error', () => response.writeHead(504).end())
    if (request.url === chat.path) llm.answer = () => passed.destroy()
  })
  const fetch = bar.wallet.fetch({ maxPrice: 50, tab: { deposit: 500 } })
  const openai = new OpenAI({ baseURL: `${gateway}/v1`, apiKey: 'none', fetch })
  await expect(openai.chat.completions.create({ messages: [] })).rejects.toMatchObject({ status: 504 })
  expect(llm.bodies).toHaveLength(1)
  llm.response.writeHead(200, json).end(JSON.stringify(chat.whole))
  await costs(chat.tokens)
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
