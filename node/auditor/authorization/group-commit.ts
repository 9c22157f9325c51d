// Chooses the queues that go to the ledger together with a block that a payment waits for. Their records share a write,
// a signature, a ledger block and its certificate, and none of their users' payments has to wait for a verdict.
import type { QueueState } from './user-queue.ts'

/** A queue may go along once it has this share of its W. */
const nearlyFullShare = 3 / 4
const alongMax = 63

export class GroupCommit {
  /** The users whose queues may go along, oldest first. */
  readonly #nearlyFull = new Set<string>()

  /** Notes a user's queue after a change. `waiting` is the number of its tokens that a flush would send. */
  note(user: string, waiting: number, state: QueueState | undefined): void {
    const isIdle = state && !state.block && !state.awaitsTrust && state.held.length === 0
    if (isIdle && waiting > 0 && waiting >= nearlyFullShare * state.blockSize) this.#nearlyFull.add(user)
    else this.#nearlyFull.delete(user)
  }

  /** Returns the users whose queues go along with a block now. */
  take(): string[] {
    const taken: string[] = []
    for (const user of this.#nearlyFull) {
      if (taken.length >= alongMax) break
      this.#nearlyFull.delete(user)
      taken.push(user)
    }
    return taken
  }
}
