// Checks evidence offline, from the genesis file alone: whether it is valid, and who cheated. Pure.
//
// Why this is fair. Each accusation rests on something that only the accused could have signed, and that no honest
// program signs.
//
// - A vendor's presentation covers the holder's signature, and the tokens name the holder. So an auditor cannot frame a
//   vendor by combining a genuine presentation with another signature or holder.
// - The certified answer to a payment contains the holder's signature. A holder who denies a payment can fetch that
//   signature from any validator with `mupib token proof`.
// - Two presentations with the same auditor and time count as one, so a vendor that repeats a request has not sold
//   twice.
// - `verify` identifies a party by its key. It ignores whether the certificate had expired, because a signer can write
//   any time.
// - A `10` convicts a user only together with both payments, because the first use could be the same payment. Released
//   tokens were never consumed, so spending them again is no offence.
// - If an auditor declines a payment because of a block's verdict, it dates its answer no earlier than that block. So
//   if a block holds the payment and is dated after that answer, the auditor has submitted what it had already
//   declined, and is guilty. If the block consumed the payment's tokens, that answer convicts it whatever the dates.
// - An auditor that has lost its store (docs/internals/decisions.md) may decline, for that reason, a payment that it had
//   approved. That is no offence.
// - `verify` checks signatures with the same code as tills and auditors.
//
// Limit: A key's owner is blamed for what a thief or a restored store has signed, and a thief can backdate a message
// even after the revocation. Only a party's own times order its messages.
//
// Limit: If two keys in one auditor's name contradict each other, `verify` names both, and reports the older
// certificate as guilty. Either key may have been stolen or never admitted, so look both up on the ledger first.
//
// Limit: If the authority certifies a vendor's key under a second name, anybody can present that vendor's honest sales
// as `stolen_payload` under that name. The vendor refutes this with the certificate that its presentation names.
//
// Limit: `double_spending` holds even if the auditor had declined the first payment and still put it into a block. The
// user can answer with `broken_authorization`, unless the wallet's clock dated the payment after the decline, but γ is
// not corrected. Nothing proves that a token was returned and then spent, because the bank shows the signed return to
// nobody.
import type { Certificate } from '../certificates.ts'
import { type Epochs, epochsOf } from '../charter/epochs.ts'
import type { Digest } from '../crypto/hash.ts'
import type { Genesis } from '../genesis.ts'
import { proving } from '../proof.ts'
import { channelMisconduct, contestedClose } from './channel-evidence.ts'
import { evidenceId, evidenceToJson } from './evidence-file.ts'
import type { Accusation, AccusationKind, AccusationOf, Evidence, VerifiedEvidence } from './kinds.ts'
import { brokenAuthorization, doubleSelling, expiredInQueue, forgery, stolenPayload } from './party-evidence.ts'
import { bankTwoTokens, bankUnpublished, doubleSpending } from './token-evidence.ts'
import { numberReuse, twoProposals, twoVotes } from './validator-evidence.ts'
import { createVerifier, type Verifier } from './verifier.ts'

const judges: {
  readonly [K in AccusationKind]: (verifier: Verifier, accusation: AccusationOf<K>) => VerifiedEvidence
} = {
  double_selling: doubleSelling,
  stolen_payload: stolenPayload,
  double_spending: doubleSpending,
  forgery,
  bank_unpublished: bankUnpublished,
  bank_two_tokens: bankTwoTokens,
  expired_in_queue: expiredInQueue,
  broken_authorization: brokenAuthorization,
  two_votes: twoVotes,
  two_proposals: twoProposals,
  number_reuse: numberReuse,
  conflicting_payments: channelMisconduct,
  bad_lock: channelMisconduct,
  contested_close: contestedClose,
}

/** Returns what evidence proves. Throws `bad_proof` with the reason if it is not valid. */
export function verifyEvidence(evidence: Evidence, known: Genesis | Epochs): VerifiedEvidence {
  const { network, certificates, accusation, charters = [] } = evidence
  const judge = judges[accusation.kind] as (verifier: Verifier, accusation: Accusation) => VerifiedEvidence
  return proving('evidence', () => {
    const verifier = createVerifier(network, certificates, epochsOf(known).extendedBy(charters))
    return { ...judge(verifier, accusation), ...(verifier.isDoubtful && { doubtful: true as const }) }
  })
}

/** A valid accusation, as stored and passed on. */
export interface ProvedFinding {
  /** SHA-256 of the canonical JSON. */
  readonly id: Digest
  /** The complete evidence file. */
  readonly json: string
  readonly verified: VerifiedEvidence
}

/**
 * Creates evidence from an accusation, with the certificates of those who signed and of an accused user; those in genesis
 * may be omitted. Throws `bad_proof` if the accusation is not valid, because nobody is accused without proof.
 */
export function createFinding(
  accusation: Accusation,
  certificates: readonly Certificate[],
  chain: Genesis | Epochs,
): ProvedFinding {
  const { genesis, network, roots, charters } = epochsOf(chain)
  const known = new Set(genesis.members.map(member => member.certificate.fingerprint))
  const needed = new Map(
    certificates.filter(({ facts }) => !known.has(facts.fingerprint)).map(({ facts, der }) => [facts.fingerprint, der]),
  )
  const rootEpoch = Math.max(0, ...certificates.map(each => roots.epochOf(each)))
  const chartered = rootEpoch > 0 && charters.length > 0 && { charters: charters.slice(0, rootEpoch) }
  const evidence = { network, certificates: [...needed.values()], accusation, ...chartered }
  return { id: evidenceId(evidence), json: evidenceToJson(evidence), verified: verifyEvidence(evidence, genesis) }
}
