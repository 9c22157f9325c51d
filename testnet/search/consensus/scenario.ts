// What a consensus simulation plays: plain JSON, so that it can be stored, read and made smaller.
//
// A plain scenario has up to f validators that are faulty for good: they are adversaries, die, execute wrongly, have a
// clock that is seconds off, or lose their store. It has up to eight temporary faults of any validators, and sometimes
// links that take up to three view timeouts for good. Three banks send records, and in a third of the
// scenarios an auditor sends token blocks. In some, banks sign broken sequences of records, and in half of those a bank
// also loses its certificate or runs out of its budget. In half of the scenarios with a message filter, validators must
// run out of work without a new record, which would hide that they are stuck.
//
// Stored scenarios call a message filter `sieve`, and a record of a broken sequence `tangle`.
//
// Some halts of consensus need a liar who times single finalizations. No scenario has one, so the search misses those
// halts, and also the removal of rule 1c or 7b. The tests in consensus/ notice about twice as many removed statements
// of the core as a short search does.
import { adversaryNames } from '../../../consensus/adversaries/index.ts'
import { Random } from '../../../consensus/random.ts'
import type { Timing } from '../../../consensus/types.ts'
import { faultsTolerated, type VoteKind } from '../../../proto/chain.ts'
import type { Graph } from '../../network/fault-proxy/topology.ts'
import { type BlockName, banks } from './network.ts'

/**
 * Begins at a virtual millisecond, and ends after `lastsMs` or with all others. With `seal`, `at` counts from the first
 * proposal of a charter in that epoch.
 */
export type Fault = { readonly at: number; readonly lastsMs: number; readonly seal?: number } & (
  | { readonly type: 'crash'; readonly nodes: readonly number[]; readonly losesPower: boolean }
  /** Crashes after so many more writes and sends. */
  | { readonly type: 'crashAtStep'; readonly node: number; readonly steps: number; readonly losesPower: boolean }
  /** Cuts every direction from the first group to the second, and back unless it is one-way. */
  | {
      readonly type: 'cut'
      readonly from: readonly number[]
      readonly to: readonly number[]
      readonly isOneWay: boolean
    }
  /** Cuts off whoever leads the newest view, each half timeout anew. */
  | { readonly type: 'followLeader' }
  | { readonly type: 'breakLink'; readonly nodes: readonly [number, number] }
  | { readonly type: 'slow'; readonly from: number; readonly to: number; readonly extraMs: number }
  | { readonly type: 'jumpClock'; readonly node: number; readonly ms: number }
  /**
   * The store becomes an old copy of itself, or empty, and the node starts on it. An operator lets it rejoin at the end of
   * the fault, or never.
   */
  | { readonly type: 'loseStore'; readonly node: number; readonly isEmpty: boolean; readonly rejoins: boolean }
  /**
   * No message of the node arrives while this lasts. Its store then becomes empty or an old copy, which an operator marks
   * before the next start. Once the node votes again, the same happens to the node `next`.
   */
  | {
      readonly type: 'vanish'
      readonly node: number
      readonly isOld?: boolean
      /** It lasts until the node has proposed. The others are then still in that view when the node is back. */
      readonly asLeader?: boolean
      readonly next?: number | undefined
    }
)

/** A bank's next record, and which validators get it from the bank. */
export interface Submission {
  readonly at: number
  readonly bank: number
  readonly nodes: readonly number[]
  readonly gossips: boolean
  /** Set if the bank breaks its sequence. `follows` is the place of an earlier submission, counted back from this one. */
  readonly tangle?: { readonly follows: number; readonly step: number; readonly isInvalid: boolean }
  /** Set if the auditor submits in place of the bank: one token block alone, or a batch. */
  readonly sends?: { readonly alone: BlockName } | { readonly batch: readonly BlockName[] }
}

/** Probabilities for each message. */
export interface LinkFaults {
  /** The link breaks with it. */
  readonly breaks: number
  readonly loses: number
  readonly repeats: number
  /** It arrives after later ones. */
  readonly reorders: number
}

