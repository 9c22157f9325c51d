// An adversary in a file of its own, for late-voter.yaml: votes come too late. docs/researching/adversaries.md explains it line by line.
import { withDelays } from 'mupib/consensus/adversaries/delays.ts'
import type { Wrap } from 'mupib/consensus/adversaries/wrap.ts'

const lateVoter =
  ({ delay }: { readonly delay: number }): Wrap =>
  machine =>
    withDelays(machine, message => (message.type === 'vote' ? delay : 0))

export default lateVoter
