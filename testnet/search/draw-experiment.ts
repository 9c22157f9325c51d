// Draws small experiments from seeds: a handful of validators and users, few seconds, mixed faults.
import { pauses } from '../../cli/vendor/retries.ts'
import { type AdversaryName, adversaryNames } from '../../consensus/adversaries/index.ts'
import { Random } from '../../consensus/random.ts'
import { faultsTolerated } from '../../proto/chain.ts'
import { changesCertificate, type Fault, type Manifest, manifestSchema, thiefTricks } from '../experiments/manifest.ts'
import { dishonestClients, dishonestVendors, lateVendors, type VendorBehaviour } from '../load/dishonest/index.ts'

const asText = (ms: number): string => `${ms}ms`

/** The time in which view timeouts become long enough for slow links, in milliseconds. */
const slowMs = 8_000

/** How long the faults of a busy schedule last, in milliseconds. */
const busyMs = 6_000

/** What is rare in a schedule, and changes the rest of it. */
interface Kind {
  /** Messages take longer than half a view may, for good. */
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

/** Draws the experiment of a seed. At most f validators lie or lose their stores. */
export function drawExperiment(seed: number): Manifest {
  const random = new Random(seed).fork(77)
  const count = random.pick([4, 4, 4, 4, 5, 7])
  const kind = drawKind(random, seed)
  const auditors = random.pick([1, 2])
  const validators = Array.from({ length: count }, (_, index) => `v${index + 1}`)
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
      byzantine: isLying ? Object.fromEntries(heavy.map(name => [name, drawAdversary(random)])) : {},
      ...drawLinks(random, kind),
      ...(kind.isExpiring ? { tokenLife: '6s' } : {}),
    },
    load: { ...drawLoad(random, kind), ...(kind.hasChannels ? { channels: drawChannels(random, seed) } : {}) },
    phases: { warmUp: '500ms', faults: asText(faultsMs), settle: '300ms', rest: '3s' },
    faults: kind.isSlow ? [] : drawFaults(random, named, isLying ? [] : heavy),
  }
  const attack = kind.isSlow ? [] : drawAttack(random, named, kind, drawn.network.byzantine)
  // this attack is on processors, and takes long to simulate
  const isPlain = !kind.isSlow && !kind.isBusy && !('kilobytesPerSecond' in drawn.network)
  if (isPlain && random.chance(0.02) && !isLying) {
    const faults = [{ for: '1s', flood: { by: 'auditor', what: 'forgeries', perSecond: 8 } }]
    // validators give a quarter of their time to these four seconds of checks
    const long = { phases: { ...drawn.phases, faults: '24s' }, load: { ...drawn.load, rate: 4 } }
    return manifestSchema.parse({ ...drawn, ...long, network: { ...drawn.network, processors: count + 1 }, faults })
  }
  if (!kind.isSlow) drawn.faults.push(...drawPartyFaults(new Random(seed).fork(78), named))
  // only a bank and an auditor that are there, with all that they knew, can tell a wallet that it is old
  if (!/bank|auditor|all/.test(JSON.stringify(drawn.faults)) && random.chance(0.3))
    attack.push({ every: '250ms', oldWallet: {} })
  const manifest = manifestSchema.parse({ ...drawn, faults: [...drawn.faults, ...attack] })
  const faults = [...manifest.faults, ...drawMembers(new Random(seed).fork(79), manifest)]
  const plain = { ...manifest, faults }
  const twisted = twistsOf(seed).reduce((drawn, { stream, add }) => add(new Random(seed).fork(stream), drawn), plain)
  // not one of the twists, because most schedules have no channels
  if (seed % 20 === 1) return withCrowd(new Random(seed).fork(87), twisted)
  if (seed % 20 === 11) return withTheft(new Random(seed).fork(88), twisted, seed % 60 === 51 ? 'bank' : 'auditor')
  // unlike a till, a swindler does not show an auditor what its lost store had approved
  const isLoss = (fault: Fault): boolean =>
    fault.action === 'oldSnapshot' || (fault.action === 'wipe' && fault.nodes.includes('auditor'))
  return seed % 10 === 6 && !twisted.faults.some(isLoss)
    ? { ...twisted, load: { ...twisted.load, swindles: 0.3 } }
    : twisted
}

