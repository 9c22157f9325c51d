// Steps by hand become a file that an experiment accepts, whatever became of the network meanwhile.
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { parseManifest } from '../experiments/file/parse.ts'
import { spansIn } from '../network/by-hand/journal.ts'
import { linkFaults } from '../network/by-hand/links.ts'
import { directionsBetween, directionsOf, ruleAll } from '../network/fault-proxy/rules.ts'
import { experimentOf } from './steps.ts'

beforeEach(() => void vi.useFakeTimers({ now: 1_200_000 }))
afterEach(() => void vi.useRealTimers())

const four = ['v1', 'v2', 'v3', 'v4']

const saved = (spans, validators = four, names = {}, sinceMs = 0) =>
  parseManifest(experimentOf(spans, sinceMs, { auditors: ['auditor'], ...names }, validators), 'by-hand.yaml')

const step = (action, name, sinceMs, untilMs?) => ({ action, nodes: [name], state: {}, sinceMs, untilMs })
const onLinks = (directions, rules) => ({ ...linkFaults(four, ruleAll(directions, rules))[0], sinceMs: 3_000 })

test('a new validator gets the name of the one that it has replaced, whose steps are left out', () => {
  const others = ['v2', 'v3', 'v4']
  const steps = [
    step('pause', 'v1', 0, 1_000),
    onLinks(directionsBetween(['v1'], others), { cut: true }),
    step('pause', 'v5', 1_000, 3_000),
    onLinks(directionsBetween(['v5'], others), { delayMs: 200 }),
    onLinks(directionsBetween(['v5'], others), { cut: true }),
    step('kill', 'bank', 3_000),
  ]
  const geography = { regions: { 'us-east-1': ['v1', 'v2', 'v3'], 'eu-west-1': ['v4', 'v5'] } }
  expect(saved(steps, [...others, 'v5'], { byzantine: { v1: 'silent' }, geography })).toMatchObject({
    about: 'v5 is called v1 here. Steps left out, because this network lacks their nodes: 2.',
    network: { validators: 4, regions: { 'us-east-1': ['v2', 'v3'], 'eu-west-1': ['v4', 'v1'] } },
    faults: [
      { at: 0, lasts: 2_000, nodes: ['v1'] },
      { links: { of: ['v1'] } },
      { groups: [others, ['v1']] },
      { nodes: ['bank'] },
    ],
  })
  expect(saved(steps, [...others, 'v5'], { byzantine: { v1: 'silent' } }).network.byzantine).toEqual({})
})

test('idle minutes are cut, a fault that lasts begins with the file, and one that ended at once has an end', () => {
  const steps = [step('pause', 'v1', 0, 8_000), step('kill', 'v2', 600_000)]
  expect(saved(steps)).toMatchObject({
    phases: { faults: 19_000 },
    faults: [
      { at: 0, lasts: 8_000 },
      { at: 13_000, lasts: undefined },
    ],
  })
  expect(saved(steps, four, {}, 7_000).faults[0]).toMatchObject({ at: 0, lasts: 1_000 })
  expect(saved([step('pause', 'v1', 0, 0)]).faults).toMatchObject([{ lasts: 1 }])
})

test('faults of single links are saved as they were', () => {
  const allBut12 = directionsOf(four).filter(({ from, to }) => !['v1v2', 'v2v1'].includes(from + to))
  const steps = [
    onLinks(allBut12, { delayMs: 20 }),
    onLinks(directionsOf(['v1', 'v2']), { delayMs: 50, jitterMs: 5 }),
    onLinks(directionsBetween(['v1'], ['v2', 'v3']), { cut: true }),
    { ...step('clockSkew', 'v1', 3_000), state: { offsetMs: -300 } },
  ]
  expect(saved(steps).faults).toMatchObject([
    { links: { of: ['v3', 'v4'] }, by: 20 },
    { links: { between: ['v1', 'v2'] }, by: 50, jitter: 5 },
    { graph: ['v1 v4', 'v2 v3', 'v2 v4', 'v3 v4'].map(pair => pair.split(' ')) },
    { action: 'clockSkew', by: -300 },
  ])
})

test('two equal delays are two faults', () => {
  const late = { text: 'late' }
  const journal = [[late], [late, late], []].map((faults, at) => ({ at, subject: 'links', faults }))
  expect(spansIn(journal)).toMatchObject([
    { sinceMs: 0, untilMs: 2 },
    { sinceMs: 1, untilMs: 2 },
  ])
})
