// `bank import`: reads and checks all its files first, and only then has the bank book them.
import { openBankHome } from '../../../node/bank/home.ts'
import type { WireOperations } from '../../../node/bank/wires/operations.ts'
import {
  type Batch,
  byAge,
  checkContinues,
  type Decision,
  realAccountOf,
  statementName,
  wireLimits,
} from '../../../node/bank/wires/wire.ts'
import { currencyIn } from '../../../node/common/party/currency-note.ts'
import { underWay } from '../../../node/common/runtime/interrupt.ts'
import { MupibError } from '../../../proto/errors.ts'
import { shortened } from '../../../proto/formatting.ts'
import { type Currency, formatAmount, parseCurrency } from '../../../proto/money.ts'
import { type Output, pairs, table } from '../../terminal/output.ts'
import { withBooks } from '../lazy.ts'
import { checkFaultless, readStatements, type Statement } from './camt.ts'
import { readDecisions } from './decisions.ts'
import { painKind, readPain } from './pain.ts'
import { messageKindOf, piecesOf } from './xml.ts'

export interface ImportOptions {
  readonly dryRun?: boolean
  readonly ignoreNumbers?: boolean
  readonly skipMissing?: boolean
  readonly offline?: boolean
}

const sumsOf = (statements: readonly Statement[]) => ({
  credits: statements.reduce((sum, { credits }) => sum + credits, 0n),
  debits: statements.reduce((sum, { debits }) => sum + debits, 0n),
})

