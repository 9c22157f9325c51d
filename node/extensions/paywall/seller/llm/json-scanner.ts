// Reads the strings and numbers of a JSON text that arrives in chunks, and holds none of it for long. An answer with
// embeddings can have hundreds of megabytes before its `usage`. The scanner checks no syntax.

/** A string, a number, or one of `true`, `false` and `null`. */
export interface Scalar {
  /** The keys that lead to it. An array adds an empty one. */
  readonly path: readonly string[]
  /** Its first bytes as Latin-1, with escapes as they are written. */
  readonly start: string
  /** Its length once escapes are decoded, counting one for each. */
  readonly bytes: number
  readonly isString: boolean
}

const startMax = 256
/** The scanner skips values that are nested deeper. */
const depthMax = 32

const [quote, backslash, colon, comma, space, letterU] = Buffer.from('"\\:, u')
const [openObject, closeObject, openArray, closeArray] = Buffer.from('{}[]')

export class JsonScanner {
  readonly #onScalar: (scalar: Scalar) => void
  readonly #path: string[] = []
  readonly #start = Buffer.alloc(startMax)
  #depth = 0
  #written = 0
  #bytes = 0
  #state: 'between' | 'string' | 'escape' | 'afterString' = 'between'

  constructor(onScalar: (scalar: Scalar) => void) {
    this.#onScalar = onScalar
  }

  write(chunk: Uint8Array): void {
    for (const byte of chunk) {
      if (this.#state === 'escape') {
        this.#state = 'string'
        this.#bytes -= byte === letterU ? 5 : 1
        this.#keep(byte)
      } else if (this.#state !== 'string') this.#outsideString(byte)
      else if (byte === quote) this.#state = 'afterString'
      else {
        if (byte === backslash) this.#state = 'escape'
        this.#keep(byte)
      }
    }
  }

  #keep(byte: number): void {
    if (this.#written < startMax) this.#start[this.#written++] = byte
    this.#bytes += 1
  }

  #outsideString(byte: number): void {
    if (byte === quote) this.#state = 'string'
    else if (byte === colon) {
      const key = this.#take()
      if (this.#depth > 0 && this.#depth <= depthMax) this.#path[this.#depth - 1] = key
    } else if (byte === openObject || byte === openArray) {
      this.#take()
      if (++this.#depth <= depthMax) this.#path.push('')
    } else if (byte === comma || byte === closeObject || byte === closeArray) {
      const [isString, bytes] = [this.#state === 'afterString', this.#bytes]
      const start = this.#take()
      if (bytes > 0 && this.#depth <= depthMax) this.#onScalar({ path: this.#path, start, bytes, isString })
      if (byte !== comma && this.#depth > 0 && this.#depth-- <= depthMax) this.#path.pop()
    } else if (byte > space!) this.#keep(byte)
  }

  /** Returns the beginning of the scalar that has just ended, and forgets it. */
  #take(): string {
    const start = this.#start.toString('latin1', 0, this.#written)
    this.#written = 0
    this.#bytes = 0
    this.#state = 'between'
    return start
  }
}
