// I7: no honest key signs two conflicting votes, even after a power loss. Other validators never hold two different
// Notarize votes of one key and view, nor evidence against the key (rule 9). A node whose store was wiped or replaced
// by an old copy is suspended before it votes again (rule 8c). A vote that may date from before the loss is only
// compared with the key's other votes; the consensus search is stricter, because it sees each vote as it is sent.

import { counted } from '../../../proto/formatting.ts'
import { epochOfView } from '../../../proto/views.ts'
import type { Checker } from '../history.ts'
import { brief, type EventOf, eventsOf, honestOf, Inquiry } from './inquiry.ts'

/** What the checker knows of one honest key. */
interface Signer {
  /** By view and kind. */
  readonly votes: Map<string, EventOf<'signed'>>
  /** The highest view in which it was seen to vote. */
  view: number
  /** The last view before the node's store was replaced. Undefined again once the node reports that it lacks votes. */
  replacedAfter: number | undefined
}

export const votesOnce: Checker = run => {
  const inquiry = new Inquiry('I7')
  const signers = new Map(
    honestOf(run).map((name): [string, Signer] => [name, { votes: new Map(), view: 0, replacedAfter: undefined }]),
  )
  const sign = (signer: Signer, vote: EventOf<'signed'>): void => {
    const { node, view, kind, digest, outcome } = vote
    const before = signer.votes.get(`${view} ${kind}`)
    const place = { nodes: [node], views: [view] }
    inquiry.checked += 1
    if (before) {
      if (before.digest !== digest || before.outcome !== outcome)
        inquiry.broken(
          `${node} in view ${view}: two different ${kind} votes (${brief(before.digest)}, ${brief(digest)})`,
          place,
        )
      // A stored vote that is sent again is not a new vote.
      return
    }
    signer.votes.set(`${view} ${kind}`, vote)
    signer.view = Math.max(signer.view, view)
    // Votes are observed with a delay, so only a vote's view tells whether it was signed before or after the store was
    // replaced.
    if (signer.replacedAfter === undefined || view <= signer.replacedAfter) return
    inquiry.broken(`${node} votes in view ${view} with a store that lacks votes, without having been suspended`, place)
    signer.replacedAfter = undefined
  }
  let epoch = 0
  for (const event of run.history) {
    // Votes of an ended epoch cannot conflict with later ones, so a node that lost only those need not be suspended.
    if (event.type === 'epoch') epoch = event.epoch
    for (const signer of signers.values()) if (epochOfView(signer.view) < epoch) signer.replacedAfter = undefined
    if (event.type === 'signed') {
      const signer = signers.get(event.node)
      if (signer) sign(signer, event)
    } else if (event.type === 'accused' && signers.has(event.node)) {
      inquiry.broken(`${event.by} holds evidence against ${event.node}, which is honest`, {
        nodes: [event.node, event.by],
        views: [],
      })
    } else if (event.type === 'replaced') {
      const signer = signers.get(event.node)
      // If the new store holds all the node's votes, the node may go on voting.
      if (signer && signer.view > event.keptView) signer.replacedAfter = event.lastView
    } else if (event.type === 'life' && event.state === 'votes') {
      if (signers.get(event.node)?.replacedAfter !== undefined)
        inquiry.broken(`${event.node} may vote with a store that lacks votes, without having been suspended`, {
          nodes: [event.node],
          views: [signers.get(event.node)!.view],
        })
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
