// Each key of an experiment file, with its default and its meaning; those of single faults are in actions.ts. The
// parser, the JSON Schema and docs/reference/experiment-files.md follow from these declarations.
import * as z from 'zod'
import type { OwnFile } from '../../../cli/own-code/load.ts'
import { adversaryNames } from '../../../consensus/adversaries/index.ts'
import { channelLimits } from '../../../node/extensions/channels/limits.ts'
import { lockSuites } from '../../../proto/channel/terms.ts'
import { limits } from '../../../proto/limits.ts'
import { type TrustModel, trustModels } from '../../../proto/records.ts'
import { dishonestClients, dishonestVendors } from '../../load/dishonest/index.ts'
import { bandwidthForm, bandwidthPattern } from '../../network/fault-proxy/geography.ts'
import { actions, topology } from './actions.ts'
import { invariantIds } from './invariants.ts'
import { auditorConfig, genesis } from './passed-on.ts'
import { duration, durationIn, flag, named, optional, rules, share, whole } from './values.ts'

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

const fault = z
  .strictObject({
    at: duration.prefault('0s').describe('When the fault begins, counted from the beginning of the fault phase.'),
    for: optional(duration, 'How long it lasts.', 'an event is over at once, and a state lasts until the phase ends'),
    every: optional(duration, 'How often it begins again: only once it has ended, and not after the phase.', 'never'),
    ...(Object.fromEntries(Object.entries(actions).map(([name, schema]) => [name, schema.optional()])) as {
      [Name in ActionName]: z.ZodOptional<(typeof actions)[Name]>
    }),
  })
  .transform((given, context): Fault => {
    const names = actionNames.filter(name => given[name] !== undefined)
    if (names.length !== 1)
      context.addIssue({
        code: 'custom',
        message: `one of ${actionNames.join(', ')}; ${names.length === 0 ? 'none is named' : `not ${names.length}`}`,
      })
    const [name] = names
    const { at, for: lasts, every } = given
    return { at, lasts, every, action: name, ...given[name!] } as Fault
  })

const adversary = z.enum([...adversaryNames] as [string, ...string[]]).meta({ title: 'adversary' })
const ownSetting = z.union([duration, z.string(), z.number(), z.boolean()])
const misbehaviour = z
  .object({
    name: optional(adversary, 'An adversary that ships.'),
    file: optional(z.string().min(1), 'Or a module whose default export builds one from the other keys of this entry.'),
    from: optional(duration, 'The validator is honest until this time in the fault phase.', 'it is never honest'),
  })
  .catchall(ownSetting)

/** A file of the user's own: its path, or a map with `file` and the settings that the file gets. */
const ownFile = [
  named(/[./]/, 'a file, such as ./mine.ts').transform((file): OwnFile => ({ file })),
  z
    .object({ file: z.string().min(1).describe('A module whose default export gets the other keys of this map.') })
    .catchall(ownSetting),
] as const

const region = named(/^[a-z][a-z0-9-]*$/, 'a region, such as us-east-1')
const resident = named(
  /^(v\d+|bank(-2)?|auditor(-\d+)?|vendor-\d+|till|client-\d+|users|user-\d+)$/,
  'a party, such as v1, bank or users',
)

