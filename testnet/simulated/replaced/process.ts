// The global `process` of the simulated build. It describes the simulated process whose event is running, and falls
// back to Node's own.
import type { EventEmitter } from 'node:events'
import real from 'node:process'
import { currentProcess, processTable } from '../machine.ts'

type Listener = (...parts: unknown[]) => void

const output = (stream: 'stdout' | 'stderr') => ({
  isTTY: false,
  write(text: string): boolean {
    const own = currentProcess()
    if (own) own.options.write(stream, text)
    else real[stream].write(text)
    return true
  },
  on: () => {},
})

function listen(how: 'on' | 'once' | 'off') {
  return function (this: unknown, name: string, listener: Listener): unknown {
    const own = currentProcess()
    if (own) own.events[how](name, listener)
    else (real as EventEmitter)[how](name, listener)
    return this
  }
}

function kill(pid: number, signal: NodeJS.Signals | 0 = 'SIGTERM'): true {
  if (!currentProcess()) return real.kill(pid, signal)
  const target = processTable().get(Math.abs(pid))
  if (!target) throw Object.assign(new Error('kill ESRCH'), { code: 'ESRCH' })
  if (signal !== 0) target.signal(signal)
  return true
}

/** Returns `process.argv` for a command line, which leaves out Node's own options. */
function programArguments(commandLine: readonly string[] | undefined): readonly string[] | undefined {
  const program = commandLine?.findIndex(argument => argument.endsWith('mupib.js'))
  return program === undefined ? undefined : ['node', ...commandLine!.slice(program)]
}

export const process = Object.create(real, {
  pid: { get: () => currentProcess()?.pid ?? real.pid },
  argv: { get: () => programArguments(currentProcess()?.options.commandLine) ?? real.argv },
  exitCode: {
    get: () => currentProcess()?.exitCode,
    set(code: number) {
      const own = currentProcess()
      if (own) own.exitCode = code
      else real.exitCode = code
    },
  },
  exit: {
    value(code?: number) {
      const own = currentProcess()
      if (!own) real.exit(code)
      own!.end(code ?? own!.exitCode ?? 0)
    },
  },
  cwd: { value: () => currentProcess()?.options.workingDir ?? real.cwd() },
  stdout: { value: output('stdout') },
  stderr: { value: output('stderr') },
  on: { value: listen('on') },
  once: { value: listen('once') },
  off: { value: listen('off') },
  removeListener: { value: listen('off') },
  kill: { value: kill },
}) as NodeJS.Process
