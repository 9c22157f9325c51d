// What validators do, in words: for people, for the hash of a run, and for the expectations of scenarios/*.txt.
import { nameAt, type Observed } from '../../../consensus/invariants/invariant.ts'
import type { CoreEvent } from '../../../consensus/types.ts'
import type { Block } from '../../../proto/chain.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { epochOfView, firstViewOf } from '../../../proto/views.ts'
import type { Validator } from './validator.ts'

/** Returns a view as `7`, or from epoch 1 on as `1.7`. */
export function viewText(view: number): string {
  const epoch = epochOfView(view)
  return epoch === 0 ? `${view}` : `${epoch}.${view - firstViewOf(epoch)}`
}

/** Calls blocks after their views, and records as they were named. */
export class Words {
  readonly #names = new Map<Digest, string>()
  readonly #taken = new Set<string>()

  name(digest: Digest, name: string): void {
    this.#names.set(digest, name)
    this.#taken.add(name)
  }

  #nameOf = (digest: Digest): string => this.#names.get(digest) ?? digest.slice(0, 8)

  #blockName({ digest, header }: Block): string {
    let name = this.#names.get(digest)
    if (name !== undefined) return name
    for (name = `b${viewText(header.view)}`; this.#taken.has(name); name += "'");
    this.name(digest, name)
    return name
  }

  #block = (block: Block): string => `${this.#blockName(block)}[${block.records.map(this.#nameOf).join(' ')}]`

  /** Returns undefined for what is not worth a line. */
  of(observed: Observed, observer: Validator): string | undefined {
    switch (observed.type) {
      case 'votes': {
        const { kind, view, digest } = observed.vote
        return kind === 'nullify' ? `nullifies ${viewText(view)}` : `${kind.slice(0, -1)}es ${this.#nameOf(digest)}`
      }
      case 'proposes': {
        const { block, nullifications } = observed.proposal
        const gaps =
          nullifications.length > 0 ? ` over ${nullifications.map(({ view }) => viewText(view)).join(' ')}` : ''
        const parent = block.header.height === 1 ? 'genesis' : this.#nameOf(block.header.parent)
        return `proposes ${this.#block(block)} on ${parent}${gaps}`
      }
      case 'finalizes':
        return `commits ${this.#block(observed.final.block)}`
      case 'discards':
        return `discards ${observed.closing.map(({ block }) => this.#block(block)).join(' ')}`
      case 'reports':
        return this.#event(observed.event, observer)
      case 'accuses':
        return `has evidence against ${nameAt(observed.validator)}`
      case 'fetchBlock':
        return `fetches block ${this.#nameOf(observed.digest)}`
      case 'fetchCertificate':
        return `fetches certificate of view ${viewText(observed.view)}`
      case 'catchUp':
        return `catches up to view ${viewText(observed.certificate.view)}`
      case 'abandon':
        return `abandons ${observed.digests.map(this.#nameOf).join(' ')}`
      case 'restarts':
        return 'starts'
      case 'forgets':
        return 'has another store'
      default:
        return observed.type
    }
  }

  #event(event: CoreEvent, observer: Validator): string | undefined {
    // An event names a leader by its place in the list of that view's epoch.
    const leader = 'leader' in event && nameAt(observer.listAt(event.view)[event.leader]!)
    switch (event.type) {
      case 'entered':
        return `enters ${viewText(event.view)} by ${event.by}`
      case 'timedOut':
        return `times out in ${viewText(event.view)}`
      case 'timeoutChanged':
        return `gives each view ${event.timeoutMs} ms`
      case 'skipped':
        return `skips ${event.reason} leader ${leader} of ${viewText(event.view)}`
      case 'penalised':
        return `penalises ${event.offence} leader ${leader} for ${event.turns} turns`
      case 'rejected':
        return `rejects the proposal of ${viewText(event.view)}: ${event.reason}`
      case 'maySign':
        return `may sign from ${viewText(event.fromView)}`
      case 'suspended':
        return `is suspended: ${event.view ? `others hold its votes of ${viewText(event.view)}` : 'marked as lost'}`
      case 'outcomeDiffers':
        return `stops: own outcome of ${this.#nameOf(event.digest)}`
      case 'split':
        return 'stops: the final chain is split'
      default:
        return undefined
    }
  }
}
