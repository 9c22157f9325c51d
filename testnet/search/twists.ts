// Twists: rare troubles of parties that some seeds add to a drawn schedule. A twist may change the schedule's times,
// and remove faults that do not go with it.
//
// No seed draws these combinations. They would end as docs/operating/rare-combinations.md says, with some books out of
// order:
// - An auditor is removed on slow links, or while users restore their wallets.
// - Users restore their wallets and change their bank.
// - A wallet gets an old store while its bank's certificate has expired.
// - A bank or an auditor loses both store and key, outside the ranges that are made for this.
// - An auditor loses its store, and a vendor is revoked for good.
//
// No seed draws these either, and tests cover only some of them:
// - An auditor and a till lose their stores together.
// - A channel is at the second bank.
// - A restored wallet has changed its bank or auditor since the backup.
// - A thief of an auditor's key makes payments look approved, for a user to present at an honest till later (`bait`).
//   Meanwhile the bank loses its store, or one block holds both a signed and an unsigned copy of such a payment.
// - A new bank is dishonest, a vendor redirects, or a user chooses an absurd deadline.

import { Random } from '../../consensus/random.ts'
import { pauses } from '../../node/till/retries.ts'
import { auditorTricks, bankTricks, type Trick, thiefLies } from '../experiments/file/actions.ts'
import { type Action, changesCertificate, type Fault, isLossOf, type Manifest } from '../experiments/file/manifest.ts'
import { stretchesOf } from '../experiments/runner/schedule.ts'

/** Each twist has its own stream of random numbers, and leaves out what earlier twists rule out. */
const twists = [
  { isOf: (seed: number) => seed % 10 === 9, stream: 80, add: withPeople },
  { isOf: (seed: number) => seed % 10 === 8, stream: 81, add: withPartings },
  { isOf: (seed: number) => seed % 20 === 15, stream: 85, add: withLosses },
  { isOf: (seed: number) => seed % 10 === 0, stream: 83, add: withRestores },
  { isOf: (seed: number) => seed % 10 === 7, stream: 82, add: withExpiry },
  { isOf: (seed: number) => seed % 10 === 2, stream: 84, add: withTwoBanks },
]

/** From this seed on, every schedule has two twists. */
export const mixedFrom = 1_000_000
/** From this seed on, more faults are aimed at the moment of a twist, and thieves lay bait. */
export const meetingsFrom = 2_000_000

/** Returns the seed's own twist, if any, in the order of the list. From `mixedFrom` on, drawn ones fill up to two. */
function twistsOf(seed: number): typeof twists {
  const own = twists.filter(({ isOf }) => isOf(seed))
  if (seed < mixedFrom) return own
  const others = new Random(seed).fork(86).shuffle(twists.filter(twist => !own.includes(twist)))
  return [...own, ...others].slice(0, 2).toSorted((a, b) => twists.indexOf(a) - twists.indexOf(b))
}

export const isSlowRun = ({ load }: Manifest): boolean => load.deadline > 8_000

/** The timing of a fault that neither lasts nor repeats. */
export const once = { lasts: undefined, every: undefined }

/** Returns when a fault begins, and how long it lasts: for a moment, for some payments, or until the faults end. */
const drawStretch = (random: Random, { phases }: Manifest): Pick<Fault, 'at' | 'lasts' | 'every'> => ({
  at: random.below(phases.faults >> 1),
  ...random.pick([once, { lasts: 300, every: undefined }, { lasts: 250, every: 600 }]),
})

/**
 * Users restore a backup, or move between auditors. Deadlines are short, so that a party that has lost its store stops
 * waiting for old payments before the run ends.
 */
function withRestores(random: Random, manifest: Manifest): Manifest {
  const { network, load, phases, faults } = manifest
  // A restored wallet needs its bank and auditor at the end of the run, and `oldWallet` needs an open wallet to copy.
  if (faults.some(({ action }) => ['revoke', 'remove', 'oldWallet', 'join'].includes(action)) || isSlowRun(manifest))
    return manifest
  const deadline = Math.min(load.deadline, 3_000)
  const action = network.auditors > 1 && random.chance(0.3) ? 'changeAuditor' : 'restoreWallets'
  const stretch = drawStretch(random, manifest)
  const isOld = faults.some(({ action }) => action === 'oldSnapshot')
  const when = { at: random.below(phases.faults), lasts: 800, every: undefined }
  const losses: Fault[] =
    !isOld && random.chance(0.3) ? [{ ...when, action: 'wipe', nodes: ['auditor'], rejoin: true }] : []
  // The auditor loses any payment that a till has not presented again within this time.
  const paymentTime = isOld || losses.length > 0 ? 3 * pauses.capMs : deadline
  return {
    ...manifest,
    network: { ...network, paymentTime },
    load: { ...load, deadline },
    phases: { ...phases, settle: deadline + 1_000 },
    faults: [...faults, { ...stretch, action }, ...losses],
  }
}

