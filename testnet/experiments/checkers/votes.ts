// I7: no honest key signs two conflicting votes or proposals, even after a power loss, and no validator holds evidence
// against such a key (rule 9). A node whose store was wiped or replaced by an old copy is suspended before it votes
// again (rule 8c). A vote that may date from before the loss is only compared with the key's other votes; the consensus
// search is stricter, because it sees each vote as it is sent.

import { counted } from '../../../proto/formatting.ts'
import { epochOfView } from '../../../proto/views.ts'
import type { Checker } from '../history.ts'
import { brief, type EventOf, eventsOf, honestOf, Inquiry } from './inquiry.ts'

/** What the checker knows of one honest key. */
interface Signer {
  /** By view and kind. */
  readonly signed: Map<string, EventOf<'signed'>>
  /** The highest view in which it was seen to vote. */
  view: number
  /** The last view before the node's store was replaced. Undefined again once the node reports that it lacks votes. */
  replacedAfter: number | undefined
}

/** Rule 9 of consensus. Returns how a message conflicts with what its key has signed before, if it does. */
function conflictOf({ signed }: Signer, { view, kind, digest, outcome }: EventOf<'signed'>): string | undefined {
  const before = signed.get(`${view} ${kind}`)
  if (before && (before.digest !== digest || before.outcome !== outcome))
    return `two different ${kind === 'proposal' ? 'proposals' : `${kind} votes`} (${brief(before.digest)}, ${brief(digest)})`
  if (kind === 'finalize' && signed.has(`${view} nullify`)) return 'Finalize after Nullify'
  if (kind === 'nullify' && signed.has(`${view} finalize`)) return 'Nullify after Finalize'
  return undefined
}

export const votesOnce: Checker = run => {
  const inquiry = new Inquiry('I7')
  const signers = new Map(
    honestOf(run).map((name): [string, Signer] => [name, { signed: new Map(), view: 0, replacedAfter: undefined }]),
  )
  let votes = 0
  const sign = (signer: Signer, event: EventOf<'signed'>): void => {
    const { node, view, kind } = event
    const place = { nodes: [node], views: [view] }
    inquiry.checked += 1
    if (kind !== 'proposal') votes += 1
    const conflict = conflictOf(signer, event)
    if (conflict) inquiry.broken(`${node} in view ${view}: ${conflict}`, place)
    // A stored vote that is sent again is not a new vote.
    if (signer.signed.getOrInsert(`${view} ${kind}`, event) !== event) return
    signer.view = Math.max(signer.view, view)
    // Votes are observed with a delay, so only a vote's view tells whether it was signed before or after the store was
    // replaced.
    if (signer.replacedAfter === undefined || view <= signer.replacedAfter) return
    inquiry.broken(`${node} votes in view ${view} with a store that lacks votes, without having been suspended`, place)
    signer.replacedAfter = undefined
  }
  let epoch = 0
  for (const event of run.history) {
    if (event.type === 'epoch') epoch = event.epoch
    const signer = 'node' in event && signers.get(event.node)
    if (!signer) continue
    // Votes of an ended epoch cannot conflict with later ones, so a node that lost only those need not be suspended.
    if (epochOfView(signer.view) < epoch) signer.replacedAfter = undefined
    if (event.type === 'signed') sign(signer, event)
    else if (event.type === 'accused') {
      inquiry.broken(`${event.by} holds evidence against ${event.node}, which is honest`, {
        nodes: [event.node, event.by],
        views: [],
      })
    } else if (event.type === 'replaced') {
      // If the new store holds all the node's votes, the node may go on voting. A marked one is suspended already.
      if (signer.view > event.keptView && !event.isMarked) signer.replacedAfter = event.lastView
    } else if (event.type === 'life' && event.state === 'votes' && signer.replacedAfter !== undefined) {
      inquiry.broken(`${event.node} may vote with a store that lacks votes, without having been suspended`, {
        nodes: [event.node],
        views: [signer.view],
      })
    } else if (event.type === 'life' && (event.state === 'suspended' || event.state === 'refuses'))
      signer.replacedAfter = undefined
  }
  inquiry.restsOn(`${counted(votes, 'vote')} of ${counted(signers.size, 'honest key')}`)
  for (const { node, at, state } of eventsOf(run, 'life'))
    if (state === 'suspended' && signers.has(node)) inquiry.restsOn(`${node} was suspended from ${Math.round(at)} ms`)
  return inquiry.finding()
}
