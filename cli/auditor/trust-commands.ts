// The commands `auditor trust`, `pardon` and `risk`: how far users are trusted, and what that costs.

import { writeAtomic } from '../../node/platform/runtime/files.ts'
import { MupibError } from '../../proto/errors.ts'
import { counted, type Json, short, toJson } from '../../proto/formatting.ts'
import { type Money, moneyIn } from '../bank/money.ts'
import { type Column, pairs, table } from '../terminal/output.ts'
import { newFile } from '../terminal/output-paths.ts'
import type { Command } from '../terminal/program.ts'
import { withAuditor } from './lazy.ts'

/** The name, if it is known from a certificate. */
export const userColumn: Column<Json> = {
  head: 'user',
  cell: ({ name, user }) => (name === undefined ? short(String(user)) : `${name} (${short(String(user))})`),
}

const trustPairs = (trust: Json): string =>
  pairs([
    ['name', trust.name],
    ['user', trust.user],
    ['replaces', trust.replaces],
    ['replaced by', trust.replacedBy],
    ['γ', trust.gamma],
    ['of that, pardoned', trust.pardoned],
    ['trust', trust.trust],
    ['W', trust.blocked ? '0: blocked' : trust.blockSize],
    ['terms', `W0 ${trust.w0}, ${trust.model}, rounding ${trust.rounding}`],
    ['blocks', trust.blocks],
    ...((trust.pardons ?? []) as Json[]).map(
      ({ time, afterBlock, reason }) => ['pardon', `${time}, after block ${afterBlock}: ${reason}`] as const,
    ),
  ])

function historyText(trust: Json): string {
  const rows = table(trust.history as Json[], [
    { head: 'block', cell: row => String(row.block), right: true },
    { head: 'auditor', cell: row => short(String(row.auditor)) },
    { head: 'ledger block', cell: row => String(row.height), right: true },
    { head: 'β', cell: row => String(row.beta), right: true },
    { head: 'γ', cell: row => String(row.gamma), right: true },
    { head: 'T', cell: row => String(row.trust), right: true },
    { head: 'x', cell: row => String(row.x), right: true },
    { head: 'W', cell: row => String(row.blockSize), right: true },
    { head: 'proved by record', cell: row => short(String(row.record)) },
  ])
  const note = (trust.pardons as Json[] | undefined)?.length
    ? '\n\nthe rows of pardoned blocks show T and W before the pardon'
    : ''
  return `${trustPairs(trust)}\n\n${rows}${note}`
}

/** What the columns of users mean. */
export const trustLegend = `γ: tokens charged to the user so far, over all auditors
trust: T of the charges that are not pardoned, from 1 down to 0
W: tokens that the auditor lets the user spend before it asks the ledger; 0 if the user is blocked`

const riskLegend = `at risk: what is delivered and not verified yet; it stays below the limit, which falls with W
risk: what the user has cost the auditor so far; below 0 it is a gain
gross loss: what vendors were paid for its invalid tokens`

const trustTable = (rows: readonly Json[]): string =>
  `${table(rows, [
    userColumn,
    { head: 'γ', cell: row => String(row.gamma), right: true },
    { head: 'trust', cell: row => String(row.trust), right: true },
    { head: 'W', cell: row => String(row.blockSize), right: true },
    { head: 'model', cell: row => String(row.model) },
    { head: 'blocks', cell: row => String(row.blocks), right: true },
  ])}\n\n${trustLegend}`

const withoutProofs = (trust: Json): Json => ({
  ...trust,
  history: (trust.history as Json[]).map(({ proof: _, ...row }) => row),
})

/** Adds `auditor trust`. */
export function addTrust(auditor: Command): void {
  auditor
    .command('trust [user]')
    .description('γ, trust and W of one user with the history, or of all')
    .option('--explain', 'each step with the proof of the verdict that it follows from')
    .option('--out <file>', 'write the history as a new file that "mupib verify" checks', newFile)
    .examples(
      'mupib auditor trust',
      'mupib auditor trust alice --explain',
      'mupib auditor trust alice --out trust.json && mupib verify trust.json --genesis .mupib/genesis.json',
    )
    .does(async (output, user: string | undefined, options: { explain?: boolean; out?: string }) => {
      if (user === undefined && (options.explain || options.out !== undefined))
        throw new MupibError('usage', '--explain and --out need a user', {
          hint: 'mupib auditor trust alice --explain',
        })
      await withAuditor(output, async operations => {
        if (user === undefined) return output.result(await operations.trust(), trustTable)
        const trust = await operations.trustOf({ user })
        if (options.out !== undefined)
          writeAtomic(options.out, `${toJson(await operations.trustFile({ user }), 2)}\n`, 0o600)
        const shown = options.explain ? trust : withoutProofs(trust)
        output.result(shown, options.explain ? historyText : trustPairs)
      })
    })
}

