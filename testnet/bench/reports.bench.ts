// Measures what answers cost after many sales. It makes one purchase on a local network, stops the services, copies that
// sale into their stores so many times, and asks the restarted services. Gives each service's processor time for a
// command, and its slowest reply to a probe meanwhile. Needs Linux.
// Run: node testnet/bench/reports.bench.ts 20000 200000

import { spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { AuditorContext, type Change } from '../../node/auditor/context.ts'
import { openAuditorHome } from '../../node/auditor/home.ts'
import { saleBooking } from '../../node/auditor/settlement/journal.ts'
import { depositEvent } from '../../node/bank/accounts/accounts.ts'
import { openBankHome } from '../../node/bank/home.ts'
import { auditorExtensions } from '../../node/extensions/auditor.ts'
import { withStore } from '../../node/extensions/bank.ts'
import { openVendorHome } from '../../node/extensions/till.ts'
import { runningService } from '../../node/party/party-home.ts'
import { openPartyStore } from '../../node/party/party-store.ts'
import { openLevelDatabase } from '../../node/platform/storage/level-database.ts'
import { vendorFolder } from '../../node/till/home.ts'
import { VendorStore } from '../../node/till/store.ts'
import { bytesOfHex } from '../../proto/bytes.ts'
import { createAmount } from '../../proto/money.ts'
import { killActor, restartActor } from '../network/control.ts'
import { upNetwork } from '../network/network.ts'
import { programFile } from '../shared/run-program.ts'

const atOnce = 1_000
const vendor = 'vendor-1'
const digests = (): string[] => Array.from({ length: atOnce }, () => randomBytes(32).toString('hex'))

/** Adds `atOnce` sales `times` times to each store. The bank gets as many deposits on the vendor's account. */
async function fill(dir: string, times: number): Promise<void> {
  const home = openVendorHome(dir, vendor)
  const till = new VendorStore(await openLevelDatabase(home.store, { genesisHash: bytesOfHex(home.network) }))
  const auditor = new AuditorContext(
    openAuditorHome(dir),
    await openPartyStore(openAuditorHome(dir), { extensions: auditorExtensions }),
    () => {},
  )
  await auditor.journal.load()
  const sale = (await till.newest(1))[0]!
  const [presented, settled] = [auditor.store.payments.presented(sale.digest)!, auditor.money.settlement(sale.digest)!]
  // A till would replay recent transfers to the restarted bank, and that would count as the cost of the answers.
  const old = { ...sale, takenAt: 1, transfer: undefined }
  const earlier = { ...presented, payment: { ...presented.payment, time: Date.now() - 86_400_000 } }
  const rowsOf = (payload: string): Change['operations'] => [
    ...auditor.store.payments.putPresented(payload, earlier, 'auditor'),
    auditor.money.putSettlement({ ...settled, payload }),
    saleBooking({ ...settled, payload }),
  ]
  await withStore(openBankHome(dir), async bank => {
    const account = bank.accounts.accountNamed('vendor', vendor)!
    for (let [time, number] = [0, sale.number]; time < times; time++) {
      const [payments, draft] = [digests(), bank.draft()]
      await Promise.all(payments.map(digest => till.putSale({ ...old, digest, number: ++number })))
      const events = payments.map(payment => till.events.append({ payment, time: Date.now() }))
      await till.database.write(events)
      await auditor.write([{ operations: payments.flatMap(rowsOf) }])
      for (const reference of payments)
        draft.mustPost(depositEvent({ reference, time: Date.now(), amount: createAmount(1n) }, account))
      await bank.write(draft.operations)
    }
  })
  await Promise.all([till.close(), auditor.store.close()])
}

async function mupib(dir: string, command: string): Promise<void> {
  const words = [programFile, ...command.split(' '), '--dir', dir, '--quiet']
  const [code] = await once(spawn(process.execPath, words, { stdio: ['ignore', 'ignore', 'inherit'] }), 'exit')
  if (code !== 0) throw new Error(`"${command}" ended with ${code}`)
}

/** Returns the processor time of a process's main thread, in milliseconds. */
const usedBy = (pid: number): number => Number(fs.readFileSync(`/proc/${pid}/schedstat`, 'utf8').split(' ')[0]) / 1e6

/** Only a long command is probed, because the probes cost the service time too. */
async function measure(dir: string, command: string, isLong: boolean): Promise<string> {
  const role = command.split(' ')[0] as 'bank' | 'auditor' | 'vendor'
  const { pid, http } =
    role === 'vendor' ? runningService(dir, role, vendorFolder(vendor))! : runningService(dir, role)!
  const before = usedBy(pid)
  let [isDone, slowest] = [!isLong, 0]
  const running = mupib(dir, role === 'vendor' ? `${command} --vendor ${vendor}` : command).finally(() => {
    isDone = true
  })
  while (!isDone) {
    const begun = performance.now()
    await (await fetch(`${http}/health`)).text()
    slowest = Math.max(slowest, performance.now() - begun)
    await pause(50)
  }
  await running
  return `${Math.round(usedBy(pid) - before)} ms${isLong ? `, probe ${Math.round(slowest)} ms` : ''}`
}

const dir = join(fs.mkdtempSync(join(tmpdir(), 'mupib-reports-')), 'net')
const network = await upNetwork(dir, { validators: 1, vendors: 1 }, () => {})
try {
  const buy = async (): Promise<void> => {
    await mupib(dir, `user pay --user alice --vendor ${vendor} --item tea --price 5`)
    await mupib(dir, 'auditor flush')
  }
  for (const command of [
    'user create alice',
    'bank open alice',
    'bank deposit alice 99',
    'user withdraw --user alice --count 99',
  ])
    await mupib(dir, command)
  await buy()
  const services = [network.files.bank, network.files.auditor, ...network.files.vendors]
  const results: Record<string, Record<number, string>> = {}
  let filled = 0
  for (const sales of process.argv.slice(2).map(Number)) {
    for (const service of services) await killActor(service)
    await fill(dir, (sales - filled) / atOnce)
    filled = sales
    for (const service of services) await restartActor(service)
    const recent = `--from ${new Date().toISOString()}`
    await buy()
    const short = [
      ...[`vendor statement ${recent}`, 'vendor sales --limit 10', `vendor events --from ${sales}`],
      ...['auditor books', 'auditor books --from 2020-01-01', `auditor books ${recent} --journal csv`],
      ...[`auditor payments --user alice ${recent}`, `auditor payments --vendor ${vendor} ${recent}`],
      `bank books ${recent} --journal csv`,
    ]
    const long = ['vendor sales', 'auditor books --journal hledger', 'bank books --journal csv']
    for (const command of [...short, ...long]) {
      const name = command.replace(recent, '--from NOW').replace(String(sales), 'LAST')
      results[name] = { ...results[name], [sales]: await measure(dir, command, long.includes(command)) }
    }
  }
  console.table(results)
} finally {
  await network.stop()
  fs.rmSync(join(dir, '..'), { recursive: true })
}
