// A takeover that overlaps a kill or a pause of the same party.
import { expect, test, vi } from 'vitest'
import { ActiveFaults } from './active.ts'
import { beginTakeover } from './begin-takeover.ts'
import { kill, pause } from './processes.ts'

vi.mock('../../../network/control.ts', () => ({ stopActor: vi.fn() }))
vi.mock('../../../network/start-process.ts', () => ({ startProcess: vi.fn() }))
vi.mock('../../../postgres/standbys.ts', () => ({ addSecondMachine: vi.fn(), asStandby: {}, untilOwner: vi.fn() }))

/** A supervisor of one process, which starts and resumes it under the same conditions as the real one. */
function supervisorOfOne() {
  const start = (name: string) => supervisor.faults.whenFree(name, async () => (supervisor.state = 'running'))
  const supervisor = {
    state: 'running',
    faults: new ActiveFaults(),
    actor() {},
    launchAs() {},
    start,
    restart: start,
    kill: async () => (supervisor.state = 'down'),
    async pause() {
      if (supervisor.state === 'running') supervisor.state = 'paused'
    },
    async resume(name: string) {
      if (supervisor.state === 'paused' && !supervisor.faults.holds(name)) supervisor.state = 'running'
    },
  }
  return supervisor
}

test.for([
  ['kill', 'kill'],
  ['kill', 'pause'],
  ['pause', 'kill'],
  ['pause', 'pause'],
] as const)('a takeover by %s and a %s keep the owner away until the last of them ends', async ([by, other]) => {
  for (const isTakeoverLast of [true, false]) {
    const supervisor = supervisorOfOne()
    const endTakeover = await beginTakeover({ supervisor } as never, 'bank', by)
    const { end } = await { kill, pause }[other]({ supervisor } as never, { nodes: ['bank'] } as never)
    const [first, last] = isTakeoverLast ? [end, endTakeover] : [endTakeover, end]
    const ending = first()
    await new Promise(setImmediate)
    expect(supervisor.state).not.toBe('running')
    await Promise.all([ending, last()])
    expect(supervisor.state).toBe('running')
  }
})
