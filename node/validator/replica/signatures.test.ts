import { expect, it } from 'vitest'
import { createBlock, genesisBlock, signProposal, signVote, type Vote } from '../../../proto/chain.ts'
import { digestOfName, keyOf } from '../../../proto/testing/fixtures.ts'
import { SignatureVerifier } from './signatures.ts'

const network = digestOfName('network')
const other = digestOfName('other')
const key = keyOf('v0')
const createVerifier = () => new SignatureVerifier(network, [key.publicKey, keyOf('v1').publicKey])

it.each<Partial<Vote>>([{ kind: 'finalize' }, { view: 3 }, { signer: 1 }, { digest: other }, { outcome: other }])(
  'a remembered signature does not hold for a vote with %j',
  change => {
    const ballot = { kind: 'notarize', view: 2, digest: digestOfName('block'), outcome: digestOfName('state') } as const
    const vote = signVote(network, ballot, 0, key)
    const verifier = createVerifier()
    expect([vote, { ...vote, ...change }, vote].map(one => verifier.vote(one))).toEqual([true, false, true])
  },
)

it('nor for another proposal', () => {
  const header = { ...genesisBlock(network, other, 1).block.header, height: 1, view: 2 }
  const blocks = [createBlock(header, []), createBlock(header, [other])]
  const signed = { signature: signProposal(network, blocks[0]!, key), parentCertificate: undefined, nullifications: [] }
  const verifier = createVerifier()
  expect(blocks.map(block => verifier.proposal({ ...signed, block }))).toEqual([true, false])
})
