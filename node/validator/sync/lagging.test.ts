// A validator that sees a proposal before the client's copies of its records. Admission, executor, inbox and the client
// API are real; the test plays the clock, the client and the leader.
import { setImmediate } from 'node:timers/promises'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import type { Input } from '../../../consensus/types.ts'
import { createBlock } from '../../../proto/chain.ts'
import { zeroDigest } from '../../../proto/crypto/hash.ts'
import { validatorKeys } from '../../../proto/genesis.ts'
import { verifyAnswer } from '../../../proto/proof.ts'
import type { SignedRecord } from '../../../proto/records.ts'
import * as records from '../../../proto/records.ts'
import { keyOf, testGenesis } from '../../../proto/testing/fixtures.ts'
import { type ClientMessage, decodeClientFrame, encodeClientFrame } from '../../../proto/wire/client-messages.ts'
import * as form from '../../ledger/form.ts'
import type { Session } from '../../platform/p2p/sessions.ts'
import { TestLedger } from '../../testing/ledger.ts'
import { answerTo } from '../client-api/answers.ts'
import { Clients, type ClientsPorts } from '../client-api/clients.ts'
import { Admission, type AdmissionPorts } from '../mempool/admission.ts'
import { TimeSlicer } from '../mempool/time-slicer.ts'
import { Roster } from '../roster.ts'
import { Fetcher } from './fetcher.ts'
import { MissingData, type MissingDataPorts } from './missing-data.ts'

beforeEach(() => void vi.useFakeTimers({ toFake: ['performance', 'setTimeout', 'clearTimeout'] }))
afterEach(() => {
  vi.useRealTimers()
  vi.restoreAllMocks()
})

async function laggingValidator(timeoutMs = 400) {
  const usual = await testGenesis()
  const genesis = { ...usual, timing: { ...usual.timing, timeoutMs } }
  const [leader, ledger] = [await TestLedger.open(genesis), await TestLedger.open(genesis)]
  const { executor, mempool, home } = ledger
  const [inbox, core, inputs, sent] = [new TimeSlicer(5), { view: 1 }, [] as Input[], [] as Uint8Array[]]
  const push = (...more: Input[]) => inputs.push(...more)
  const shared = { ...home, genesis, executor, mempool, inbox, core, push, failed: expect.unreachable }
  const admission = new Admission({
    ...shared,
    now: () => genesis.time,
    writeLater: () => {},
  } as unknown as AdmissionPorts)
  const request = vi.fn((_, asked) => leader.answer(asked))
  const fetcher = new Fetcher({ request, peers: () => [1], blame: () => {}, failed: expect.unreachable })
  const roster = new Roster(home.epochs, { key: keyOf('validator-0') })
  const missing = new MissingData({ ...shared, roster, admission, fetcher } as unknown as MissingDataPorts)
  const clients = new Clients({ ...shared, admission } as unknown as ClientsPorts)
  const session = { peerId: 'bank', role: 'bank', isOpen: true, bufferedBytes: 0, send: sent.push.bind(sent) }
  const { onFrame } = clients.open(session as unknown as Session)
  const send = (message: ClientMessage) => onFrame(encodeClientFrame({ id: 1, ...message }))
  return {
    ledger,
    leader,
    core,
    clients,
    request,
    sent,
    submit: ({ bytes }: SignedRecord) => send({ type: 'submit', record: bytes, sentToAll: true, answer: true }),
    /** Proposes a block with a record that only the leader has. */
    async propose(signed: SignedRecord) {
      const { block: tip, outcome } = executor.tip
      const header = { ...tip.header, height: 1, view: 1, parent: tip.digest, parentOutcome: outcome }
      const block = createBlock({ ...header, time: header.time + 1 }, [signed.digest])
      await leader.hold([signed])
      expect(executor.execute(block)).toBeUndefined()
      missing.fetchRecords(block)
      return () => inputs.some(input => input.type === 'executed' && input.digest === block.digest)
    },
    /** Lets time pass until the condition holds, while the client sends useless requests or none. Returns how much. */
    async msUntil(holds: () => boolean, isFlooded: boolean) {
      const begun = performance.now()
      for (; performance.now() - begun < 2 * timeoutMs; vi.advanceTimersByTime(1)) {
        if (isFlooded) void send({ type: 'cancel' })
        for (let turn = 0; turn < 3; turn++) await setImmediate()
        if (holds()) break
      }
      return performance.now() - begun
    },
  }
}

/** Returns a function that tells how often a record's form and its signature were checked since. */
function countChecks() {
  const spies = [vi.spyOn(form, 'checkForm'), vi.spyOn(records, 'verifyRecord')]
  return () => spies.map(({ mock }) => mock.calls.length)
}