const network = z.strictObject({
  scope: optional(z.enum(['system', 'consensus']), '`consensus` simulates the validators alone.', '`system`'),
  validators: whole(1, limits.validators).default(4).describe('How many validators genesis names.'),
  banks: whole(1, 2).default(1).describe('Every party has an account at each bank, and uses one bank as its own.'),
  auditors: whole(1, 4).default(1).describe('How many auditors genesis names.'),
  rules: optional(rules, 'The protocol version in genesis. Version 1 has no governors.', 'the newest'),
  timeout: duration.prefault('1s').describe('The view timeout.'),
  delay: duration.prefault('0ms').describe('The delay of every link between validators, before any fault.'),
  jitter: duration
    .prefault('0ms')
    .describe('How much that delay varies, up and down; without regions, at most `delay`.'),
  kilobytesPerSecond: optional(whole(1), 'What each link between validators carries.', 'no limit'),
  topology: optional(
    topology,
    'The only links between validators, from their start to the end of the run. A `line` and a `ring` go by number, and v1 is the hub of a `star`. Validators that a fault adds are part of the graph. Clients reach all validators.',
    'a full mesh',
  ),
  regions: optional(
    z.union([z.array(region).min(1), z.record(region, z.array(resident))]),
    'The regions, or each region with its parties. A validator that is not named goes to the region with the fewest.',
  ),
  roundTrips: optional(
    z.record(region, z.record(region, duration)),
    'Round trips from region to region, which add to those that ship and override them. A time for one direction holds for both, unless the other has its own. Within a region of your own it is 0 unless given. `regions` must list each region.',
  ),
  bandwidth: optional(
    named(bandwidthPattern, bandwidthForm),
    'What each validator can send to all other validators together.',
    'no limit',
  ),
  processors: optional(whole(1, 128), 'Simulated processors, which all processes share.', 'computing takes no time'),
  syncTime: optional(durationIn(1_000), 'How long a synced write takes in a simulation.', '`1.5ms`'),
  tokenLife: optional(
    duration,
    'How long tokens can be spent. They expire after twice that time, and the bank keeps their money after three times.',
    'weeks',
  ),
  paymentTime: duration
    .prefault('10m')
    .describe('The longest deadline of a payment. A party that has lost its store waits this long for forgotten ones.'),
  bytesPerDay: optional(
    whole(1, limits.clientBytesPerDay),
    'What the records of one certificate may add to the ledger in a day (E8).',
    '64 GB',
  ),
  declineSpent: z
    .boolean()
    .default(false)
    .describe(
      "Whether auditors decline a token that they have taken before, as in production. The first paper's do not.",
    ),
  auditorConfig: optional(
    auditorConfig,
    "[Settings](settings.md#auditor) of all auditors, as in their config.json: `withholding` (the paper's ρ), `early.share`, `trust.rounding`, `groupCommit`, `requireAccount` and `limits.banks`.",
  ),
  genesis: optional(
    genesis,
    '[Settings](settings.md#genesis) of genesis, as in genesis.json: `timing.idleMs`, `timing.driftMs`, `limits.proposalRecords` and `limits.clientRecords`, which is by default 256 or the limit of a block if that is lower.',
  ),
  variant: optional(
    z.union(ownFile),
    'A [variant of the consensus rules](../research/experiments.md#a-variant-of-the-rules), which all validators run.',
  ),
  byzantine: z
    .record(named(/^v\d+$/, 'a validator, such as v4'), z.union([adversary, misbehaviour]))
    .prefault({})
    .describe("For each validator that misbehaves, its adversary's name, or a map with `name` or `file`."),
})

const behaviours = <Name extends string>(dishonest: Readonly<Record<Name, unknown>>) =>
  z.enum<readonly ('honest' | Name)[]>(['honest', ...(Object.keys(dishonest) as Name[])])
const suite = z.enum(Object.keys(lockSuites) as [keyof typeof lockSuites])

const channels = z.strictObject({
  count: whole(1, 32).default(3).describe('How many clients there are. Each has one channel at a time.'),
  crowd: whole(0, 64).default(0).describe('Further honest clients, which keep the till busy with BLS locks.'),
  each: whole(1, 8).default(1).describe('How many channels each client opens, one after the other.'),
  rate: z.number().positive().max(100).default(10).describe('Payments per second of each client.'),
  payments: whole(2, 10_000).default(20).describe('The most payments in a channel.'),
  ahead: whole(1, channelLimits.ahead).default(1).describe('Payments that a client risks before their units arrive.'),
  unit: whole(1, 1_000_000).default(5).describe('The amount of one payment, in minor units.'),
  suite: suite.default('schnorr').describe('The kind of lock.'),
  window: duration.prefault('2s').describe('The dispute window. If the ledger stalls for longer, `closes-old` wins.'),
  lasts: duration.prefault('30s').describe('The time from agreeing on a channel to its expiry.'),
  bank: optional(z.enum(['bank', 'bank-2']), 'The bank of the till and its clients.', '`bank`'),
  client: behaviours(dishonestClients).default('honest').describe('How the clients behave.'),
  vendor: behaviours(dishonestVendors).default('honest').describe('How the till behaves.'),
})

