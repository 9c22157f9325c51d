// Turns votes into certificates and evidence. Keeps all votes in a window of views, and each validator's newest ones
// outside it.
import { type Ballot, type Proposal, type QuorumCertificate, type Vote, voteOf } from '../proto/chain.ts'
import { takeReceipt } from './forward.ts'
import {
  bounds,
  type Core,
  fetchCertificate,
  forgottenView,
  isInWindow,
  noVotes,
  type Round,
  roundOf,
  sameBallot,
  type Turn,
} from './state.ts'
import type { HeldVotes } from './types.ts'

/**
 * Counts a vote and returns the certificate that it completes, if any. A second, different vote of one kind is
 * evidence and does not count. Nullify and Finalize together are evidence too, but both count.
 */
export function countVote(turn: Turn, vote: Vote): QuorumCertificate | undefined {
  const { core } = turn
  noteNewest(core, vote.signer, vote.view, vote, undefined)
  takeReceipt(core, vote)
  if (!isInWindow(core, vote.view)) return undefined
  const round = roundOf(core, vote.view)
  const votes = round.votes.getOrInsertComputed(vote.signer, () => noVotes())
  const before = votes[vote.kind]
  if (before) {
    if (!sameBallot(before, vote)) accuse(turn, round, before, vote)
    return undefined
  }
  votes[vote.kind] = vote
  const { nullify, finalize } = votes
  if (nullify && finalize) accuse(turn, round, nullify, finalize)
  return completed(core, round, vote)
}

/** Returns the certificate for a ballot once a quorum has cast it, unless one is already held. */
export function completed(core: Core, round: Round, ballot: Ballot): QuorumCertificate | undefined {
  if (certificateOf(round, ballot.kind)) return undefined
  const signatures: { signer: number; signature: Uint8Array }[] = []
  for (const [signer, votes] of round.votes) {
    const vote = votes[ballot.kind]
    if (vote && sameBallot(vote, ballot)) signatures.push({ signer, signature: vote.signature })
  }
  if (signatures.length < core.quorum) return undefined
  signatures.sort((a, b) => a.signer - b.signer)
  const { kind, view, digest, outcome } = ballot
  return { kind, view, digest, outcome, signatures }
}

export function certificateOf(round: Round, kind: Ballot['kind']): QuorumCertificate | undefined {
  if (kind === 'notarize') return round.notarization
  return kind === 'nullify' ? round.nullification : round.finalization
}

/**
 * Stores a certificate. Returns false if one of its kind is already held for its view. A finalization also serves as
 * its block's notarization.
 */
export function storeCertificate(core: Core, certificate: QuorumCertificate): boolean {
  const round = roundOf(core, certificate.view)
  if (certificateOf(round, certificate.kind)) return false
  if (certificate.kind === 'nullify') {
    round.nullification = certificate
    return true
  }
  if (!round.notarization && !round.finalization) round.notarizedAt = core.elapsed
  if (certificate.kind === 'notarize') round.notarization = certificate
  else {
    round.finalization = certificate
    core.finalizedView = Math.max(core.finalizedView, certificate.view)
  }
  if (certificate.kind === 'finalize' || !core.certified.has(certificate.digest)) {
    core.certified.set(certificate.digest, certificate)
  }
  core.revision++
  return true
}

/** Counts the votes inside a certificate: some may be new here, or prove equivocation. */
export function countSignatures(turn: Turn, certificate: QuorumCertificate): void {
  for (const { signer, signature } of certificate.signatures) {
    if (signer !== turn.core.config.self) countVote(turn, voteOf(certificate, signer, signature))
  }
}

/** Rule 9: two proposals by one leader for one view. */
export function accuseLeader(turn: Turn, round: Round, leader: number, first: Proposal, second: Proposal): void {
  if (round.accused.has(leader)) return
  round.accused.add(leader)
  turn.effects.push({ type: 'evidence', evidence: { type: 'proposals', validator: leader, first, second } })
}

/** Rule 9: two different votes of one kind, or Nullify and Finalize. Reported once for each validator and view. */
function accuse(turn: Turn, round: Round, first: Vote, second: Vote): void {
  if (round.accused.has(second.signer)) return
  round.accused.add(second.signer)
  turn.effects.push({ type: 'evidence', evidence: { type: 'votes', validator: second.signer, first, second } })
}

/** Keeps what a validator signed in the newest view heard from it, and marks it for the next write. */
export function noteNewest(
  core: Core,
  validator: number,
  view: number,
  vote: Vote | undefined,
  proposal: Proposal | undefined,
): void {
  if (validator === core.config.self) return
  // A vote for a view far ahead only shows that its signer is alive now.
  core.heard.set(validator, Math.max(core.heard.get(validator) ?? 0, Math.min(view, core.view)))
  const known = core.newest.get(validator)
  if (known && known.view > view) return
  const before: HeldVotes = known?.view === view ? known : { view, votes: [], proposal: undefined }
  const votes =
    vote && before.votes.length < bounds.newestVotes && !before.votes.some(held => sameBallot(held, vote))
      ? [...before.votes, vote]
      : before.votes
  // The leader's signature covers only the block, so the attached certificates need not be kept.
  const bare = before.proposal ?? (proposal && { ...proposal, parentCertificate: undefined, nullifications: [] })
  if (votes === before.votes && bare === before.proposal && known?.view === view) return
  core.newest.set(validator, { view, votes, proposal: bare })
  core.unsaved.add(validator)
}

/** Rule 5a. Views that this node skipped say nothing about their leaders. */
export function isLeaderSilent(core: Core, leader: number): boolean {
  const since = core.view - core.config.validators
  if (leader === core.config.self || since < core.witnessedFrom) return false
  if ((core.heard.get(leader) ?? 0) >= since) return false
  let heard = 1
  for (const newest of core.heard.values()) if (newest >= since) heard++
  return heard >= core.quorum
}

/** Returns the other validators without a vote in the round. */
export function silentIn(core: Core, round: Round | undefined): number[] {
  const others = [...Array(core.config.validators).keys()].filter(validator => validator !== core.config.self)
  return others.filter(validator => !round?.votes.has(validator))
}

/** Returns the validators that voted this way in the view. */
export function votersOf(round: Round | undefined, kind: Ballot['kind']): number[] {
  const voters: number[] = []
  for (const [signer, votes] of round?.votes ?? []) if (votes[kind]) voters.push(signer)
  return voters.sort((a, b) => a - b)
}

/**
 * Rule 6b: f+1 validators ahead include an honest one, which entered its view by a certificate. Asks for the view
 * before the highest one that f+1 validators have reached.
 */
export function fetchIfBehind(turn: Turn): void {
  const { core } = turn
  const ahead: number[] = []
  for (const { view } of core.newest.values()) if (view > core.view) ahead.push(view)
  if (ahead.length <= core.faults) return
  ahead.sort((a, b) => b - a)
  fetchCertificate(turn, ahead[core.faults]! - 1)
}

/** Drops every view that the final tip decides, or a much later finalization. */
export function forgetFinalViews(core: Core): void {
  const view = forgottenView(core)
  for (const key of core.rounds.keys()) if (key <= view) core.rounds.delete(key)
  for (const key of core.askedAt.keys()) if (key <= view) core.askedAt.delete(key)
  for (const [digest, certificate] of core.certified) if (certificate.view <= view) core.certified.delete(digest)
}
