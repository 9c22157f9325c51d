// The schema of an experiment file: the network, the load, timed faults and expectations. Both engines read it, and
// docs/reference/experiment-files.md says which engine supports which fault. Times are milliseconds here, and have a
// unit in the file ("250ms", "5s", "2m").
import * as z from 'zod'
import { unitsMs } from '../../../cli/terminal/durations.ts'
import { adversaryNames } from '../../../consensus/adversaries/index.ts'
import { channelLimits } from '../../../node/common/channel/limits.ts'
import { lockSuites } from '../../../proto/channel/terms.ts'
import { newestRules } from '../../../proto/charter/charter.ts'
import { limits } from '../../../proto/limits.ts'
import { dishonestClients, dishonestVendors } from '../../load/dishonest/index.ts'
import { bandwidthForm, bandwidthPattern } from '../../network/relay/geography.ts'

/** A time, rounded to so many parts of a millisecond. */
const durationIn = (parts: number) =>
  z
    .string()
    .regex(/^\d+(\.\d+)?(ms|s|m|h)$/, 'a time with its unit, such as 250ms, 5s or 2m')
    .transform(text => {
      const [, count, unit] = /^([\d.]+)(\w+)$/.exec(text)!
      return Math.round(Number(count) * unitsMs[unit!]! * parts) / parts
    })
    .describe('time')

const duration = durationIn(1)

/** A time that may be negative, such as a clock's skew. */
const signedDuration = z
  .string()
  .regex(/^[+-]?\d+(\.\d+)?(ms|s|m|h)$/, 'a time with sign and unit, such as +5s or -300ms')
  .transform(text => {
    const [, sign, count, unit] = /^([+-]?)([\d.]+)(\w+)$/.exec(text)!
    return Math.round(Number(count) * unitsMs[unit!]!) * (sign === '-' ? -1 : 1)
  })
  .describe('signed time')

const share = z.number().min(0).max(1)

/** v1 … v31, bank, bank-2, auditor, auditor-2 …, vendor-1 …, till, client-1 …; `leader` is the leader of the moment, `validators` and `all` stand for many. */
const target = z
  .string()
  .regex(/^(v\d+|bank(-2)?|auditor(-\d+)?|vendor-\d+|till|client-\d+|leader|validators|all)$/, 'a process, such as v1')
const validator = z.string().regex(/^(v\d+|leader)$/, 'a validator, such as v1, or leader')
const targets = z.union([target.transform(name => [name]), z.array(target).min(1)])
const validators = z.union([validator.transform(name => [name]), z.array(validator).min(1)])

const member = z.string().regex(/^(bank(-2)?|auditor(-\d+)?)$/, 'a bank or an auditor')
const numberedValidator = z.string().regex(/^v\d+$/, 'a validator, such as v5')
const namedValidators = z.union([numberedValidator.transform(name => [name]), z.array(numberedValidator)])
const rules = z.number().int().min(1).max(newestRules)

/** Selects links between validators, in both directions: all links, those of some validators, or that of one pair. */
const links = z
  .union([
    z.literal('all'),
    z.strictObject({ of: validators }),
    z.strictObject({ between: z.tuple([validator, validator]) }),
  ])
  .default('all')

const party = (names: RegExp, others: string) =>
  z.strictObject({
    member: z.string().regex(names, `bank, bank-2, auditor, auditor-2, or ${others}, such as vendor-1`),
  })

const storeLoss = z.strictObject({
  nodes: targets,
  rejoin: z.boolean().default(true),
  /** An auditor recovers without asking this bank. */
  without: z.enum(['bank', 'bank-2']).optional(),
})

/** For a fault that has no options. */
const plain = z.strictObject({}).transform(() => ({}))

/** What each sender can flood with. */
export const floodsBy = {
  auditor: ['records', 'forgeries', 'claims', 'garbage'],
  user: ['requests'],
  stranger: ['connections', 'identities', 'requests'],
} as const

/**
 * How a thief misuses an auditor's key: its token block holds a payment before the auditor's block does, an earlier
 * payment, a payment without its signature, or made-up tokens.
 */
export const auditorTricks = ['ahead', 'again', 'unsigned', 'madeUp'] as const

/**
 * How a thief misuses a bank's key: as the operator, it books deposits and debits or orders tokens; as the bank, it
 * signs publications, returns, or channels without escrow.
 */
