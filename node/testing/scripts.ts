// Scripts that run in a separate process, for tests.
import { type ChildProcess, type ChildProcessByStdio, spawn } from 'node:child_process'
import { once } from 'node:events'
import type { Readable } from 'node:stream'
import { fileURLToPath } from 'node:url'
import { onTestFinished } from 'vitest'

/** Starts a script from its source. `shell` is a command that runs first, such as one that sets a limit. */
export function startScript(
  file: URL,
  args: readonly string[] = [],
  shell?: string,
): ChildProcessByStdio<null, Readable, null> {
  const node = [process.execPath, fileURLToPath(file), ...args]
  const [command, ...rest] = shell === undefined ? node : ['sh', '-c', `${shell}; exec "$@"`, 'sh', ...node]
  return spawn(command!, rest, { stdio: ['ignore', 'pipe', 'inherit'] })
}

/** Runs a script until it or the test ends; returns everything that it wrote to stdout. */
export async function runScript(
  file: URL,
  shell?: string,
): Promise<{ readonly code: ChildProcess['exitCode']; readonly output: string }> {
  const child = startScript(file, [], shell)
  onTestFinished(() => void child.kill())
  let output = ''
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    output += text
  })
  await once(child, 'close')
  return { code: child.exitCode, output }
}