/**
 * Probabilities that a validator misses all messages of a kind in a view: see message-filter.ts. `notarize` and `nullify` are votes and
 * certificates, `finalize` only votes, `data` its fetches, gossip and announcements.
 */
export type FilterRates = Readonly<Record<VoteKind | 'proposal' | 'finalization' | 'data', number>>

/** A charter. It is submitted at a virtual millisecond, or later once the epoch before it has begun. */
export interface CharterStep {
  readonly at: number
  readonly validators: readonly number[]
  readonly standbys: readonly number[]
  /** The nodes that it names by their second key. */
  readonly rekeyed: readonly number[]
  /** The validators of another approved charter for the same epoch. It names the same nodes. */
  readonly rival?: readonly number[]
  /** A charter for the same epoch is submitted without the approval that it needs. */
  readonly usurper?: 'self-approved' | 'one-short'
}

export interface Changes {
  /** Nodes that genesis does not name. They are numbered after its validators. */
  readonly newcomers: number
  readonly steps: readonly CharterStep[]
  /** Genesis names governors. Otherwise the authority and the validators approve the first charter. */
  readonly isGoverned: boolean
  /** Around each seal, a filter holds messages back, or the processes are partitioned: see boundary.ts. */
  readonly sieve?: FilterRates | undefined
  readonly isParted?: boolean | undefined
  /** Retired keys turn Byzantine: see retired.ts. */
  readonly isBetrayed: boolean
}

export interface Scenario {
  /** The number of validators in genesis. */
  readonly validators: number
  readonly changes?: Changes
  readonly timing: Timing
  readonly network: { readonly delayMs: number; readonly jitterMs: number; readonly redialMs: number }
  /** From a virtual millisecond on, only these links exist. Unless the graph `lasts`, it ends with all faults. */
  readonly graph?: { readonly links: Graph<number>; readonly at: number; readonly lasts: boolean } | undefined
  readonly linkFaults: LinkFaults
  /** The rates of the message filter, if there is one. */
  readonly sieve?: FilterRates | undefined
  /** Adversaries by validator: the name of one that ships, or a file. */
  readonly byzantine: Readonly<Record<number, string>>
  /** The file of a variant of the rules, which all validators run. */
  readonly variant?: string | undefined
  readonly deadAtEnd: readonly number[]
  /** From which height on a validator's execution goes wrong. */
  readonly wrongFrom: Readonly<Record<number, number>>
  readonly skewMs: readonly number[]
  /** All faults end then. */
  readonly healMs: number
  readonly faults: readonly Fault[]
  readonly submissions: readonly Submission[]
  /** What stops the first bank: its certificate expires or is revoked at a virtual millisecond, or it may add only so many bytes. */
  readonly bankEnds?: { readonly expiresAt?: number; readonly revokedAt?: number; readonly bytesPerDay?: number }
  /** Banks submit again what is undecided once all faults are over. */
  readonly banksRepeat: boolean
  /** No record and no idle block comes after the faults until validators have run out of work. Either would hide that they are stuck. */
  readonly isLeftAlone?: boolean
  /** Validators that run twice under one key, and on which side each process stands in each view: see twins.ts. */
  readonly twins?: { readonly of: readonly number[]; readonly sides: readonly (readonly number[])[] }
}

export const nodesOf = ({ validators, changes }: Scenario): number => validators + (changes?.newcomers ?? 0)

/** Returns whether some records may wait for ever. */
export const hasBrokenSequences = ({ submissions }: Scenario): boolean =>
  submissions.some(({ tangle, sends }) => tangle || sends)

/** Returns the validators that lose their stores, without those that only take another's turn at it. */
export const losersOf = ({ faults }: Pick<Scenario, 'faults'>): number[] =>
  faults.flatMap(fault => (fault.type === 'loseStore' || fault.type === 'vanish' ? fault.node : []))

