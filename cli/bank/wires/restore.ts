// Books kept statements, batches and decisions on an old copy of the store, in the order in which the lost store had them.
import type { MissingRow } from '../../../node/bank/recovery/missing.ts'
import type { Statement } from '../../../node/extensions/bank-files/formats/camt.ts'
import type { WireOperations } from '../../../node/extensions/bank-files/operations.ts'
import {
  type Batch,
  copyName,
  type Decision,
  fingerprintOf,
  statementName,
} from '../../../node/extensions/bank-files/wire.ts'
import { groupBy } from '../../../node/platform/runtime/lists.ts'
import { MupibError } from '../../../proto/errors.ts'
import type { Booker, Leniency, Pages } from './booker.ts'
import type { KeptDecisions } from './decisions.ts'

export interface Kept extends KeptDecisions {
  readonly statements: readonly Pages[]
  readonly batches: readonly Batch[]
}

export interface Restored {
  batches: number
  decisions: number
  readonly skipped: string[]
}

/** What `bookNoted` works with. */
interface Noted extends Pick<Kept, 'statements' | 'batches' | 'decisions'> {
  readonly notifications: readonly Statement[]
  readonly missing: () => Promise<readonly MissingRow[]>
}

const markOf = ({ head }: Statement): string => copyName(head)

/**
 * BN10. Books the files that the bank's notes name, one by one and in the order of those notes. After each, the bank books the
 * decisions, batches and deposits that had followed it. In another order, a credit that had waited as `late` would be paid
 * beside the deposit that stands for it. So this throws `conflict` if a file is not in turn, unless it `skipsMissing`.
 */
export async function bookNoted(
  bank: WireOperations,
  booker: Booker,
  { statements, notifications, batches, decisions, missing }: Noted,
  leniency: Leniency,
  skipsMissing: boolean,
): Promise<void> {
  const marks = new Set([...statements.flat(), ...notifications].map(markOf))
  const atFirst = await missing()
  if (atFirst.some(({ kind }) => kind === 'unnoted')) {
    // A copy from before notes also lacks files that no note names, and those come first. A file of decisions has the
    // order of them all, which `restore` follows.
    if (decisions.length > 0) return
    const isUnnamed = (page: Statement): boolean => !atFirst.some(({ mark }) => mark === markOf(page))
    await booker.addNotifications(notifications.filter(isUnnamed))
    await booker.bookAll(
      statements.filter(pages => pages.every(isUnnamed)),
      { ignoresNumbers: leniency.ignoresNumbers },
    )
  }
  for (const tried = new Set<string>(); ; booker.dated = {}) {
    const rows = await missing()
    const next = rows.find(({ id, kind, mark }) => (mark || kind === 'decision') && !tried.has(id))
    if (!next) return
    tried.add(next.id)
    const together = rows.filter(row => row === next || (row.time && row.time === next.time)).map(({ mark }) => mark)
    const isDue = (page: Statement): boolean => together.includes(markOf(page))
    const copies = statements.filter(pages => pages.some(page => markOf(page) === next.mark))
    const pages = copies.find(pages => pages.some(({ file }) => file === next.file)) ?? copies[0]
    const batch = batches.find(({ id }) => id === next.mark)
    if (next.time) booker.dated = { bookedAt: Date.parse(next.time) }
    if (pages) {
      // The lost store may have got the pages of a statement at different times.
      const due = next.time ? pages.filter(isDue) : pages
      const [misfit] = (await booker.bookAll([due], { ...leniency, ignoresNumbers: true })).values()
      if (misfit && !skipsMissing) await bookAfterStandIns(booker, due, misfit, statements, rows)
    } else if (batch && !skipsMissing) await bank.bookBatch({ batch })
    else if (notifications.some(isDue)) await booker.addNotifications(notifications.filter(isDue))
    else if (!skipsMissing && rows.some(({ mark }) => mark && marks.has(mark)))
      throw new MupibError(
        'conflict',
        `the restore has stopped at ${next.what}, which the later files have to follow`,
        {
          hint: `add its file. If that is lost, import another export of its days alone, run "mupib bank dismiss ${next.id} --reason TEXT", and repeat this command. If it is gone for good, add --skip-missing`,
          reason: 'out_of_turn',
          item: next.id,
        },
      )
  }
}

/**
 * Books a statement that follows a lost file. An earlier restore may have booked another export in that file's place, and
 * noted it only then, behind this one. Throws the misfit if no such export closes the gap.
 */
async function bookAfterStandIns(
  booker: Booker,
  due: Pages,
  misfit: MupibError,
  statements: readonly Pages[],
  rows: readonly MissingRow[],
): Promise<void> {
  const isStandIn = (pages: Pages): boolean =>
    pages[0]!.head.openingDate < due[0]!.head.openingDate && rows.some(({ mark }) => mark === markOf(pages[0]!))
  const misfits = await booker.bookAll([...statements.filter(isStandIn), due], { ignoresNumbers: true })
  if (misfits.has(due)) throw stoppedAt(misfit)
}

/** Returns the batches and the decisions in the order in which they were made, since each may depend on the other kind. */
function inOrder({ batches, decisions }: Kept): (Batch | Decision)[] {
  const lists = [batches, decisions].map(list => [...list].sort((a, b) => b.number - a.number))
  const timeOf = (at: number): number => lists[at]!.at(-1)?.time ?? Number.POSITIVE_INFINITY
  return Array.from({ length: batches.length + decisions.length }, () => lists[timeOf(0) <= timeOf(1) ? 0 : 1]!.pop()!)
}

