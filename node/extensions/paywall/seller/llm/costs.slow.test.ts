// What a call costs with `--per-token`: for each API, streamed or not, each way of reporting usage, and each way to end.
import { afterAll, beforeAll, expect, it } from 'vitest'
import { until } from '../../../../testing/waiting.ts'
import { startWorld } from '../../../tabs/buyer/testing/bar.ts'
import { eventsOf } from '../testing/llm-answers.ts'
import { asking, json, sellLlm, sse } from '../testing/llm-shop.ts'

let world
beforeAll(async () => {
  world = await startWorld()
})
afterAll(() => world.close())

/** The estimate makes 2 tokens of this piece of output. Each stream has two pieces. */
const text = 'wordword'
const [openAiNames, otherNames] = [
  ['prompt_tokens', 'completion_tokens'],
  ['input_tokens', 'output_tokens'],
]

const completions = piece => ({
  names: openAiNames,
  whole: { choices: [{ ...piece, finish_reason: 'stop' }] },
  first: [],
  piece: { choices: [{ ...piece, finish_reason: null }] },
  afterOutput: { choices: [{ finish_reason: 'stop' }] },
  last: usage => [{ choices: [], usage }, '[DONE]'],
  finishesBeforeUsage: true,
})

const apis = {
  '/v1/chat/completions': completions({ delta: { content: text } }),
  '/v1/completions': completions({ text }),
  '/v1/responses': {
    names: otherNames,
    whole: { error: null, output: [{ content: [{ text }] }] },
    first: [{ type: 'response.created', response: { usage: null } }],
    piece: { type: 'response.output_text.delta', delta: text },
    afterOutput: { type: 'response.output_text.done', text: text + text },
    last: usage => [{ type: 'response.output_item.done' }, { type: 'response.completed', response: { usage } }],
  },
  '/v1/messages': {
    names: otherNames,
    whole: { content: [{ text }], stop_reason: 'end_turn' },
    first: [{ type: 'message_start', message: { content: [] } }],
    piece: { type: 'content_block_delta', delta: { text } },
    afterOutput: { type: 'content_block_stop' },
    last: usage => [
      { type: 'ping' },
      { type: 'message_delta', delta: { stop_reason: 'end_turn' }, usage },
      { type: 'message_stop' },
    ],
  },
  '/v1/embeddings': { names: openAiNames, whole: { data: [{ embedding: [0.5] }] } },
  '/v1/rerank': { names: openAiNames, whole: { results: [{ index: 0 }] } },
}

/** What the server reports, and the tokens that this means. `running` is the usage that it also sends with each piece. */
const reports = {
  'input and output': { counts: [21, 34], tokens: { input: 21, output: 34 } },
  'a total that is their sum': { counts: [21, 34, 55], tokens: { input: 21, output: 34 } },
  'reasoning only in the total': { counts: [21, 34, 155], tokens: { input: 21, output: 134 } },
  'only a total': { counts: [undefined, undefined, 55], tokens: { input: 55 } },
  'a running usage': { counts: [21, 34], running: [21, 3], tokens: { input: 21, output: 34 } },
  zeros: { counts: [0, 0, 0], running: [0, 0, 0] },
  nothing: {},
}

const free = {}
/** A running usage of 21 and 3 improves on the estimate. */
const estimate = (output, { running }) =>
  running?.[0] ? { input: 21, output: Math.max(3, output) } : { input: 10, output }

const runningOf = ({ running }) => (running?.[0] ? { input: 21, output: 3 } : free)

/** Each row: the parts that the server sends, who cuts the call after them, and the cost. */
const endsOfStreams = {
  'it is whole': { parts: 3, cost: ({ tokens }) => tokens ?? free, isBroken: ({ tokens }) => !tokens },
  'the buyer leaves before the head': { parts: 0, cutBy: 'buyer', cost: () => ({ input: 10 }), stops: true },
  'the buyer leaves in the output': { parts: 1, cutBy: 'buyer', cost: report => estimate(2, report), stops: true },
  'the buyer leaves after the output': { parts: 2, cutBy: 'buyer', cost: ({ tokens }) => tokens ?? free },
  'the server dies before the head': { parts: 0, cutBy: 'server', cost: () => free, status: 502 },
  'the server dies in the output': { parts: 1, cutBy: 'server', cost: () => free, isBroken: () => true },
  'the server dies after the output': {
    parts: 2,
    cutBy: 'server',
    cost: (report, api) => (api.finishesBeforeUsage ? runningOf(report) : free),
    isBroken: () => true,
  },
  'an error follows some output': { parts: 1, cutBy: 'error', cost: runningOf },
  'an error is all': { parts: 0, cutBy: 'error', cost: () => free },
  'the status is 500': { parts: 3, status: 500, cost: () => free },
}

