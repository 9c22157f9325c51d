// Real services over the years: what they keep for a call, and what they say when a certificate ends, the ledger is away,
// a host has moved or an old file is damaged.
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import * as fs from 'node:fs'
import * as path from 'node:path'
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest'
import { readCertificateFile } from '../../node/party/party-home.ts'
import { readGenesis } from '../../node/platform/runtime/network-files.ts'
import { readRunFile } from '../../node/platform/runtime/run-file.ts'
import { openLevelDatabase } from '../../node/platform/storage/level-database.ts'
import { verifyStoreFiles } from '../../node/platform/storage/leveldb-files.ts'
import { storeLimits } from '../../node/platform/storage/limits.ts'
import { eventually } from '../../node/testing/waiting.ts'
import { bytesOfHex, toHex } from '../../proto/bytes.ts'
import { genesisHash } from '../../proto/genesis.ts'
import { programFile, runToEnd } from '../shared/run-program.ts'
import { failureLimitMs } from '../testing/networks.ts'
import { clockArguments, setClock } from './clock/clock.ts'
import { killUnder, restartActor, stopActor } from './control.ts'
import { upNetwork } from './network.ts'
import { openScratch } from './scratch.ts'

const timeout = 4 * failureLimitMs
let scratch
let network
let files

beforeEach(async () => {
  scratch = await openScratch('health')
  network = await upNetwork(path.join(scratch.folder, 'net'), { validators: 1, vendors: 1 }, () => {})
  files = network.files
}, timeout)

afterEach(async () => {
  await killUnder(scratch.folder)
  await network.stop()
  await scratch.remove()
})

const soon = check => eventually(check, failureLimitMs, 200)
const addressOf = actor => readRunFile(actor.runFile)!.http
const codesAt = (base: string, ...routes: string[]) =>
  Promise.all(routes.map(async route => (await fetch(base + route, { headers: { connection: 'close' } })).status))
const logOf = actor => fs.readFileSync(actor.logFile, 'utf8')

/** Runs a command by the bank's clock. */
const attempt = (command: string) =>
  runToEnd(process.execPath, [...clockArguments(files.bank), programFile, ...command.split(' '), '--dir', files.dir], {
    cwd: files.dir,
  })

async function mupib(...commands: string[]): Promise<void> {
  for (const command of commands) {
    const { exitCode, output, errors } = await attempt(command)
    expect(exitCode, `${command}: ${output}${errors}`).toBe(0)
  }
}

const openAlice = () => mupib('user create alice', 'bank open alice', 'bank deposit alice 500')
const withdraw = 'user withdraw --user alice --count 10'
const pay = 'user pay --user alice --vendor vendor-1 --item tea --price 3'

test('services announce the end of their certificates, fail /health after it, and take new ones as they run', {
  timeout,
}, async () => {
  const services = [files.bank, files.auditor, ...files.vendors]
  const certificateFile = actor => path.join(actor.folder, 'certificate.pem')
  const { notAfter } = readCertificateFile(certificateFile(files.bank)).facts
  const setClocks = (time: number): void => {
    for (const actor of [...files.validators, ...services]) setClock(actor, { offsetMs: time - Date.now() })
  }
  const pids = () => services.map(({ runFile }) => readRunFile(runFile)?.pid)
  const before = pids()

  setClocks(notAfter - 3_600_000)
  await openAlice()
  // The payment stays in the auditor's queue while its certificate ends.
  await mupib(withdraw, pay)
  for (const service of services) {
    await soon(() => expect(logOf(service)).toContain('"event":"certificate_ending"'))
    expect(await codesAt(addressOf(service), '/alive', '/health')).toEqual([200, 200])
  }

  setClocks(notAfter + 60_000)
  for (const service of services) {
    await soon(() => expect(logOf(service)).toContain('"event":"certificate_expired"'))
    expect(await codesAt(addressOf(service), '/alive', '/health')).toEqual([200, 503])
    expect(await (await fetch(`${addressOf(service)}/status`)).json()).toMatchObject({ state: 'certificate_expired' })
  }

  // Another party's certificate is not taken.
  const [till] = files.vendors
  const publicKey = toHex(readCertificateFile(certificateFile(till)).facts.publicKey)
  await mupib(`authority renew auditor --out ${certificateFile(files.auditor)}`)
  fs.copyFileSync(certificateFile(files.auditor), certificateFile(till))
  await soon(() => expect(logOf(till)).toContain('"event":"certificate_not_taken"'))

  await mupib(
    `authority renew bank --out ${certificateFile(files.bank)}`,
    `authority issue vendor-1 --role vendor --public-key ${publicKey} --out renewed`,
  )
  fs.copyFileSync(path.join(files.dir, 'renewed/certificate.pem'), certificateFile(till))
  for (const service of services)
    await soon(async () => expect(await codesAt(addressOf(service), '/health')).toEqual([200]))
  await mupib(withdraw, pay, 'auditor flush', 'auditor books --reconcile')
  expect(pids()).toEqual(before)
})

