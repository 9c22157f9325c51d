// Rules 2 and 3: which parent a leader extends, and whether to vote for a leader's block.
import { type Block, createBlock, type Header, type Proposal, type QuorumCertificate } from '../proto/chain.ts'
import type { Digest } from '../proto/crypto/hash.ts'
import { limits } from '../proto/limits.ts'
import { ageLimitMs } from './pace.ts'
import {
  appendToWal,
  bounds,
  broadcast,
  type Core,
  type FinalTip,
  fetchCertificate,
  finalView,
  leaderAt,
  maySign,
  roundOf,
  type Turn,
  type VoteDelay,
} from './state.ts'
import { addBlock, chainTo, confirmedOutcome, isSealed } from './tree.ts'
import { idleProposalAt, viewTimeoutMs } from './work.ts'

/** A parent, with the proof that a child may extend it. */
interface Extension {
  readonly parent: Block
  readonly outcome: Digest
  readonly certificate: QuorumCertificate | undefined
  /** One for each view after the parent's, ascending. */
  readonly nullifications: readonly QuorumCertificate[]
}

/** Rule 2, first half: asks the shell to choose records for the parent. */
export function askToBuild(turn: Turn): void {
  const { core } = turn
  const own = core.rounds.get(core.view)?.own
  if (leaderAt(core, core.view) !== core.config.self || !maySign(core, core.view)) return
  if (core.building !== undefined || own?.proposal || own?.nullify) return
  if (core.workSince === undefined && core.elapsed < idleProposalAt(core)) return
  const extension = findExtension(turn)
  if (!extension) return
  core.building = extension.parent.digest
  turn.effects.push({ type: 'build', view: core.view, parent: core.building })
}

/**
 * Rule 2, second half: proposes the chosen records. If their parent has been overtaken, drops them and asks again.
 * After a seal it proposes none (11a).
 */
export function propose(turn: Turn, view: number, parent: Digest, records: readonly Digest[]): void {
  const { core } = turn
  if (view !== core.view || parent !== core.building) return
  core.building = undefined
  const round = roundOf(core, view)
  if (round.own.proposal || round.own.nullify || !maySign(core, view)) return
  const extension = findExtension(turn)
  if (extension?.parent.digest !== parent) return
  const proposal = createProposal(turn, extension, isSealed(core, parent) ? [] : records)
  core.firstSigned = Math.min(core.firstSigned, view)
  round.own.proposal = proposal
  round.proposal = proposal
  round.proposedAt = turn.now
  addBlock(turn, proposal.block)
  const node = core.blocks.get(proposal.block.digest)
  if (node) node.isInWal = true
  appendToWal(turn, { type: 'block', block: proposal.block }, true)
  appendToWal(turn, { type: 'ownProposal', proposal }, true)
  broadcast(turn, { type: 'proposal', proposal })
}

/**
 * Rule 2a: finds the newest notarized block that is here, executed to the certified outcome, and followed only by
 * nullified views. Returns undefined while a certificate or the block is missing, and asks for it.
 */
function findExtension(turn: Turn): Extension | undefined {
  const { core } = turn
  const nullifications: QuorumCertificate[] = []
  for (let view = core.view - 1; view > finalView(core); view--) {
    const round = core.rounds.get(view)
    const certificate = round?.finalization ?? round?.notarization
    const node = certificate && core.blocks.get(certificate.digest)
    if (certificate && node && confirmedOutcome(core, certificate.digest) === certificate.outcome) {
      return { parent: node.block, outcome: certificate.outcome, certificate, nullifications: nullifications.reverse() }
    }
    if (!round?.nullification) {
      if (!certificate) fetchCertificate(turn, view)
      return undefined
    }
    nullifications.push(round.nullification)
  }
  const { block, outcome, certificate }: FinalTip = core.final
  return { parent: block, outcome, certificate, nullifications: nullifications.reverse() }
}

/**
 * Rule 2b: creates the current view's block on that parent. Its time follows this leader's clock but always
 * increases.
 */
function createProposal(turn: Turn, extension: Extension, records: readonly Digest[]): Proposal {
  const { core, now } = turn
  const { parent, outcome, certificate, nullifications } = extension
  const taken = new Set(chainTo(core, parent.digest).nodes.flatMap(({ block }) => block.records))
  const fresh = [...new Set(records)].filter(record => !taken.has(record)).slice(0, limits.proposalRecords)
  const header = {
    network: core.config.network,
    height: parent.header.height + 1,
    view: core.view,
    parent: parent.digest,
    parentOutcome: outcome,
    time: Math.max(parent.header.time + 1, now),
  }
  const block = createBlock(header, fresh)
  return {
    block,
    signature: core.config.signer.proposal(block),
    parentCertificate: certificate,
    // Voters have older ones or fetch them, so a proposal stays within its limit however long the network was
    // nullifying.
    nullifications: nullifications.slice(-limits.attachedNullifications),
  }
}

