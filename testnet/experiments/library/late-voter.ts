// An adversary in a file of its own, for late-voter.yaml: votes come too late. docs/research/experiments.md explains it.
import { type Adversary, withDelays } from 'mupib/experiments'

const lateVoter: Adversary<{ delay?: number }> =
  ({ delay = 300 }) =>
  machine =>
    withDelays(machine, message => (message.type === 'vote' ? delay : 0))

export default lateVoter
