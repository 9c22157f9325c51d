// The part of a schedule that every seed draws: a handful of validators, a few seconds of load, and the usual faults, such
// as crashes and bad links. The fault profiles of table.ts add to it, with the helpers at the end of this file.
import { type AdversaryName, adversaryNames } from '../../../consensus/adversaries/index.ts'
import { Random } from '../../../consensus/random.ts'
import { pauses } from '../../../node/till/retries.ts'
import { faultsTolerated } from '../../../proto/chain.ts'
import { type Fault, isLossOf, type Manifest, manifestSchema } from '../../experiments/file/manifest.ts'
import { stretchesOf } from '../../experiments/runner/schedule.ts'
import { dishonestClients, dishonestVendors, lateVendors, type VendorBehaviour } from '../../load/dishonest/index.ts'
import { validatorNames } from '../../network/folders.ts'

const asText = (ms: number): string => `${ms}ms`

/** The time in which view timeouts become long enough for slow links, in milliseconds. */
const slowMs = 8_000

/** How long the faults of a busy schedule last, in milliseconds. */
const busyMs = 6_000

/** Rare properties of a schedule, on which its other draws depend. */
export interface Kind {
  /** Messages take longer than half a view timeout throughout the run. */
  readonly isSlow: boolean
  /** Tokens expire within the run. */
  readonly isExpiring: boolean
  readonly hasChannels: boolean
  /** The ledger never rests, so a fault meets blocks that are not final yet. */
  readonly isBusy: boolean
}

/** What the faults of a schedule may name. */
interface Named {
  readonly validators: readonly string[]
  /** One of the f validators that may lose what they have synced. */
  readonly faulty: string
  readonly services: readonly string[]
  /** Bank, auditors, and a vendor or the till of channels. */
  readonly parties: readonly string[]
  readonly faultsMs: number
}

interface UsualSchedule {
  readonly manifest: Manifest
  /** The f validators that may lie or lose their stores. */
  readonly faulty: readonly string[]
  /** Whether the schedule has an attack to which no fault profile may be added. */
  readonly isComplete: boolean
}

/**
 * Draws the network, the load and the usual faults of a seed. If its validators will change, tokens expire twice as often,
 * so that there is something to prune, and the schedule is never complete. `given` overrides what is drawn of its kind.
 */
export function drawUsual(seed: number, willChange: boolean, given?: Partial<Kind>): UsualSchedule {
  const random = new Random(seed).fork(77)
  const count = random.pick([4, 4, 4, 4, 5, 7])
  const kind = { ...drawKind(random, seed, willChange), ...given }
  const auditors = random.pick([1, 2])
  const validators = validatorNames(count)
  const heavy = random.shuffle(validators).slice(0, faultsTolerated(count))
  const isLying = !kind.isSlow && random.chance(0.35)
  const services = ['bank', 'auditor', ...(auditors > 1 ? ['auditor-2'] : [])]
  const parties = [...services, 'vendor-1', kind.hasChannels ? 'till' : 'vendor-1']
  const faultsMs = kind.isSlow ? slowMs : kind.isBusy ? busyMs : random.between(1_000, 2_500)
  const named = { validators, faulty: heavy[0]!, services, parties, faultsMs }
  const drawn = {
    name: `schedule-${seed}`,
    title: `Schedule ${seed}`,
    network: {
      validators: count,
      auditors,
      // Seven shares no factor with ten, so each rare event meets both kinds of auditor.
      declineSpent: seed % 7 > 3,
      byzantine: isLying ? Object.fromEntries(heavy.map(name => [name, drawAdversary(random)])) : {},
      ...drawLinks(random, kind),
      // a wallet pays only with tokens that outlive the deadline
      ...(kind.isExpiring ? { tokenLife: kind.isSlow ? '30s' : '6s' } : {}),
    },
    load: { ...drawLoad(random, kind), ...(kind.hasChannels ? { channels: drawChannels(random, seed) } : {}) },
    phases: { warmUp: '500ms', faults: asText(faultsMs), settle: '300ms', rest: '3s' },
    faults: kind.isSlow ? [] : drawFaults(random, named, isLying ? [] : heavy),
  }
  const attack = kind.isSlow ? [] : drawAttack(random, named, kind, drawn.network.byzantine)
  // A flood of forgeries attacks the processors. It takes long to simulate, so it is the only fault of its schedule.
  const isPlain = !kind.isSlow && !kind.isBusy && !('kilobytesPerSecond' in drawn.network)
  if (isPlain && random.chance(0.02) && !isLying && !willChange && !given) {
    const faults = [{ for: '1s', flood: { by: 'auditor', what: 'forgeries', perSecond: 8 } }]
    // validators give a quarter of their time to these four seconds of checks
    const long = { phases: { ...drawn.phases, faults: '24s' }, load: { ...drawn.load, rate: 4 } }
    const network = { ...drawn.network, processors: count + 1 }
    return { manifest: manifestSchema.parse({ ...drawn, ...long, network, faults }), faulty: heavy, isComplete: true }
  }
  if (!kind.isSlow) drawn.faults.push(...drawPartyFaults(new Random(seed).fork(78), named))
  // A wallet learns that it is an old copy only from a bank and an auditor that are running and have lost nothing.
  if (!/bank|auditor|all/.test(JSON.stringify(drawn.faults)) && random.chance(0.3))
    attack.push({ every: '250ms', oldWallet: {} })
  const manifest = manifestSchema.parse({ ...drawn, faults: [...drawn.faults, ...attack] })
  return { manifest, faulty: heavy, isComplete: false }
}

