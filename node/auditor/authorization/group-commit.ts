// Chooses the queues that go to the ledger together with a block that a payment waits for. Their records share a write,
// a signature, a ledger block and its certificate, and their users seldom have to wait for a verdict.
import type { QueueState } from './user-queue.ts'

/** A queue may go along once it has this share of its W. */
const nearlyFullShare = 3 / 4

/**
 * Validators, auditor and bank each work through a group in one piece, and new payments wait meanwhile. Under light load,
 * a large group would save processor time that nobody needs, and make the slowest answers take twice as long. So queues
 * go along only while the auditor takes more than `ofLightLoad` tokens a second. Together they may have as many tokens as
 * the last second brought beyond that, up to `most`.
 */
const groupTokens = { ofLightLoad: 600, most: 2_000 } as const

export class GroupCommit {
  /** The tokens of each queue that may go along, by user, oldest first. */
  readonly #nearlyFull = new Map<string, number>()
  /** The tokens of about the last second's payments. Each counts less as it gets older. */
  #recent = { tokens: 0, at: 0 }

  notePayment(tokens: number): void {
    const at = performance.now()
    this.#recent = { tokens: tokens + this.#recent.tokens * Math.exp((this.#recent.at - at) / 1_000), at }
  }

  /** Notes a user's queue after a change. `waiting` is the number of its tokens that a flush would send. */
  noteQueue(user: string, waiting: number, state: QueueState | undefined): void {
    const isIdle = state && !state.block && !state.awaitsTrust && state.held.length === 0
    if (isIdle && waiting > 0 && waiting >= nearlyFullShare * state.blockSize) this.#nearlyFull.set(user, waiting)
    else this.#nearlyFull.delete(user)
  }

  /** Returns the users whose queues go along with a user's block. */
  takeAlong(first: string): string[] {
    this.#nearlyFull.delete(first)
    // Brings the count of recent tokens up to the present.
    this.notePayment(0)
    const taken: string[] = []
    let room = Math.min(this.#recent.tokens - groupTokens.ofLightLoad, groupTokens.most)
    for (const [user, tokens] of this.#nearlyFull) {
      room -= tokens
      if (room < 0) break
      this.#nearlyFull.delete(user)
      taken.push(user)
    }
    return taken
  }
}
