// Fault profiles in which a party loses its store, or a thief gets its key.
//
// The programs recover by themselves from one such disaster, and only from some pairs of them. So each profile first
// removes those of the drawn faults that would make another pair. table.ts lists the pairs that no seed draws.
import type { Random } from '../../../consensus/random.ts'
import { pauses } from '../../../node/till/retries.ts'
import { auditorTricks, bankTricks, type Trick, thiefLies } from '../../experiments/file/actions.ts'
import {
  type Action,
  changesCertificate,
  type Fault,
  isLossOf,
  type Manifest,
} from '../../experiments/file/manifest.ts'
import { partyHitBy } from './members.ts'
import { drawTiming, hasSlowLinks, isLossOfBank, once, onceEach, withTimeToRecover } from './usual.ts'

// Lost stores

/**
 * Users restore their wallets from backups, or move to another auditor. The auditor may also lose its store. Deadlines are
 * short, so that a party that has lost its store stops waiting for old payments before the run ends.
 */
export function withRestoredWallets(random: Random, manifest: Manifest): Manifest {
  const { network, load, phases, faults } = manifest
  // A restored wallet needs its bank and auditor at the end of the run, and `oldWallet` needs an open wallet to copy.
  if (faults.some(({ action }) => ['revoke', 'remove', 'oldWallet', 'join'].includes(action))) return manifest
  const deadline = Math.min(load.deadline, 3_000)
  const action = network.auditors > 1 && random.chance(0.3) ? 'changeAuditor' : 'restoreWallets'
  const timing = drawTiming(random, manifest)
  const hasOldStore = faults.some(({ action }) => action === 'oldSnapshot')
  const when = { at: random.below(phases.faults), lasts: 800, every: undefined }
  const losses: Fault[] =
    !hasOldStore && random.chance(0.3) ? [{ ...when, action: 'wipe', nodes: ['auditor'], rejoin: true }] : []
  // The auditor loses any payment that a till has not presented again within this time.
  const paymentTime = hasOldStore || losses.length > 0 ? 3 * pauses.capMs : deadline
  return {
    ...manifest,
    network: { ...network, paymentTime },
    load: { ...load, deadline },
    phases: { ...phases, settle: deadline + 1_000 },
    faults: [...faults, { ...timing, action }, ...losses],
  }
}

/** Returns the faults that are no disaster of a party, and change no certificate. */
const everydayOf = ({ faults }: Manifest): Fault[] =>
  faults.filter(fault => !partyHitBy(fault) && fault.action !== 'oldWallet')

/** Gives a restored wallet time to outwait the payments of the lost one. */
function withTimeToRestore(manifest: Manifest): Manifest {
  const timed = withTimeToRecover(manifest)
  return { ...timed, network: { ...timed.network, paymentTime: timed.load.deadline } }
}

/** Users restore their wallets. They change their bank (even seeds) or auditor before the backup, after it, or after the restore. */
export function withMovedWallets(random: Random, manifest: Manifest, seed: number): Manifest {
  const { network, load, phases } = manifest
  const timing = (): Pick<Fault, 'at' | 'lasts' | 'every'> => ({
    at: random.below(phases.faults >> 1),
    lasts: random.pick([400, 900, phases.faults]),
    every: undefined,
  })
  const move: Action = seed % 2 === 0 ? { action: 'changeBank', party: 'users' } : { action: 'changeAuditor' }
  return withTimeToRestore({
    ...manifest,
    network: { ...network, ...(seed % 2 === 0 ? { banks: 2 } : { auditors: 2 }) },
    load: { ...load, rate: 2 * load.rate },
    faults: [...everydayOf(manifest), { ...timing(), action: 'restoreWallets' }, { ...timing(), ...move }],
  })
}

/** Wallets are copied or backed up, and give tokens back. They go back to that state while their bank's certificate has expired. */
export function withWalletsAtExpiredBank(random: Random, manifest: Manifest): Manifest {
  const { load, phases } = manifest
  const others = everydayOf(manifest)
  // `oldWallet` expects a refusal only from an auditor that runs.
  const action = !/auditor|all/.test(JSON.stringify(others)) && random.chance(0.6) ? 'oldWallet' : 'restoreWallets'
  const at = random.below(1_500)
  const faults: Fault[] = [
    { ...once, at: 0, action: 'renew', member: 'bank', validFor: 2_000 },
    { at, lasts: random.between(2_200, 3_800) - at, every: undefined, action },
    { ...once, at: 4_000, action: 'renew', member: 'bank' },
  ]
  return withTimeToRestore({
    ...manifest,
    load: { ...load, rate: random.pick([1, load.rate]), returns: 0.3 },
    phases: { ...phases, faults: Math.max(phases.faults, 4_001) },
    faults: [...onceEach(others, phases.faults), ...faults],
  })
}