/** Gives tills time to bring back what a recovered party lacks, and users time to learn the outcome. */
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

/** Two parties lose their stores, at once or one after the other, or one loses it twice. */
function withLosses(random: Random, manifest: Manifest): Manifest {
  const { network, phases } = manifest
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
    const action = random.chance(0.3) ? 'wipe' : 'oldSnapshot'
    return { at, lasts: 800, every: undefined, action, nodes: [name], rejoin: true }
  })
  // copies are made halfway through the warm-up
  const warmUp = random.pick([500, 2_000])
  return withTimeToRecover({ ...manifest, phases: { ...phases, warmUp }, faults: [...others, ...losses] })
}

export const isLossOfBank = (fault: Fault): boolean => isLossOf('bank', fault) || isLossOf('bank-2', fault)

/** A thief uses a member's key until it is replaced. */
function withTheft(random: Random, manifest: Manifest, member: 'bank' | 'auditor', mayBait: boolean): Manifest {
  const { phases } = manifest
  if (changesCertificate(manifest.faults, member) || isSlowRun(manifest)) return manifest
  // A member cannot recover by itself what it lost under a revoked key. `withKeyAndStoreLost` covers that case.
  const others = manifest.faults.filter(fault => fault.action !== 'oldWallet' && !isLossOf(member, fault))
  const when = {
    at: random.below(phases.faults >> 1),
    lasts: random.pick([400, 1_000, phases.faults]),
    every: undefined,
  }
  // tokens that a thief has ordered would expire before their owner looks for them
  const atBank = bankTricks.filter(trick => trick !== 'issue' || manifest.network.tokenLife === undefined)
  const known: readonly Trick[] = member === 'bank' ? atBank : auditorTricks
  const tricks = random.shuffle([...known]).slice(random.below(known.length))
  const accomplice = random.chance(0.6)
  // The auditor stops at the thief's first block, and would then take few of the accomplice's payments.
  const isQuiet = accomplice && random.chance(0.6) && member === 'auditor'
  // If the bank loses the thief's transfers, the bait becomes ordinary double spending.
  const bait = mayBait && !others.some(isLossOfBank)
  const theft: Fault = {
    ...when,
    action: 'stealKey',
    member,
    tricks: isQuiet ? [] : tricks,
    accomplice,
    bait,
    lies: [],
  }
  return withTimeToRecover({ ...manifest, faults: [...others, theft] })
}

/** From this seed on, schedules have `withKeyAndStoreLost` in place of the twists. */
export const keyAndStoreFrom = 5_000_000

/** An auditor loses its store about when its key is stolen, or is revoked while the bank is away and vendors are unpaid. */
export function withKeyAndStoreLost(seed: number, plain: Manifest): Manifest {
  if (isSlowRun(plain)) return plain
  const random = new Random(seed).fork(93)
  const faultsMs = plain.phases.faults
  const others = plain.faults.filter(fault => !partyHitBy(fault) && fault.action !== 'oldWallet')
  const at = random.between(faultsMs >> 1, faultsMs - 1)
  const revocation: Fault[] = [
    { ...once, at: random.below(300), action: 'kill', nodes: ['bank'] },
    { ...once, at: faultsMs >> 1, action: 'revoke', member: 'auditor' },
    { ...once, at: faultsMs >> 1, action: 'admit', member: 'auditor' },
  ]
  const rekeyed = random.chance(0.5)
    ? withTheft(random, { ...plain, faults: others }, 'auditor', false)
    : withTimeToRecover({ ...plain, faults: [...others, ...revocation] })
  const action = random.pick(['wipe', 'oldSnapshot'] as const)
  const loss: Fault = { at, lasts: 300, every: undefined, action, nodes: ['auditor'], rejoin: true }
  // a start with the revoked key may take half a minute to fail, in which a busy load would use up the run's events
  return { ...rekeyed, load: { ...rekeyed.load, probes: 1 }, faults: [...rekeyed.faults, loss] }
}

/**
 * From this seed on, schedules have `withBankLeft` in place of the twists. Nothing that the former bank has paid may be
 * paid again, and an auditor with an intact store books nothing else as paid there. Not covered: the removed bank's
 * tokens and channels, a hidden transfer that is cashed later, a false last statement, and `redeem-ended`.
 */
