// Decides whether a request to an LLM server can be sold by the token. It can if the `usage` in its answer will cover all
// the work that it asks for. The proxy refuses any other request, free of charge and before the server sees it.
//
// OpenAI's streams have a usage only on request. So the proxy sets `stream_options.include_usage` on streamed completions.
import { MupibError } from '../../../../../proto/errors.ts'
import { isObject, parseExactly, repeatedKeyIn } from '../../../../../proto/json.ts'
import { readingsOf } from '../paths.ts'

export interface CountableRequest {
  /** The last segment of its path, such as `completions`. */
  readonly api: string
  readonly isStream: boolean
  /** What the upstream gets. This is the buyer's own buffer, unless the proxy has asked for the usage. */
  readonly body: Buffer
}

/**
 * The paths whose answers have a usage. Most need a version or Azure's prefix, because llama.cpp and Ollama have routes of
 * their own, such as `/completions` and `/api/embeddings`, which report none.
 */
const apiPath =
  /\/chat\/completions$|\/(v\d\w*|openai(\/deployments\/[^/]+)?)\/(completions|embeddings|responses|messages|rerank)$/

type Rule = readonly [isAllowed: (value: unknown) => boolean, allowed: string]
const one: Rule = [value => value === 1, '1']

/** Servers in Go ignore the case of a key, and read it as this. */
const folded = (key: string): string => key.toUpperCase().toLowerCase()

/** What these fields may be, unless they are missing or null. Some servers would take `"true"` or `1` for true. */
const fieldRules: Readonly<Record<string, Rule>> = {
  stream: [value => typeof value === 'boolean', 'true or false'],
  stream_options: [
    value => !isObject(value) || Object.keys(value).every(key => key === folded(key)),
    'an object with keys in lower case',
  ],
  // The model would work on after the call has ended.
  background: [value => value === false, 'false'],
  // For several choices or prompts, llama.cpp and TGI report the usage of only one.
  n: one,
  n_cmpl: one,
  best_of: one,
  prompt: [value => !Array.isArray(value) || value.length < 2 || value.every(Number.isInteger), 'a single prompt'],
}

function refuse(why: string, hint: string): never {
  throw new MupibError('bad_input', `this call cannot be sold by the token: ${why}`, {
    hint: `${hint}; the seller can give other calls a price of their own, such as --price 'POST /v1/audio/speech=5'`,
  })
}

function fieldsOf(body: Buffer): Record<string, unknown> {
  const text = body.toString()
  let fields: unknown
  try {
    fields = JSON.parse(text)
  } catch {}
  if (!isObject(fields)) refuse('its body is no JSON object', 'send JSON in UTF-8')
  // Servers differ in which of two values they take. Those in Go keep the first if the second is null.
  const repeated = repeatedKeyIn(text)
  if (repeated) refuse(`"${repeated.key.slice(0, 64)}" is named twice`, 'remove one of the two')
  for (const [key, value] of Object.entries(fields)) {
    const name = folded(key)
    if (!Object.hasOwn(fieldRules, name)) continue
    const [isAllowed, allowed] = fieldRules[name]!
    if (key !== name) refuse(`"${key}" is not in lower case`, `write "${name}"`)
    if (value !== null && !isAllowed(value)) refuse(`"${name}" is not ${allowed}`, `make it ${allowed}`)
  }
  return fields
}

function askingForUsage(fields: Record<string, unknown>, body: Buffer): Buffer {
  const options = fields.stream_options
  if (isObject(options) && options.include_usage === true) return body
  if (options !== undefined) {
    const exact = parseExactly(body.toString()) as { readonly stream_options: object }
    const given = isObject(options) ? exact.stream_options : {}
    return Buffer.from(JSON.stringify({ ...exact, stream_options: { ...given, include_usage: true } }))
  }
  return Buffer.concat([
    body.subarray(0, body.lastIndexOf('}')),
    Buffer.from(',"stream_options":{"include_usage":true}}'),
  ])
}

/** `path` is the one that the upstream gets. Throws `bad_input`. */
export function countableRequest(method: string, path: string, body: Buffer): CountableRequest {
  const readings = readingsOf(path)
  const api = readings[0]!.split('/').at(-1)!
  if (method !== 'POST' || !readings.every(reading => apiPath.test(reading) && reading.endsWith(api)))
    refuse(
      'its method or path is not counted',
      'POST to /v1/chat/completions, /v1/completions, /v1/embeddings, /v1/responses, /v1/messages or /v1/rerank',
    )
  const fields = fieldsOf(body)
  const isStream = fields.stream === true
  return { api, isStream, body: isStream && api === 'completions' ? askingForUsage(fields, body) : body }
}
