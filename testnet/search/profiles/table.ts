// Which faults a seed of `mupib search system` draws. As in swarm testing, each schedule has only a few kinds of fault, so
// that they do not hide each other's effects.
//
// Every seed draws the usual faults (usual.ts). It then adds a subset of the fault profiles in the table below. The seed's
// range and its last digits choose that subset, so that a search can be aimed, and `--list seeds` prints how they do.
//
// No seed draws these combinations, because each has two disasters:
// - An auditor is removed without warning while users restore their wallets.
// - A bank or an auditor loses both store and key, outside the profiles that are made for this.
// - An auditor loses its store, and a vendor is revoked for good.
// - An auditor and a till lose their stores together.
// - A thief of an auditor's key makes payments look approved, for a user to present at an honest till later (`bait`),
//   and the bank loses its store.
//
// No load does these, so only tests can show them:
// - One block holds both a signed and an unsigned copy of such a bait.
// - A new bank is dishonest, a vendor redirects, or a user chooses an absurd deadline.
import { Random } from '../../../consensus/random.ts'
import type { Manifest } from '../../experiments/file/manifest.ts'
import { writtenFrom } from '../bugs/schedules.ts'
import { spentBudgetsFrom, withSpentBudgets } from '../spent-budgets.ts'
import { tightLimitsFrom } from '../tight-limits.ts'
import { retimed } from '../timings.ts'
import * as delays from './delays.ts'
import * as disasters from './disasters.ts'
import * as loads from './loads.ts'
import * as members from './members.ts'
import { withSparseGraph } from './sparse-graphs.ts'
import { drawUsual, hasSlowLinks, type Kind } from './usual.ts'
import { withValidatorChanges } from './validator-changes.ts'

/** Adds one kind of trouble to a schedule. It may change the schedule's times, and remove faults that do not go with it. */
interface FaultProfile {
  /** Each profile draws from a generator of its own, forked with this number, so a change of one leaves the others' draws alone. */
  readonly stream: number
  /** `faulty`: the f validators that may lie or lose their stores. */
  add(random: Random, manifest: Manifest, seed: number, faulty: readonly string[]): Manifest
  /** Without this, a schedule that has slow links throughout does not get the profile. */
  readonly onSlowLinks?: true
  /** If set, the profile applies only to these seeds. */
  isFor?(seed: number): boolean
}