export const banksLeftFrom = 5_500_000

/** From this seed on, the bank that was left is removed. */
export const banksRemovedFrom = 5_750_000
/**
 * From this seed on, that bank is removed and leaves a last statement, or the recovery leaves it out. Tills may hide
 * their transfers.
 */
export const banksUnaskedFrom = 5_900_000

/** An auditor moves to another bank, and then mostly loses its store, often with its key. The former bank is away or removed. */
export function withBankLeft(seed: number, plain: Manifest): Manifest {
  if (isSlowRun(plain)) return plain
  const random = new Random(seed).fork(100)
  const { network, load, phases } = plain
  const others = plain.faults.filter(fault => !partyHitBy(fault) && fault.action !== 'oldWallet')
  const isUnasked = seed >= banksUnaskedFrom
  const isRemoved = isUnasked ? random.chance(0.6) : seed >= banksRemovedFrom
  const lastStatement = isUnasked ? random.pick(['early', 'late'] as const) : undefined
  const without = isUnasked && !isRemoved ? 'bank' : undefined
  const at = phases.faults
  const move: Fault = { ...once, at: random.below(at >> 1), action: 'changeBank', party: 'auditor' }
  const leaving: Fault[] = isRemoved
    ? [
        // The auditor has either left bank-2 before its removal, or is still there.
        { ...move, at: 0, lasts: random.chance(0.5) ? at - 100 : undefined },
        { ...once, at, action: 'remove', member: 'bank-2', lastStatement },
      ]
    : [move, { ...once, at, lasts: random.pick([500, 2_000, 4_000]), action: 'kill', nodes: ['bank'] }]
  const rekeying = (['revoke', 'admit'] as const).map((action): Fault => ({ ...once, at, action, member: 'auditor' }))
  const action = random.pick(['wipe', 'oldSnapshot'] as const)
  const loss: Fault = {
    ...once,
    at: at + random.below(1_000),
    lasts: 300,
    action,
    nodes: ['auditor'],
    rejoin: true,
    without,
  }
  const hiding: Fault[] = isUnasked && random.chance(0.6) ? [{ ...once, at, action: 'hideTransfers' }] : []
  return withTimeToRecover({
    ...plain,
    network: { ...network, banks: 2 },
    // the checks of channels need their bank's books
    load: { ...load, probes: 1, channels: isRemoved ? undefined : load.channels },
    phases: { ...phases, warmUp: 1_500, faults: at + 5_000 },
    faults: [
      ...onceEach(others, at).filter(fault => !(isRemoved && /till|client/.test(JSON.stringify(fault)))),
      ...leaving,
      ...hiding,
      ...(random.chance(0.5) ? rekeying : []),
      ...(!isRemoved || random.chance(0.8) ? [loss] : []),
    ],
  })
}

/** Has faults happen only once, and end within so many milliseconds, so that they do not hold up a recovery after that. */
export const onceEach = (faults: readonly Fault[], withinMs: number): Fault[] =>
  faults.flatMap(fault =>
    stretchesOf([fault], withinMs)
      .slice(0, 1)
      .map(({ from, to }) => ({ ...fault, lasts: to - from || undefined, every: undefined })),
  )

/**
 * From this seed on, schedules have `withBankTheft` in place of the twists. After the runbook, idle customers must have
 * exactly their money, and the thief's own customers no more than before. Not covered: a theft that the operator does
 * not notice, and a thief who spends its tokens or deposits.
 */
export const bankTheftsFrom = 8_500_000

/** A thief has the bank's key. The bank may lose its store meanwhile, or its next key soon afterwards. */
export function withBankTheft(seed: number, plain: Manifest): Manifest {
  const random = new Random(seed).fork(99)
  const others = plain.faults.filter(fault => !('member' in fault))
  const robbed = withTheft(random, { ...plain, faults: others }, 'bank', false)
  const theft = robbed.faults.find(fault => fault.action === 'stealKey')
  if (!theft) return plain
  const end = Math.min(theft.at + theft.lasts!, plain.phases.faults)
  const at = random.between(theft.at + 1, end - 1)
  const more = random.pick<Fault[]>([
    [],
    [{ ...once, at, action: 'oldSnapshot', nodes: ['bank'], rejoin: true }],
    // The second thief only opens channels. So soon after a recovery, a channel could move a thief's deposit out of the
    // operator's reach (docs/reference/limits.md).
    [{ ...theft, at: end + 2_500, lasts: 700, tricks: ['channel'] }],
  ])
  const faultsMs = Math.max(plain.phases.faults, ...more.map(({ at, lasts = 0 }) => at + lasts))
  const faults = faultsMs > plain.phases.faults ? onceEach(robbed.faults, plain.phases.faults) : robbed.faults
  return { ...robbed, phases: { ...robbed.phases, faults: faultsMs }, faults: [...faults, ...more] }
}