const canBeInit = spawnSync('unshare', ['--pid', '--fork', 'true']).status === 0

test('a bank that waits for the ledger is alive and not healthy, and stops at once', { timeout }, async () => {
  await openAlice()
  const [validator] = files.validators
  const base = addressOf(files.bank)
  await stopActor(validator)
  await stopActor(files.bank)
  // a wallet cannot tell a stopped bank from one with a new name
  expect((await attempt(withdraw)).errors).toMatch(/"unreachable".*mupib user join .*NEW-URL/)

  const start = async (...wrapper: string[]) => {
    const [file, ...words] = [...wrapper, process.execPath, programFile, ...files.bank.command]
    const child = spawn(file, words, { cwd: files.dir, stdio: 'ignore' })
    onTestFinished(() => void child.kill('SIGKILL'))
    await soon(async () => expect(await codesAt(base, '/alive', '/health', '/status')).toEqual([200, 503, 503]))
    return child
  }
  if (canBeInit) {
    const outer = await start('unshare', '--pid', '--fork', '--kill-child')
    process.kill(Number(spawnSync('pgrep', ['-P', String(outer.pid)]).stdout), 'SIGTERM')
    expect(await once(outer, 'exit')).toEqual([143, null])
  }
  await start()
  expect(await (await fetch(`${base}/metrics`)).text()).toContain('mupib_state{state="starting"} 1')
  expect((await attempt(withdraw)).errors).toContain('still starting')
  await restartActor(validator)
  await soon(async () => expect(await codesAt(base, '/alive', '/health', '/status')).toEqual([200, 200, 200]))
  await mupib(withdraw)
})

test('a service with an old damaged file starts, stops with store_corrupt, and starts no more', {
  timeout,
}, async () => {
  const options = { genesisHash: bytesOfHex(genesisHash(readGenesis(files.genesisFile))) }
  const mark = Buffer.from('an old row')
  for (const actor of [files.bank, ...files.vendors, ...files.validators]) {
    await stopActor(actor)
    const store = path.join(actor.folder, 'store')
    const database = await openLevelDatabase(store, options)
    for (let at = 0; at < 120; at++) {
      const value = Buffer.alloc(2 ** 20, mark)
      await database.write([{ type: 'put', key: Uint8Array.of(0xf0, at), value }])
    }
    await database.close()
    // A compaction may have moved any row into a new file, so choose among the files that a start leaves for later.
    const later: string[] = []
    await verifyStoreFiles(store, storeLimits.bytesVerifiedBeforeServing, ({ file }) =>
      later.push(path.join(store, file)),
    )
    const file = later.find(table => fs.readFileSync(table).includes(mark))!
    const bytes = fs.readFileSync(file)
    fs.writeFileSync(file, bytes.fill(0, bytes.indexOf(mark), bytes.indexOf(mark) + 1))

    const serve = () => runToEnd(process.execPath, [programFile, ...actor.command], { cwd: files.dir })
    // The second start names the link that the first has left.
    expect((await serve()).errors, actor.name).toMatch(/store_corrupt.*is damaged: \d+\.ldb/)
    expect((await serve()).errors, actor.name).toMatch(/store_corrupt.*is damaged: unverified/)
    fs.rmSync(store, { recursive: true })
  }
})
