// Who is who in the epoch that this node serves: its own key and place, and the other nodes. Each key of another node has a
// peer number that stays the same across epochs, whereas a validator's index holds for one epoch only.
//
// A handover lasts from a seal until the next epoch has a final block. Meanwhile the nodes of both epochs work together,
// each under the peer id that it had before, so that nobody loses a peer before a quorum has the seal.
//
// What another node gets depends on where the charters in this node's store list its key:
// - in the present epoch, or during a handover in the epoch before: everything;
// - otherwise in an ended epoch: certificates, and the blocks and records up to the end of its last epoch, so that a
//   validator that was down during the change finds out that it is retired;
// - in no charter, but as `/p2p/ID` in peers.json: the newest certificates and own votes, when its link comes up. A
//   node that has missed the replacement of all its peers needs somebody to ask. It checks the answers against genesis,
//   epoch by epoch, so the peers file needs no trust.
//
// A validator with a second key (`nextKey`) signs with it from the seal on. It connects under that key only once the
// handover has ended, and closes all its connections to do so. Until then it keeps asking for the epoch's first
// finalization, because peers that have one no longer write to its old key.
//
// Limit: A retired validator's key can still connect to a node, use its share of that node's time, and fetch the chain
// up to the end of its last epoch. Until the new epoch has a final block, it is even a full peer, although its votes do
// not count.
//
// Limit: Any node that `peers.json` names with its peer id may connect to a validator, even if no charter lists it. It
// gets the newest certificates, proposal and votes, but no records.
import { bytesEqual } from '../../proto/bytes.ts'
import type { Epoch } from '../../proto/charter/approval.ts'
import type { Epochs } from '../../proto/charter/epochs.ts'
import type { SigningKey } from '../../proto/crypto/keys.ts'
import { peerIdOf } from '../../proto/crypto/peer-id.ts'
import { assert } from '../../proto/errors.ts'
import type { GenesisValidator } from '../../proto/genesis.ts'

/** A node's own keys. It uses whichever an epoch lists. */
export interface OwnKeys {
  readonly key: SigningKey
  readonly nextKey?: SigningKey | undefined
  /** Needed only while no known epoch lists one of the keys. */
  readonly name?: string | undefined
}

/**
 * What this node is, in the words of its status and its log. A `standby` is an observer, and a `newcomer` was never
 * listed. A node that is no longer listed is `leaving` during the handover, and then `retired`.
 */
export type NodeStanding = 'validator' | 'standby' | 'newcomer' | 'leaving' | 'retired'

/** An epoch's entry for this node, with the key for it. */
interface Listing extends GenesisValidator {
  readonly epoch: number
  readonly key: SigningKey
}

const nodesOf = (epoch: Epoch | undefined): GenesisValidator[] =>
  epoch ? [...epoch.validators, ...epoch.standbys] : []

export class Roster {
  readonly #epochs: Epochs
  readonly #own: OwnKeys
  readonly #peerIds: string[] = []
  readonly #numbers = new Map<string, number>()
  /** Every key that was ever listed, by peer id: its name and the last epoch that lists it. */
  readonly #listed = new Map<string, { readonly name: string; readonly epoch: number }>()
  /** This node's entries, oldest first. */
  readonly #listings: Listing[] = []
  #epoch: Epoch
  #isHandover = false

  constructor(epochs: Epochs, own: OwnKeys) {
    this.#epochs = epochs
    this.#own = own
    this.#epoch = epochs.at(0)!
    this.#list(this.#epoch)
    this.beginHandover()
    assert(this.#listings.length > 0 || own.name !== undefined, 'a node is listed or named')
  }

  /** Moves on to the newest known epoch, if there is a later one. */
  beginHandover(): void {
    while (this.#epoch !== this.#epochs.present) {
      this.#epoch = this.#epochs.at(this.#epoch.number + 1)!
      this.#list(this.#epoch)
      this.#isHandover = true
    }
  }

  /** Call this once the epoch is known to have a final block. */
  endHandover(): void {
    this.#isHandover = false
  }

  #list(epoch: Epoch): void {
    const nodes = nodesOf(epoch)
    for (const { name, peerId } of nodes) {
      this.numberOf(peerId)
      this.#listed.set(peerId, { name, epoch: epoch.number })
    }
    const { key, nextKey = key } = this.#own
    const [listing] = nodes.flatMap(node => {
      const held = [key, nextKey].find(({ publicKey }) => bytesEqual(publicKey, node.publicKey))
      return held ? [{ ...node, epoch: epoch.number, key: held }] : []
    })
    if (listing) this.#listings.push(listing)
  }