/**
 * All processes lose their power at once, and wallets fail with them. Writes are slow, so that the loss interrupts some.
 * The bank usually comes back last, so that the run can ask the auditors what it has confirmed (promises.ts).
 */
export function withBlackout(random: Random, manifest: Manifest): Manifest {
  const { phases } = manifest
  const when = { ...once, at: random.between(800, 2_000), lasts: random.pick([60, 500]) }
  const lateBank: Fault = { ...when, lasts: 2_000, action: 'kill', nodes: ['bank'] }
  const booking: Fault = { ...once, at: 0, action: 'bookByHand' }
  const faults: Fault[] = [
    booking,
    booking,
    { ...once, at: 0, action: 'slowDisk', nodes: ['bank', 'auditor'], by: random.pick([20, 150]) },
    { ...when, action: 'powerLoss', nodes: ['all'] },
    { ...when, action: 'failWallets' },
    ...(random.chance(0.8) ? [lateBank] : []),
  ]
  return {
    ...manifest,
    phases: { ...phases, faults: Math.max(phases.faults, when.at + lateBank.lasts!) },
    faults: [...onceEach(everydayOf(manifest), phases.faults), ...faults],
  }
}

/** Two parties lose their stores, at once or one after the other, or one party loses its store twice. */
export function withTwoLostStores(random: Random, manifest: Manifest): Manifest {
  const { network, phases } = manifest
  const others = manifest.faults.filter(({ action }) => action !== 'oldWallet' && action !== 'oldSnapshot')
  if (others.some(({ action }) => ['revoke', 'join'].includes(action))) return manifest
  const parties = ['bank', 'auditor', network.auditors > 1 ? 'auditor-2' : 'auditor', 'vendor-1']
  const first = random.below(phases.faults)
  const times = [first, random.pick([first, random.below(phases.faults)])]
  const names = times.map(() => random.pick(parties))
  // If an auditor and a till both lost a sale, only its user would know of it. So the bank takes the till's place.
  const hitsTillAndAuditor = names.includes('vendor-1') && names.some(name => name.startsWith('auditor'))
  const losses = times.map((at, nth): Fault => {
    const name = hitsTillAndAuditor && names[nth] === 'vendor-1' ? 'bank' : names[nth]!
    const action = random.chance(0.3) ? 'wipe' : 'oldSnapshot'
    return { at, lasts: 800, every: undefined, action, nodes: [name], rejoin: true }
  })
  // The run copies the stores halfway through the warm-up, so its length decides how much the copies hold.
  const warmUp = random.pick([500, 2_000])
  return withTimeToRecover({ ...manifest, phases: { ...phases, warmUp }, faults: [...others, ...losses] })
}

/** Milliseconds from one loss of the bank's store to the next. The second copy may be made while the bank recovers. */
const roundMs = 3_500

/**
 * The bank goes back to an earlier copy of its store, or to none, while its operator books by hand and vendors refund. The
 * run starts the bank plainly, and with `--recover` only after `store_behind`. Nobody repeats a confirmed booking.
 */
