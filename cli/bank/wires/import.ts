// `bank import`: reads and checks all its files first, and only then has the bank book them.
// Of a file with several accounts, only the statements of the bank's IBAN and currency count. An error has a `reason`:
// - `bad_input`: `other_account`; `other_currency`; `faulty_statement` for a bad amount, or entries that do not lead to
//   the closing balance; `other_document` for other XML; `unreadable` for anything else, a damaged ZIP, or a DOCTYPE.
// - `conflict`: `gap` if the statement opens with no balance that the bank knows, or lacks pages; `older` if the file
//   contradicts booked days; `interrupted` if it does not fit after an unfinished import; `gap_in_numbers`.
import { type BankHome, openBankHome } from '../../../node/bank/home.ts'
import { checkFaultless, readStatements, type Statement } from '../../../node/extensions/bank-files/formats/camt.ts'
import { painKind, readPain } from '../../../node/extensions/bank-files/formats/pain.ts'
import { startOf } from '../../../node/extensions/bank-files/formats/xml.ts'
import type { WireOperations } from '../../../node/extensions/bank-files/operations.ts'
import type { StoredGap } from '../../../node/extensions/bank-files/store.ts'
import { type Batch, type Gap, realAccountOf } from '../../../node/extensions/bank-files/wire.ts'
import { currencyIn } from '../../../node/party/currency-note.ts'
import { underWay } from '../../../node/platform/runtime/interrupt.ts'
import { MupibError } from '../../../proto/errors.ts'
import { counted, printableLine, shortened } from '../../../proto/formatting.ts'
import { type Currency, formatAmount, parseCurrency } from '../../../proto/money.ts'
import { type Output, pairs, table } from '../../terminal/output.ts'
import { withBooks } from '../lazy.ts'
import { unconfirmedText } from '../money.ts'
import { type Booked, Booker, type Misfit, pagesOf } from './booker.ts'
import { type KeptDecisions, keepDecisions, readDecisions, record } from './decisions.ts'
import { bookNoted, type Restored, restore, stoppedAt } from './restore.ts'
import { partsText } from './unmatched.ts'

export interface ImportOptions {
  readonly dryRun?: boolean
  readonly ignoreNumbers?: boolean
  readonly skipMissing?: boolean
  readonly acceptGap?: boolean
  readonly decisions?: string
  readonly offline?: boolean
}

const sumsOf = (statements: readonly Statement[]) => ({
  credits: statements.reduce((sum, { credits }) => sum + credits, 0n),
  debits: statements.reduce((sum, { debits }) => sum + debits, 0n),
})

function statementText({ isNotification, head, wires, credits, debits, notBooked }: Statement): string {
  const currency = /^[A-Z]{3}$/.test(head.currency) ? parseCurrency(head.currency) : undefined
  const money = (amount: bigint | string): string => formatAmount(amount, currency)
  const sums = pairs([
    [isNotification ? 'notification' : 'statement', `${head.id} of ${head.account}`],
    ['opening balance', isNotification ? undefined : `${money(head.opening)} on ${head.openingDate}`],
    ['credits', money(credits)],
    ['debits', money(debits)],
    ['closing balance', isNotification ? undefined : `${money(head.closing)} on ${head.closingDate}`],
    [
      'not booked yet',
      notBooked > 0 ? `${counted(notBooked, 'entry, which is', 'entries, which are')} left out` : undefined,
    ],
  ])
  const entries = table(
    wires,
    [
      { head: 'entry', cell: row => row.position },
      { head: 'date', cell: row => row.date },
      { head: 'amount', cell: row => money(row.amount), right: true },
      { head: 'kind', cell: row => (row.isSum ? 'sum' : row.isReturn ? 'return' : '') },
      { head: 'other party', cell: row => shortened(row.name || row.iban, 35) },
      { head: 'text', cell: row => shortened(row.reference || row.text || row.note, 60) },
    ],
    'no entries',
  )
  return [sums, entries, ...wires.flatMap(wire => partsText(`entry ${wire.position}`, wire, money))].join('\n\n')
}

/**
 * Prints what the files say. JSON has amounts in the minor units of ISO 4217, and totals only if all statements have one
 * currency. Afterwards throws `bad_input` if one of the statements could not be booked.
 */
export function showStatements(output: Output, files: readonly string[]): void {
  const read = files.map(file => ({ file, statements: readStatements(file) }))
  const all = read.flatMap(({ statements }) => statements)
  const statements = all.map(({ head: { wires: _count, digest: _digest, ...head }, wires, ...sums }) => ({
    ...head,
    ...sums,
    isLastPage: sums.isLastPage === true,
    entries: wires,
  }))
  const isOneCurrency = new Set(all.map(({ head }) => head.currency)).size === 1
  output.result(
    {
      ...(isOneCurrency && sumsOf(all.some(of => !of.isNotification) ? all.filter(of => !of.isNotification) : all)),
      statements,
    },
    () => all.map(statementText).join('\n\n'),
  )
  for (const { file, statements } of read) checkFaultless(file, statements)
}