export const bankTricks = ['deposit', 'debit', 'issue', 'mint', 'refund', 'channel'] as const

const thiefTricks = [...auditorTricks, ...bankTricks] as const
export type Trick = (typeof thiefTricks)[number]

/** A thief answers a request with an error, with the reply to an earlier one, with a made-up yes, or with a made-up no. */
export const thiefLies = ['refuse', 'repeat', 'confirm', 'deny'] as const

/** The actions by name. Each fault has exactly one. */
const actions = {
  // network
  delay: z.strictObject({ links, by: duration, jitter: duration.default(0) }),
  throttle: z.strictObject({ links, kilobytesPerSecond: z.number().int().min(1) }),
  /** The rate is capped, because a higher one amounts to a cut link, which is a fault of its own. */
  loss: z.strictObject({ links, rate: z.number().min(0).max(0.9) }),
  reset: z.strictObject({ links }),
  halfOpen: z.strictObject({ links }),
  flap: z.strictObject({ links, down: duration, up: duration }),
  /** One direction only. */
  cut: z.strictObject({ from: validators, to: validators }),
  /** Splits the validators into groups. A validator in no group is isolated. */
  partition: z.strictObject({ groups: z.array(z.array(validator)).min(1) }),
  isolate: z.strictObject({ nodes: validators }),
  /** Cuts two sides off from each other. The validators in `via` still reach both. */
  bridge: z.strictObject({ via: validators, sides: z.tuple([z.array(validator), z.array(validator)]) }),
  /**
   * Isolates the current leader, and looks up the leader again at an interval. The file calls that interval `every`;
   * here it is `looksEvery`, because every fault has an `every` of its own.
   */
  followLeader: z
    .strictObject({ every: duration.default(500) })
    .transform(({ every }): { readonly looksEvery: number } => ({ looksEvery: every })),
  /** Each packet to or from these processes, HTTP or not, breaks its connection with this probability. `peers` limits it to packets to or from those. */
  lostCalls: z.strictObject({ nodes: targets, peers: targets.optional(), rate: share }),
  /** Delays each packet to or from these processes by up to `by`. */
  slowCalls: z.strictObject({ nodes: targets, peers: targets.optional(), by: duration }),
  // processes
  kill: z.strictObject({ nodes: targets }),
  /** Kills a process at a write or a send that the seed chooses. */
  killAtBoundary: z.strictObject({ nodes: targets }),
  pause: z.strictObject({ nodes: targets }),
  /** Stops processes gracefully and starts them again: all at once, or one after the other if `rolling`. */
  restart: z.strictObject({ nodes: targets, rolling: z.boolean().default(false) }),
  /** A standby serves in the place of a bank or an auditor, until the fault ends. */
  takeover: z.strictObject({
    nodes: z.union([member.transform(name => [name]), z.array(member).min(1)]),
    by: z.enum(['kill', 'pause']).default('kill'),
  }),
  slowCpu: z.strictObject({ nodes: targets, share: share.default(0.2) }),
  littleHeap: z.strictObject({ nodes: targets, megabytes: z.number().int().min(16) }),
  noDescriptors: z.strictObject({ nodes: targets, limit: z.number().int().min(16) }),
  // disks
  powerLoss: z.strictObject({ nodes: targets }),
  tornTail: z.strictObject({ nodes: validators }),
  flipBit: z.strictObject({
    nodes: validators,
    file: z.enum(['any', 'log', 'table', 'manifest', 'current']).default('any'),
  }),
  diskFull: z.strictObject({ nodes: targets }),
  ioError: z.strictObject({ nodes: targets }),
  /** Delays each write by up to `by`, while the process keeps running. */
  slowDisk: z.strictObject({ nodes: targets, by: duration }),
  oldSnapshot: storeLoss,
  wipe: storeLoss,
  /** Tills delete the transfers that they have received so far, so they cannot show them in a recovery. */
  hideTransfers: plain,
  restartWallets: plain,
  failWallets: plain,
  oldWallet: plain,
  /** Users back up their wallets when the fault begins, and restore them when it ends. */
  restoreWallets: plain,
  // clocks
  clockSkew: z.strictObject({ nodes: targets, by: signedDuration }),
  clockJump: z.strictObject({ nodes: targets, by: signedDuration }),
  /** Makes clocks run fast or slow: at a rate of 0.01, a clock gains 10 ms each second. */
  clockDrift: z.strictObject({ nodes: targets, rate: z.number().min(-0.5).max(0.5) }),
  // parties
  flood: z.strictObject({
    by: z.enum(['auditor', 'user', 'stranger']),
    /** Defaults to the sender's first kind in `floodsBy`. */
    what: z.enum([...new Set(Object.values(floodsBy).flat())]).optional(),
    perSecond: z.number().int().min(1).default(200),
    /** Claims are signed with this member's key, and spend its budget. */
    signer: z.enum(['bank', 'auditor', 'probe-1']).optional(),
  }),
  revoke: party(
    /^((bank|auditor)(-2)?|flooder|vendor-\d+|till|client-\d+|user-1)$/,
    'a vendor, the till, a client or user-1',
  ),
  /** Gives the member a new certificate for the same key, and restarts it. */
  renew: party(/^((bank|auditor)(-2)?|vendor-\d+|till|client-\d+)$/, 'a vendor, the till or a client').extend({
    /** How long the new certificate is valid; a month by default. */
    validFor: duration.optional(),
  }),
  /** The member is admitted with a new key, and started again with it. */
  admit: party(/^((bank|auditor)(-2)?|vendor-\d+|user-1)$/, 'a vendor or user-1'),
  /** A thief uses the key of a bank or an auditor. When the fault ends, the key is revoked and replaced. */
  stealKey: z.strictObject({
    member: z.enum(['bank', 'bank-2', 'auditor', 'auditor-2']),
    /** The thief ignores tricks that do not fit the member's role. */
    tricks: z.array(z.enum(thiefTricks)).default([...thiefTricks]),
    /** A vendor brings an auditor approvals and transfers that the thief has signed. */
    accomplice: z.boolean().default(false),
    /** The thief makes payments look approved, and a user takes them to an honest till after the revocation. */
    bait: z.boolean().default(false),
    /** The thief gets the calls to the member, and answers some of them itself. */
    lies: z.array(z.enum(thiefLies)).default([]),
    /** How long the thief still intercepts calls after the member has restarted with its new key. */
    lingers: duration.optional(),
  }),
  /** The party switches to the other bank, and back when the fault ends. */
  changeBank: z.strictObject({
    party: z.string().regex(/^(users|auditor(-\d+)?|vendor-\d+|till)$/, 'users, an auditor, a vendor or the till'),
  }),
  /** Honest users switch to the next auditor, and back when the fault ends. */
  changeAuditor: plain,
  /** Honest users have no money at their banks until the fault ends. */
  emptyAccounts: plain,
  /** The authority ends a membership for good. Customers of a removed bank switch to the first bank. */
  remove: z.strictObject({
    member: z.enum(['bank-2', 'auditor-2', 'auditor-3', 'auditor-4']),
    /** When auditors get a bank's last statement: at its removal, or after all faults. Left out, they never do. */
    lastStatement: z.enum(['early', 'late']).optional(),
  }),
  /** An auditor that genesis does not know is admitted, gets an account, and starts for the first time. */
  join: z.strictObject({ member: z.enum(['auditor-2', 'auditor-3', 'auditor-4']) }),
  // epochs, pruning and snapshots
  /** Submits one charter. Added validators run as standbys from the warm-up on, and removed ones never return. */
  changeValidators: z.strictObject({
    add: namedValidators.default([]),
    remove: namedValidators.default([]),
    rules: rules.optional(),
  }),
  /** Stops each node, prunes the tokens that expired more than `keep` ago, and restarts it. */
  prune: z.strictObject({ nodes: namedValidators, keep: duration }),
  /** Restores each node's ledger from a snapshot of `from`. The node keeps its own journal. */
  restore: z.strictObject({ nodes: namedValidators, from: numberedValidator, keep: duration.optional() }),
} as const

