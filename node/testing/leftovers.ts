// Fails a test file that leaves something running. Files share their process, so it would disturb a later one.
// esbuild starts its process in the working directory of its import. A test that imported it first might remove that.
import 'esbuild'
import { afterAll, expect } from 'vitest'
import { eventually } from './waiting.ts'

const running = (): string[] =>
  process.getActiveResourcesInfo().filter(kind => ['TCPServerWrap', 'ProcessWrap', 'FSEventWrap'].includes(kind))

const before = running().length

// what was closed stays in the list until the system has confirmed it
afterAll(() => eventually(() => expect(running().slice(before), 'left running').toEqual([]), 10_000))
