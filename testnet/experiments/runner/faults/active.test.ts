// Tests how overlapping faults combine, and that ending one keeps the others.
import { expect, test } from 'vitest'
import { directionsOf, type LinkRule, type LinkRules, ruleAll } from '../../../network/fault-proxy/rules.ts'
import { intendedAt } from '../../../network/intended.ts'
import { ActiveFaults, type Machine } from './active.ts'

const combined = (...all: LinkRules[]): LinkRules =>
  intendedAt(
    0,
    all.map(rules => ({ sinceMs: 0, links: [{ from: 'v1', to: 'v2', rules }] })),
  ).links[0]!.rules

test('delays add up, the slower and the more broken wins', () => {
  expect(combined({ delayMs: 20, bytesPerSecond: 900 }, { delayMs: 5, jitterMs: 3, bytesPerSecond: 400 })).toEqual({
    delayMs: 25,
    jitterMs: 3,
    bytesPerSecond: 400,
  })
  expect(combined({ cut: true }, { stalled: true })).toEqual({ cut: true, stalled: true })
  expect(combined({ flap: { downMs: 1, upMs: 2 } }, {})).toEqual({ flap: { downMs: 1, upMs: 2 } })
  expect(combined({}, {})).toEqual({})
})

test('a fault that ends leaves what others and the network itself put on a link, and only changes are sent', async () => {
  const sent: LinkRule[][] = []
  const context = { proxy: { set: async (rules: LinkRule[]) => void sent.push(rules) } } as Machine
  const faults = new ActiveFaults()
  const all = directionsOf(['v1', 'v2'])
  const [first, second] = [
    { from: 'v1', to: 'v2' },
    { from: 'v2', to: 'v1' },
  ]
  await faults.add(context, { links: ruleAll(all, { delayMs: 1 }) })
  const endSlow = await faults.add(context, { links: ruleAll([first], { delayMs: 10 }) })
  const endCut = await faults.add(context, { links: ruleAll(all, { cut: true }) })
  await endCut()
  await endSlow()
  await endSlow()
  expect(sent).toEqual([
    ruleAll(all, { delayMs: 1 }),
    ruleAll([first], { delayMs: 11 }),
    [...ruleAll([first], { delayMs: 11, cut: true }), ...ruleAll([second], { delayMs: 1, cut: true })],
    [...ruleAll([first], { delayMs: 11 }), ...ruleAll([second], { delayMs: 1 })],
    ruleAll([first], { delayMs: 1 }),
  ])
})

test('the strictest limit holds, and a process gets a new one once no fault holds it', async () => {
  const faults = new ActiveFaults()
  const steps: string[] = []
  const supervisor = {
    pause() {},
    resume() {},
    start() {},
    restart: (name: string) => steps.push(`heap ${faults.stateOf(name).heapMegabytes}`),
    limitDescriptors: (name: string) => steps.push(`descriptors ${faults.stateOf(name).descriptors}`),
  }
  const add = (state: object) => faults.add({ supervisor } as unknown as Machine, { nodes: ['v1'], state })
  const endLong = await add({ heapMegabytes: 64, descriptors: 50 })
  await (await add({ heapMegabytes: 128, descriptors: 90 }))()
  await (await add({ heapMegabytes: 32, descriptors: 20 }))()
  expect(steps.splice(0)).toEqual([
    'descriptors 50',
    'heap 64',
    'descriptors 20',
    'heap 32',
    'descriptors 50',
    'heap 64',
  ])
  const endPause = await add({ isPaused: true })
  await endLong()
  expect(steps.splice(0)).toEqual(['descriptors undefined'])
  await endPause()
  expect(steps).toEqual(['heap undefined'])
})
