// `--per-token`: charges a call for the tokens that an unmodified LLM server reports. usage.ts counts them.
import type { IncomingMessage } from 'node:http'
import { pipeline, type Readable, Transform } from 'node:stream'
import { createBrotliDecompress, createUnzip } from 'node:zlib'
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

/** Returns a request for a stream of completions that asks for its usage. Undefined for any other, and if it asks already. */
function askingForUsage(url: string, body: Buffer): Buffer | undefined {
  if (!readingsOf(splitTarget(url).path).some(path => path.endsWith('/completions'))) return undefined
  let request: { stream?: unknown; stream_options?: { include_usage?: unknown } }
  try {
    request = JSON.parse(body.toString())
  } catch {
    return undefined
  }
  if (request?.stream !== true || request.stream_options?.include_usage === true) return undefined
  if (request.stream_options !== undefined)
    return Buffer.from(
      JSON.stringify({ ...request, stream_options: { ...request.stream_options, include_usage: true } }),
    )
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

  /** The paywall has read the request's whole body, and has put it back. */
  constructor(charges: Charges, prices: TokenPrices, request: IncomingMessage, log: (message: string) => void) {
    const own: Buffer = request.read() ?? Buffer.alloc(0)
    this.body = askingForUsage(request.url!, own) ?? own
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
        this.#charge(true, !isEvents)
        done(null, rest)
      },
    })
    // An error reaches the last stream, to which the proxy listens.
    pipeline([answer, ...decoders, counted], () => {})
    return counted
  }

  stop(by: 'buyer' | 'upstream'): void {
    this.#charge(false, by === 'buyer')
  }

  /** @param owesInput whether an estimate is due even without output. A stream that fails before any output is free. */
  #charge(isWhole: boolean, owesInput: boolean): void {
    if (this.#isDone || this.#charges.isFinal) return
    this.#isDone = true
    const { input, output, isEstimate } = this.#usage.tokens(this.body, isWhole)
    if (isEstimate && !owesInput && !this.#usage.hasOutput) {
      this.#charges.add(0)
      return void this.#log('the answer has neither a usage nor any output, so the call is free')
    }
    this.#charges.add(this.#prices.input, input)
    this.#charges.add(this.#prices.output, output)
    if (isEstimate)
      this.#log(`no final usage has come, so the call costs an estimate: ${input} tokens in, ${output} out`)
  }
}