export function withRestoredBank(random: Random, manifest: Manifest): Manifest {
  const others = manifest.faults.filter(
    fault =>
      fault.action !== 'oldWallet' &&
      !['bank', 'auditor', 'auditor-2', 'vendor-1', 'till'].some(party => isLossOf(party, fault)),
  )
  const rounds = random.pick([1, 1, 2])
  const losses = Array.from({ length: rounds }, (_, round): Fault[] => {
    const at = round * roundMs + random.between(300, roundMs - 1_000)
    const action = random.chance(0.15) ? 'wipe' : 'oldSnapshot'
    const loss: Fault = { at, lasts: random.pick([60, 800]), every: undefined, action, nodes: ['bank'], rejoin: true }
    // Without a newer copy, the bank gets that of the round before, or of the warm-up.
    const copy: Fault = { ...once, at: random.between(round * roundMs, at - 1), action: 'copyStore', nodes: ['bank'] }
    return random.chance(0.75) ? [copy, loss] : [loss]
  })
  const faultsMs = Math.max(manifest.phases.faults, rounds * roundMs)
  const booking: Fault = { at: 0, lasts: faultsMs, every: undefined, action: 'bookByHand' }
  const rekeying: Fault[] = random.chance(0.15)
    ? [{ ...once, at: random.below(faultsMs), action: 'admit', member: 'bank' }]
    : []
  return withTimeToRecover({
    ...manifest,
    load: { ...manifest.load, refunds: random.pick([0, 0.3, 0.3]) },
    phases: { ...manifest.phases, faults: faultsMs },
    faults: [...onceEach(others, manifest.phases.faults), booking, booking, ...rekeying, ...losses.flat()],
  })
}

/**
 * An auditor moves to another bank, and then usually loses its store, often together with its key. During the recovery, the
 * former bank is:
 * - `away`: down for a while;
 * - `removed`: no member any more;
 * - `unasked`: either removed after a last statement, or down and left out of the recovery. Tills may hide their transfers.
 *
 * Nothing that the former bank has paid may be paid again, and an auditor with an intact store must book nothing else as
 * paid there. Not covered: the removed bank's tokens and channels, a hidden transfer that is cashed later, a false last
 * statement, and `redeem-ended`.
 */