/** Returns by how many milliseconds a block's time may be ahead of the true one: the fastest clock, and twice the drift limit. */
export const leadMsOf = ({ skewMs, faults, timing }: Scenario): number =>
  faults.reduce(
    (sum, fault) => sum + (fault.type === 'jumpClock' ? Math.max(0, fault.ms) : 0),
    Math.max(0, ...skewMs) + 2 * timing.driftMs,
  )

/** Faults that may hit any number of validators. */
type Temporary = Exclude<Fault['type'], 'loseStore' | 'vanish'>

/** What a caller may fix; all else follows from the seed. */
export interface Wish {
  readonly validators?: number | undefined
  /** What faulty validators do. */
  readonly adversaries?: readonly string[] | undefined
  /** How many are adversaries; more than f are beyond what the protocol tolerates. */
  readonly byzantine?: number | undefined
  /** Prefer this fault, without adversaries. */
  readonly fault?: Temporary | 'loseStore' | undefined
  readonly banksRepeat?: boolean | undefined
  /** The execution of one validator goes wrong. */
  readonly isWrong?: boolean | undefined
  /** Every message takes between half a view timeout and three, for good. */
  readonly isSlow?: boolean | undefined
  /** With changes of validators: no seal gets a finalization of its own, and retired keys turn Byzantine. */
  readonly hasClosingBlocks?: boolean | undefined
  /** Overrides the kind that the seed would draw. */
  readonly kind?: keyof typeof kinds | undefined
}

const driftMs = 500

/** Kinds of schedules. They take turns, each for a million seeds. */
const kinds = { plain: drawPlain, sieved: drawFiltered, long: drawLong, quiet: drawQuiet }

/** Draws the scenario of a seed. */
export function drawScenario(seed: number, wish: Wish = {}): Scenario {
  const all = Object.values(kinds)
  const draw = wish.kind ? kinds[wish.kind] : all[Math.floor(seed / 1_000_000) % all.length]!
  return withMarkedLosses(seed, draw(seed, wish))
}

/** Turns half of the lost stores into losses that come at any moment, and that an operator marks. */
function withMarkedLosses(seed: number, scenario: Scenario): Scenario {
  const random = new Random(seed).fork(23)
  const { validators, healMs } = scenario
  const faults = scenario.faults.map((fault): Fault => {
    if (fault.type !== 'loseStore' || random.chance(0.5)) return fault
    const { at, node, isEmpty } = fault
    // With f = 1, all others are sound, and so any of them may take its turn as the faulty one.
    const hasNext = faultsTolerated(validators) === 1 && random.chance(0.5)
    const next = hasNext ? (node + random.between(1, validators - 1)) % validators : undefined
    const lastsMs = random.below(random.pick([20, 200, healMs / 2]))
    return { type: 'vanish', at, lastsMs, node, isOld: !isEmpty, asLeader: random.chance(0.5), next }
  })
  return { ...scenario, faults }
}

const leftAlone = ({ timing }: Scenario) => ({ isLeftAlone: true, timing: { ...timing, idleMs: 3_600_000 } })

/** Draws a few records that only one validator gets each, and a filter for votes. No later work comes to their help. */
function drawQuiet(seed: number, wish: Wish): Scenario {
  const random = new Random(seed).fork(9)
  const filtered = drawFiltered(seed, wish)
  const submissions = Array.from({ length: random.between(1, banks) }, (_, bank) => ({
    at: random.between(1, filtered.healMs / 2),
    bank,
    nodes: [random.below(filtered.validators)],
    gossips: false,
  }))
  const rates = { ...filtered.sieve!, notarize: random.pick([0, 0.5, 0.9]), finalize: random.pick([0, 0.5]) }
  return { ...filtered, ...leftAlone(filtered), sieve: rates, submissions }
}

/**
 * Draws a chain that is too long to be fetched at once, and in which each validator leads many times. Unless the wish
 * names its faulty validators, most of them propose invalid blocks or lose their stores.
 */
