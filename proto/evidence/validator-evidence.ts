// Evidence against validators, and against clients that misbehaved toward them, from what validators keep (rule 9 of
// consensus/simplex.ts, R5).
import { toHex } from '../bytes.ts'
import { decodeProposal, decodeVote, leaderOf, verifyProposal, verifyVote } from '../chain.ts'
import type { Epoch } from '../charter/approval.ts'
import { fail, proving } from '../proof.ts'
import type { AccusationOf, VerifiedEvidence } from './kinds.ts'
import type { Verifier } from './verifier.ts'

/** Evidence omits charters that left the validators as they were. Whichever key it names has signed both messages. */
const epochOf = ({ epochs }: Verifier, view: number): Epoch => epochs.ofView(view) ?? epochs.present

function evidenceAgainst(
  { validators }: Epoch,
  kind: VerifiedEvidence['kind'],
  index: number,
  what: string,
): VerifiedEvidence {
  const { name, publicKey } = validators[index]!
  const guilty = { name, role: 'validator', key: toHex(publicKey) } as const
  return { kind, guilty, charged: false, statement: `validator ${name} signed ${what}`, payload: undefined }
}

/** Two different votes of one kind in one view, or both a Nullify and a Finalize. */
export function twoVotes(verifier: Verifier, accusation: AccusationOf<'two_votes'>): VerifiedEvidence {
  const [first, second] = [accusation.first, accusation.second].map(bytes => proving('vote', () => decodeVote(bytes)))
  if (!first || !second || first.signer !== second.signer) return fail('the votes are of two validators')
  if (first.view !== second.view) fail('the votes are of two views')
  const kinds = new Set([first.kind, second.kind])
  const isSame = first.digest === second.digest && first.outcome === second.outcome
  if (kinds.size === 1 ? isSame : kinds.has('notarize')) fail('the votes do not contradict each other')
  const epoch = epochOf(verifier, first.view)
  for (const vote of [first, second])
    if (!verifyVote(verifier.network, vote, epoch.keys)) fail('the validator did not sign the votes')
  const what = `${first.kind} and ${second.kind} of two contents in view ${first.view}`
  return evidenceAgainst(epoch, accusation.kind, first.signer, what)
}

export function twoProposals(verifier: Verifier, accusation: AccusationOf<'two_proposals'>): VerifiedEvidence {
  const [first, second] = [accusation.first, accusation.second].map(bytes =>
    proving('proposal', () => decodeProposal(bytes)),
  )
  if (!first || !second || first.block.header.view !== second.block.header.view)
    return fail('the proposals are of two views')
  if (first.block.digest === second.block.digest) fail('the proposals are of one block')
  const { view } = first.block.header
  const epoch = epochOf(verifier, view)
  for (const proposal of [first, second])
    if (!verifyProposal(verifier.network, proposal, epoch.keys))
      fail('the leader of the view did not sign the proposals')
  return evidenceAgainst(epoch, accusation.kind, leaderOf(view, epoch.keys.length), `two proposals in view ${view}`)
}

/** Digests without the signed records prove nothing to others. */
export function numberReuse(_: Verifier, { signer, record, number }: AccusationOf<'number_reuse'>): VerifiedEvidence {
  return fail(
    `validators say that ${signer.slice(0, 12)}… signed two records (${record} ${number}) and name them by digest only: their word, not a proof`,
  )
}