  get epoch(): Epoch {
    return this.#epoch
  }

  get isHandover(): boolean {
    return this.#isHandover
  }

  // This node

  get name(): string {
    return this.#listings.at(-1)?.name ?? this.#own.name!
  }

  /** The key with which it signs in this epoch. */
  get key(): SigningKey {
    return this.#listings.at(-1)?.key ?? this.#own.key
  }

  /** The key under which it connects. */
  get networkKey(): SigningKey {
    const before = this.#listings.find(({ epoch }) => this.#isHandover && epoch === this.#epoch.number - 1)
    return before?.key ?? this.key
  }

  get peerId(): string {
    return peerIdOf(this.networkKey.publicKey)
  }

  /** Its index among the validators. If it is none of them, their number, which makes its core an observer. */
  get self(): number {
    const { keys } = this.#epoch
    const index = keys.findIndex(key => bytesEqual(key, this.key.publicKey))
    return index < 0 ? keys.length : index
  }

  get standing(): NodeStanding {
    const { number, validators } = this.#epoch
    const last = this.#listings.at(-1)?.epoch
    if (last === undefined) return 'newcomer'
    if (last === number) return this.self < validators.length ? 'validator' : 'standby'
    return this.#isHandover && last === number - 1 ? 'leaving' : 'retired'
  }

  // The others

  /** Returns a key's peer number, and gives it one at the first call. The validators of genesis have their indices. */
  numberOf(peerId: string): number {
    const known = this.#numbers.get(peerId)
    if (known !== undefined) return known
    this.#numbers.set(peerId, this.#peerIds.length)
    return this.#peerIds.push(peerId) - 1
  }

  peerIdOf(peer: number): string {
    return this.#peerIds[peer]!
  }

  /** Returns a peer's name, or its peer id if no known epoch lists it. */
  nameOf(peer: number): string {
    const peerId = this.peerIdOf(peer)
    return this.#listed.get(peerId)?.name ?? peerId
  }

  /** Returns the last epoch that lists a key; undefined if no known one does. */
  lastEpochOf(peerId: string): number | undefined {
    return this.#listed.get(peerId)?.epoch
  }

  /** Returns whether a peer is a validator or observer of this epoch or, during the handover, of the one before. */
  isFellow(peer: number): boolean {
    const last = this.lastEpochOf(this.peerIdOf(peer))
    return last !== undefined && last >= this.#epoch.number - Number(this.#isHandover)
  }

  /** Returns all other fellows. */
  fellows(): { readonly name: string; readonly peerId: string }[] {
    const all = [...this.#listed].map(([peerId, { name }]) => ({ name, peerId }))
    return all.filter(({ name, peerId }) => name !== this.name && this.isFellow(this.numberOf(peerId)))
  }

  /** Returns the peers that a validator may be: its key and, during the handover, the key that its name had before. */
  peersAt(index: number): number[] {
    const { name, peerId } = this.#epoch.validators[index]!
    const before = this.#isHandover ? nodesOf(this.#epochs.at(this.#epoch.number - 1)) : []
    const former = before.filter(node => node.name === name && node.peerId !== peerId).map(node => node.peerId)
    return [...former, peerId].map(each => this.numberOf(each))
  }

  /** Returns the number by which the core knows a peer: a validator's index, or else a number above `self`. */
  toCore(peer: number): number {
    const { validators } = this.#epoch
    const index = validators.findIndex(({ peerId }) => peerId === this.#peerIds[peer])
    return index < 0 ? validators.length + 1 + peer : index
  }

  /** Returns the peers that the core means by a number. */
  fromCore(number: number): number[] {
    const { length } = this.#epoch.validators
    return number < length ? this.peersAt(number) : [number - length - 1]
  }
}
