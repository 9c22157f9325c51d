// Gets a record of the authority decided: signs it once, stores it, submits it to all validators, and returns the
// proof.

import { bytesEqual } from '../../proto/bytes.ts'
import { type Certificate, parseCertificate } from '../../proto/certificates.ts'
import type { Epochs } from '../../proto/charter/epochs.ts'
import { MupibError } from '../../proto/errors.ts'
import { counted } from '../../proto/formatting.ts'
import { createProof, proofToJson } from '../../proto/proof.ts'
import { type LedgerRecord, type Membership, type Revocation, signRecord } from '../../proto/records.ts'
import type { Refusal } from '../../proto/verdict.ts'
import { lostRecord } from '../party/decided-records.ts'
import { connectLedger } from '../party/ledger-client/client.ts'
import type { LedgerClient, VerifiedAnswer } from '../party/ledger-client/types.ts'
import { authorityKinds } from '../party/members/member-registry.ts'
import { connectedValidators, reachLedger } from '../party/reach-ledger.ts'
import { atMost } from '../platform/runtime/timers.ts'
import { type AuthorityFolder, keepCharters } from './home.ts'
import {
  type AuthorityRecord,
  decidedNumbers,
  decidedRecord,
  dropPending,
  keepDecided,
  keepPending,
  readPending,
  type StoredRecord,
} from './records.ts'

type Unnumbered<T> = T extends LedgerRecord ? Omit<T, 'network' | 'signer' | 'number' | 'previous'> : never

/** What the authority wants: a record without its place in the sequence. */
export interface WantedRecord {
  readonly record: Unnumbered<Membership> | Unnumbered<Revocation>
  readonly certificate: Certificate | undefined
  /** Returns true for a waiting record that would do. It is then finished instead of creating a new one. */
  isMetBy(record: AuthorityRecord): boolean
}

export interface Decision {
  readonly record: AuthorityRecord
  readonly certificate: Certificate | undefined
  readonly digest: string
  /** Height of its block. It takes effect at the next one. */
  readonly height: number
  /** Milliseconds since 1970. */
  readonly time: number
  readonly proofFile: string
}

/**
 * Limits the whole operation. Rejects with `unreachable` before enough validators answer, with `timeout` after that.
 */
export async function within<T>(client: LedgerClient, limitMs: number, work: () => Promise<T>): Promise<T> {
  const begun = performance.now()
  await reachLedger(client, limitMs)
  const working = work().then(result => ({ result }))
  const done = await atMost(Math.max(0, begun + limitMs - performance.now()), working)
  if (done) return done.result
  throw new MupibError(
    'timeout',
    `the ledger did not decide within ${limitMs / 1_000} s (${counted(connectedValidators(client), 'validator is', 'validators are')} connected)`,
    { hint: 'repeat the same command: it goes on with what was signed, and does the rest' },
  )
}

/** Has the ledger decide a request. Throws its certified refusal under its own code, and `already_running`. */
type Decide = (request: WantedRecord) => Promise<Decision>

/** How a command waits for the ledger. */
export interface Waiting {
  readonly limitMs: number
  readonly progress: (line: string) => void
}

/**
 * Brings the register up to date, and only then does the work, which decides records of one kind. With what an interrupted
 * command or an old copy of the folder has left, a name could stand for a key that was replaced. Throws `unreachable`, `timeout`.
 */
export async function withLedger<T>(
  home: AuthorityFolder,
  { limitMs, progress }: Waiting,
  kind: AuthorityRecord['kind'],
  work: (decide: Decide, epochs: Epochs) => Promise<T>,
): Promise<T> {
  const { genesis, epochs, seed, peersFile } = home
  const client = await connectLedger({ genesis, epochs, seed, peersFile })
  try {
    return await within(client, limitMs, async () => {
      // The answer to this question brings the charters, and with them the signer that a new authority's records name.
      if (!bytesEqual(home.publicKey, genesis.authority.publicKey)) await client.height()
      const revocation = await finishLeft(home, client, 'revocation', progress)
      // a revocation leaves an admission waiting, which may be that of the very key
      const finished = kind === 'revocation' ? revocation : await finishLeft(home, client, kind, progress)
      for (const each of authorityKinds) await fetchMissing(home, client, each, progress)
      // an admission rests on what the register says now, such as a member's newest key; a revocation is always right
      const follows = kind === 'membership' ? (decidedNumbers(home, kind).at(-1) ?? 0) : Number.POSITIVE_INFINITY
      return work(
        async request =>
          finished && request.isMetBy(finished.record) ? finished : submitNew(home, client, request, follows, progress),
        client.epochs,
      )
    })
  } finally {
    await client.close()
    keepCharters(home)
  }
}

