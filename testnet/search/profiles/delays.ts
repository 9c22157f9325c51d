// Fault profiles that change how long things take: on the links from banks and auditors to single validators, on disks, or
// in the whole schedule.
import type { Random } from '../../../consensus/random.ts'
import { faultsTolerated } from '../../../proto/chain.ts'
import { type Action, type Fault, isLossOf, type Manifest } from '../../experiments/file/manifest.ts'
import { validatorNames } from '../../network/folders.ts'
import { once } from './usual.ts'

// Links of the ledger's clients. The usual faults hit all links of a client alike, and end before most of its timeouts.

/** How long bad links last if they are the only faults, and at least if there are others; in milliseconds. */
const aloneMs = 14_000
const mixedMs = 4_000

/** Cuts, breaks or delays a client's links to some of these validators. */
function drawBadLinks(random: Random, client: string, validators: readonly string[], faultsMs: number): Fault {
  const links = { nodes: [client], peers: random.shuffle(validators).slice(random.below(validators.length)) }
  const trouble = random.pick<Action>([
    { ...links, action: 'lostCalls', rate: 1 },
    { ...links, action: 'lostCalls', rate: random.pick([0.05, 0.3, 1]) },
    { ...links, action: 'slowCalls', by: random.pick([400, faultsMs >> 1]) },
  ])
  const at = random.below(faultsMs >> 2)
  // late packets arrive before the phase ends
  return { at, lasts: faultsMs - at - (trouble.action === 'slowCalls' ? trouble.by : 0), every: undefined, ...trouble }
}

/**
 * Gives every client bad links, but none to one honest validator. They either replace the drawn faults and last long,
 * or come on top of them while a validator falls behind and a client starts again. If nothing else is broken, auditors must
 * get each verdict within 5 s of the bound of I9.
 */
export function withBadClientLinks(random: Random, manifest: Manifest): Manifest {
  const { network, load, phases, faults } = manifest
  const validators = validatorNames(network.validators)
  const spared = random.pick(validators.filter(name => !(name in network.byzantine)))
  const others = validators.filter(name => name !== spared)
  const clients = [
    ...['bank', 'bank-2'].slice(0, network.banks),
    ...['auditor', 'auditor-2'].slice(0, network.auditors),
  ]
  // on narrow links, verdicts are late whatever a client does
  const isAlone = random.chance(0.35) && network.kilobytesPerSecond === undefined
  const longer = { ...phases, faults: isAlone ? aloneMs : Math.max(mixedMs, phases.faults) }
  const links = clients.map(client => drawBadLinks(random, client, others, longer.faults))
  if (isAlone) {
    // small blocks and distant validators, so that a record is on its way whenever a link breaks
    const waiting = { network: { ...network, delay: 100 }, load: { ...load, rate: 4, probes: 1, blockSize: 2 } }
    return { ...manifest, ...waiting, phases: longer, faults: links }
  }
  const more: Fault[] = [
    { ...once, at: random.below(mixedMs / 2), action: 'isolate', nodes: [random.pick(validators)] },
    { at: random.below(mixedMs), lasts: 60, every: undefined, action: 'kill', nodes: [random.pick(clients)] },
  ]
  return { ...manifest, phases: longer, faults: [...faults, ...links, ...more] }
}

/**
 * Replaces the drawn faults. In each round, some validators answer a client late, and the client is then stopped or killed. It
 * asks other validators about each record, so it stops with answers to later records and none to earlier ones.
 */
export function withOvertakenAnswers(random: Random, manifest: Manifest, seed: number): Manifest {
  const { network, load, phases } = manifest
  const nodes = [seed % 2 === 0 ? 'bank' : 'auditor']
  const [rounds, roundMs, lateMs] = [3, 2_000, 4_000]
  const faults = Array.from({ length: rounds }, (_, round): Fault[] => {
    const at = round * roundMs
    const peers = random.shuffle(validatorNames(network.validators)).slice(0, faultsTolerated(network.validators) + 1)
    const stop: Action = { action: 'restart', nodes, rolling: false }
    const end = random.pick<Action>([stop, stop, { action: 'powerLoss', nodes }, { action: 'killAtBoundary', nodes }])
    const lasts = random.between(200, 600)
    return [
      { ...once, at, lasts, action: 'slowCalls', nodes, peers, by: lateMs },
      { ...once, at: at + lasts, lasts: 60, ...end },
    ]
  }).flat()
  // many small orders and blocks, so that several records are open at once
  const busy = { users: 6, rate: 15, stock: 100, probes: 0.5, blockSize: 2 }
  return { ...manifest, load: { ...load, ...busy }, phases: { ...phases, faults: rounds * roundMs }, faults }
}

/**
 * Replaces the drawn faults, and leaves a client with one honest validator and f that feign to be behind. It gets its own
 * verdicts, but cannot follow the ledger. It starts again meanwhile, and cheats pay through both auditors.
 */
