// Steps by hand become a file that an experiment accepts, whatever became of the network meanwhile.
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { parseManifest } from '../experiments/file/parse.ts'
import { spansIn } from '../network/by-hand/journal.ts'
import { linkFaults } from '../network/by-hand/links.ts'
import { directionsBetween, directionsOf, ruleAll } from '../network/fault-proxy/rules.ts'
import { experimentOf } from './steps.ts'

beforeEach(() => void vi.useFakeTimers({ now: 700_000 }))
afterEach(() => void vi.useRealTimers())

const four = ['v1', 'v2', 'v3', 'v4']

const saved = (spans, validators = four, names = {}) => {
  const { experiment } = experimentOf(spans, { auditors: ['auditor'], vendors: [], ...names }, validators)
  return parseManifest(experiment, 'by-hand.yaml')
}

const step = (action, name, sinceMs, untilMs?) => ({
  action,
  nodes: [name],
  text: `${action} ${name}`,
  state: {},
  sinceMs,
  untilMs,
})
const onLinks = (directions, rules, untilMs?) => ({
  ...linkFaults(ruleAll(directions, rules))[0],
  sinceMs: 3_000,
  untilMs,
})
const charter = (name, at, before, after) => ({
  ...step('changeValidators', name, at, at),
  state: undefined,
  validators: { before, after },
})

test('a new validator gets the name of the one that it has replaced, and the file names the steps that it lacks', () => {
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
    about: 'v5 is called v1. An experiment cannot repeat "pause v1". An experiment cannot repeat "v1 – v2 v3 v4: cut".',
    network: { validators: 4, regions: { 'us-east-1': ['v2', 'v3'], 'eu-west-1': ['v4', 'v1'] } },
    faults: [
      { at: 1_000, lasts: 2_000, nodes: ['v1'] },
      { links: { of: ['v1'] } },
      { groups: [others, ['v1']] },
      { nodes: ['bank'] },
    ],
  })
  expect(saved(steps, [...others, 'v5'], { byzantine: { v1: 'silent' } }).network.byzantine).toEqual({})
})

test('steps keep their times from the first one until now, and one that ended at once has an end', () => {
  expect(saved([step('pause', 'v1', 1_000, 9_000), step('kill', 'v2', 600_000)])).toMatchObject({
    phases: { faults: 699_001 },
    faults: [
      { at: 0, lasts: 8_000 },
      { at: 599_000, lasts: undefined },
    ],
  })
  expect(saved([step('pause', 'v1', 700_000, 700_000)]).faults).toMatchObject([{ at: 0, lasts: 1 }])
})

test('the file begins with the validators of the first step, and changes them when charters did', () => {
  const [five, last] = [
    [...four, 'new'],
    ['v2', 'v3', 'v4', 'new'],
  ]
  const steps = [
    step('kill', 'v1', 0, 1_000),
    onLinks(directionsBetween(['v1'], four), { cut: true }, 4_000),
    onLinks(directionsOf(['v1', 'v2']), { cut: true }),
    onLinks(directionsOf(['v1', 'v2', 'v3']), { delayMs: 20 }, 6_000),
    charter('new', 5_000, four, five),
    charter('v1', 7_000, five, last),
    charter('v1', 8_000, last, [...last, 'v1']),
    step('pause', 'v1', 9_000),
  ]
  expect(saved(steps, [...last, 'v1'])).toMatchObject({
    about: 'new is called v5. v1 is called v6.',
    network: { validators: 4 },
    faults: [
      { action: 'kill', nodes: ['v1'] },
      // v5 did not exist yet, so it must not join the sides.
      { groups: [['v1'], ['v2', 'v3', 'v4']] },
      { graph: expect.arrayContaining([['v2', 'v5']]) },
      ...['v1 v2', 'v1 v3', 'v2 v3'].map(pair => ({ links: { between: pair.split(' ') } })),
      { at: 5_000, add: ['v5'], lasts: undefined },
      { at: 7_000, remove: ['v1'] },
      { at: 8_000, add: ['v6'] },
      { action: 'pause', nodes: ['v6'] },
    ],
  })
})

test('a network that began with one validator has links once it has two', () => {
  const two = ['v1', 'v2']
  const steps = [charter('v2', 0, ['v1'], two), onLinks(directionsOf(two), { delayMs: 20 })]
  expect(saved(steps, two).faults).toMatchObject([{ add: ['v2'] }, { links: 'all' }])
})

test('a third vendor, and the time in which the network was down, are saved too', () => {
  const steps = [step('kill', 'vendor-3', 0), { action: 'restart', nodes: [], sinceMs: 1_000, untilMs: 9_000 }]
  expect(saved(steps, four, { vendors: ['vendor-1', 'vendor-2', 'vendor-3'] })).toMatchObject({
    about: expect.stringContaining('testnet down'),
    faults: [{ nodes: ['vendor-3'] }, { action: 'kill', nodes: ['all'], at: 1_000, lasts: 8_000 }],
  })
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
