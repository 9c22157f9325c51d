// `--per-token`: charges a call for the tokens that an unmodified LLM server reports. usage.ts counts them.
//
// OpenAI's streams have a usage only on request. So the proxy sets `stream_options.include_usage` on streamed
// completions, and withholds the extra event unless the buyer has asked for it. It answers 400 if such a request is no
// JSON, or its `stream` is no boolean. An answer with `Mupib-Charge` costs that amount instead of its tokens.
//
// A buyer's stop also stops the upstream, and costs an estimate of the request even if no output has come. A call that
// ends in any other way without usage or output is free.
import type { IncomingMessage } from 'node:http'
import { pipeline, type Readable, Transform } from 'node:stream'
import { createBrotliDecompress, createUnzip } from 'node:zlib'
import { MupibError } from '../../../proto/errors.ts'
import { isEventStream } from '../../../proto/tabs/meter.ts'
import { readingsOf, splitTarget } from '../paths.ts'
import type { Charges } from '../tabs/charges.ts'
import type { CostReader } from '../upstream-charge.ts'
import { EventReader } from './event-reader.ts'
import { Part, Usage } from './usage.ts'

/** The prices of one token. */
export interface TokenPrices {
  readonly input: string
  readonly output: string
}

const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

/**
 * Parses a request for completions. Throws `bad_input` if a server might stream where this file sees no stream, as some do
 * for `"stream": 1` or `"Stream": true`. Such a stream would have no usage.
 */
function readCompletion(body: Buffer): Record<string, unknown> {
  let request: unknown
  try {
    request = JSON.parse(body.toString())
  } catch {}
  const isOtherCase = (key: string): boolean => /^stream(_options)?$/iu.test(key) && !/^stream(_options)?$/.test(key)
  if (isObject(request) && typeof (request.stream ?? false) === 'boolean' && !Object.keys(request).some(isOtherCase))
    return request
  throw new MupibError('bad_input', 'the body has to be a JSON object, in which "stream" is true, false or missing')
}

/** Returns a request's body such that the answer has a usage. Only streamed completions need a change. Throws `bad_input`. */
function askingForUsage(url: string, body: Buffer): Buffer {
  if (!readingsOf(splitTarget(url).path).some(path => path.endsWith('/completions'))) return body
  const request = readCompletion(body)
  const options = isObject(request.stream_options) ? request.stream_options : {}
  if (!request.stream || options.include_usage === true) return body
  if ('stream_options' in request)
    return Buffer.from(JSON.stringify({ ...request, stream_options: { ...options, include_usage: true } }))
  // The other bytes stay, because JSON.parse would round a large seed, and reorder keys that are numbers.
  return Buffer.concat([
    body.subarray(0, body.lastIndexOf('}')),
    Buffer.from(',"stream_options":{"include_usage":true}}'),
  ])
}

/** Returns the streams that undo an answer's encoding. Throws for one that Node cannot read. */
function decodersOf({ headers: { 'content-encoding': coding = 'identity' } }: IncomingMessage): Transform[] {
  if (/^(x-gzip|gzip|deflate)$/i.test(coding)) return [createUnzip()]
  if (/^br$/i.test(coding)) return [createBrotliDecompress()]
  if (/^identity$/i.test(coding)) return []
  throw new Error(`its usage cannot be read in the encoding ${JSON.stringify(coding)}`)
}

export class TokenCharge implements CostReader {
  /** What the upstream gets. The payment still names the buyer's own bytes. */
  readonly body: Buffer
  /** The model has done all its work for an answer that is no stream, and the usage may stand at its end. */
  readsOn = false
  readonly #charges: Charges
  readonly #prices: TokenPrices
  readonly #log: (message: string) => void
  readonly #usage = new Usage()
  readonly #withholdsUsage: boolean
  #isDone = false

  /** The paywall has read the request's whole body, and has put it back. Throws `bad_input`. */
  constructor(charges: Charges, prices: TokenPrices, request: IncomingMessage, log: (message: string) => void) {
    const own: Buffer = request.read() ?? Buffer.alloc(0)
    this.body = askingForUsage(request.url!, own)
    this.#withholdsUsage = this.body !== own
    this.#charges = charges
    this.#prices = prices
    this.#log = log
  }

  read(answer: IncomingMessage, headers: Record<string, unknown>): Readable {
    const isEvents = isEventStream(answer.headers['content-type'])
    const decoders = decodersOf(answer)
    delete headers['content-encoding']
    if (isEvents || decoders.length > 0) delete headers['content-length']
    this.readsOn = !isEvents
    const [events, whole] = [new EventReader(this.#usage, this.#withholdsUsage), new Part()]
    const counted = new Transform({
      transform: (chunk: Buffer, _, done) => {
        if (!isEvents) whole.scanner.write(chunk)
        done(null, isEvents ? events.read(chunk) : chunk)
      },
      flush: done => {
        const rest = isEvents ? events.end() : void this.#usage.add(whole)
        this.#charge(true)
        done(null, rest)
      },
    })
    // An error reaches the last stream, to which the proxy listens.
    pipeline([answer, ...decoders, counted], () => {})
    return counted
  }

  stop(): void {
    this.#charge(false)
  }

  #charge(isWhole: boolean): void {
    if (this.#isDone || this.#charges.isFinal) return
    this.#isDone = true
    const { input, output, isEstimate } = this.#usage.tokens(this.body, isWhole)
    // Without any output, the server has failed or has not run its model, unless the buyer has stopped it.
    if (isEstimate && !this.#usage.hasOutput && (isWhole || this.#charges.endedBy !== 'buyer')) {
      this.#charges.add(0)
      return void this.#log('the answer has neither a usage nor any output, so the call is free')
    }
    this.#charges.add(this.#prices.input, input)
    this.#charges.add(this.#prices.output, output)
    if (isEstimate)
      this.#log(`no final usage has come, so the call costs an estimate: ${input} tokens in, ${output} out`)
  }
}
