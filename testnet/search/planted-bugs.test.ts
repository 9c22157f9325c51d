// Simulations find planted bugs: a check counts only if it can fail. `mupib search system --bugs` looks for all.
import { expect, test } from 'vitest'
import { manifestSchema } from '../experiments/manifest.ts'
import { noBug, plantedBugNamed } from './planted-bugs.ts'
import { runChecked, runWholeSchedule } from './whole-system.ts'

// all bugs are built in for it: their patches fit
test('a random schedule of the whole system finds a planted bug', { timeout: 120_000 }, async () => {
  const { violations } = await runWholeSchedule(101, { bug: plantedBugNamed('duplicate-accepted') })
  expect(violations.map(({ invariant }) => invariant)).toContain('I2')
})

interface Case {
  readonly bug: string
  readonly finding: RegExp
  readonly faults: readonly object[]
  readonly faultsLast?: string
  readonly network?: object
  readonly load?: object
}

// Seeds found these bugs first. A seed would stop showing its bug, unnoticed, once schedules are drawn differently.
test.for<Case>([
  {
    bug: 'refunded-order-kept',
    finding: /some payments stay open; withdrawal/,
    faults: [{ renew: { member: 'bank', validFor: '2s' } }, { at: '3400ms', renew: { member: 'bank' } }],
    faultsLast: '3500ms',
    load: { rate: 10, stock: '300ms' },
  },
  {
    bug: 'receipt-of-new-key-refused',
    finding: /nobody tells user-\d what became of payment/,
    faults: [{ at: '100ms', admit: { member: 'vendor-1' } }],
  },
  {
    bug: 'sale-waits-for-removed-auditor',
    finding: /vendor-1 has open sales/,
    faults: [{ remove: { member: 'auditor-2' } }],
    network: { auditors: 2, delay: '100ms' },
    load: { rate: 10, blockSize: 1 },
  },
  {
    bug: 'order-follows-wallet',
    finding: /tokens issued, \d+ found/,
    faults: [
      { at: '100ms', for: '250ms', every: '600ms', changeBank: { party: 'users' } },
      { lostCalls: { nodes: 'bank', rate: 0.2 } },
    ],
    network: { banks: 2 },
    load: { stock: '200ms' },
  },
])('$bug is gone, and would be found again', async ({ bug, finding, faults, faultsLast = '900ms', network, load }) => {
  const manifest = manifestSchema.parse({
    name: bug,
    title: bug,
    network: { validators: 1, delay: '5ms', ...network },
    load: { users: 2, vendors: 1, rate: 20, probes: 1, deadline: '3s', ...load },
    phases: { warmUp: '300ms', faults: faultsLast, settle: '200ms' },
    faults,
  })
  expect(await runChecked(manifest, 1, { bug: noBug })).toMatchObject({ outcome: 'pass', violations: [] })
  const { violations } = await runChecked(manifest, 1, { bug: plantedBugNamed(bug) })
  expect(violations.map(({ text }) => text).join('\n')).toMatch(finding)
})
