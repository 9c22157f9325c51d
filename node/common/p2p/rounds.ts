// The shares of many peers add up to more time than there is. Once a round of the event loop takes longer than a peer
// has to pause, each of them gets a new burst in every round, and a call that needs twenty rounds takes a minute. So
// all peers together get one burst in a round.
import type { MessageStream } from '@libp2p/interface'
import { networkLimits } from './limits.ts'

type Paused = Pick<MessageStream, 'resume' | 'readBufferLength'>

export function resumeIfOpen(connection: Paused): void {
  try {
    connection.resume()
  } catch {
    // it has closed meanwhile
  }
}

export class Rounds {
  readonly #waiting = new Set<Paused>()
  #spentMs = 0
  #count = 0
  #next: NodeJS.Immediate | undefined

  get isFull(): boolean {
    return this.#spentMs > networkLimits.peerBurstMs
  }

  /** Counts work in this round. */
  charge(workMs: number): void {
    this.#spentMs += workMs
    this.#next ??= setImmediate(() => this.#begin())
  }

  /** Resumes a connection in a later round that has room for it. */
  resumeLater(connection: Paused): void {
    this.#waiting.add(connection)
    this.charge(0)
  }

  #begin(): void {
    this.#next = undefined
    this.#spentMs = 0
    const waiting = [...this.#waiting]
    // A short message need not wait for bulk. In every other round nobody is overtaken.
    if (++this.#count % 2 === 0) waiting.sort((a, b) => a.readBufferLength - b.readBufferLength)
    for (const connection of waiting) {
      if (this.isFull) return
      this.#waiting.delete(connection)
      resumeIfOpen(connection)
    }
  }
}
