// What proofs and trust histories say, and what they cannot be made to say.
import { expect, it } from 'vitest'
import { forged, Scene } from '../../node/testing/parties/evidence.ts'
import { altered } from '../../node/testing/parties/homes.ts'
import { toHex } from '../../proto/bytes.ts'
import { zeroDigest } from '../../proto/crypto/hash.ts'
import { createProof, proofToJson, type VerdictProof } from '../../proto/proof.ts'
import { signRecord } from '../../proto/records.ts'
import { keyOf } from '../../proto/testing/fixtures.ts'
import { verifyProofFile } from '../../proto/verify/proof-file.ts'
import { trustFormat, verifyTrustFile } from '../../proto/verify/trust-file.ts'

/** Returns the record that the ledger decided last, in hex, and its proof. */
function last({ ledger, network }: Scene) {
  const { digest } = ledger.order.at(-1)!
  const proof: unknown = JSON.parse(proofToJson(createProof(ledger.answers.get(digest)!, network)))
  return { record: toHex(ledger.records.get(digest)!), proof }
}

it('a trust history holds only with the terms of the first block', async () => {
  const scene = await Scene.set()
  const tokens = scene.issue(3)
  const publication = last(scene)
  const [first, second, third] = tokens.map(token => {
    scene.decide([scene.pay([token])])
    return last(scene)
  })
  const terms = { w0: 100, model: 'neutral', rounding: 'floor' }
  const heading = { format: trustFormat, network: scene.network, user: toHex(scene.alice.key.publicKey) }
  const file = { ...heading, terms, firstRecord: first!.record, steps: [first!.proof, second!.proof] }
  const verify = (lie = {}) => verifyTrustFile(JSON.stringify({ ...file, ...lie }), 'file', scene.ledger.genesis)
  expect(verify().result).toMatchObject({
    gamma: 0,
    blockSize: 100,
    statement: expect.stringMatching(/2 blocks, the last of \d{4}-/),
  })
  for (const [lie, why] of [
    [{ network: zeroDigest }, 'of another network'],
    [{ steps: [publication.proof] }, 'step 1 decides no block'],
    [{ firstRecord: '00' }, 'the first record: '],
    [{ firstRecord: publication.record }, 'none of the decided blocks'],
    [{ firstRecord: third!.record }, 'none of the decided blocks'],
    [{ firstRecord: second!.record }, 'other terms'],
    [{ terms: { ...terms, model: 'pessimistic' } }, 'other terms'],
    [{ terms: { ...terms, rounding: 'carry' } }, 'other terms'],
  ] as const)
    expect(() => verify(lie)).toThrow(
      expect.objectContaining({ code: 'bad_proof', message: expect.stringContaining(why) }),
    )
})

it('a proof says how much of a payment is valid, and that a record was refused', async () => {
  const scene = await Scene.set()
  const { ledger } = scene
  const says = (text: string): string => verifyProofFile(text, 'file', ledger.genesis).result.statement
  const [a, b, c] = scene.issue(3)
  const payment = scene.pay([a!, b!, altered(c!)])
  expect(says(proofToJson(scene.decide([payment])(0)))).toBe(
    `payment ${scene.digest(payment)}: 2 of 3 tokens are valid, 2 consumed`,
  )
  const first = {
    network: ledger.network,
    signer: ledger.genesis.authority.fingerprint,
    number: 1,
    previous: zeroDigest,
  }
  for (const certificate of ['ab'.repeat(32), 'cd'.repeat(32)])
    ledger.take(signRecord({ kind: 'revocation', ...first, certificate, reason: 'stolen' }, keyOf('authority')).bytes)
  expect(says(JSON.stringify(last(scene).proof))).toBe('the ledger refused this revocation: number_used')
})

it('a proof calls no unsigned or rejected payment good, and no genuine token unpublished', async () => {
  const scene = await Scene.set()
  const says = (proof: VerdictProof): string =>
    verifyProofFile(proofToJson(proof), 'file', scene.ledger.genesis).result.statement
  const [a, b, c] = scene.issue(3)
  const unsigned = scene.decide([forged(scene.pay([a!]), scene.network)])
  for (const proof of [unsigned(0), unsigned(0, 0)])
    expect(says(proof)).toMatch(/consumed; but the holder did not sign/)
  const waiting = scene.pay([b!])
  expect(says(scene.decide([scene.pay([altered(c!)]), waiting], true)(1))).toMatch(
    /1 of 1 tokens are valid, 0 consumed$/,
  )
  expect(says(scene.decide([waiting])(0, 0))).toBe('token bank-1-1 is in a payment that was decided before, verdict 00')
})
