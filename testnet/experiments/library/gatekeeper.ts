// An adversary for a quorum that depends on it. It keeps records from becoming final while block times look normal,
// so the ledger counts no outage (docs/internals/decisions.md#outages-extend-deadlines).
import { type Effect, type Wrap, withEffects, withInputs } from 'mupib/experiments'

/** Votes for no block but its own, which are empty. */
const censor: Wrap = machine =>
  withInputs(machine, input => {
    if (input.type === 'proposal') return undefined
    return input.type === 'built' ? { ...input, records: [] } : input
  })

const finalizes = (effect: Effect): boolean => {
  if (effect.type !== 'send' && effect.type !== 'broadcast') return false
  const { message } = effect
  if (message.type === 'vote') return message.vote.kind === 'finalize'
  return message.type === 'certificate' && message.certificate.kind === 'finalize'
}

/** Notarizes every block, and finalizes none. */
const staller: Wrap = machine =>
  withEffects(
    // Drop incoming finalize votes. Otherwise the core would form a finalization and attach it to its proposals.
    withInputs(machine, input => (input.type === 'vote' && input.vote.kind === 'finalize' ? undefined : input)),
    effects => effects.filter(effect => !finalizes(effect)),
  )

export default ({ withholds }: { readonly withholds: string }): Wrap => {
  if (withholds === 'finality') return staller
  if (withholds === 'records') return censor
  throw new Error(`withholds is "finality" or "records", not "${withholds}"`)
}
