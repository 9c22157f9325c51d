// Simulations find planted bugs: a check counts only if it can fail. `mupib search system --bugs` looks for all.
import { spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { inScratch } from '../network/scratch.ts'
import { runProgram } from '../shared/run-program.ts'
import { writtenFrom, writtenSchedules } from './bugs/schedules.ts'
import { consensusBugs } from './consensus/bugs.ts'
import { noBug, plantedBugNamed, plantedBugs } from './planted-bugs.ts'
import { retimed } from './timings.ts'
import { runWholeSchedule } from './whole-system.ts'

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

// A patch that uses a renamed variable still matches, and its ReferenceError would count as finding the bug.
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

test.for(writtenSchedules.map((schedule, at) => ({ ...schedule, at, names: Object.keys(schedule.finds).join(', ') })))(
  'a written schedule finds $names, and nothing without a bug',
  { timeout: 180_000 },
  async ({ finds, at }) => {
    const missed = new Map(Object.entries(finds))
    // Some bugs need a race, and any change of the programs may decide it the other way.
    for (let timing = 0; timing < 8 && missed.size > 0; timing++) {
      const seed = retimed(writtenFrom + at, timing)
      const wanted = missed.size
      for (const [bug, finding] of missed) {
        const { violations } = await runWholeSchedule(seed, { bug: plantedBugNamed(bug) })
        if (violations.some(({ text }) => finding.test(text))) missed.delete(bug)
      }
      if (missed.size < wanted)
        expect(await runWholeSchedule(seed, { bug: noBug })).toMatchObject({ outcome: 'pass', violations: [] })
    }
    expect([...missed.keys()]).toEqual([])
  },
)
