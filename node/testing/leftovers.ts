// Fails a test file that leaves something running. Files share their process, so it would disturb a later one.
import { afterAll, expect } from 'vitest'
import { eventually } from './waiting.ts'

const running = (): string[] =>
  process.getActiveResourcesInfo().filter(kind => ['TCPServerWrap', 'ProcessWrap', 'FSEventWrap'].includes(kind))

const before = running().length

// what was closed stays in the list until the system has confirmed it
afterAll(() => eventually(() => expect(running().slice(before), 'left running').toEqual([]), 10_000))
