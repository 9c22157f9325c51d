// Asks the operator before a step that cannot be undone.
import { createInterface } from 'node:readline'
import { MupibError } from '../../proto/errors.ts'
import type { Output } from '../terminal/output.ts'

/** Asks on a terminal, unless `--yes` was given. Throws `refused` unless the operator agrees. */
export async function confirm({ yes }: Pick<Output, 'yes'>, question: string): Promise<void> {
  if (yes || process.stdin.isTTY !== true) return
  const terminal = createInterface({ input: process.stdin, output: process.stderr })
  const answer = await new Promise<string>(resolve => {
    // Ctrl-C and Ctrl-D close it without an answer
    terminal.once('close', () => resolve('')).question(`${question} [y/N] `, resolve)
  }).finally(() => terminal.close())
  if (!/^y(es)?$/i.test(answer.trim())) throw new MupibError('refused', 'nothing was changed')
}
