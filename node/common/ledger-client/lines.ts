// Limits the submissions that a client has in progress. Claims on channels have a deadline, so they have their own line.
import { countedBytes, type SignedRecord } from '../../../proto/records.ts'
import { clientSettings } from './settings.ts'
import { isUrgent } from './submission.ts'

/** What is in flight, and what waits for room, oldest first. */
interface Line {
  records: number
  bytes: number
  readonly waiting: (() => void)[]
}

const fullness = ({ records, bytes }: Line): number =>
  Math.max(records / clientSettings.inFlightRecords, bytes / clientSettings.inFlightBytes)

export class Lines {
  readonly #claims: Line = { records: 0, bytes: 0, waiting: [] }
  readonly #others: Line = { records: 0, bytes: 0, waiting: [] }

  /** Calls `begin` once there is room for the record, which may be at once. */
  wait(record: SignedRecord, begin: () => void): void {
    this.#lineOf(record).waiting.push(begin)
    this.#admit()
  }

  enter(record: SignedRecord): void {
    const line = this.#lineOf(record)
    line.records += 1
    line.bytes += countedBytes(record)
  }

  leave(record: SignedRecord): void {
    const line = this.#lineOf(record)
    line.records -= 1
    line.bytes -= countedBytes(record)
    this.#admit()
  }

  /** Lets all waiting records begin, so that they learn that the client has closed. */
  flush(): void {
    for (const { waiting } of [this.#claims, this.#others]) for (const begin of waiting.splice(0)) begin()
  }

  /** Gives waiting records the room that there is, at once: one that lost its place could be shut out by its successors. */
  #admit(): void {
    const hasRoom = (line: Line): boolean =>
      fullness(line) < clientSettings.lineReserve || fullness(this.#claims) + fullness(this.#others) < 1
    for (const line of [this.#claims, this.#others])
      while (line.waiting.length > 0 && hasRoom(line)) line.waiting.shift()!()
  }

  #lineOf(record: SignedRecord): Line {
    return isUrgent(record) ? this.#claims : this.#others
  }
}