/** Fetches decided records that the register lacks, by following the sequence backwards from its head. */
async function fetchMissing(
  home: AuthorityFolder,
  client: LedgerClient,
  kind: AuthorityRecord['kind'],
  progress: (line: string) => void,
): Promise<void> {
  const head = await client.sequenceHead(kind)
  const known = new Set(decidedNumbers(home, kind))
  let lowest = 1
  while (known.has(lowest)) lowest += 1
  for (let { number, digest } = head; number >= lowest; number--) {
    if (known.has(number)) {
      digest = decidedRecord(home, kind, number).signed.record.previous
      continue
    }
    const { signed, decided } = await lostRecord<AuthorityRecord>(client, digest, `${kind} ${number}`)
    const { record } = signed
    digest = record.previous
    progress(`takes ${kind} ${number} from the ledger: this folder lacks it`)
    const der = record.kind === 'membership' ? record.certificateDer : undefined
    // signed again, because the digest does not cover the signature that came with it
    keepDecision(home, client, { signed: signRecord(record, home.key), certificate: der && readable(der) }, decided)
  }
}

/** Validators do not parse certificates, so a thief of the key can admit any bytes. */
export function readable(der: Uint8Array | string): Certificate | undefined {
  try {
    return parseCertificate(der)
  } catch {
    return undefined
  }
}

/** Throws `already_running` if the ledger has a record after the one with the number `follows`. */
async function submitNew(
  home: AuthorityFolder,
  client: LedgerClient,
  { record, certificate }: WantedRecord,
  follows: number,
  progress: (line: string) => void,
): Promise<Decision> {
  const told = await client.sequenceHead(record.kind)
  // validators may be a moment behind the proof that this command has just got
  const last = decidedNumbers(home, record.kind).at(-1) ?? 0
  const head =
    last > told.number ? { number: last, digest: decidedRecord(home, record.kind, last).signed.digest } : told
  if (head.number > follows)
    throw new MupibError('already_running', `another command has just decided ${record.kind} ${head.number}`, {
      hint: 'repeat this one',
    })
  const { signer } = home.epochs.roots.authorities.find(({ publicKey }) => bytesEqual(publicKey, home.publicKey))!
  const place = { network: home.network, signer, number: head.number + 1 }
  const whole: AuthorityRecord = { ...record, ...place, previous: head.digest }
  const kept: StoredRecord = { signed: signRecord(whole, home.key), certificate }
  keepPending(home, kept)
  progress(`submits ${record.kind} ${whole.number}`)
  return keepDecision(home, client, kept, await client.submit(kept.signed))
}

/** Finishes the record of a kind that waits. Returns undefined if there is none, if it was refused, or can only be refused. */
async function finishLeft(
  home: AuthorityFolder,
  client: LedgerClient,
  kind: AuthorityRecord['kind'],
  progress: (line: string) => void,
): Promise<Decision | undefined> {
  const left = readPending(home, kind)
  if (!left) return undefined
  const { record, digest } = left.signed
  const what = record.kind === 'membership' ? `${record.action} ${record.name}` : record.certificate
  progress(
    `goes on with ${record.kind} ${record.number} (${what}), which was signed earlier and is not known as decided`,
  )
  // in this order, or the record could become final in between and be taken for its own rival
  const head = await client.sequenceHead(record.kind)
  const answer = await client.lookUp(digest)
  if (!answer && head.number >= record.number && head.digest !== digest) {
    // submitting it now would only prove that the authority signed two records under one number
    progress(`${record.kind} ${record.number} was decided otherwise: this one is dropped`)
    dropPending(home, left)
    return undefined
  }
  try {
    return keepDecision(home, client, left, answer ?? (await client.submit(left.signed)))
  } catch (error) {
    if (!(error instanceof MupibError) || error.fields.refused !== true) throw error
    progress(error.message)
    return undefined
  }
}

/** Says what a refusal means. The command has found the member of an end, so the ledger can only lack it as a present one. */
function reasonFor(record: AuthorityRecord, refusal: Refusal): string {
  if (record.kind === 'revocation' && refusal === 'already_known') return 'this certificate is revoked already'
  if (record.kind === 'membership' && record.action === 'end' && refusal === 'not_found')
    return `${record.name} has ended already`
  return refusal.replaceAll('_', ' ')
}

function keepDecision(
  home: AuthorityFolder,
  client: LedgerClient,
  kept: StoredRecord,
  answer: VerifiedAnswer,
): Decision {
  const { record, digest } = kept.signed
  const { refusal } = answer.verdict
  if (refusal !== undefined) {
    dropPending(home, kept)
    const message = `the ledger refused ${record.kind} ${record.number}: ${reasonFor(record, refusal)}`
    throw new MupibError(refusal, message, { refused: true, height: answer.height })
  }
  const proofFile = keepDecided(home, kept, proofToJson(createProof(answer.answer, client.epochs)))
  const { height, time } = answer
  return { record, certificate: kept.certificate, digest, height, time, proofFile }
}
