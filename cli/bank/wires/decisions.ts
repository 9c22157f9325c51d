// `bank assign|send-back|cancel-payout`. After each decision, the command writes all of them to a file outside the store.
// A restore books that file again, and a file that has more than the store exposes an old copy.

import { type BankHome, openBankHome } from '../../../node/bank/home.ts'
import type { WireOperations } from '../../../node/extensions/bank-files/operations.ts'
import {
  type Decision,
  decisionActions,
  isSameChoice,
  PayoutIds,
  wireLimits,
} from '../../../node/extensions/bank-files/wire.ts'
import { readJson, statOf } from '../../../node/platform/runtime/files.ts'
import { underWay } from '../../../node/platform/runtime/interrupt.ts'
import { MupibError } from '../../../proto/errors.ts'
import { FieldReader } from '../../../proto/field-reader.ts'
import { paymentReferencesIn } from '../../../proto/joining/payment-reference.ts'
import { confirm } from '../../node/confirm.ts'
import type { Output } from '../../terminal/output.ts'
import { outputFile, writePrivateOutput } from '../../terminal/output-paths.ts'
import { accountOf } from '../arguments.ts'
import { withBooks } from '../lazy.ts'
import { moneyIn } from '../money.ts'
import type { BooksOperations } from '../operations.ts'

export interface DecisionOptions {
  readonly decisions: string
  readonly correct?: boolean
  readonly offline?: boolean
}

export interface AssignOptions extends DecisionOptions {
  readonly own?: boolean
  readonly against?: string
  readonly except?: readonly string[]
}

type Stored = Awaited<ReturnType<WireOperations['decisions']>>

export interface KeptDecisions {
  readonly decisions: readonly Decision[]
  /** The statements that were imported until the last decision. A file of 0.3.0 lacks them. */
  readonly imports?: Stored['imports'] | undefined
}

type Choice = Pick<Decision, 'action' | 'subject' | 'target' | 'except' | 'corrects'>

/** Reads a file of this bank's decisions. Throws `bad_input`. */
export function readDecisions(file: string, { network, name }: BankHome): KeptDecisions {
  const fields = new FieldReader(readJson(file, 'bad_input'), file, 'bad_input')
  if (fields.raw('network') !== network || fields.raw('bank') !== name || !fields.has('decisions'))
    throw new MupibError('bad_input', `${file} holds no decisions of ${name} in this network`)
  const most = Number.MAX_SAFE_INTEGER
  const rowsOf = (list: string): FieldReader[] =>
    fields.array(list, most).map(value => new FieldReader(value, file, 'bad_input'))
  const decisions = rowsOf('decisions').map((row, at) => {
    const action = decisionActions.find(known => known === row.raw('action')) ?? row.fail('action', 'a known action')
    const [number, time] = [row.integer('number', at + 1, at + 1), row.integer('time', 0, most)]
    const [subjectPrint, targetPrint] = ['subjectPrint', 'targetPrint'].map(print =>
      row.has(print) ? row.text(print) : undefined,
    )
    return {
      number,
      time,
      action,
      subject: row.text('subject'),
      target: row.raw('target') === '' ? '' : row.text('target'),
      except: row.has('except') ? row.array('except', wireLimits.batchPayouts).map(String) : undefined,
      corrects: row.boolean('corrects', false) || undefined,
      subjectPrint,
      targetPrint,
      isOfRepeat: row.boolean('isOfRepeat', false) || undefined,
    }
  })
  if (!fields.has('imports')) return { decisions }
  const imports = rowsOf('imports').map(row => ({
    copy: row.text('copy'),
    from: row.text('from'),
    to: row.text('to'),
    decisions: row.integer('decisions', 0, most),
    ...(row.boolean('isEarly', false) && { isEarly: true }),
  }))
  return { decisions, imports }
}

/** Writes the file of all decisions. */
export async function keepDecisions(output: Output, bank: WireOperations, file: string): Promise<void> {
  const { network, name } = openBankHome(output.dir)
  writePrivateOutput(
    outputFile(file),
    `${JSON.stringify({ network, bank: name, ...(await bank.decisions()) }, undefined, 2)}\n`,
  )
}