const profiles = {
  // Members
  admissions: { stream: 79, add: members.withAdmissions, onSlowLinks: true },
  certificateChanges: { stream: 80, add: members.withCertificateChanges, onSlowLinks: true },
  removedAuditor: { stream: 81, add: members.withRemovedAuditor, onSlowLinks: true },
  expiredCertificate: { stream: 82, add: members.withExpiredCertificate, onSlowLinks: true },
  twoBanks: { stream: 84, add: members.withTwoBanks, onSlowLinks: true },
  overlappingFaults: { stream: 90, add: members.withOverlappingFaults },
  newAuthority: { stream: 112, add: members.withNewAuthority },
  slowRemoval: { stream: 114, add: members.withRemovalOfAuditor, onSlowLinks: true },
  channelsElsewhere: { stream: 115, add: members.withChannelsAtSecondBank },
  validatorChanges: { stream: 110, add: withValidatorChanges, onSlowLinks: true },
  // Lost stores and stolen keys
  restoredWallets: { stream: 83, add: disasters.withRestoredWallets },
  movedWallets: { stream: 116, add: disasters.withMovedWallets },
  walletsAtExpiredBank: { stream: 117, add: disasters.withWalletsAtExpiredBank },
  blackout: { stream: 118, add: disasters.withBlackout },
  twoLostStores: { stream: 85, add: disasters.withTwoLostStores },
  restoredBank: { stream: 101, add: disasters.withRestoredBank },
  restoredBankIfOdd: { stream: 101, add: disasters.withRestoredBank, isFor: seed => seed % 2 === 1 },
  formerBankAway: { stream: 100, add: (random, drawn) => disasters.withFormerBank(random, drawn, 'away') },
  formerBankRemoved: { stream: 100, add: (random, drawn) => disasters.withFormerBank(random, drawn, 'removed') },
  formerBankUnasked: { stream: 100, add: (random, drawn) => disasters.withFormerBank(random, drawn, 'unasked') },
  stolenKey: {
    stream: 88,
    add: (random, drawn, seed) =>
      disasters.withStolenKey(random, drawn, seed % 60 === 51 ? 'bank' : 'auditor', seed >= baitFrom),
  },
  keyAndStoreLost: { stream: 93, add: disasters.withKeyAndStoreLost },
  stolenBankKey: { stream: 99, add: disasters.withStolenBankKey },
  impostor: { stream: 97, add: disasters.withImpostor, onSlowLinks: true },
  // Loads
  otherLoad: { stream: 91, add: loads.withOtherLoad },
  forgedGroups: { stream: 91, add: loads.withForgedGroups, isFor: seed => seed % 7 === 0 },
  swindlers: { stream: 98, add: loads.withSwindlers, onSlowLinks: true },
  denominations: { stream: 111, add: loads.withDenominations, onSlowLinks: true },
  manyChannels: { stream: 87, add: loads.withManyChannels },
  busyTill: { stream: 89, add: loads.withBusyTill },
  spentBudgets: { stream: 94, add: withSpentBudgets },
  // Links, disks and time
  badClientLinks: { stream: 92, add: delays.withBadClientLinks },
  sparseGraph: { stream: 113, add: withSparseGraph },
  overtakenAnswers: { stream: 101, add: delays.withOvertakenAnswers },
  feignedLag: { stream: 95, add: (random, drawn, _seed, faulty) => delays.withFeignedLag(random, drawn, faulty) },
  oneSlowDisk: { stream: 102, add: delays.withOneSlowDisk },
  allDisksSlow: { stream: 102, add: delays.withAllDisksSlow },
  failingWallets: { stream: 103, add: delays.withFailingWallets },
  slowMotion: { stream: 96, add: delays.inSlowMotion },
} satisfies Record<string, FaultProfile>

type Name = keyof typeof profiles

/** A profile that the seeds with these last digits get, in the ranges that have rare events. */
interface RareEvent {
  readonly endings: readonly string[]
  readonly draws: string
  readonly profile?: Name
}

const event = (endings: string, profile: Name, draws: string): RareEvent => ({
  endings: endings.split(' '),
  draws,
  profile,
})

/** A seed may get any two of these. They are added in this order, and each leaves out what an earlier one rules out. */
// biome-ignore format: a table
const pairedEvents: readonly RareEvent[] = [
  event('9', 'certificateChanges', 'a vendor, a user or one side of a channel is revoked, renewed or given a new key'),
  event('8', 'removedAuditor', 'wallets are interrupted again and again; most second auditors are removed'),
  event('15 35 55 75 95', 'twoLostStores', 'two stores of banks, auditors or tills are lost, at once or one after the other'),
  event('0', 'restoredWallets', 'users restore their wallets from backups or change their auditor; an auditor may lose its store'),
  event('7', 'expiredCertificate', 'a certificate expires and is renewed too late'),
  event('2', 'twoBanks', 'a party moves back and forth between two banks'),
]

// biome-ignore format: a table
const rareEvents: readonly RareEvent[] = [
  ...pairedEvents,
  event('01 21 41 61 81', 'manyChannels', "with channels: three to six are open, the till's link comes and goes, a client may die"),
  event('24', 'busyTill', 'with channels: a client closes at an old payment while 40 or more others keep the till busy'),
  event('11 31 51 71 91', 'stolenKey', 'a thief uses the key of the auditor, or less often of the bank, until it is replaced'),
  event('6', 'swindlers', 'a vendor signs refusals and takes the money all the same'),
  // `drawUsual` draws this one.
  { endings: ['3'], draws: 'in every range: the ledger never rests, so faults meet blocks that are not final yet' },
]

