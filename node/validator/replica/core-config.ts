// How a validator's core is configured: the network's rules, its own index and its signatures.
import type { CoreConfig } from '../../../consensus/types.ts'
import { signProposal, signVote } from '../../../proto/chain.ts'
import type { SigningKey } from '../../../proto/crypto/keys.ts'
import type { Genesis } from '../../../proto/genesis.ts'
import type { Home } from '../home.ts'
import type { SignatureVerifier } from './signatures.ts'

export function coreConfigOf(
  home: Home,
  { timing, validators }: Genesis,
  self: number,
  key: SigningKey,
  signatures: SignatureVerifier,
): CoreConfig {
  const { network, genesis } = home
  const signer: CoreConfig['signer'] = {
    vote: ballot => signatures.own(signVote(network, ballot, self, key)),
    proposal: block => signProposal(network, block, key),
  }
  const first = { block: genesis.block, outcome: genesis.outcome }
  return { network, validators: validators.length, self, timing, signer, genesis: first }
}
