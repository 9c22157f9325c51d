// Finds work that the old network has not finished, and the old release's commands that finish it. A member that was
// revoked or has ended can finish nothing, so what it left is a warning.
import { basename, dirname, join } from 'node:path'
import { MupibError } from '../../proto/errors.ts'
import { quoted } from '../terminal/advice.ts'
import type { History } from './history.ts'
import { hasStore, type OldFolder, type OldParty } from './old/folder.ts'
import { hasSettled, queuedPayments, salesOf, transfersOf, walletEntries } from './old/parties.ts'
import { type OldStore, type Reading, readStore } from './old/store.ts'
import type { Survey } from './survey.ts'

interface Unfinished {
  readonly what: string
  readonly command: string
}

interface Inspection {
  readonly old: OldFolder
  readonly survey: Survey
  readonly history: History
}

const dirOption = ({ dir }: OldFolder, folder: string): string => `--dir ${quoted(join(dir, folder))}`

const oldCopy = (what: string, role: string, auditor: string): MupibError =>
  new MupibError('store_behind', `${what}: the ${role}'s store is an old copy`, {
    hint: `bring back the newest copy of the ${role}'s folder; if there is none, end ${auditor} with the old release`,
  })

/**
 * Returns how many transfers an auditor can still have carried out, and warns of those that nobody can. Throws
 * `store_behind` if a bank's journal lacks a transfer that the bank has confirmed.
 */
async function openTransfers(survey: Survey, auditor: string, store: OldStore): Promise<number> {
  let open = 0
  for await (const { payment, vendor, bank, amount, isOpen } of transfersOf(store)) {
    const books = survey.banks.find(({ party }) => party.name === bank)
    // without the bank's books, only the auditor knows whether the vendor was paid
    if (books ? books.transferred.has(payment) : !isOpen) continue
    const dead = [auditor, bank].find(name => !survey.isAlive(name))
    if (dead)
      survey.warnings.push(
        `${auditor} owes ${vendor} ${amount} for payment ${payment}, which is not paid: ${dead} was revoked or has ended`,
      )
    else if (isOpen) open += 1
    else
      throw oldCopy(`${bank} has confirmed a transfer for payment ${payment}, which its journal lacks`, 'bank', auditor)
  }
  return open
}

async function atAuditor(
  { old, survey }: Inspection,
  { name, folder }: OldParty,
  store: OldStore,
): Promise<Unfinished[]> {
  const [queued, transfers] = [await queuedPayments(store), await openTransfers(survey, name, store)]
  if (!survey.isAlive(name)) {
    if (queued > 0)
      survey.warnings.push(
        `${name} was revoked or has ended with ${queued} queued payment(s): their holders are credited for the tokens`,
      )
    return []
  }
  // a queued payment may be on the ledger before the auditor has settled it
  for (const [payment, auditor] of queued > 0 ? [] : survey.payments)
    if (auditor === name && !hasSettled(store, payment))
      throw oldCopy(`the ledger has payment ${payment} of ${name}, which its store lacks`, 'auditor', name)
  const payable = survey.banks.filter(({ party }) => survey.isAlive(party.name))
  const counts = {
    'queued payment(s)': queued,
    'unredeemed token(s)': payable
      .flatMap(({ unredeemed }) => [...unredeemed.values()])
      .filter(auditor => auditor === name).length,
    'untransferred payment(s)': transfers,
  }
  const command = `mupib auditor flush ${dirOption(old, folder)}`
  return Object.entries(counts).flatMap(([what, count]) =>
    count > 0 ? { what: `${name} has ${count} ${what}`, command } : [],
  )
}

async function atVendor({ old, survey, history }: Inspection, party: OldParty, store: OldStore): Promise<Unfinished[]> {
  let open = 0
  for await (const { isOpen, ...sale } of salesOf(store)) {
    history.add('sales', { vendor: party.name, ...sale })
    if (!survey.isAlive(sale.auditor)) continue
    if (isOpen) open += 1
    // only a warning, or a dishonest vendor could block the migration with an invented sale
    if (sale.state === 'delivered' && !survey.payments.has(String(sale.payment)))
      survey.warnings.push(
        `${party.name} has delivered for payment ${sale.payment} of ${sale.price}, which is in no block, so the store of ${sale.auditor} may be an old copy: the holder is credited for the tokens, and the vendor may be unpaid`,
      )
  }
  if (open === 0 || survey.revocations.has(party.certificate!.facts.fingerprint)) return []
  const what = `${party.name} has ${open} sale(s) without the auditor's answer, which its till asks for as it starts`
  return [{ what, command: `mupib vendor sales ${dirOption(old, party.folder)}` }]
}

/** What a wallet has left open moves no money: the bank and the ledger know which tokens were used. */
async function atWallet({ history }: Inspection, { name, folder }: OldParty, store: OldStore): Promise<Unfinished[]> {
  for await (const entry of walletEntries(store)) history.add('wallets', { user: name, folder, ...entry })
  return []
}

function inEscrow({ old, survey }: Inspection): Unfinished[] {
  const live = survey.banks.filter(({ party }) => survey.isAlive(party.name))
  return live.flatMap(({ party, escrows, balances, accounts }) =>
    [...escrows].map(([session, client]) => {
      const wallet = old.parties.find(({ role, publicKey }) => role === 'user' && publicKey === client)
      const name = accounts.find(({ key }) => key === client)?.name
      return {
        what: `${party.name} holds ${balances.get(`session/${session}`)} in escrow for a channel of ${name}`,
        command: `mupib channel close ${session} --wait ${wallet ? dirOption(old, wallet.folder) : `--dir WALLET-OF-${name}`}`,
      }
    }),
  )
}

const inspectors: Readonly<Record<string, typeof atAuditor>> = { auditor: atAuditor, vendor: atVendor, user: atWallet }

/**
 * Writes the history of sales and wallets. Throws `refused` while anything is queued, unredeemed, untransferred or in
 * escrow, and `store_behind`.
 */
export async function checkFinished(reading: Reading, survey: Survey, history: History): Promise<void> {
  const { old } = reading
  const inspection = { old, survey, history }
  const unfinished = inEscrow(inspection)
  for (const party of old.parties) {
    const inspect = inspectors[party.role]
    if (inspect && hasStore(old, party))
      unfinished.push(...(await readStore(reading, party, store => inspect(inspection, party, store))))
  }
  for (const file of old.files.keys())
    if (dirname(file) === old.authority && /^pending-\w+\.json$/.test(basename(file)))
      unfinished.push({
        what: `the authority has signed ${file}, and has no answer to it`,
        command: '# repeat the "mupib authority" command that was interrupted',
      })
  if (unfinished.length === 0) return
  const [start, stop] = old.files.has('network.json')
    ? [`mupib testnet up --detach ${dirOption(old, '')}`, `mupib testnet down ${dirOption(old, '')}`]
    : [
        '# start validators, banks, auditors and tills; on a host, --dir is the folder there',
        '# stop them, and gather their folders again',
      ]
  const commands = [start, ...new Set(unfinished.map(({ command }) => command)), stop]
  const lines = [
    'the old network has unfinished work:',
    ...unfinished.map(({ what }) => `  ${what}`),
    'finish it with release 4c72fac:',
    ...commands.map(command => `  ${command}`),
  ]
  throw new MupibError('refused', `${lines.join('\n')}\nthen migrate again`, {
    hint: '"mupib migrate --help" says what to do if something remains',
    unfinished: unfinished.map(({ what }) => what),
    commands,
  })
}