function drawLong(seed: number, wish: Wish): Scenario {
  const random = new Random(seed).fork(8)
  const theme = random.pick<Wish>([{}, { adversaries: ['invalid-proposer'] }, { fault: 'loseStore' }])
  const plain = drawPlain(seed, { ...(wish.fault || wish.isWrong ? {} : theme), isSlow: false, ...wish })
  const stretch = 4
  const healMs = stretch * plain.healMs
  const faults = plain.faults.map((fault): Fault => ({ ...fault, at: stretch * fault.at }))
  const nodes = [...Array(plain.validators).keys()]
  const count = random.between(40, 100)
  const work = Array.from({ length: count }, (_, at) => ({
    at: Math.floor(((at + 1) * healMs) / (count + 1)),
    bank: 2,
    nodes,
    gossips: false,
  }))
  const others = plain.submissions.map(one => ({ ...one, bank: one.bank % 2 }))
  return { ...plain, healMs, faults, submissions: [...work, ...others] }
}

/** Draws a message filter, more work, and quick restarts in place of most other faults, so that the chain grows while little of it is final. */
function drawFiltered(seed: number, wish: Wish): Scenario {
  const random = new Random(seed).fork(7)
  const plain = drawPlain(seed, { ...wish, isSlow: false })
  const { validators, healMs } = plain
  const rates = {
    proposal: random.pick([0, 0.15, 0.3]),
    notarize: random.pick([0, 0, 0.15]),
    nullify: random.pick([0, 0, 0.3]),
    finalize: random.pick([0.5, 0.75, 0.9]),
    finalization: random.pick([0, 0.5, 1]),
    data: random.pick([0, 0, 0.3]),
  }
  const restarts = Array.from({ length: random.below(5) }, (): Fault => {
    const at = random.pick([random.below(healMs), healMs - random.between(1, 200)])
    return { ...drawFault(random, 'crash', at, validators), lastsMs: 20 }
  })
  const kept = plain.faults.filter(({ type }) => type === 'loseStore' || random.chance(0.2))
  const everybody = [...Array(validators).keys()]
  // These records come from a bank that has no others, so they wait for no predecessor.
  const work = drawSubmissions(random, validators, healMs).map(one => ({ ...one, bank: 2, nodes: everybody }))
  const others = plain.submissions.map(one => ({ ...one, bank: one.bank % 2 }))
  const alone = random.chance(0.5) && leftAlone(plain)
  return { ...plain, ...alone, sieve: rates, faults: [...kept, ...restarts], submissions: [...work, ...others] }
}

function drawPlain(seed: number, wish: Wish): Scenario {
  const random = new Random(seed).fork(1)
  const validators = wish.validators ?? random.pick([4, 4, 4, 4, 4, 4, 4, 4, 4, 5, 6, 7])
  const timeoutMs = random.pick([400, 800])
  const timing: Timing = { timeoutMs, idleMs: random.pick([2 * timeoutMs, 10 * timeoutMs]), driftMs }
  const roles = drawRoles(random.fork(2), validators, wish)
  const isSlow = wish.isSlow ?? random.chance(0.02)
  // slow links need time before anything has become final that faults could break
  const healMs = timeoutMs * (isSlow ? random.between(60, 120) : random.between(roles.losesStore.length > 0 ? 5 : 3, 6))
  const delayMs = random.pick([1, 5, 20, 40])
  const isLossy = random.chance(0.5)
  const rate = (most: number): number => (isLossy && random.chance(0.5) ? (most * random.below(100)) / 100 : 0)
  const broken = drawBrokenSequences(new Random(seed).fork(5), validators, healMs)
  return {
    validators,
    timing,
    network: {
      ...(isSlow
        ? { delayMs: timeoutMs / 2, jitterMs: 2.5 * timeoutMs }
        : { delayMs, jitterMs: random.pick([0, delayMs, 2 * delayMs]) }),
      redialMs: random.pick([20, 200, 600]),
    },
    linkFaults: { breaks: rate(0.02), loses: rate(0.1), repeats: rate(0.1), reorders: rate(0.05) },
    ...roles,
    healMs,
    faults: drawFaults(random.fork(3), validators, healMs, roles.losesStore, wish.fault),
    submissions: [
      ...drawSubmissions(random.fork(4), validators, healMs),
      ...broken,
      ...drawTokenBlocks(new Random(seed).fork(11), validators, healMs),
    ],
    ...(broken.length > 0 ? { bankEnds: drawBankEnd(new Random(seed).fork(6), healMs) } : {}),
    banksRepeat: wish.banksRepeat ?? random.chance(0.6),
  }
}