function drawKind(random: Random, seed: number, willChange: boolean): Kind {
  const [isSlow, isExpiring, hasChannels] = [
    random.chance(0.05),
    random.chance(willChange ? 0.2 : 0.1),
    random.chance(0.25),
  ]
  return { isSlow, isExpiring, hasChannels, isBusy: seed % 10 === 3 && !isSlow && !isExpiring }
}

/** Draws an attack that goes on during all other faults. */
function drawAttack(
  random: Random,
  { validators, faultsMs }: Named,
  { hasChannels }: Kind,
  liars: Readonly<Record<string, AdversaryName>>,
): object[] {
  // a lying peer needs somebody who falls behind
  if (Object.values(liars).includes('lying-peer')) {
    const nodes = [random.pick(validators.filter(name => !(name in liars)))]
    return [{ for: '300ms', every: '600ms', [random.pick(['killAtBoundary', 'isolate'])]: { nodes } }]
  }
  if (random.chance(0.75)) return []
  if (hasChannels) return [{ flood: { by: 'auditor', what: 'claims', perSecond: 10 } }]
  const revoked = random.chance(0.3) ? [{ at: asText(faultsMs >> 1), revoke: { member: 'flooder' } }] : []
  return [{ flood: { by: 'auditor', perSecond: 60 } }, ...revoked]
}

/** Prefers `lying-peer`, because it has an effect only in the few schedules in which a validator catches up. */
const drawAdversary = (random: Random): AdversaryName =>
  random.chance(0.3) ? 'lying-peer' : random.pick(adversaryNames)

/** Draws delay and jitter, and sometimes a low bandwidth. */
function drawLinks(random: Random, { isSlow, isBusy }: Kind): object {
  return {
    delay: asText(isSlow ? random.pick([350, 600]) : isBusy ? 20 : random.pick([1, 5, 20])),
    jitter: asText(random.pick([0, 5])),
    ...(!isBusy && random.chance(0.08) ? { kilobytesPerSecond: random.pick([20, 50]) } : {}),
  }
}

/** Deadlines are short and stocks small, so that payments time out and users order tokens during the faults. */
function drawLoad(random: Random, { isSlow, isExpiring, isBusy }: Kind): object {
  const cheat = (): number => (random.chance(0.4) ? random.pick([0.05, 0.15]) : 0)
  return {
    users: random.between(2, 3),
    vendors: 2,
    rate: random.between(6, 14),
    tokens: 3,
    stock: '1s',
    probes: isBusy ? 24 : 2,
    deadline: isSlow ? '20s' : isExpiring ? '1s' : random.pick(['1s', '3s', '8s']),
    blockSize: random.pick([2, 4, 8, 16]),
    cheats: {
      doubleSpend: cheat(),
      altered: cheat(),
      forged: cheat(),
      doubleSelling: cheat(),
      twoVendors: cheat(),
    },
    // a bank takes one return of a user at a time, so many would outlast a run on slow links
    returns: random.pick([0, 0, 0.1, isSlow ? 0.1 : 0.3]),
    thefts: random.pick([0, 0, 0, 0.3]),
  }
}