function statementText({ head, wires, credits, debits, notBooked }: Statement): string {
  const currency = /^[A-Z]{3}$/.test(head.currency) ? parseCurrency(head.currency) : undefined
  const money = (amount: bigint | string): string => formatAmount(amount, currency)
  const sums = pairs([
    ['statement', `${head.id} of ${head.account}`],
    ['opening balance', `${money(head.opening)} on ${head.openingDate}`],
    ['credits', money(credits)],
    ['debits', money(debits)],
    ['closing balance', `${money(head.closing)} on ${head.closingDate}`],
    ['not booked yet', notBooked > 0 ? `${notBooked} entries, which are left out` : undefined],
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
  return `${sums}\n\n${entries}`
}

/** Prints what the files say. Afterwards throws `bad_input` if one of their statements could not be booked. */
export function showStatements(output: Output, files: readonly string[]): void {
  const read = files.map(file => ({ file, statements: readStatements(file) }))
  const all = read.flatMap(({ statements }) => statements)
  const statements = all.map(({ head: { wires: _count, digest: _digest, ...head }, wires, ...sums }) => ({
    ...head,
    ...sums,
    entries: wires,
  }))
  const isOneCurrency = new Set(all.map(({ head }) => head.currency)).size === 1
  output.result({ ...(isOneCurrency && sumsOf(all)), statements }, () => all.map(statementText).join('\n\n'))
  for (const { file, statements } of read) checkFaultless(file, statements)
}

function kindOf(file: string): 'statements' | 'batch' | 'decisions' {
  const [start = ''] = piecesOf(file)
  if (start.trimStart().startsWith('{')) return 'decisions'
  return messageKindOf(file) === painKind ? 'batch' : 'statements'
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
    output.progress(`${file}: left out ${all.length - own.length} statements of other accounts`)
  return own
}

/** Sorts statements by age, and drops copies. */
function chainOf(statements: readonly Statement[]): Statement[] {
  const different = new Map(statements.map(of => [`${statementName(of.head)} ${of.head.digest}`, of]))
  return [...different.values()].sort((a, b) => byAge(a.head, b.head))
}

async function bookStatement(
  output: Output,
  bank: WireOperations,
  { head, wires }: Statement,
  ignoresSequence: boolean,
) {
  const result = {
    id: head.id,
    date: head.closingDate,
    closingBalance: head.closing,
    booked: 0,
    waiting: 0,
    repeated: false,
  }
  let from = 0
  do {
    const part = await bank.importPart({
      head,
      from,
      wires: wires.slice(from, from + wireLimits.partWires),
      ignoresSequence,
    })
    result.booked += part.booked
    result.waiting += part.waiting
    result.repeated = part.isRepeat
    from = part.upTo
    if (from > 0 && from % 10_000 === 0) output.progress(`${from} of ${wires.length} entries are booked`)
  } while (from < wires.length)
  return result
}

/** Books batches and decisions in the order in which they were made, since each may depend on the other kind. */
async function restore(bank: WireOperations, batches: Batch[], decisions: Decision[], skipsMissing = false) {
  for (const list of [batches, decisions]) list.sort((a, b) => b.number - a.number)
  const restored = { batches: 0, decisions: 0, skipped: [] as string[] }
  while (batches.length + decisions.length > 0) {
    const isBatch =
      (batches.at(-1)?.time ?? Number.POSITIVE_INFINITY) <= (decisions.at(-1)?.time ?? Number.POSITIVE_INFINITY)
    const next = (isBatch ? batches : decisions).pop()!
    const book = (skips: boolean) =>
      'action' in next
        ? bank.decide({ decision: next, isRestored: true, skips })
        : bank.bookBatch({ batch: next, skips })
    const { isNew } = await book(false).catch(error => {
      const isMissing = error?.code === 'no_account' || (!isBatch && ['not_found', 'conflict'].includes(error?.code))
      if (!isMissing) throw error
      const cause = `${'action' in next ? `decision ${next.number} about ${next.subject}` : `batch ${next.id}`}: ${error.message}`
      restored.skipped.push(cause)
      if (skipsMissing) return book(true)
      throw new MupibError(error.code, `the statements are booked, but the restore has stopped at ${cause}`, {
        ...error.fields,
        hint: `${error.hint}; then repeat this command. If that cannot be done, add --skip-missing`,
      })
    })
    if (isNew) restored[isBatch ? 'batches' : 'decisions'] += 1
  }
  return restored
}

export async function importFiles(output: Output, files: readonly string[], options: ImportOptions): Promise<void> {
  const { ignoreNumbers = false } = options
  const kinds = files.map(kindOf)
  const ofKind = (kind: (typeof kinds)[number]): string[] => files.filter((_, at) => kinds[at] === kind)
  const home = openBankHome(output.dir)
  const { iban, currency } = realAccountOf(home, currencyIn(output.dir))
  const read = ofKind('statements').flatMap(file => ownStatements(output, file, iban, currency))
  const chain = chainOf(read)
  const batches = ofKind('batch').map(file => readPain(file, currency))
  const decisions = ofKind('decisions').flatMap(file => readDecisions(file, home))
  const isRestore = batches.length + decisions.length > 0
  const hint = (): string => 'repeat the command; it books nothing twice'
  const result = await withBooks(output, options, ({ wires: bank }) =>
    underWay(output, hint, async () => {
      // Before it books a new statement, the bank itself checks those that are older than its last one.
      const { lastStatement: last } = await bank.realAccount()
      const newer = chain.filter(({ head }) => last?.account !== iban || byAge(head, last) >= 0)
      for (const [at, { head }] of newer.slice(1).entries())
        checkContinues(newer[at]!.head, head, currency, ignoreNumbers)
      const statements = []
      for (const statement of chain) statements.push(await bookStatement(output, bank, statement, ignoreNumbers))
      const restored = isRestore && (await restore(bank, batches, decisions, options.skipMissing))
      return { ...sumsOf(chain), statements, ...(restored && { restored }) }
    }),
  )
  output.result(result, ({ statements, restored }) => {
    const lines = statements.map(({ id, date, closingBalance, booked, waiting, repeated }) => {
      const what = repeated
        ? 'has nothing new, so nothing has moved'
        : `has ${booked} entries booked, of which ${waiting} wait`
      return `statement ${id} ${what}; closing balance ${formatAmount(closingBalance, currency)} on ${date}`
    })
    if (restored)
      lines.push(`booked ${restored.batches} batches and ${restored.decisions} decisions that the store lacked`)
    for (const cause of restored?.skipped ?? []) lines.push(`skipped what is missing in ${cause}`)
    if (statements.some(({ waiting }) => waiting > 0)) lines.push('see what waits: mupib bank unmatched')
    return lines.join('\n')
  })
}
