// Types the daily round of docs/operating/bank.md on a local network, and kills the bank and the commands in between.
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { promisify } from 'node:util'
import { expect, it, onTestFinished } from 'vitest'
import { bankIban, camtOf, closingOf, senderIban } from '../../cli/bank/wires/testing/statements.ts'
import { openVendorHome, openVendorService } from '../../node/extensions/till.ts'
import { askingAt } from '../../node/party/renewal.ts'
import { until } from '../../node/testing/waiting.ts'
import { toHex } from '../../proto/bytes.ts'
import { apply, meetBank } from '../../proto/joining/applicant.ts'
import { nameOfKey } from '../../proto/joining/payment-reference.ts'
import { keyOf } from '../../proto/testing/fixtures.ts'
import { killActor, restartActor } from '../network/control.ts'
import { editConfig } from '../network/folders.ts'
import { upNetwork } from '../network/network.ts'
import { PostgresServer, postgresPrograms } from '../postgres/server.ts'
import { programFile } from '../shared/run-program.ts'
import { commandsUnder } from './testing/sections.ts'

/** Kills its process in the middle of the certificates. A kill from outside could come after the last one. */
const dying = `
  import fs from 'node:fs'
  import { syncBuiltinESMExports } from 'node:module'
  const { renameSync } = fs
  let count = 0
  fs.renameSync = (from, to) => {
    renameSync(from, to)
    if (to.includes('authority/users/') && ++count === 50) process.kill(process.pid, 'SIGKILL')
  }
  syncBuiltinESMExports()`

const commandsOf = heading => commandsUnder('docs/operating/bank.md', heading)

/** So many others apply too, so that a kill hits the middle of a batch. */
const crowd = 100

async function applyAsCrowd(url) {
  const ask = askingAt(url, 60_000)
  const bank = await meetBank(ask, undefined)
  const credits = []
  for (let number = 0; number < crowd; number++) {
    const key = keyOf(`applicant ${number}`)
    const name = nameOfKey(bank.network, 'user', toHex(key.publicKey))
    const { transfer } = await apply(ask, bank, { purpose: 'join', role: 'user', name }, key)
    credits.push({ amount: 1, text: transfer.reference })
  }
  return credits
}

async function openNetwork(store) {
  const cwd = fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-round-'))
  onTestFinished(() => fs.rmSync(cwd, { recursive: true }))
  const postgres = store === 'PostgreSQL' ? await PostgresServer.open() : undefined
  onTestFinished(() => postgres?.close())
  const options = { validators: 1, vendors: 0, iban: bankIban, denominations: true, postgres: postgres?.url }
  const network = await upNetwork(path.join(cwd, '.mupib'), options, () => {})
  onTestFinished(() => network.stop())
  fs.mkdirSync(path.join(cwd, 'kept'))
  const { bank } = network.files
  editConfig(bank.configFile, () => ({ namesPerIban: crowd + 1, ...(postgres && { leaseMs: 2_000 }) }))
  const env = { ...process.env, BANK: network.report.bank.http }
  // The operator would confirm the payouts at a terminal.
  const script = command => [
    '-c',
    `exec "${process.execPath}" "${programFile}" ${command.slice('mupib '.length)} --yes`,
  ]
  const type = async command => JSON.parse((await promisify(execFile)('bash', script(command), { cwd, env })).stdout)
  const last = { closing: 0 }
  const booked = []
  return {
    booked,
    cwd,
    env,
    bank,
    type,
    start: (command, more = {}) => spawn('bash', script(command), { cwd, env: { ...env, ...more }, stdio: 'ignore' }),
    async typeAll(commands) {
      const results = []
      for (const command of commands) results.push(await type(command))
      return results
    },
    async crashBank() {
      await killActor(bank)
      await restartActor(bank)
    },
    beginDay(DAY, entries, more = {}) {
      const statement = { id: DAY, date: DAY, opening: last.closing, entries }
      last.closing = closingOf(statement)
      booked.push(...entries.map(entry => ({ ...entry, date: DAY })))
      fs.writeFileSync(path.join(cwd, `kept/statement-${DAY}.xml`), camtOf([statement]))
      Object.assign(env, { DAY, VENDOR: '', ...more })
    },
  }
}

