// I7: no honest key ever signs two conflicting votes, crashes included, and no store that was left alone lacks what
// its key signed. Conflicting: two different Notarize, two different Finalize, two proposals, or Nullify and
// Finalize, in one view (rule 9). A node that rejoins may sign in no view in which its lost store did (rule 8d).
import type { Vote } from '../../proto/chain.ts'
import type { Digest } from '../../proto/crypto/hash.ts'
import type { CoreEvent } from '../types.ts'
import { type Invariant, nameAt } from './invariant.ts'

interface Signed {
  notarize?: Vote
  nullify?: Vote
  finalize?: Vote
  proposed?: Digest
}

const differ = (a: Vote, b: Vote): boolean => a.digest !== b.digest || a.outcome !== b.outcome

function conflictOf(signed: Signed, vote: Vote): string | undefined {
  const before = signed[vote.kind]
  if (before && differ(before, vote)) return `two different ${vote.kind} votes`
  if (vote.kind === 'finalize' && signed.nullify) return 'Finalize after Nullify'
  if (vote.kind === 'nullify' && signed.finalize) return 'Nullify after Finalize'
  return undefined
}

export function createVotes(): Invariant {
  const nodes = new Map<number, Map<number, Signed>>()
  /** The last view in which a node had signed when it lost its store. */
  const lostUpTo = new Map<number, number>()
  const suspended = new Set<number>()
  const signedBy = (node: number, view: number): Signed => {
    const views = nodes.getOrInsertComputed(node, () => new Map<number, Signed>())
    return views.getOrInsertComputed(view, () => ({}))
  }
  const faultOf = (node: number, event: CoreEvent): string | undefined => {
    const lost = lostUpTo.get(node)
    if (event.type === 'suspended') {
      suspended.add(node)
      if (lost === undefined) return `${nameAt(node)} lost votes of view ${event.view} from a store that nobody touched`
    }
    if (event.type === 'maySign' && suspended.has(node) && event.fromView <= lost!)
      return `${nameAt(node)} may sign from view ${event.fromView} on, but its lost store had signed in view ${lost}`
    return undefined
  }
  return {
    name: 'I7',
    observe(observation) {
      const { node } = observation
      if (observation.type === 'votes') {
        const { vote } = observation
        const signed = signedBy(node, vote.view)
        const conflict = conflictOf(signed, vote)
        signed[vote.kind] ??= vote
        return conflict && `${nameAt(node)} in view ${vote.view}: ${conflict}`
      }
      if (observation.type === 'proposes') {
        const { digest, header } = observation.proposal.block
        const signed = signedBy(node, header.view)
        signed.proposed ??= digest
        return signed.proposed === digest ? undefined : `${nameAt(node)} in view ${header.view}: two proposals`
      }
      if (observation.type === 'accuses')
        return `${nameAt(node)} holds evidence against honest ${nameAt(observation.validator)}`
      if (observation.type === 'forgets') lostUpTo.set(node, Math.max(0, ...(nodes.get(node)?.keys() ?? [])))
      return observation.type === 'reports' ? faultOf(node, observation.event) : undefined
    },
  }
}
