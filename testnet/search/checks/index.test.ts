// Rules of the search alone: a history in which each holds, and what breaks it.
import { expect, test } from 'vitest'
import type { HistoryEvent, Run, Seen } from '../../experiments/history.ts'
import { checkWhole } from './index.ts'

type Of<Type extends Seen['type']> = Extract<Seen, { readonly type: Type }>

const final = (height: number, time: number, records: readonly string[] = []): Of<'final'> => ({
  ...{ type: 'final', node: 'v1', height, view: height, digest: `${height}`, parent: `${height - 1}`, time, records },
  ...{ stateRoot: '', verdictRoot: '', verdicts: { '11': 0, '01': 0, '10': 0, '00': 0 } },
})

const record = (kind: string, height: number, more: Partial<Of<'record'>>): Of<'record'> => ({
  ...{ type: 'record', digest: `record ${height}`, kind, signer: 'auditor', role: 'auditor', number: height, height },
  ...{ refusal: undefined, ...more },
})

const block = { tokens: 3, pending: 0, altered: 1, gammaBefore: 0, w0: 9 }

/** Returns the rules that a history breaks, of those that a part of a history can break. */
function broken(...seen: readonly Seen[]): string[] {
  const history = seen.map((event, place): HistoryEvent => ({ at: place, ...event }))
  const run: Run = {
    ...{ engine: 'simulated', validators: ['v1'], adversaries: [], lost: [], timeoutMs: 1_000, redialCapMs: 1_000 },
    linkMs: 0,
    history,
  }
  const others = ['holds', 'idle']
  return checkWhole(run).flatMap(({ rule, verdict }) => (others.includes(verdict) ? [] : [rule]))
}

test('whoever alters a token is charged for it', () => {
  const charging = (gammaAfter: number): Seen => record('tokenBlock', 1, { block: { ...block, gammaAfter } })
  expect(broken(charging(1))).toEqual([])
  expect(broken(charging(0))).toEqual(['altered tokens are charged to whoever spends them'])
})

test('a duplicate names the record that consumed the token', () => {
  expect(broken(record('tokenBlock', 1, { unfounded: [] }))).toEqual([])
  expect(broken(record('tokenBlock', 1, { unfounded: ['bank-1-0'] }))).toHaveLength(1)
})

test('the window of a close is neither longer nor shorter than agreed', () => {
  const closed = (form: 'vendor' | 'settle', afterMs: number, windowMs = 1_000): string[] =>
    broken(
      ...[final(1, 0), final(2, 100), final(3, 100 + afterMs)],
      record('channelOpen', 1, { role: 'bank', channel: { channel: 'c', form: 'open', windowMs } }),
      record('channelClose', 2, { role: 'bank', channel: { channel: 'c', form: 'client' } }),
      record('channelClose', 3, { role: 'bank', channel: { channel: 'c', form } }),
    )
  expect([closed('vendor', 1_000), closed('settle', 1_001)]).toEqual([[], []])
  // of 25 s without a block, 5 s are an outage
  expect(closed('vendor', 25_000, 20_000)).toEqual([])
  expect([closed('vendor', 1_001), closed('settle', 1_000)].map(({ length }) => length)).toEqual([1, 1])
})

test('the bank keeps nothing before auditors have had their time', () => {
  const kept = (time: number): string[] =>
    broken(
      record('publication', 1, { signer: 'bank', role: 'bank', expiry: 5_000 }),
      record('publication', 2, { signer: 'bank', role: 'bank', number: 1, expiry: 9_000, refusal: 'too_late' }),
      { type: 'kept', bank: 'bank', publication: 1, time, redemptionMs: 1_000 },
    )
  expect([kept(6_000), kept(5_999)].map(({ length }) => length)).toEqual([0, 1])
})

test('a number may be used again only if its own record was undecided when the store was lost', () => {
  const loss: Seen = { type: 'fault', fault: 0, action: 'wipe', edge: 'begins', nodes: ['auditor'], text: '' }
  const first = (user: string, height: number): Seen => record('tokenBlock', height, { user, number: 1 })
  const again = record('tokenBlock', 3, { user: 'a', number: 1, refusal: 'number_used' })
  expect(broken(loss, first('a', 1), again)).toEqual([])
  expect(broken(first('a', 1), loss, first('b', 2), again)).toEqual([
    'no bank or auditor signs two records under one number',
  ])
})
