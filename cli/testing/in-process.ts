// Commands without a process of their own, for tests.
import { vi } from 'vitest'
import { createProgram } from '../main.ts'
import { errorText, exitCodeOf } from '../shared/errors.ts'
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
