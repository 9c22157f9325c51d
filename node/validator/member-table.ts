// Which clients may connect: the authority, banks and auditors, by the final state. Cached in a table,
// because every connection asks.

import { peerIdOf } from '../../proto/crypto/peer-id.ts'
import { authorityKey } from '../ledger/members.ts'
import { listMembers } from '../ledger/queries.ts'
import type { StateReader } from '../ledger/state.ts'
import type { PeerRole } from '../platform/p2p/places.ts'

interface Entry {
  readonly role: PeerRole
  readonly notAfter: number
}

export class MemberTable {
  readonly #now: () => number
  #entries = new Map<string, Entry>()

  constructor(state: StateReader, now: () => number) {
    this.#now = now
    this.refresh(state)
  }

  /** Updates the table after a membership, a revocation or a charter. Returns peer ids that may no longer connect. */
  refresh(state: StateReader): string[] {
    const before = this.#entries
    const always = Number.MAX_SAFE_INTEGER
    const entries = new Map<string, Entry>()
    entries.set(peerIdOf(authorityKey(state)), { role: 'authority', notAfter: always })
    for (const { role, endedFrom, certificates } of listMembers(state)) {
      if ((role !== 'bank' && role !== 'auditor') || endedFrom !== 0) continue
      // a key keeps the certificate that lasts longest, which need not be its newest
      for (const { publicKey, deadFrom, notAfter } of [...certificates].sort((a, b) => a.notAfter - b.notAfter))
        if (deadFrom === 0) entries.set(peerIdOf(publicKey), { role, notAfter })
    }
    this.#entries = entries
    return [...before.keys()].filter(peerId => !entries.has(peerId))
  }

  /**
   * Returns the role of a peer that may connect now. An expired certificate does not let a peer in, although records
   * are judged by block time.
   */
  roleOf(peerId: string): PeerRole | undefined {
    const entry = this.#entries.get(peerId)
    return entry && this.#now() <= entry.notAfter ? entry.role : undefined
  }
}
