// Fault profiles in which members come and go, get other certificates, or change their bank. The last one aims more faults
// at the moment of such a change, or of a disaster.
import type { Random } from '../../../consensus/random.ts'
import {
  type Action,
  changesCertificate,
  type Fault,
  isLossOf,
  type Manifest,
} from '../../experiments/file/manifest.ts'
import { drawTiming, hasSlowLinks, once, withTimeToRecover } from './usual.ts'

/** Most members that the usual faults revoke get a new key, and some second auditors join only during the run. */
export function withAdmissions(random: Random, manifest: Manifest): Manifest {
  const { network, phases, faults } = manifest
  const admitted = faults.flatMap((fault): Fault[] =>
    fault.action === 'revoke' && fault.member !== 'flooder' && random.chance(0.7)
      ? [{ ...once, at: random.between(fault.at, phases.faults - 1), action: 'admit', member: fault.member }]
      : [],
  )
  // These faults need the second auditor from the start.
  const isNeeded = faults.some(
    fault =>
      fault.action === 'oldWallet' ||
      (['oldSnapshot', 'admit'].includes(fault.action) && JSON.stringify(fault).includes('auditor-2')),
  )
  if (network.auditors > 1 && !isNeeded && !random.chance(0.85))
    admitted.push({ ...once, at: random.below(phases.faults >> 1), action: 'join', member: 'auditor-2' })
  return { ...manifest, faults: [...faults, ...admitted] }
}

/** The certificate of a vendor or a user is renewed, revoked, replaced, or revoked and then replaced. */
export function withCertificateChanges(random: Random, manifest: Manifest): Manifest {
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
  // The run goes on for long enough to show that nobody deals with a revoked party any more.
  const settle = steps.includes('revoke') ? 3_000 : phases.settle
  const staysRevoked = member === 'vendor-1' && steps.at(-1) === 'revoke'
  // Users wait long for a revoked vendor's receipts. On slow links, the returns that follow would outlast the run.
  const returns = staysRevoked && hasSlowLinks(manifest) ? 0 : load.returns
  // A revoked vendor cannot present its sales again, so no auditor may lose its store.
  const others = staysRevoked
    ? faults.filter(fault => !isLossOf('auditor', fault) && !isLossOf('auditor-2', fault))
    : faults
  return { ...manifest, load: { ...load, returns }, phases: { ...phases, settle }, faults: [...others, ...changes] }
}

/** A party's certificate expires under load, and is renewed too late. */
export function withExpiredCertificate(random: Random, manifest: Manifest): Manifest {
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
  return { ...manifest, phases: longer, faults: [...faults, ...renewals] }
}

/** Wallets are interrupted again and again. If there is a second auditor, the authority usually removes it. */
export function withRemovedAuditor(random: Random, manifest: Manifest): Manifest {
  const { network, phases, faults } = manifest
  const restarts: Fault = { ...once, at: random.below(200), every: random.pick([130, 450]), action: 'restartWallets' }
  // `oldWallet` needs an open wallet to copy.
  if (faults.some(({ action }) => action === 'oldWallet')) return manifest
  const stays = network.auditors < 2 || changesCertificate(faults, 'auditor-2') || random.chance(0.3)
  const removals: Fault[] = stays
    ? []
    : [{ ...once, at: random.below(phases.faults), action: 'remove', member: 'auditor-2' }]
  return { ...manifest, faults: [...faults, restarts, ...removals] }
}

/** The authority removes the second auditor, while wallets may be interrupted again and again. */
export function withRemovalOfAuditor(random: Random, manifest: Manifest): Manifest {
  const { network, phases, faults } = manifest
  const removal: Fault = { ...once, at: random.below(phases.faults), action: 'remove', member: 'auditor-2' }
  const restarts: Fault[] = random.chance(0.5) ? [{ ...once, at: 0, every: 3_000, action: 'restartWallets' }] : []
  return { ...manifest, network: { ...network, auditors: 2 }, faults: [...faults, removal, ...restarts] }
}

