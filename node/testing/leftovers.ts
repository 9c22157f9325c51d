// Fails a test file that leaves something running. Files share their process, so it would disturb a later one.
import { afterAll, expect, vi } from 'vitest'

const running = (): string[] =>
  process.getActiveResourcesInfo().filter(kind => ['TCPServerWrap', 'ProcessWrap', 'FSEventWrap'].includes(kind))

const before = running().length

// what was closed stays in the list until the system has confirmed it
afterAll(() => vi.waitFor(() => expect(running().slice(before), 'left running').toEqual([]), 10_000))
