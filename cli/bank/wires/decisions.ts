// `bank unmatched|assign|send-back|cancel-payout`. After each decision, the command writes all of them to a file outside
// the store. A restore books that file again, and a file that has more than the store exposes an old copy.
import type { BooksOperations } from '../../../node/bank/api/operations.ts'
import { type BankHome, openBankHome } from '../../../node/bank/home.ts'
import type { StoredWire } from '../../../node/bank/wires/store.ts'
import { type Decision, decisionActions, isSameChoice, wireLimits } from '../../../node/bank/wires/wire.ts'
import { readJson, statOf } from '../../../node/common/runtime/files.ts'
import { underWay } from '../../../node/common/runtime/interrupt.ts'
import { MupibError } from '../../../proto/errors.ts'
import { FieldReader } from '../../../proto/field-reader.ts'
import { shortened } from '../../../proto/formatting.ts'
import { confirm } from '../../node/confirm.ts'
import { type Output, table } from '../../terminal/output.ts'
import { outputFile, writeOutput } from '../../terminal/output-paths.ts'
import { accountOf } from '../arguments.ts'
import { withBooks } from '../lazy.ts'
import { moneyIn } from '../money.ts'

export interface DecisionOptions {
  readonly decisions: string
  readonly offline?: boolean
}

export interface AssignOptions extends DecisionOptions {
  readonly own?: boolean
  readonly against?: string
}

export async function listUnmatched(output: Output, options: { readonly offline?: boolean }): Promise<void> {
  const money = await moneyIn(output.dir)
  const waiting: StoredWire[] = []
  await withBooks(output, options, async ({ wires: bank }) => {
    for (let isFull = true; isFull; ) {
      const { wires } = await bank.waiting({ after: waiting.at(-1)?.number ?? 0 })
      waiting.push(...wires)
      isFull = wires.length === wireLimits.pageWires
    }
  })
  const rows = waiting.map(
    ({ id, date, amount, reason, name, iban, reference, text, note, endToEndId, bankReference }) => {
      return { id, date, amount, reason: reason!, name, iban, reference, text, note, endToEndId, bankReference }
    },
  )
  output.result(rows, () =>
    table(
      rows,
      [
        { head: 'id', cell: row => row.id },
        { head: 'date', cell: row => row.date },
        { head: 'amount', cell: row => money(row.amount), right: true },
        { head: 'reason', cell: row => row.reason },
        { head: 'other party', cell: row => shortened(row.name, 35) },
        { head: 'IBAN', cell: row => row.iban },
        { head: 'text', cell: row => shortened(row.reference || row.text || row.note, 60) },
      ],
      'nothing waits',
    ),
  )
}

/** Reads a file of this bank's decisions. Throws `bad_input`. */
export function readDecisions(file: string, { network, name }: BankHome): Decision[] {
  const fields = new FieldReader(readJson(file, 'bad_input'), file, 'bad_input')
  if (fields.raw('network') !== network || fields.raw('bank') !== name || !fields.has('decisions'))
    throw new MupibError('bad_input', `${file} holds no decisions of ${name} in this network`)
  return fields.array('decisions', Number.MAX_SAFE_INTEGER).map((value, at) => {
    const row = new FieldReader(value, file, 'bad_input')
    const action = decisionActions.find(known => known === row.raw('action')) ?? row.fail('action', 'a known action')
    const [number, time] = [row.integer('number', at + 1, at + 1), row.integer('time', 0, Number.MAX_SAFE_INTEGER)]
    return {
      number,
      time,
      action,
      subject: row.text('subject'),
      target: row.raw('target') === '' ? '' : row.text('target'),
    }
  })
}

const outcomes: Readonly<Record<Decision['action'], string>> = {
  assign: 'is booked on the account',
  own: 'counts as your own',
  against: 'is settled',
  send_back: 'goes back to its sender with the next batch: mupib bank payout',
  cancel: 'is cancelled, and its money is credited back',
}

/** Has the bank book a decision, and then writes the file of all decisions. */
export async function decideOn(
  output: Output,
  action: Decision['action'],
  subject: string,
  options: DecisionOptions,
  targetOf: (bank: BooksOperations) => Promise<string> | string = () => '',
): Promise<void> {
  const home = openBankHome(output.dir)
  const file = outputFile(options.decisions)
  const kept = statOf(file) ? readDecisions(file, home) : []
  if (action === 'cancel') await confirm(output, `Is it certain that the real bank will not carry out ${subject}?`)
  await withBooks(output, options, async bank => {
    const stored = (await bank.wires.decisions()).decisions
    if (!kept.every((decision, at) => stored[at] && isSameChoice(stored[at], decision)))
      throw new MupibError('store_behind', `${file} has decisions that the store lacks`, {
        hint: 'the store is an old copy: book the kept files again with "mupib bank import FILE"',
      })
    const decision = { number: stored.length + 1, time: Date.now(), action, subject, target: await targetOf(bank) }
    const hint = (): string => `it may be booked all the same: repeat the command, which also completes ${file}`
    const { isNew } = await underWay(output, hint, async () => {
      const result = await bank.wires.decide({ decision, isRestored: false })
      const all = { network: home.network, bank: home.name, ...(await bank.wires.decisions()) }
      writeOutput(file, `${JSON.stringify(all, undefined, 2)}\n`)
      return result
    })
    output.result({ id: subject, action, repeated: !isNew, file }, () =>
      isNew ? `${subject} ${outcomes[action]}` : 'nothing has moved: this was decided before',
    )
  })
}

export function assign(output: Output, id: string, user: string | undefined, options: AssignOptions): Promise<void> {
  const { own, against } = options
  if ([user, own, against].filter(given => given !== undefined).length !== 1)
    throw new MupibError('usage', 'name an account, --own or --against, and only one of them')
  const explain = (error: unknown): never => {
    if (!(error instanceof MupibError) || !/^(user-|rf\d)/i.test(user!) || error.code !== 'bad_input') throw error
    const hint =
      'name an open account; admit an applicant first: mupib bank applications --out FILE --approve REFERENCE'
    throw new MupibError('bad_input', `no account has the name ${user}`, { hint })
  }
  if (user !== undefined)
    return decideOn(output, 'assign', id, options, bank => accountOf(bank, output.dir, user).catch(explain))
  return decideOn(output, own ? 'own' : 'against', id, options, () => against ?? '')
}
