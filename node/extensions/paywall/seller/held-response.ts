// Holds back what a handler writes to a response, until the paywall releases it or answers in its place.

import type { EventEmitter } from 'node:events'
import type { OutgoingHttpHeaders, ServerResponse } from 'node:http'
import type { StoredResponse } from './call-store.ts'
import type { Produced } from './calls.ts'
import { finishHeaders, hasBody, hopHeaders, setHeaders } from './sending.ts'

/** A response without a length is a stream if it has not ended so long after its status line, in milliseconds. */
const streamAfterMs = 250

type Method = (...given: unknown[]) => unknown
const heldMethods = ['writeHead', 'flushHeaders', 'write', 'end', 'destroy'] as const
type HeldMethod = (typeof heldMethods)[number]

/** Returns the chunk and the callback among the arguments of `write` or `end`. */
function readWrite(given: readonly unknown[]): { chunk: Buffer | undefined; callback: (() => void) | undefined } {
  const [data, encoding] = given.filter(argument => typeof argument !== 'function')
  const callback = given.find(argument => typeof argument === 'function') as (() => void) | undefined
  // Copied, because the handler may reuse its buffer. Throws for what Node would not write either.
  const chunk = data == null ? undefined : Buffer.from(data as string, encoding as BufferEncoding)
  return { chunk, callback }
}

const holder = Symbol('held response')
type Held = ServerResponse & { [holder]: HeldResponse }

