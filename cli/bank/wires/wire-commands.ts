// The commands `bank import|unmatched|assign|send-back|iban|payout|payouts|cancel-payout`: the bank's real account.
import { outputFile } from '../../terminal/output-paths.ts'
import type { Command } from '../../terminal/program.ts'
import { offline, offlineToPay } from '../lazy.ts'
import type { AssignOptions, DecisionOptions } from './decisions.ts'
import type { ImportOptions } from './import.ts'
import type { IbanOptions, PayoutOptions } from './payout.ts'
import type { UnmatchedOptions } from './unmatched.ts'

// loaded only when a command runs, so that `mupib --help` is quick
const decisionsModule = () => import('./decisions.ts')
const payoutModule = () => import('./payout.ts')

const deciding = (command: Command): Command =>
  command
    .requiredOption('--decisions <file>', 'the file of all your decisions, which a restore needs; always the same one')
    .option(...offline)

const correct = ['--correct', 'the entry is booked already: undo that first'] as const

/** Adds the commands about the real account to `bank`. */
export function addWireCommands(bank: Command): void {
  addMoneyIn(bank)
  addMoneyOut(bank)
}

const unmatchedNotes = `
Why an entry waits:
  applicant          it is for an applicant, whose account is not open yet
  unknown_reference  the bank does not know its payment reference
  no_reference       it has no payment reference, or several
  sum                it is several transfers without usable details
  returned           it may undo an incoming transfer, or is a send-back that failed
  maybe_payout       it is a debit without ids that may be a payout
  payout_differs     it names a payout, but has another amount or IBAN, or may be a fee
  maybe_repeat       it may be an entry that is booked already
  late               it is of days that were missing, or is backdated
  unknown_payout     it names a payout that the store lacks
  sending_back       it goes back with the next batch`

function addMoneyIn(bank: Command): void {
  bank
    .command('import <files...>')
    .description(
      'book statements of the settlement account (camt.052, 053 and 054, also in a ZIP), each entry once; after a restore, also batches and decisions',
    )
    .option('--dry-run', 'only print the entries and their sums, of any account and without a bank')
    .option('--ignore-numbers', 'accept skipped sequence numbers, although missing entries may add up to zero')
    .option('--accept-gap', 'go on although a statement is missing, and record the gap; needs --decisions')
    .option('--decisions <file>', 'the file of all your decisions, for --accept-gap')
    .option(
      '--skip-missing',
      'in a restore, go on past statements, accounts and subjects of decisions that are permanently lost',
    )
    .option(...offline)
    .addHelpText(
      'after',
      '\nName all pages of a statement in one command. A file may have 256 MiB and 250,000 entries.',
    )
    .examples(
      'mupib bank import monday.xml',
      'mupib bank import monday.xml --dry-run',
      'mupib bank import friday.xml --accept-gap --decisions kept/decisions.json',
      'mupib bank import kept/*.xml kept/decisions.json',
    )
    .does(async (output, files: string[], options: ImportOptions) => {
      const { importFiles, showStatements } = await import('./import.ts')
      await (options.dryRun ? showStatements(output, files) : importFiles(output, files, options))
    })
  bank
    .command('unmatched')
    .description(
      'the statement entries that wait for an account or for your decision; exit 1 if one needs your decision',
    )
    .option('--all', 'also those that are booked, with how and why; exit 0')
    .option(...offline)
    .addHelpText('after', unmatchedNotes)
    .examples('mupib bank unmatched', 'mupib bank unmatched --all')
    .does(async (output, options: UnmatchedOptions) => (await import('./unmatched.ts')).listUnmatched(output, options))
  deciding(
    bank
      .command('assign <id> [user]')
      .description(
        'give a credit to an account or an applicant, by name or payment reference, or charge a debit to an account',
      )
      .option('--own', 'it is your own money, or you have booked it by hand already')
      .option('--against <id>', 'the debit has undone this credit, or has paid this payout or batch')
      .option(
        '--except <payout>',
        'a payout of that batch which it has not paid; repeat it for more',
        (id: string, before: readonly string[] = []) => [...before, id],
      )
      .option(...correct),
  )
    .examples(
      'mupib bank assign 5d1e0c4b7a92f3e8-4 alice --decisions kept/decisions.json',
      'mupib bank assign 5d1e0c4b7a92f3e8-7 --own --decisions kept/decisions.json',
      'mupib bank assign 5d1e0c4b7a92f3e8-9 --against monday --decisions kept/decisions.json',
      'mupib bank assign 5d1e0c4b7a92f3e8-4 bob --correct --decisions kept/decisions.json',
      'mupib bank assign GAP --own --correct --decisions kept/decisions.json  # undoes --against',
    )
    .does(async (output, id: string, user: string | undefined, options: AssignOptions) =>
      (await decisionsModule()).assign(output, id, user, options),
    )
  deciding(
    bank
      .command('send-back <id>')
      .description('have the next batch pay a waiting credit back to its sender')
      .option(...correct),
  )
    .addHelpText(
      'after',
      '\nIf the real bank rejects it for lack of an address, cancel the payout, mark the entry --own, and pay it by hand.',
    )
    .examples('mupib bank send-back 5d1e0c4b7a92f3e8-4 --decisions kept/decisions.json')
    .does(async (output, id: string, options: DecisionOptions) =>
      (await decisionsModule()).decideOn(output, 'send_back', id, options),
    )
}

