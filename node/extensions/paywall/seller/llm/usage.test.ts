import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { answers, eventsOf } from '../testing/llm-answers.ts'
import { EventReader } from './event-reader.ts'
import { JsonScanner } from './json-scanner.ts'
import { estimateRequest, Part, Usage } from './usage.ts'

const request = Buffer.from(JSON.stringify({ messages: [{ content: 'x'.repeat(40) }] }))

function cut(bytes, places) {
  const ends = [...places.map(at => at % (bytes.length + 1)).sort((a, b) => a - b), bytes.length]
  return ends.map((end, at) => bytes.subarray(ends[at - 1] ?? 0, end))
}

function readEvents(text, { places = [], withholds = false, isWhole = true } = {}) {
  const usage = new Usage()
  const reader = new EventReader(usage, withholds)
  const passed = cut(Buffer.from(text), places).map(chunk => reader.read(chunk))
  if (isWhole) passed.push(reader.end())
  const reported = usage.reported(isWhole)
  return { ...(reported ?? usage.estimate(request)), isEstimate: !reported, passed: Buffer.concat(passed).toString() }
}

const anyPlaces = fc.array(fc.nat(), { maxLength: 200 })

it('scans the same strings and numbers as JSON.parse, however the text is cut', async () => {
  const scalarsOf = (value, path = []) => {
    if (Array.isArray(value)) return value.flatMap(each => scalarsOf(each, [...path, '']))
    if (value instanceof Object) return Object.entries(value).flatMap(([key, each]) => scalarsOf(each, [...path, key]))
    return value === '' ? [] : [[path, typeof value === 'string' ? Buffer.byteLength(value) : String(value)]]
  }
  const { value } = fc.letrec(tie => ({
    value: fc.oneof(
      { maxDepth: 4 },
      fc.oneof(fc.string({ unit: 'binary' }), fc.constantFrom('"usage":{', '\\', '\n', null, true), fc.integer()),
      fc.array(tie('value')),
      fc.dictionary(fc.stringMatching(/^[a-c:,{]+$/), tie('value'), { noNullPrototype: true }),
    ),
  }))
  await fc.assert(
    fc.property(fc.array(value), anyPlaces, fc.nat(2), (json, places, indent) => {
      const found = []
      const scanner = new JsonScanner(({ path, start, bytes, isString }) =>
        found.push([[...path], isString ? bytes : start]),
      )
      for (const chunk of cut(Buffer.from(JSON.stringify(json, null, indent)), places)) scanner.write(chunk)
      expect(found).toEqual(scalarsOf(json))
    }),
  )
})

describe.for(Object.keys(answers))('the usage of %s', api => {
  const { whole, events, tokens } = answers[api]

  it('is read from a body', () => {
    const [usage, part] = [new Usage(), new Part()]
    part.scanner.write(Buffer.from(JSON.stringify(whole)))
    usage.add(part)
    expect(usage.reported(true)).toEqual(tokens)
  })

  it.skipIf(!events)('is read from a stream with any line ends, however that is cut', async () => {
    await fc.assert(
      fc.property(
        anyPlaces,
        fc.constantFrom('\n', '\r\n', '\r'),
        fc.constantFrom('', '\ufeff'),
        (places, end, mark) => {
          const text = mark + eventsOf(events).replaceAll('\n', end)
          expect(readEvents(text, { places })).toEqual({ ...tokens, isEstimate: false, passed: text })
        },
      ),
    )
  })

  it.skipIf(!events)('is estimated for a stream that stops before its final usage', () => {
    const last = events.findLastIndex(event => JSON.stringify(event).includes('_tokens"'))
    // Anthropic has told the input at the start. The output is 46 bytes, counted once.
    const input = api === 'messages' ? tokens.input : 10
    expect(readEvents(eventsOf(events.slice(0, last)), { isWhole: false })).toMatchObject({
      input,
      output: 12,
      isEstimate: true,
    })
    expect(readEvents(eventsOf(events.slice(0, last + 1)), { isWhole: false })).toMatchObject({
      ...tokens,
      isEstimate: false,
    })
  })
})

it('withholds only the event that has a usage and no choices', async () => {
  const kept = [{ choices: [], prompt_filter_results: [] }, ...answers.chat.events.filter(({ usage }) => !usage)]
  const extra = answers.chat.events.find(({ usage }) => usage)
  await fc.assert(
    fc.property(anyPlaces, places => {
      const { passed, input } = readEvents(eventsOf(kept.toSpliced(-1, 0, extra)), { places, withholds: true })
      expect([passed, input]).toEqual([eventsOf(kept), answers.chat.tokens.input])
    }),
  )
  const both = eventsOf([{ ...extra, choices: [{ delta: { content: 'last' } }] }])
  expect(readEvents(both, { withholds: true })).toMatchObject({ passed: both, isEstimate: false })
})

it('passes a long event on before its end', () => {
  const text = `data: {"choices":[{"delta":{"content":"${'x'.repeat(100_000)}`
  expect(readEvents(text, { withholds: true, isWhole: false }).passed).toBe(text)
})

it.for([
  ['a running usage', { prompt_tokens: 7, completion_tokens: 9 }, { input: 7, output: 9 }],
  ['a usage of zeros', { prompt_tokens: 0, completion_tokens: 0 }, { input: 10, output: 3 }],
])('does not take %s in each event for the final one', ([, usage, tokens]) => {
  const text = eventsOf(Array(3).fill({ choices: [{ delta: { content: 'a' } }], usage }))
  expect(readEvents(text, { isWhole: false })).toMatchObject({ ...tokens, isEstimate: true })
})

it('counts output that follows a usage, also reasoning and the arguments of tools', () => {
  const deltas = [{ reasoning_content: 'x'.repeat(40) }, { tool_calls: [{ function: { arguments: 'x'.repeat(40) } }] }]
  const text = eventsOf([{ usage: { prompt_tokens: 7 } }, ...deltas.map(delta => ({ choices: [{ delta }] }))])
  expect(readEvents(text)).toMatchObject({ input: 7, output: 20, isEstimate: true })
})

it('counts reasoning once that comes under several keys', () => {
  const text = 'x'.repeat(40)
  const delta = { reasoning: text, reasoning_content: text, reasoning_details: [{ text }] }
  expect(readEvents(eventsOf([{ choices: [{ delta }] }]))).toMatchObject({ output: 10, isEstimate: true })
})

it('estimates a picture in a request at 1,000 tokens, and a long text or a list of tokens by its length', () => {
  const estimate = value => estimateRequest(Buffer.from(JSON.stringify({ ...value, max_tokens: 5 })))
  const data = Buffer.alloc(300_000, 'ab\xff').toString('base64')
  const requests = [
    { data },
    { url: `data:image/png;base64,${data}` },
    { data: 'a word, '.repeat(5_000) },
    { content: data },
    { input: [1, 2, 3] },
  ]
  expect(requests.map(estimate)).toEqual([1_000, 1_000, 10_000, 100_000, 3])
})
