// The tree of blocks above the final tip: which are fetched, executed, committed (rule 7) and dropped.
//
// A validator that is far behind forgets old views (7c), because each vote takes longer the more views it holds, and it
// might never catch up. That is safe: it signs only within 128 views of its current one, and its write-ahead log keeps
// its own votes. No block is forgotten by everybody, because at least f+1 honest validators have voted for it. The
// validator has to fetch the forgotten blocks again, which `mupib bench sync-live` measures.
//
// Limit: The chain of blocks that are not final is kept in memory, and only honest leaders slow its growth (S8). An
// attacker who controls the links, one validator and one member can add a full block every few views.
import type { Block, QuorumCertificate } from '../proto/chain.ts'
import { type Digest, zeroDigest } from '../proto/crypto/hash.ts'
import { endEpoch } from './boundary.ts'
import {
  type BlockNode,
  bounds,
  broadcast,
  type Core,
  finalView,
  forgottenView,
  newNode,
  report,
  type Turn,
} from './state.ts'
import { forgetFinalViews } from './tally.ts'
import type { FinalBlock } from './types.ts'

/** Adds a block above the tip. If the block was awaited, it becomes needed, together with its ancestors. */
export function addBlock(turn: Turn, block: Block): void {
  const { core } = turn
  const isWanted = core.fetching.delete(block.digest) || core.certified.has(block.digest)
  if (core.blocks.has(block.digest) || !canBecomeFinal(core, block)) return
  if (block.header.view <= forgottenView(core) && block.header.view > workedView(core)) return
  core.blocks.set(block.digest, newNode(block, false))
  core.revision++
  if (isWanted) needBlock(turn, block.digest)
}

/** Rule 6c: has a certified block and its ancestors down to the tip executed, and fetches missing ones. */
export function needBlock(turn: Turn, digest: Digest): void {
  const { core } = turn
  let next = digest
  while (next !== core.final.block.digest) {
    const node = core.blocks.get(next)
    if (!node) {
      if (core.fetching.has(next) || comesWithCatchUp(core, next)) return
      core.fetching.add(next)
      turn.effects.push({ type: 'fetchBlock', digest: next })
      return
    }
    if (node.needed) return
    node.needed = true
    if (node.block.header.height <= core.final.block.header.height + 1) return
    next = node.block.header.parent
  }
}

/**
 * A finalized block arrives with the catch-up (rule 7b), unless this node has voted for a later one. Then it was fetched,
 * and a restart has lost it. The others may have gaps of the same kind, so that nobody could serve the whole chain.
 */
function comesWithCatchUp(core: Core, digest: Digest): boolean {
  const certificate = core.certified.get(digest)
  if (certificate?.kind !== 'finalize') return false
  return ![...core.blocks.values()].some(({ isInWal, block }) => isInWal && block.header.view > certificate.view)
}

/** Returns the block and its ancestors above the tip, parents first; `complete` if they reach the tip. */
export function chainTo(core: Core, digest: Digest): { nodes: BlockNode[]; complete: boolean } {
  const nodes: BlockNode[] = []
  let next = digest
  while (next !== core.final.block.digest) {
    const node = core.blocks.get(next)
    if (!node) return { nodes: nodes.reverse(), complete: false }
    nodes.push(node)
    next = node.block.header.parent
  }
  return { nodes: nodes.reverse(), complete: true }
}

/**
 * Returns the outcome on which a child of this block must build, once this node's own execution confirms it; else
 * undefined.
 */
export function confirmedOutcome(core: Core, digest: Digest): Digest | undefined {
  if (digest === core.final.block.digest) return core.final.outcome
  const node = core.blocks.get(digest)
  const certified = core.certified.get(digest)?.outcome
  return node?.execution === 'done' && node.outcome === certified ? certified : undefined
}

/** Returns whether this node's outcome of the parent is the one named in the block's header. */
function isParentReady(core: Core, block: Block): boolean {
  const { parent, parentOutcome } = block.header
  if (parent === core.final.block.digest) return parentOutcome === core.final.outcome
  const node = core.blocks.get(parent)
  return node?.execution === 'done' && node.outcome === parentOutcome
}