/** Returns the faults with another name wherever they name the first bank. */
const aimedAt = (bank: string, faults: readonly Fault[]): Fault[] =>
  JSON.parse(JSON.stringify(faults), (_, value) => (value === 'bank' ? bank : value))

/** The till and its clients use the second bank, and their auditor the first. The bank's faults usually hit the second. */
export function withChannelsAtSecondBank(random: Random, manifest: Manifest): Manifest {
  const { network, load, faults } = manifest
  return {
    ...manifest,
    network: { ...network, banks: 2 },
    load: { ...load, channels: { ...load.channels!, bank: 'bank-2' } },
    faults: aimedAt(random.pick(['bank', 'bank-2', 'bank-2']), faults),
  }
}

/** Adds a second bank. The bank's faults hit one of the two, and usually some party moves between them. */
export function withTwoBanks(random: Random, manifest: Manifest): Manifest {
  const { network, load } = manifest
  const faults = aimedAt(random.pick(['bank', 'bank-2']), manifest.faults)
  const party = random.pick(['users', 'users', 'auditor', load.channels ? 'till' : 'vendor-1'])
  if (!faults.some(({ action }) => action === 'oldWallet') && random.chance(0.7))
    faults.push({ ...drawTiming(random, manifest), action: 'changeBank', party })
  return { ...manifest, network: { ...network, banks: 2 }, faults }
}

/** Governors replace the authority once or twice, with or without a cut-off. */
export function withNewAuthority(random: Random, manifest: Manifest, seed: number): Manifest {
  // A round of renewals needs the bank, and a charter a member that submits it. So no bank or auditor is revoked.
  const faults = manifest.faults.filter(fault => fault.action !== 'revoke' || !/^(bank|auditor)/.test(fault.member))
  const replacements = Array.from({ length: random.pick([1, 1, 2]) }, (): Fault => {
    // On odd seeds the bank loses its store (table.ts), and a lost register would be a second disaster.
    const [cutOff, lost] = [random.chance(0.5), seed % 2 === 0 && random.chance(0.3)]
    return { ...once, at: random.below(manifest.phases.faults), action: 'replaceAuthority', cutOff, lost }
  })
  return withTimeToRecover({ ...manifest, faults: [...faults, ...replacements] })
}

/** If a fault brings a lost store, another key or another partner, returns the process that has to cope with it. */
export function partyHitBy(fault: Fault): string | undefined {
  if (fault.action === 'restoreWallets' || fault.action === 'changeAuditor') return 'auditor'
  if (fault.action === 'changeBank') return fault.party === 'users' ? 'bank' : fault.party
  const isLoss = fault.action === 'oldSnapshot' || fault.action === 'wipe'
  const name = isLoss ? fault.nodes[0] : 'member' in fault ? fault.member : undefined
  return name && /^(bank|auditor|vendor|till|client)/.test(name) ? name : undefined
}

/**
 * Chooses a fault for which `partyHitBy` names a party, and adds two more near its beginning or end. They hit that party, or
 * one that it relies on.
 */
export function withOverlappingFaults(random: Random, manifest: Manifest): Manifest {
  const { phases, faults } = manifest
  const rare = faults.filter(partyHitBy)
  if (rare.length === 0) return manifest
  const event = random.pick(rare)
  const party = partyHitBy(event)!
  const overlapping = [1, 2].map((): Fault => {
    const nodes = [random.pick([party, party, party, 'bank', 'auditor', 'vendor-1'])]
    const action = random.pick<Action>([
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
    return { at, lasts: random.pick([60, 300, 1_000]), every: undefined, ...action }
  })
  const longer = { ...phases, faults: Math.max(phases.faults, ...overlapping.map(({ at, lasts }) => at + lasts!)) }
  return { ...manifest, phases: longer, faults: [...faults, ...overlapping] }
}