/** What some seeds add to a schedule. Each draws from its own stream of numbers, and leaves out what earlier ones rule out. */
const twists = [
  { isOf: (seed: number) => seed % 10 === 9, stream: 80, add: withPeople },
  { isOf: (seed: number) => seed % 10 === 8, stream: 81, add: withPartings },
  { isOf: (seed: number) => seed % 20 === 15, stream: 85, add: withLosses },
  { isOf: (seed: number) => seed % 10 === 0, stream: 83, add: withRestores },
  { isOf: (seed: number) => seed % 10 === 7, stream: 82, add: withExpiry },
  { isOf: (seed: number) => seed % 10 === 2, stream: 84, add: withTwoBanks },
]

/** From this seed on, every schedule has two twists. */
const mixedFrom = 1_000_000

/** Returns the seed's own twist, if it has one, and from `mixedFrom` on drawn ones up to two; in the order of the list. */
function twistsOf(seed: number): typeof twists {
  const own = twists.filter(({ isOf }) => isOf(seed))
  if (seed < mixedFrom) return own
  const others = new Random(seed).fork(86).shuffle(twists.filter(twist => !own.includes(twist)))
  return [...own, ...others].slice(0, 2).toSorted((a, b) => twists.indexOf(a) - twists.indexOf(b))
}

const isSlowRun = ({ load }: Manifest): boolean => load.deadline > 8_000

const once = { lasts: undefined, every: undefined }

/** Returns when a fault begins, and how long it lasts: for a moment, for some payments, or until the faults end. */
const drawStretch = (random: Random, { phases }: Manifest): Pick<Fault, 'at' | 'lasts' | 'every'> => ({
  at: random.below(phases.faults >> 1),
  ...random.pick([once, { lasts: 300, every: undefined }, { lasts: 250, every: 600 }]),
})

/** Users go back to a backup, or to and fro between auditors. Whoever has lost a store is through with waiting before the run ends. */
function withRestores(random: Random, manifest: Manifest): Manifest {
  const { network, load, phases, faults } = manifest
  // a restored wallet needs a bank and an auditor that are there in the end, and a copy an open wallet
  if (faults.some(({ action }) => ['revoke', 'remove', 'oldWallet', 'join'].includes(action)) || isSlowRun(manifest))
    return manifest
  const deadline = Math.min(load.deadline, 3_000)
  const action = network.auditors > 1 && random.chance(0.3) ? 'changeAuditor' : 'restoreWallets'
  const stretch = drawStretch(random, manifest)
  const isOld = faults.some(({ action }) => action === 'oldSnapshot')
  const when = { at: random.below(phases.faults), lasts: 800, every: undefined }
  const losses: Fault[] =
    !isOld && random.chance(0.3) ? [{ ...when, action: 'wipe', nodes: ['auditor'], rejoin: true }] : []
  // what a till has not brought back by then is the auditor's loss
  const paymentTime = isOld || losses.length > 0 ? 3 * pauses.capMs : deadline
  return {
    ...manifest,
    network: { ...network, paymentTime },
    load: { ...load, deadline },
    phases: { ...phases, settle: deadline + 1_000 },
    faults: [...faults, { ...stretch, action }, ...losses],
  }
}

/** Two parties lose their stores, at once or one after the other, or one loses it twice. */
function withLosses(random: Random, manifest: Manifest): Manifest {
  const { network, load, phases } = manifest
  const others = manifest.faults.filter(({ action }) => action !== 'oldWallet' && action !== 'oldSnapshot')
  if (others.some(({ action }) => ['revoke', 'join'].includes(action)) || isSlowRun(manifest)) return manifest
  const parties = ['bank', 'auditor', network.auditors > 1 ? 'auditor-2' : 'auditor', 'vendor-1']
  const first = random.below(phases.faults)
  const times = [first, random.pick([first, random.below(phases.faults)])]
  const names = times.map(() => random.pick(parties))
  // only a user would know of a sale that both auditor and till have lost
  const isForgotten = names.includes('vendor-1') && names.some(name => name.startsWith('auditor'))
  const losses = times.map((at, nth): Fault => {
    const name = isForgotten && names[nth] === 'vendor-1' ? 'bank' : names[nth]!
    // only its operator could tell an empty bank about deposits
    const action = name !== 'bank' && random.chance(0.3) ? 'wipe' : 'oldSnapshot'
    return { at, lasts: 800, every: undefined, action, nodes: [name], rejoin: true }
  })
  const deadline = Math.min(load.deadline, 3_000)
  return {
    ...manifest,
    network: { ...network, paymentTime: 3 * pauses.capMs },
    load: { ...load, deadline },
    // copies are made halfway through the warm-up
    phases: { ...phases, warmUp: random.pick([500, 2_000]), settle: deadline + 1_000 },
    faults: [...others, ...losses],
  }
}