type Roles = Pick<Scenario, 'byzantine' | 'deadAtEnd' | 'wrongFrom' | 'skewMs'> & {
  readonly losesStore: readonly number[]
}

/** Chooses at most f faulty validators, and one fault for each. */
function drawRoles(random: Random, validators: number, wish: Wish): Roles {
  const all = [...Array(validators).keys()]
  const byzantine: Record<number, string> = {}
  const wrongFrom: Record<number, number> = {}
  const deadAtEnd: number[] = []
  const losesStore: number[] = []
  const skew = random.pick([0, 0, 20, driftMs / 2])
  const skewMs = all.map(() => random.below(2 * skew + 1) - skew)
  const isByzantine = random.chance(0.5)
  const count = wish.byzantine ?? (!wish.adversaries && random.chance(0.2) ? 0 : faultsTolerated(validators))
  for (const [place, node] of random.shuffle(all).slice(0, count).entries()) {
    const part = random.below(10)
    if (wish.adversaries || wish.byzantine !== undefined)
      byzantine[node] = random.pick(wish.adversaries ?? adversaryNames)
    else if (wish.fault === 'loseStore') losesStore.push(node)
    else if (wish.isWrong) wrongFrom[node] = random.between(1, 4)
    // the second of two may be a liar's victim instead
    else if (isByzantine && !wish.fault && (place === 0 || part % 2 === 0))
      byzantine[node] = random.pick(adversaryNames)
    else if (part < 3) deadAtEnd.push(node)
    else if (part < 4) wrongFrom[node] = random.between(1, 8)
    else if (part < 5) skewMs[node] = random.pick([-5000, -1000, 1000, 5000])
    else if (part < 8) losesStore.push(node)
  }
  return { byzantine, deadAtEnd, wrongFrom, skewMs, losesStore }
}

const faultTypes: readonly Temporary[] = [
  'crash',
  'crash',
  'crashAtStep',
  'crashAtStep',
  'crashAtStep',
  'cut',
  'cut',
  'followLeader',
  'breakLink',
  'slow',
  'jumpClock',
]

function drawFaults(
  random: Random,
  validators: number,
  until: number,
  losesStore: readonly number[],
  wished: Wish['fault'],
): Fault[] {
  const faults: Fault[] = losesStore.map(node => {
    const at = random.below(until / 3)
    const lastsMs = random.between(200, 1000)
    return { type: 'loseStore', at, lastsMs, node, isEmpty: random.chance(0.5), rejoins: random.chance(0.7) }
  })
  const themes = random.shuffle(faultTypes).slice(0, random.between(1, 4))
  if (wished && wished !== 'loseStore') themes.push(wished, wished, wished)
  const count = random.between(1, 7)
  for (let i = 0; i < count; i++) faults.push(drawFault(random, random.pick(themes), random.below(until), validators))
  return faults.sort((a, b) => a.at - b.at)
}

