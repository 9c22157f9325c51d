// A local network that is broken, changed and restarted by commands: faults hold until they are ended, and its report has them.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { eventually } from '../../../node/testing/waiting.ts'
import { buildReport } from '../../experiments/report/build.ts'
import { runningNetwork } from '../../experiments/report/running.ts'
import { runProgram } from '../../shared/run-program.ts'
import { failureLimitMs } from '../../testing/networks.ts'
import { stopNetwork } from '../control.ts'
import { FaultProxyClient } from '../fault-proxy/client.ts'
import { openNetwork } from '../folders.ts'
import { reservePorts } from '../port-blocks.ts'
import { openScratch, type Scratch } from '../scratch.ts'
import { networkStatus } from '../status.ts'

vi.setConfig({ testTimeout: 3 * failureLimitMs, hookTimeout: 2 * failureLimitMs })

let scratch: Scratch
let dir: string
let basePort: number

async function testnet(line: string) {
  const { exitCode, output, errors } = await runProgram(['testnet', ...line.split(' '), '--dir', dir])
  expect(exitCode, errors).toBe(0)
  return { ...JSON.parse(output), errors }
}

const status = () => networkStatus(openNetwork(dir))
const until = (name: string, state: string) =>
  eventually(
    async () => expect((await status()).validators.find(one => one.name === name)!.state).toBe(state),
    failureLimitMs,
    200,
  )

async function report() {
  const { manifest, run } = await runningNetwork(openNetwork(dir))
  return buildReport(manifest, run, '', { isByHand: true })
}

beforeAll(async () => {
  scratch = await openScratch('by-hand')
  dir = path.join(scratch.folder, 'net')
  // Three validators, a fourth and two vendors fit into one block of ports.
  basePort = (await reservePorts(dir, 31))[0]!
  // The network must start although its processes, in their own folder, would find neither of these preloads.
  vi.stubEnv('NODE_OPTIONS', '--require ./package.json --import=yaml')
  await testnet(`up --detach --validators 3 --vendors 0 --base-port ${basePort}`).finally(() => vi.unstubAllEnvs())
})

afterAll(async () => {
  await stopNetwork(openNetwork(dir))
  await scratch.remove()
})

test('faults of links outlast each other and a restart of the relay', async () => {
  await testnet('delay 20ms')
  await testnet('partition v1,v2/v3')
  await until('v3', 'stalled')
  expect((await testnet('partition v1/v2,v3')).groups).toEqual([['v1'], ['v2'], ['v3']])
  await testnet('restart relay')
  expect((await status()).links!.map(({ rules }) => rules)).toEqual(Array(6).fill({ delayMs: 20, cut: true }))
  expect(await runProgram(['testnet', 'partition', 'v1,v2,v3', '--dir', dir])).toMatchObject({ exitCode: 2 })
  await testnet('heal')
  await until('v3', 'voting')
})

test('the report has every fault at its time, also of a validator whose clock is wrong', async () => {
  await testnet('clock v2 -3600s')
  await testnet('pause v1')
  await testnet('resume v1')
  const before = Date.now()
  await testnet('kill v2')
  await testnet('restart v2')
  const after = Date.now()
  await testnet('clock v2 +0')
  await until('v2', 'voting')
  const { faults, nodes, startedAt } = await report()
  expect(faults.map(({ text }) => text)).toEqual([
    'all links among v1 v2 v3: 20 ms longer',
    'v1 v2 – v3: cut',
    'v1 – v2 v3: cut',
    'relay restarted',
    'v2 is 3600 s behind',
    'v1 paused',
    'v2 killed',
  ])
  const states = nodes.map(({ states }) => states.map(({ state }) => state).join(' '))
  expect(states).toEqual([
    expect.stringContaining('paused'),
    expect.stringMatching(/down.*voting$/),
    expect.stringContaining('voting stalled'),
  ])
  const down = nodes[1]!.states.findIndex(({ state }) => state === 'down')
  for (const { fromMs } of nodes[1]!.states.slice(down, down + 2))
    expect(Date.parse(startedAt!) + fromMs).toSatisfy((at: number) => at > before && at < after)
})

test('what joins gets ports from the base port on, and the report follows a change of validators', async () => {
  await testnet('add-validator v4')
  const links = await FaultProxyClient.of(openNetwork(dir)).links()
  const trace = path.join(scratch.folder, 'trace.csv')
  const purchases = ['first', 'second'].map(vendor => `2026-03-02T08:00:00Z,anna,${vendor},tea,1,honest\n`)
  fs.writeFileSync(trace, `time,user,vendor,item,price,behaviour\n${purchases.join('')}`)
  expect((await testnet(`run ${trace}`)).errors).toContain('second: no check of tokens during this trace')
  expect(JSON.parse(fs.readFileSync(openNetwork(dir).vendors[1]!.configFile, 'utf8')).checkTokens).toBe(true)
  const { validators, vendors } = await status()
  const ports = [
    ...links.map(({ port }) => port),
    ...[...validators, ...vendors].map(({ http }) => Number(new URL(http!).port)),
  ]
  expect(ports.filter(port => port < basePort || port > basePort + 30)).toEqual([])

  await testnet('remove-validator v1')
  await until('v4', 'voting')
  const { nodes, reasons, faults } = await report()
  expect(faults.slice(-3).map(({ text, skipped }) => skipped ?? text)).toEqual([
    'a charter admits v4 as a non-voting node',
    'a charter adds v4',
    'a charter removes v1',
  ])
  expect(reasons).toEqual([])
  expect(nodes.map(({ name, states }) => `${name} ${states.at(-1)!.state}`)).toEqual([
    'v1 retired',
    'v2 voting',
    'v3 voting',
    'v4 voting',
  ])
  expect(nodes[3]!.states.map(({ state }) => state).join(' ')).toMatch(/^absent [^v]*standby .*voting$/)
  expect(nodes[3]!.heights[0]!.atMs).toBeGreaterThanOrEqual(nodes[3]!.states[1]!.fromMs)
  const { run } = await runningNetwork(openNetwork(dir))
  const epochs = run.history.flatMap(event => (event.type === 'epoch' ? event.validators.join() : []))
  expect(epochs).toEqual(['v1,v2,v3', 'v1,v2,v3', 'v1,v2,v3,v4', 'v2,v3,v4'])
})

test('the status shows the wrong clock of a dead process, and no fault outlasts the network', async () => {
  for (const line of ['clock bank +3600s', 'kill bank', 'delay 20ms']) await testnet(line)
  expect((await status()).bank).toMatchObject({ state: 'dead', clock: { offsetMs: 3_600_000 } })
  await testnet('down')
  const between = Date.now()
  await testnet('down')
  await testnet('up --detach')
  const { faults, startedAt } = await report()
  const [down, ...again] = faults.filter(({ text }) => text.includes('from testnet down to testnet up'))
  expect([down!.skipped, again]).toEqual([undefined, []])
  expect(between - Date.parse(startedAt!)).toSatisfy((at: number) => down!.fromMs <= at && at < down!.toMs)
  const { bank, links } = await status()
  expect([bank.clock, links]).toEqual([undefined, []])
})
