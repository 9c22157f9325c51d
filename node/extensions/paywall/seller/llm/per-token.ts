// `--per-token`: charges a call for the tokens that an unmodified LLM server reports. request.ts refuses the calls that
// cannot be counted, and usage.ts counts the others. An answer with `Mupib-Charge` costs that amount instead.
// PT1 A call costs its final usage. If the buyer leaves, the proxy reads on for that usage, unless the model is in the
//     middle of a stream.
// PT2 A stream that the buyer cuts before its finish costs an estimate. So does one that breaks after the buyer has held
//     it up, because a buyer could otherwise make the server time out, and then read the output for free.
// PT3 Any other call without a usage is free, and so is a stream that the buyer leaves after the server's error.
// PT4 If the server completes an answer without a usage, the proxy breaks that answer off. It then refuses this buyer such
//     calls for a while, because a stream has reached the buyer by then.
import type { IncomingMessage } from 'node:http'
import { pipeline, type Readable, Transform } from 'node:stream'
import { createBrotliDecompress, createUnzip, createZstdDecompress } from 'node:zlib'
import type { LRUCache } from 'lru-cache'
import { MupibError } from '../../../../../proto/errors.ts'
import { isEventStream } from '../../../../../proto/tabs/meter.ts'
import type { Charges } from '../../../tabs/paywall/charges.ts'
import type { ProxiedRequest } from '../proxy-headers.ts'
import type { CostReader } from '../upstream-charge.ts'
import { EventReader } from './event-reader.ts'
import { countableRequest } from './request.ts'
import { Part, Usage } from './usage.ts'

/** The prices of one token. */
export interface TokenPrices {
  readonly input: string
  readonly output: string
}

/** What all calls of one proxy share. */
export interface TokenSale extends TokenPrices {
  /** Until when PT4 refuses a buyer one kind of call. */
  readonly refusedUntil: LRUCache<string, number>
}

const refusedMinutes = 10
/** A buyer who takes nothing for so many milliseconds has held the stream up (PT2). */
const heldUpMs = 1_000

/** Returns the streams that undo an answer's encoding. Throws for one that Node cannot read. */
function decodersOf({ headers: { 'content-encoding': coding = 'identity' } }: IncomingMessage): Transform[] {
  if (/^(x-gzip|gzip|deflate)$/i.test(coding)) return [createUnzip()]
  if (/^br$/i.test(coding)) return [createBrotliDecompress()]
  if (/^zstd$/i.test(coding)) return [createZstdDecompress()]
  if (/^identity$/i.test(coding)) return []
  throw new Error(`its usage cannot be read in the encoding ${JSON.stringify(coding)}`)
}

export class TokenCharge implements CostReader {
  /** What the upstream gets. The payment still names the buyer's own bytes. */
  readonly body: Buffer
  readonly #charges: Charges
  readonly #sale: TokenSale
  readonly #log: (message: string) => void
  readonly #usage = new Usage()
  readonly #withholdsUsage: boolean
  readonly #kind: string
  /** What the request asks for, until the answer's head says what it is. */
  #isStream: boolean
  #isHeldUp = false
  #isDone = false

  /** The paywall has read the request's whole body, and has put it back. Throws `bad_input`, `refused`. */
  constructor(charges: Charges, sale: TokenSale, request: ProxiedRequest, path: string, log: (text: string) => void) {
    const own: Buffer = request.read() ?? Buffer.alloc(0)
    const { api, isStream, body } = countableRequest(request.method!, path, own)
    this.#kind = `${request.payment!.user} ${api} ${isStream}`
    if (Date.now() < (sale.refusedUntil.get(this.#kind) ?? 0))
      throw new MupibError('refused', 'the server has reported no usage for such a call, so it is not for sale', {
        hint: `try again in ${refusedMinutes} minutes; the seller can give this route a price of its own`,
      })
    this.body = body
    this.#isStream = isStream
    this.#withholdsUsage = body !== own
    this.#charges = charges
    this.#sale = sale
    this.#log = log
  }

  get readsOn(): boolean {
    return !this.#isStream || this.#usage.isNext
  }

  read(answer: IncomingMessage, headers: Record<string, unknown>): Readable {
    const isEvents = isEventStream(answer.headers['content-type'])
    const decoders = decodersOf(answer)
    delete headers['content-encoding']
    if (isEvents || decoders.length > 0) delete headers['content-length']
    this.#isStream = isEvents
    const usage = this.#usage
    const [events, whole] = [new EventReader(usage, this.#withholdsUsage), new Part()]
    const counted = new Transform({
      transform: (chunk: Buffer, _, done) => {
        if (!isEvents) whole.scanner.write(chunk)
        done(null, isEvents ? events.read(chunk) : chunk)
      },
      flush: done => {
        const rest = isEvents ? events.end() : void usage.add(whole)
        this.#charge(true)
        if (usage.reported(true) || (isEvents ? usage.hasFailed && !usage.isFinished : whole.isError))
          return done(null, rest)
        this.#sale.refusedUntil.set(this.#kind, Date.now() + refusedMinutes * 60_000)
        done(new Error('its answer has no usage; make it report one, or give the route a price of its own'))
      },
    })
    let paused: NodeJS.Timeout | undefined
    counted.on('resume', () => clearTimeout(paused))
    counted.on('pause', () => {
      clearTimeout(paused)
      paused = setTimeout(() => (this.#isHeldUp = true), heldUpMs).unref()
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
    const usage = this.#usage
    const reported = usage.reported(isWhole)
    const isCutByBuyer = this.#isHeldUp || (this.#charges.endedBy === 'buyer' && !usage.hasFailed)
    const isEstimated = !reported && this.#isStream && !usage.isFinished && isCutByBuyer
    const { input = 0, output = 0 } = isEstimated ? usage.estimate(this.body) : (reported ?? {})
    this.#charges.add(this.#sale.input, input)
    this.#charges.add(this.#sale.output, output)
    if (isEstimated) this.#log(`the stream was cut, so the call costs an estimate: ${input} tokens in, ${output} out`)
    else if (!reported) this.#log('no usage has come, so the call is free')
  }
}
