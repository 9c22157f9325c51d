// A client proves a block once for all its answers, and still refuses every answer that it would refuse alone.
import { expect, it, vi } from 'vitest'
import { verify } from '../../../proto/crypto/keys.ts'
import { digestOfName, testGenesis } from '../../../proto/testing/fixtures.ts'
import { encodeClientFrame, idOfAnswer, type RecordAnswer } from '../../../proto/wire/client-messages.ts'
import { TestLedger } from '../../testing/ledger.ts'
import { answerTo } from '../../validator/client-api/answers.ts'
import { AnswerVerifier } from './answers.ts'

const sender = {}

/** Decides two records in one block, and has a verifier accept the first answer. */
async function afterFirstAnswer() {
  const ledger = await TestLedger.open(await testGenesis())
  const records = [ledger.publication(1), ledger.publication(1)]
  await ledger.extend(records)
  await ledger.finalize()
  const [first, second] = records.map(({ digest }) => answerTo(ledger.home.chain, digest)!)
  const check = vi.fn(verify)
  const verifier = new AnswerVerifier(ledger.home.epochs, check)
  expect(verifier.verify(sender, first!)?.digest).toBe(records[0]!.digest)
  return { ledger, verifier, check, second: second!, digest: records[1]!.digest }
}

it('checks no signature for the second answer of a block', async () => {
  const { verifier, check, second, digest } = await afterFirstAnswer()
  expect(check).toHaveBeenCalled()
  check.mockClear()
  expect(verifier.verify(sender, second)).toMatchObject({ digest, height: 1 })
  expect(check).not.toHaveBeenCalled()
})

it.each(['header', 'finality', 'verdictRoot', 'stateRoot', 'historyRoot', 'recordLeaf'] as const)(
  'refuses a second answer with another %s',
  async field => {
    const { verifier, second } = await afterFirstAnswer()
    const value = second[field]
    const other = typeof value === 'string' ? digestOfName('other') : Uint8Array.from(value).with(-1, value.at(-1)! ^ 1)
    const changed: RecordAnswer = { ...second, [field]: other }
    expect(() => verifier.verify(sender, changed)).toThrow(expect.objectContaining({ code: 'bad_proof' }))
  },
)

it('accepts no more answers of a proved block once its validators are replaced', async () => {
  const { ledger, verifier, second } = await afterFirstAnswer()
  await ledger.extend([ledger.charter([0, 1, 2])])
  await ledger.finalize()
  expect(verifier.verify(sender, second)).toBeUndefined()
})

it.each([1, 127, 128, 16_384, 2 ** 32 - 1])('finds the id %i of an answer, and of no other frame', async id => {
  const { second } = await afterFirstAnswer()
  expect(idOfAnswer(encodeClientFrame({ id, type: 'answer', answer: second }))).toBe(id)
  expect(idOfAnswer(encodeClientFrame({ id, type: 'followed', height: 1 }))).toBeUndefined()
})
