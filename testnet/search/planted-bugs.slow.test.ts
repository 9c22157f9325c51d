// Simulations find planted bugs: a check counts only if it can fail. `mupib search system --bugs` looks for all.
import { spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { manifestSchema } from '../experiments/file/manifest.ts'
import { runProgram } from '../shared/run-program.ts'
import { inScratch } from '../shared/scratch.ts'
import { consensusBugs } from './consensus/bugs.ts'
import { knownSeeds, noBug, plantedBugNamed, plantedBugs } from './planted-bugs.ts'
import { retimed } from './timings.ts'
import { runChecked } from './whole-system.ts'

const root = fileURLToPath(new URL('../..', import.meta.url))

test('a search finds planted bugs in their known schedule', { timeout: 300_000 }, async () => {
  const bugs = [
    { bug: 'duplicate-accepted', by: expect.stringMatching(/^I2/) },
    { bug: 'nobody-charged', by: expect.stringMatching(/^I6/) },
  ]
  const names = bugs.map(({ bug }) => bug)
  const { exitCode, output } = await runProgram(['search', 'system', '--jobs', '1', '--bugs', ...names])
  expect([exitCode, JSON.parse(output)]).toMatchObject([0, { bugs }])
})

test('every bug has a known seed', () => {
  expect(Object.keys(knownSeeds).sort()).toEqual(plantedBugs.map(({ name }) => name).sort())
})

// A patch that names a variable which is gone still fits, and its ReferenceError passes for the bug being found.
test.for([
  ['system', plantedBugs],
  ['consensus', consensusBugs],
] as const)('the bugs of %s use only names that exist', { timeout: 120_000 }, ([, bugs]) =>
  inScratch('patched', async folder => {
    for (const name of ['proto', 'consensus', 'node', 'cli', 'package.json', 'tsconfig.json'])
      fs.cpSync(join(root, name), join(folder, name), { recursive: true })
    fs.symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'))
    const patches = bugs.flatMap(({ patches }) => patches)
    for (const { file, find, replace } of patches) {
      const source = fs.readFileSync(join(folder, file), 'utf8')
      fs.writeFileSync(join(folder, file), source.split(find).join(replace.replaceAll('BUG', 'Boolean()')))
    }
    const files = [...new Set(patches.map(({ file }) => file))]
    fs.writeFileSync(join(folder, 'patched.json'), JSON.stringify({ extends: './tsconfig.json', include: files }))
    const tsc = join(root, 'node_modules/.bin/tsc')
    const { stdout, error } = spawnSync(tsc, ['-p', 'patched.json'], { cwd: folder, encoding: 'utf8' })
    // unknown names and properties, and a broken project
    expect([error, stdout.match(/.*error TS(2304|2339|2551|2552|5\d{3}|18003):.*/g)]).toEqual([undefined, null])
  }),
)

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
    bug: 'payment-sent-before-written',
    finding: /takes its store for an old copy/,
    faults: [{ failWallets: {} }],
    network: { validators: 1 },
    load: { rate: 20 },
  },
  {
    bug: 'refunded-order-kept',
    finding: /some payments stay open; withdrawal/,
    faults: [{ renew: { member: 'bank', validFor: '2s' } }, { at: '3400ms', renew: { member: 'bank' } }],
    faultsLast: '3500ms',
    load: { rate: 10, stock: '300ms' },
  },
  {
    bug: 'thiefs-bait-approved',
    finding: /a till delivers \d times for the same tokens/,
    faults: [{ for: '300ms', stealKey: { member: 'auditor', tricks: [], bait: true } }],
  },
  {
    bug: 'former-key-charged',
    finding: /a theft has changed the money of/,
    faults: [{ stealKey: { member: 'bank', tricks: ['channel'] } }],
    load: { rate: 5 },
  },
  {
    bug: 'thiefs-decline-final',
    finding: /has delivered what was settled/,
    faults: [{ stealKey: { member: 'auditor', tricks: [], lies: ['deny'] } }],
    network: { paymentTime: '3s' },
  },
  {
    bug: 'receipt-of-new-key-refused',
    finding: /nobody tells user-\d what became of payment/,
    faults: [{ at: '100ms', admit: { member: 'vendor-1' } }],
  },
  {
    bug: 'sale-waits-for-removed-auditor',
    finding: /vendor-1 has open sales/,
    // Without its verdicts, the auditor is sure to have a waiting sale when it is removed.
    faults: [
      { lostCalls: { nodes: 'auditor-2', peers: ['v1'], rate: 1 } },
      { at: '1s', remove: { member: 'auditor-2' } },
    ],
    faultsLast: '3s',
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
  {
    bug: 'transfer-not-written',
    finding: /bank died and lacks the transfer/,
    faults: [{ for: '60ms', every: '300ms', killAtBoundary: { nodes: 'bank' } }],
    faultsLast: '2s',
    load: { stock: '5s', blockSize: 100 },
  },
  { bug: 'refund-kept', finding: /user-\d has paid for the tokens/, faults: [], load: { returns: 0.2 } },
  { bug: 'auditor-dies-silently', finding: /auditor: ended with exit code 1/, faults: [{ kill: { nodes: 'bank' } }] },
  {
    bug: 'wallet-gives-up',
    finding: /user-\d cannot buy at vendor-1 any more/,
    faults: [{ kill: { nodes: 'auditor' } }, { at: '200ms', restartWallets: {} }],
  },
  {
    bug: 'nobody-else-asked',
    finding: /auditor waited \d+ ms/,
    faults: [{ at: '500ms', lostCalls: { nodes: 'auditor', peers: ['v1', 'v2', 'v3'], rate: 1 } }],
    faultsLast: '10s',
    network: { validators: 4, delay: '100ms' },
    load: { users: 4, rate: 8, blockSize: 1 },
  },
])('$bug is gone, and would be found again', async ({ bug, finding, faults, faultsLast = '900ms', network, load }) => {
  const manifest = manifestSchema.parse({
    name: bug,
    title: bug,
    network: { validators: 1, delay: '5ms', ...network },
    load: { users: 2, vendors: 1, rate: 20, probes: 1, deadline: '3s', ...load },
    phases: { warmUp: '300ms', faults: faultsLast, settle: '200ms', rest: '100ms' },
    faults,
  })
  // some bugs need a race, and any change of the programs may decide it the other way
  for (const seed of [0, 1, 2, 3].map(timings => retimed(1, timings))) {
    expect(await runChecked(manifest, seed, { bug: noBug })).toMatchObject({ outcome: 'pass', violations: [] })
    const { violations } = await runChecked(manifest, seed, { bug: plantedBugNamed(bug) })
    if (violations.some(({ text }) => finding.test(text))) return
  }
  expect.fail(`no timing shows ${finding}`)
})
