// The command: what it finds it tells, shrinks and repeats.
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { runToEnd } from '../shared/run-program.ts'

const search = (...args: string[]): ReturnType<typeof runToEnd> =>
  runToEnd(process.execPath, ['--import', 'tsx', fileURLToPath(new URL('run.ts', import.meta.url)), ...args])

test('a clean search passes; one with a bug leaves a smaller schedule that fails again', {
  timeout: 120_000,
}, async () => {
  const clean = await search('consensus', '--seeds', '1-3', '--jobs', '1')
  expect(clean.exitCode, clean.errors).toBe(0)
  expect(clean.output).toMatch(/^pass: 3 schedules/)

  const all = await search('consensus', '--bug', 'outcome-not-compared', '--seeds', '1-4', '--keep-going')
  expect(all.output.match(/^seed \d+: I\d/gm)?.length).toBeGreaterThan(1)

  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-search-'))
  const file = path.join(folder, 'failure.json')
  try {
    const found = await search('consensus', '--bug', 'notarize-twice', '--jobs', '1', '--shrink', '--out', file)
    expect(found.exitCode, found.errors).toBe(0)
    expect(found.output).toMatch(/^bug 'notarize-twice' found: seed \d+\n {2}I7: /)
    const { scenario } = JSON.parse(fs.readFileSync(file, 'utf8'))
    expect([scenario.validators, Object.values(scenario.byzantine)]).toEqual([4, ['equivocating-proposer']])
    expect(scenario.faults.length + scenario.submissions.length).toBeLessThan(5)
    const repeated = await search('consensus', '--scenario', file, '--trace')
    expect(repeated.exitCode).toBe(1)
    expect(repeated.output).toContain('two different notarize votes')
  } finally {
    fs.rmSync(folder, { recursive: true })
  }
})
