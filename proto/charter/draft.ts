// Makes the charter that follows an epoch, and the record that submits it.
import type { Digest } from '../crypto/hash.ts'
import type { SigningKey } from '../crypto/keys.ts'
import { type CharterRecord, type SignedRecord, signRecord, unnumbered } from '../records.ts'
import type { Epoch } from './approval.ts'
import type { Charter, NamedKey, SignedCharter } from './charter.ts'

export type CharterChanges = Partial<Omit<Charter, 'network' | 'epoch' | 'previous' | 'deadline'>>

/** Returns the next epoch's charter. It keeps whatever `changes` does not name. */
export function nextCharter(present: Epoch, changes: CharterChanges, deadline: number): Charter {
  const plain = (list: readonly NamedKey[]): NamedKey[] => list.map(({ name, publicKey }) => ({ name, publicKey }))
  return {
    network: present.network,
    epoch: present.number + 1,
    previous: present.digest,
    deadline,
    rules: changes.rules ?? present.rules,
    validators: plain(changes.validators ?? present.validators),
    standbys: plain(changes.standbys ?? present.standbys),
    governors: plain(changes.governors ?? present.governors),
    threshold: changes.threshold ?? present.threshold,
    ...(changes.annex && { annex: changes.annex }),
  }
}

/** Signs the record in which the member with this certificate and key submits a charter. */
export function charterRecord(
  { charter, signatures }: SignedCharter,
  signer: Digest,
  key: SigningKey,
): SignedRecord<CharterRecord> {
  return signRecord({ kind: 'charter', network: charter.network, signer, ...unnumbered, charter, signatures }, key)
}
