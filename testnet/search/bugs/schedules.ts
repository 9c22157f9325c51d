// Schedules that are written for planted bugs. They are shorter than drawn ones and repeat the fault that a bug needs, so
// they still find it after a change of the programs has shifted all timings.
import { type Manifest, manifestSchema } from '../../experiments/file/manifest.ts'

interface WrittenSchedule {
  /** By the name of a bug, what a check must report. */
  readonly finds: Readonly<Record<string, RegExp>>
  readonly faults: readonly object[]
  readonly faultsLast?: string
  readonly network?: object
  readonly load?: object
}

/** Kills a process again and again while its disk is slow, so that most deaths interrupt a write. */
const deathsInWrites = (nodes: string, every: string, by = '200ms'): object[] => [
  { slowDisk: { nodes, by } },
  { at: '400ms', for: '50ms', every, kill: { nodes } },
]

export const writtenSchedules: readonly WrittenSchedule[] = [
  {
    finds: { 'payment-sent-before-written': /takes its store for an old copy/ },
    faults: [{ failWallets: {} }],
    network: { validators: 1 },
    load: { rate: 20 },
  },
  {
    finds: { 'refunded-order-kept': /some payments stay open; withdrawal/ },
    faults: [{ renew: { member: 'bank', validFor: '2s' } }, { at: '3400ms', renew: { member: 'bank' } }],
    faultsLast: '3500ms',
    load: { rate: 10, stock: '300ms' },
  },
  {
    finds: { 'thiefs-bait-approved': /a till delivers \d times for the same tokens/ },
    faults: [{ for: '300ms', stealKey: { member: 'auditor', tricks: [], bait: true } }],
  },
  {
    finds: { 'former-key-charged': /has changed the money of/ },
    faults: [{ stealKey: { member: 'bank', tricks: ['channel'] } }],
    load: { rate: 5 },
  },
  {
    finds: { 'thiefs-decline-final': /has delivered what was settled/ },
    faults: [{ stealKey: { member: 'auditor', tricks: [], lies: ['deny'] } }],
    network: { paymentTime: '3s' },
  },
  {
    finds: { 'receipt-of-new-key-refused': /nobody tells user-\d what became of payment/ },
    faults: [{ at: '100ms', admit: { member: 'vendor-1' } }],
  },
  {
    finds: { 'sale-waits-for-removed-auditor': /vendor-1 has open sales/ },
    // Without its verdicts, the auditor is sure to have a waiting sale when it is removed.
    faults: [
      { lostCalls: { nodes: 'auditor-2', peers: ['v1'], rate: 1 } },
      { at: '1s', remove: { member: 'auditor-2' } },
    ],
    faultsLast: '3s',
    network: { auditors: 2, delay: '100ms' },
    load: { rate: 10, blockSize: 1 },
  },
  {
    finds: { 'order-follows-wallet': /tokens issued, \d+ found/ },
    faults: [
      { at: '100ms', for: '250ms', every: '600ms', changeBank: { party: 'users' } },
      { lostCalls: { nodes: 'bank', rate: 0.2 } },
    ],
    network: { banks: 2 },
    load: { stock: '200ms' },
  },
  {
    finds: { 'transfer-not-written': /bank died and lacks the transfer/ },
    faults: [{ for: '60ms', every: '300ms', killAtBoundary: { nodes: 'bank' } }],
    faultsLast: '2s',
    load: { stock: '5s', blockSize: 100 },
  },
  { finds: { 'refund-kept': /user-\d has paid for the tokens/ }, faults: [], load: { returns: 0.2 } },
  { finds: { 'auditor-dies-silently': /auditor: ended with exit code 1/ }, faults: [{ kill: { nodes: 'bank' } }] },
  {
    finds: { 'wallet-gives-up': /user-\d cannot buy at vendor-1 any more/ },
    faults: [{ kill: { nodes: 'auditor' } }, { at: '200ms', restartWallets: {} }],
  },
  {
    finds: { 'nobody-else-asked': /auditor waited \d+ ms/ },
    faults: [{ at: '500ms', lostCalls: { nodes: 'auditor', peers: ['v1', 'v2', 'v3', 'v4', 'v5', 'v6'], rate: 1 } }],
    faultsLast: '10s',
    network: { validators: 7, delay: '100ms' },
    load: { users: 4, rate: 8, blockSize: 1 },
  },
  {
    finds: { 'refund-paid-twice': /payment \w+ was refunded \d+, with \d+ asked for/ },
    faults: [],
    faultsLast: '2s',
    load: { denominations: true, refunds: 0.3 },
  },
  {
    finds: { 'large-token-on-credit': /has a token of 2 on credit/ },
    faults: [],
    faultsLast: '2s',
    load: { denominations: true, tokens: 3, blockSize: 20, cheats: { doubleSpend: 0.5 } },
  },
  {
    finds: { 'wrong-change': /has ordered as change what it gave back/ },
    faults: [],
    faultsLast: '2s',
    load: { denominations: true },
  },
  {
    finds: { 'old-bank-not-told': /bank has paid for what was redeemed/ },
    faults: [{ at: '800ms', for: '100ms', oldSnapshot: { nodes: 'bank' } }],
    faultsLast: '1s',
    load: { rate: 10, blockSize: 2 },
  },
  {
    finds: { 'second-thief-unnoticed': /has changed the money of/ },
    // The second thief has time for some 25 channels. One of them must name a barred key that has the money.
    faults: [
      { for: '400ms', stealKey: { member: 'bank', tricks: ['channel'] } },
      { at: '3s', for: '4s', stealKey: { member: 'bank', tricks: ['channel'] } },
    ],
    faultsLast: '7s',
    load: { rate: 1 },
  },
  {
    // The operator cannot debit the thief's deposit, and tries until the run is given up.
    finds: { 'thiefs-deposit-escrowed': /does not end/, 'thiefs-deposit-pledged': /does not end/ },
    // The bank would stop at the thief's first channel. Cut off from the ledger, it goes on taking deposits.
    faults: [
      { for: '2s', lostCalls: { nodes: 'bank', peers: ['v1'], rate: 1 } },
      { stealKey: { member: 'bank', tricks: ['deposit', 'channel'] } },
    ],
    faultsLast: '6s',
    load: { rate: 1 },
  },
  {
    finds: { 'commit-in-two-writes': /v1 made \w+ final, and \w+ later|v1 does not have it/ },
    faults: deathsInWrites('v1', '700ms', '100ms'),
    faultsLast: '5s',
    load: { rate: 2, probes: 10 },
  },
  {
    finds: {
      'votes-written-later': /lacks a vote that it has sent/,
      'journal-pruned-too-far': /lacks a vote that it has sent/,
    },
    faults: [{ for: '50ms', every: '300ms', killAtBoundary: { nodes: 'v4' } }],
    faultsLast: '2500ms',
    network: { validators: 4, delay: '20ms' },
    load: { rate: 1, probes: 15 },
  },
  {
    finds: {
      'block-submitted-before-written': /auditor refuses: store_behind/,
      'transfer-not-kept': /bank has paid vendors what was transferred/,
      'redemption-not-kept': /banks have paid or owe what was received/,
    },
    // The bank is slow, so the auditor has open orders whenever it dies.
    faults: [...deathsInWrites('auditor', '1s'), { slowCalls: { nodes: 'bank', by: '150ms' } }],
    faultsLast: '5s',
    load: { users: 4, rate: 6, blockSize: 1, stock: '6s' },
  },
  {
    finds: {
      'open-sales-forgotten': /nobody tells user-\d|vendor-1 has open sales/,
      'receipt-not-written': /vendor-1 died and lacks the receipt/,
    },
    faults: deathsInWrites('vendor-1', '700ms'),
    faultsLast: '3s',
    load: { rate: 8, blockSize: 2 },
  },
  {
    finds: { 'order-filled-again': /tokens issued, \d+ found/ },
    faults: deathsInWrites('bank', '1s'),
    faultsLast: '6s',
    load: { users: 4, rate: 8, stock: '200ms', blockSize: 2 },
  },
  {
    finds: { 'unit-served-before-written': /till died and lacks payment/ },
    faults: deathsInWrites('till', '900ms'),
    faultsLast: '5s',
    load: { rate: 1, channels: { count: 2, rate: 20, payments: 40, suite: 'xor' } },
  },
  {
    finds: { 'presentation-dated-anew': /auditor finds double_selling/ },
    // Without the validator, sales wait for their verdicts while the till loses its store.
    faults: [
      { for: '1s', pause: { nodes: 'v1' } },
      { at: '600ms', for: '100ms', oldSnapshot: { nodes: 'vendor-1' } },
    ],
    faultsLast: '1500ms',
    load: { rate: 10, blockSize: 1 },
  },
  {
    finds: { 'sale-refused-at-deadline': /vendor-1 has delivered what was settled/ },
    // The link breaks while the auditor writes approvals, and stays down until their deadlines have passed.
    faults: [
      { slowDisk: { nodes: 'auditor', by: '500ms' } },
      { at: '500ms', for: '2s', every: '4s', lostCalls: { nodes: 'auditor', peers: ['vendor-1'], rate: 1 } },
    ],
    faultsLast: '7s',
    load: { users: 4, rate: 20, deadline: '1s' },
  },
  {
    finds: { 'claim-not-repeated': /till lost \d+ in channel/ },
    faults: [{ for: '600ms', every: '900ms', lostCalls: { nodes: 'till', peers: ['bank', 'auditor'], rate: 0.6 } }],
    faultsLast: '6s',
    load: { rate: 1, channels: { count: 6, each: 4, payments: 6, suite: 'xor', window: '15s', client: 'closes-old' } },
  },
  {
    finds: { 'thiefs-refusal-final': /client-\d lost \d+ in channel/ },
    // The thief forwards and refuses about one opening in twelve, so there are many.
    faults: [{ for: '3s', stealKey: { member: 'bank', tricks: [], lies: ['refuse'] } }],
    faultsLast: '3s',
    network: { validators: 2 },
    // The channels outlast the run, because an expiry would return a forgotten deposit.
    load: { rate: 1, channels: { count: 6, each: 8, payments: 2, suite: 'xor', window: '1s', lasts: '1m' } },
  },
  {
    finds: { 'answers-stored-with-gap': /publication \d+ is not final yet/ },
    // Two validators answer late, so the bank stops with answers to later records and none to earlier ones.
    faults: [
      { at: '300ms', for: '850ms', every: '2s', slowCalls: { nodes: 'bank', peers: ['v1', 'v2'], by: '20s' } },
      { at: '1100ms', for: '60ms', every: '2s', restart: { nodes: 'bank' } },
    ],
    faultsLast: '8s',
    network: { validators: 4 },
    load: { users: 10, stock: '100ms', blockSize: 100, probes: 0.5 },
  },
  {
    finds: { 'checks-not-counted': /the verdict on \w+ took \d+ ms/ },
    // The records arrive at once, so that one block can hold several.
    faults: [{ for: '100ms', flood: { by: 'auditor', what: 'forgeries', perSecond: 80 } }],
    faultsLast: '14s',
    network: { validators: 4, processors: 5, delay: '20ms', timeout: '600ms' },
    load: { rate: 3, blockSize: 1, probes: 0.5 },
  },
  {
    finds: { 'sync-with-gap': /v1 ends: store_corrupt/ },
    faults: [{ for: '300ms', every: '500ms', isolate: { nodes: 'v1' } }],
    faultsLast: '8s',
    network: { validators: 4, delay: '10ms', timeout: '100ms', byzantine: { v2: 'lying-peer' } },
    load: { rate: 1, probes: 20 },
  },
  {
    finds: { 'bank-goes-on-behind': /the banks know their publications/ },
    // The ledger stalls, so the lost store's last publication is decided only after the old copy has started.
    faults: [
      {
        at: '200ms',
        for: '3s',
        partition: {
          groups: [
            ['v1', 'v2'],
            ['v3', 'v4'],
          ],
        },
      },
      { at: '900ms', for: '100ms', oldSnapshot: { nodes: 'bank' } },
    ],
    faultsLast: '3500ms',
    network: { validators: 4 },
    load: { users: 4, rate: 12, stock: '200ms' },
  },
  {
    finds: { 'redemption-not-written': /bank died and lacks the redemption/ },
    faults: deathsInWrites('bank', '700ms'),
    faultsLast: '3s',
    load: { rate: 8, blockSize: 1, tokens: 1, stock: '5s' },
  },
  {
    finds: { 'deposit-not-written': /has changed the money of saver/ },
    faults: [
      ...Array.from({ length: 6 }, () => ({ bookByHand: {} })),
      { at: '1s', for: '500ms', slowDisk: { nodes: 'bank', by: '2s' } },
      { at: '1400ms', for: '50ms', powerLoss: { nodes: 'all' } },
    ],
    faultsLast: '1600ms',
    load: { rate: 1, stock: '5s' },
  },
]

/** The seed of the first written schedule. The others follow in their order, so `--trace` and `--timings` work for them. */
export const writtenFrom = 99_999_000

/** By the name of a bug, the seed of its written schedule. */
export const writtenSeeds: Readonly<Record<string, number>> = Object.fromEntries(
  writtenSchedules.flatMap(({ finds }, at) => Object.keys(finds).map(bug => [bug, writtenFrom + at])),
)

/** Returns the written schedule that has this seed, if there is one. */
export function writtenManifest(seed: number): Manifest | undefined {
  const schedule = writtenSchedules[seed - writtenFrom]
  if (!schedule) return undefined
  const { finds, faults, faultsLast = '900ms', network, load } = schedule
  const [name] = Object.keys(finds)
  return manifestSchema.parse({
    name,
    title: name,
    network: { validators: 1, delay: '5ms', ...network },
    load: { users: 2, vendors: 1, rate: 20, probes: 1, deadline: '3s', ...load },
    phases: { warmUp: '300ms', faults: faultsLast, settle: '200ms', rest: '100ms' },
    faults,
  })
}
