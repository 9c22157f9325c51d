// The validators that a client talks to. The roster keeps a link to each validator and standby of the present epoch, and
// learns the charters by which that list changes.
//
// A client asks for charters only once a validator has shown a later epoch, because programs that know no charters
// would hang up on that question. Charters prove themselves, so anybody may supply them. A client that
// has missed the replacement of all its validators gets them from the unknown nodes in its peers file.
//
// Members believe only the present validators. Banks and auditors store every charter, and connect to the present
// validators. They move money only on a certificate of those validators. If a bank is shown an older certificate, it
// has the present validators prove the same verdict again.
//
// Why: Nobody guards a retired key, and a quorum of them can certify anything in the name of its epoch.
//
// Cost: After a change of validators, verdicts wait until the new ones have made a block final. Tills and wallets
// accept proofs of any epoch from their bank and auditors, because those keep the proofs that they once got.
import type { Epochs } from '../../../proto/charter/epochs.ts'
import { MupibError } from '../../../proto/errors.ts'
import { decodeFinality } from '../../../proto/finality.ts'
import { epochOfView } from '../../../proto/views.ts'
import { type ClientFrame, encodeClientFrame } from '../../../proto/wire/client-messages.ts'
import { type AddressBook, type ListedNode, openAddressBook } from '../../platform/p2p/address-book.ts'
import { type Host, publicKeyFromPeerId } from '../../platform/p2p/host.ts'
import { systemRandom } from '../../platform/runtime/backoff.ts'
import { clientSettings } from './settings.ts'
import type { ClientEvent } from './types.ts'
import { type LinkHandlers, rosterId, ValidatorLink } from './validator-link.ts'

interface RosterOptions {
  readonly host: Host
  readonly epochs: Epochs
  readonly peersFile: string
  readonly log: (event: ClientEvent) => void
  /** They are called only for validators and standbys, and for no frame from an epoch that is not known yet. */
  readonly handlers: LinkHandlers & {
    /** A new epoch has begun. Frames may have been dropped before, so every request has to start again. */
    onEpoch(): void
  }
}

/** Returns the epoch that a frame names, unverified; 0 if it names none. */
function epochIn(frame: ClientFrame): number {
  if (frame.type === 'status') return epochOfView(frame.status.view)
  try {
    return frame.type === 'answer' ? epochOfView(decodeFinality(frame.answer.finality).certificate.view) : 0
  } catch {
    // Verifying the answer finds the fault again, and distrusts its sender.
    return 0
  }
}

export class ClientRoster {
  readonly #options: RosterOptions
  readonly #book: AddressBook
  /** By peer id. */
  readonly #links = new Map<string, ValidatorLink>()
  /** Those that have shown a later epoch, and owe its charter. */
  readonly #ahead = new Set<ValidatorLink>()
  readonly #closing = new Set<Promise<void>>()
  #timer: NodeJS.Timeout | undefined
  /** Names by peer id. A new link dials before it is in `#links`, and the host asks `admits` at that moment. */
  #wanted: ReadonlyMap<string, string> = new Map()
  #validators: readonly ValidatorLink[] = []
  #standbys: readonly ValidatorLink[] = []

  constructor(options: RosterOptions) {
    this.#options = options
    this.#book = openAddressBook(
      options.peersFile,
      book => {
        this.arrange()
        for (const link of this.#links.values()) link.setAddresses(book.addresses(link.name))
      },
      error => options.log({ kind: 'addresses_unreadable', reason: String(error) }),
    )
  }

  /** The validators of the present epoch, by index. */
  get validators(): readonly ValidatorLink[] {
    return this.#validators
  }

  get standbys(): readonly ValidatorLink[] {
    return this.#standbys
  }

  admits(peerId: string): boolean {
    return this.#wanted.has(peerId)
  }