function kindOf(file: string): 'statements' | 'batch' | 'decisions' {
  const start = startOf(file)
  if (/^\{(?!\d:)/.test(start)) return 'decisions'
  return start.startsWith('<') && start.includes(`xsd:${painKind}`) ? 'batch' : 'statements'
}

/** Returns a file's statements of one account. Throws `bad_input` if it has none, or one has a fault. */
function ownStatements(output: Output, file: string, iban: string, currency: Currency): Statement[] {
  const all = readStatements(file, currency)
  const ofAccount = all.filter(({ head }) => head.account === iban)
  const own = ofAccount.filter(({ head }) => head.currency === currency.code)
  const refusal = (reason: string, cause: string): MupibError =>
    new MupibError('bad_input', `${file} ${cause}`, { reason, file })
  if (ofAccount.length === 0)
    throw refusal('other_account', `is of another account, ${all[0]!.head.account}; the bank's IBAN is ${iban}`)
  if (own.length === 0)
    throw refusal(
      'other_currency',
      `is in another currency, ${ofAccount[0]!.head.currency}; the bank's is ${currency.code}`,
    )
  checkFaultless(file, own)
  if (own.length < all.length)
    output.progress(`${file}: left out ${counted(all.length - own.length, 'statement')} of other accounts`)
  return own
}

interface Files extends KeptDecisions {
  readonly read: readonly Statement[]
  readonly batches: readonly Batch[]
  readonly isRestore: boolean
  /** Why a restore does without some files. */
  readonly leftOut: string[]
}

function readFiles(output: Output, files: readonly string[], home: BankHome, skipsMissing = false): Files {
  const { iban, currency } = realAccountOf(home, currencyIn(output.dir))
  const kinds = files.map(kindOf)
  const ofKind = (kind: (typeof kinds)[number]): string[] => files.filter((_, at) => kinds[at] === kind)
  const isRestore = kinds.some(kind => kind !== 'statements')
  const leftOut: string[] = []
  const read = ofKind('statements').flatMap(file => {
    try {
      return ownStatements(output, file, iban, currency)
    } catch (error) {
      // The lost store has refused such a download too. But it may have booked another account, under an earlier IBAN.
      const isRefused = error instanceof MupibError && error.code === 'bad_input'
      if (!isRestore || !isRefused || (error.fields.reason === 'other_account' && !skipsMissing)) throw error
      leftOut.push(error.message)
      return []
    }
  })
  const all = ofKind('decisions').map(file => readDecisions(file, home))
  const [kept = { decisions: [] }] = all.sort((a, b) => b.decisions.length - a.decisions.length)
  return { ...kept, read, batches: ofKind('batch').map(file => readPain(file, currency)), isRestore, leftOut }
}

/** Accepts the gaps that were decided, and with --accept-gap records one more. */
class GapJudge {
  readonly accepted: Gap[] = []
  readonly #output: Output
  readonly #bank: WireOperations
  readonly #options: ImportOptions
  #hasRecorded = false

  constructor(output: Output, bank: WireOperations, options: ImportOptions) {
    this.#output = output
    this.#bank = bank
    this.#options = options
  }

  async accepts({ reason, gap }: Misfit): Promise<boolean> {
    const { acceptGap, skipMissing, decisions: file } = this.#options
    const { decisions } = await this.#bank.decisions()
    const isDecided = decisions.some(({ action, subject }) => action === 'gap' && subject === gap.id)
    if (!isDecided && !(skipMissing && reason === 'gap')) {
      if (!acceptGap || this.accepted.length > 0) return false
      const { isNew } = await record(this.#output, this.#bank, file!, {
        action: 'gap',
        subject: gap.id,
        target: `${gap.from}/${gap.to}`,
      })
      this.#hasRecorded = isNew
    }
    this.accepted.push(gap)
    return true
  }

  /** Lists the statement after the gap in the file of decisions, so that a restore books it before the late ones. */
  async finish(): Promise<void> {
    if (this.#hasRecorded) await keepDecisions(this.#output, this.#bank, this.#options.decisions!)
  }
}

/** Returns those payouts that were declared paid within these gaps, and are pending now. */
async function pendingAgainOf(bank: WireOperations, gaps: readonly StoredGap[]): Promise<string[]> {
  const declared = new Set(gaps.flatMap(({ paid = [] }) => paid))
  if (declared.size === 0) return []
  return (await bank.payouts({})).payouts.map(({ id }) => id).filter(id => declared.has(id))
}

const pendingAgainText = ({ length }: readonly string[]): string =>
  `${counted(length, 'payout')} that you had set against a gap are pending again. Do not cancel them: "mupib bank assign ID --against BATCH" with their debit, or with the gap if that is still missing`

type Books = Parameters<Parameters<typeof withBooks>[2]>[0]

interface Outcome extends Pick<Statement, 'credits' | 'debits'> {
  readonly statements: readonly Booked[]
  readonly details?: { readonly notifications: number; readonly split: number }
  readonly gaps?: readonly Gap[]
  readonly pendingAgain?: readonly string[]
  readonly unconfirmed?: readonly Record<'id' | 'date' | 'amount', string>[]
  readonly restored?: Restored & Pick<Files, 'leftOut'>
}

async function bookFiles(output: Output, books: Books, files: Files, options: ImportOptions): Promise<Outcome> {
  const { read, leftOut } = files
  const bank = books.wires
  const missing = async () => (await books.missing({ only: 'files' })).missing
  const isRestore = files.isRestore || (await missing()).some(({ kind }) => kind === 'import')
  const statements = pagesOf(read.filter(({ isNotification }) => !isNotification))
  const notifications = read.filter(({ isNotification }) => isNotification)
  const booker = new Booker(output, bank)
  const skipMissing = isRestore && options.skipMissing === true
  const judge = new GapJudge(output, bank, { ...options, skipMissing })
  const leniency = {
    ignoresNumbers: options.ignoreNumbers === true,
    acceptsGap: (misfit: Misfit) => judge.accepts(misfit),
  }
  const before = await bank.realAccount()
  if (isRestore) await bookNoted(bank, booker, { ...files, statements, notifications, missing }, leniency, skipMissing)
  await booker.addNotifications(notifications)
  const { restored, misfits } = isRestore
    ? await restore(bank, booker, { ...files, statements }, leniency, skipMissing)
    : { restored: undefined, misfits: await booker.bookAll(statements, leniency) }
  await judge.finish()
  const pendingAgain = await pendingAgainOf(bank, before.gaps)
  for (const error of misfits.values()) {
    const { code, message, fields, hint } = error
    const others = booker.results.some(({ repeated }) => !repeated) ? '; the statements that fit are booked' : ''
    const again = pendingAgain.length > 0 ? `; ${pendingAgainText(pendingAgain)}` : ''
    if (!isRestore) throw new MupibError(code, message + others + again, { ...fields, hint: hint! })
    if (fields.reason !== 'older') throw stoppedAt(error)
    leftOut.push(message)
  }
  // A restore also books the late statements of the gaps that it has accepted.
  const { gaps: open, unconfirmed } = await bank.realAccount()
  const gaps = judge.accepted.filter(({ id }) => !isRestore || open.some(gap => gap.id === id))
  return {
    ...sumsOf(statements.flat()),
    statements: booker.results,
    ...((notifications.length > 0 || booker.split > 0) && {
      details: { notifications: notifications.length, split: booker.split },
    }),
    ...(gaps.length > 0 && { gaps }),
    ...(pendingAgain.length > 0 && { pendingAgain }),
    ...(unconfirmed.length > 0 && { unconfirmed }),
    ...(restored && { restored: { ...restored, leftOut } }),
  }
}

export async function importFiles(output: Output, names: readonly string[], options: ImportOptions): Promise<void> {
  if (options.acceptGap && options.decisions === undefined)
    throw new MupibError('usage', '--accept-gap is a decision, so it needs --decisions FILE')
  const home = openBankHome(output.dir)
  const { currency } = realAccountOf(home, currencyIn(output.dir))
  const files = readFiles(output, names, home, options.skipMissing)
  const hint = (): string => 'repeat the command; it books nothing twice'
  const result = await withBooks(output, options, bank =>
    underWay(output, hint, async () => {
      const booked = await bookFiles(output, bank, files, options)
      // A repeat may have sent no booking, and has to be confirmed all the same.
      await bank.confirm()
      return booked
    }),
  )
  output.result(result, ({ statements, details, gaps = [], pendingAgain, unconfirmed = [], restored }) => {
    const lines = statements.map(({ id, date, closingBalance, booked, waiting, left, repeated }) => {
      // The decisions of a restore have settled wires since they were counted.
      const waits = restored ? '' : `, of which ${waiting} wait`
      const rest = left > 0 ? `, and ${left} that are left for the statement, because its day had not ended` : ''
      const what = repeated ? 'has nothing new' : `has ${counted(booked, 'entry', 'entries')} booked${waits}${rest}`
      return `statement ${id} ${what}; closing balance ${formatAmount(closingBalance, currency)} on ${date}`
    })
    if (details)
      lines.push(`${details.split} waiting entries have got their details; other details are kept for later statements`)
    for (const { id, from, to, amount } of gaps)
      lines.push(
        `recorded ${id} from ${from} to ${to}, over ${formatAmount(amount, currency)}; import its statements whenever you get them`,
      )
    if (restored && restored.batches + restored.decisions > 0)
      lines.push(
        `booked ${counted(restored.batches, 'batch', 'batches')} and ${counted(restored.decisions, 'decision')} that the store lacked`,
      )
    for (const cause of restored?.skipped ?? []) lines.push(`skipped what is missing in ${cause}`)
    for (const cause of restored?.leftOut ?? []) lines.push(`left out ${cause}`)
    for (const credit of unconfirmed) lines.push(unconfirmedText(credit, formatAmount(credit.amount, currency)))
    if (pendingAgain) lines.push(pendingAgainText(pendingAgain))
    if (details || statements.some(({ waiting }) => waiting > 0)) lines.push('see what waits: mupib bank unmatched')
    return lines.map(printableLine).join('\n')
  })
}
