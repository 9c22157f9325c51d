// The alert rules and the dashboard of docs/operating/monitoring/, on a real Prometheus that scrapes a real network.
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import * as fs from 'node:fs'
import * as path from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { mupib } from '../cli/testing/programs.ts'
import { getText } from '../node/platform/http/exchange.ts'
import { eventually } from '../node/testing/waiting.ts'
import { killUnder, restartActor, stopActor } from './network/control.ts'
import { editConfig } from './network/folders.ts'
import { upNetwork } from './network/network.ts'
import { reservePorts } from './network/port-blocks.ts'
import { openScratch } from './network/scratch.ts'
import { PostgresServer, postgresPrograms } from './postgres/server.ts'
import { addressOf, addSecondMachine, asStandby } from './postgres/standbys.ts'
import { failureLimitMs } from './testing/networks.ts'

const shipped = 'docs/operating/monitoring'
const read = (name: string): string => fs.readFileSync(path.join(shipped, name), 'utf8')
const alertsIn = (text: string, field: string): string[] => [
  ...new Set([...text.matchAll(new RegExp(`${field}: (\\w+)`, 'g'))].map(match => match[1]!)),
]
const hasPrometheus = spawnSync('promtool', ['--version']).status === 0

function promtool(args: readonly string[], input?: string): void {
  const { status, stdout, stderr } = spawnSync('promtool', args, { cwd: shipped, input, encoding: 'utf8' })
  expect(status, stdout + stderr).toBe(0)
}