/** Has the bank book a decision, and then writes the file of all decisions. */
export async function record(
  output: Output,
  bank: WireOperations,
  path: string,
  choice: Choice,
  knowsGap = false,
): ReturnType<WireOperations['decide']> {
  const home = openBankHome(output.dir)
  const file = outputFile(path)
  const kept = statOf(file) ? readDecisions(file, home).decisions : []
  const stored = (await bank.decisions()).decisions
  if (!kept.every((decision, at) => stored[at] && isSameChoice(stored[at], decision)))
    throw new MupibError('store_behind', `${file} has decisions that the store lacks`, {
      hint: 'the store is an old copy: book the kept files again with "mupib bank import FILE"',
    })
  const decision = { number: stored.length + 1, time: Date.now(), ...choice }
  const hint = (): string => `repeat the command, which books nothing twice and also completes ${file}`
  return underWay(output, hint, async () => {
    const outcome = await bank.decide({ decision, isRestored: false, knowsGap })
    await keepDecisions(output, bank, file)
    return outcome
  })
}

const outcomes: Readonly<Record<Exclude<Decision['action'], 'gap'>, string>> = {
  assign: 'is booked on the account',
  own: 'counts as your own',
  against: 'is settled',
  send_back: 'goes back to its sender with the next batch: mupib bank payout',
  cancel: 'is cancelled, and its money is credited back',
}

/** Returns the id of the batch with this name, or else the text itself. */
async function idOf(output: Output, { wires }: BooksOperations, text: string): Promise<string> {
  const id = new PayoutIds(openBankHome(output.dir)).ofBatch(text)
  return wires.payouts({ batch: id }).then(
    () => id,
    error => (error?.code === 'not_found' ? text : Promise.reject(error)),
  )
}

export async function decideOn(
  output: Output,
  action: keyof typeof outcomes,
  given: string,
  options: AssignOptions,
  targetOf: (bank: BooksOperations) => Promise<string> | string = () => '',
): Promise<void> {
  const file = outputFile(options.decisions)
  const money = await moneyIn(output.dir)
  if (action === 'cancel') await confirm(output, `Is it certain that the real bank will not carry out ${given}?`)
  await withBooks(output, options, async bank => {
    const subject = action === 'cancel' ? await idOf(output, bank, given) : given
    const choice = { action, subject, target: await targetOf(bank), except: options.except, corrects: options.correct }
    const { isNew, reason, losses } = await record(output, bank.wires, file, choice, output.yes).catch(async error => {
      if (error?.code !== 'refused' || error.fields.reason !== 'gap' || process.stdin.isTTY !== true) throw error
      await confirm(output, `The ${error.message}. Has the real bank told you that it was not?`)
      return record(output, bank.wires, file, choice, true)
    })
    const rest = options.except
      ? '; cancel the payouts that you have left out if they were rejected: mupib bank cancel-payout ID'
      : ''
    const outcome = reason === 'applicant' ? 'goes to the applicant when its account opens' : outcomes[action]
    const lost = losses.map(
      ({ name, amount }) =>
        `\n${name} lacks ${money(amount)} of it, which is your loss until that account has money again`,
    )
    output.result({ id: subject, action, repeated: !isNew, file, ...(losses.length > 0 && { losses }) }, () =>
      isNew ? `${given} ${outcome}${rest}${lost.join('')}` : 'nothing has moved: this was decided before',
    )
  })
}

export function assign(output: Output, id: string, user: string | undefined, options: AssignOptions): Promise<void> {
  const { own, against, except } = options
  if ([user, own, against].filter(given => given !== undefined).length !== 1)
    throw new MupibError('usage', 'name an account, --own or --against, and only one of them')
  if (except && against === undefined) throw new MupibError('usage', '--except needs --against and a batch')
  if (against !== undefined) return decideOn(output, 'against', id, options, bank => idOf(output, bank, against))
  if (user === undefined) return decideOn(output, 'own', id, options)
  const [reference] = /^rf/i.test(user) ? paymentReferencesIn(user) : []
  return decideOn(output, 'assign', id, options, bank => reference ?? accountOf(bank, output.dir, user)).catch(
    error => {
      const isUnknown = reference
        ? error?.code === 'no_account'
        : error?.code === 'bad_input' && error.message.includes(user) && /^(user-|rf\d)/i.test(user)
      if (!isUnknown) throw error
      throw new MupibError('bad_input', `no account has the name ${user}`, {
        hint: 'name an open account, or for a credit the payment reference of an applicant, who may have to repeat "join"',
      })
    },
  )
}
