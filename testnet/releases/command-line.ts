// Drives the command line of a checkout, today's or a release's, as a user's script would.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { open } from 'node:fs/promises'
import { MupibError } from '../../proto/errors.ts'
import { runToEnd } from '../shared/run-program.ts'

/** A command as typed after `mupib`, and the JSON that it printed. */
export interface Answer {
  readonly command: string
  readonly output: unknown
}

/** Runs one program in one working folder, and keeps all answers. Words of a command are separated by spaces. */
export class CommandLine {
  readonly answers: Answer[] = []
  readonly folder: string
  readonly #program: string

  constructor(program: string, folder: string) {
    this.#program = program
    this.folder = folder
  }

  /** Returns what a command prints. Throws `refused` if it fails. */
  async run<T = unknown>(command: string): Promise<T> {
    const answer = { command, output: JSON.parse(await this.text(command)) as T }
    this.answers.push(answer)
    return answer.output
  }

  /** Does the same for a command that prints no single JSON value, and keeps no answer. */
  async text(command: string): Promise<string> {
    const { exitCode, output, errors } = await this.#spawn(command)
    const isWaiting = command === 'bank unmatched' && exitCode === 1 && errors === ''
    if (exitCode !== 0 && !isWaiting)
      throw new MupibError('refused', `"mupib ${command}" ended with exit code ${exitCode}: ${errors}${output}`)
    return output
  }

  /** Returns the result or the error that a failing command prints. Throws `refused` if it succeeds. */
  async fail(command: string): Promise<unknown> {
    const { exitCode, output, errors } = await this.#spawn(command)
    if (exitCode === 0) throw new MupibError('refused', `"mupib ${command}" should have failed`)
    const answer = { command, output: JSON.parse(output || errors) as unknown }
    this.answers.push(answer)
    return answer.output
  }

  /** Runs a command whose output goes to a full disk, so that it does its work and cannot print the result. */
  async loseResult(command: string): Promise<void> {
    await using full = await open('/dev/full', 'w')
    const child = spawn(process.execPath, [this.#program, ...command.split(' '), '--json', '--quiet'], {
      cwd: this.folder,
      stdio: ['ignore', full.fd, 'ignore'],
    })
    await once(child, 'close')
  }

  /** Runs a server for as long as `use` takes, which gets the first address that the server prints. */
  async whileServing(command: string, use: (origin: string) => Promise<void>): Promise<void> {
    const child = spawn(process.execPath, [this.#program, ...command.split(' ')], {
      cwd: this.folder,
      stdio: ['ignore', 'ignore', 'pipe'],
    })
    const closed = once(child, 'close')
    let errors = ''
    const printed = new Promise<string>((resolve, reject) => {
      child.stderr.on('data', chunk => {
        errors += chunk
        const origin = /(http:\S+)\s/.exec(errors)?.[1]
        if (origin) resolve(origin)
      })
      closed.then(() => reject(new MupibError('refused', `"mupib ${command}" ended: ${errors}`)), reject)
    })
    try {
      await use(await printed)
    } finally {
      child.kill()
      await closed
    }
  }

  #spawn(command: string): ReturnType<typeof runToEnd> {
    return runToEnd(process.execPath, [this.#program, ...command.split(' '), '--json', '--quiet'], { cwd: this.folder })
  }
}
