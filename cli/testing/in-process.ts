// Commands without a process of their own, for tests.
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { onTestFinished, vi } from 'vitest'
import { errorText, exitCodeOf } from '../../node/platform/runtime/errors.ts'
import { createProgram } from '../main.ts'
import type { Result } from './programs.ts'

/** Runs a command in this process, because starting a process for each would take most of the test's time. */
export async function run(...args: string[]): Promise<Result> {
  let output = ''
  const written = vi.spyOn(process.stdout, 'write').mockImplementation(text => {
    output += String(text)
    return true
  })
  const before = process.exitCode
  process.exitCode = 0
  try {
    const program = await createProgram(args[0]!)
    await program.parseAsync(args, { from: 'user' })
    return { exitCode: Number(process.exitCode), output, errors: '' }
  } catch (error) {
    return { exitCode: exitCodeOf(error), output, errors: errorText(error, true) }
  } finally {
    process.exitCode = before
    written.mockRestore()
  }
}

/** Returns the address of a service that takes calls and never answers, like one that is paused. */
export async function silentService(onCall: () => void): Promise<string> {
  const server = createServer(socket => socket.on('error', () => {}).once('data', onCall)).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

/** Does the same, and fakes the timers for the rest of the test: each call lets this many milliseconds pass. */
export function silentFor(milliseconds: number): Promise<string> {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  onTestFinished(() => void vi.useRealTimers())
  return silentService(() => vi.isFakeTimers() && vi.advanceTimersByTime(milliseconds))
}