/** Executes a block if its parent's state is available. Rule 11a: records after a seal are never executed. */
export function execute(turn: Turn, node: BlockNode): void {
  if (node.execution !== 'none' || !isParentReady(turn.core, node.block)) return
  node.isSealed = isSealed(turn.core, node.block.header.parent)
  if (node.isSealed && node.block.records.length > 0) {
    node.execution = 'failed'
    node.failure = 'it holds records after the seal'
    checkOutcomes(turn, node.block.digest)
    return
  }
  node.execution = 'running'
  turn.effects.push({ type: 'execute', block: node.block })
}

/** Returns whether an executed block is a seal or descends from one. Another branch may have another seal, or none. */
export const isSealed = (core: Core, digest: Digest): boolean => core.blocks.get(digest)?.isSealed ?? false

/** Executes every needed block that can be. */
export function executeNeeded(turn: Turn): void {
  if (turn.core.signing === 'stopped') return
  for (const node of turn.core.blocks.values()) if (node.needed) execute(turn, node)
}

/** Rule 4c: stops signing and committing if this node's outcome of a block differs from the certified one. */
export function stopIfOutcomeDiffers(turn: Turn, digest: Digest, certified: Digest): boolean {
  const { core } = turn
  const node = core.blocks.get(digest)
  if (node?.execution !== 'done' && node?.execution !== 'failed') return false
  const own = node.outcome ?? zeroDigest
  if (own === certified) return false
  if (core.signing !== 'stopped') {
    core.signing = 'stopped'
    report(turn, { type: 'outcomeDiffers', digest, own, certified })
  }
  return true
}

/** Compares the outcomes of a block and its parent with the certified ones, after one of them has changed. */
export function checkOutcomes(turn: Turn, digest: Digest): void {
  const { core } = turn
  const certificate = core.certified.get(digest)
  if (certificate) stopIfOutcomeDiffers(turn, digest, certificate.outcome)
  for (const { needed, block } of core.blocks.values()) {
    // A certified child vouches for the outcome that its header names.
    if (needed && block.header.parent === digest) stopIfOutcomeDiffers(turn, digest, block.header.parentOutcome)
  }
  const node = core.blocks.get(digest)
  if (node?.needed) stopIfOutcomeDiffers(turn, node.block.header.parent, node.block.header.parentOutcome)
}

/** Rule 7: commits the newest finalization whose chain is here and executed to the certified outcomes. */
export function commitFinal(turn: Turn): boolean {
  const { core } = turn
  const finalizations = [...core.certified.values()].filter(({ kind }) => kind === 'finalize')
  finalizations.sort((a, b) => b.view - a.view)
  for (const certificate of finalizations) {
    if (core.signing === 'stopped') return false
    // Only the newest can start a catch-up. Walking down from each would take quadratic time.
    if (certificate !== finalizations[0] && core.blocks.get(certificate.digest)?.execution !== 'done') continue
    const { nodes, complete } = chainTo(core, certificate.digest)
    if (complete) {
      const blocks = finalBlocks(turn, nodes, certificate)
      if (blocks) {
        commit(turn, blocks, certificate)
        return true
      }
    } else if (certificate.view > core.catchUpView) {
      core.catchUpView = certificate.view
      // Those who could serve the block may not know yet that it is final.
      broadcast(turn, { type: 'certificate', certificate })
      turn.effects.push({ type: 'catchUp', certificate })
    }
  }
  return false
}

/**
 * Returns the blocks with their certified outcomes (each named by its child), once this node's own outcomes match
 * them all.
 */
function finalBlocks(
  turn: Turn,
  nodes: readonly BlockNode[],
  certificate: QuorumCertificate,
): FinalBlock[] | undefined {
  const blocks: FinalBlock[] = []
  for (const [index, { block, execution }] of nodes.entries()) {
    const outcome = nodes[index + 1]?.block.header.parentOutcome ?? certificate.outcome
    if (stopIfOutcomeDiffers(turn, block.digest, outcome) || execution !== 'done') return undefined
    blocks.push({ block, outcome })
  }
  return blocks
}

