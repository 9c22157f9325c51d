// I7: no honest key signs two conflicting votes, power loss included: no two different Notarize in one view, as others hold them, and nothing of which
// validators keep evidence (rule 9). A node whose store was wiped or replaced by an old one is suspended before it votes anew (rule 8c).
// A vote that it may have signed before the loss is held against its other votes only; the search of consensus sees each vote as it leaves.
import { epochOfView } from '../../../proto/views.ts'
import type { Checker } from '../history.ts'
import { brief, counted, type EventOf, eventsOf, honestOf, Inquiry } from './inquiry.ts'

/** What a key did so far. */
interface Signer {
  /** By view and kind. */
  readonly votes: Map<string, EventOf<'signed'>>
  /** The highest view in which it was seen to vote. */
  view: number
  /** Its store was replaced after this view, and it did not say yet that it lacks votes. */
  replacedAfter: number | undefined
}

export const votesOnce: Checker = run => {
  const inquiry = new Inquiry('I7', 'no honest key signs two conflicting votes')
  const signers = new Map(
    honestOf(run).map((name): [string, Signer] => [name, { votes: new Map(), view: 0, replacedAfter: undefined }]),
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
    signer.view = Math.max(signer.view, view)
    // votes are seen some time after they were signed, so only the view tells which store signed one
    if (signer.replacedAfter === undefined || view <= signer.replacedAfter) return
    inquiry.broken(`${node} votes in view ${view} with a store that lacks votes, without having been suspended`)
    signer.replacedAfter = undefined
  }
  let epoch = 0
  for (const event of run.history) {
    // votes of an ended epoch contradict none of a later one, so nobody is suspended for them
    if (event.type === 'epoch') epoch = event.epoch
    for (const signer of signers.values()) if (epochOfView(signer.view) < epoch) signer.replacedAfter = undefined
    if (event.type === 'signed') {
      const signer = signers.get(event.node)
      if (signer) sign(signer, event)
    } else if (event.type === 'accused' && signers.has(event.node)) {
      inquiry.broken(`${event.by} holds evidence against ${event.node}, which is honest`)
    } else if (event.type === 'replaced') {
      const signer = signers.get(event.node)
      // a store that lacks no vote has nothing to contradict
      if (signer && signer.view > event.keptView) signer.replacedAfter = event.lastView
    } else if (event.type === 'life' && event.state === 'votes') {
      if (signers.get(event.node)?.replacedAfter !== undefined)
        inquiry.broken(`${event.node} may vote with a store that lacks votes, without having been suspended`)
    } else if (event.type === 'life' && (event.state === 'suspended' || event.state === 'refuses')) {
      const signer = signers.get(event.node)
      if (signer) signer.replacedAfter = undefined
    }
  }
  inquiry.restsOn(`${counted(inquiry.checked, 'vote')} of ${counted(signers.size, 'honest key')}`)
  for (const { node, at, state } of eventsOf(run, 'life'))
    if (state === 'suspended' && signers.has(node)) inquiry.restsOn(`${node} was suspended from ${Math.round(at)} ms`)
  return inquiry.finding()
}
