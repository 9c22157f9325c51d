import { expect, test, vi } from 'vitest'
import { grantSparingly } from './guarded-muxer.ts'
import { requireParts } from './private-parts.ts'

test('a patch whose target lacks a part ends the process, and names the part', () => {
  requireParts('yamux', { decoder: { buffer: undefined } }, ['decoder.buffer'])
  const nextTick = vi.spyOn(process, 'nextTick').mockImplementation(() => {})
  let thrown
  try {
    grantSparingly({ state: 3, recvWindow: 1, sendWindowUpdate() {} })
  } catch (error) {
    thrown = error
  }
  const [[uncaught]] = nextTick.mock.calls
  nextTick.mockRestore()
  expect(thrown.message).toContain('yamux lacks recvWindowCapacity')
  expect(uncaught).toThrow(thrown)
})
