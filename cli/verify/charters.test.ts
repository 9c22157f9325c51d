// What `verify` says of files that later validators, or retired ones, have signed.
import { expect, it } from 'vitest'
import { TestLedger } from '../../node/testing/client.ts'
import { certifiedBy } from '../../node/testing/scripted-ledger.ts'
import { toHex } from '../../proto/bytes.ts'
import { encodeVote, signVote } from '../../proto/chain.ts'
import { evidenceToJson } from '../../proto/evidence/evidence-file.ts'
import { createProof, proofToJson } from '../../proto/proof.ts'
import { digestOfName, keyOf, testGenesis } from '../../proto/testing/fixtures.ts'
import { parseCharters, verifyText } from '../../proto/verify/verify.ts'
import { firstViewOf } from '../../proto/views.ts'

const genesis = await testGenesis(1)
const ledger = new TestLedger(genesis)
ledger.seal({ validators: ['w0'] })
const answer = ledger.answers.get(ledger.order[0]!.digest)!
const { epochs, network } = ledger
const { charters } = epochs
const badProof = expect.objectContaining({ code: 'bad_proof' })

it('names the certifying epoch, and with the charters tells whether it has ended', () => {
  const [old, fresh] = [answer, certifiedBy(epochs.present, answer)].map(one => proofToJson(createProof(one, epochs)))
  expect(verifyText(old!, genesis).result).not.toHaveProperty('hasEnded')
  expect(verifyText(old!, genesis, { charters }).result).toMatchObject({ epoch: 0, hasEnded: true })
  expect(verifyText(fresh!, genesis).result).toMatchObject({ epoch: 1, validators: ['w0'] })
  expect(verifyText(fresh!, genesis, { charters }).result).toMatchObject({ epoch: 1, hasEnded: false })
})

it('lets retired keys pass for no later epoch', () => {
  const forged = proofToJson(createProof(certifiedBy({ ...epochs.at(0)!, number: 1 }, answer), network))
  expect(verifyText(forged, genesis).result.epoch).toBe(0)
  expect(() => verifyText(forged, genesis, { charters })).toThrow(badProof)
})

it('names the validator that had the index in the epoch of two votes', () => {
  const [first, second] = ['a', 'b'].map(name => {
    const ballot = {
      kind: 'notarize',
      view: firstViewOf(1) + 5,
      digest: digestOfName(name),
      outcome: digestOfName(name),
    } as const
    return encodeVote(signVote(network, ballot, 0, keyOf('w0')))
  })
  const evidence = {
    network,
    certificates: [],
    accusation: { kind: 'two_votes', first: first!, second: second! },
  } as const
  const text = evidenceToJson({ ...evidence, charters })
  expect(JSON.parse(text).format).toBe('mupib-evidence/2')
  expect(verifyText(text, genesis).result).toMatchObject({ guilty: { name: 'w0' } })
  expect(() => verifyText(evidenceToJson(evidence), genesis)).toThrow(badProof)
  expect(() => verifyText(text.replace('evidence/2', 'evidence/1'), genesis)).toThrow('format')
})

it('reads charters as validators show them, and believes none that genesis does not lead to', () => {
  expect(parseCharters(JSON.stringify({ charters: charters.map(toHex) }), 'file')).toEqual(charters)
  expect(() => parseCharters('{"charters":["x"]}', 'file')).toThrow(expect.objectContaining({ code: 'bad_input' }))
  const text = proofToJson(createProof(answer, epochs))
  expect(() => verifyText(text, genesis, { charters: [charters[0]!.with(-1, charters[0]!.at(-1)! ^ 1)] })).toThrow(
    badProof,
  )
})
