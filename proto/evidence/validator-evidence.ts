// Evidence against validators, and against clients that misbehaved toward them, from what validators keep (rule 9 of
// consensus/simplex.ts, R5).
import { toHex } from '../bytes.ts'
import { decodeProposal, decodeVote, leaderOf, verifyProposal, verifyVote } from '../chain.ts'
import { validatorKeys } from '../genesis.ts'
import { fail, proving } from '../proof.ts'
import type { ClaimOf, VerifiedEvidence } from './claims.ts'
import type { Verifier } from './verifier.ts'

function evidenceAgainst(
  { genesis }: Verifier,
  kind: VerifiedEvidence['kind'],
  index: number,
  what: string,
): VerifiedEvidence {
  const { name, publicKey } = genesis.validators[index]!
  const guilty = { name, role: 'validator', key: toHex(publicKey) } as const
  return { kind, guilty, charged: false, statement: `validator ${name} signed ${what}`, payload: undefined }
}

/** Two different votes of one kind in one view, or both a Nullify and a Finalize. */
export function twoVotes(verifier: Verifier, claim: ClaimOf<'two_votes'>): VerifiedEvidence {
  const [first, second] = [claim.first, claim.second].map(bytes => proving('vote', () => decodeVote(bytes)))
  if (!first || !second || first.signer !== second.signer) return fail('the votes are of two validators')
  if (first.view !== second.view) fail('the votes are of two views')
  const kinds = new Set([first.kind, second.kind])
  const isSame = first.digest === second.digest && first.outcome === second.outcome
  if (kinds.size === 1 ? isSame : kinds.has('notarize')) fail('the votes do not contradict each other')
  const keys = validatorKeys(verifier.genesis)
  for (const vote of [first, second])
    if (!verifyVote(verifier.network, vote, keys)) fail('the validator did not sign the votes')
  const what = `${first.kind} and ${second.kind} of two contents in view ${first.view}`
  return evidenceAgainst(verifier, claim.kind, first.signer, what)
}

export function twoProposals(verifier: Verifier, claim: ClaimOf<'two_proposals'>): VerifiedEvidence {
  const [first, second] = [claim.first, claim.second].map(bytes => proving('proposal', () => decodeProposal(bytes)))
  if (!first || !second || first.block.header.view !== second.block.header.view)
    return fail('the proposals are of two views')
  if (first.block.digest === second.block.digest) fail('the proposals are of one block')
  const keys = validatorKeys(verifier.genesis)
  for (const proposal of [first, second])
    if (!verifyProposal(verifier.network, proposal, keys)) fail('the leader of the view did not sign the proposals')
  const { view } = first.block.header
  return evidenceAgainst(verifier, claim.kind, leaderOf(view, keys.length), `two proposals in view ${view}`)
}

/** Digests without the signed records prove nothing to others. */
export function numberReuse(_: Verifier, { signer, record, number }: ClaimOf<'number_reuse'>): VerifiedEvidence {
  return fail(
    `validators say that ${signer.slice(0, 12)}… signed two records (${record} ${number}) and name them by digest only: their word, not a proof`,
  )
}
