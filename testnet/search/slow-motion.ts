// Schedules whose faults last for minutes. Other schedules are over before most timeouts of the programs run out, and
// before their pauses have grown.
//
// The load is too thin to fill a queue, and the simulated TCP does not back off.
import { Random } from '../../consensus/random.ts'
import { type Fault, isLossOf, type Manifest } from '../experiments/file/manifest.ts'
import { isSlowRun } from './twists.ts'

/** From this seed on, seeds repeat the schedules from seed 0 on, in slow motion. */
export const slowMotionFrom = 10_000_000

/** These keep processes busy for as long as they last. */
const busy: readonly Fault['action'][] = ['flood', 'flap', 'slowCpu', 'stealKey']

/** Stretches faults and load alike, so that there are hardly more payments to simulate. The programs keep their times. */
export function inSlowMotion(seed: number, manifest: Manifest): Manifest {
  const { network, load, phases, faults } = manifest
  if (isSlowRun(manifest) || network.processors !== undefined) return manifest
  const factor = Math.ceil(new Random(seed).fork(96).pick([60_000, 150_000, 300_000]) / phases.faults)
  const stretch = <Ms extends number | undefined>(ms: Ms): Ms => (ms && ms * factor) as Ms
  const theft = faults.find(fault => fault.action === 'stealKey' && fault.member === 'bank')
  const stretched = (fault: Fault): Fault => ({
    ...fault,
    // A theft keeps its length, so a loss of the bank's store keeps its distance to it. A later loss would undo the
    // operator's corrections.
    at: theft && isLossOf('bank', fault) ? stretch(theft.at) + fault.at - theft.at : stretch(fault.at),
    lasts: busy.includes(fault.action) ? (fault.lasts ?? phases.faults - fault.at) : stretch(fault.lasts),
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
