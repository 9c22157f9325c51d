// Rules of the search alone: a history in which each holds, and what breaks it.
import { expect, test } from 'vitest'
import type { ActionName } from '../../experiments/file/manifest.ts'
import type { BlockSeen, HistoryEvent, Run, Seen } from '../../experiments/history.ts'
import { noReceipt } from '../../load/shopper.ts'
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
function brokenIn(network: Partial<Run>, seen: readonly (Seen | HistoryEvent)[]): string[] {
  const history = seen.map((event, place): HistoryEvent => ({ at: place, ...event }))
  const run: Run = {
    ...{ engine: 'simulated', validators: ['v1'], adversaries: [], lost: [], timeoutMs: 1_000, redialCapMs: 1_000 },
    linkMs: 0,
    history,
    ...network,
  }
  const others = ['holds', 'idle']
  return checkWhole(run).flatMap(({ rule, verdict }) => (others.includes(verdict) ? [] : [rule]))
}

const broken = (...seen: readonly (Seen | HistoryEvent)[]): string[] => brokenIn({}, seen)

test('whoever alters a token is charged for it', () => {
  const charging = (gammaAfter: number): Seen => record('tokenBlock', 1, { block: { ...block, gammaAfter } })
  expect(broken(charging(1))).toEqual([])
  expect(broken(charging(0))).toEqual(['altered tokens are charged to whoever spends them'])
})

test('a theft at the bank leaves bystanders as they were, and brings the thief’s own accounts nothing', () => {
  const idle = { type: 'bystander', party: 'heir', isThiefs: false, gain: '0', findings: 0 } as const
  expect(broken(idle, { ...idle, isThiefs: true, gain: '-1', findings: 1 })).toEqual([])
  for (const harm of [{ gain: '-1' }, { gain: '1' }, { findings: 1 }, { isThiefs: true, gain: '1' }])
    expect(broken({ ...idle, ...harm })).toHaveLength(1)
})

test('a thief’s vendor gets nothing after the revocation', () => {
  expect(broken({ type: 'accomplice', user: '', paid: '0', frozen: 2 })).toEqual([])
  expect(broken({ type: 'accomplice', user: '', paid: '3', frozen: 0 })).toHaveLength(1)
  expect(broken({ type: 'bait', offered: 3, delivered: 1 })).toEqual([])
  expect(broken({ type: 'bait', offered: 3, delivered: 2 })).toHaveLength(1)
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
  const loss = fault('wipe', 'auditor')
  const first = (user: string, height: number): Seen => record('tokenBlock', height, { user, number: 1 })
  const again = record('tokenBlock', 3, { user: 'a', number: 1, refusal: 'number_used' })
  expect(broken(loss, first('a', 1), again)).toEqual([])
  expect(broken(first('a', 1), loss, first('b', 2), again)).toEqual([
    'no bank or auditor signs two records under one number',
  ])
})

const alice: Seen = { type: 'user', user: 'alice', key: 'a', isHonest: true }
const payment = (more: Partial<Of<'payment'>>): Of<'payment'> => ({
  ...{ type: 'payment', user: 'alice', vendor: 'vendor-1', payment: 'p', tokens: 1, behaviour: 'honest' },
  ...{ outcome: 'delivered', reason: undefined, waited: false, latencyMs: 0, ...more },
})
const blockOfAlice = (height: number, more: Partial<BlockSeen>): Seen =>
  record('tokenBlock', height, { user: 'a', block: { ...block, altered: 0, gammaAfter: 0, ...more } })
const channel: Seen = {
  ...{ type: 'channel', channel: 'c', client: 'alice', till: 'vendor-1', clientIs: 'honest', tillIs: 'honest' },
  ...{ ahead: 1, unit: '1', paymentsMax: 9 },
}
const closedAt = (index: number): Seen => ({
  ...{ type: 'channelStatus', channel: 'c', state: 'settled', by: 'joint', contestedAt: undefined },
  ...{ index, paid: `${index}`, returned: `${9 - index}` },
})
const fault = (action: ActionName, node: string, text = ''): Seen => ({
  ...{ type: 'fault', fault: 0, edge: 'begins' },
  ...{ action, nodes: [node], text },
})
const rest = (node: string, pending: number, views = 0): Of<'rest'> => ({
  ...{ type: 'rest', node, view: 5 },
  ...{ views, ms: 1, pending },
})
const revoked = (party: string): Seen[] => [fault('revoke', party), { type: 'revoked', party }]
const healed: Seen = { type: 'phase', phase: 'healed' }

test('a user may be charged only for tokens that were declined, and that a thief has had consumed', () => {
  const breaks = (declined: number, consumed: string[], gammaAfter: number): boolean =>
    broken(
      alice,
      payment({ outcome: 'declined', tokens: declined }),
      { type: 'stolen', record: 'record 1' },
      record('tokenBlock', 1, { user: 'a', consumed }),
      blockOfAlice(2, { gammaAfter }),
    ).some(rule => rule.includes('blamed'))
  const [one, two] = [['bank-1-0'], ['bank-1-0', 'bank-1-1']]
  expect([breaks(2, two, 2), breaks(1, two, 2), breaks(2, one, 2)]).toEqual([false, true, true])
})