it('does not fetch a record that waits in its inbox, and checks it once', async () => {
  const { leader, propose, submit, msUntil, request } = await laggingValidator()
  const [signed, checks] = [leader.publication(1), countChecks()]
  const submitted = submit(signed)
  const isExecuted = await propose(signed)
  await submitted
  await msUntil(() => false, true)
  expect([isExecuted(), request.mock.calls.length, checks()]).toEqual([true, 0, [1, 1]])
})

it("checks a fetched record once, also when the client's copy follows", async () => {
  const { leader, ledger, propose, submit, msUntil } = await laggingValidator()
  const [signed, checks] = [leader.publication(1), countChecks()]
  // an idle validator fetches at once
  expect(await msUntil(await propose(signed), false)).toBe(0)
  await submit(signed)
  expect([ledger.mempool.get(signed.digest)?.isProposedOnly, checks()]).toEqual([false, [1, 1]])
})

it('answers a copy that comes after the decision without checking it', async () => {
  const { ledger, clients, submit, sent } = await laggingValidator()
  const late = [ledger.publication(1), ledger.publication(1), ledger.publication(1)]
  await ledger.extend(late.slice(0, 2))
  await ledger.extend(late.slice(2))
  clients.recordsFinal((await ledger.finalize()).records)
  ledger.mempool.remove(late.map(({ digest }) => digest))
  const { chain, network } = ledger.home
  const stored = late.map(({ digest }) =>
    encodeClientFrame({ id: 1, type: 'answer', answer: answerTo(chain, digest)! }),
  )
  const checks = countChecks()
  for (const signed of late) await submit(signed)
  expect([sent, checks()]).toEqual([stored, [0, 0]])
  const answers = sent.map(decodeClientFrame).flatMap(frame => (frame.type === 'answer' ? frame.answer : []))
  const proved = answers.map(answer => verifyAnswer(answer, network, validatorKeys(ledger.genesis)).digest)
  expect(proved).toEqual(late.map(({ digest }) => digest))
})

it.each([
  [400, 100],
  [10_000, 250],
])('with a timeout of %i ms, lets a client that floods it delay a view by %i ms', async (timeoutMs, mostMs) => {
  const { leader, propose, msUntil } = await laggingValidator(timeoutMs)
  await msUntil(() => true, true)
  const delay = async () => msUntil(await propose(leader.publication(1, { number: 1, previous: zeroDigest })), true)
  // a validator that is behind executes several blocks in one view
  expect([await delay(), await delay(), await delay()]).toEqual([mostMs, 0, 0])
})

it('shares the wait of a view among its blocks, also if their records come in time', async () => {
  const { leader, propose, submit, msUntil, request } = await laggingValidator()
  const [first, second] = [leader.publication(1), leader.publication(1, { number: 1, previous: zeroDigest })]
  await msUntil(() => true, true)
  const begun = performance.now()
  await propose(first)
  await msUntil(() => performance.now() - begun === 69, true)
  await submit(first)
  await msUntil(() => performance.now() - begun === 70, true)
  expect(request).not.toHaveBeenCalled()
  expect(await msUntil(await propose(second), true)).toBe(30)
})

it('waits in ever fewer views for a client that sends to the leader alone, and again once a wait pays', async () => {
  const { leader, core, propose, submit, msUntil } = await laggingValidator()
  const next = () => leader.publication(1, { number: 1, previous: zeroDigest })
  const delayedViewsUpTo = async (last: number) => {
    const delayed: number[] = []
    for (; core.view <= last; core.view++) if ((await msUntil(await propose(next()), true)) > 0) delayed.push(core.view)
    return delayed
  }
  await msUntil(() => true, true)
  expect(await delayedViewsUpTo(19)).toEqual([1, 3, 6, 11])
  const honest = next()
  await propose(honest)
  await submit(honest)
  vi.advanceTimersByTime(10)
  await msUntil(() => true, true)
  core.view++
  expect(await delayedViewsUpTo(26)).toEqual([21, 23, 26])
})

it('waits no longer for one block if views pass meanwhile', async () => {
  const { leader, core, propose, msUntil } = await laggingValidator()
  await msUntil(() => true, true)
  const isExecuted = await propose(leader.publication(1))
  expect(await msUntil(() => ++core.view > 0 && isExecuted(), true)).toBe(100)
})

it('fetches as soon as its clients fall silent', async () => {
  const { leader, propose, msUntil } = await laggingValidator()
  await msUntil(() => true, true)
  expect(await msUntil(await propose(leader.publication(1)), false)).toBe(10)
})
