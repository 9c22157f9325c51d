// Wallet backups of 4c72fac.

import type { Digest } from '../../../proto/crypto/hash.ts'
import type { Json } from '../../../proto/formatting.ts'

/**
 * Returns the content of a backup for the migrated network, with the same key, certificate, bank and auditor. It has
 * no tokens: the migration has credited the unused ones to the holder's account.
 */
export function withKeyOnly({ format, createdAt, name, certificate, seed, settings }: Json, network: Digest): Json {
  const { bank, auditor } = settings as Json
  return {
    format,
    createdAt,
    network,
    name,
    certificate,
    seed,
    settings: { bank, auditor },
    publications: [],
    entries: [],
  }
}
