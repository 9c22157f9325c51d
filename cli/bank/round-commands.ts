// The commands `bank applications|admit`: the bank's steps before and after the authority certifies a batch.
import type { Batch, Undecided } from '../../node/extensions/joining/round.ts'
import { type Column, pairs, table } from '../terminal/output.ts'
import { outputFile } from '../terminal/output-paths.ts'
import type { Command } from '../terminal/program.ts'
import { withBank } from './lazy.ts'
import type { Skipped } from './round-files.ts'

// loaded only when a command runs, so that `mupib --help` is quick
const filesModule = () => import('./round-files.ts')

/** Collects the payment references of a repeated option, as people copy them. */
export const references = (text: string, before: readonly string[] = []): string[] => [
  ...before,
  text.replace(/\s/g, '').toUpperCase(),
]

/** Strangers can make a list as long as they like, so a terminal gets only its start. */
const rowsShown = 20

/** Returns a titled table for the end of a result, or nothing if it has no rows. */
function section<T>(title: string, rows: readonly T[], columns: readonly Column<T>[]): string {
  if (rows.length === 0) return ''
  const more = rows.length > rowsShown ? `\nand ${rows.length - rowsShown} more; --json prints all` : ''
  return `\n\n${title}\n${table(rows.slice(0, rowsShown), columns)}${more}`
}

export const skippedText = (skipped: readonly Skipped[]): string =>
  section('skipped', skipped, [
    { head: 'row', cell: each => each.row },
    { head: 'why', cell: each => each.message },
  ])

const undecidedColumns: readonly Column<Undecided>[] = [
  { head: 'reference', cell: row => row.reference },
  { head: 'name', cell: row => row.name },
  { head: 'paid from', cell: row => (row.paidFrom === '' ? 'an unknown IBAN' : (row.paidFrom ?? '')) },
]

const decisionsText = ({ vendors, held, replacements }: Pick<Batch, 'vendors' | 'held' | 'replacements'>): string =>
  section('vendors, whom the authority certifies only with --vendor REFERENCE', vendors, undecidedColumns) +
  section(
    'held, because one IBAN has paid for too many, or unnamed ones have; --approve REFERENCE includes one',
    held,
    undecidedColumns,
  ) +
  section('new keys for lost ones, which you replace by hand (docs/operating/bank.md)', replacements, [
    ...undecidedColumns,
    { head: 'as at first', cell: row => (row.isConfirmed ? 'yes' : 'NO') },
    { head: 'key', cell: row => row.key },
  ])

const applicationsNotes = `
A certificate of an earlier authority is renewed too, but none whose key was revoked or replaced, or whose account is
closed. An unpaid applicant is dropped after two weeks, or once 50,000 newer ones have come, and can apply again.
If "authority certify" or "bank admit" skips a row, the others are done. A wrong signature suggests a stolen key.`

/** Adds the commands to `bank`. */
export function addRoundCommands(bank: Command): void {
  bank
    .command('applications')
    .description(
      'write the batch for the authority: users who have paid, vendors, and certificates that end within 90 days',
    )
    .requiredOption('--out <file>', 'where the batch goes', outputFile)
    .option(
      '--approve <reference>',
      'include this user although it is held or has not paid; repeat it for more',
      references,
    )
    .addHelpText('after', applicationsNotes)
    .examples('mupib bank applications --out applications.json')
    .does(async (output, { out, approve = [] }: { readonly out: string; readonly approve?: readonly string[] }) => {
      const batch = await withBank(output, operations => operations.listBatch({ approved: approve }))
      const { network, applications, renewals, vendors, held, replacements, unpaid } = batch
      ;(await filesModule()).writeBatch(out, network, batch)
      const counts = { file: out, users: applications.length - vendors.length, renewals: renewals.length, unpaid }
      output.result(
        { ...counts, vendors, held, replacements },
        all => pairs(Object.entries(counts)) + decisionsText(all),
      )
    })
  bank
    .command('admit <file>')
    .description(
      'open or renew the accounts of the certificates that "authority certify" wrote; a repeat changes nothing',
    )
    .examples('mupib bank admit certificates.json')
    .does(async (output, file: string) => {
      const [{ readCertificates }, { openBankHome }, { admissionsPerPage }] = await Promise.all([
        filesModule(),
        import('../../node/bank/home.ts'),
        import('../../node/extensions/joining/round.ts'),
      ])
      const certificates = readCertificates(file, openBankHome(output.dir).network)
      const counts = { opened: 0, renewed: 0, known: 0 }
      const skipped: Skipped[] = []
      await withBank(output, async operations => {
        for (let start = 0; start < certificates.length; start += admissionsPerPage) {
          if (start > 0) output.progress(`admitted ${start} of ${certificates.length}`)
          const page = await operations.admitAll({ certificates: certificates.slice(start, start + admissionsPerPage) })
          for (const outcome of ['opened', 'renewed', 'known'] as const) counts[outcome] += page[outcome]
          skipped.push(...page.skipped.map(each => ({ ...each, row: `certificates[${start + each.row}]` })))
        }
      })
      output.result({ ...counts, skipped }, () => pairs(Object.entries(counts)) + skippedText(skipped))
    })
}
