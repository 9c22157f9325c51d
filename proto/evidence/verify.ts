// Checks evidence offline, from the genesis file alone: whether it is valid, and who cheated. Pure.
import type { Certificate } from '../certificates.ts'
import { type Epochs, epochsOf } from '../charter/epochs.ts'
import type { Digest } from '../crypto/hash.ts'
import { type Genesis, genesisHash } from '../genesis.ts'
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
  return proving('evidence', () =>
    judge(createVerifier(network, certificates, epochsOf(known).extendedBy(charters)), accusation),
  )
}

/** A valid accusation, as stored and passed on. */
export interface Finding {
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
export function createFinding(accusation: Accusation, certificates: readonly Certificate[], genesis: Genesis): Finding {
  const known = new Set(genesis.members.map(member => member.certificate.fingerprint))
  const needed = new Map(
    certificates.filter(({ facts }) => !known.has(facts.fingerprint)).map(({ facts, der }) => [facts.fingerprint, der]),
  )
  const evidence = { network: genesisHash(genesis), certificates: [...needed.values()], accusation }
  return { id: evidenceId(evidence), json: evidenceToJson(evidence), verified: verifyEvidence(evidence, genesis) }
}
