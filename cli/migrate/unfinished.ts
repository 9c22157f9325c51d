// Finds work that the old network has not finished, and the old release's commands that finish it. A member that was
// revoked or has ended can finish nothing, so what it left is a warning.
import { basename, dirname, join } from 'node:path'
import { MupibError } from '../../proto/errors.ts'
import { quoted } from '../terminal/advice.ts'
import type { History } from './history.ts'
import type { OldFolder, OldParty } from './old/folder.ts'
import { readAuditor, salesOf, walletEntries } from './old/parties.ts'
import { hasStore, type OldStore, type Reading, readStore } from './old/store.ts'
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

async function atAuditor(
  { old, survey }: Inspection,
  { name, folder }: OldParty,
  store: OldStore,
): Promise<Unfinished[]> {
  const { queued, transfers } = await readAuditor(store)
  if (!survey.isAlive(name)) {
    if (queued > 0)
      survey.warnings.push(
        `${name} was revoked or has ended with ${queued} queued payment(s): their holders are credited for the tokens`,
      )
    for (const { payment, vendor, amount } of transfers)
      survey.warnings.push(
        `${name} was revoked or has ended, and may still owe ${vendor} ${amount} for payment ${payment}`,
      )
    return []
  }
  const payable = survey.banks.filter(({ party }) => survey.isAlive(party.name))
  const counts = {
    'queued payment(s)': queued,
    'unredeemed token(s)': payable
      .flatMap(({ unredeemed }) => [...unredeemed.values()])
      .filter(auditor => auditor === name).length,
    'untransferred payment(s)': transfers.length,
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
    if (isOpen && survey.isAlive(sale.auditor)) open += 1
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
  return survey.banks.flatMap(({ party, escrows, balances, accounts }) =>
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

/** Writes the history of sales and wallets. Throws `refused` while anything is queued, unredeemed, untransferred or in escrow. */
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
    hint: 'docs/upgrading.md says what to do if something remains',
    unfinished: unfinished.map(({ what }) => what),
    commands,
  })
}
