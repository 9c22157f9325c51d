// Lets banks and auditors learn about members and revocations from the ledger, continuing after a restart (P12). It also
// stores the charters that their client learns, and stops them at one whose rules this program lacks (CH9).

import { requireRules } from '../../../proto/charter/charter.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import type { Role } from '../../../proto/records.ts'
import { decidedRecords } from '../decided-records.ts'
import type { LedgerClient } from '../ledger-client/types.ts'
import type { PartyLog } from '../party-log.ts'
import { authorityKinds, type MemberRegistry } from './member-registry.ts'

/**
 * How many blocks a party waits for before it continues without its store: what the lost store submitted last may still
 * be in the validators' mempools, and goes into one of the next blocks.
 */
export const blocksAfterLoss = 2

/** A party that catches up reports so often, in blocks: every few seconds, and about once for each idle day. */
const blocksPerReport = 10_000

/** The party that follows. */
interface Owner {
  readonly home: { readonly role: Role; readonly name: string; readonly fingerprint: Digest }
  readonly log: PartyLog
  readonly shares?: { resize(bytesPerDay: number): void }
  stopOn(error: unknown): void
}

export class MemberFollower {
  readonly #client: LedgerClient
  readonly #book: MemberRegistry
  readonly #owner: Owner
  readonly #closing = new AbortController()
  #following: Promise<void> = Promise.resolve()

  private constructor(client: LedgerClient, book: MemberRegistry, owner: Owner) {
    this.#client = client
    this.#book = book
    this.#owner = owner
  }

  /**
   * Resolves once everything is known up to the height that f+1 validators have reached, and as many blocks `more`,
   * however long that takes. The owner's certificate must be among that: nobody could check what it signs otherwise.
   * Close this before the client and the book. A later failure stops the owner, which must not go on
   * serving without hearing of revocations. Rejects with `stopped` if the client closes, with `upgrade_needed`, and with
   * the store's errors.
   */
  static async open(client: LedgerClient, book: MemberRegistry, owner: Owner, more = 0): Promise<MemberFollower> {
    const follower = new MemberFollower(client, book, owner)
    client.onEpoch(() => follower.#beginEpoch())
    const height = await client.height()
    await book.keepCharters()
    requireRules(book.epochs.present.rules)
    owner.shares?.resize(book.epochs.clientBytesPerDay)
    await follower.#catchUp(height + more)
    return follower
  }

  #beginEpoch(): void {
    if (this.#closing.signal.aborted) return
    // A party that forgot a charter would believe retired keys again after its restart, so a failure stops the owner.
    this.#book.keepCharters().catch(error => this.#owner.stopOn(error))
    this.#owner.shares?.resize(this.#book.epochs.clientBytesPerDay)
    try {
      // Under rules that this program lacks, the owner could misread a verdict and move the wrong amount.
      requireRules(this.#book.epochs.present.rules)
    } catch (error) {
      this.#owner.stopOn(error)
    }
  }

  /** Starts to follow, and resolves once a height is reached. */
  #catchUp(height: number): Promise<void> {
    return new Promise((resolve, reject) => {
      let isThere = false
      let reported = this.#book.height
      const note = (): void => {
        if (!isThere && this.#book.height >= reported + blocksPerReport) {
          reported = this.#book.height
          this.#owner.log({ kind: 'catching_up', height: reported, target: height })
        }
        isThere ||= this.#book.height >= height && !this.#awaitsCertificate()
        if (isThere) resolve()
      }
      note()
      this.#following = this.#follow(note).catch(error => {
        if (this.#closing.signal.aborted) return
        if (isThere) this.#owner.stopOn(error)
        else reject(error)
      })
    })
  }

  /** Returns whether the owner is a member whose certificate the ledger lacks. Validators let nobody in who is none. */
  #awaitsCertificate(): boolean {
    const { role, name, fingerprint } = this.#owner.home
    const certificates = this.#book.members.find(role, name)?.certificates
    return certificates?.every(known => known.fingerprint !== fingerprint) ?? false
  }

  async #follow(onBatch: () => void): Promise<void> {
    const { signal } = this.#closing
    const onMissing = (error: Error): void => this.#owner.log({ kind: 'members', error: String(error) })
    const asking = { client: this.#client, signal, onMissing }
    for await (const { height, answers } of this.#client.follow(this.#book.height + 1, authorityKinds, signal)) {
      const decided = answers.filter(({ verdict }) => verdict.refusal === undefined)
      const records = await decidedRecords(
        decided.map(({ digest }) => digest),
        asking,
      )
      const entries = records.map(({ bytes }, i) => ({ bytes, answer: decided[i]!.answer }))
      await this.#book.take(entries, height)
      onBatch()
    }
  }

  /** Stops following. */
  async close(): Promise<void> {
    this.#closing.abort()
    await this.#following
  }
}
