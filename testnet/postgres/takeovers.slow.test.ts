// Bank and auditor as real processes on a real PostgreSQL, each with a standby, under purchases.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { mupib } from '../../cli/testing/programs.ts'
import { Connection } from '../../node/extensions/postgres/connection.ts'
import { getJson, getText } from '../../node/platform/http/exchange.ts'
import { networkLimits } from '../../node/platform/p2p/limits.ts'
import { isThorough } from '../../node/testing/thorough.ts'
import { eventually } from '../../node/testing/waiting.ts'
import { shopDuring } from '../load/crash/crash-payments.ts'
import { openNetworkClient } from '../load/network-client.ts'
import { killActor, killUnder, pauseActor, restartActor, resumeActor, stopActor } from '../network/control.ts'
import { editConfig } from '../network/folders.ts'
import { upNetwork } from '../network/network.ts'
import { processesOf } from '../network/process-table.ts'
import { openScratch } from '../network/scratch.ts'
import { SeededRandom } from '../shared/random.ts'
import { pause } from '../shared/waiting.ts'
import { failureLimitMs } from '../testing/networks.ts'
import { PostgresServer, postgresPrograms } from './server.ts'
import { addressOf, addSecondMachine, asStandby, isOwner, untilOwner } from './standbys.ts'

