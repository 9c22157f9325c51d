// A takeover that overlaps a kill or a pause of the same party.
import { expect, test, vi } from 'vitest'
import { beginTakeover } from './begin-takeover.ts'
import { Holds } from './holds.ts'
import { kill, pause } from './processes.ts'

vi.mock('../../../network/control.ts', () => ({ stopActor: vi.fn() }))
vi.mock('../../../network/start-process.ts', () => ({ startProcess: vi.fn() }))
vi.mock('../../../postgres/standbys.ts', () => ({ addSecondMachine: vi.fn(), asStandby: {}, untilOwner: vi.fn() }))

/** A field of one process, which starts and resumes it under the same conditions as the real one. */
function fieldOfOne() {
  const start = (name: string) => field.holds.whenFree(name, async () => (field.state = 'running'))
  const field = {
    state: 'running',
    holds: new Holds(),
    actor() {},
    launchAs() {},
    start,
    restart: start,
    kill: async () => (field.state = 'down'),
    async pause() {
      if (field.state === 'running') field.state = 'paused'
    },
    async resume(name: string) {
      if (field.state === 'paused' && !field.holds.has(name)) field.state = 'running'
    },
  }
  return field
}

test.for([
  ['kill', 'kill'],
  ['kill', 'pause'],
  ['pause', 'kill'],
  ['pause', 'pause'],
] as const)('a takeover by %s and a %s keep the owner away until the last of them ends', async ([by, other]) => {
  for (const isTakeoverLast of [true, false]) {
    const field = fieldOfOne()
    const endTakeover = await beginTakeover(field as never, 'bank', by)
    const { end } = await { kill, pause }[other]({ field } as never, { nodes: ['bank'] } as never)
    const [first, last] = isTakeoverLast ? [end, endTakeover] : [endTakeover, end]
    const ending = first()
    await new Promise(setImmediate)
    expect(field.state).not.toBe('running')
    await Promise.all([ending, last()])
    expect(field.state).toBe('running')
  }
})
