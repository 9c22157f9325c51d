// Fetches the bytes of a decided record. Their digest shows whether they are right, so one answer is enough. f+1
// validators are asked, because one alone could hold it back, and the others if one of these has nothing to give.
// Only f+1 can say that nobody has them. If one of those has pruned them, the question waits a moment for an archive.
import type { Digest } from '../../../proto/crypto/hash.ts'
import { decodeRecord } from '../../../proto/records.ts'
import { type ClientFrame, encodeClientFrame } from '../../../proto/wire/client-messages.ts'
import { areOverdue, prunedError, Question, type RequestContext } from './requests.ts'
import type { ValidatorLink } from './validator-link.ts'

/** The digest alone is not enough: it leaves out the signature, which a liar may have cut off. */
function isRecord(bytes: Uint8Array, digest: Digest): boolean {
  try {
    return decodeRecord(bytes).digest === digest
  } catch {
    return false
  }
}

export class RecordBytesQuestion extends Question<Uint8Array | undefined> {
  readonly asksStandbys = true
  readonly #digest: Digest
  readonly #frame: Uint8Array
  /** Who has not answered yet, and since when. */
  readonly #owing = new Map<ValidatorLink, number>()
  /** Who was asked in its present session. */
  readonly #asked = new Set<ValidatorLink>()
  #isForAll = false
  /** Who is not asked again, because it has none or sent something else. */
  readonly #without = new Set<ValidatorLink>()
  /** How many validators have answered that they have none. Wrong bytes do not count as that answer. */
  #none = 0
  #isPruned = false

  constructor(id: number, digest: Digest, context: RequestContext) {
    super(id, context)
    this.#digest = digest
    this.#frame = encodeClientFrame({ id, type: 'fetchRecord', digest })
  }

  begin(link: ValidatorLink): void {
    if (this.#isForAll || (link.role === 'validator' && this.#asked.size <= this.context.faults)) this.#ask(link)
  }

  #ask(link: ValidatorLink): void {
    if (this.#without.has(link)) return
    this.#asked.add(link)
    this.#owing.set(link, this.context.now())
    link.send(this.#frame)
  }

  #askOthers(): void {
    this.#isForAll = true
    for (const link of [...this.context.links(), ...this.context.standbys()])
      if (!this.#asked.has(link)) this.#ask(link)
  }

  receive(link: ValidatorLink, frame: ClientFrame): void {
    if (!this.#owing.delete(link)) return
    if (frame.type === 'error' && frame.code === 'pruned') {
      this.#isPruned = true
      this.#lacks(link)
    } else if (frame.type !== 'record') {
      this.retries.later(link)
    } else if (frame.record === undefined) {
      this.#lacks(link)
    } else if (isRecord(frame.record, this.#digest)) {
      this.settle(frame.record)
      return
    } else {
      this.context.distrust(link, 'other bytes than those of the record')
      this.#without.add(link)
    }
    this.#askOthers()
    this.#trySettle(this.context.now())
  }

  #lacks(link: ValidatorLink): void {
    this.#without.add(link)
    if (link.role === 'validator') this.#none += 1
  }

  #trySettle(now: number): void {
    if (this.#isPruned) {
      if (this.hasGathered(this.#none, now)) this.fail(prunedError(this.#digest))
    } else if (this.isDenied(this.#none, link => this.#without.has(link), now)) this.settle(undefined)
  }

  override reset(): void {
    super.reset()
    for (const links of [this.#owing, this.#asked, this.#without]) links.clear()
    this.#none = 0
  }

  override down(link: ValidatorLink): void {
    super.down(link)
    this.#asked.delete(link)
    if (this.#owing.delete(link)) this.#askOthers()
  }

  override tick(now: number): void {
    for (const link of this.retries.due(now)) this.#ask(link)
    if (areOverdue(this.#owing, now)) this.#askOthers()
    this.#trySettle(now)
  }
}
