// Limits how many channels a client has, over all vendors. A client can end all its channels at once, and the vendors'
// claims then queue at the same bank, auditors and ledger. A vendor whose claim misses the window loses its money to
// the client.
//
// Limit: A bank limits each client's channels, but not their total. So some 130 users who close their channels in the
// same second can make claims miss the window, and get back part of what they paid.
import { toHex } from '../../../proto/bytes.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import { type EscrowChannel, isPaidOut } from '../../common/channel/escrow/rules.ts'

/** Most channels of one client that are not paid out. Two slow cores take some six seconds for their claims. */
const ofClientMax = 256
/**
 * A lower limit for each client once the bank has this many channels in all. It then takes over a hundred clients to
 * keep the bank busy for a window of a minute.
 */
const crowded = { channels: 1_024, ofClientMax: 16 } as const

export class UnsettledChannels {
  readonly #ofClient = new Map<string, Set<Digest>>()
  #count = 0

  /** Notes a channel as it is stored now. */
  note(file: EscrowChannel): void {
    const client = toHex(file.terms.client)
    const own = this.#ofClient.get(client) ?? new Set()
    this.#count -= own.size
    if (isPaidOut(file)) own.delete(file.channel)
    else own.add(file.channel)
    this.#count += own.size
    if (own.size > 0) this.#ofClient.set(client, own)
    else this.#ofClient.delete(client)
  }

  /** Throws `too_many` unless the client with this key may have one more. */
  checkRoom(client: Uint8Array): void {
    const own = this.#ofClient.get(toHex(client))?.size ?? 0
    if (own >= (this.#count >= crowded.channels ? crowded.ofClientMax : ofClientMax))
      throw new MupibError('too_many', `this client has ${own} channels at this bank`, { hint: 'close some first' })
  }
}
