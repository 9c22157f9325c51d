// Limits how many clients a host has, so that they cannot use up its file descriptors.
//
// Limit: A validator takes 2,048 connected members, or an eighth of its limit on open files if that is less. Further
// members stay out until one is revoked; validators and the authority still get in. A till's port for channels has the
// same limit for users, who can still close their channels at the bank.
import { networkLimits } from './limits.ts'

/**
 * `validator` includes observers. A `guest` is a node outside the present epoch's lists, such as a retired validator.
 * `user` and `vendor` are the two ends of a channel; they are peers only of each other.
 */
export type PeerRole = 'validator' | 'guest' | 'bank' | 'auditor' | 'authority' | 'user' | 'vendor'

/** The roles that have links and may send requests. */
export const nodeRoles: readonly PeerRole[] = ['validator', 'guest']

export const isNode = (role: PeerRole | undefined): boolean => role !== undefined && nodeRoles.includes(role)

/** What the places need of their host. */
interface Peers {
  roleOf(peerId: string): PeerRole | undefined
  dropPeer(peerId: string, reason: string): void
}

/** These always get in: the network needs its validators, and the authority revokes whoever takes the places. */
const isClient = (role: PeerRole | undefined): boolean => !isNode(role) && role !== 'authority'

export class Places {
  readonly #host: Peers
  readonly #most: number
  readonly #taken = new Set<string>()
  #sweptAt = Number.NEGATIVE_INFINITY

  constructor(host: Peers, most: number) {
    this.#host = host
    this.#most = most
  }

  /** Returns whether an admitted peer may connect. Its new connection replaces its old one, and needs no second place. */
  hasRoomFor(peerId: string): boolean {
    if (this.#taken.has(peerId) || !isClient(this.#host.roleOf(peerId))) return true
    if (this.#taken.size >= this.#most) this.#dropFormer()
    return this.#taken.size < this.#most
  }

  readonly onConnect = (peerId: string): void => {
    if (isClient(this.#host.roleOf(peerId))) this.#taken.add(peerId)
  }

  readonly onDisconnect = (peerId: string): void => void this.#taken.delete(peerId)

  /** Nobody tells a host that a certificate has expired or a channel has ended, and a silent peer is never checked again. */
  #dropFormer(): void {
    if (performance.now() - this.#sweptAt < networkLimits.placesSweepMs) return
    this.#sweptAt = performance.now()
    for (const peerId of this.#taken) {
      if (this.#host.roleOf(peerId) !== undefined) continue
      this.#taken.delete(peerId)
      this.#host.dropPeer(peerId, 'no longer admitted')
    }
  }
}