export function withFeignedLag(random: Random, manifest: Manifest, liars: readonly string[]): Manifest {
  const { network, load, phases } = manifest
  const honest = validatorNames(network.validators).filter(name => !liars.includes(name))
  const byzantine = Object.fromEntries(liars.map(name => [name, { name: 'lying-peer', lags: true }]))
  const nodes = [random.pick(['bank', 'auditor', 'auditor-2'])]
  const action = random.pick(['kill', 'killAtBoundary', 'powerLoss'] as const)
  const faults: Fault[] = [
    { ...once, at: random.below(500), action: 'lostCalls', nodes, peers: random.shuffle(honest).slice(1), rate: 1 },
    { at: random.between(2_000, 6_000), lasts: 60, every: undefined, action, nodes },
  ]
  const cheats = { ...load.cheats, doubleSpend: 0.2, altered: 0.2, forged: 0.2 }
  return {
    ...manifest,
    network: { ...network, auditors: 2, byzantine },
    load: { ...load, users: 6, rate: 5, tokens: random.between(1, 2), probes: 0.5, blockSize: 2, cheats },
    phases: { ...phases, faults: aloneMs },
    faults,
  }
}

// Disks. Usually a write takes less time than most messages, so a second request hardly ever finds the first one decided
// and not yet stored.

/**
 * Replaces the drawn faults, and makes the writes of one party take up to seconds. Calls to that party time out or break, so
 * they are repeated while it writes. It may die before the write is done.
 */
export function withOneSlowDisk(random: Random, manifest: Manifest): Manifest {
  const { load, phases } = manifest
  const parties = load.channels ? ['bank', 'till', 'till', 'client-1'] : ['bank', 'auditor', 'auditor', 'vendor-1']
  const nodes = [random.pick([...parties, 'validators'])]
  const death = { at: random.between(500, 3_000), lasts: 60, every: 3_000 }
  const ending = random.pick<Action>([
    { action: 'powerLoss', nodes },
    { action: 'killAtBoundary', nodes },
  ])
  const faults: Fault[] = [{ ...once, at: 0, action: 'slowDisk', nodes, by: random.pick([400, 2_000, 7_000]) }]
  if (random.chance(0.5)) faults.push({ ...once, at: 0, action: 'lostCalls', nodes, rate: 0.05 })
  if (random.chance(0.7)) faults.push({ ...death, ...ending })
  // a till can contest a close only if the window outlasts the faults
  const channels = load.channels && { ...load.channels, window: 30_000, lasts: 60_000 }
  return {
    ...manifest,
    // tokens that expire during an outage are lost, as documented
    network: { ...manifest.network, tokenLife: undefined },
    load: { ...load, rate: 5, probes: 1, channels },
    phases: { ...phases, faults: 8_000 },
    faults,
  }
}

/** Makes the writes of all parties a little slow. */
export function withAllDisksSlow(random: Random, manifest: Manifest): Manifest {
  const slow: Fault = { ...once, at: 0, action: 'slowDisk', nodes: ['all'], by: random.pick([40, 150]) }
  return { ...manifest, faults: [...manifest.faults, slow] }
}

/** The stores of users' wallets fail every few writes. */
export function withFailingWallets(_random: Random, manifest: Manifest): Manifest {
  // `oldWallet` needs an open wallet to copy.
  const others = manifest.faults.filter(({ action }) => action !== 'oldWallet')
  return { ...manifest, faults: [...others, { ...once, at: 0, action: 'failWallets' }] }
}

// Slow motion. Other schedules are over before most timeouts of the programs run out, and before their pauses have grown.

/** These faults keep processes busy for as long as they last, so slow motion does not lengthen them. */
const costly: readonly Fault['action'][] = ['flood', 'flap', 'slowCpu', 'stealKey']

/**
 * Makes the faults last for minutes. The load is stretched alike, so that there are hardly more payments to simulate, and the
 * programs keep their times. Not covered: that load is too thin to fill a queue, and the simulated TCP does not back off.
 */
export function inSlowMotion(random: Random, manifest: Manifest): Manifest {
  const { network, load, phases, faults } = manifest
  if (network.processors !== undefined) return manifest
  const factor = Math.ceil(random.pick([60_000, 150_000, 300_000]) / phases.faults)
  const stretch = <Ms extends number | undefined>(ms: Ms): Ms => (ms && ms * factor) as Ms
  const theft = faults.find(fault => fault.action === 'stealKey' && fault.member === 'bank')
  const stretched = (fault: Fault): Fault => ({
    ...fault,
    // A theft keeps its length, so a loss of the bank's store keeps its distance to it. A later loss would undo the
    // operator's corrections.
    at: theft && isLossOf('bank', fault) ? stretch(theft.at) + fault.at - theft.at : stretch(fault.at),
    lasts: costly.includes(fault.action) ? (fault.lasts ?? phases.faults - fault.at) : stretch(fault.lasts),
    every: stretch(fault.every),
    ...('validFor' in fault && { validFor: stretch(fault.validFor) }),
  })
  const faultsMs = stretch(phases.faults)
  const channels = load.channels && {
    ...load.channels,
    rate: load.channels.rate / factor,
    // a window that has outlasted the faults still does
    window: load.channels.window > phases.faults ? faultsMs + 60_000 : load.channels.window,
    lasts: load.channels.lasts + faultsMs + 60_000,
  }
  // A few probes remain, to measure how soon the ledger recovers.
  const rates = { rate: (2 * load.rate) / factor, probes: 0.15 }
  return {
    ...manifest,
    // tokens that expire during an outage are lost, as documented
    network: { ...network, tokenLife: undefined },
    load: { ...load, ...rates, stock: stretch(load.stock), channels },
    phases: { ...phases, warmUp: 15_000, faults: faultsMs, settle: 60_000 },
    faults: faults.map(stretched),
  }
}
