// Fetches decided records: many, retrying until a validator has them, or one with its answer.
//
// A validator that has pruned a record still answers with its certified leaf, without the payments. That proves the
// record decided, and the client asks all validators and standbys for the rest. If none has it, a lookup fails with
// `pruned`, and a submission logs `archive_needed` and waits. A party that took a pruned record for an unknown one
// could sign another in its place, or give up money that it is owed. Trust needs only leaves, so an auditor follows
// pruned validators as it follows archives.
import { setTimeout } from 'node:timers/promises'
import type { Digest } from '../../proto/crypto/hash.ts'
import { MupibError } from '../../proto/errors.ts'
import type { SequenceHead } from '../../proto/records.ts'
import { decodeRecord, type LedgerRecord, type SignedRecord } from '../../proto/records.ts'
import { unlessAborted } from '../platform/runtime/interrupt.ts'
import { clientSettings } from './ledger-client/settings.ts'
import type { LedgerClient, VerifiedAnswer } from './ledger-client/types.ts'

/** Records fetched at once. */
const fetchedAtOnce = 64

interface Asking {
  readonly client: LedgerClient
  readonly signal: AbortSignal
  /** Called with `pruned` whenever nobody has a record. */
  readonly onMissing: (error: MupibError) => void
}

/** Yields decided records in the order of their digests. Rejects when the signal aborts or the client closes. */
export async function decidedRecords(digests: readonly Digest[], asking: Asking): Promise<SignedRecord[]> {
  const records: SignedRecord[] = []
  for (let from = 0; from < digests.length; from += fetchedAtOnce) {
    const some = digests.slice(from, from + fetchedAtOnce)
    records.push(...(await Promise.all(some.map(digest => decidedRecord(digest, asking)))))
  }
  return records
}

function unlessPruned(error: unknown): undefined {
  if (!(error instanceof MupibError) || error.code !== 'pruned') throw error
}

/** Fetches one record. That nobody has it is temporary, until a validator that does is connected. */
async function decidedRecord(digest: Digest, { client, signal, onMissing }: Asking): Promise<SignedRecord> {
  for (let attempt = 0; ; attempt++) {
    // the request stays open while nobody is connected, and stopping must not wait for that
    const bytes = await unlessAborted(signal, client.recordBytes(digest).catch(unlessPruned))
    if (bytes) return decodeRecord(bytes)
    onMissing(new MupibError('pruned', `no validator gives record ${digest}, which is decided`, { digest }))
    const { retryFirstMs, retryCapMs } = clientSettings
    await setTimeout(Math.min(retryCapMs, retryFirstMs * 2 ** attempt), undefined, { signal })
  }
}

/**
 * Fetches an own record that a store lacks, with its answer. The digest vouches for its kind. Throws `unreachable`,
 * naming `what`, if no validator has both yet, and `pruned` if it takes an archive.
 */
export async function lostRecord<T extends LedgerRecord>(
  client: LedgerClient,
  digest: Digest,
  what: string,
): Promise<{ readonly signed: SignedRecord<T>; readonly decided: VerifiedAnswer }> {
  const [bytes, decided] = await Promise.all([client.recordBytes(digest), client.lookUp(digest)])
  if (!bytes || !decided) throw new MupibError('unreachable', `no validator has ${what}`)
  return { signed: decodeRecord(bytes) as SignedRecord<T>, decided }
}

/** Yields own records from the last of a sequence backwards, for as long as their numbers are wanted. Throws like `lostRecord`. */
export async function* lostRecords<T extends LedgerRecord>(
  client: LedgerClient,
  kind: T['kind'],
  head: SequenceHead,
  isWanted: (number: number) => boolean,
): AsyncGenerator<Awaited<ReturnType<typeof lostRecord<T>>>> {
  for (let { number, digest } = head; number > 0 && isWanted(number); number--) {
    const lost = await lostRecord<T>(client, digest, `${kind} ${number}`)
    yield lost
    digest = lost.signed.record.previous
  }
}
