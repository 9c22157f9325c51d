// The chain of charters: genesis alone leads a verifier to the present validators, and nobody else can.
import { beforeEach, expect, it } from 'vitest'
import { zeroDigest } from '../crypto/hash.ts'
import type { Genesis } from '../genesis.ts'
import { createProof, parseProof, proofToJson, verifyAnswer, verifyProof } from '../proof.ts'
import { signRecord } from '../records.ts'
import { answerBy, type Certifying, certifiedBy, named, signedBy, signedByAll } from '../testing/charters.ts'
import { keyOf, start, testGenesis } from '../testing/fixtures.ts'
import { firstViewOf } from '../views.ts'
import { epochOfCharter } from './approval.ts'
import { type CharterChanges, charterRecord, nextCharter } from './draft.ts'
import { Epochs, encodeCertifiedCharter, unknownEpochOf } from './epochs.ts'

let genesis: Genesis
let epochs: Epochs
const others = named('a', 'b', 'c', 'd')
const signedNext = (changes: CharterChanges) => signedByAll(nextCharter(epochs.present, changes, start), epochs.present)
const certifiedNext = (changes: CharterChanges, options?: Certifying) =>
  certifiedBy(epochs.present, signedNext(changes), options)

// Epoch 1 keeps the validators of genesis; its seal is at height 20.
beforeEach(async () => {
  genesis = await testGenesis()
  epochs = new Epochs(genesis)
  epochs.add(certifiedNext({ governors: named('ann'), threshold: 1 }))
})

const bad = (words: string) => expect.objectContaining({ code: 'bad_proof', message: expect.stringContaining(words) })
const record = signRecord(
  {
    kind: 'revocation',
    network: zeroDigest,
    signer: zeroDigest,
    number: 1,
    previous: zeroDigest,
    certificate: zeroDigest,
    reason: '',
  },
  keyOf('authority'),
)
const verified = (epoch: number, options?: Certifying) =>
  verifyAnswer(answerBy(epochs.at(epoch)!, record, options), epochs.network, epochs)

it('follows charters to a list that shares no key with genesis, and takes each once', () => {
  const second = certifiedNext({ validators: others, rules: 2 })
  expect([epochs.add(second), epochs.add(second)]).toEqual([true, false])
  const { present } = new Epochs(genesis, epochs.charters)
  expect(present).toMatchObject({ number: 2, rules: 2, validators: others })
  expect([0, 1, 2].map(epoch => epochs.sealOf(epoch)?.height)).toEqual([10, 20, undefined])
  expect([1, 2].map(epoch => epochs.hasEnded(epoch))).toEqual([true, false])
  expect([0, 1, 2].map(epoch => verified(epoch).epoch)).toEqual([0, 1, 2])
  expect(() => verified(1, { view: firstViewOf(2), height: 30 })).toThrow(bad('lacks valid signatures'))
})

it('takes no certificate for a block above the seal of its epoch', () => {
  expect(verified(1, { height: 21 }).height).toBe(21)
  epochs.add(certifiedNext({ validators: others }))
  expect(verified(1, { height: 20 }).height).toBe(20)
  expect(() => verified(1, { height: 21 })).toThrow(bad('ended at height 20'))
})

it('names the epoch whose charter it lacks', () => {
  const later = epochs.extendedBy([certifiedNext({ validators: others })])
  const error = (() => {
    try {
      return verifyAnswer(answerBy(later.present, record), epochs.network, epochs)
    } catch (thrown) {
      return thrown
    }
  })()
  expect([unknownEpochOf(error), epochs.present.number]).toEqual([2, 1])
})

it('I15: a quorum of validators cannot name its successors without the governors', () => {
  const charter = nextCharter(epochs.present, { validators: others, governors: named('eve') }, start)
  const forged = certifiedBy(epochs.present, signedBy(charter, 'a', 'b', 'c', 'd'))
  expect(() => epochs.add(forged)).toThrow(bad('of the governors'))
})

it('I15: refuses a rival of a known charter, and a gap', () => {
  const [one, rival] = [certifiedNext({ rules: 2 }), certifiedNext({ rules: 3 })]
  epochs.add(one)
  expect(() => epochs.add(rival)).toThrow(bad('another charter is known'))
  expect(() => new Epochs(genesis, [one])).toThrow(bad('not known here'))
})

it('takes a charter only on the word of the epoch that it ends', () => {
  const signed = signedNext({ validators: others })
  const own = certifiedBy(epochOfCharter(signed.charter), signed, { view: firstViewOf(1), certifiedIn: firstViewOf(2) })
  expect(() => epochs.add(own)).toThrow(bad('not known here'))
  expect(() => epochs.add(certifiedBy(epochs.at(0)!, signed))).toThrow(bad('not accepted in epoch 1'))
  expect(() => epochs.add(certifiedBy(epochs.present, signed, { refusal: 'too_late' }))).toThrow(bad('does not accept'))
  const { bytes } = charterRecord(signed, zeroDigest, keyOf('bank'))
  expect(() => epochs.add(encodeCertifiedCharter(bytes, answerBy(epochs.present, record)))).toThrow(
    bad('does not accept'),
  )
  expect(epochs.present.number).toBe(1)
})

it('refuses a certified charter that is cut off', () => {
  const whole = certifiedNext({ rules: 2 })
  for (let length = 0; length < whole.length; length += 7)
    expect(() => epochs.add(whole.subarray(0, length))).toThrow(bad(''))
})

it('puts charters into a proof only once the validators have changed, and genesis alone checks both', () => {
  const fileOf = () => proofToJson(createProof(answerBy(epochs.present, record), epochs))
  const before = fileOf()
  epochs.add(certifiedNext({ validators: others }))
  const after = fileOf()
  expect([before, after].map(file => JSON.parse(file).format)).toEqual(['mupib-proof/1', 'mupib-proof/2'])
  // The result names the epoch whose keys were checked, which is a later one only for a verifier with its charter.
  expect(verifyProof(parseProof(before), genesis)).toMatchObject({ epoch: 0 })
  expect(verifyProof(parseProof(before), new Epochs(genesis, epochs.charters.slice(0, 1)))).toMatchObject({ epoch: 1 })
  expect(verifyProof(parseProof(after), genesis)).toMatchObject({ epoch: 2, validators: ['a', 'b', 'c'] })
  const { charters: _, ...bare } = parseProof(after)
  expect(() => verifyProof(bare, genesis)).toThrow(bad('lacks valid signatures'))
  const retired = createProof(answerBy(epochs.at(1)!, record, { view: firstViewOf(5), height: 99 }), epochs.network)
  expect(() => verifyProof(retired, epochs)).toThrow(bad('lacks valid signatures'))
})