export type ActionName = keyof typeof actions
export const actionNames = Object.keys(actions) as readonly ActionName[]

type Actions = { readonly [Name in ActionName]: z.infer<(typeof actions)[Name]> }
/** What a fault does. */
export type Action = { readonly [Name in ActionName]: { readonly action: Name } & Actions[Name] }[ActionName]

/** A fault of the fault phase. Times count from the beginning of that phase. */
export type Fault = {
  readonly at: number
  /** Without a duration, a momentary fault ends at once, and any other lasts until it repeats or the phase ends. */
  readonly lasts: number | undefined
  /** The fault repeats at this interval until the phase ends. */
  readonly every: number | undefined
} & Action

const faultFields = { at: duration.default(0), for: duration.optional(), every: duration.optional() }

const fault = z
  .strictObject({
    ...faultFields,
    ...(Object.fromEntries(Object.entries(actions).map(([name, schema]) => [name, schema.optional()])) as {
      [Name in ActionName]: z.ZodOptional<(typeof actions)[Name]>
    }),
  })
  .transform((given, context): Fault => {
    const named = actionNames.filter(name => given[name] !== undefined)
    if (named.length !== 1)
      context.addIssue({
        code: 'custom',
        message: `one of ${actionNames.join(', ')}; ${named.length === 0 ? 'none is named' : `not ${named.length}`}`,
      })
    const [name] = named
    const { at, for: lasts, every } = given
    return { at, lasts, every, action: name, ...given[name!] } as Fault
  })

