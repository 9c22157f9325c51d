// Each fault that an experiment can inject, with its keys, their defaults and their meanings. Editors and
// docs/reference/experiment-files.md show these descriptions.
//
// To add a fault:
// - Declare its name and keys here, and run `npm run docs`.
// - In testnet/experiments/runner/faults/, export under its name how it begins and ends. Simulated runs use the same
//   code. A fault that holds a state only names that state: see testnet/network/intended.ts.
// - If an engine cannot produce it, say so in testnet/experiments/support.ts. If it is over at once, list it in
//   testnet/experiments/runner/schedule.ts, and if validators alone can have it, in scope.ts.
// - Tell the checks. If it keeps validators apart: `parting` in testnet/experiments/checkers/healing.ts, and
//   semantics.ts. If it kills a process: `crashing` in testnet/experiments/checkers/stores.ts. If it sets a store back:
//   `harmsStores` in testnet/search/checks/stores.ts.
// - Add an experiment that uses it to testnet/experiments/library/, with an `expect` and an `about` of 201 to 899
//   characters.
// - Run it in testnet/simulated/experiment.slow.test.ts, or in runner/real-faults.slow.test.ts if it cannot be simulated.
//   If it needs other keys than `nodes`, add them to parse.test.ts.
// - If searches are to draw it, add it to the usual faults or to a fault profile in testnet/search/profiles/.
import * as z from 'zod'
import { shapes } from '../../network/fault-proxy/topology.ts'
import { duration, flag, named, oneOrMore, optional, rules, share, signedDuration, whole } from './values.ts'

/** What each sender can flood with. */
export const floodsBy = {
  auditor: ['records', 'forgeries', 'claims', 'garbage'],
  user: ['requests', 'forgeries'],
  stranger: ['connections', 'identities', 'requests'],
} as const

/** How a thief misuses the key of an auditor, and that of a bank. `stealKey` below explains each trick. */
export const auditorTricks = ['ahead', 'again', 'unsigned', 'madeUp'] as const
export const bankTricks = ['deposit', 'debit', 'issue', 'mint', 'refund', 'channel'] as const

const thiefTricks = [...auditorTricks, ...bankTricks] as const
export type Trick = (typeof thiefTricks)[number]

export const thiefLies = ['refuse', 'repeat', 'confirm', 'deny'] as const

const process = /^(v\d+|bank(-2)?|auditor(-\d+)?|vendor-\d+|till|client-\d+|leader|validators|all)$/
const processes = oneOrMore(named(process, 'a process, such as v1'), 'processes')
const validator = named(/^(v\d+|leader)$/, 'a validator, such as v1, or leader')
const validators = oneOrMore(validator, 'validators')
const numberedValidator = named(/^v\d+$/, 'a validator, such as v5')
const numberedValidators = oneOrMore(numberedValidator, 'validators by number', 0)
const members = oneOrMore(named(/^(bank(-2)?|auditor(-\d+)?)$/, 'a bank or an auditor'), 'banks and auditors')
const party = (names: RegExp, others: string) =>
  named(names, `bank, bank-2, auditor, auditor-2, or ${others}, such as vendor-1`)

const nodes = processes.describe('The processes that the fault hits.')
const peers = optional(processes, 'Only packets to or from these are hit.', 'all')
const links = z
  .union([
    z.literal('all'),
    z.strictObject({ of: validators }),
    z.strictObject({ between: z.tuple([validator, validator]) }),
  ])
  .prefault('all')
  .meta({ title: 'links', description: 'The links that the fault hits.' })

export const topology = z
  .union([z.enum(shapes), z.array(z.tuple([numberedValidator, numberedValidator]))])
  .meta({ title: 'topology' })

const storeLoss = {
  nodes,
  rejoin: z
    .boolean()
    .default(true)
    .describe('Validators get `node rejoin` before they start, and banks and auditors recover.'),
  without: optional(z.enum(['bank', 'bank-2']), 'An auditor recovers without asking this bank.'),
}