describe.skipIf(!postgresPrograms())('bank and auditor on PostgreSQL', () => {
  let server
  let scratch
  let network
  /** The two machines of the bank, and those of the auditor. */
  const pairs = []
  const ignore = () => {}
  const soon = check => eventually(check, failureLimitMs)
  const statusOf = machine => getJson('/status', addressOf(machine))

  beforeAll(async () => {
    ;[server, scratch] = [await PostgresServer.open(), await openScratch('takeovers')]
    network = await upNetwork(
      path.join(scratch.folder, 'net'),
      { validators: 1, vendors: 1, postgres: server.url },
      ignore,
    )
    for (const first of [network.files.bank, network.files.auditor]) {
      editConfig(first.configFile, () => ({ leaseMs: 2_000 }))
      await restartActor(first)
      pairs.push([first, await addSecondMachine(network.files, first)])
    }
  }, 2 * failureLimitMs)

  afterAll(async () => {
    await killUnder(scratch.folder)
    await network?.stop()
    await scratch.remove()
    server.close()
  })

  /** Does what systemd would, and returns owner and standby. On a busy machine, the two may have changed places. */
  const ready = pair =>
    soon(async () => {
      for (const machine of pair) if (processesOf(machine).length === 0) await restartActor(machine, asStandby)
      const at = (await Promise.all(pair.map(isOwner))).indexOf(true)
      expect(at).toBeGreaterThanOrEqual(0)
      expect((await statusOf(pair[1 - at])).state).toBe('standby')
      return [pair[at], pair[1 - at]]
    })

  /** Waits until the auditor has taken another payment, which needs wallet and till to have found it. */
  async function purchasesGoOn() {
    const taken = async () => (await openNetworkClient(network.files).auditor('GET', '/status')).payments
    const before = await soon(taken)
    await soon(async () => expect(await taken()).toBeGreaterThan(before))
  }

  const faults = [
    async (owner, standby) => {
      await killActor(owner)
      await untilOwner(standby, failureLimitMs)
    },
    async (owner, standby) => {
      await pauseActor(owner)
      const logged = fs.statSync(owner.logFile).size
      await untilOwner(standby, failureLimitMs)
      await purchasesGoOn()
      await resumeActor(owner)
      expect(await isOwner(owner)).toBe(false)
      await soon(() => expect(processesOf(owner)).toEqual([]))
      expect(String(fs.readFileSync(owner.logFile).subarray(logged))).toContain('"not_owner"')
    },
    async (owner, standby) => {
      await killActor(standby)
      await killActor(owner)
      for (const { folder } of [owner, standby]) fs.rmSync(path.join(folder, 'store'), { recursive: true })
      await restartActor(standby, asStandby)
      await untilOwner(standby, failureLimitMs)
    },
  ]

  async function crashPostgres() {
    const [[bank]] = await Promise.all(pairs.map(ready))
    await server.crash()
    const away = await soon(async () => {
      const status = await statusOf(bank)
      expect(status).toMatchObject({
        state: 'postgres_away',
        postgres: { reason: expect.stringMatching(/^PostgreSQL at/) },
      })
      return status
    })
    expect(JSON.stringify(away)).not.toContain(server.password)
    expect(await getText('/metrics', addressOf(bank))).toMatch(/^mupib_owner 0$[\s\S]*^mupib_postgres_up 0$/m)
    await server.start()
  }

  // In six takeovers, bank and auditor each suffer all three faults, and PostgreSQL crashes once.
  const takeovers = isThorough ? 30 : 6

  test('takeovers and crashes of PostgreSQL lose nothing, and the books hold', { timeout: 900_000 }, async () => {
    const random = new SeededRandom(1)
    const result = await shopDuring(
      network.files,
      { seed: 1, users: 1 },
      ignore,
      new AbortController().signal,
      async () => {
        for (let takeover = 0; takeover < takeovers; takeover++) {
          const machines = await ready(pairs[takeover % 2])
          await pause(random.between(0, 200))
          await faults[takeover % 3](...machines)
          if (takeover % 6 === 5) await crashPostgres()
          await Promise.all(pairs.map(ready))
          await purchasesGoOn()
        }
        // the books are read by commands in the first machines' folders
        for (const pair of pairs) {
          await ready(pair)
          await stopActor(pair[1])
          await untilOwner(pair[0], failureLimitMs)
        }
      },
    )
    expect(result.faults).toEqual([])
    expect(result.purchases).toBeGreaterThan(takeovers)
    for (const { logFile } of pairs.flat()) expect(fs.readFileSync(logFile, 'utf8')).not.toContain(server.password)
  })

  test("a wallet's page can tell owner from standby, and read the metrics of neither", async () => {
    const isOpen = async (machine, method, page) =>
      (await fetch(addressOf(machine) + page, { method })).headers.has('access-control-allow-origin')
    for (const machine of await ready(pairs[0])) {
      const asked = [
        isOpen(machine, 'GET', '/health'),
        isOpen(machine, 'OPTIONS', '/account'),
        isOpen(machine, 'GET', '/metrics'),
      ]
      expect(await Promise.all(asked)).toEqual([true, true, false])
    }
  })

  test("a command on the standby's machine takes nothing over", async () => {
    const [owner, standby] = await ready(pairs[0])
    const accounts = () => mupib('bank', 'accounts', '--dir', standby.folder)
    expect((await accounts()).errors).toContain('only a standby')
    await stopActor(standby)
    expect((await accounts()).errors).toContain('"not_owner"')
    // An owner that was taken over exits, and nothing restarts it here.
    await untilOwner(owner, failureLimitMs)
  })

  test.for([0, 1])('a former owner that cannot reach PostgreSQL leaves the validators alone (pair %i)', async at => {
    const [first, second] = pairs[at]
    const admin = new Connection({ url: server.url, leaseMs: 0 })
    onTestFinished(() => admin.close())
    const login = first.name
    await admin.query(`CREATE ROLE ${login} LOGIN SUPERUSER PASSWORD '${server.password}'`)
    await stopActor(second)
    editConfig(first.configFile, () => ({ postgres: server.url.replace('//mupib', `//${login}`) }))
    await restartActor(first)
    editConfig(first.configFile, () => ({ postgres: server.url }))
    await restartActor(second, asStandby)
    await admin.query(`ALTER ROLE ${login} NOLOGIN`)
    await admin.query('SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = $1', [login])
    await untilOwner(second, failureLimitMs)
    const logged = fs.statSync(second.logFile).size
    await pause(3 * networkLimits.redialCapMs)
    expect(String(fs.readFileSync(second.logFile).subarray(logged))).not.toContain('validator_down')
  })

  test('the store moves out and in again with its books', async () => {
    const [first, second] = pairs[0]
    const run = async (...args) => {
      const { exitCode, output, errors } = await mupib(...args, '--dir', first.folder)
      expect([exitCode, output + errors]).toEqual([0, expect.not.stringContaining(server.password)])
      return JSON.parse(output)
    }
    for (const machine of [...pairs[1].toReversed(), second, first]) await stopActor(machine)
    const books = await run('bank', 'accounts', '--offline')
    await run('postgres', 'export')
    expect(fs.readFileSync(first.configFile, 'utf8')).not.toContain('postgres')
    expect(await run('bank', 'accounts', '--offline')).toEqual(books)
    editConfig(first.configFile, () => ({ postgres: server.url }))
    await run('postgres', 'import')
    fs.rmSync(path.join(first.folder, 'store'), { recursive: true })
    expect(await run('bank', 'accounts', '--offline')).toEqual(books)
  })
})