const adversary = z.enum([...adversaryNames] as [string, ...string[]])
const byzantine = z
  .record(
    z.string().regex(/^v\d+$/, 'a validator, such as v4'),
    z.union([
      adversary,
      z
        .object({
          name: adversary.optional(),
          /**
           * An alternative to `name`: a module whose default export builds the adversary from the other keys of this
           * entry.
           */
          file: z.string().min(1).optional(),
          /** The validator is honest until this time in the fault phase. By default it misbehaves from the start. */
          from: duration.optional(),
        })
        .catchall(z.union([duration, z.string(), z.number(), z.boolean()])),
    ]),
  )
  .default({})

const region = z.string().regex(/^[a-z][a-z0-9-]*$/, 'a region, such as us-east-1')
const resident = z
  .string()
  .regex(
    /^(v\d+|bank(-2)?|auditor(-\d+)?|vendor-\d+|till|client-\d+|users|user-\d+)$/,
    'a party, such as v1, bank or users',
  )

const network = z
  .strictObject({
    /** `consensus` runs the validators alone, in a simulation. Left out, the whole system runs. */
    scope: z.enum(['system', 'consensus']).optional(),
    validators: z.number().int().min(1).max(limits.validators).default(4),
    /** Every party has an account at each bank, and uses one bank as its own. */
    banks: z.number().int().min(1).max(2).default(1),
    auditors: z.number().int().min(1).max(4).default(1),
    /** The version of the rules in genesis. Left out, the newest. */
    rules: rules.optional(),
    /** The view timeout. */
    timeout: duration.default(1_000),
    /** The delay and jitter of every link, apart from faults. */
    delay: duration.default(0),
    jitter: duration.default(0),
    /** The bandwidth of every link, apart from faults; unlimited by default. */
    kilobytesPerSecond: z.number().int().min(1).optional(),
    /** Regions, or each region with its parties. Validators that are not named are dealt out over the regions in turn. */
    regions: z.union([z.array(region).min(1), z.record(region, z.array(resident))]).optional(),
    /** Round trips from region to region. They add to those that ship, and take precedence. */
    roundTrips: z.record(region, z.record(region, duration)).optional(),
    /** What each validator can send to all others together; unlimited by default. */
    bandwidth: z.string().regex(bandwidthPattern, bandwidthForm).optional(),
    /**
     * In a simulation, the number of processors that all processes share. By default, computing takes no virtual time.
     */
    processors: z.number().int().min(1).max(128).optional(),
    /** In a simulation, how long a synced write takes. Left out, 1.5 ms. */
    syncTime: durationIn(1_000).optional(),
    /** How long tokens can be spent; they expire after twice that time, and the bank keeps the money after three times. Left out, weeks. */
    tokenLife: duration.optional(),
    /**
     * The longest deadline that a payment may have. A party that has lost its store waits this long for payments that
     * it may have forgotten.
     */
    paymentTime: duration.default(600_000),
    /** What the records of one certificate may add to the ledger in a day (E8). Left out, 64 GB. */
    bytesPerDay: z.number().int().min(1).max(limits.clientBytesPerDay).optional(),
    /** Validators that are adversaries from the start, and what they do. */
    byzantine,
  })
  .prefault({})

const behaviours = <Name extends string>(dishonest: Readonly<Record<Name, unknown>>) =>
  z.enum<readonly ('honest' | Name)[]>(['honest', ...(Object.keys(dishonest) as Name[])])

