// `token show` and `token proof`: one token's whole history, and the proof of its use.

import type { ValidatorAddress } from '../../node/platform/http/validator-address.ts'
import { toJson } from '../../proto/formatting.ts'
import { type Currency, formatAmount } from '../../proto/money.ts'
import { validatorOption } from '../node/address-options.ts'
import { table } from '../terminal/output.ts'
import type { Command } from '../terminal/program.ts'
import type { ProofOptions } from './proof.ts'
import type { TokenHistory } from './show.ts'

interface Step {
  readonly what: string
  readonly when: string
  readonly detail: string
}

function stepsOf(token: TokenHistory, currency: Currency | undefined): Step[] {
  const { consumed, block, verdict, redemption } = token
  const steps: Step[] = [
    {
      what: 'published',
      when: token.issuedAt,
      detail: `by ${token.bank}, value ${formatAmount(token.value, currency)}, hash ${token.hash}`,
    },
    { what: 'pay by', when: token.payBy, detail: '' },
    { what: 'expires', when: token.expiry, detail: '' },
  ]
  if (!consumed || !block || !verdict) return steps
  const used = consumed.kind === 'return' ? 'returned' : 'paid'
  return [
    ...steps,
    { what: used, when: '', detail: `payload ${consumed.payload} of user ${consumed.user}` },
    {
      what: consumed.kind === 'return' ? 'return record' : 'token block',
      when: '',
      detail: `${consumed.number} of ${consumed.by}, transaction ${consumed.transaction}, record ${consumed.record}`,
    },
    { what: 'decided', when: block.time, detail: `in block ${block.height}, ${block.digest}` },
    { what: 'verdict', when: '', detail: `${verdict.verdict} ${verdict.reason}, ${verdict.use}` },
    ...(redemption ? [{ what: 'redeemed', when: redemption.time, detail: `by auditor ${redemption.auditor}` }] : []),
  ]
}

function historyText(token: TokenHistory, currency: Currency | undefined): string {
  const steps = table(stepsOf(token, currency), [
    { head: 'what', cell: step => step.what },
    { head: 'when', cell: step => step.when },
    { head: 'detail', cell: step => step.detail },
  ])
  return `${token.serial} is ${token.state}${token.height === undefined ? '' : ` as of block ${token.height}`}\n\n${steps}`
}

/** Adds `token`. */
export function addTokenCommands(program: Command): void {
  const token = program.command('token').description('what became of a token')
  token.examples('mupib token show bank-12-7')
  token
    .command('show <serial>')
    .description("a token's publication, payment, block, verdict and redemption")
    .option(...validatorOption)
    .examples('mupib token show bank-12-7', 'mupib token show bank-12-7 --http http://127.0.0.1:4080 --json')
    .does(async (output, serial: string, options: { http?: ValidatorAddress }) => {
      const { showToken } = await import('./show.ts')
      const { currencyIn } = await import('../../node/party/currency-note.ts')
      const history = await showToken({ dir: output.dir, ...options }, serial, output.progress)
      // A validator that is named by its address may be of another network than the folder.
      output.result(history, () =>
        historyText(history, options.http === undefined ? currencyIn(output.dir) : undefined),
      )
    })
  token
    .command('proof <serial>')
    .description('the proof of a token\'s use from any validator, as a file that "mupib verify" checks')
    .option('--record <digest>', 'a token block or a return that holds it (default: the one that consumed it)')
    .option('--payment <digest>', 'its use in this payment, if the record holds it in several')
    .option(...validatorOption)
    .option('--genesis <file>', 'genesis file to check by (default: that of --dir)')
    .examples(
      'mupib token proof bank-12-7 > proof.json',
      'mupib evidence make forgery --proof proof.json --out evidence.json',
    )
    .does(async (output, serial: string, options: ProofOptions) => {
      const { proveToken } = await import('./proof.ts')
      output.result(await proveToken({ dir: output.dir, ...options }, serial, output.progress), proof =>
        toJson(proof, 2),
      )
    })
}