/** What to do with a proposal for the current view. */
export type ProposalCheck =
  /** Wait: something is missing and has been requested, or the block's time has not come. */
  | ({ readonly verdict: 'hold' } & VoteDelay)
  /** Nullify: it can never be valid. */
  | { readonly verdict: 'refuse'; readonly reason: string }
  /** Execute it, then vote. */
  | { readonly verdict: 'accept' }

const hold = (reason: string, until?: number): ProposalCheck => ({ verdict: 'hold', reason, until })
const refuse = (reason: string): ProposalCheck => ({ verdict: 'refuse', reason })

/**
 * Rule 3: judges only the block, which the leader signed. Its certificates were counted like any others, so it makes
 * no difference whether they came attached or earlier; a proposal that somebody stripped of them is held, not
 * refused.
 */
export function judge(turn: Turn, { digest, header, records }: Block): ProposalCheck {
  const { core } = turn
  const parentView = viewOfParent(core, header.parent)
  if (parentView === undefined) return askForParent(turn, header.parent)
  if (header.parentOutcome !== certifiedOutcome(core, header.parent)) return refuse('not the certified parent outcome')
  if (!areGapsNullified(turn, parentView, header.view))
    return hold('a view between it and its parent is not known to be nullified')
  const parent = header.parent === core.final.block.digest ? core.final.block : core.blocks.get(header.parent)?.block
  if (!parent) return hold('its parent is not here yet')
  if (header.network !== core.config.network) return refuse('of another network')
  if (header.height !== parent.header.height + 1) return refuse('its height does not follow its parent')
  if (header.time <= parent.header.time) return refuse('its time is not after its parent')
  const ancestry = chainTo(core, header.parent)
  if (!ancestry.complete) return hold('an ancestor is not here yet')
  const taken = new Set(ancestry.nodes.flatMap(({ block }) => block.records))
  for (const record of records) {
    if (taken.has(record)) return refuse('it repeats a record')
    taken.add(record)
  }
  const failure = core.blocks.get(digest)?.failure
  if (failure !== undefined) return refuse(failure)
  return judgeTime(turn, header, parent.header)
}

/** Rule 3c. A leader whose clock is behind its parent's time has to use the parent's time + 1 ms. */
function judgeTime({ core, now }: Turn, { time, view }: Header, parent: Header): ProposalCheck {
  const ageMs = (core.rounds.get(view)?.proposedAt ?? now) - time
  // A pause or a slow link makes a block as old as a wrong clock does, so the reason blames neither.
  if (ageMs > ageLimitMs(core)) return refuse(`its time had passed ${inSeconds(ageMs)} before it arrived`)
  const waitMs = time - now - core.config.timing.driftMs
  if (waitMs <= 0 || time === parent.time + 1) return { verdict: 'accept' }
  const reason = `its time is ${inSeconds(time - now)} ahead of this clock`
  return waitMs > viewTimeoutMs(core) ? refuse(reason) : hold(reason, now + waitMs)
}

const inSeconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`

/** Returns the view of a parent that is the tip or certified; else undefined. */
function viewOfParent(core: Core, parent: Digest): number | undefined {
  return parent === core.final.block.digest ? finalView(core) : core.certified.get(parent)?.view
}

function certifiedOutcome(core: Core, parent: Digest): Digest | undefined {
  return parent === core.final.block.digest ? core.final.outcome : core.certified.get(parent)?.outcome
}

function askForParent(turn: Turn, parent: Digest): ProposalCheck {
  const known = turn.core.blocks.get(parent)
  // a leader may name a block of a view far ahead, whose certificate would be asked for until that view is over
  if (known && known.block.header.view < turn.core.view) fetchCertificate(turn, known.block.header.view)
  return hold('its parent is not known to be notarized')
}

/**
 * Returns whether every view between parent and child is known to be nullified. Asks for missing nullifications, a
 * few at a time.
 */
function areGapsNullified(turn: Turn, parentView: number, childView: number): boolean {
  let missing = 0
  for (let view = parentView + 1; view < childView && missing < bounds.gapFetches; view++) {
    if (turn.core.rounds.get(view)?.nullification) continue
    fetchCertificate(turn, view)
    missing++
  }
  return missing === 0
}