function addMoneyOut(bank: Command): void {
  bank
    .command('iban <user> [iban]')
    .description("name the IBAN to which every batch pays an account's balance")
    .option('--holder <text>', "the name of the IBAN's holder")
    .option('--reserve <amount>', 'what a payout leaves in the account, for refunds (default: as before, or nothing)')
    .option('--street <text>', "the holder's postal address, which transfers beyond the EEA need")
    .option('--building <number>', 'its house number')
    .option('--postcode <text>', 'its postcode')
    .option('--town <text>', 'its town; every address needs it')
    .option('--country <code>', 'its country, such as CH; every address needs it')
    .option('--bic <code>', "the BIC of the holder's bank, if your real bank asks for it")
    .option('--remove', 'pay this account out no more')
    .option(...offline)
    .examples(
      'mupib bank iban kiosk DE02120300000000202051 --holder "Kiosk GmbH" --reserve 20EUR',
      'mupib bank iban kiosk CH9300762011623852957 --holder "Kiosk AG" --postcode 8001 --town Zurich --country CH',
      'mupib bank iban kiosk --remove',
    )
    .does(async (output, user: string, iban: string | undefined, options: IbanOptions) =>
      (await payoutModule()).setIban(output, user, iban, options),
    )
  bank
    .command('payout')
    .description('debit all payees, and write the file (pain.001) that you upload to the real bank')
    .requiredOption('--batch <name>', 'names the batch; a repeat writes the same file and debits nothing')
    .requiredOption('--out <file>', 'where to write it; keep it', outputFile)
    .option('--previous <file>', "the file of the batch before; every batch but the bank's first needs it")
    .option(
      '--date <day>',
      'when the real bank is to pay, as YYYY-MM-DD (default: the next weekday; after 20:00 UTC, a batch counts as made tomorrow)',
    )
    .option(...offlineToPay)
    .examples('mupib bank payout --batch tuesday --out kept/tuesday.xml --previous kept/monday.xml')
    .does(async (output, options: PayoutOptions) => (await payoutModule()).payOut(output, options))
  bank
    .command('payouts [batch]')
    .description('the payouts that no statement has shown yet, or all of one batch')
    .option(...offline)
    .examples('mupib bank payouts', 'mupib bank payouts tuesday')
    .does(async (output, batch: string | undefined, options: { offline?: boolean }) =>
      (await payoutModule()).listPayouts(output, batch, options),
    )
  deciding(
    bank
      .command('cancel-payout <id>')
      .description('credit back a payout, or a batch by its name or id, that the real bank has rejected'),
  )
    .examples('mupib bank cancel-payout MUPIB3FA2C1P5D1E0C4B7A92F3E80B17 --decisions kept/decisions.json')
    .does(async (output, id: string, options: DecisionOptions) =>
      (await decisionsModule()).decideOn(output, 'cancel', id, options),
    )
}
