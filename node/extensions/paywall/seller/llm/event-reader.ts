// Reads an LLM server's event stream on its way to the buyer. It can withhold the event that has nothing but the usage.
import { Part, type Usage } from './usage.ts'

const [lineFeed, carriageReturn] = Buffer.from('\n\r')
const dataField = Buffer.from('data:')
const byteOrderMark = Buffer.from('\ufeff')

/** The reader holds an event back until its end, unless it is longer than this. One with only a usage never is. */
const heldBytesMax = 64 * 1024

export class EventReader {
  readonly #usage: Usage
  readonly #withholdsUsage: boolean
  #event = new Part()
  #held: Buffer[] = []
  #eventBytes = 0
  /** How many bytes of the line have come, and how many of its first ones spell `data:`. */
  #lineBytes = 0
  #matched = 0
  #markBytes = 0
  #previous: number | undefined

  constructor(usage: Usage, withholdsUsage: boolean) {
    this.#usage = usage
    this.#withholdsUsage = withholdsUsage
  }

  /** Returns what may pass now. */
  read(chunk: Buffer): Buffer {
    const passing: Buffer[] = []
    let [eventFrom, dataFrom] = [0, 0]
    for (let at = 0; at < chunk.length; at++) {
      const byte = chunk[at]!
      const isSecondHalf = byte === lineFeed && this.#previous === carriageReturn
      this.#previous = byte
      if (byte !== lineFeed && byte !== carriageReturn) {
        if (this.#matched < dataField.length) dataFrom = at + 1
        this.#inLine(byte)
      } else if (!isSecondHalf) {
        const isEmpty = this.#lineBytes === 0
        this.#scan(chunk.subarray(dataFrom, at))
        this.#lineBytes = 0
        this.#matched = 0
        if (!isEmpty) continue
        const end = byte === carriageReturn && chunk[at + 1] === lineFeed ? at + 2 : at + 1
        passing.push(...this.#endEvent(chunk.subarray(eventFrom, end)))
        eventFrom = end
      }
    }
    this.#scan(chunk.subarray(dataFrom))
    this.#held.push(chunk.subarray(eventFrom))
    this.#eventBytes += chunk.length - eventFrom
    // Between events, this passes the line feed that belongs to the carriage return at the end of the last chunk.
    const isBetween = this.#eventBytes === 1 && this.#previous === lineFeed
    if (!this.#withholdsUsage || isBetween || this.#eventBytes > heldBytesMax) passing.push(...this.#held.splice(0))
    return Buffer.concat(passing)
  }

  /** Returns what is left of a stream whose last event has no end. */
  end(): Buffer {
    return Buffer.concat(this.#endEvent(Buffer.alloc(0)))
  }

  #inLine(byte: number): void {
    if (this.#lineBytes === 0 && byte === byteOrderMark[this.#markBytes]) this.#markBytes += 1
    else if (this.#lineBytes++ === this.#matched && byte === dataField[this.#matched]) this.#matched += 1
  }

  #scan(data: Buffer): void {
    if (this.#matched === dataField.length) this.#event.scanner.write(data)
  }

  #endEvent(rest: Buffer): Buffer[] {
    const event = this.#event
    const isOnlyUsage = event.usage.size > 0 && !event.hasChoices && this.#eventBytes <= heldBytesMax
    const bytes = [...this.#held.splice(0), rest]
    this.#usage.add(event)
    this.#event = new Part()
    this.#eventBytes = 0
    return this.#withholdsUsage && isOnlyUsage ? [] : bytes
  }
}