export class HeldResponse {
  /**
   * Frameworks read these to decide whether they may still send an error page. All responses share the getters, and keep
   * them: V8 would turn a response with getters of its own, or with a deleted property, into a slow dictionary.
   */
  static readonly #getters: PropertyDescriptorMap = {
    headersSent: HeldResponse.#whileHeld('headersSent', held => held.#status !== undefined),
    writableEnded: HeldResponse.#whileHeld('writableEnded', held => held.#hasEnded),
  }

  static #whileHeld(name: string, read: (held: HeldResponse) => boolean): PropertyDescriptor {
    function get(this: Held): boolean {
      const held = this[holder]
      return held.#mode === 'holding' ? read(held) : Reflect.get(Object.getPrototypeOf(this), name, this)
    }
    return { configurable: true, get }
  }

  readonly #response: ServerResponse & { flush?(): void }
  readonly #bytesMax: number
  /** The methods as they were. Middleware that comes later wraps the replacements, so those stay for good. */
  readonly #real = {} as Record<HeldMethod, Method>
  readonly #headersBefore: OutgoingHttpHeaders
  readonly #produced = Promise.withResolvers<Produced>()
  readonly #unwanted = new AbortController()
  #mode: 'holding' | 'passing' | 'dropping' = 'holding'
  #chunks: Buffer[] = []
  /** Callbacks of a held stream. A handler that writes its next chunk from one would otherwise fill the memory. */
  readonly #callbacks: (() => void)[] = []
  /** The handler's listeners for `drain` that earlier middleware, such as `compression`, has put on a stream of its own. */
  readonly #divertedListeners: Method[] = []
  #bytes = 0
  #status: number | undefined
  #hasEnded = false
  #isStream = false
  #isClosed: boolean
  #timer: NodeJS.Timeout | undefined
  /** Set if the handler has thrown or has destroyed the response: the status to send in place of what it wrote. */
  brokenWith: number | undefined

  constructor(response: ServerResponse, bytesMax: number) {
    this.#response = response
    this.#bytesMax = bytesMax
    this.#headersBefore = response.getHeaders()
    this.#isClosed = response.destroyed
    const held: Record<HeldMethod, Method> = {
      writeHead: (...given) => this.#writeHead(given),
      flushHeaders: () => this.#beginBody(),
      write: (...given) => this.#write(given),
      end: (...given) => this.#end(given),
      destroy: () => this.break(502),
    }
    for (const name of heldMethods) {
      const methods = response as unknown as Record<HeldMethod, Method>
      this.#real[name] = methods[name].bind(response)
      methods[name] = (...given) => (this.#mode === 'passing' ? this.#real[name] : held[name])(...given)
    }
    const on = response.on.bind(response)
    response.on = (event: string, listener: Parameters<EventEmitter['on']>[1]) => {
      on(event, listener)
      const isDiverted = event === 'drain' && !response.rawListeners(event).includes(listener)
      if (isDiverted && this.#mode === 'holding') this.#divertedListeners.push(listener)
      return response
    }
    ;(response as Held)[holder] = this
    Object.defineProperties(response, HeldResponse.#getters)
    response.once('close', () => {
      this.#isClosed = true
      if (this.#isStream) this.#unwanted.abort()
    })
  }

  /** Resolves when the response is whole, has turned out to be a stream, or is broken. */
  get produced(): Promise<Produced> {
    return this.#produced.promise
  }

  /** Aborts when nobody can get the rest of the response. */
  get signal(): AbortSignal {
    return this.#unwanted.signal
  }

  /** Tells the handler that nobody can get the response. */
  abort(): void {
    this.#unwanted.abort()
  }

  /** Notes that the handler has failed without a status. A stream that has begun is cut off. */
  break(status: 500 | 502): ServerResponse {
    if (this.#hasEnded || this.#mode === 'dropping') return this.#response
    if (this.#mode === 'passing') return this.#response.writableEnded ? this.#response : this.#response.destroy()
    this.brokenWith ??= status
    this.#produced.resolve({ status })
    return this.#response
  }

  #writeHead([status, ...rest]: readonly unknown[]): ServerResponse {
    const response = this.#response
    if (this.#mode === 'dropping' || this.#status !== undefined) return response
    const code = Math.trunc(Number(status))
    if (!(code >= 100 && code <= 999)) throw new RangeError(`invalid status code: ${status}`)
    const headers = rest.find(argument => typeof argument === 'object') ?? {}
    if (Array.isArray(headers)) {
      const flat = Array.isArray(headers[0]) ? headers.flat() : headers
      for (let at = 0; at < flat.length; at += 2) response.removeHeader(flat[at])
      for (let at = 0; at < flat.length; at += 2) response.appendHeader(flat[at], flat[at + 1])
    } else for (const [name, value] of Object.entries(headers)) response.setHeader(name, value)
    response.statusCode = code
    this.#status = code
    return response
  }

  /** Takes the status line as written. Goes through the response's own method, on which other middleware may listen. */
  #endHead(): void {
    if (this.#status === undefined) this.#response.writeHead(this.#response.statusCode)
  }

  #beginBody(): void {
    this.#endHead()
    if (this.#mode !== 'holding') return
    const length = Number(this.#response.getHeader('content-length') ?? Number.NaN)
    const isEvents = /^text\/event-stream/i.test(String(this.#response.getHeader('content-type')))
    if (isEvents || length > this.#bytesMax || this.#bytes > this.#bytesMax)
      this.#becomeStream(!isEvents && length >= 0)
    else if (Number.isNaN(length)) this.#timer ??= setTimeout(() => this.#becomeStream(), streamAfterMs)
  }

  #becomeStream(hasLength = false): void {
    if (this.#isStream || this.#mode !== 'holding') return
    // Nobody could get this stream, so it is not charged. Express also closes the connection if a handler throws midway.
    if (this.#isClosed) return void this.break(500)
    this.#isStream = true
    const isDownload = hasLength && this.#response.req.method === 'GET'
    this.#produced.resolve({ status: this.#status!, isAwaited: () => !this.#isClosed, isDownload })
  }

  #keep(chunk: Buffer | undefined): void {
    if (!chunk || this.#mode !== 'holding' || this.#hasEnded || this.brokenWith) return
    this.#chunks.push(chunk)
    this.#bytes += chunk.length
  }

  #write(given: readonly unknown[]): boolean {
    const { chunk, callback } = readWrite(given)
    this.#keep(chunk)
    this.#beginBody()
    const hasRoom = !this.#isStream || this.#mode === 'dropping'
    if (callback && hasRoom) setImmediate(callback)
    else if (callback) this.#callbacks.push(callback)
    return hasRoom
  }

  #end(given: readonly unknown[]): ServerResponse {
    const { chunk, callback } = readWrite(given)
    if (callback) setImmediate(callback)
    if (this.#hasEnded || this.brokenWith || this.#mode === 'dropping') return this.#response
    this.#keep(chunk)
    this.#endHead()
    if (this.#bytes > this.#bytesMax) this.#becomeStream(true)
    clearTimeout(this.#timer)
    this.#hasEnded = true
    if (!this.#isStream) this.#produced.resolve({ status: this.#status!, response: this.#whole() })
    return this.#response
  }

  #whole(): StoredResponse {
    const headers = Object.entries(this.#response.getHeaders())
      .filter(([name]) => !hopHeaders.includes(name))
      .map(([name, value]) => [name, Array.isArray(value) ? value : String(value)])
    this.#chunks = [this.#body()]
    return { status: this.#status!, headers: Object.fromEntries(headers), body: this.#body() }
  }

  #body(): Buffer {
    return this.#chunks.length === 1 ? this.#chunks[0]! : Buffer.concat(this.#chunks)
  }

  #stopHolding(): Buffer {
    const body = this.#body()
    this.#chunks = []
    this.#mode = 'passing'
    for (const callback of this.#callbacks.splice(0)) setImmediate(callback)
    clearTimeout(this.#timer)
    return body
  }

  /** Sends what the handler has written, with these headers more, and lets the rest pass. */
  release(headers: Readonly<Record<string, string>>): void {
    const response = this.#response
    const body = this.#stopHolding()
    setHeaders(response, headers)
    if (this.#status === undefined) return
    // nginx would otherwise hold the parts of a stream back until its buffer is full.
    if (!this.#hasEnded && !response.hasHeader('content-length')) response.setHeader('x-accel-buffering', 'no')
    finishHeaders(response, this.#status, this.#hasEnded ? body.length : undefined)
    this.#real.writeHead(this.#status)
    const sendsBody = hasBody(response, this.#status)
    if (this.#hasEnded) return void this.#real.end(sendsBody ? body : undefined)
    // An empty write sends the head at once, whereas Node holds a chunk until the next tick. If `flushHeaders` found the
    // head unsent, it would encode its bytes beyond ASCII a second time.
    if (sendsBody) this.#real.write(Buffer.alloc(0))
    const hasRoom = !sendsBody || this.#real.write(body)
    this.#real.flushHeaders()
    // `compression` adds this method, which did nothing if the handler called it for the events that were held.
    response.flush?.()
    if (this.brokenWith) response.destroy()
    else if (hasRoom) this.#drain()
  }

  /** Lets a handler go on that has stopped writing because its stream was held. */
  #drain(): void {
    this.#response.emit('drain')
    for (const listener of this.#divertedListeners.splice(0)) listener.call(this.#response)
  }

  /** Sends another response in the handler's place. Whatever the handler does with its own from now on is ignored. */
  replace({ status, headers, body }: StoredResponse): void {
    const response = this.#response
    this.#stopHolding()
    for (const name of response.getHeaderNames()) response.removeHeader(name)
    setHeaders(response, this.#headersBefore)
    setHeaders(response, headers)
    finishHeaders(response, status, body.length)
    response.statusMessage = ''
    this.#real.writeHead(status)
    this.#real.end(hasBody(response, status) ? body : undefined)
    this.#mode = 'dropping'
    // These throw once headers are sent, which would crash an application whose handler was merely late.
    for (const name of ['setHeader', 'setHeaders', 'appendHeader', 'removeHeader'])
      Object.assign(response, { [name]: () => response })
    this.#unwanted.abort()
  }
}