/** From this seed on, every schedule has two of `pairedEvents`. Its last digits may choose one, and the rest is drawn. */
const pairsFrom = 1_000_000
/** From this seed on, the thief of a stolen key also lays bait (`withStolenKey`). */
const baitFrom = 2_000_000

/** Returns the profiles of a seed's rare events. */
function eventsOf(seed: number): Name[] {
  const digits = String(seed).padStart(2, '0')
  const isOwn = ({ endings }: RareEvent): boolean => endings.some(ending => digits.endsWith(ending))
  const others = new Random(seed).fork(86).shuffle(pairedEvents.filter(one => !isOwn(one)))
  const pair = seed < pairsFrom ? [] : [...pairedEvents.filter(isOwn), ...others].slice(0, 2)
  return rareEvents.filter(one => isOwn(one) || pair.includes(one)).flatMap(({ profile }) => profile ?? [])
}

/** A range of seeds, which lasts until the next one begins. */
interface Range {
  readonly from: number
  /** The profiles, in the order in which they are added. `events` stands for those of the seed's rare events. */
  readonly adds: readonly (Name | 'events')[]
  readonly draws: string
  /** Seed `from + n` starts from the whole schedule of seed n, and not from the usual faults. */
  readonly repeats?: true
  /** A schedule that has slow links throughout gets none of the profiles, not even those with `onSlowLinks`. */
  readonly needsFastLinks?: true
  /** What the usual schedule is like, instead of drawing that. */
  readonly kind?: Partial<Kind>
}

const range = (from: number, adds: Range['adds'], draws: string, options?: Partial<Range>): Range => ({
  from,
  adds,
  draws,
  ...options,
})

const overlapping = ['admissions', 'events', 'overlappingFaults'] as const
const fast = { kind: { isSlow: false } }
const changes = ['denominations', 'validatorChanges'] as const

// biome-ignore format: a table
const ranges: readonly Range[] = [
  range(0, ['admissions', 'events'], 'the usual faults'),
  range(pairsFrom, ['admissions', 'events'], 'two of the events of the endings 0, 2, 7, 8, 9 and 15 in every schedule'),
  range(baitFrom, overlapping, 'also two more faults when such an event begins or ends; thieves lay bait'),
  range(3_000_000, [...overlapping, 'otherLoad'], 'also another load: rare payments, large payments, many users, or users without money'),
  range(4_000_000, [...overlapping, 'badClientLinks', 'forgedGroups'], 'as from 2,000,000, with bad links from banks and auditors to some validators'),
  range(4_500_000, ['overtakenAnswers'], 'f + 1 validators answer late to the bank (even seeds) or auditor, which is stopped'),
  range(5_000_000, ['keyAndStoreLost'], 'an auditor loses its store about when its key is stolen or revoked'),
  range(5_500_000, ['formerBankAway'], 'an auditor loses its store after it has left a bank, which is away for a while'),
  range(5_750_000, ['formerBankRemoved'], 'the same, but that bank is removed under load'),
  range(5_900_000, ['formerBankUnasked'], 'the same, but that bank leaves a last statement, or the auditor recovers without it'),
  range(spentBudgetsFrom, ['spentBudgets'], 'a flood spends the daily budget of the bank, the auditor or a probe'),
  range(7_000_000, ['feignedLag'], 'a bank or auditor reaches one honest validator and f that feign to lag, and is killed'),
  range(7_500_000, ['oneSlowDisk'], 'the writes of one party, or of all validators, wait for up to 0.4, 2 or 7 seconds'),
  range(8_000_000, ['events', 'overlappingFaults', 'allDisksSlow'], 'as from 2,000,000, and all writes wait for up to 40 or 150 ms', { needsFastLinks: true }),
  range(8_250_000, ['failingWallets'], "the usual faults, and the store of a user's wallet fails every few writes"),
  range(8_500_000, ['stolenBankKey'], "a thief has the bank's key; the bank may also lose its store, or its next key"),
  range(8_750_000, ['restoredBank'], 'the bank goes back to a random earlier copy, amid deposits, debits and refunds'),
  range(8_900_000, ['restoredBankIfOdd', 'newAuthority'], 'the authority is replaced, perhaps cut off; on odd seeds the bank goes back too'),
  range(9_000_000, ['impostor'], 'a thief answers in the place of the bank (even seeds) or the auditor'),
  range(9_500_000, ['events', 'impostor'], 'the same, while other parties have rare events'),
  range(9_600_000, ['slowRemoval'], 'an auditor is removed while all links are slow', { kind: { isSlow: true, isBusy: false } }),
  range(9_650_000, ['movedWallets'], 'users restore their wallets, and change their bank (even seeds) or auditor before or after that', fast),
  range(9_700_000, ['walletsAtExpiredBank'], "wallets go back to a backup or an old copy while their bank's certificate has expired", fast),
  range(9_750_000, ['channelsElsewhere'], 'channels are at the second bank, which the usual faults hit', { kind: { isSlow: false, hasChannels: true } }),
  range(9_800_000, ['blackout'], 'all lose their power at once, amid slow writes, deposits and debits', fast),
  range(10_000_000, ['slowMotion'], 'all ranges above again, events included, in slow motion: faults last for minutes', { repeats: true }),
  range(tightLimitsFrom, [], 'all ranges above again, with tiny windows, pages and caches', { repeats: true }),
  range(90_000_000, changes, 'validators change amid crashes, partitions and twins; pruning, denominations and refunds'),
  range(95_000_000, ['sparseGraph'], 'the usual faults, in a ring, a line, a star or a tree of links, mostly for the whole run'),
  range(97_000_000, [...changes, 'sparseGraph'], 'as from 90,000,000, in such a graph'),
  range(writtenFrom, changes, 'the schedules that are written for planted bugs, then more as from 90,000,000'),
  range(retimed(0, 1), [], 'each multiple of this seed: all ranges above again, in another timing', { repeats: true }),
]