const rarely = share.default(0)

const cheats = z.strictObject({
  doubleSpend: rarely.describe('The user pays with tokens that are spent.'),
  altered: rarely.describe('The user pays with altered tokens.'),
  forged: rarely.describe('The user pays with made-up tokens.'),
  doubleSelling: rarely.describe('The vendor presents the payment twice.'),
  twoVendors: rarely.describe('The user gives the same tokens to two vendors at once, through two auditors.'),
})

const load = z.strictObject({
  users: whole(1, 200).default(4).describe('How many users buy.'),
  vendors: whole(1, 16).default(2).describe('How many vendors sell.'),
  rate: z
    .number()
    .positive()
    .max(2_000)
    .default(10)
    .describe(
      'Payments per second, of all users together, whether or not earlier ones have been answered. A user has at most 16 in flight; further purchases begin late, and count as not sent if the load ends first.',
    ),
  tokens: whole(1, limits.paymentTokens).default(3).describe('The most tokens in a payment.'),
  stock: optional(
    duration,
    "How long users' first tokens last. They order more when a third is left.",
    'the whole run',
  ),
  // The default is longer than a service takes to restart.
  deadline: duration.prefault('20s').describe('How long a payment may be presented.'),
  blockSize: whole(1, 1_024).default(20).describe('W0, the block size that auditors give a new user.'),
  userLimit: optional(
    whole(1),
    "The auditors' `limits.user`, in minor units. With 1, every payment waits for its verdict.",
    'the value of W0 tokens',
  ),
  trustModel: optional(
    z.union([z.enum(Object.keys(trustModels) as [TrustModel, ...TrustModel[]]), ...ownFile]),
    "How a user's block size W falls with its invalid tokens. A simulation also takes [a function of your own](../research/papers.md#a-trust-function-of-your-own), as `./logistic.ts` or `{ file: ./logistic.ts, middle: 0.2 }`; its auditors' records then name the model `neutral`. Paths are relative to this file, also in a sweep.",
    '`neutral`',
  ),
  cheaters: optional(
    share,
    'The share of users who cheat as in the first paper: they buy as often as the others, but spend tokens again.',
  ),
  q: optional(share, 'The probability that each token of a cheater is one that it has spent before.', '`0.2`'),
  cheat: optional(
    z.union(ownFile),
    '[A cheat of your own](../research/papers.md#a-cheat-of-your-own), which chooses how the `cheaters` pay, on either engine. Only every second vendor lets altered and forged tokens reach the auditor.',
  ),
  cheats: cheats
    .prefault({})
    .describe(
      'The share of payments that cheat, for each way of cheating. Users of their own make them, and nothing else.',
    ),
  forgeries: optional(
    whole(1, limits.blockGroups - 1),
    'The most forged tokens in a forged payment. Each names another publication.',
    '`1`',
  ),
  returns: rarely.describe('The share of purchases after which the user returns a token. A cheat returns a spent one.'),
  thefts: rarely.describe(
    'The share of honest payments that another auditor intercepts and puts into its own token blocks. It looks for payments in flight every 20 ms. Reports count these tokens twice.',
  ),
  swindles: rarely.describe('The share of honest purchases whose vendor signs a refusal, yet presents the payment.'),
  denominations: flag.describe('Banks issue larger tokens, and users pay with a mix. `tokens` counts base values.'),
  refunds: rarely.describe("The share of honest users' delivered purchases that the vendor refunds, whole or in part."),
  probes: z
    .number()
    .min(0)
    .max(100)
    .default(4)
    .describe(
      'Token blocks per second that probes submit. Probes are two clients that go straight to the validators, and try double spends and repeats; I3, I11 and L1 rest on what they see. Their records count in the figures of consensus. With 0, the report has no `recovery`, and the file cannot expect `stalls` or `recoversIn`.',
    ),
  channels: optional(
    channels,
    'Clients, which are parties of their own, pay one vendor, the `till`, through channels.',
  ),
})

