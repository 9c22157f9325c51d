// Proofs of equivocation, kept for good: two votes or proposals by a validator, or two records by a client under one
// number.

import type { Equivocation } from '../../../consensus/types.ts'
import { toHex } from '../../../proto/bytes.ts'
import { encodeProposal, encodeVote } from '../../../proto/chain.ts'
import type { Epoch } from '../../../proto/charter/approval.ts'
import { sha256Hex } from '../../../proto/crypto/hash.ts'
import type { NumberReuse } from '../../ledger/admission.ts'
import type { Database, WriteOp } from '../../platform/storage/database.ts'
import { evidenceKey, prefixes, rangeOf } from '../../platform/storage/keys.ts'

type Put = Extract<WriteOp, { type: 'put' }>

function keep(content: Record<string, unknown>): Put {
  const value = new Uint8Array(Buffer.from(JSON.stringify(content), 'utf8'))
  return { type: 'put', key: evidenceKey(sha256Hex(value)), value }
}

// Proofs kept against one party. One is enough; without a limit, a liar could fill everybody's disks.
const keptOfOne = { proofs: 64, bytes: 64 * 1024 } as const

/** Stores proofs, up to a limit for each party. */
export class EvidenceKeeper {
  readonly #kept = new Map<string, { readonly ids: Set<string>; bytes: number }>()

  /** Opens the keeper and counts what the store already holds. */
  static async open(database: Database): Promise<EvidenceKeeper> {
    const keeper = new EvidenceKeeper()
    for (const { id, ...proof } of await listEvidence(database))
      keeper.#note(String(proof.guilty), String(id), JSON.stringify(proof).length)
    return keeper
  }

  /** Returns false if there are enough proofs against this party. */
  #note(guilty: string, id: string, bytes: number): boolean {
    const kept = this.#kept.get(guilty) ?? { ids: new Set<string>(), bytes: 0 }
    if (kept.ids.has(id)) return true
    if (kept.ids.size >= keptOfOne.proofs || kept.bytes >= keptOfOne.bytes) return false
    this.#kept.set(guilty, { ids: kept.ids.add(id), bytes: kept.bytes + bytes })
    return true
  }

  equivocation(evidence: Equivocation, epoch: Epoch): WriteOp[] {
    return this.#bounded(epoch.validators[evidence.validator]!.name, keepEquivocation(evidence, epoch))
  }

  numberReuse(reuse: NumberReuse): WriteOp[] {
    return this.#bounded(reuse.signer, keepNumberReuse(reuse))
  }

  #bounded(guilty: string, operation: Put): WriteOp[] {
    return this.#note(guilty, toHex(operation.key.subarray(1)), operation.value.length) ? [operation] : []
  }
}

/** Stores proof that a validator equivocated: both signed messages in their canonical encodings. */
function keepEquivocation(evidence: Equivocation, epoch: Epoch): Put {
  const [first, second] =
    evidence.type === 'votes'
      ? [encodeVote(evidence.first), encodeVote(evidence.second)]
      : [encodeProposal(evidence.first), encodeProposal(evidence.second)]
  const { name: guilty, publicKey } = epoch.validators[evidence.validator]!
  // A name may have had several keys since genesis.
  const named = epoch.number > 0 && { epoch: epoch.number, key: toHex(publicKey) }
  return keep({
    type: `two_${evidence.type}`,
    guilty,
    role: 'validator',
    ...named,
    first: toHex(first),
    second: toHex(second),
  })
}

/** Stores proof that a client signed two records under one number; both are referred to by digest. */
function keepNumberReuse({ signer, kind, number, first, second }: NumberReuse): Put {
  return keep({ type: 'number_reuse', guilty: signer, role: 'client', kind, number, first, second })
}

/** Returns all stored proofs by digest. */
export async function listEvidence(database: Database): Promise<Record<string, unknown>[]> {
  const list: Record<string, unknown>[] = []
  for await (const [key, value] of database.iterate(rangeOf(prefixes.evidence)))
    list.push({ id: toHex(key.subarray(1)), ...(JSON.parse(Buffer.from(value).toString('utf8')) as object) })
  return list
}