/**
 * From this seed on, schedules have `withImpostor` in place of the twists. Four requests in ten get a signed lie. After
 * the runbook, all money must add up, except for the known losses (docs/reference/limits.md). Not covered: expiring
 * tokens, other revocations and removals, users who change their bank or key, and a till that is restarted to repeat
 * its reports.
 */
export const impostorsFrom = 9_000_000
/** From this seed on, they have both. */
export const impostorsAndTwistsFrom = 9_500_000

/** A thief answers in the place of the bank or the auditor. */
export function withImpostor(seed: number, plain: Manifest): Manifest {
  const random = new Random(seed).fork(97)
  const twisted = seed < impostorsAndTwistsFrom ? plain : withOwnTwists(seed, plain)
  const member = seed % 2 === 0 ? 'bank' : 'auditor'
  const others = twisted.faults
    // a recovery needs all members, with their keys
    .filter(({ action }) => !['revoke', 'remove', 'stealKey'].includes(action))
    // a wallet checks its tokens only at its present bank, and no rule protects a replaced key
    .filter(fault => !('party' in fault && fault.party === 'users') && !changesCertificate([fault], 'user-1'))
    // only a wallet's history tells which tokens were spent on a thief's approval, and a backup lacks it
    .filter(({ action }) => action !== 'restoreWallets' || member === 'bank')
  const robbed = withTheft(random, { ...twisted, faults: others }, member, false)
  const lies = random.shuffle([...thiefLies]).slice(random.below(thiefLies.length))
  // The key's owner stops at the thief's first record, and the thief could then relay no request to it.
  const quiet = random.chance(0.8) && { tricks: [], accomplice: false }
  const imposture = { lies, lingers: random.chance(0.6) ? random.pick([1_000, 3_000]) : undefined, ...quiet }
  const faults = robbed.faults.map(fault => (fault.action === 'stealKey' ? { ...fault, ...imposture } : fault))
  // Returns and a small stock make wallets call the bank often.
  const banking = member === 'bank' && !isSlowRun(plain) && { returns: 0.3, stock: 400 }
  // Channels are many and short, so that some are opened during the theft.
  const { channels } = robbed.load
  const isHonest = channels?.client === 'honest' && channels.vendor === 'honest'
  const short = isHonest &&
    !isSlowRun(plain) && { channels: { ...channels, count: Math.max(2, channels.count), each: 5, payments: 3 } }
  // Tokens must not expire: a wallet cannot get expired ones back that a thief has held up.
  const network = { ...robbed.network, tokenLife: undefined }
  return { ...robbed, network, load: { ...robbed.load, ...banking, ...short }, faults }
}

/** Adds a second bank. The bank's faults hit one of the two, and usually some party moves between them. */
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

/** Several clients have channels at once, and one may die repeatedly. The till loses calls from time to time. */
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

/** A client closes at an old payment while a crowd gives the till more locks to check than fit into the window. */
function withBusyTill(random: Random, manifest: Manifest): Manifest {
  const { network, load } = manifest
  if (!load.channels || isSlowRun(manifest)) return manifest
  const cheat = random.pick([
    { client: 'closes-old', suite: 'bls', ahead: 12, payments: 12 },
    { client: 'stretches-turns', suite: 'xor', ahead: 64, payments: 64 },
  ] as const)
  const crowded = { ...cheat, vendor: 'honest', crowd: random.between(40, 48), each: 1, rate: 100 } as const
  return {
    ...manifest,
    // one for each process
    network: { ...network, processors: 64 },
    load: { ...load, channels: { ...load.channels, ...crowded, window: 15_000, lasts: 70_000 } },
  }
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
  // A wallet rejects the replies of a bank whose certificate has expired, so an old copy could not learn of a return.
  const others = faults.filter(({ action }) => member !== 'bank' || action !== 'oldWallet')
  return { ...manifest, phases: longer, faults: [...others, ...renewals] }
}