interface Exposure {
  readonly tokens: number
  readonly amount: string
  readonly below: { readonly tokens: number; readonly amount: string }
}
const exposureOf = (row: Json): Exposure => row.exposure as Exposure

const userRisks = (rows: readonly Json[], money: Money): string =>
  table(rows, [
    userColumn,
    { head: 'W', cell: row => String(row.blockSize), right: true },
    { head: 'at risk', cell: row => money(exposureOf(row).amount), right: true },
    { head: 'limit', cell: row => money(exposureOf(row).below.amount), right: true },
    { head: 'blocks', cell: row => String(row.blocks), right: true },
    { head: 'paid', cell: row => money(row.paid), right: true },
    { head: 'received', cell: row => money(row.received), right: true },
    { head: 'risk', cell: row => money(row.risk), right: true },
    { head: 'gross loss', cell: row => money(row.grossLoss), right: true },
  ])

const bankLimit = ({ limit }: Json, money: Money): string => {
  if (limit === undefined) return 'none'
  return limit === '0' ? 'not accepted' : money(limit)
}

const bankRisks = (rows: readonly Json[], money: Money): string =>
  table(rows, [
    { head: 'bank', cell: row => String(row.bank) },
    { head: 'at risk', cell: row => money(row.atRisk), right: true },
    { head: 'limit', cell: row => bankLimit(row, money), right: true },
  ])

function userRiskText(risk: Json, money: Money): string {
  const { tokens, amount, below } = exposureOf(risk)
  const head = pairs([
    ['name', risk.name],
    ['user', risk.user],
    ['W', risk.blockSize],
    ['at risk', `${money(amount)} (${counted(tokens, 'token')})`],
    ['limit', `${money(below.amount)} (${counted(below.tokens, 'token')})`],
    ['risk', money(risk.risk)],
    ['gross loss', `${money(risk.grossLoss)} (paid to vendors for invalid tokens; "covered" is their full price)`],
  ])
  const rows = table(risk.history as Json[], [
    { head: 'block', cell: row => String(row.number), right: true },
    { head: 'settled', cell: row => `${row.settled} of ${row.payments}`, right: true },
    { head: 'tokens', cell: row => String(row.tokens), right: true },
    { head: 'invalid', cell: row => String(row.invalid), right: true },
    { head: 'paid', cell: row => money(row.paid), right: true },
    { head: 'fees', cell: row => money(row.margin), right: true },
    { head: 'received', cell: row => money(row.received), right: true },
    { head: 'covered', cell: row => money(row.covered), right: true },
    { head: 'risk', cell: row => money(row.risk), right: true },
    { head: 'gross loss', cell: row => money(row.grossLoss), right: true },
    { head: 'risk so far', cell: row => money(row.riskSum), right: true },
  ])
  return `${head}\n\n${rows}`
}

/** Adds `auditor risk`. */
export function addRisk(auditor: Command): void {
  auditor
    .command('risk [user]')
    .description('what users and banks may cost now, and what users have cost so far (above 0 is a loss)')
    .examples('mupib auditor risk', 'mupib auditor risk alice')
    .does(async (output, user: string | undefined) => {
      const money = await moneyIn(output.dir)
      await withAuditor(output, async operations => {
        if (user === undefined)
          output.result(
            await operations.risk(),
            ({ users, banks }) => `${userRisks(users, money)}\n\n${bankRisks(banks, money)}\n\n${riskLegend}`,
          )
        else output.result(await operations.riskOf({ user }), risk => userRiskText(risk, money))
      })
    })
}

/** Adds `auditor pardon`. */
export function addPardon(auditor: Command): void {
  auditor
    .command('pardon <user>')
    .description("let a blocked or charged user start anew at this auditor; the ledger's count of charges stays")
    .requiredOption('--reason <text>', 'why, for your records; the same reason pardons a user only once')
    .addHelpText('after', '\nRepeat a pardon that a restore has lost, or whose signing key was revoked.')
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