test('every alert has a test, and links to a heading of the manual', () => {
  const alerts = alertsIn(read('alerts.yml'), '- alert')
  expect(alertsIn(read('alerts.test.yml'), 'alertname')).toEqual(alerts)
  // manual/references.test.ts checks that the headings exist.
  expect(read('alerts.yml').match(/runbook_url: docs\/.+\.md#.+/g)).toHaveLength(alerts.length)
})

test('each secret has a job of its own, and the job of the validators has none', () => {
  const { scrape_configs: jobs } = parse(read('prometheus.yml').replaceAll('# authorization', 'authorization'))
  expect(jobs.map(job => [job.file_sd_configs[0].files, job.authorization?.credentials_file])).toEqual([
    [['targets.json'], undefined],
    [['bank.json'], 'bank.token'],
    [['auditor.json'], 'auditor.token'],
  ])
})

test.skipIf(!hasPrometheus)('promtool accepts the configuration, and the rules pass their tests', () => {
  promtool(['check', 'config', 'prometheus.yml'])
  promtool(['test', 'rules', 'alerts.test.yml'])
})

describe.skipIf(!hasPrometheus || !postgresPrograms())('Prometheus beside a network', () => {
  let postgres
  let scratch
  let network
  let prometheus
  let base = ''
  let addresses: string[] = []
  const soon = check => eventually(check, failureLimitMs, 250)

  async function ask(route: string, query: Record<string, string | number> = {}) {
    const reply = await (await fetch(`${base}/api/v1/${route}?${new URLSearchParams(query)}`)).json()
    expect(reply, JSON.stringify(query)).toMatchObject({ status: 'success' })
    return reply.data
  }

  const valuesOf = async (query: string): Promise<number[]> =>
    (await ask('query', { query })).result.map(({ value }) => Number(value[1]))

  const writeToken = (folder: string, party: string, name = 'metrics.token') =>
    fs.writeFileSync(path.join(folder, name), `${party.repeat(8)}\n`)

  /** Starts Prometheus with the shipped configuration, but quicker. */
  async function startPrometheus(folder: string, lists: Record<string, string[]>): Promise<void> {
    fs.cpSync(shipped, folder, { recursive: true })
    fs.writeFileSync(
      path.join(folder, 'prometheus.yml'),
      read('prometheus.yml').replaceAll('15s', '2s').replaceAll('# authorization', 'authorization'),
    )
    for (const party of ['bank', 'auditor']) writeToken(folder, party, `${party}.token`)
    for (const [name, urls] of Object.entries(lists))
      fs.writeFileSync(
        path.join(folder, `${name}.json`),
        JSON.stringify([{ targets: urls.map(url => new URL(url).host) }]),
      )
    const listen = `127.0.0.1:${(await reservePorts(network.files.dir, 1))[0]}`
    const flags = ['--config.file=prometheus.yml', '--storage.tsdb.path=data', `--web.listen-address=${listen}`]
    prometheus = spawn('prometheus', flags, { cwd: folder, stdio: 'ignore' })
    base = `http://${listen}`
  }

  beforeAll(async () => {
    ;[postgres, scratch] = [await PostgresServer.open(), await openScratch('monitoring')]
    // The budget is small, so that what a purchase spends of it shows for minutes.
    const options = { validators: 2, vendors: 1, postgres: postgres.url, clientBytesPerDay: 2 ** 24 }
    network = await upNetwork(path.join(scratch.folder, 'net'), options, () => {})
    const { files } = network
    editConfig(files.auditor.configFile, () => ({ limits: { banks: { bank: '1000' } } }))
    for (const actor of [files.bank, files.auditor]) {
      writeToken(actor.folder, actor.name)
      await restartActor(actor)
    }
    const standby = await addSecondMachine(files, files.bank)
    writeToken(standby.folder, 'bank')
    await restartActor(standby, asStandby)
    const lists = {
      targets: [...files.validators, ...files.vendors].map(addressOf),
      bank: [files.bank, standby].map(addressOf),
      auditor: [addressOf(files.auditor)],
    }
    addresses = Object.values(lists).flat()
    await startPrometheus(path.join(scratch.folder, 'prometheus'), lists)
    for (const command of [
      'user create alice',
      'bank open alice',
      'bank deposit alice 500',
      'user withdraw --user alice --count 100',
      'user pay --user alice --vendor vendor-1 --item tea --price 10',
      'auditor flush',
    ])
      expect(await mupib(...command.split(' '), '--dir', files.dir), command).toMatchObject({ exitCode: 0 })
    await soon(async () => expect(await valuesOf('up{job="mupib"}')).toEqual(addresses.map(() => 1)))
  }, 5 * failureLimitMs)

  afterAll(async () => {
    if (prometheus?.kill()) await once(prometheus, 'exit')
    await killUnder(scratch.folder)
    await network?.stop()
    await scratch.remove()
    postgres.close()
  })

  test("every process's metrics pass Prometheus' checker, and show the purchase", async () => {
    for (const address of addresses) promtool(['check', 'metrics'], await getText('/metrics', address))
    expect(await getText('/metrics', addressOf(network.files.bank))).not.toContain('mupib_bank_liabilities')
    await soon(async () => {
      expect(await valuesOf('mupib_auditor_approved_total')).toEqual([1])
      expect(await valuesOf('mupib_bank_liabilities{to="tokens"}')).toEqual([90])
      expect(await valuesOf('sort(mupib_owner and on (instance) mupib_info{name="bank"})')).toEqual([0, 1])
    })
  })

  test('every query of the dashboard has data', async () => {
    const queries = JSON.parse(read('dashboard.json')).panels.flatMap(({ targets = [] }) => targets)
    expect(queries.length).toBeGreaterThan(25)
    for (const { expr, legendFormat = '' } of queries) {
      const query = expr.replaceAll('$job', 'mupib').replaceAll('$__rate_interval', '1m')
      await soon(async () => {
        const end = Date.now() / 1_000
        const { result } = await ask('query_range', { query, start: end - 300, end, step: 2 })
        expect(result.length, query).toBeGreaterThan(0)
        for (const [, label] of legendFormat.matchAll(/{{(\w+)}}/g))
          expect(result[0].metric, query).toHaveProperty(label)
      })
    }
  })

  test('the alerts use only metrics that exist, and notice a missing standby and a stopped till', async () => {
    const known = await ask('label/__name__/values')
    // This network has no TLS; node/platform/http/tls.test.ts checks that metric.
    for (const [name] of read('alerts.yml').matchAll(/\bmupib_(?!tls_)\w+/g)) expect(known).toContain(name)
    const [till] = network.files.vendors
    await stopActor(till)
    await soon(async () => {
      const rules = (await ask('rules')).groups.flatMap(group => group.rules)
      expect(rules.filter(({ health }) => health !== 'ok')).toEqual([])
      const about = (name: string) => rules.find(rule => rule.name === name).alerts.map(({ labels }) => labels)
      expect(about('MupibDown')).toMatchObject([{ instance: new URL(addressOf(till)).host }])
      expect(about('MupibNoStandby')).toMatchObject([{ name: 'auditor' }])
      for (const quiet of ['MupibNoOwner', 'MupibAmountsHidden', 'MupibLedgerUnreachable', 'MupibValidatorLinksLost'])
        expect(about(quiet), quiet).toEqual([])
    })
  })
})