const phases = z.strictObject({
  warmUp: duration.prefault('2s').describe('How long the load runs before the first fault may begin.'),
  faults: duration.prefault('10s').describe('How long the fault phase lasts. All faults end with it.'),
  settle: duration.prefault('3s').describe('How long the network then has to settle.'),
  rest: optional(
    duration,
    'How long the run watches the idle network at the end; only a search judges what it sees. Before that, every honest user must buy once more. That purchase counts in the figures, and needs money and budget to be left.',
  ),
})

const expectedOfChannels = z.strictObject({
  settled: z
    .partialRecord(z.enum(['joint', 'vendor', 'client', 'expiry']), whole(1))
    .default({})
    .describe('At least so many channels are settled by each of `joint`, `vendor`, `client` and `expiry`.'),
  settledIn: optional(duration, 'Every channel is settled at most this long after all faults have ended.'),
  contested: optional(whole(1), 'At least so many closes name an earlier payment than the till then proves.'),
  refused: z
    .record(named(/^[a-z_]+$/, 'a code, such as bad_proof'), whole(1))
    .default({})
    .describe('At least so many refusals have each error code, as in `{ blocked: 3 }`.'),
  served: optional(whole(1), 'At least so many units arrive.'),
  reputation: optional(whole(0, 100), 'Every client ends with exactly this reputation at the bank.'),
})

const someRules = z.array(z.enum(invariantIds)).meta({ title: 'list of rules' })

const expect = z.strictObject({
  broken: someRules
    .default([])
    .describe('These rules break. Unless I1 is one, a validator that stops at two final chains counts as a bug.'),
  mayBreak: optional(someRules, 'These rules may break along with those in `broken`, or hold.'),
  verdicts: z
    .partialRecord(z.enum(['11', '01', '10', '00']), whole(0))
    .default({})
    .describe('At least so many tokens have each verdict, as in `{ 11: 50, 10: 1 }`.'),
  stalls: optional(
    z.boolean(),
    'Whether the ledger stalls in the fault phase: it decides nothing for longer than f dead leaders in a row may cost, which is f + 2 view timeouts plus the longest pause between two dials.',
    'either',
  ),
  delivered: optional(whole(0), 'At least so many payments are delivered.'),
  recoversIn: optional(duration, 'The next verdict comes within this time after the fault phase.'),
  rateKept: optional(share, "During the faults, tokens are decided at this share of the warm-up's rate, or faster."),
  checks: optional(
    z.array(z.string().min(1)),
    'Files with [checks of your own](../research/experiments.md#checks-of-your-own), relative to this file.',
  ),
  channels: optional(expectedOfChannels, 'Counts over all channels.'),
})

/** The schema of an experiment file. */
export const manifestSchema = z.strictObject({
  name: named(/^[a-z0-9][a-z0-9-]{0,62}$/, 'small letters, digits and dashes').describe('Names the folder of a run.'),
  title: z.string().min(1).max(120).describe('The heading of its reports.'),
  about: z.string().default('').describe('What is tried, and what is to be learnt from it.'),
  network: network.prefault({}).describe('Who takes part, and how the validators are linked.'),
  load: load.prefault({}).describe('What users buy, and who cheats.'),
  phases: phases.prefault({}).describe('How long each phase of a run lasts.'),
  faults: z.array(fault).prefault([]).describe('What goes wrong, and when.'),
  expect: expect.prefault({}).describe('What a run must show in order to pass, besides that the rules hold.'),
})

/**
 * An experiment as its file has it, with units on times. docs/reference/experiment-files.md explains every key.
 * @example
 * const file: ExperimentFile = { name: 'cut', title: 'v1 is cut off', faults: [{ for: '2s', isolate: { nodes: 'v1' } }] }
 */
export type ExperimentFile = z.input<typeof manifestSchema>

/** A validated experiment, with defaults filled in. */
export type Manifest = z.infer<typeof manifestSchema>

/** Returns the model that auditors' configs and records name. In a simulation, a file of the user's own replaces it. */
export const namedModelOf = ({ load: { trustModel } }: Manifest): TrustModel =>
  typeof trustModel === 'string' ? trustModel : 'neutral'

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