export function drawFault(random: Random, type: Temporary, at: number, validators: number): Fault {
  const when = { at, lastsMs: random.pick([50, 300, 1000, 2000]) }
  const shuffled = random.shuffle([...Array(validators).keys()])
  const [node = 0, other = 0] = shuffled
  const losesPower = random.chance(0.7)
  switch (type) {
    case 'crash': {
      const count = random.pick([1, 1, 2, validators - 1, validators, validators])
      return { ...when, type, nodes: shuffled.slice(0, count), losesPower }
    }
    case 'crashAtStep':
      return { ...when, type, node, steps: random.below(60), losesPower }
    case 'cut': {
      const split = random.between(1, validators - 1)
      return { ...when, type, from: shuffled.slice(0, split), to: shuffled.slice(split), isOneWay: random.chance(0.3) }
    }
    case 'followLeader':
      return { ...when, type }
    case 'breakLink':
      return { ...when, type, nodes: [node, other] }
    case 'slow':
      return { ...when, type, from: node, to: other, extraMs: random.between(50, 1500) }
    case 'jumpClock':
      return { ...when, type, node, ms: random.between(-200, 200) }
  }
}

function drawSubmissions(random: Random, validators: number, until: number): Submission[] {
  const all = [...Array(validators).keys()]
  const times = Array.from({ length: random.between(5, 11) }, () => random.below(until)).sort((a, b) => a - b)
  for (let i = 0; i + 1 < times.length; i++) {
    // now and then a record comes before the one that it follows
    if (random.chance(0.15)) [times[i], times[i + 1]] = [times[i + 1]!, times[i]!]
  }
  return times.map(at => ({
    at,
    bank: random.below(banks),
    nodes: random.shuffle(all).slice(0, random.pick([1, 1, 2, validators])),
    gossips: random.chance(0.5),
  }))
}

/**
 * In one schedule of four, two banks also sign records that repeat or skip a number, follow any other record, or are invalid. They come in any order,
 * and in bursts, so that refusals meet blocks that are not final yet.
 */
function drawBrokenSequences(random: Random, validators: number, until: number): Submission[] {
  if (random.chance(0.75)) return []
  const all = [...Array(validators).keys()]
  const bursts = Array.from({ length: random.between(1, 3) }, () => random.below(until - 100))
  return Array.from({ length: random.between(6, 24) }, () => ({
    at: random.pick(bursts) + random.below(random.pick([1, 100])),
    bank: random.pick([0, 0, 1]),
    nodes: random.shuffle(all).slice(0, random.pick([1, 2, validators, validators])),
    gossips: random.chance(0.3),
    tangle: {
      follows: random.pick([1, 1, 1, 2, 3, 8]),
      step: random.pick([1, 1, 1, 1, 0, 2]),
      isInvalid: random.chance(0.2),
    },
  }))
}

/**
 * In one schedule of three, the auditor sends a few token blocks of two users again and again, alone and in batches, to
 * different validators. Some have a rival for their number, and some come before their predecessor.
 */
function drawTokenBlocks(random: Random, validators: number, until: number): Submission[] {
  if (random.chance(2 / 3)) return []
  const all = [...Array(validators).keys()]
  const bursts = Array.from({ length: random.between(1, 3) }, () => random.below(until - 100)).sort((a, b) => a - b)
  return bursts.flatMap((at, burst) => {
    const names = [0, 1].flatMap(user => [1, 2].map(step => ({ user, number: burst + step })))
    const draw = (): BlockName[] => random.shuffle(names).map(name => ({ ...name, isRival: random.chance(0.15) }))
    return Array.from({ length: random.between(3, 6) }, () => ({
      at: at + random.below(random.pick([1, 100])),
      bank: 0,
      nodes: random.shuffle(all).slice(0, random.pick([1, 1, 2, validators])),
      gossips: random.chance(0.3),
      sends: random.chance(0.5) ? { alone: draw()[0]! } : { batch: draw().slice(random.below(names.length)) },
    }))
  })
}

function drawBankEnd(random: Random, until: number): NonNullable<Scenario['bankEnds']> {
  const at = random.below(until)
  const bytesPerDay = random.pick([2_000, 8_000, 20_000])
  return random.pick([
    {},
    {},
    {},
    { expiresAt: at },
    { revokedAt: at },
    { bytesPerDay },
    { revokedAt: at, bytesPerDay },
  ])
}
