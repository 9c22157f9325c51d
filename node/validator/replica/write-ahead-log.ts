// The write-ahead log (WAL) of consensus: own votes and proposals, blocks and certificates above the final view, and
// others' newest votes. Turns the core's entries into write operations, and back into entries after a restart. Messages
// to operators call it the journal.
import type { HeldVotes, Restored, WalEntry } from '../../../consensus/types.ts'
import { Reader, Writer } from '../../../proto/bytes.ts'
import {
  decodeBlock,
  decodeProposal,
  decodeQuorumCertificate,
  decodeVote,
  encodeBlock,
  encodeProposal,
  encodeQuorumCertificate,
  encodeVote,
  type QuorumCertificate,
  voteKinds,
} from '../../../proto/chain.ts'
import { MupibError } from '../../../proto/errors.ts'
import { limits } from '../../../proto/limits.ts'
import type { Database, WriteOp } from '../../platform/storage/database.ts'
import { ofStore } from '../../platform/storage/errors.ts'
import { metaKey, newestVotesKey, prefixes, rangeOf, walKey } from '../../platform/storage/keys.ts'

// Tags of WAL keys. Votes and certificates take three each, one for each kind of vote.
const tags = { ownVote: 0x10, ownProposal: 0x20, certificate: 0x30, block: 0x40 } as const
const signFromKey = metaKey('sign-from')
const rejoinKey = metaKey('rejoin')
const anywayKey = metaKey('rejoin-anyway')
const splitKey = metaKey('split')
const paceKey = metaKey('pace')

function encodeHeldVotes(held: HeldVotes): Uint8Array {
  const writer = new Writer(512).u64(held.view).u8(held.votes.length)
  for (const vote of held.votes) writer.bytes(encodeVote(vote))
  writer.boolean(held.proposal !== undefined)
  if (held.proposal) writer.bytes(encodeProposal(held.proposal))
  return writer.finish()
}

export function decodeHeldVotes(bytes: Uint8Array): HeldVotes {
  const reader = new Reader(bytes)
  const view = reader.u64()
  const count = reader.u8()
  const votes = Array.from({ length: count }, () => decodeVote(reader.bytes(limits.frameBytes)))
  const proposal = reader.boolean() ? decodeProposal(reader.bytes(limits.frameBytes)) : undefined
  reader.end()
  return { view, votes, proposal }
}

const u64 = (value: number): Uint8Array => new Writer(8).u64(value).finish()

const suspendedKey = metaKey('suspended')

/** Returns the operations that store one entry. Storing it again changes nothing. */
function operationsOf(entry: WalEntry): WriteOp[] {
  switch (entry.type) {
    case 'signFrom':
      // Ends a suspension and the permission to rejoin. So if `suspended` is on disk too, it is newer.
      return [put(signFromKey, u64(entry.view)), remove(suspendedKey), remove(rejoinKey)]
    case 'suspended':
      return [put(suspendedKey, u64(entry.view))]
    case 'split':
      return [put(splitKey, encodeQuorumCertificate(entry.certificate))]
    case 'pace':
      return [put(paceKey, new Writer(2).u8(entry.timeoutDoublings).u8(entry.ageDoublings).finish())]
    default:
      return [operationOf(entry)]
  }
}

const put = (key: Uint8Array, value: Uint8Array): WriteOp => ({ type: 'put', key, value })
const remove = (key: Uint8Array): WriteOp => ({ type: 'delete', key })

function operationOf(
  entry: Exclude<WalEntry, { readonly type: 'signFrom' | 'suspended' | 'split' | 'pace' }>,
): WriteOp {
  switch (entry.type) {
    case 'ownVote': {
      const { vote } = entry
      return put(walKey(vote.view, tags.ownVote + voteKinds[vote.kind]), encodeVote(vote))
    }
    case 'ownProposal': {
      const { view } = entry.proposal.block.header
      return put(walKey(view, tags.ownProposal), encodeProposal(entry.proposal))
    }
    case 'certificate':
      return put(certificateKey(entry.certificate), encodeQuorumCertificate(entry.certificate))
    case 'block': {
      const { block } = entry
      return put(walKey(block.header.view, tags.block, block.digest), encodeBlock(block))
    }
    case 'newestVotes':
      return put(newestVotesKey(entry.validator), encodeHeldVotes(entry.held))
  }
}

