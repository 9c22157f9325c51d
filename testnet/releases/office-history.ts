// A fourth network in a release's archive, with what releases from 0.5.0 on can store: notes that a backup lacks, a frozen
// account, a pardon and a replaced authority. It stops while a token block is in flight.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { bankIban, camtOf } from '../../cli/bank/wires/testing/statements.ts'
import type { Answer, CommandLine } from './command-line.ts'
import { openAccount, signAndSubmitCharter, write } from './history-parts.ts'
import type { Stock } from './stored-network.ts'

/** The folder of this network in an archive. It has a `.mupib` and a stock of its own. */
export const officeFolder = 'office'

/** A backup of the bank from before all that `bookWithNotes` does. */
export const bankBackup = 'night/bank'

export const keptStatement = 'monday.xml'

const doubleSpend = `time,user,vendor,item,price,behaviour
2027-01-01T09:00:00Z,mallory,vendor-1,tea,2,honest
2027-01-01T09:01:00Z,mallory,vendor-2,tea,2,double-spend
`

/** Leaves fay with 570 and gus with 100 in a frozen account. */
async function bookWithNotes(mupib: CommandLine, fay: string): Promise<void> {
  await mupib.run('bank deposit fay 300 --reference cash-1')
  await mupib.run('bank debit fay 30 --reference cash-2')
  const entries = [{ amount: 300, text: fay, bankReference: 'R1' }]
  write(mupib, keptStatement, camtOf([{ id: 'monday', date: '2027-01-04', opening: 0, entries }]))
  await mupib.run(`bank import ${keptStatement}`)
  await openAccount(mupib, 'gus')
  await mupib.run('bank deposit gus 100')
  await mupib.run('bank freeze gus --reason case-1')
}

async function chargeAndPardon(mupib: CommandLine): Promise<void> {
  write(mupib, 'cheats.csv', doubleSpend)
  await mupib.run('testnet run cheats.csv')
  await mupib.run('auditor flush')
  await mupib.run('auditor pardon mallory --reason case-2')
}

/** Follows docs/operating/membership.md, without a cut-off. */
async function replaceAuthority(mupib: CommandLine): Promise<void> {
  const move = (from: string, to: string): void =>
    fs.renameSync(path.join(mupib.folder, from), path.join(mupib.folder, to))
  await mupib.run('key create authority --role authority --no-encrypt --out new-authority')
  await mupib.run('charter draft --authority new-authority/certificate.pem --out charter.json')
  await signAndSubmitCharter(mupib)
  move('.mupib/authority', 'old-authority')
  move('new-authority', '.mupib/authority')
  await mupib.run('authority take-over old-authority')
  for (const member of ['bank', 'auditor'])
    await mupib.run(`authority renew ${member} --out .mupib/${member}/certificate.pem`)
  await mupib.run('bank applications --out applications.json')
  await mupib.run('authority certify applications.json --out certificates.json')
  await mupib.run('bank admit certificates.json')
}

/**
 * Takes the ledger's quorum away, and has ida fill a token block: 6 tokens are approved on credit, and 4 wait for
 * their verdict. Then the auditor and the other validators die, so that none of them tidies up.
 */
async function leaveBlockInFlight(mupib: CommandLine): Promise<void> {
  for (const validator of ['v3', 'v4']) await mupib.run(`testnet kill ${validator}`)
  await mupib.run('user pay --user ida --vendor vendor-1 --item soup --price 6')
  await mupib.fail('user pay --user ida --vendor vendor-1 --item bread --price 4 --deadline 9m')
  write(mupib, 'in-flight.json', await mupib.run('auditor blocks ida'))
  for (const name of ['auditor', 'v1', 'v2']) await mupib.run(`testnet kill ${name}`)
}

/** The block in flight changes none of their answers. */
const stockCommands = [
  'bank accounts fay',
  'bank accounts gus',
  'bank statement fay',
  'auditor trust mallory',
  'charter show',
]

/** Makes the network in `.mupib` of the working folder and stops it. Returns the release's last answers about it. */
export async function playOfficeHistory(mupib: CommandLine): Promise<Pick<Stock, 'answers' | 'madeAt'>> {
  const answers: Answer[] = []
  fs.mkdirSync(mupib.folder, { recursive: true })
  try {
    await mupib.run(`testnet up --detach --block-size 10 --iban ${bankIban}`)
    const fay = await openAccount(mupib, 'fay')
    await openAccount(mupib, 'ida')
    await mupib.run('bank deposit ida 100')
    await mupib.run('user withdraw --user ida --count 20')
    await chargeAndPardon(mupib)
    await mupib.run('backup night --dir .mupib/bank')
    await bookWithNotes(mupib, fay)
    await replaceAuthority(mupib)
    for (const command of stockCommands) answers.push({ command, output: await mupib.run(command) })
    await leaveBlockInFlight(mupib)
  } finally {
    await mupib.run('testnet down')
  }
  return { answers, madeAt: new Date().toISOString() }
}