/** Clients that pay one vendor, the till, unit by unit through channels. */
const channels = z.strictObject({
  /** Clients, each with one channel at a time. */
  count: z.number().int().min(1).max(32).default(3),
  /** More clients, honest ones, which keep the till busy with BLS locks. */
  crowd: z.number().int().min(0).max(64).default(0),
  /** How many channels each client opens, one after the other. */
  each: z.number().int().min(1).max(8).default(1),
  /** Payments per second of each client. */
  rate: z.number().positive().max(100).default(10),
  /** Payments of a channel, at most. */
  payments: z.number().int().min(2).max(10_000).default(20),
  /** How many payments a client may make before their units arrive. It risks that many units. */
  ahead: z.number().int().min(1).max(channelLimits.ahead).default(1),
  /** Money of one payment, in minor units. */
  unit: z.number().int().min(1).max(1_000_000).default(5),
  suite: z.enum(Object.keys(lockSuites) as [keyof typeof lockSuites]).default('schnorr'),
  /** How long the till may answer a close of the client. */
  window: duration.default(2_000),
  /** The time from agreeing on a channel to its expiry. */
  lasts: duration.default(30_000),
  client: behaviours(dishonestClients).default('honest'),
  vendor: behaviours(dishonestVendors).default('honest'),
})

const load = z
  .strictObject({
    users: z.number().int().min(1).max(200).default(4),
    vendors: z.number().int().min(1).max(16).default(2),
    /** Payments per second, of all users together. */
    rate: z.number().positive().max(2_000).default(10),
    /** Tokens of a payment, at most. */
    tokens: z.number().int().min(1).max(limits.paymentTokens).default(3),
    /**
     * Users start with enough tokens for this time, and then order more. By default they have enough for the whole run.
     */
    stock: duration.optional(),
    /** How long a payment may be presented: by default longer than a service takes to restart. */
    deadline: duration.default(20_000),
    /** W0 of the auditors. */
    blockSize: z.number().int().min(1).max(1_024).default(20),
    /** Share of the payments that cheat, by what they do. */
    cheats: z
      .strictObject({
        doubleSpend: share.default(0),
        altered: share.default(0),
        forged: share.default(0),
        /** The vendor presents the payment twice. */
        doubleSelling: share.default(0),
        /** The same tokens at two vendors, through two auditors, at once. */
        twoVendors: share.default(0),
      })
      .prefault({}),
    /** Forged tokens in a forged payment, at most; left out, one. Each names a publication of its own. */
    forgeries: z
      .number()
      .int()
      .min(1)
      .max(limits.blockGroups - 1)
      .optional(),
    /**
     * Share of the purchases after which the user returns a token to the bank. A cheating user returns one that it has
     * spent.
     */
    returns: share.default(0),
    /** Share of the honest payments that another auditor intercepts and puts into its own token blocks. */
    thefts: share.default(0),
    /** Share of the honest purchases at a vendor that signs a refusal, and presents the payment all the same. */
    swindles: share.default(0),
    /** Banks issue tokens of their base value times a power of two, and users pay with a mix of them. */
    denominations: z.boolean().default(false),
    /** Share of the delivered purchases of honest users that their vendor refunds, whole or in part. */
    refunds: share.default(0),
    /**
     * Token blocks per second from probes: clients that submit directly to the ledger and record its answers. 0 for
     * none.
     */
    probes: z.number().min(0).max(100).default(4),
    /** Left out, there are none. */
    channels: channels.optional(),
  })
  .prefault({})

export const invariantIds = [
  'I1',
  'I2',
  'I3',
  'I4',
  'I5',
  'I6',
  'I7',
  'I8',
  'I9',
  'I10',
  'I11',
  'I12',
  'I13',
  'I15',
  'I16',
  'L1',
  'F1',
] as const
/** I1 to I16 as docs/reference/experiment-files.md lists them; L1: the spends of every token are linearizable; F1: channels are fair. */
export type InvariantId = (typeof invariantIds)[number]

