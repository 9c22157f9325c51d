import { expect, test } from 'vitest'
import { ActiveFaults } from './active.ts'
import type { SharedContext } from './fault.ts'
import { restart } from './processes.ts'

test('a rolling restart stops the next process only once a validator votes again', async () => {
  const steps: string[] = []
  const supervisor = {
    faults: new ActiveFaults(),
    validators: ['v1', 'v2'],
    restart: async (name: string) => void steps.push(`${name} restarts`),
    async untilState(name: string, states: string[]) {
      await new Promise(setImmediate)
      expect(states).not.toContain('following')
      steps.push(`${name} votes`)
    },
  }
  await restart({ supervisor } as unknown as SharedContext, {
    action: 'restart',
    nodes: ['v1', 'bank', 'v2'],
    rolling: true,
  })
  expect(steps).toEqual(['v1 restarts', 'v1 votes', 'bank restarts', 'v2 restarts', 'v2 votes'])
})
