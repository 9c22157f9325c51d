// I7: no honest key signs two conflicting votes, power loss included: no two different Notarize in one view, as others hold them, and nothing of which
// validators keep evidence (rule 9). A node whose store was wiped or replaced by an old one is suspended before it votes anew (rule 8c).
import type { Checker } from '../history.ts'
import { brief, counted, type EventOf, eventsOf, honestOf, Inquiry, phaseAt } from './inquiry.ts'

/** What a key did so far. */
interface Signer {
  /** By view and kind. */
  readonly votes: Map<string, EventOf<'signed'>>
  /** When a new vote of it was last seen. */
  votedAt?: number
  /** Its store was replaced, and it did not say yet that it lacks votes. */
  replacedBy: string | undefined
}

export const votesOnce: Checker = run => {
  const inquiry = new Inquiry('I7', 'no honest key signs two conflicting votes')
  const signers = new Map(
    honestOf(run).map((name): [string, Signer] => [name, { votes: new Map(), replacedBy: undefined }]),
  )
  const sign = (signer: Signer, vote: EventOf<'signed'>): void => {
    const { node, view, kind, digest, outcome } = vote
    const before = signer.votes.get(`${view} ${kind}`)
    inquiry.checked += 1
    if (before) {
      if (before.digest !== digest || before.outcome !== outcome)
        inquiry.broken(
          `${node} in view ${view}: two different ${kind} votes (${brief(before.digest)}, ${brief(digest)})`,
        )
      // what is sent again as it was stored is no new vote
      return
    }
    signer.votes.set(`${view} ${kind}`, vote)
    signer.votedAt = vote.at
    if (signer.replacedBy === undefined) return
    inquiry.broken(`${node} votes in view ${view} after ${signer.replacedBy}, without having been suspended`)
    signer.replacedBy = undefined
  }
  for (const event of run.history) {
    if (event.type === 'signed') {
      const signer = signers.get(event.node)
      if (signer) sign(signer, event)
    } else if (event.type === 'accused' && signers.has(event.node)) {
      inquiry.broken(`${event.by} holds evidence against ${event.node}, which is honest`)
    } else if (event.type === 'fault' && event.edge === 'begins') {
      if (event.action !== 'wipe' && event.action !== 'oldSnapshot') continue
      // copies are taken before the faults
      const lostFrom = event.action === 'wipe' ? -Infinity : (phaseAt(run, 'faults') ?? -Infinity)
      for (const node of event.nodes) {
        const signer = signers.get(node)
        // a store that lacks no vote has nothing to contradict
        if (signer?.votedAt !== undefined && signer.votedAt >= lostFrom)
          signer.replacedBy = event.action === 'wipe' ? 'its disk was wiped' : 'an old store was put in place'
      }
    } else if (event.type === 'life' && (event.state === 'suspended' || event.state === 'refuses')) {
      const signer = signers.get(event.node)
      if (signer) signer.replacedBy = undefined
    }
  }
  inquiry.restsOn(`${counted(inquiry.checked, 'vote')} of ${counted(signers.size, 'honest key')}`)
  for (const { node, at, state } of eventsOf(run, 'life'))
    if (state === 'suspended' && signers.has(node)) inquiry.restsOn(`${node} was suspended from ${Math.round(at)} ms`)
  return inquiry.finding()
}
