// Asks the operator before a step that cannot be undone.
import { createInterface } from 'node:readline'
import { MupibError } from '../../proto/errors.ts'
import { printableLine } from '../../proto/formatting.ts'
import type { Output } from '../terminal/output.ts'

/** Asks on a terminal, unless `--yes` was given. Throws `refused` unless the operator agrees. */
export async function confirm({ yes }: Pick<Output, 'yes'>, question: string): Promise<void> {
  if (yes || process.stdin.isTTY !== true) return
  // The terminal stays in its line mode. The switch to raw mode would drop an end of input that came before the question.
  const terminal = createInterface({ input: process.stdin, output: process.stderr, terminal: false })
  const close = (): void => terminal.close()
  process.once('SIGINT', close)
  const answer = await new Promise<string>(resolve => {
    // Ctrl-C and Ctrl-D close it without an answer
    terminal.once('close', () => resolve('')).question(`${question} [y/N] `, resolve)
  })
  process.off('SIGINT', close)
  close()
  if (!/^y(es)?$/i.test(answer.trim())) throw new MupibError('refused', 'nothing was changed')
}

/** Asks about a price that only the vendor has named. Without a terminal, throws `usage` unless `--yes` was given. */
export async function confirmPrice(output: Pick<Output, 'yes'>, offer: string, option: string): Promise<void> {
  if (!output.yes && process.stdin.isTTY !== true)
    throw new MupibError('usage', `${offer}, and you have not agreed to that`, {
      hint: `add ${option}, or --yes to pay whatever the vendor asks`,
    })
  await confirm(output, `${printableLine(offer)}. Pay that?`)
}
