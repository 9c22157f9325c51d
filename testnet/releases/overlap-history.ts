// A third network in a release's archive, with what releases from 0.4.0 on can store: statements that overlap, an
// accepted gap, and a corrected decision.
import * as fs from 'node:fs'
import { asReport, bankIban, camtOf, type TestEntry } from '../../cli/bank/wires/testing/statements.ts'
import type { Answer, CommandLine } from './command-line.ts'
import { openAccount, write } from './history-parts.ts'
import type { Stock } from './stored-network.ts'

/** The folder of this network in an archive. It has a `.mupib` and a stock of its own. */
export const overlapFolder = 'overlap'

/** The statement that the gap stands for. The release has never imported it. */
export const missingStatement = 'missing.xml'

const decisions = '--decisions kept/decisions.json'

async function keepAndImport<T>(mupib: CommandLine, name: string, text: string, options = ''): Promise<T> {
  write(mupib, `kept/${name}.xml`, text)
  return mupib.run<T>(`bank import kept/${name}.xml ${options}`.trim())
}

/** Books Monday from three files and Tuesday from one: 20 EUR for eve, 5 EUR for max, and 3 EUR that wait. */
async function bookOverlaps(mupib: CommandLine, eve: string, max: string): Promise<void> {
  const date = '2027-01-04'
  const morning: TestEntry = { amount: 1_000, text: eve, bankReference: 'R1', date }
  const monday = [morning, { ...morning, bankReference: 'R2' }, { amount: 300, text: 'no reference', date }]
  const noon = { id: 'noon', date, made: `${date}T12:00:00Z`, opening: 0, entries: [morning] }
  await keepAndImport(mupib, 'noon', asReport(camtOf([noon])))
  await keepAndImport(mupib, 'monday', camtOf([{ id: 'monday', date, opening: 0, entries: monday }]))
  const entries = [...monday, { amount: 500, text: max, bankReference: 'R3' }]
  await keepAndImport(mupib, 'two-days', camtOf([{ id: 'both', from: date, date: '2027-01-05', opening: 0, entries }]))
}

/** Gives the waiting credit to eve by mistake, and then to max. */
async function correct(mupib: CommandLine): Promise<void> {
  const [{ id }] = await mupib.run<[{ id: string }]>('bank unmatched')
  await mupib.run(`bank assign ${id} eve ${decisions}`)
  await mupib.run(`bank assign ${id} max --correct ${decisions}`)
}

/** Goes on with Thursday, which has 2 EUR for max, and deposits the 7 EUR of Wednesday for eve by hand. */
async function acceptGap(mupib: CommandLine, eve: string, max: string): Promise<void> {
  const wednesday = [{ amount: 700, text: eve, bankReference: 'R4' }]
  write(mupib, missingStatement, camtOf([{ id: 'wednesday', date: '2027-01-06', opening: 2_800, entries: wednesday }]))
  const entries = [{ amount: 200, text: max, bankReference: 'R5' }]
  const thursday = camtOf([{ id: 'thursday', date: '2027-01-07', opening: 3_500, entries }])
  await keepAndImport(mupib, 'thursday', thursday, `--accept-gap ${decisions}`)
  await mupib.run('bank deposit eve 700')
}

const stockCommands = [
  'bank accounts',
  'bank books',
  'bank unmatched --all',
  'bank statement eve',
  'bank statement max',
]

/** Makes the network in `.mupib` of the working folder and stops it. Returns the release's last answers about it. */
export async function playOverlapHistory(mupib: CommandLine): Promise<Pick<Stock, 'answers' | 'madeAt'>> {
  const answers: Answer[] = []
  fs.mkdirSync(`${mupib.folder}/kept`, { recursive: true })
  try {
    await mupib.run(`testnet up --detach --validators 1 --vendors 0 --iban ${bankIban}`)
    const [eve, max] = [await openAccount(mupib, 'eve'), await openAccount(mupib, 'max')]
    await bookOverlaps(mupib, eve, max)
    await correct(mupib)
    await acceptGap(mupib, eve, max)
    for (const command of stockCommands) answers.push({ command, output: await mupib.run(command) })
  } finally {
    await mupib.run('testnet down')
  }
  return { answers, madeAt: new Date().toISOString() }
}
