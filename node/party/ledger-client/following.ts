// Follows the ledger through up to 2f+1 validators at once. Their reports are merged and delivered block by block
// once f+1 of them say that they have sent everything up to there, so a validator that omits something changes
// nothing. If they stay too far apart for that, it follows all the others as well. One that is too far
// ahead of them or of the follower is stopped, and following starts anew when its report is used up.
//
// Limit: A validator can change the order in which a client hears of the records of one block.
import { MupibError } from '../../../proto/errors.ts'
import type { RecordKind } from '../../../proto/records.ts'
import { type ClientFrame, encodeClientFrame, type RecordAnswer } from '../../../proto/wire/client-messages.ts'
import { unbatched } from './answers.ts'
import type { LedgerRequest, RequestContext } from './requests.ts'
import { clientSettings } from './settings.ts'
import type { FollowedBatch, VerifiedAnswer } from './types.ts'
import type { ValidatorLink } from './validator-link.ts'

/** An answer that waits for the follower, and who sent it first. */
interface Kept {
  readonly answer: VerifiedAnswer
  readonly from: ValidatorLink
}

/** Returns roughly the length of an answer. */
const bytesOf = ({ finality, transactionLeaves }: RecordAnswer): number =>
  transactionLeaves.reduce((sum, leaf) => sum + leaf.length, finality.length + 512)

export class Following implements LedgerRequest {
  readonly id: number
  readonly #kinds: readonly RecordKind[]
  readonly #context: RequestContext
  readonly #wantsPayments: boolean
  readonly #fromHeight: number
  /** First height that is not completely ready for delivery. */
  #next: number
  /** Height up to which each followed validator has sent everything. */
  readonly #reportedUpTo = new Map<ValidatorLink, number>()
  readonly #held = new Map<string, Kept>()
  readonly #keptBytes = new Map<ValidatorLink, number>()
  /** Height of each validator's last answer that counted. None is stopped within a block. */
  readonly #sending = new Map<ValidatorLink, number>()
  readonly #stopped = new Set<ValidatorLink>()
  /** Those that have failed since the last tick. Two could otherwise have each other asked without a pause. */
  readonly #failed = new Set<ValidatorLink>()
  /** Those whose report was cancelled, and whose remaining frames of it must not count for the next one. */
  readonly #draining = new Set<ValidatorLink>()
  #isForAll = false
  /** The highest report at a recent moment. */
  #ahead = { height: 0, at: 0 }
  #ready: Kept[] = []
  #wake: (() => void) | undefined
  #end: Error | 'ended' | undefined

  constructor(id: number, fromHeight: number, kinds: readonly RecordKind[], context: RequestContext, payments = true) {
    this.#wantsPayments = payments
    this.id = id
    this.#fromHeight = fromHeight
    this.#next = fromHeight
    this.#kinds = kinds
    this.#context = context
  }

