// The command: what it finds it tells, shrinks and repeats.
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { runProgram } from '../shared/run-program.ts'

const search = (...args: string[]) => runProgram(['search', 'consensus', '--jobs', '1', ...args])

test('a clean search passes', async () => {
  const { exitCode, errors, output } = await search('--seeds', '1-3', '--no-json')
  expect(exitCode, errors).toBe(0)
  expect(output).toMatch(/^3 schedules .*: 0 failed, [0-2] had nothing to test/)
})

test('a search goes on after a failure if it is told to', async () => {
  const { output } = await search('--bug', 'outcome-not-compared', '--seeds', '1-4', '--keep-going')
  expect(JSON.parse(output)).toMatchObject({ ran: 4, failures: { 0: { seed: 1 }, 1: { outcome: 'fail' } } })
})

test('one seed with a bug succeeds if it finds the bug', async () => {
  const { exitCode, output } = await search('--bug', 'outcome-not-compared', '--seeds', '1')
  expect([exitCode, JSON.parse(output).outcome]).toEqual([0, 'fail'])
})

test('a search with a bug leaves a smaller schedule that fails again', async () => {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-search-'))
  onTestFinished(() => fs.rmSync(folder, { recursive: true }))
  const file = path.join(folder, 'failure.json')
  const found = await search('--bug', 'notarize-twice', '--seeds', '14', '--shrink', '--out', file, '--no-json')
  expect(found.exitCode, found.errors).toBe(0)
  expect(found.output).toMatch(/^fail: seed \d+, .*\n {2}I7: .*bug 'notarize-twice' found/s)
  const { scenario } = JSON.parse(fs.readFileSync(file, 'utf8'))
  expect([scenario.validators, Object.values(scenario.byzantine)]).toEqual([4, ['equivocating-proposer']])
  expect(scenario.faults.length + scenario.submissions.length).toBeLessThan(5)
  const repeated = await search('--scenario', file, '--trace')
  expect(repeated.exitCode).toBe(1)
  expect(repeated.output).toContain('two different notarize votes')
})

test.for([
  [['--seeds', '9-3'], 'usage'],
  [['--bugs', 'notarize-thrice'], 'usage'],
  [['--scenario', '/nowhere.json'], 'bad_input'],
] as const)('%j is refused', async ([args, code]) => {
  const { exitCode, output, errors } = await search(...args)
  expect([exitCode, output, JSON.parse(errors).error.code]).toEqual([2, '', code])
})