const stores = postgresPrograms() ? ['LevelDB', 'PostgreSQL'] : ['LevelDB']

it.for(stores)(
  "the daily round leads from a stranger's join to a vendor's payout, in %s",
  { timeout: 600_000 },
  async store => {
    const { cwd, env, bank, type, typeAll, start, crashBank, beginDay, booked } = await openNetwork(store)
    const [ann, shop] = await typeAll(commandsOf('Customers apply'))
    const others = await applyAsCrowd(env.BANK)
    await crashBank()

    const daily = commandsOf('Every day')
    const [importing, listing, certifying, admitting, ...closing] = daily
    beginDay('2027-01-04', [{ amount: 2_000, text: ann.reference }, ...others], { VENDOR: shop.reference })
    await typeAll([importing, listing])
    const authority = start(certifying, { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(dying)}` })
    expect(await once(authority, 'exit')).toEqual([null, 'SIGKILL'])
    expect(await type(certifying)).toMatchObject({ users: crowd + 1, vendors: ['shop'], skipped: [] })
    const interrupted = once(start(admitting), 'exit')
    await until(() => /account_opened.*"user-/.test(fs.readFileSync(bank.logFile, 'utf8')), 60_000)
    await crashBank()
    await interrupted
    const [admitted, unmatched, , books] = await typeAll([admitting, ...closing])
    expect([admitted.opened + admitted.known, admitted.skipped, unmatched]).toEqual([crowd + 2, [], []])
    expect(books.realAccount).toMatchObject({ closingBalance: String(2_000 + crowd) })

    await typeAll(commandsOf('Customers finish'))
    editConfig(path.join(cwd, 'shop', 'config.json'), () => ({ prices: { tea: '500' } }))
    const till = await openVendorService(openVendorHome(path.join(cwd, 'shop')), {})
    onTestFinished(() => till.server.close().then(till.close))
    const url = await till.server.listen({ host: '127.0.0.1', port: 0 })
    await typeAll([`mupib user pay --vendor shop@${url} --item tea --price 500 --dir ann`, 'mupib auditor flush'])

    env.FIRST = ann.reference
    const [replacing, ...byHand] = commandsOf('A device is lost')
    beginDay('2027-01-05', [{ amount: 1, text: (await type(replacing)).reference }])
    const [, { replacements }, , , , payout] = await typeAll(daily)
    // The shop has sold for 5 EUR, of which the auditor keeps a fifth, and 1 EUR is its reserve.
    expect(payout.payouts).toMatchObject([{ name: 'shop', amount: '300', iban: senderIban, state: 'pending' }])
    await crashBank()
    expect(await type(closing[1])).toMatchObject({ repeated: true, total: '300' })
    expect(replacements).toMatchObject([{ name: ann.name, isConfirmed: true }])
    Object.assign(env, { NAME: ann.name, KEY: replacements[0].key })
    expect((await typeAll([...byHand, replacing])).slice(-2)).toMatchObject([
      { balance: '1501' },
      { state: 'admitted' },
    ])

    beginDay('2027-01-06', [{ amount: -300, endToEndId: payout.payouts[0].id }], { LAST: '2027-01-05' })
    const [, next, last] = await typeAll([importing, ...closing.slice(1)])
    expect([next.payouts, last.check.holds]).toEqual([[], true])
    const month = { id: 'month', from: '2027-01-04', date: env.DAY, opening: 0, entries: booked }
    fs.writeFileSync(path.join(cwd, `kept/month-${env.DAY}.xml`), camtOf([month]))
    expect(await typeAll(commandsOf('Every month'))).toMatchObject([{ statements: [{ repeated: true }] }, []])
    expect(await type('mupib bank payouts 2027-01-05')).toMatchObject([{ state: 'paid' }])
    expect(
      fs.readdirSync(path.join(cwd, '.mupib/authority/users', ann.name)).filter(name => name.endsWith('.pem')),
    ).toHaveLength(2)
  },
)
