// Trust functions and cheats in files, in simulated experiments of the whole system.
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { findExperiment } from '../library.ts'
import { readRecorded } from '../replay.ts'
import { recordInto } from '../run.ts'
import { type Trial, trialOf } from '../trial.ts'
import { readSetting } from './settings.ts'

const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-own-code-'))
afterAll(() => fs.rmSync(folder, { recursive: true }))

const experiment = findExperiment('watchful-cheat')
const trialWith = (...settings: string[]): Trial =>
  trialOf(experiment, ['phases.faults=1500ms', 'q=0.5', ...settings].map(readSetting), 'simulated', 1)
const run = async (trial: Trial, name: string) =>
  (
    await recordInto(trial, {
      folder: path.join(folder, name),
      progress: () => {},
      signal: new AbortController().signal,
    })
  ).report

test('auditors follow a file as they follow the model that it restates, and so does a replay without the file', {
  timeout: 180_000,
}, async () => {
  const file = path.join(folder, 'restated.ts')
  fs.writeFileSync(file, 'export default () => (gamma, w0) => (1 + w0) ** (1 - gamma / w0) / (w0 + 2)')
  const shipped = await run(trialWith('trustModel=pessimistic', 'load.cheat.keeps=0.3'), 'shipped')
  const own = await run(trialWith(`trustModel=${file}`, 'load.cheat.keeps=0.3'), 'own')
  for (const figure of ['outcome', 'trust', 'load', 'verdicts', 'insurance'] as const)
    expect(own[figure]).toEqual(shipped[figure])
  // The cheat has seen its W fall, and has stopped before it was blocked.
  expect(own.verdicts['10']).toBeGreaterThan(0)
  const history = fs.readFileSync(path.join(folder, 'own/history.jsonl'), 'utf8').trim().split('\n')
  const paid = history.map(line => JSON.parse(line)).filter(one => one.type === 'payment' && one.user === 'cheater-1')
  expect(new Set(paid.slice(-8).map(({ behaviour, outcome }) => `${behaviour} ${outcome}`))).toEqual(
    new Set(['honest delivered']),
  )
  fs.rmSync(file)
  expect((await run(readRecorded(path.join(folder, 'own')).trial, 'again')).traceHash).toBe(own.traceHash)
})

test('real auditors, a wrong function and a misspelt setting are refused before any run', async () => {
  expect(() => trialOf(experiment, [], 'real', 1)).toThrow(/which no real auditor loads/)
  expect(() => trialWith('load.trustModel.midle=1')).toThrow(/has no load.trustModel.midle/)
  const file = path.join(folder, 'rising.ts')
  fs.writeFileSync(file, 'export default () => (gamma, w0) => (1 + gamma) / (1 + w0)')
  await expect(run(trialWith(`trustModel=${file}`), 'rising')).rejects.toThrow(
    /rising\.ts fails: T\(1\).*must not rise/,
  )
})
