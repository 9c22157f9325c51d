// The commands `auditor …`. They call the running service, or do the work here if none is running.
import { exitCodes } from '../../node/platform/runtime/errors.ts'
import { counted, type Json, short } from '../../proto/formatting.ts'
import { budgetText } from '../terminal/budget-text.ts'
import { explainingWait, viaOption } from '../terminal/ledger-wait.ts'
import { linksText } from '../terminal/links-text.ts'
import { type Output, pairs, table, tally } from '../terminal/output.ts'
import type { Command } from '../terminal/program.ts'
import { addBooks, addFrozen, addWindUp } from './books-commands.ts'
import { digestOf, withAuditor } from './lazy.ts'
import { addPayments } from './payments-command.ts'
import { addPardon, addRisk, addTrust, userColumn } from './trust-commands.ts'

/** Adds `auditor` with its subcommands. */
export function addAuditorCommands(program: Command): void {
  const auditor = program
    .command('auditor')
    .description('takes payments, sends token blocks to the ledger, acts on the verdicts')
  auditor
    .command('serve')
    .description('run the auditor until Ctrl-C')
    .option('--recover', 'go on from the ledger if the store is an old copy, or lost')
    .option(
      '--without <banks...>',
      'recover without asking these banks; what they may have paid is not paid elsewhere until you rule on it',
    )
    .option('--standby', 'follow the store in PostgreSQL, and take over when the primary is gone')
    .examples(
      'mupib auditor serve --dir .mupib',
      'mupib auditor serve --standby',
      'mupib auditor serve --dir .mupib --recover',
      'mupib auditor serve --recover --without bank-2',
    )
    .does(async (output, options: { recover?: boolean; without?: string[]; standby?: boolean }) => {
      const { recover = false, without = [], standby = false } = options
      const { serveAuditor } = await import('./serve.ts')
      await serveAuditor(output, recover, without, standby)
    })
  addSubmit(auditor)
  addTrust(auditor)
  addPardon(auditor)
  addRisk(auditor)
  addPayments(auditor)
  addLists(auditor)
  addBooks(auditor)
  addFrozen(auditor)
  addWindUp(auditor)
  addProof(auditor)
  addPayload(auditor)
}

const submitFormat = `
The file is JSON: {"payments": [PAYMENT, …]}, or one PAYMENT alone. A PAYMENT is what "auditor payload" prints:
  certificate, vendorCertificate  of the user and of the vendor, DER in base64
  holder                          the user's public key in hex
  groups                          [{bank, publication, value, issuedAt, payBy, expiry, holder}]
  payment                         {auditor, time, signature, tokens: [{group, index, signature}]}, signed by the user
  information                     {vendor, item, price, nonce, deadline}
  presentation                    {content, signature}, signed by the vendor

A new payment is declined after its deadline. A known one gets its first answer again, and is paid only once.
"approved" means that the vendor is paid, perhaps on credit. The ledger's verdict on a token is 11 (valid),
01 (altered), 10 (duplicate) or 00 (never published). A payment that is declined at once has none.`

function addSubmit(auditor: Command): void {
  auditor
    .command('submit <file>')
    .description(
      'take a file of payments that vendors have presented, send what is queued of their holders, and wait for the verdicts',
    )
    .option(...viaOption)
    .addHelpText('after', submitFormat)
    .examples(
      'mupib testnet cheat double-spend --user alice --out payments.json && mupib auditor submit payments.json',
      'mupib auditor payload 5d1e…(64 hex characters) > payment.json && mupib auditor submit payment.json',
      'mupib auditor submit payments.json --via v2',
    )
    .does(async (output, file: string, { via }: { via?: string }) => {
      const { readBlockFile, submitAll } = await import('../../node/auditor/operations.ts')
      const payments = readBlockFile(file)
      await withAuditor(output, async operations => {
        output.result(
          await explainingWait(output, operations, () => submitAll(operations, file, payments, via)),
          answers =>
            table(answers, [
              { head: 'payment', cell: row => row.digest },
              { head: 'answer', cell: row => (row.reason ? `${row.answer} (${row.reason})` : row.answer) },
              { head: 'verdicts', cell: row => (row.verdict ? `${tally(row.verdicts)} (${row.verdict})` : '-') },
              { head: 'token block', cell: row => row.tokenBlock ?? '-', right: true },
            ]),
        )
      })
    })
  auditor
    .command('flush [user]')
    .description(
      'send what is queued, of one user or of all, and wait for the verdicts; exits with 1 if a block is refused, an order stays open that can still be paid, or a bank has lost the account',
    )
    .option(...viaOption)
    .examples('mupib auditor flush', 'mupib auditor flush alice --via v2')
    .does(async (output, user: string | undefined, { via }: { via?: string }) => {
      await withAuditor(output, async operations => {
        const done = await explainingWait(output, operations, () => operations.flush({ user, via }))
        output.result(done, ({ flushed, refused, outbox, forgottenBy }) =>
          pairs([
            ['users with something to send', flushed],
            ['refused blocks', refused],
            ...outboxPairs(outbox),
            ...forgottenBy.map((bank): [string, string] => [bank, "has lost the auditor's account: mupib bank open"]),
          ]),
        )
        // Exit with 1 if anything is open. An operator who retires the auditor after this flush would lose it.
        if (done.refused + done.undone + done.forgottenBy.length > 0) process.exitCode = exitCodes.refused
      })
    })
}

