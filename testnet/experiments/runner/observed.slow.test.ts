// The report of a real run with overlapping faults, against what the system's process table showed meanwhile.
import * as path from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { reservePorts } from '../../network/port-blocks.ts'
import { processesUnder } from '../../network/process-table.ts'
import { openScratch } from '../../network/scratch.ts'
import { failureLimitMs } from '../../testing/networks.ts'
import { manifestSchema } from '../file/manifest.ts'
import { buildReport } from '../report/build.ts'
import { problemsIn } from './endurance.ts'
import { realEngine } from './engine.ts'

const manifest = manifestSchema.parse({
  name: 'overlap',
  title: 'Short faults within long ones',
  load: { users: 1, vendors: 1, rate: 2 },
  phases: { warmUp: '500ms', faults: '7s', settle: '1500ms' },
  faults: [
    { at: '1s', for: '6s', pause: { nodes: 'v2' } },
    { at: '1s', for: '6s', kill: { nodes: 'v3' } },
    { at: '3s', for: '500ms', pause: { nodes: ['v2', 'v4'] } },
    { at: '3s', for: '500ms', kill: { nodes: 'v3' } },
  ],
})

test('the lanes of a real run show what its processes did', { timeout: 4 * failureLimitMs }, async () => {
  const { folder, remove } = await openScratch('observed')
  onTestFinished(remove)
  vi.stubEnv('TMPDIR', folder)
  onTestFinished(() => void vi.unstubAllEnvs())
  const looks: { at: number; states: string[] }[] = []
  const looking = setInterval(() => {
    const processes = processesUnder(folder)
    const stateOf = (name: string): string => {
      const own = processes.find(({ mupib }) => mupib.includes(path.join('validators', name, 'config.json')))
      return own ? (own.paused ? 'paused' : 'running') : 'down'
    }
    looks.push({ at: performance.now(), states: ['v1', 'v2', 'v3', 'v4'].map(stateOf) })
  }, 200)
  const [basePort] = await reservePorts(folder, 31)
  const ports: number[] = []
  const progress = (line: string): void =>
    void ports.push(...[...line.matchAll(/127\.0\.0\.1(?::|\/tcp\/)(\d+)/g)].map(([, port]) => Number(port)))
  const options = { seed: 1, folder, basePort, progress, signal: new AbortController().signal }
  const run = await realEngine(manifest, options).finally(() => clearInterval(looking))
  expect(problemsIn(run)).toEqual([])
  const { nodes, faults, phases } = buildReport(manifest, run, '')
  expect(Math.min(...ports)).toBe(basePort)

  const between = (from: number, to: number) =>
    looks.map(look => ({ ...look, at: look.at - run.loadBeganAt! })).filter(({ at }) => at > from && at < to)
  const [pause, kill, , second] = faults.toSorted((a, b) => a.fault - b.fault)
  const held = between(Math.max(pause!.fromMs, kill!.fromMs), phases[1]!.atMs + 6_900)
  expect(new Set(held.map(({ states }) => `${states[1]} ${states[2]}`))).toEqual(new Set(['paused down']))
  expect(second!.skipped).toBe('v3 was down anyway')

  // A look just before a change of the lane may already show that change, because the run records it afterwards.
  const kindOf = (state: string): string => (state === 'paused' || state === 'down' ? state : 'running')
  for (const { at, states } of between(0, phases[3]!.atMs))
    for (const [place, { name, states: lane }] of nodes.entries()) {
      const now = lane.findLastIndex(({ fromMs }) => fromMs <= at)
      const near = lane.filter(
        ({ fromMs }, nth) =>
          nth === now || Math.abs((lane[nth + 1]?.fromMs ?? -1e9) - at) < 1_000 || Math.abs(fromMs - at) < 1_000,
      )
      expect(
        near.map(({ state }) => kindOf(state)),
        `${name} at ${at}`,
      ).toContain(states[place])
    }
  expect(nodes[0]!.states.map(({ state }) => state)).not.toContain('down')
  expect(nodes.map(({ states }) => states.findLast(({ state }) => state !== 'silent')!.state)).toEqual(
    Array(4).fill('voting'),
  )
})