/** Wallets are interrupted again and again, and most second auditors are removed. */
function withPartings(random: Random, manifest: Manifest): Manifest {
  const { network, phases, faults } = manifest
  const restarts: Fault = { ...once, at: random.below(200), every: random.pick([130, 450]), action: 'restartWallets' }
  // `oldWallet` needs an open wallet to copy.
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
    // A load's user cannot be restarted with a renewed certificate. A channel cannot move to a new key.
    ...(member === 'user-1' ? [] : [['renew'], ['renew', 'revoke']]),
    ...(load.channels ? [] : [['admit'], ['revoke', 'admit']]),
  ] as ('revoke' | 'renew' | 'admit')[][])
  const times = steps.map(() => random.below(phases.faults)).sort((a, b) => a - b)
  const changes = steps.map((action, at): Fault => ({ ...once, at: times[at]!, action, member }))
  // long enough to see that nobody deals with a revoked party any more
  const settle = steps.includes('revoke') ? 3_000 : phases.settle
  const staysRevoked = member === 'vendor-1' && steps.at(-1) === 'revoke'
  // users wait long for a revoked vendor's receipts, and on slow links the returns that follow would outlast the run
  const returns = staysRevoked && isSlowRun(manifest) ? 0 : load.returns
  // A revoked vendor cannot bring its sales back to an auditor that has lost them.
  const others = staysRevoked
    ? faults.filter(fault => !isLossOf('auditor', fault) && !isLossOf('auditor-2', fault))
    : faults
  return { ...manifest, load: { ...load, returns }, phases: { ...phases, settle }, faults: [...others, ...changes] }
}

/** Returns the process that has to cope with a rare event: a lost store, another key or another partner. */
function partyHitBy(fault: Fault): string | undefined {
  if (fault.action === 'restoreWallets' || fault.action === 'changeAuditor') return 'auditor'
  if (fault.action === 'changeBank') return fault.party === 'users' ? 'bank' : fault.party
  const isLoss = fault.action === 'oldSnapshot' || fault.action === 'wipe'
  const name = isLoss ? fault.nodes[0] : 'member' in fault ? fault.member : undefined
  return name && /^(bank|auditor|vendor|till|client)/.test(name) ? name : undefined
}

/**
 * Adds two faults near the beginning or end of a rare event. They hit the event's party, or a party that it relies on.
 */
function withMeetings(random: Random, manifest: Manifest): Manifest {
  const { phases, faults } = manifest
  const rare = faults.filter(partyHitBy)
  if (rare.length === 0 || isSlowRun(manifest)) return manifest
  const event = random.pick(rare)
  const party = partyHitBy(event)!
  const meetings = [1, 2].map((): Fault => {
    const nodes = [random.pick([party, party, party, 'bank', 'auditor', 'vendor-1'])]
    const trouble = random.pick<Action>([
      { action: 'killAtBoundary', nodes },
      { action: 'killAtBoundary', nodes },
      { action: 'powerLoss', nodes },
      { action: 'restart', nodes, rolling: false },
      { action: 'ioError', nodes },
      { action: 'lostCalls', nodes, rate: random.pick([0.3, 1]) },
      { action: 'slowCalls', nodes, by: random.pick([400, 2_000]) },
      { action: 'pause', nodes: ['validators'] },
    ])
    const at = Math.max(0, event.at + random.pick([0, event.lasts ?? 0]) + random.between(-200, 500))
    return { at, lasts: random.pick([60, 300, 1_000]), every: undefined, ...trouble }
  })
  const longer = { ...phases, faults: Math.max(phases.faults, ...meetings.map(({ at, lasts }) => at + lasts!)) }
  return { ...manifest, phases: longer, faults: [...faults, ...meetings] }
}

/** Adds a seed's twists to its schedule. */
export function withTwists(seed: number, plain: Manifest): Manifest {
  const twisted = withOwnTwists(seed, plain)
  return seed < meetingsFrom ? twisted : withMeetings(new Random(seed).fork(90), twisted)
}

function withOwnTwists(seed: number, plain: Manifest): Manifest {
  const twisted = twistsOf(seed).reduce((drawn, { stream, add }) => add(new Random(seed).fork(stream), drawn), plain)
  // not one of the twists, because most schedules have no channels
  if (seed % 20 === 1) return withCrowd(new Random(seed).fork(87), twisted)
  if (seed % 100 === 24) return withBusyTill(new Random(seed).fork(89), twisted)
  if (seed % 20 === 11)
    return withTheft(new Random(seed).fork(88), twisted, seed % 60 === 51 ? 'bank' : 'auditor', seed >= meetingsFrom)
  // unlike a till, a swindler does not show an auditor what its lost store had approved
  const isLoss = (fault: Fault): boolean =>
    fault.action === 'oldSnapshot' || (fault.action === 'wipe' && fault.nodes.includes('auditor'))
  return seed % 10 === 6 && !twisted.faults.some(isLoss)
    ? { ...twisted, load: { ...twisted.load, swindles: 0.3 } }
    : twisted
}