const rangeOf = (seed: number): Range => ranges.findLast(({ from }) => from <= seed)!

/** Draws the experiment of a seed. At most f validators lie or lose their stores. */
export function drawExperiment(seed: number): Manifest {
  const { from, adds, repeats, needsFastLinks, kind } = rangeOf(seed)
  const { manifest, faulty, isComplete } = repeats
    ? { manifest: drawExperiment(seed % from), faulty: [], isComplete: false }
    : drawUsual(seed, adds.includes('validatorChanges'), kind)
  const isSlow = hasSlowLinks(manifest)
  if (isComplete || (isSlow && needsFastLinks)) return manifest
  return adds
    .flatMap(name => (name === 'events' ? eventsOf(seed) : name))
    .map((name): FaultProfile => profiles[name])
    .filter(({ onSlowLinks, isFor }) => (!isSlow || onSlowLinks) && (isFor?.(seed) ?? true))
    .reduce((drawn, { stream, add }) => add(new Random(seed).fork(stream), drawn, seed, faulty), manifest)
}

/** Where each round trip takes seconds, small windows would only show that they are slow. So slow links keep the real limits. */
export const hasTightLimits = (seed: number, manifest: Manifest): boolean =>
  rangeOf(seed).from === tightLimitsFrom && !hasSlowLinks(manifest)

/** What `--list seeds` prints. */
export interface SeedList {
  readonly ranges: readonly { readonly from: number; readonly draws: string; readonly hasEvents: boolean }[]
  readonly events: readonly Omit<RareEvent, 'profile'>[]
}

export const seedList: SeedList = {
  ranges: ranges.map(({ from, draws, adds }) => ({ from, draws, hasEvents: adds.includes('events') })),
  events: rareEvents
    .map(({ endings, draws }) => ({ endings, draws }))
    .sort(({ endings: [a] }, { endings: [b] }) => a!.length - b!.length || Number(a) - Number(b)),
}