  #linkTo(peerId: string, name: string): void {
    const link = new ValidatorLink({
      host: this.#options.host,
      name,
      peerId,
      addresses: this.#book.addresses(name),
      random: systemRandom,
      handlers: {
        onUp: up => this.#up(up),
        onDown: down => this.#down(down),
        onFrame: (from, frame) => this.#receive(from, frame),
        isOpen: id => this.#options.handlers.isOpen(id),
      },
    })
    this.#links.set(peerId, link)
  }

  /** Returns the nodes in the peers file that no known epoch names. They count for nothing until a charter does. */
  #strangers(): ListedNode[] {
    const { epochs } = this.#options
    const all = Array.from({ length: epochs.present.number + 1 }, (_, number) => epochs.at(number)!)
    const known = new Set(all.flatMap(epoch => [...epoch.validators, ...epoch.standbys]).map(({ peerId }) => peerId))
    return this.#book.nodes().filter(({ peerId }) => !known.has(peerId) && publicKeyFromPeerId(peerId))
  }

  /** Links to the nodes of the present epoch, and to strangers. Whoever stays keeps its session. */
  arrange(): void {
    const { validators, standbys } = this.#options.epochs.present
    const wanted = new Map([...validators, ...standbys, ...this.#strangers()].map(({ peerId, name }) => [peerId, name]))
    this.#wanted = wanted
    for (const [peerId, link] of this.#links) if (wanted.get(peerId) !== link.name) this.#drop(peerId)
    for (const [peerId, name] of wanted) if (!this.#links.has(peerId)) this.#linkTo(peerId, name)
    this.#validators = validators.map(({ peerId }) => this.#links.get(peerId)!)
    this.#standbys = standbys.map(({ peerId }) => this.#links.get(peerId)!)
    for (const link of this.#validators) link.role = 'validator'
    for (const link of this.#standbys) link.role = 'standby'
  }

  #drop(peerId: string): void {
    const link = this.#links.get(peerId)!
    this.#links.delete(peerId)
    this.#ahead.delete(link)
    link.role = 'stranger'
    const closed = link.close().finally(() => {
      this.#closing.delete(closed)
      if (!this.#links.has(peerId)) this.#options.host.dropPeer(peerId, 'not in the present epoch')
    })
    this.#closing.add(closed)
  }

  #up(link: ValidatorLink): void {
    link.send(encodeClientFrame({ id: rosterId, type: 'queryStatus' }))
    if (link.role !== 'stranger') this.#options.handlers.onUp(link)
  }

  #down(link: ValidatorLink): void {
    this.#ahead.delete(link)
    if (link.role !== 'stranger') this.#options.handlers.onDown(link)
  }

  #receive(link: ValidatorLink, frame: ClientFrame): void {
    if (frame.type === 'charters') this.#learn(link, frame.charters)
    else if (this.#ahead.has(link)) return
    else if (epochIn(frame) > this.#options.epochs.present.number) this.#askForCharters(link)
    else if (link.role !== 'stranger') this.#options.handlers.onFrame(link, frame)
  }

  #askForCharters(link: ValidatorLink): void {
    this.#ahead.add(link)
    link.send(encodeClientFrame({ id: rosterId, type: 'queryCharters', after: this.#options.epochs.present.number }))
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined
      for (const owing of this.#ahead) this.#askForCharters(owing)
    }, clientSettings.silenceMs)
  }

  #learn(from: ValidatorLink, charters: readonly Uint8Array[]): void {
    const { epochs, log, handlers } = this.#options
    if (!this.#ahead.has(from)) return
    const known = epochs.present.number
    try {
      for (const charter of charters) epochs.add(charter)
    } catch (error) {
      if (!(error instanceof MupibError) || error.code === 'bug') throw error
      from.distrust(error.message, log)
    }
    if (epochs.present.number === known) return
    const { number: epoch, validators, rules } = epochs.present
    log({ kind: 'epoch', epoch, rules, validators: validators.map(({ name }) => name) })
    this.#ahead.clear()
    this.arrange()
    handlers.onEpoch()
    // There may be more charters than came at once.
    for (const link of this.#links.values()) link.send(encodeClientFrame({ id: rosterId, type: 'queryStatus' }))
  }

  async close(): Promise<void> {
    clearTimeout(this.#timer)
    this.#book.close()
    await Promise.all([...this.#closing, ...[...this.#links.values()].map(link => link.close())])
  }
}
