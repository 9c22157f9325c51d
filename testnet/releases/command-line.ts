// Drives the command line of a checkout, today's or a release's, as a user's script would.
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
    const { exitCode, output, errors } = await this.#spawn(command)
    if (exitCode !== 0)
      throw new MupibError('refused', `"mupib ${command}" ended with exit code ${exitCode}: ${errors}${output}`)
    const answer = { command, output: JSON.parse(output) as T }
    this.answers.push(answer)
    return answer.output
  }

  /** Returns the result or the error that a failing command prints. Throws `refused` if it succeeds. */
  async fail(command: string): Promise<unknown> {
    const { exitCode, output, errors } = await this.#spawn(command)
    if (exitCode === 0) throw new MupibError('refused', `"mupib ${command}" should have failed`)
    const answer = { command, output: JSON.parse(output || errors) as unknown }
    this.answers.push(answer)
    return answer.output
  }

  #spawn(command: string): ReturnType<typeof runToEnd> {
    return runToEnd(process.execPath, [this.#program, ...command.split(' '), '--json', '--quiet'], { cwd: this.folder })
  }
}
