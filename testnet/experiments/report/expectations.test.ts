import { expect, it } from 'vitest'
import { plausibleManifest, plausibleRun } from '../../testing/experiments.ts'
import { parseManifest } from '../file/parse.ts'
import { findExperiment } from '../library.ts'
import { expectationsOf } from './expectations.ts'

const manifest = parseManifest(findExperiment('channel-absent-till').text, 'absent.yaml')

/** Judges a run whose faults end at 20 s, and whose block n is final at n s and has this record of a channel. */
function isSettledInTime(records: Record<number, string>): boolean {
  const history = Object.entries(records).flatMap(([height, text]) => {
    const [channel, form, refusal] = text.split(' ')
    const block = { height: Number(height), at: 1_000 * Number(height) }
    return [
      { type: 'final', ...block },
      { type: 'record', ...block, channel: { channel, form }, refusal },
    ]
  })
  const run = { history: [{ type: 'phase', phase: 'healed', at: 20_000 }, ...history] }
  return expectationsOf(manifest, run, {}, undefined)[0].holds
}

it('says what was expected, and then what happened instead', () => {
  const history = [
    { type: 'phase', phase: 'faults', at: 1_000 },
    { type: 'phase', phase: 'healed', at: 61_000 },
  ]
  const texts = (stalls: boolean) =>
    expectationsOf(
      {
        ...plausibleManifest,
        phases: { faults: 60_000 },
        expect: { verdicts: { 11: 1 }, stalls, delivered: 2, recoversIn: 50 },
      },
      { ...plausibleRun(), history },
      { 11: 3 },
      { ms: 70 },
    ).map(({ text }) => text.replace(/than \d+/, 'than N'))
  expect(texts(false)).toEqual([
    'at least 1 token with verdict 11, and the run had 3',
    'no stall of more than N ms in the fault phase, but the longest time without a decision was 60000 ms',
    'at least 2 payments delivered, but the run had 0',
    'the next verdict within 50 ms of healing, but it took 70 ms',
  ])
  expect(texts(true)[1]).toMatch(/^a stall of more than N ms in the fault phase, and the longest/)
})

it('settledIn holds only if every channel that has opened is settled in time', () => {
  const opened = { 1: 'a open', 2: 'b open', 21: 'a vendor' }
  expect(isSettledInTime({ ...opened, 35: 'b joint' })).toBe(true)
  for (const last of [{ 36: 'b joint' }, { 22: 'b client' }, { 22: 'b vendor too_late' }, {}])
    expect(isSettledInTime({ ...opened, ...last })).toBe(false)
  expect(isSettledInTime({})).toBe(false)
})