const action = <Keys extends z.ZodRawShape>(meaning: string, keys: Keys) => z.strictObject(keys).describe(meaning)

/** A fault that has no keys. */
const plain = (meaning: string) => action(meaning, {}).transform(() => ({}))

/** The actions by name. Each fault has exactly one. */
export const actions = {
  // network
  delay: action('Links take longer.', {
    links,
    by: duration.describe('The added delay.'),
    jitter: duration.prefault('0ms').describe('How much the delay varies, up and down; at most `by`.'),
  }),
  throttle: action('Links carry less.', { links, kilobytesPerSecond: whole(1).describe('What each link carries.') }),
  loss: action(
    'Packets are lost, and TCP sends them again, so the loss shows only as delay. A lost packet comes a round trip later if more packets follow it, and otherwise after 200 ms, doubled with each further loss. Everything behind it waits. Only the search of consensus loses, duplicates and reorders whole messages.',
    { links, rate: z.number().min(0).max(0.9).describe('The share of packets. To lose more, cut the link.') },
  ),
  reset: action('Connections break once.', { links }),
  halfOpen: action('Connections stay open, and carry nothing.', { links }),
  flap: action('Links are down and up by turns.', {
    links,
    down: duration.describe('How long they are down.'),
    up: duration.describe('How long they are up.'),
  }),
  cut: action('Nothing gets through in one direction.', {
    from: validators.describe('The senders.'),
    to: validators.describe('The receivers.'),
  }),
  partition: action('Each group of validators hears only itself.', {
    groups: z.array(z.array(validator)).min(1).describe('Lists of validators. A validator in no list is isolated.'),
  }),
  isolate: action('Validators are cut off from all others.', { nodes: validators.describe('Who is cut off.') }),
  bridge: action('Two sides are cut off from each other, but some validators reach both.', {
    via: validators.describe('Those that reach both sides.'),
    sides: z.tuple([z.array(validator), z.array(validator)]).describe('Two lists of validators.'),
  }),
  topology: action('Only the links of a graph remain between the validators. Clients still reach all of them.', {
    graph: topology.describe('The links that remain, as in `network.topology`. They need not connect all validators.'),
  }),
  // Once it is read, this `every` is called `looksEvery`, because each fault has an `every` of its own.
  followLeader: action('Whichever validator leads is cut off.', {
    every: duration.prefault('500ms').describe('How often the fault looks up the leader.'),
  }).transform(({ every }): { readonly looksEvery: number } => ({ looksEvery: every })),
  lostCalls: action('Packets to or from processes, HTTP included, break their connection.', {
    nodes,
    peers,
    rate: share.describe('The probability for each packet.'),
  }),
  slowCalls: action('Packets to or from processes, HTTP included, are late.', {
    nodes,
    peers,
    by: duration.describe('The longest delay of a packet.'),
  }),
  // processes
  kill: action('Processes get kill -9, and start again when the fault ends.', { nodes }),
  killAtBoundary: action('A process dies at one of its writes or sends, which the seed chooses.', { nodes }),
  pause: action('Processes get SIGSTOP, and go on when the fault ends.', { nodes }),
  restart: action('Processes stop gracefully, and start again.', {
    nodes,
    rolling: flag.describe('They restart in turn, each once the validator before it votes again.'),
  }),
  takeover: action(
    'A standby serves in the place of a bank or an auditor until the fault ends. The run needs PostgreSQL, and keeps the stores of all banks and auditors there, where faults of disks and stores do not reach them.',
    {
      nodes: members.describe('Who is replaced.'),
      by: z.enum(['kill', 'pause']).default('kill').describe('How the serving process fails.'),
    },
  ),
  slowCpu: action('Processes compute slowly.', { nodes, share: share.default(0.2).describe('Their part of a core.') }),
  littleHeap: action('Processes have little memory.', { nodes, megabytes: whole(16).describe('The size of a heap.') }),
  noDescriptors: action('Processes have few file descriptors.', { nodes, limit: whole(16).describe('How many.') }),
  // disks
  powerLoss: action("What was not synced is gone. A real run needs root to shut down the store's image.", { nodes }),
  tornTail: action("The end of a validator's log is half written.", {
    nodes: validators.describe('Whose store is hit.'),
  }),
  flipBit: action("A bit flips in a validator's store.", {
    nodes: validators.describe('Whose store is hit.'),
    file: z.enum(['any', 'log', 'table', 'manifest', 'current']).default('any').describe('The kind of LevelDB file.'),
  }),
  diskFull: action('No space is left. A real run needs root.', { nodes }),
  ioError: action('Writes fail. In a real run, which needs root, reads fail too.', { nodes }),
  slowDisk: action('Writes wait while the process goes on. The fault ends with its last wait. A real run needs root.', {
    nodes,
    by: duration.describe(
      'The longest wait. A real process cannot be killed during a wait, and another fault of that disk can hold up the whole run, so keep this below 5s beside such faults.',
    ),
  }),
  copyStore: action('The process stops for a copy of its store, which a later `oldSnapshot` uses.', { nodes }),
  oldSnapshot: action(
    'An old copy replaces the store: that of the last `copyStore`, or one from the warm-up.',
    storeLoss,
  ),
  wipe: action('The store is emptied.', storeLoss),
  hideTransfers: plain('Tills delete the transfers that they have received, and so cannot show them in a recovery.'),
  restartWallets: plain("Honest users' wallets are closed in the middle of their work, and opened again."),
  failWallets: plain("The stores of honest users' wallets fail every few writes, before or after the write is done."),
  oldWallet: plain('Old copies of wallets are asked to pay.'),
  restoreWallets: plain('Honest users back up their wallets, and restore them when the fault ends.'),
  // clocks
  clockSkew: action('Clocks are off.', { nodes, by: signedDuration.describe('How far, such as `-300ms`.') }),
  clockJump: action('Clocks jump.', { nodes, by: signedDuration.describe('How far, such as `+5s`.') }),
  clockDrift: action('Clocks run fast or slow.', {
    nodes,
    rate: z.number().min(-0.5).max(0.5).describe('At 0.01, a clock gains 10 ms each second.'),
  }),
  // parties
  flood: action('A sender floods the network.', {
    by: z.enum(['auditor', 'user', 'stranger']).describe('The sender.'),
    what: optional(
      z.enum([...new Set(Object.values(floodsBy).flat())]),
      'An auditor sends tangled `records`, `forgeries` that are slow to check, `claims` on channels, or `garbage`. A user sends signed `requests` to tills and auditors, or `forgeries`: payments of 50 forged tokens, at most two at once, through the first auditor. Only `vendor-2` takes them unchecked. A stranger opens `connections` to validators, dials them with a record under made-up `identities`, or sends unsigned `requests`.',
      "the sender's first kind",
    ),
    perSecond: whole(1).default(200).describe('How many it sends.'),
    signer: optional(z.enum(['bank', 'auditor', 'probe-1']), 'This member signs the claims, which spend its budget.'),
  }),
  revoke: action('The authority revokes a party, which goes on for as long as it can.', {
    member: party(
      /^((bank|auditor)(-2)?|flooder|vendor-\d+|till|client-\d+|user-1)$/,
      'a vendor, the till, a client or user-1',
    ).describe('Who is revoked.'),
  }),
  renew: action('A party gets a new certificate for the same key, and restarts.', {
    member: party(/^((bank|auditor)(-2)?|vendor-\d+|till|client-\d+)$/, 'a vendor, the till or a client').describe(
      'Who gets it.',
    ),
    validFor: optional(duration, 'How long the new certificate is valid.', 'a month'),
  }),
  admit: action('A party is admitted with a new key, and restarts with it. `user-1` gets a second wallet instead.', {
    member: party(/^((bank|auditor)(-2)?|vendor-\d+|user-1)$/, 'a vendor or user-1').describe('Who is admitted.'),
  }),
  stealKey: action("A thief uses a member's key. When the fault ends, the key is revoked and replaced.", {
    member: z.enum(['bank', 'bank-2', 'auditor', 'auditor-2']).describe('Whose key is stolen.'),
    tricks: z
      .array(z.enum(thiefTricks))
      .default([...thiefTricks])
      .describe(
        "What the thief signs; it ignores tricks that do not fit the member's role. As an auditor, it submits a payment `ahead` of the auditor, an earlier one `again`, an `unsigned` one, or `madeUp` tokens. As a bank's operator, it books a `deposit` or a `debit`, or has the bank `issue` tokens. As a bank, it signs records that `mint` or `refund` tokens, or open a `channel` without escrow.",
      ),
    accomplice: flag.describe('A vendor brings an auditor approvals and transfers that the thief has signed.'),
    bait: flag.describe('After the revocation, a user takes payments that the thief has approved to an honest till.'),
    lies: z
      .array(z.enum(thiefLies))
      .default([])
      .describe('The thief answers calls to the member: it may `refuse`, `repeat` an old reply, `confirm` or `deny`.'),
    lingers: optional(duration, 'How long the thief still answers calls after the member has its new key.'),
  }),
  changeBank: action('A party uses the other bank until the fault ends.', {
    party: named(/^(users|auditor(-\d+)?|vendor-\d+|till)$/, 'users, an auditor, a vendor or the till').describe(
      'Who changes.',
    ),
  }),
  changeAuditor: plain('Honest users use the next auditor until the fault ends.'),
  bookByHand: plain("The bank's operator opens accounts, replaces keys, deposits and debits, and keeps no list of it."),
  emptyAccounts: plain("The operator debits honest users' balances, and deposits them again when the fault ends."),
  remove: action('The authority ends a membership permanently. Customers of a removed bank move to the first bank.', {
    member: z.enum(['bank-2', 'auditor-2', 'auditor-3', 'auditor-4']).describe('Who is removed.'),
    lastStatement: optional(
      z.enum(['early', 'late']),
      "When auditors get a bank's last statement: at its removal, or after all faults.",
      'never',
    ),
  }),
  join: action('An auditor that genesis does not know is admitted and started, and a new user pays through it.', {
    member: z.enum(['auditor-2', 'auditor-3', 'auditor-4']).describe('Who joins.'),
  }),
  // epochs, pruning and snapshots
  changeValidators: action(
    'A charter changes the validators or the protocol version. If it finds no quorum, it waits for one.',
    {
      add: numberedValidators
        .prefault([])
        .describe(
          'Number them after those of genesis. They run as non-voting nodes from the warm-up on, so faults may name them.',
        ),
      remove: numberedValidators.prefault([]).describe('They keep running, but no rule expects them to catch up.'),
      rules: optional(rules, 'The protocol version that it switches on.'),
    },
  ),
  replaceAuthority: action(
    'A charter names a new authority. It renews the members, and a round renews the customers.',
    {
      cutOff: flag.describe('Certificates of earlier authorities stop counting at once.'),
      lost: flag.describe("The new authority has no copy of the earlier one's folder."),
    },
  ),
  prune: action('Validators stop, drop expired tokens, and start again. Spare one honest validator as an archive.', {
    nodes: numberedValidators.describe('Whose store is pruned.'),
    keep: duration.describe('How long after their expiry tokens stay. Only a short `tokenLife` lets any expire.'),
  }),
  restore: action('Validators get their ledger from a snapshot, and keep their journal. Spare one as an archive.', {
    nodes: numberedValidators.describe('Whose ledger is restored.'),
    from: numberedValidator.describe('Whose snapshot they get.'),
    keep: optional(duration, 'The snapshot is pruned as by `prune`.', 'it is whole'),
  }),
} as const
