// The fault profile in which banks and auditors run out of their daily budgets (E8), and their customers out of their shares.
//
// A day lasts ten seconds here, so waits of hours and expiring tokens are not covered.
import type { Random } from '../../consensus/random.ts'
import type { Fault, Manifest } from '../experiments/file/manifest.ts'
import { change, switchedOn } from './bugs/change.ts'

export const spentBudgetsFrom = 6_000_000

/** Makes a budget's day last ten seconds. One that a run can spend would otherwise take hours to refill. */
export const shortDays = ['node/ledger/budget.ts', 'node/party/ledger-shares.ts'].map(file =>
  change(file, 'const dayMs = 86_400_000', `const dayMs = ${switchedOn('shortDays')} ? 10_000 : 86_400_000`),
)

/** Floods the ledger in the name of a bank, an auditor or a probe. Shares keep customers from spending a whole budget. */
export function withSpentBudgets(random: Random, plain: Manifest): Manifest {
  const { network, load, phases } = plain
  if (network.kilobytesPerSecond !== undefined) return plain
  const bytesPerDay = random.between(100_000, 250_000)
  const when = { at: random.below(1_000), lasts: random.between(1_000, 2_000), every: undefined }
  const signer = random.pick(['bank', 'auditor', 'probe-1'] as const)
  const flood: Fault = { ...when, action: 'flood', by: 'auditor', what: 'claims', perSecond: 150, signer }
  // the rest of the phase is for budgets to refill, and for clients to repeat what validators have dropped
  const others = plain.faults.map(fault => ({ ...fault, lasts: fault.lasts ?? phases.faults, every: undefined }))
  return {
    ...plain,
    // tokens that expire while an auditor waits for its budget are lost, as documented
    network: { ...network, delay: random.pick([20, 100, 200]), bytesPerDay, tokenLife: undefined },
    load: {
      ...load,
      rate: signer === 'probe-1' ? 1 : 3,
      probes: signer === 'probe-1' ? 2 : 0.5,
      blockSize: random.pick([2, 4]),
    },
    phases: { ...phases, faults: 35_000 },
    faults: [...others, flood],
  }
}
