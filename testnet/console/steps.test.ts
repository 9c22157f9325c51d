// Steps by hand become a file that an experiment accepts, whatever became of the network meanwhile.
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { parseManifest } from '../experiments/file/parse.ts'
import { Steps } from './steps.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

const saved = (steps, validators, names = {}) =>
  parseManifest(steps.experiment({ auditors: ['auditor'], ...names }, validators), 'by-hand.yaml')

function pause(steps, name, ms) {
  steps.begin(name, `${name} paused`, { pause: { nodes: name } })
  vi.advanceTimersByTime(ms)
  steps.end(name)
}

test('a new validator gets the name of the one that it has replaced, whose steps are left out', () => {
  const steps = new Steps()
  pause(steps, 'v1', 1_000)
  steps.once('cut', { partition: { groups: [['v1'], ['v2', 'v3', 'v4']] } })
  pause(steps, 'v5', 2_000)
  steps.begin('delay', 'late', { delay: { links: { of: ['v5', 'v2'] }, by: '200ms' } })
  steps.begin('partition', 'cut', { partition: { groups: [['v5'], ['v2', 'v3', 'v4']] } })
  const geography = { regions: { 'us-east-1': ['v1', 'v2', 'v3'], 'eu-west-1': ['v4', 'v5'] } }
  expect(saved(steps, ['v2', 'v3', 'v4', 'v5'], { byzantine: { v1: 'silent' }, geography })).toMatchObject({
    about: 'v5 is called v1 here. Steps left out, because their nodes do not validate: 2.',
    network: { validators: 4, regions: { 'us-east-1': ['v2', 'v3'], 'eu-west-1': ['v4', 'v1'] } },
    faults: [
      { at: 0, lasts: 2_000, nodes: ['v1'] },
      { links: { of: ['v1', 'v2'] } },
      { groups: [['v1'], ['v2', 'v3', 'v4']] },
    ],
  })
  expect(saved(steps, ['v2', 'v3', 'v4', 'v5'], { byzantine: { v1: 'silent' } }).network.byzantine).toEqual({})
})

test('idle minutes are cut, and clearing keeps only what is still broken', () => {
  const [steps, validators] = [new Steps(), ['v1', 'v2', 'v3', 'v4']]
  pause(steps, 'v1', 8_000)
  vi.advanceTimersByTime(600_000)
  steps.begin('v2', 'v2 killed', { kill: { nodes: 'v2' } })
  vi.advanceTimersByTime(600_000)
  expect(saved(steps, validators)).toMatchObject({
    phases: { faults: 19_000 },
    faults: [
      { at: 0, lasts: 8_000 },
      { at: 13_000, lasts: undefined },
    ],
  })
  steps.clear()
  expect(saved(steps, validators).faults).toMatchObject([{ at: 0, action: 'kill' }])
})
