// Rule 11: how an epoch ends. A core serves one epoch. It commits up to the seal, and the shell creates the next core.
import type { QuorumCertificate } from '../proto/chain.ts'
import { epochOfView } from '../proto/views.ts'
import { broadcast, type Core, fetchCertificate, type Turn, viewOf } from './state.ts'
import type { FinalBlock, Message, Restored, WalEntry } from './types.ts'

/**
 * Returns the epoch of a message if it is not this core's. The shell cannot check its signatures with this epoch's keys,
 * so it passes `otherEpoch` instead.
 */
export function otherEpochOf(core: Core, message: Message): number | undefined {
  const epoch = epochOfView(viewOf(message))
  return epoch === core.epoch ? undefined : epoch
}

/** Returns the finalization that ended an earlier epoch; undefined for this epoch or a later one. */
export const sealOf = (core: Core, epoch: number): QuorumCertificate | undefined => core.config.seals?.[epoch]

/** Rule 11d. Nothing about the peer's message was verified, so it leads to no more than one message or request in T. */
export function meetOtherEpoch(turn: Turn, peer: number, epoch: number): void {
  const { core } = turn
  if (epoch > core.epoch) fetchCertificate(turn, core.view)
  const certificate = sealOf(core, epoch)
  const sentAt = core.sealSentAt.get(peer)
  if (!certificate || (sentAt !== undefined && core.elapsed < sentAt + core.config.timing.timeoutMs)) return
  core.sealSentAt.set(peer, core.elapsed)
  turn.effects.push({ type: 'send', to: peer, message: { type: 'certificate', certificate } })
}

/** Rule 11b: ends this core once its seal is committed. */
export function endEpoch(turn: Turn, certificate: QuorumCertificate): void {
  const { core } = turn
  core.signing = 'ended'
  // Finalizations are otherwise not passed on, and this node will not vote in this epoch again to produce another one.
  broadcast(turn, { type: 'certificate', certificate })
  if (core.blocks.size > 0) turn.effects.push({ type: 'abandon', digests: [...core.blocks.keys()] })
  core.blocks.clear()
  core.certified.clear()
  core.fetching.clear()
}

/** Rule 11c: returns what the next epoch's core starts from. It inherits the pace, lost votes and a split. */
export function restoredAfter(core: Core, seal: FinalBlock): Restored {
  const { timeoutDoublings, ageDoublings } = core.pace
  const journal: WalEntry[] = [
    { type: 'pace', timeoutDoublings, ageDoublings },
    { type: 'signFrom', view: core.signFrom },
  ]
  if (core.suspendedView !== undefined) journal.push({ type: 'suspended', view: core.suspendedView })
  if (core.split) journal.push({ type: 'split', certificate: core.split })
  return { tip: seal, certificate: undefined, journal, rejoin: core.rejoin, anyway: core.anyway }
}