/** Draws channels that end during the faults, or soon after them. */
function drawChannels(random: Random, seed: number): object {
  const behaviours = [
    {},
    {},
    // A client can stretch its turn only at a busy till: see `withBusyTill`.
    ...Object.keys(dishonestClients).flatMap(client => (client === 'stretches-turns' ? [] : { client })),
    { client: 'closes-old' },
    ...(Object.keys(dishonestVendors) as VendorBehaviour[]).flatMap(vendor =>
      lateVendors.has(vendor) ? [] : { vendor },
    ),
  ]
  // at the higher rate, a first channel is often over before the faults begin
  const rate = seed % 3 === 1 ? 20 : 5
  const size = { count: 1, each: random.between(1, 2), rate, payments: random.between(4, 16) }
  const ahead = random.pick([1, 4])
  const behaviour = random.pick(behaviours)
  // A till can contest a close only if the window outlasts the faults. The channel lasts longer still, or its claim
  // before expiry would hide that it never answered.
  const isContested = 'client' in behaviour && behaviour.client === 'closes-old'
  // the answer of a late till meets the bank's settlement, or a bank that is away
  if (isContested && seed % 4 === 2)
    return { ...size, ahead, window: '1s', lasts: '22s', ...behaviour, vendor: 'claims-late' }
  const times = isContested ? { window: '15s', lasts: '40s' } : { window: '1s', lasts: '22s' }
  return { ...size, ahead, ...times, ...behaviour }
}

/** Draws one to four faults. Usually one process also dies repeatedly, and sometimes one loses its store. */
function drawFaults(random: Random, named: Named, heavy: readonly string[]): object[] {
  const faults = Array.from({ length: random.between(1, 4) }, () => drawFault(random, named))
  if (random.chance(0.7)) faults.push(drawDeaths(random, named))
  // a till with an old store has lost its channels
  const parties = named.parties.map(name => (name === 'till' ? 'vendor-1' : name))
  if (heavy.length > 0 && random.chance(0.4)) faults.push(drawStoreFault(random, { ...named, parties }, heavy))
  return faults
}

/** Calls of a party are lost or slow, a member gets a new key, or a party is stopped in the middle of its work. */
function drawPartyFaults(random: Random, { parties, services, faultsMs }: Named): object[] {
  if (random.chance(0.6)) return []
  const at = asText(random.below(faultsMs >> 1))
  const nodes = random.chance(0.2) ? [...new Set(parties)] : [random.pick(parties)]
  return [
    random.pick([
      { at, lostCalls: { nodes, rate: random.pick([0.02, 0.1]) } },
      { at, for: '1s', lostCalls: { nodes, rate: random.pick([0.3, 1]) } },
      { at, slowCalls: { nodes, by: random.pick(['50ms', '400ms', '2s']) } },
      { at, every: random.pick(['300ms', '700ms']), restart: { nodes } },
      { at, admit: { member: random.pick(services) } },
    ]),
  ]
}

/** Draws repeated deaths of a process at a write or send. It stays down briefly, or for longer than most deadlines. */
function drawDeaths(random: Random, { validators, parties }: Named): object {
  const nodes = random.chance(0.3) ? [random.pick(validators)] : [random.pick(parties)]
  const [every, lasts] = random.pick([
    [400, 60],
    [700, 300],
    [2_000, 1_500],
  ])
  return { at: asText(random.below(400)), for: asText(lasts!), every: asText(every!), killAtBoundary: { nodes } }
}

/** Draws a fault that gives a party an old store, or that damages, replaces or wipes a validator's. */
function drawStoreFault(random: Random, { parties, faultsMs }: Named, heavy: readonly string[]): object {
  const when = { at: asText(random.between(0, Math.floor(faultsMs / 2))), for: '800ms' }
  if (random.chance(0.5)) return { ...when, oldSnapshot: { nodes: random.pick(parties) } }
  const nodes = heavy.slice(0, 1)
  const rejoin = random.chance(0.7)
  return {
    ...when,
    ...random.pick([{ wipe: { nodes, rejoin } }, { oldSnapshot: { nodes, rejoin } }, { flipBit: { nodes } }]),
  }
}

