// What happens on a network before it is stored. It uses nothing but a release's command line and documented files.
import * as fs from 'node:fs'
import * as path from 'node:path'
import type { Answer, CommandLine } from './command-line.ts'
import { addUser, configure, lifeDays, longLife, read, renewVendor, write } from './history-parts.ts'
import { playLaterHistory, shortLife, storeCopies } from './later-history.ts'
import type { Stock } from './stored-network.ts'

/** vendor-2 leaves the bank's signatures to the ledger, so altered and forged tokens get as far as a verdict. */
const cheats = `time,user,vendor,item,price,behaviour
2027-01-01T09:00:00Z,mallory,vendor-1,tea,2,honest
2027-01-01T09:01:00Z,mallory,vendor-2,tea,2,double-spend
2027-01-01T09:02:00Z,oscar,vendor-2,cake,2,altered
2027-01-01T09:03:00Z,trudy,vendor-2,cake,2,forged
`

/** Files outside the network's folder that `mupib verify` checks. */
const verifiable = 'verifiable'

/** Founds a network whose tokens may expire within seconds. No flag sets that, so it starts anew from an edited genesis. */
async function found(mupib: CommandLine): Promise<void> {
  await mupib.run('testnet up --detach --block-size 10 --denominations --currency EUR')
  await mupib.run('testnet down')
  const genesis = read(mupib, '.mupib/genesis.json')
  const timing = { ...(genesis.timing as object), settlementMs: shortLife.settlementMs }
  write(mupib, '.mupib/genesis.json', { ...genesis, timing })
  for (const entry of fs.readdirSync(mupib.folder, { recursive: true, encoding: 'utf8' }))
    if (/\/(store|channels)$/.test(entry)) fs.rmSync(path.join(mupib.folder, entry), { recursive: true })
  await mupib.run('testnet up --detach')
}

/** Gives certificates and new tokens the longest life. */
async function makeLasting(mupib: CommandLine): Promise<void> {
  for (const member of ['bank', 'auditor'])
    await mupib.run(`authority renew ${member} --days ${lifeDays} --out .mupib/${member}/certificate.pem`)
  await mupib.run('testnet down')
  for (const vendor of ['vendor-1', 'vendor-2']) await renewVendor(mupib, vendor)
  configure(mupib, 'bank', { lifetime: longLife })
  configure(mupib, 'vendors/vendor-2', { checkTokens: false })
  await mupib.run('testnet up --detach')
}

/** Leaves alice with 83 tokens, 360 in her account and 5 of 50 payments made in a channel, and bob with a backup. */
async function trade(mupib: CommandLine): Promise<void> {
  await addUser(mupib, 'alice', 500, 100)
  await mupib.run('user pay --user alice --vendor vendor-1 --item tea --price 7')
  await mupib.run('user return --user alice --count 10')
  await mupib.run(`channel open --user alice --vendor vendor-1 --payments 50 --expires ${lifeDays}d --yes`)
  await mupib.run('channel pay --user alice --count 5')

  await addUser(mupib, 'bob', 100, 20)
  write(mupib, 'passphrase.txt', 'the passphrase of a test\n')
  await mupib.run('user backup bob-backup.json --user bob --passphrase-file passphrase.txt')
  // the backup does not know of this payment, so a restore has to learn of it from the network
  await mupib.run('user pay --user bob --vendor vendor-2 --item cake --price 4')
  await mupib.run('auditor flush')
}

/** Has three users cheat, and keeps a proof of each verdict, a trust file and all evidence. */
async function cheat(mupib: CommandLine): Promise<void> {
  write(mupib, 'cheats.csv', cheats)
  await mupib.run(`testnet run cheats.csv --proofs ${verifiable}`)
  await mupib.run('auditor flush')
  await mupib.run(`auditor trust mallory --out ${verifiable}/trust.json`)
  for (const [index, { id, kind }] of (await mupib.run<{ id: string; kind: string }[]>('evidence list')).entries())
    write(mupib, `${verifiable}/evidence-${index + 1}-${kind}.json`, await mupib.run(`evidence show ${id}`))
}

/** Asks for everything that later versions must still find. No answer may depend on the time or on a process. */
async function takeStock(mupib: CommandLine, more: readonly string[]): Promise<Answer[]> {
  const blocks = await mupib.run<{ tokens: { serial: string; verdict: string }[] }[]>('auditor blocks')
  const duplicate = blocks.flatMap(({ tokens }) => tokens).find(({ verdict }) => verdict === '10')!
  const files = fs.readdirSync(path.join(mupib.folder, verifiable)).sort()
  const books = await mupib.run<{ outstandingTokens: { publication: number }[] }>('bank books')
  const ofAlice = [0, 7, 99].map(index => `bank-${books.outstandingTokens[0]!.publication}-${index}`)
  const commands = [
    'bank accounts',
    'bank books',
    'bank statement alice',
    'auditor blocks',
    'auditor trust',
    'auditor books',
    'user balance --user alice',
    'user balance --user bob',
    'user history --user alice',
    'vendor sales --vendor vendor-1',
    'vendor sales --vendor vendor-2',
    'channel show --user alice',
    'evidence list',
    // spent, returned, unused, and spent twice
    ...[...ofAlice, duplicate.serial].map(serial => `token show ${serial}`),
    ...files.map(file => `verify ${verifiable}/${file} --genesis .mupib/genesis.json`),
    ...more,
  ]
  const answers: Answer[] = []
  for (const command of commands) answers.push({ command, output: await mupib.run(command) })
  return answers
}

/**
 * Makes the network in `.mupib` of the working folder and stops it. Returns the release's last answers about it.
 * `postgres` is the URL of an empty database.
 */
export async function playHistory(mupib: CommandLine, postgres: string): Promise<Pick<Stock, 'answers' | 'checks'>> {
  let answers: Answer[]
  try {
    await found(mupib)
    await makeLasting(mupib)
    await trade(mupib)
    await cheat(mupib)
    const more = await playLaterHistory(mupib, postgres)
    for (const file of ['cheats.csv', 'charter.json', 'issued', `${verifiable}/genesis.json`])
      fs.rmSync(path.join(mupib.folder, file), { recursive: true })
    answers = await takeStock(mupib, more)
  } finally {
    await mupib.run('testnet down')
  }
  return { answers, checks: await storeCopies(mupib, postgres) }
}
