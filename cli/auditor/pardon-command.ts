// The command `auditor pardon`.
import type { Command } from '../terminal/program.ts'
import { withAuditor } from './lazy.ts'

/** Adds `auditor pardon`. */
export function addPardon(auditor: Command): void {
  auditor
    .command('pardon <user>')
    .description("let a blocked or charged user start anew at this auditor; the ledger's count of charges stays")
    .requiredOption('--reason <text>', 'why, for your records; the same reason pardons a user only once')
    .examples('mupib auditor pardon alice --reason "case 17: restored an old backup"')
    .does(async (output, user: string, { reason }: { reason: string }) => {
      const done = await withAuditor(output, operations => operations.pardon({ user, reason }))
      output.result(done, ({ outcome, tokens, blockSize }) => {
        const what = {
          pardoned: `pardoned ${user}, and charged tokens that no longer count: ${tokens}`,
          earlier: `nothing has changed: ${user} was pardoned with this reason before, and later charges need another`,
          not_charged: `nothing has changed: no charge counts against ${user}`,
        }
        return `${what[outcome]}; W is ${blockSize}`
      })
    })
}