const endsOfWholeAnswers = {
  'it is whole': { parts: 3, cost: ({ tokens }) => tokens ?? free, status: ({ tokens }) => (tokens ? 200 : 502) },
  'the buyer leaves before the head': { parts: 0, cutBy: 'buyer', cost: ({ tokens }) => tokens ?? free },
  'the server dies before the head': { parts: 0, cutBy: 'server', cost: () => free, status: 502 },
  'the server dies in the body': { parts: 2, cutBy: 'server', cost: () => free, status: 502 },
  'an error is all': { parts: 0, cutBy: 'error', cost: () => free },
  'the status is 500': { parts: 3, status: 500, cost: () => free },
}

/** Returns an answer in three parts: into the output, to the end of the output, and the rest with the usage. */
function partsOf(api, stream, { counts, running }) {
  const usageOf = each => each && { [api.names[0]]: each[0], [api.names[1]]: each[1], total_tokens: each[2] }
  const whole = JSON.stringify({ ...api.whole, usage: usageOf(counts) })
  if (!stream) return [whole.slice(0, 10), whole.slice(10, 20), whole.slice(20)]
  const piece = { ...api.piece, usage: usageOf(running) }
  return [[...api.first, piece], [piece, api.afterOutput], api.last(usageOf(counts))].map(eventsOf)
}

/** Makes one call that ends as a row says. Returns what the buyer has seen, unless it has left. */
async function call({ llm, post }, path, stream, parts, end) {
  const [asked, stop] = [Promise.withResolvers(), new AbortController()]
  llm.answer = asked.resolve
  // The query tells the calls apart, because a request that equals an aborted one is its retry.
  const url = `${path}?call=${llm.bodies.length}`
  const answered = post(url, { ...asking, stream, stream_options: { include_usage: true } }, stop.signal)
  answered.catch(() => {})
  const server = await asked.promise
  server.statusCode = end.status === 500 ? 500 : 200
  server.setHeader('content-type', (stream ? sse : json)['content-type'])
  const sent = parts.slice(0, end.parts).join('')
  if (sent) await new Promise(resolve => server.write(sent, resolve))
  let reader
  if (stream && sent && end.cutBy) {
    reader = (await answered).body.getReader()
    for (let bytes = 0; bytes < sent.length;) bytes += (await reader.read()).value.length
    reader.releaseLock()
  }
  const error = { error: { message: 'overloaded' } }
  if (end.cutBy === 'buyer') {
    stop.abort()
    await until(() => llm.proxied.payment.signal.aborted)
    if (end.stops) return void (await until(() => server.destroyed))
    return void server.end(parts.slice(end.parts).join(''))
  }
  if (end.cutBy === 'server') server.destroy()
  else server.end(end.cutBy === 'error' ? (stream ? eventsOf([error]) : JSON.stringify(error)) : '')
  try {
    const { status, body } = await answered
    await body.pipeTo(new WritableStream())
    return status
  } catch ({ code }) {
    return code
  }
}

const kinds = Object.entries(apis).flatMap(([path, api]) => [[path, false], ...(api.piece ? [[path, true]] : [])])

it.for(kinds)('%s with stream: %s', async ([path, stream]) => {
  const [shop, api] = [await sellLlm(world), apis[path]]
  for (const [reporting, report] of Object.entries(reports))
    for (const [ending, end] of Object.entries(stream ? endsOfStreams : endsOfWholeAnswers)) {
      const label = `the server reports ${reporting}, and ${ending}`
      // An answer without a usage would bar the next row.
      shop.restartProxy()
      const seen = await call(shop, path, stream, partsOf(api, stream, report), end)
      const status = typeof end.status === 'function' ? end.status(report) : (end.status ?? 200)
      // A stream that breaks at once is broken before its head has left the paywall.
      if (end.isBroken?.(report)) expect([502, 'unreachable'], label).toContain(seen)
      else if (end.cutBy !== 'buyer') expect(seen, label).toBe(status)
      await shop.costs(end.cost(report, api), label)
    }
})