/** Lists the orders that banks have not carried out, with the reason. */
function outboxPairs(outbox: Json): [string, string][] {
  const counts = ['transfers', 'redemptions'].map((kind): [string, string] => {
    const { open, lastFailure, frozen, stranded } = outbox[kind] as Json
    const reasons = [
      lastFailure,
      frozen && `${frozen} frozen: see "mupib auditor frozen list"`,
      stranded && `${stranded} at a bank that was removed`,
    ].filter(Boolean)
    return [`open ${kind}`, reasons.length > 0 ? `${open} (${reasons.join('; ')})` : String(open)]
  })
  return outbox.repeating ? [...counts, ['more to repeat', `at ${outbox.repeating}, once these are done`]] : counts
}

function blocksText(blocks: readonly Json[]): string {
  const verdicts = (row: Json): string => {
    const tokens = (row.tokens ?? []) as { verdict: string }[]
    const count = (verdict: string): number => tokens.filter(token => token.verdict === verdict).length
    return tokens.length === 0 ? '-' : ['11', '01', '10', '00'].map(verdict => `${verdict}:${count(verdict)}`).join(' ')
  }
  return table(blocks, [
    { head: 'user', cell: row => short(String(row.user)) },
    { head: 'block', cell: row => String(row.number), right: true },
    { head: 'state', cell: row => String(row.state) },
    { head: 'payments', cell: row => String(row.transactions), right: true },
    { head: 'tokens', cell: row => String(row.tokenCount), right: true },
    { head: 'verdicts', cell: verdicts },
    { head: 'ledger block', cell: row => String(row.height ?? '-'), right: true },
    { head: 'ms', cell: row => String(row.latencyMs ?? '-'), right: true },
  ])
}

function queueText(queues: readonly Json[]): string {
  return table(queues, [
    userColumn,
    { head: 'W', cell: row => String(row.blockSize), right: true },
    { head: 'payments', cell: row => String(row.queuedPayments), right: true },
    { head: 'tokens', cell: row => String(row.queuedTokens), right: true },
    { head: 'held', cell: row => String(row.held), right: true },
    { head: 'awaited', cell: row => String(row.awaitedBlock ?? '-'), right: true },
    { head: 'decided', cell: row => String(row.decidedBlocks), right: true },
    { head: 'refused', cell: row => String(row.refusal ?? '') },
  ])
}

function addLists(auditor: Command): void {
  const list = (
    name: 'blocks' | 'queue',
    description: string,
    text: (rows: readonly Json[], output: Output) => string,
  ): void => {
    auditor
      .command(`${name} [user]`)
      .description(description)
      .examples(`mupib auditor ${name}`, `mupib auditor ${name} alice --json`)
      .does(async (output, user: string | undefined) => {
        await withAuditor(output, async operations => {
          const { allBlocks } = await import('../../node/auditor/operations.ts')
          const listing =
            name === 'queue' ? operations.queue({ user }) : allBlocks(after => operations.blocks({ user, after }))
          output.result(await listing, rows => text(rows, output))
        })
      })
  }
  list('blocks', 'token blocks with their verdicts, of one user or of all', blocksText)
  list('queue', 'what is queued, held and awaited, of one user or of all', queueText)
  auditor
    .command('status')
    .description('what the auditor has taken, queued and had decided')
    .examples('mupib auditor status')
    .does(async output => {
      await withAuditor(output, async operations => {
        output.result(await operations.status(), statusText)
      })
    })
}

const batchesText = ({ batches, blocks, tokens }: Json): string =>
  `${batches}, with ${counted(String(blocks), 'token block')} and ${counted(String(tokens), 'token')}`

function statusText(status: Json): string {
  return pairs([
    ['auditor', status.name],
    ['terms', `W0 ${status.w0}, ${status.model}, rounding ${status.rounding}`],
    ['fee', `${Number(status.withholding) / 100} %`],
    ['validators', linksText(status.peers, ' connected')],
    ['store', status.isStoreChecked ? undefined : 'may be an old copy: the bank has not answered since the start'],
    ['ledger budget', budgetText(status.ledgerBudget)],
    ['users', status.users],
    ['payments since the start', status.payments],
    ['queued', status.queued],
    ['held', status.held],
    ['awaited blocks', status.awaited],
    ['decided blocks', status.blocks],
    ['batches since the start', batchesText(status.batches as Json)],
    ['blocked users', status.blocked],
    ['refused users', status.refused],
    ['doubted approvals', status.doubted && `${status.doubted} (see "mupib auditor frozen list")`],
    ...outboxPairs(status.outbox as Json),
  ])
}

function addProof(auditor: Command): void {
  auditor
    .command('proof <serial>')
    .description("a token's verdict as a proof file")
    .option('--payment <digest>', 'the verdict in this payment, where the token stands in several')
    .examples('mupib auditor proof bank-12-7 > proof.json && mupib verify proof.json --genesis .mupib/genesis.json')
    .does(async (output, serial: string, options: { payment?: string }) => {
      const payload = options.payment === undefined ? undefined : await digestOf(options.payment)
      await withAuditor(output, async operations => {
        const proof = await operations.proof({ serial, payload })
        output.result(proof, shown => JSON.stringify(shown, undefined, 2))
      })
    })
}

function addPayload(auditor: Command): void {
  auditor
    .command('payload <digest>')
    .description('a payment as it was presented and is kept, to answer a dispute with')
    .examples('mupib auditor payload 5d1e…(64 hex characters) --json > payment.json')
    .does(async (output, payment: string) => {
      const digest = await digestOf(payment)
      await withAuditor(output, async operations => {
        output.result(await operations.payload({ digest }), shown => JSON.stringify(shown, undefined, 2))
      })
    })
}
