import { setTimeout as pause } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { workFor } from './p2p.ts'
import { until } from './waiting.ts'

test('a wait fails at its limit', async () => {
  await expect(until(() => false, 20)).rejects.toThrow('never true: () => false')
})

test('a wait outlasts a pause of the whole process', async () => {
  let isDone = false
  const waiting = until(() => isDone, 500)
  workFor(600)
  await pause(10)
  isDone = true
  await waiting
})