const isLossOf = (party: string, fault: Fault): boolean =>
  (fault.action === 'oldSnapshot' || fault.action === 'wipe') && fault.nodes.includes(party)

/** A thief uses a member's key until it is replaced. */
function withTheft(random: Random, manifest: Manifest, member: 'bank' | 'auditor'): Manifest {
  const { network, load, phases } = manifest
  if (changesCertificate(manifest.faults, member) || isSlowRun(manifest)) return manifest
  // tills cannot bring back to a lost store what a revoked key had signed
  const others = manifest.faults.filter(fault => fault.action !== 'oldWallet' && !isLossOf(member, fault))
  const when = {
    at: random.below(phases.faults >> 1),
    lasts: random.pick([400, 1_000, phases.faults]),
    every: undefined,
  }
  const tricks = random.shuffle([...thiefTricks]).slice(random.below(thiefTricks.length))
  const deadline = Math.min(load.deadline, 3_000)
  return {
    ...manifest,
    network: { ...network, paymentTime: 3 * pauses.capMs },
    load: { ...load, deadline },
    phases: { ...phases, settle: deadline + 1_000 },
    faults: [...others, { ...when, action: 'stealKey', member, tricks }],
  }
}

/** Faults of the bank hit either of two, and most of the time somebody goes to and fro between them. */
function withTwoBanks(random: Random, manifest: Manifest): Manifest {
  const { network, load } = manifest
  const hit = random.pick(['bank', 'bank-2'])
  // wherever a fault names the bank
  const faults: Fault[] = JSON.parse(JSON.stringify(manifest.faults), (_, value) => (value === 'bank' ? hit : value))
  const party = random.pick(['users', 'users', 'auditor', load.channels ? 'till' : 'vendor-1'])
  // a restored wallet looks for its later orders only at the bank that it names
  const isRestored = party === 'users' && faults.some(({ action }) => action === 'restoreWallets')
  if (!faults.some(({ action }) => action === 'oldWallet') && random.chance(0.7) && !isRestored)
    faults.push({ ...drawStretch(random, manifest), action: 'changeBank', party })
  return { ...manifest, network: { ...network, banks: 2 }, faults }
}

/** Several clients have channels at once, and one may die again and again. The till's line comes and goes. */
function withCrowd(random: Random, manifest: Manifest): Manifest {
  const { load, faults } = manifest
  if (!load.channels || isSlowRun(manifest)) return manifest
  const channels = { ...load.channels, count: random.between(3, 6) }
  const flaky = { at: random.below(400), lasts: random.pick([200, 300]), every: 500, rate: random.pick([0.3, 0.5]) }
  const added: Fault[] = [{ ...flaky, action: 'lostCalls', nodes: ['till'] }]
  if (random.chance(0.5))
    added.push({ at: random.below(400), lasts: 60, every: 700, action: 'killAtBoundary', nodes: ['client-2'] })
  return { ...manifest, load: { ...load, channels }, faults: [...faults, ...added] }
}

/** Somebody's certificate expires in mid-load, and is renewed too late. */
function withExpiry(random: Random, manifest: Manifest): Manifest {
  const { load, phases, faults } = manifest
  const member = random.pick(['bank', 'auditor', ...(load.channels ? ['till', 'client-1'] : ['vendor-1'])])
  if (changesCertificate(faults, member)) return manifest
  const at = random.below(500)
  const renewedAt = at + random.between(2_500, 4_000)
  const renewals: Fault[] = [
    { ...once, at, action: 'renew', member, validFor: 2_000 },
    { ...once, at: renewedAt, action: 'renew', member },
  ]
  const longer = { ...phases, faults: Math.max(phases.faults, renewedAt + 1) }
  // a wallet believes no bank whose certificate has expired, so nobody could tell a copy that it lacks a return
  const others = faults.filter(({ action }) => member !== 'bank' || action !== 'oldWallet')
  return { ...manifest, phases: longer, faults: [...others, ...renewals] }
}

/** Wallets are interrupted again and again, and most second auditors are removed. */
function withPartings(random: Random, manifest: Manifest): Manifest {
  const { network, phases, faults } = manifest
  const restarts: Fault = { ...once, at: random.below(200), every: random.pick([130, 450]), action: 'restartWallets' }
  // these need an open wallet, or an auditor that can still start
  if (faults.some(({ action }) => action === 'oldWallet')) return manifest
  // each open payment becomes a return, and on slow links those would outlast the run
  const stays =
    isSlowRun(manifest) || network.auditors < 2 || changesCertificate(faults, 'auditor-2') || random.chance(0.3)
  const removals: Fault[] = stays
    ? []
    : [{ ...once, at: random.below(phases.faults), action: 'remove', member: 'auditor-2' }]
  return { ...manifest, faults: [...faults, restarts, ...removals] }
}