export function withFormerBank(random: Random, manifest: Manifest, former: 'away' | 'removed' | 'unasked'): Manifest {
  const { network, load, phases } = manifest
  const others = everydayOf(manifest)
  const isUnasked = former === 'unasked'
  const isRemoved = isUnasked ? random.chance(0.6) : former === 'removed'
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
    ...manifest,
    network: { ...network, banks: 2 },
    // The checks of channels read the bank's books, which a removed bank does not show.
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

// Stolen keys

/**
 * A thief signs with a member's key until that is replaced. With `mayBait`, the thief also approves payments, which a user
 * takes to an honest till after the revocation.
 */
export function withStolenKey(
  random: Random,
  manifest: Manifest,
  member: 'bank' | 'auditor',
  mayBait = false,
): Manifest {
  const { phases } = manifest
  if (changesCertificate(manifest.faults, member) || hasSlowLinks(manifest)) return manifest
  // A member cannot recover by itself what it lost under a revoked key. `withKeyAndStoreLost` covers that case.
  const others = manifest.faults.filter(fault => fault.action !== 'oldWallet' && !isLossOf(member, fault))
  const when = {
    at: random.below(phases.faults >> 1),
    lasts: random.pick([400, 1_000, phases.faults]),
    every: undefined,
  }
  // If tokens expire, the thief orders none: they would be gone before their owner looks for them.
  const atBank = bankTricks.filter(trick => trick !== 'issue' || manifest.network.tokenLife === undefined)
  const known: readonly Trick[] = member === 'bank' ? atBank : auditorTricks
  const tricks = random.shuffle([...known]).slice(random.below(known.length))
  const accomplice = random.chance(0.6)
  // The auditor stops when it sees the thief's first block, and then takes few of the accomplice's payments. So a thief
  // with an accomplice often signs no block.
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

/**
 * An auditor loses its store at about the time when its key is replaced. Either a thief has that key, or it is revoked while
 * the bank is down and vendors are unpaid.
 */
export function withKeyAndStoreLost(random: Random, manifest: Manifest): Manifest {
  const faultsMs = manifest.phases.faults
  const others = everydayOf(manifest)
  const at = random.between(faultsMs >> 1, faultsMs - 1)
  const revocation: Fault[] = [
    { ...once, at: random.below(300), action: 'kill', nodes: ['bank'] },
    { ...once, at: faultsMs >> 1, action: 'revoke', member: 'auditor' },
    { ...once, at: faultsMs >> 1, action: 'admit', member: 'auditor' },
  ]
  const rekeyed = random.chance(0.5)
    ? withStolenKey(random, { ...manifest, faults: others }, 'auditor')
    : withTimeToRecover({ ...manifest, faults: [...others, ...revocation] })
  const action = random.pick(['wipe', 'oldSnapshot'] as const)
  const loss: Fault = { at, lasts: 300, every: undefined, action, nodes: ['auditor'], rejoin: true }
  // A start with the revoked key may take half a minute to fail. Many probes would use up the run's events meanwhile.
  return { ...rekeyed, load: { ...rekeyed.load, probes: 1 }, faults: [...rekeyed.faults, loss] }
}

/**
 * A thief has the bank's key. The bank may lose its store meanwhile, or its next key soon afterwards.
 *
 * After the operator has followed the runbook, idle customers must have exactly their money, and the thief's own customers no
 * more than before. Not covered: a theft that the operator does not notice, and a thief who spends its tokens or deposits.
 */
export function withStolenBankKey(random: Random, manifest: Manifest): Manifest {
  const others = manifest.faults.filter(fault => !('member' in fault))
  const robbed = withStolenKey(random, { ...manifest, faults: others }, 'bank')
  const theft = robbed.faults.find(fault => fault.action === 'stealKey')!
  const end = Math.min(theft.at + theft.lasts!, manifest.phases.faults)
  const at = random.between(theft.at + 1, end - 1)
  const more = random.pick<Fault[]>([
    [],
    [{ ...once, at, action: 'oldSnapshot', nodes: ['bank'], rejoin: true }],
    // The second thief only opens channels. So soon after a recovery, a channel could move a thief's deposit out of the
    // operator's reach, which is a known limit.
    [{ ...theft, at: end + 2_500, lasts: 700, tricks: ['channel'] }],
  ])
  const faultsMs = Math.max(manifest.phases.faults, ...more.map(({ at, lasts = 0 }) => at + lasts))
  const faults = faultsMs > manifest.phases.faults ? onceEach(robbed.faults, manifest.phases.faults) : robbed.faults
  return { ...robbed, phases: { ...robbed.phases, faults: faultsMs }, faults: [...faults, ...more] }
}

/**
 * A thief answers calls in the place of the bank (even seeds) or the auditor, and four requests in ten get a signed lie.
 *
 * After the operator has followed the runbook, all money must add up, except for the losses that `Limit:` comments name.
 * Not covered: expiring tokens, other revocations and removals, users who change their bank or key, and a till that is
 * restarted to repeat its reports.
 */
export function withImpostor(random: Random, manifest: Manifest, seed: number): Manifest {
  const member = seed % 2 === 0 ? 'bank' : 'auditor'
  const others = manifest.faults
    // The recovery needs all other members, with their keys.
    .filter(({ action }) => !['revoke', 'remove', 'stealKey'].includes(action))
    // A wallet checks its tokens only at its present bank, and no rule protects a user's replaced key.
    .filter(fault => !('party' in fault && fault.party === 'users') && !changesCertificate([fault], 'user-1'))
    // Only a wallet's history tells which tokens were spent on a thief's approval, and a backup lacks that history.
    .filter(({ action }) => action !== 'restoreWallets' || member === 'bank')
  const robbed = withStolenKey(random, { ...manifest, faults: others }, member)
  const lies = random.shuffle([...thiefLies]).slice(random.below(thiefLies.length))
  // The key's owner stops when it sees the thief's first record, and the thief can then forward no request to it. So
  // most impostors sign no record.
  const quiet = random.chance(0.8) && { tricks: [], accomplice: false }
  const imposture = { lies, lingers: random.chance(0.6) ? random.pick([1_000, 3_000]) : undefined, ...quiet }
  const faults = robbed.faults.map(fault => (fault.action === 'stealKey' ? { ...fault, ...imposture } : fault))
  // Returns and a small stock make wallets call the bank often.
  const banking = member === 'bank' && !hasSlowLinks(manifest) && { returns: 0.3, stock: 400 }
  // Channels are many and short, so that some are opened during the theft.
  const { channels } = robbed.load
  const isHonest = channels?.client === 'honest' && channels.vendor === 'honest'
  const short = isHonest &&
    !hasSlowLinks(manifest) && { channels: { ...channels, count: Math.max(2, channels.count), each: 5, payments: 3 } }
  // Tokens must not expire: if a thief holds them up until then, the wallet cannot get them back.
  const network = { ...robbed.network, tokenLife: undefined }
  return { ...robbed, network, load: { ...robbed.load, ...banking, ...short }, faults }
}