/** Commits a final chain, but only up to its seal: validators need not agree on the last closing block (rule 11b). */
function commit(turn: Turn, chain: readonly FinalBlock[], certificate: QuorumCertificate): void {
  const { core } = turn
  const seal = chain.findIndex(({ block }) => isSealed(core, block.digest))
  const blocks = seal < 0 ? chain : chain.slice(0, seal + 1)
  const last = blocks.at(-1)
  if (!last) return
  turn.effects.push({ type: 'commit', blocks, certificate, ...(seal >= 0 && { closing: chain.slice(seal + 1) }) })
  for (const { block } of blocks) {
    core.blocks.delete(block.digest)
    forgetRecords(core, block.records)
  }
  moveTip(turn, last, certificate)
  if (seal >= 0) endEpoch(turn, certificate)
}

function forgetRecords(core: Core, records: readonly Digest[]): void {
  for (const record of records) {
    core.pending.delete(record)
    core.recentlyFinal.add(record)
  }
  for (const record of core.recentlyFinal) {
    if (core.recentlyFinal.size <= bounds.recentRecords) break
    core.recentlyFinal.delete(record)
  }
}

/** Makes a block the tip. Drops older views and all blocks that do not descend from it. */
export function moveTip(turn: Turn, tip: FinalBlock, certificate: QuorumCertificate): void {
  const { core } = turn
  core.final = { ...tip, certificate }
  core.pendingSince = turn.now
  core.revision++
  forgetFinalViews(core)
  const lost = new Set<Digest>()
  const byHeight = [...core.blocks.values()].sort((a, b) => a.block.header.height - b.block.header.height)
  for (const { block } of byHeight) {
    if (canBecomeFinal(core, block) && !lost.has(block.header.parent)) continue
    core.blocks.delete(block.digest)
    if (block.digest !== tip.block.digest) lost.add(block.digest)
  }
  if (lost.size > 0) turn.effects.push({ type: 'abandon', digests: [...lost] })
  endNeedlessFetches(core)
}

function endNeedlessFetches(core: Core): void {
  const wanted = new Set<Digest>(core.certified.keys())
  for (const { needed, block } of core.blocks.values()) if (needed) wanted.add(block.header.parent)
  for (const digest of core.fetching) if (!wanted.has(digest)) core.fetching.delete(digest)
}

/**
 * Returns false for a block beside or below the tip. A block whose parent is missing is kept until its own view is
 * decided, because its height is only what the leader states, whereas views increase along a chain.
 */
function canBecomeFinal(core: Core, { header }: Block): boolean {
  const tip = core.final.block.header
  if (header.view <= finalView(core)) return false
  return header.parent === core.final.block.digest || header.height > tip.height + 1
}

/** Drops votes, proposals and their blocks outside the window. Certificates and own votes of undecided views stay. */
export function forgetOldRounds({ core, effects }: Turn): void {
  for (const round of core.rounds.values()) {
    if (round.view >= core.view - bounds.voteWindow) continue
    round.votes.clear()
    const digest = round.proposal?.block.digest
    round.proposal = undefined
    if (digest === undefined || core.blocks.get(digest)?.needed !== false) continue
    core.blocks.delete(digest)
    core.revision++
    effects.push({ type: 'abandon', digests: [digest] })
  }
}

/** Returns the view of the last block that this node has voted for or begun to execute. */
function workedView(core: Core): number {
  let view = finalView(core)
  for (const { block, isInWal, execution } of core.blocks.values())
    if (isInWal || execution !== 'none') view = Math.max(view, block.header.view)
  return view
}

/** Rule 7c. Otherwise each step would take the longer, the more the others decide while this node catches up. */
export function forgetFarBehind(core: Core): void {
  const forgotten = forgottenView(core)
  if (forgotten === finalView(core)) return
  forgetFinalViews(core)
  const worked = workedView(core)
  for (const [digest, { block }] of core.blocks)
    if (block.header.view > worked && block.header.view <= forgotten) core.blocks.delete(digest)
  core.revision++
  endNeedlessFetches(core)
}