/** The certificate of a vendor or a user is renewed, revoked, replaced, or revoked and then replaced. */
function withPeople(random: Random, manifest: Manifest): Manifest {
  const { load, phases, faults } = manifest
  const member = random.pick(load.channels ? ['till', 'client-1'] : ['vendor-1', 'user-1'])
  const steps = random.pick([
    ['revoke'],
    // users of a load are no processes that could be started again, and channels belong to a key
    ...(member === 'user-1' ? [] : [['renew'], ['renew', 'revoke']]),
    ...(load.channels ? [] : [['admit'], ['revoke', 'admit']]),
  ] as ('revoke' | 'renew' | 'admit')[][])
  const times = steps.map(() => random.below(phases.faults)).sort((a, b) => a - b)
  const changes = steps.map((action, at): Fault => ({ ...once, at: times[at]!, action, member }))
  // long enough to see that nobody deals with a revoked party any more
  const settle = steps.includes('revoke') ? 3_000 : phases.settle
  // users wait long for a revoked vendor's receipts, and on slow links the returns that follow would outlast the run
  const returns = member === 'vendor-1' && steps.at(-1) === 'revoke' && isSlowRun(manifest) ? 0 : load.returns
  return { ...manifest, load: { ...load, returns }, phases: { ...phases, settle }, faults: [...faults, ...changes] }
}

/** Most members that are revoked get a new key, and some second auditors are not there from the start. */
function drawMembers(random: Random, { network, phases, faults }: Manifest): Fault[] {
  const admitted = faults.flatMap((fault): Fault[] =>
    fault.action === 'revoke' && fault.member !== 'flooder' && random.chance(0.7)
      ? [{ ...once, at: random.between(fault.at, phases.faults - 1), action: 'admit', member: fault.member }]
      : [],
  )
  // these need an auditor that has been there
  const isNeeded = faults.some(
    fault =>
      fault.action === 'oldWallet' ||
      (['oldSnapshot', 'admit'].includes(fault.action) && JSON.stringify(fault).includes('auditor-2')),
  )
  if (network.auditors < 2 || isNeeded || random.chance(0.85)) return admitted
  return [...admitted, { ...once, at: random.below(phases.faults >> 1), action: 'join', member: 'auditor-2' }]
}

function drawKind(random: Random, seed: number): Kind {
  const [isSlow, isExpiring, hasChannels] = [random.chance(0.05), random.chance(0.1), random.chance(0.25)]
  return { isSlow, isExpiring, hasChannels, isBusy: seed % 10 === 3 && !isSlow && !isExpiring }
}

/** What attackers do through all other faults. */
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

/** Whoever lies to those that catch up needs somebody that does, so there are more of them. */
const drawAdversary = (random: Random): AdversaryName =>
  random.chance(0.3) ? 'lying-peer' : random.pick(adversaryNames)

/** Now and then messages take longer than half a view may, for good, or links carry little. */
function drawLinks(random: Random, { isSlow, isBusy }: Kind): object {
  return {
    delay: asText(isSlow ? random.pick([350, 600]) : isBusy ? 20 : random.pick([1, 5, 20])),
    jitter: asText(random.pick([0, 5])),
    ...(!isBusy && random.chance(0.08) ? { kilobytesPerSecond: random.pick([20, 50]) } : {}),
  }
}

/** Payments soon come to their deadlines, and users soon need new tokens: both happen while something is broken. */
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

/** Channels end while something is broken, and the longest of them soon after. */
function drawChannels(random: Random, seed: number): object {
  const behaviours = [
    {},
    {},
    ...Object.keys(dishonestClients).map(client => ({ client })),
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

/** Some process dies again and again, others have other troubles, and one may lose its store. */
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

/** Dies at one write or send after the other, and is away for a moment or for longer than most payments may take. */
function drawDeaths(random: Random, { validators, parties }: Named): object {
  const nodes = random.chance(0.3) ? [random.pick(validators)] : [random.pick(parties)]
  const [every, lasts] = random.pick([
    [400, 60],
    [700, 300],
    [2_000, 1_500],
  ])
  return { at: asText(random.below(400)), for: asText(lasts!), every: asText(every!), killAtBoundary: { nodes } }
}

/** The store of a validator, or of somebody else, is damaged, old or gone. */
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