  begin(link: ValidatorLink): void {
    const hasEnough = !this.#isForAll && this.#reportedUpTo.size > 2 * this.#context.faults
    if (hasEnough || this.#end !== undefined || this.#reportedUpTo.has(link) || this.#draining.has(link)) return
    this.#reportedUpTo.set(link, this.#next - 1)
    const brief = this.#wantsPayments ? {} : { withoutPayments: true as const }
    link.send(encodeClientFrame({ id: this.id, type: 'follow', fromHeight: this.#next, kinds: this.#kinds, ...brief }))
  }

  receive(link: ValidatorLink, frame: ClientFrame): void {
    if (frame.type === 'status') this.#draining.delete(link)
    if (!this.#reportedUpTo.has(link) || this.#stopped.has(link) || this.#end !== undefined) return
    if (frame.type === 'answer') {
      const answer = this.#context.verified(link, frame.answer, undefined)
      if (answer) this.#keep(link, answer)
      else this.#drain(link)
    } else if (frame.type === 'followed') this.#report(link, frame.height)
    else if (frame.type === 'error') this.#replace(link)
  }

  #keep(from: ValidatorLink, answer: VerifiedAnswer): void {
    const { height, digest, verdict } = answer
    const reported = this.#reportedUpTo.get(from)!
    const kind = verdict.kind === 'tokenBatch' ? 'tokenBlock' : verdict.kind
    // The follower gets a batched token block from its batch, and would get it twice if it counted here too.
    if (height <= reported || height < this.#next || !this.#kinds.includes(kind) || answer.answer.batch) return
    // Blocks are sent in order, so this one says that those before it are complete.
    if (height - 1 > reported) this.#report(from, height - 1)
    const isFull = (this.#keptBytes.get(from) ?? 0) > clientSettings.followedBytes
    // Not in the first block, or a liar could have following start anew for ever without any progress.
    if (isFull && height > this.#fromHeight && height !== this.#sending.get(from)) this.#stop(from)
    if (this.#stopped.has(from)) return
    this.#sending.set(from, height)
    if (this.#held.has(digest)) return
    this.#held.set(digest, { answer, from })
    this.#count({ answer, from }, 1)
  }

  #count({ answer, from }: Kept, sign: 1 | -1): void {
    this.#keptBytes.set(from, (this.#keptBytes.get(from) ?? 0) + sign * bytesOf(answer.answer))
  }

  #stop(link: ValidatorLink): void {
    this.#stopped.add(link)
    link.send(encodeClientFrame({ id: this.id, type: 'cancel' }))
    this.#wake?.()
  }

  #report(link: ValidatorLink, height: number): void {
    this.#reportedUpTo.set(link, Math.max(this.#reportedUpTo.get(link)!, height))
    const heights = [...this.#reportedUpTo.values()].sort((a, b) => b - a)
    const safe = heights[this.#context.faults]
    if (safe === undefined || safe < this.#next) return
    const out = [...this.#held.values()].filter(({ answer }) => answer.height <= safe)
    out.sort(({ answer: a }, { answer: b }) => a.height - b.height || a.answer.leafIndex - b.answer.leafIndex)
    for (const { answer } of out) this.#held.delete(answer.digest)
    this.#next = safe + 1
    for (const item of out) this.#ready.push(item)
    this.#wake?.()
  }

  /** Gives up a report with an answer that does not count. The validator's status marks the end of its frames. */
  #drain(link: ValidatorLink): void {
    this.#draining.add(link)
    for (const type of ['cancel', 'queryStatus'] as const) link.send(encodeClientFrame({ id: this.id, type }))
    this.#replace(link)
  }

  #replace(link: ValidatorLink): void {
    this.#reportedUpTo.delete(link)
    this.#stopped.delete(link)
    this.#failed.add(link)
    for (const other of this.#context.links()) if (!this.#failed.has(other)) this.begin(other)
  }

  down(link: ValidatorLink): void {
    this.#draining.delete(link)
    if (this.#reportedUpTo.has(link)) this.#replace(link)
  }

  tick(now: number): void {
    this.#failed.clear()
    // Of 2f+1, f may lie and f may be behind.
    if (this.#ahead.height < this.#next) this.#ahead = { height: Math.max(0, ...this.#reportedUpTo.values()), at: now }
    else if (now - this.#ahead.at >= clientSettings.silenceMs) this.#isForAll = true
    for (const link of this.#context.links()) this.begin(link)
  }

  stop(error: Error): void {
    this.#end ??= error
    this.#wake?.()
  }

  /** Ends the batches. The client follows on under a new id, unless its caller has aborted. */
  reset(): void {
    this.#end ??= 'ended'
    this.#wake?.()
  }

  /**
   * Yields what is confirmed at each call. Ends when the signal aborts, an epoch begins or a stopped validator is needed
   * again. Throws `stopped` when the client closes.
   */
  async *batches(signal: AbortSignal): AsyncGenerator<FollowedBatch> {
    let given = this.#next - 1
    const abort = (): void => this.reset()
    signal.addEventListener('abort', abort, { once: true })
    if (signal.aborted) abort()
    try {
      for (;;) {
        if (this.#end === 'ended') return
        if (this.#end !== undefined) throw this.#end
        const height = this.#next - 1
        if (height > given) {
          const answers = this.#ready.flatMap(({ answer }) => unbatched(answer))
          for (const kept of this.#ready.splice(0)) this.#count(kept, -1)
          given = height
          yield { height, answers }
          continue
        }
        if ([...this.#stopped].some(link => this.#reportedUpTo.get(link)! <= height)) return
        await new Promise<void>(resolve => {
          this.#wake = resolve
        })
        this.#wake = undefined
      }
    } finally {
      signal.removeEventListener('abort', abort)
      this.#context.settle(this)
      for (const link of this.#reportedUpTo.keys()) this.#stop(link)
    }
  }
}

/** Thrown by an iteration that the client's end interrupts. */
export const stoppedError = (): MupibError => new MupibError('stopped', 'the connection to the ledger was closed')