function drawFault(random: Random, { validators, faulty, services, parties, faultsMs }: Named): object {
  const when = { at: asText(random.below(faultsMs)), for: asText(random.pick([60, 300, 1_000, 2_000])) }
  const node = random.pick(validators)
  const shuffled = random.shuffle(validators)
  const split = random.between(1, validators.length - 1)
  const party = random.pick(parties)
  const rate = random.pick([0.02, 0.1, 0.3])
  const by = asText(random.pick([20, 200, 900]))
  return {
    ...when,
    ...random.pick([
      { kill: { nodes: party } },
      { kill: { nodes: services } },
      { powerLoss: { nodes: party } },
      { killAtBoundary: { nodes: party } },
      { restart: { nodes: party } },
      { powerLoss: { nodes: random.pick(['all', 'validators']) } },
      { pause: { nodes: random.pick([party, node]) } },
      { kill: { nodes: shuffled.slice(0, split) } },
      { killAtBoundary: { nodes: [node] } },
      { diskFull: { nodes: random.pick([party, node]) } },
      { ioError: { nodes: random.pick([party, node]) } },
      { tornTail: { nodes: [faulty] } },
      { restart: { nodes: 'validators', rolling: random.chance(0.5) } },
      { loss: { rate } },
      { delay: { by, jitter: '30ms', links: { of: [node] } } },
      { throttle: { links: 'all', kilobytesPerSecond: 20 } },
      { reset: { links: { of: [node] } } },
      { halfOpen: { links: { of: [node] } } },
      { flap: { links: { of: [node] }, down: '100ms', up: '150ms' } },
      { cut: { from: [node], to: shuffled.slice(0, split) } },
      { partition: { groups: [shuffled.slice(0, split), shuffled.slice(split)] } },
      { isolate: { nodes: [node] } },
      { bridge: { via: [shuffled[0]], sides: [shuffled.slice(1, split), shuffled.slice(split)] } },
      { followLeader: { every: '500ms' } },
      { slowCpu: { nodes: [node], share: 0.2 } },
      { clockSkew: { nodes: [node], by: random.pick(['+300ms', '-300ms']) } },
      { clockJump: { nodes: random.pick([party, node]), by: random.pick(['+5s', '-5s']) } },
      { clockDrift: { nodes: [node], rate: 0.1 } },
      { revoke: { member: random.pick(['auditor', 'bank']) } },
      { renew: { member: random.pick(['auditor', 'bank']) } },
      { flood: { by: random.pick(['auditor', 'auditor', 'stranger']), perSecond: 30 } },
    ]),
  }
}

/** Returns whether a schedule has slow links throughout. Only such a schedule has so long a deadline. */
export const hasSlowLinks = ({ load }: Manifest): boolean => load.deadline > 8_000

export const isLossOfBank = (fault: Fault): boolean => isLossOf('bank', fault) || isLossOf('bank-2', fault)

/** The timing of a fault that neither lasts nor repeats. */
export const once = { lasts: undefined, every: undefined }

/** Returns when a fault begins, and how long it lasts: for a moment, for some payments, or until the faults end. */
export const drawTiming = (random: Random, { phases }: Manifest): Pick<Fault, 'at' | 'lasts' | 'every'> => ({
  at: random.below(phases.faults >> 1),
  ...random.pick([once, { lasts: 300, every: undefined }, { lasts: 250, every: 600 }]),
})

/** Makes each fault happen only once and end within `withinMs`, so that it does not hold up a recovery after that. */
export const onceEach = (faults: readonly Fault[], withinMs: number): Fault[] =>
  faults.flatMap(fault =>
    stretchesOf([fault], withinMs)
      .slice(0, 1)
      .map(({ from, to }) => ({ ...fault, lasts: to - from || undefined, every: undefined })),
  )

/** Gives tills time to present again what a recovered party has lost, and users time to learn the outcome. */
export function withTimeToRecover(manifest: Manifest): Manifest {
  const { network, load, phases } = manifest
  const deadline = Math.min(load.deadline, 3_000)
  return {
    ...manifest,
    network: { ...network, paymentTime: 3 * pauses.capMs },
    load: { ...load, deadline },
    phases: { ...phases, settle: deadline + 1_000 },
  }
}
