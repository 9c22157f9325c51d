import { afterEach, expect, test } from 'vitest'
import { releasePorts, reserveAgain, reservePorts } from './port-blocks.ts'

afterEach(() => {
  for (const owner of ['a', 'b']) releasePorts(owner)
})

test('no port is handed out twice, from one block or from several', async () => {
  const reserved = await Promise.all(['a', 'b', 'a'].map(owner => reservePorts(owner, 20)))
  expect(new Set([...reserved.flat(), ...(await reservePorts('a', 70))]).size).toBe(130)
})

test('a copy of a network does not get its ports, even while all processes are down', async () => {
  const ports = await reservePorts('a', 40)
  expect(await reserveAgain('b', ports)).toBe(false)
})

test('a port that two processes have is given up', async () => {
  expect(await reserveAgain('a', [4_001, 4_001])).toBe(false)
})

test('a range that the user chose has no locks', async () => {
  const [port] = await reservePorts('a', 1)
  expect(await reserveAgain('b', [port! - 1, port!])).toBe(true)
})
