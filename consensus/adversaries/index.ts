// All adversaries by name. Each is a pure wrapper of `step` that has the keys of its own validator only.
//
// To add one, write its wrapper in this folder and enter it here. Experiments can then name it: `network: { byzantine:
// { v4: NAME } }`. Test in senders.test.ts that it does what its name says, and add its row to
// testnet/manual/experiment-page.template. Seeds then draw other adversaries, so run `npm run renew`. An adversary
// that only one experiment needs is a file beside that experiment instead.

import { equivocatingProposer } from './equivocating-proposer.ts'
import { equivocatingVoter } from './equivocating-voter.ts'
import { flooder } from './flooder.ts'
import { forger } from './forger.ts'
import { framer } from './framer.ts'
import { invalidProposer } from './invalid-proposer.ts'
import { lateProposer } from './late-proposer.ts'
import { lyingPeer } from './lying-peer.ts'
import { nonProposer } from './non-proposer.ts'
import { replayer } from './replayer.ts'
import { selectiveSender } from './selective-sender.ts'
import { silent } from './silent.ts'
import { twin } from './twin.ts'
import { withholder } from './withholder.ts'
import type { Wrap } from './wrap.ts'

/**
 * The adversaries that ship, by name. An adversary of your own can build on them.
 * @example
 * const slowTwin: Wrap = (machine, context) => withDelays(adversaries.twin(machine, context), () => 100)
 */
export const adversaries = {
  twin,
  'equivocating-proposer': equivocatingProposer,
  'equivocating-voter': equivocatingVoter,
  withholder,
  'selective-sender': selectiveSender,
  replayer,
  forger,
  'invalid-proposer': invalidProposer,
  'lying-peer': lyingPeer,
  flooder,
  silent,
  'non-proposer': nonProposer,
  'late-proposer': lateProposer,
  framer,
} as const satisfies Record<string, Wrap>

export type AdversaryName = keyof typeof adversaries

export const adversaryNames = Object.keys(adversaries) as readonly AdversaryName[]

export const isAdversaryName = (name: string): name is AdversaryName => Object.hasOwn(adversaries, name)
