import { expect, test } from 'vitest'
import { adversaryNames } from '../../../consensus/adversaries/index.ts'
import { createMachine, type Machine } from '../../../consensus/machine.ts'
import type { CoreConfig } from '../../../consensus/types.ts'
import { genesisBlock, signProposal, signVote } from '../../../proto/chain.ts'
import { zeroDigest } from '../../../proto/crypto/hash.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import { injectedOf } from './injected.ts'

const network = 'ab'.repeat(32)
const genesis = genesisBlock(network, zeroDigest, 0)
const config: CoreConfig = {
  network,
  genesis,
  validators: 4,
  self: 0,
  timing: { timeoutMs: 1_000, idleMs: 10_000, driftMs: 500 },
  signer: {
    vote: ballot => signVote(network, ballot, 0, keyOf('v1')),
    proposal: block => signProposal(network, block, keyOf('v1')),
  },
}
const restored = { tip: genesis, certificate: undefined, journal: [], rejoin: false }

/** Shows a machine a vote of its key that its core never cast. */
function isSuspended(machine: Machine): boolean {
  const lie = config.signer.vote({ kind: 'nullify', view: 1, digest: zeroDigest, outcome: zeroDigest })
  machine.step({ type: 'start' }, 1, undefined)
  return machine
    .step({ type: 'heldVotes', from: 1, held: { view: 1, votes: [lie], proposal: undefined } }, 2, 1)
    .some(effect => effect.type === 'report' && effect.event.type === 'suspended')
}

test.for(adversaryNames)('%s goes on when it hears of its own lies, unlike an honest core', name => {
  const honest = (): Machine => createMachine(config, restored)
  expect(isSuspended(honest())).toBe(true)
  expect(isSuspended(injectedOf(name, 1, new Set())(honest(), config, restored).machine)).toBe(false)
})
