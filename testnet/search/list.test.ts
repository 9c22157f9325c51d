// `--list` prints every planted bug, and tells the truth about the seeds.
import { expect, test } from 'vitest'
import { runProgram } from '../shared/run-program.ts'
import { consensusBugs } from './consensus/bugs.ts'
import { drawScenario } from './consensus/scenario.ts'
import { seedLists } from './list.ts'
import { knownSeeds } from './planted-bugs.ts'
import { drawExperiment } from './profiles/table.ts'

async function listed(of: string, what: string, ...more: string[]) {
  const { exitCode, output, errors } = await runProgram(['search', of, '--list', what, ...more])
  expect(exitCode, errors).toBe(0)
  return output
}

test('the bugs of the whole system are listed with their known seeds', async () => {
  const { bugs } = JSON.parse(await listed('system', 'bugs'))
  expect(Object.fromEntries(bugs.map(({ bug, seed }: Record<string, unknown>) => [bug, seed]))).toEqual(knownSeeds)
})

test('the bugs of consensus are listed with what is wrong', async () => {
  const [, ...rows] = (await listed('consensus', 'bugs', '--no-json')).trimEnd().split('\n')
  expect(rows.map(row => row.split(/ {2,}/))).toEqual(consensusBugs.map(({ name, summary }) => [name, summary]))
})

test('seeds are listed by range and by ending', async () => {
  const text = await listed('system', 'seeds', '--no-json')
  expect(text).toMatch(/^ *8,500,000 {2}a thief has the bank's key/m)
  expect(text).toMatch(/^7 +a certificate expires/m)
})

/** Whether most of 20 schedules, from a seed on and so many seeds apart, match a pattern. */
function mostMatch(first: number, step: number, pattern: RegExp) {
  const drawn = Array.from({ length: 20 }, (_, at) => JSON.stringify(drawExperiment(first + at * step)))
  return drawn.filter(text => pattern.test(text)).length > 10
}

test.for([
  ['spends the daily budget', /"bytesPerDay"/],
  ['the writes of one party', /"slowDisk"/],
  ['wallet fails', /"failWallets"/],
  ["a thief has the bank's key", /"stealKey"/],
  ['validators change', /"changeValidators"/],
  ['a ring, a line', /"topology"/],
  ['a thief answers', /"lies":\["/],
  ['removed while all links are slow', /"deadline":20000.*"remove"/],
  ['restore their wallets, and change', /"restoreWallets".*"change(Bank|Auditor)"/],
  ["their bank's certificate has expired", /"validFor".*"(oldWallet|restoreWallets)"/],
  ['channels are at the second bank', /"bank":"bank-2"/],
  ['all lose their power', /"bookByHand".*"powerLoss","nodes":\["all"\]/],
] as const)('the range that says "%s" draws it, and the first range does not', ([words, pattern]) => {
  const { from } = seedLists.system.ranges.find(({ draws }) => draws.includes(words))!
  expect([mostMatch(from, 1, pattern), mostMatch(0, 1, pattern)]).toEqual([true, false])
})

test.for([
  ['between two banks', /"banks":2/],
  ['signs refusals', /"swindles":0\.\d/],
  ['renewed too late', /"validFor"/],
  ['wallets are interrupted', /"restartWallets"/],
  ['a thief uses the key', /"stealKey"/],
] as const)('the endings that say "%s" draw it', ([words, pattern]) => {
  const { endings } = seedLists.system.events.find(({ draws }) => draws.includes(words))!
  for (const ending of endings) expect(mostMatch(Number(ending), 100, pattern), ending).toBe(true)
})

test("the search draws both the first paper's auditor and one that declines spent tokens", () => {
  const drawn = Array.from({ length: 7 }, (_, at) => drawExperiment(1 + 100 * at).network.declineSpent)
  expect(new Set(drawn)).toEqual(new Set([true, false]))
})

test.for(['plain', 'sieved', 'long', 'quiet'] as const)('%s schedules of consensus begin where it says', kind => {
  const { from } = seedLists.consensus.ranges.find(({ draws }) => draws.startsWith(kind))!
  expect(drawScenario(from)).toEqual(drawScenario(from, { kind }))
})
