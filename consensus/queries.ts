// What a shell may ask a core between steps. Nothing here changes the core.
import type { Proposal, QuorumCertificate, Vote } from '../proto/chain.ts'
import type { Digest } from '../proto/crypto/hash.ts'
import { epochOfView } from '../proto/views.ts'
import { otherEpochOf, sealOf } from './boundary.ts'
import { isReceipt } from './forward.ts'
import { clockOffsetMs } from './pace.ts'
import {
  type Core,
  entryCertificates,
  finalView,
  forgottenView,
  isInWindow,
  leaderAt,
  sameBallot,
  wasAssistedLately,
} from './state.ts'
import { certificateOf, votersOf } from './tally.ts'
import type { HeldVotes, Message } from './types.ts'
import { viewTimeoutMs } from './work.ts'

/** Returns the newest votes held of a validator, to answer its `askHeldVotes`. */
export const heldVotesOf = (core: Core, validator: number): HeldVotes | undefined => core.newest.get(validator)

/**
 * Answers a peer's `fetchCertificate`: with what leads out of the view, or with the newest finalization if the view
 * is decided, or with the one that ended its epoch.
 */
export function certificatesFor(core: Core, view: number): QuorumCertificate[] {
  const seal = sealOf(core, epochOfView(view))
  if (seal) return [seal]
  if (view <= finalView(core)) return core.final.certificate ? [core.final.certificate] : []
  return entryCertificates(core, (view <= forgottenView(core) ? core.finalizedView : view) + 1)
}

/**
 * Returns whether an answer to `fetchCertificate` may still help: the view is undecided, and its nullification is not
 * already held for a past view.
 */
export const isCertificateMissing = (core: Core, view: number): boolean =>
  core.signing !== 'ended' && view > forgottenView(core) && (view >= core.view || !core.rounds.get(view)?.nullification)

/** Returns whether an answer to `fetchBlock` is still awaited. */
export const isBlockMissing = (core: Core, digest: Digest): boolean => core.fetching.has(digest)

/**
 * Returns false if a message would change nothing, so that its signatures need no check: a certificate already held
 * for its view, or a vote already counted or for a decided view. A repeated Nullify is wanted once in each timeout
 * (5c). `now` is the local time, as for `step`.
 */
export function isWanted(core: Core, message: Message, now: number): boolean {
  if (core.signing === 'ended' || otherEpochOf(core, message) !== undefined) return false
  if (message.type === 'proposal') return isProposalWanted(core, message.proposal)
  if (message.type === 'certificate') return isCertificateWanted(core, message.certificate)
  return isVoteWanted(core, message.vote, now)
}

function isProposalWanted(core: Core, { block, parentCertificate, nullifications }: Proposal): boolean {
  const { view } = block.header
  if (view <= finalView(core)) return false
  if (core.rounds.get(view)?.proposal?.block.digest !== block.digest) return true
  return [parentCertificate, ...nullifications].some(attached => attached && isCertificateWanted(core, attached))
}

function isCertificateWanted(core: Core, certificate: QuorumCertificate): boolean {
  if (certificate.view === finalView(core)) {
    return certificate.kind === 'finalize' && certificate.digest !== core.final.block.digest
  }
  if (certificate.view <= forgottenView(core)) return false
  const round = core.rounds.get(certificate.view)
  const held = round && certificateOf(round, certificate.kind)
  return !held || (certificate.kind === 'finalize' && held.digest !== certificate.digest)
}

function isVoteWanted(core: Core, vote: Vote, now: number): boolean {
  if (vote.signer === core.config.self) return false
  if (isReceipt(core, vote)) return true
  const held = core.rounds.get(vote.view)?.votes.get(vote.signer)?.[vote.kind]
  const isNews = vote.view > finalView(core) && !(held && sameBallot(held, vote))
  if (isNews && (isInWindow(core, vote.view) || vote.view > (core.newest.get(vote.signer)?.view ?? 0))) return true
  return vote.kind === 'nullify' && !wasAssistedLately(core, vote.signer, now)
}

/** For status and logs: the state of the current view, and who has not voted. */
export interface CoreStatus {
  readonly view: number
  readonly leader: number
  /** Why this node does not vote for the proposal yet. */
  readonly held: string | undefined
  /** How long the view may take. */
  readonly timeoutMs: number
  /** Since when records have waited while nothing became final, by the local clock; undefined if none waits. */
  readonly pendingSince: number | undefined
  /** How far this clock is ahead of recent blocks; undefined before there are any. */
  readonly clockOffsetMs: number | undefined
  /** What each validator voted for. If outcomes differ, this shows whose. */
  readonly notarized: readonly { readonly validator: number; readonly digest: Digest; readonly outcome: Digest }[]
  readonly nullified: readonly number[]
  /** Validators without a vote in this view. */
  readonly silent: readonly number[]
}

export function statusOf(core: Core): CoreStatus {
  const { view } = core
  const round = core.rounds.get(view)
  const validators = [...Array(core.config.validators).keys()]
  return {
    view,
    leader: leaderAt(core, view),
    held: core.held?.reason,
    timeoutMs: viewTimeoutMs(core),
    pendingSince: core.pending.size > 0 ? core.pendingSince : undefined,
    clockOffsetMs: clockOffsetMs(core),
    notarized: votersOf(round, 'notarize').flatMap(validator => {
      const vote = round?.votes.get(validator)?.notarize
      return vote ? [{ validator, digest: vote.digest, outcome: vote.outcome }] : []
    }),
    nullified: votersOf(round, 'nullify'),
    silent: validators.filter(validator => !round?.votes.has(validator)),
  }
}