const certificateKey = (certificate: QuorumCertificate): Uint8Array =>
  walKey(
    certificate.view,
    tags.certificate + voteKinds[certificate.kind],
    certificate.kind === 'nullify' ? undefined : certificate.digest,
  )

/** Converts WAL entries to write operations, and decides which may be deleted once a view is final. */
export class WriteAheadLog {
  readonly #keysByView = new Map<number, Uint8Array[]>()

  operations(entries: readonly WalEntry[]): WriteOp[] {
    const operations = entries.flatMap(operationsOf)
    for (const { key } of operations) this.#remember(key)
    return operations
  }

  #remember(key: Uint8Array): void {
    if (key[0] !== prefixes.wal) return
    const view = viewOfKey(key)
    const keys = this.#keysByView.get(view)
    if (keys) keys.push(key)
    else this.#keysByView.set(view, [key])
  }

  /** Deletes entries below a view, for which nobody can vote any more. */
  prune(below: number): WriteOp[] {
    const operations: WriteOp[] = []
    for (const [view, keys] of this.#keysByView) {
      if (view >= below) continue
      for (const key of keys) operations.push(remove(key))
      this.#keysByView.delete(view)
    }
    return operations
  }

  /** Returns all entries of the WAL in order of views. Throws CorruptionError if one is damaged. */
  async restore(database: Database): Promise<WalEntry[]> {
    const entries: WalEntry[] = []
    for await (const [key, value] of database.iterate(rangeOf(prefixes.wal))) {
      this.#remember(key)
      entries.push(ofStore('an entry of the journal', () => decodeEntry(key, value)))
    }
    for await (const [key, value] of database.iterate(rangeOf(prefixes.newestVotes))) {
      const held = ofStore('the newest votes of a validator', () => decodeHeldVotes(value))
      entries.push({ type: 'newestVotes', validator: (key[1]! << 8) | key[2]!, held })
    }
    const signFrom = database.get(signFromKey)
    if (signFrom) entries.push({ type: 'signFrom', view: new Reader(signFrom).u64() })
    const suspended = database.get(suspendedKey)
    if (suspended) entries.push({ type: 'suspended', view: new Reader(suspended).u64() })
    const split = database.get(splitKey)
    if (split) entries.push({ type: 'split', certificate: decodeQuorumCertificate(split) })
    const pace = database.get(paceKey)
    if (pace) entries.push({ type: 'pace', timeoutDoublings: pace[0]!, ageDoublings: pace[1]! })
    return entries
  }
}

function viewOfKey(key: Uint8Array): number {
  return new Reader(key.subarray(1, 9)).u64()
}

function decodeEntry(key: Uint8Array, value: Uint8Array): WalEntry {
  switch (key[9]! & 0xf0) {
    case tags.ownVote:
      return { type: 'ownVote', vote: decodeVote(value) }
    case tags.ownProposal:
      return { type: 'ownProposal', proposal: decodeProposal(value) }
    case tags.certificate:
      return { type: 'certificate', certificate: decodeQuorumCertificate(value) }
    case tags.block:
      return { type: 'block', block: decodeBlock(value) }
    default:
      throw new MupibError('store_corrupt', `no journal entry has the tag ${key[9]}`)
  }
}

/** Returns what an operator allows a store that has lost votes. */
export const readRejoin = (database: Database): Pick<Restored, 'rejoin' | 'anyway'> => ({
  rejoin: database.has(rejoinKey) || database.has(anywayKey),
  anyway: database.has(anywayKey),
})

/**
 * Marks a store as lost, unless it is suspended already, and allows it to rejoin (rules 8c and 8d). `anyway` takes the
 * mark back instead, and leaves only a suspension for votes that others have shown.
 */
export function allowRejoin(database: Database, anyway = false): WriteOp[] {
  const [yes, shown] = [Uint8Array.of(1), database.get(suspendedKey) ?? u64(0)]
  if (!anyway) return [put(suspendedKey, shown), put(rejoinKey, yes), useUpAnyway()]
  const isOnlyMarked = new Reader(shown).u64() === 0
  return [...(isOnlyMarked ? [remove(suspendedKey)] : []), remove(rejoinKey), put(anywayKey, yes)]
}

/** `anyway` holds for one start. If it stayed in the store, it would also apply to an old copy that is restored later. */
export const useUpAnyway = (): WriteOp => remove(anywayKey)