/** Returns the statements that were imported after this many decisions. Other exports of their days stand in for lost files. */
function importedAfter({ imports, statements }: Kept, decisions: number): { listed: Pages[]; standIns: Pages[] } {
  const byCopy = new Map(statements.flatMap(pages => pages.map(({ head }) => [copyName(head), pages] as const)))
  const due = (imports ?? []).filter(of => of.decisions === decisions)
  const lost = due.filter(({ copy }) => !byCopy.has(copy))
  const standIns = statements.filter(pages =>
    lost.some(({ from, to }) => pages[0]!.head.openingDate <= to && pages.at(-1)!.head.closingDate >= from),
  )
  return { listed: [...new Set(due.flatMap(({ copy }) => (byCopy.has(copy) ? [byCopy.get(copy)!] : [])))], standIns }
}

/**
 * A decision of 0.3.0 names its wire only by statement and position. Throws `conflict` if several copies of that statement
 * differ there, and nothing says which of them was booked.
 */
async function checkCopies(bank: WireOperations, { statements, decisions, imports = [] }: Kept): Promise<void> {
  const copiesByName = groupBy(statements.flat(), ({ head }) => statementName(head))
  const listed = new Set(imports.map(({ copy }) => copy))
  for (const id of decisions.flatMap(({ subject, target, subjectPrint }) => (subjectPrint ? [] : [subject, target]))) {
    const [name = '', position] = id.split('-')
    const copies = copiesByName.get(name) ?? []
    if (copies.length < 2 || copies.every(({ head }) => listed.has(copyName(head)))) continue
    const cited = copies.map(({ wires }) => wires.find(wire => wire.position === position))
    if (new Set(cited.map(wire => wire && fingerprintOf(wire))).size === 1) continue
    if ((await bank.list({ statement: name })).wires.length > 0) continue
    const files = copies.map(({ file }) => file).join(' and ')
    throw new MupibError('conflict', `a decision is about ${id}, which is not the same entry in ${files}`, {
      hint: 'nothing was decided: repeat the command with only that copy which was imported first, and import the others afterwards',
      reason: 'changed_statement',
    })
  }
}

/** Gives the error of a statement the advice that fits a restore. */
export const stoppedAt = ({ code, message, fields, hint }: MupibError): MupibError =>
  new MupibError(code, `the restore has stopped at ${message}`, {
    ...fields,
    hint:
      fields.reason === 'gap'
        ? 'add the file before it, or leave this one out if it was never booked. If the file before it is lost for good, add --skip-missing'
        : hint!,
  })

/** Returns the files with each report as a statement that the lost store has booked as one, which 0.4.0 always did. */
function withStandIns(kept: Kept): Kept {
  const booked = new Set(kept.imports?.flatMap(({ copy, isEarly }) => (isEarly ? [] : [copy])))
  const standsIn = ({ isEarly, head }: Pages[number]): boolean => isEarly && booked.has(copyName(head))
  const statements = kept.statements.map(pages =>
    pages.some(standsIn) ? pages.map(of => ({ ...of, isEarly: false })) : pages,
  )
  return { ...kept, statements }
}

/** Returns the statements that fit nowhere too. Throws if an account or a wire is missing, unless it `skipsMissing`. */
export async function restore(
  bank: WireOperations,
  booker: Booker,
  files: Kept,
  leniency: Leniency,
  skipsMissing: boolean,
): Promise<{ restored: Restored; misfits: Map<Pages, MupibError> }> {
  const kept = withStandIns(files)
  await checkCopies(bank, kept)
  const restored: Restored = { batches: 0, decisions: 0, skipped: [] }
  const left = new Set(kept.statements)
  const misfits = new Map<Pages, MupibError>()
  async function book(statements: readonly Pages[], ignoresNumbers: boolean): Promise<void> {
    const due = [...new Set(statements)].filter(pages => left.has(pages))
    const refused = await booker.bookAll(due, { ...leniency, ignoresNumbers })
    for (const pages of due)
      if (refused.has(pages)) misfits.set(pages, refused.get(pages)!)
      else for (const set of [left, misfits]) set.delete(pages)
  }
  let stage = -1
  /** Books the statements that came before the next decision. A file of 0.3.0 does not say which, so all come first. */
  async function catchUp(decisions: number): Promise<void> {
    if (stage === decisions) return
    stage = decisions
    const { listed, standIns } = importedAfter(kept, decisions)
    // One by one, so that a gap is there before its late statements.
    if (standIns.length === 0) for (const pages of listed) await book([pages], true)
    if (kept.imports) await book([...listed, ...standIns, ...misfits.keys()], true)
    if (decisions === (kept.imports ? kept.decisions.length : 0)) await book([...left], leniency.ignoresNumbers)
  }
  let decided = 0
  for (const next of inOrder(kept)) {
    await catchUp(decided)
    const isDecision = 'action' in next
    const replay = (skips: boolean) =>
      isDecision ? bank.decide({ decision: next, isRestored: true, skips }) : bank.bookBatch({ batch: next, skips })
    const { isNew } = await replay(false).catch(error => {
      const isMissing = error?.code === 'no_account' || (isDecision && ['not_found', 'conflict'].includes(error?.code))
      const [misfit] = misfits.values()
      if (misfit && error?.code === 'not_found' && !skipsMissing) throw stoppedAt(misfit)
      if (!isMissing) throw error
      const cause = `${isDecision ? `decision ${next.number} about ${next.subject}` : `batch ${next.id}`}: ${error.message}`
      restored.skipped.push(cause)
      if (skipsMissing) return replay(true)
      throw new MupibError(error.code, `the restore has stopped at ${cause}`, {
        ...error.fields,
        hint: `${error.hint}; then repeat this command. If that cannot be done, add --skip-missing`,
      })
    })
    if (isDecision) decided = next.number
    if (isNew) restored[isDecision ? 'decisions' : 'batches'] += 1
  }
  await catchUp(decided)
  return { restored, misfits }
}