test('a record may stay for each view that an adversary has led since the last final block', () => {
  // v4 leads view 3
  const network = { validators: ['v1', 'v2', 'v3', 'v4'], adversaries: ['v4'] }
  const breaks = (finalView: number, pending: number): boolean =>
    brokenIn(network, [final(finalView, 0), rest('v1', pending), rest('v2', 0)]).some(rule => rule.includes('pending'))
  expect([breaks(2, 1), breaks(2, 2), breaks(3, 1)]).toEqual([false, true, true])
})

/** A rule, and a history that breaks it or comes as close as it may. */
const edges: readonly [string, string, (isOver: boolean) => readonly (Seen | HistoryEvent)[]][] = [
  [
    'no token is consumed after its expiry',
    'by a millisecond',
    isOver => [
      record('publication', 1, { signer: 'bank', role: 'bank', expiry: 5_000 }),
      final(2, isOver ? 5_001 : 5_000),
      record('tokenBlock', 2, { consumed: ['bank-1-0'] }),
    ],
  ],
  ['stays below W', 'at first', isOver => [blockOfAlice(1, { tokens: isOver ? 12 : 11, pending: 3 })]],
  [
    'stays below W',
    'after a thief has named another',
    isOver => [
      { type: 'stolen', record: 'record 1' },
      blockOfAlice(1, { w0: 100 }),
      blockOfAlice(2, { w0: undefined, tokens: isOver ? 9 : 8 }),
      { ...blockOfAlice(3, {}), user: 'bob' },
    ],
  ],
  [
    'stays below W',
    'two blocks after a charge',
    isOver => [
      blockOfAlice(1, { gammaAfter: 5 }),
      blockOfAlice(2, { tokens: 8, gammaBefore: 5, gammaAfter: 5 }),
      blockOfAlice(3, { tokens: isOver ? 4 : 3, gammaBefore: 5, gammaAfter: 5 }),
    ],
  ],
  [
    'only if its tokens are valid',
    'forged ones',
    isOver => [payment({ behaviour: 'forged', waited: true, outcome: isOver ? 'delivered' : 'declined' })],
  ],
  [
    'stays below W',
    'after a payment has waited',
    isOver => [blockOfAlice(1, { pending: isOver ? 1 : 0, gammaAfter: 9 }), blockOfAlice(2, {})],
  ],
  [
    'every record is decided',
    'one that never is',
    isOver => [
      healed,
      ...[1, isOver ? 3_002 : 3_001].map(
        (at): HistoryEvent => ({ type: 'invoke', at, call: at, client: 'probe-1', record: 'r', tokens: [] }),
      ),
    ],
  ],
  ['nobody is blamed', 'by a charge', isOver => [alice, blockOfAlice(1, { gammaAfter: isOver ? 1 : 0 })]],
  [
    'nobody is blamed',
    'by a refusal',
    isOver => [alice, payment({ outcome: 'declined', reason: isOver ? 'blocked' : 'too_late' })],
  ],
  [
    'nobody is blamed',
    'by its own wallet',
    isOver => [alice, payment({ outcome: 'unsent', reason: isOver ? 'store_behind' : 'unreachable' })],
  ],
  [
    'nobody is blamed',
    'by a finding',
    isOver => [
      alice,
      payment({}),
      {
        type: 'finding',
        auditor: 'auditor',
        kind: 'invalid_tokens',
        payment: 'p',
        faults: [isOver ? 'spent' : 'expired'],
      },
    ],
  ],
  [
    'drops no payment',
    'a gap',
    isOver => [
      channel,
      { type: 'denied', channel: 'c', party: 'alice', by: 'vendor-1', code: isOver ? 'out_of_order' : 'stopped' },
    ],
  ],
  [
    'drops no payment',
    'a low close',
    isOver => [channel, { type: 'service', channel: 'c', made: 5, arrived: isOver ? 5 : 4, delivered: 5 }, closedAt(4)],
  ],
  ['after the last payment', 'one before', isOver => [channel, closedAt(isOver ? 8 : 9)]],
  [
    'comes to its end',
    'unless an auditor stays revoked',
    isOver => [...revoked(isOver ? 'vendor-1' : 'auditor'), { type: 'unfinished', what: 'an order' }],
  ],
  [
    'comes to its end',
    'also if that revocation has failed',
    isOver => [...revoked('auditor').slice(0, isOver ? 1 : 2), { type: 'unfinished', what: 'an order' }],
  ],
  [
    'comes to its end',
    'a shutdown even then',
    isOver => [...revoked('auditor'), { type: 'unfinished', what: 'v1', ...(isOver && { isShutdown: true }) }],
  ],
  [
    'comes to its end',
    'a payment at a till that has its store',
    isOver => [
      alice,
      fault('wipe', isOver ? 'vendor-2' : 'vendor-1'),
      healed,
      { ...payment({ outcome: 'unknown', reason: noReceipt, latencyMs: 100_000 }), at: 100_000 },
    ],
  ],
  [
    'comes to its end',
    'queued tokens',
    isOver => [
      {
        type: 'money',
        money: {
          issued: 1,
          held: isOver ? 0 : 1,
          queued: isOver ? 1 : 0,
          consumedUnredeemed: 0,
          redeemed: 0,
          takenBack: 0,
          expiredUnspent: 0,
          books: [],
        },
      },
    ],
  ],
  [
    'comes to its end',
    'unless an operator has paid for a thief’s late approval',
    isOver => [
      alice,
      fault('stealKey', 'auditor'),
      healed,
      { ...payment({ tokens: 1, latencyMs: 1 }), at: 1_000 },
      { type: 'doubted', payment: isOver ? 'another' : 'p' },
      {
        type: 'money',
        money: {
          issued: 1,
          held: 0,
          queued: 1,
          consumedUnredeemed: 0,
          redeemed: 0,
          takenBack: 0,
          expiredUnspent: 0,
          books: [],
        },
      },
    ],
  ],
  [
    'every record is decided as soon',
    'after the first',
    isOver => [
      healed,
      { type: 'invoke', call: 1, client: 'probe-1', record: 'r', tokens: [] },
      final(1, 0),
      { ...final(2, 0, ['r']), at: isOver ? 100_000 : 100 },
    ],
  ],
  [
    'has its answer once',
    'half a second later',
    isOver => [
      { type: 'invoke', call: 1, client: 'probe-1', record: 'r', tokens: [] },
      final(1, 0, ['r']),
      { type: 'return', call: 1, result: 'ok', code: undefined, height: 1, tokens: [], at: isOver ? 502 : 501 },
    ],
  ],
  [
    'reaches one honest validator',
    'a late verdict',
    isOver => [
      fault('lostCalls', 'v2', 'packets between'),
      { type: 'verdict', auditor: 'auditor', record: 'r', latencyMs: isOver ? 8_001 : 8_000 },
    ],
  ],
  [
    'reaches one honest validator',
    'or none',
    isOver => [
      fault('lostCalls', isOver ? 'v2' : 'v1', 'packets between'),
      { type: 'verdict', auditor: 'auditor', record: 'r', latencyMs: 9_000 },
    ],
  ],
  ['the network is at rest', 'views', isOver => [rest('v1', 0, isOver ? 3 : 2)]],
  [
    'only records without a predecessor',
    'one with it',
    isOver => [{ type: 'flooded', record: 'r', user: 'a', number: isOver ? 1 : 2 }, rest('v1', 1)],
  ],
  [
    'only records without a predecessor',
    'one that a validator lacks',
    isOver => [{ type: 'flooded', record: 'r', user: 'a', number: 2 }, rest('v1', 1), rest('v2', isOver ? 0 : 1)],
  ],
  [
    'expensive records',
    'a late verdict',
    isOver => [
      fault('flood', 'v1', 'forgeries'),
      { type: 'verdict', auditor: 'auditor', record: 'r', latencyMs: isOver ? 2_001 : 2_000 },
    ],
  ],
  [
    'expensive records',
    'a lost view',
    isOver => [fault('flood', 'v1', 'forgeries'), final(1, 0), { ...final(2, 0), view: isOver ? 3 : 2 }],
  ],
  [
    'a claim that proves nothing',
    'a false one',
    isOver => [record('channelClose', 1, { refusal: isOver ? 'bad_proof' : 'too_late' })],
  ],
  [
    'starts again',
    'with its votes',
    isOver => [fault('wipe', isOver ? 'v2' : 'v1'), { type: 'life', node: 'v1', state: 'suspended', code: undefined }],
  ],
  [
    'starts again',
    'with its store',
    isOver => [
      fault('flipBit', isOver ? 'v2' : 'v1'),
      { type: 'life', node: 'v1', state: 'refuses', code: 'store_corrupt' },
    ],
  ],
  [
    'starts again',
    'unless it was dismissed',
    isOver => [
      fault('revoke', isOver ? 'auditor' : 'bank'),
      { type: 'life', node: 'bank', state: 'ends', code: 'bad_certificate' },
    ],
  ],
  [
    'ends with the rejoin',
    'a permission that stays',
    mayRejoin => [
      { type: 'life', node: 'v1', state: 'votes', code: undefined },
      { type: 'store', node: 'v1', height: 0, stateRoot: '', content: '', check: 'sound', mayRejoin },
    ],
  ],
]

test.for(edges)('%s: %s', ([words, , history]) => {
  const breaks = (isOver: boolean): boolean => broken(...history(isOver)).some(rule => rule.includes(words))
  expect([breaks(false), breaks(true)]).toEqual([false, true])
})
