// Written schedules for the planted bugs of denominations and refunds. Unlike seeds, they outlast a change of how schedules are drawn.
import { expect, test } from 'vitest'
import { manifestSchema } from '../experiments/file/manifest.ts'
import { noBug, plantedBugNamed } from './planted-bugs.ts'
import { retimed } from './timings.ts'
import { runChecked } from './whole-system.ts'

test.for([
  { bug: 'refund-paid-twice', finding: /payment \w+ was refunded \d+, with \d+ asked for/, load: { refunds: 0.3 } },
  {
    bug: 'large-token-on-credit',
    finding: /has a token of 2 on credit/,
    load: { tokens: 3, blockSize: 20, cheats: { doubleSpend: 0.5 } },
  },
  { bug: 'wrong-change', finding: /has ordered as change what it gave back/, load: {} },
])('$bug is found, and nothing without it', { timeout: 180_000 }, async ({ bug, finding, load }) => {
  const manifest = manifestSchema.parse({
    name: bug,
    title: bug,
    network: { validators: 1, delay: '5ms' },
    load: { users: 2, vendors: 1, rate: 20, probes: 1, deadline: '3s', denominations: true, ...load },
    phases: { warmUp: '300ms', faults: '2s', settle: '200ms', rest: '100ms' },
    faults: [],
  })
  const seed = retimed(1, 0)
  expect(await runChecked(manifest, seed, { bug: noBug })).toMatchObject({ outcome: 'pass', violations: [] })
  const { violations } = await runChecked(manifest, seed, { bug: plantedBugNamed(bug) })
  expect(violations.map(({ text }) => text)).toContainEqual(expect.stringMatching(finding))
})
