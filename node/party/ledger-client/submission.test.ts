// The ways of a record to the validators, in simulated time.
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { type SignedRecord, signRecord } from '../../../proto/records.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import { decodeClientFrame } from '../../../proto/wire/client-messages.ts'
import { World } from '../../testing/ledger-state.ts'
import { clientSettings } from './settings.ts'
import { Submission, type SubmissionContext } from './submission.ts'
import type { Via } from './types.ts'
import type { ValidatorLink } from './validator-link.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

const first = new World().publication(1, 'alice').signed
const after = ({ record, digest }: SignedRecord): SignedRecord =>
  signRecord({ ...record, number: record.number + 1, previous: digest }, keyOf('bank'))

/** Four validators. `sent` returns what they got since the last call, with a question mark if they were asked for the answer. */
function setUp() {
  const lines: string[] = []
  const placings: unknown[] = []
  const links = ['v1', 'v2', 'v3', 'v4'].map(name => {
    const send: ValidatorLink['send'] = (bytes, placing) => {
      const frame = decodeClientFrame(bytes.subarray())
      placings.push(placing)
      if (frame.type !== 'submit') lines.push(`${name} ${frame.type}`)
      else lines.push(`${name} ${frame.sentToAll ? 'keep' : 'gossip'} ${frame.id}${frame.answer ? '?' : ''}`)
    }
    return { name, send, probe() {}, avoidedUntil: 0, carriedMs: 0 } as unknown as ValidatorLink
  })
  const open = new Map<Digest, Submission>()
  const context = {
    ...{ faults: 1, quorum: 3, reachesQuorum: true, patienceMs: 500, now: Date.now, random: () => 0 },
    ...{ links: () => links, submission: (digest: Digest) => open.get(digest), log: vi.fn(), settle() {} },
  }
  const submit = (record: SignedRecord, via?: Via): Submission => {
    const submission = new Submission(record.record.number, record, context as unknown as SubmissionContext, via)
    open.set(record.digest, submission)
    for (const link of links) submission.begin(link)
    return submission
  }
  return { links, context, submit, placings, sent: () => lines.splice(0).join(', ') }
}

const refusal = { id: 1, type: 'error', code: 'bad_signature', message: 'no', hint: undefined } as const

it('goes on asking a validator that it has asked, under one key, because a frame replaces an unsent one', () => {
  const { links, submit, sent, placings } = setUp()
  submit(first).begin(links[0]!)
  expect(sent()).toBe('v1 keep 1?, v2 keep 1?, v3 keep 1, v4 keep 1, v1 keep 1?')
  expect(placings).toEqual(Array(5).fill({ key: 1, mayWait: true }))
})

it('P2: has its records gossiped once it reaches no quorum, and repeats each only once for that', () => {
  const { links, context, submit, sent } = setUp()
  const submission = submit(first)
  sent()
  context.reachesQuorum = false
  for (const link of links.slice(2)) link.isCutOff = true
  submission.askForGossip()
  submission.askForGossip()
  expect(sent()).toBe('v1 gossip 1?, v2 gossip 1?')
  submit(after(first))
  expect(sent()).toBe('v1 gossip 2?, v2 gossip 2?, v3 gossip 2, v4 gossip 2')
})

it('P2: gives a record to the named validator alone, and asks f+1 for the answer by digest', () => {
  const { submit, sent } = setUp()
  submit(first, 'v3')
  vi.advanceTimersByTime(499)
  expect(sent()).toBe('v1 watchRecord, v2 watchRecord, v3 gossip 1')
})

it.each<[string, (submission: Submission, carrier: ValidatorLink) => unknown]>([
  ['late', () => vi.advanceTimersByTime(500)],
  ['bad_signature', (submission, carrier) => submission.receive(carrier, refusal)],
  ['disconnected', (submission, carrier) => submission.down(carrier)],
])('P2: turns to the others if the carrier fails (%s), and avoids it for a while', (reason, fail) => {
  const { links, context, submit, sent } = setUp()
  const submission = submit(first, true)
  expect(sent()).toBe('v1 gossip 1?, v2 watchRecord')
  fail(submission, links[0]!)
  expect(sent()).toMatch(/^v2 keep 1\?, v3 keep 1, v4 keep 1/)
  expect(context.log.mock.calls).toMatchObject([[{ kind: 'carrier_failed', validator: 'v1', reason }]])
  submit(after(first), true)
  expect(sent()).toBe('v1 watchRecord, v2 gossip 2?')
  vi.advanceTimersByTime(clientSettings.avoidMs)
  sent()
  submit(after(after(first)), true)
  expect(sent()).toBe('v1 gossip 3?, v2 watchRecord')
})

it('P2: sends the undecided predecessors of a record to all before the record itself, and blames nobody', () => {
  const { context, submit, sent } = setUp()
  submit(first, 'v4')
  submit(after(first), 'v3')
  sent()
  submit(after(after(first)))
  vi.advanceTimersByTime(500)
  expect(sent()).toMatch(/^v1 keep 1\?, v2 keep 1\?, v3 keep 1, v1 keep 2\?, v2 keep 2\?, v4 keep 2, v1 keep 3/)
  expect(context.log).not.toHaveBeenCalled()
})

it('P2: gives no second record to a carrier that was slower than the others', () => {
  const { submit, sent } = setUp()
  const carriers = [499, 20, 30, 25, 20, 20].map(ms => {
    const submission = submit(first, true)
    vi.advanceTimersByTime(ms)
    submission.settle({})
    return /(v\d) gossip/.exec(sent())![1]
  })
  expect(carriers).toEqual(['v1', 'v2', 'v3', 'v4', 'v2', 'v2'])
})

it('P2: blames only the carrier of the oldest undecided record for a delay', () => {
  const { context, submit } = setUp()
  submit(first, 'v4')
  submit(after(first), 'v3')
  vi.advanceTimersByTime(500)
  expect(context.log.mock.calls).toMatchObject([[{ validator: 'v4' }]])
})

it('P2: sends thousands of predecessors along with a note', () => {
  const { submit, sent } = setUp()
  const numbered = (number: number) =>
    ({
      ...first,
      digest: number.toString(16).padStart(64, '0'),
      record: { ...first.record, number, previous: (number - 1).toString(16).padStart(64, '0') },
    }) as SignedRecord
  for (let number = 1; number < 8_000; number++) submit(numbered(number), 'v4')
  sent()
  submit(numbered(8_000))
  expect(sent()).toMatch(/^v1 keep 1\?.*v4 keep 8000$/)
})

it('ends the waits by digest for a record that validators refuse outright', async () => {
  const { links, submit, sent } = setUp()
  const submission = submit(first, true)
  for (const link of links.slice(0, 2)) submission.receive(link, refusal)
  await expect(submission.answered).rejects.toMatchObject({ code: 'bad_signature' })
  expect(sent()).toMatch(/v1 cancel, v2 cancel, v3 cancel, v4 cancel$/)
})