const expect = z
  .strictObject({
    /** Invariants that this experiment is made to break: it passes if the checker reports them. */
    broken: z.array(z.enum(invariantIds)).default([]),
    /** Invariants that depend on those in `broken`, and may or may not break with them. */
    mayBreak: z.array(z.enum(invariantIds)).optional(),
    /** The minimum number of tokens with each verdict. */
    verdicts: z.partialRecord(z.enum(['11', '01', '10', '00']), z.number().int().min(0)).default({}),
    /**
     * Whether the ledger stalls in the fault phase: it decides nothing for longer than f dead leaders can explain,
     * which is (f + 2) view timeouts plus the redial cap.
     */
    stalls: z.boolean().optional(),
    /** The minimum number of delivered payments. */
    delivered: z.number().int().min(0).optional(),
    /** The longest time allowed from the end of the faults to the next verdict. */
    recoversIn: duration.optional(),
    /** The minimum ratio of tokens decided per second during the faults to tokens spent per second before them. */
    rateKept: share.optional(),
    /** Minimum counts over all channels. */
    channels: z
      .strictObject({
        /** Settled channels, by who closed them. */
        settled: z.partialRecord(z.enum(['joint', 'vendor', 'client', 'expiry']), z.number().int().min(1)).default({}),
        /** Channels that the client closed at an earlier payment than the till then proved. */
        contested: z.number().int().min(1).optional(),
        /** Refusals, by error code. */
        refused: z
          .record(z.string().regex(/^[a-z_]+$/, 'a code, such as bad_proof'), z.number().int().min(1))
          .default({}),
        /** Units that arrived. */
        served: z.number().int().min(1).optional(),
        /** The exact reputation that every client must have at the bank in the end. */
        reputation: z.number().int().min(0).max(100).optional(),
      })
      .optional(),
  })
  .prefault({})

/** The schema of an experiment file. */
export const manifestSchema = z.strictObject({
  name: z.string().regex(/^[a-z0-9][a-z0-9-]{0,62}$/, 'small letters, digits and dashes'),
  title: z.string().min(1).max(120),
  /** What is tried, and what is to be learnt from it. */
  about: z.string().default(''),
  network,
  load,
  phases: z
    .strictObject({
      warmUp: duration.default(2_000),
      faults: duration.default(10_000),
      settle: duration.default(3_000),
      /**
       * If set, every honest user buys once more at the end, and the run then watches the idle network for this long.
       */
      rest: duration.optional(),
    })
    .prefault({}),
  faults: z.array(fault).default([]),
  expect,
})

/**
 * An experiment as its file has it, with units on times. docs/reference/experiment-files.md explains every key.
 * @example
 * const file: ExperimentFile = { name: 'cut', title: 'v1 is cut off', faults: [{ for: '2s', isolate: { nodes: 'v1' } }] }
 */
export type ExperimentFile = z.input<typeof manifestSchema>

/** A validated experiment, with defaults filled in. */
export type Manifest = z.infer<typeof manifestSchema>

/** Returns the auditors that are no members until a fault has them join. */
export const newcomersOf = ({ faults }: Manifest): string[] =>
  faults.flatMap(fault => (fault.action === 'join' ? [fault.member] : []))

/** Returns whether one of these faults changes or ends a party's certificate. */
export const changesCertificate = (faults: readonly Fault[], party: string): boolean =>
  faults.some(fault => 'member' in fault && fault.member === party)

/** Returns whether a fault gives a party an old or an empty store. */
export const isLossOf = (party: string, fault: Fault): boolean =>
  (fault.action === 'oldSnapshot' || fault.action === 'wipe') && fault.nodes.includes(party)

/** Returns when auditors get a removed bank's last statement, if they do. */
export const lastStatementIn = ({ faults }: Manifest) =>
  faults.flatMap(fault => (fault.action === 'remove' && fault.lastStatement) || []).at(0)

/** Returns the banks that an auditor's recoveries do not ask. */
export const banksLeftOut = ({ faults }: Manifest, auditor: string): string[] =>
  faults.flatMap(fault => (isLossOf(auditor, fault) && 'without' in fault && fault.without) || [])

/** Returns whether a fault lets a thief answer in a member's place. */
export const isImpostorOf = (name: string, fault: Fault): boolean =>
  fault.action === 'stealKey' && fault.member === name && fault.lies.length > 0

/** Returns the banks at which a thief plays tricks. */
export const defraudedBanks = ({ faults }: Manifest): string[] =>
  ['bank', 'bank-2'].filter(bank =>
    faults.some(fault => fault.action === 'stealKey' && fault.member === bank && fault.tricks.length > 0),
  )
