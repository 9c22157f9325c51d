// Runs `mupib …`, or another program, as a process of its own and gives what it printed.
import { type SpawnOptions, spawn } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { MupibError } from '../../proto/errors.ts'

/** The program that every process of a network runs. */
export const programFile: string = fileURLToPath(new URL('../../cli/mupib.js', import.meta.url))

export interface ProgramResult {
  readonly exitCode: number | null
  /** What it wrote on stdout. */
  readonly output: string
  readonly errors: string
}

/** Runs `mupib` with arguments. Resolves when the process ended; a signal ends it early. */
export const runProgram = (args: readonly string[], signal?: AbortSignal): Promise<ProgramResult> =>
  runToEnd(process.execPath, [programFile, ...args], { signal })

/** Runs `mupib` and returns the result that it prints. Throws `refused` with the text `failure` if there is none. */
export async function askProgram<T>(args: readonly string[], failure: string, signal: AbortSignal): Promise<T> {
  const { output, errors } = await runProgram([...args, '--json'], signal)
  if (output === '') throw new MupibError('refused', `${failure}: ${errors.trim()}`)
  return JSON.parse(output) as T
}

/** Runs any program. Resolves when the process ended; a signal ends it early. */
export function runToEnd(file: string, args: readonly string[], options: SpawnOptions = {}): Promise<ProgramResult> {
  return new Promise((resolve, reject) => {
    const child = spawn(file, args, { ...options, stdio: ['ignore', 'pipe', 'pipe'] })
    let output = ''
    let errors = ''
    child.stdout.setEncoding('utf8').on('data', (text: string) => {
      output += text
    })
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      errors += text
    })
    child.once('error', reject)
    child.once('close', exitCode => resolve({ exitCode, output, errors }))
  })
}
