// A network of processes behind its fault proxy: halves that stop deciding and go on when healed, rules that act on real links, nothing left.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { readRunFile } from '../../../node/platform/runtime/run-file.ts'
import { failureLimitMs, TestNetwork } from '../../testing/networks.ts'
import { processesUnder } from '../process-table.ts'
import { FaultProxyClient } from './client.ts'

const names = ['v1', 'v2', 'v3', 'v4']

let network: TestNetwork

beforeAll(async () => {
  network = await TestNetwork.openForLoads({ relay: true }, 200)
}, 2 * failureLimitMs)

afterAll(() => network?.close(), failureLimitMs)

const dirOf = (): string => network.bench.network.files.dir
const testnet = async (...args: string[]): Promise<unknown> => {
  const { exitCode, output, errors } = await network.mupib('--dir', dirOf(), 'testnet', ...args)
  expect(errors).toBe('')
  expect(exitCode).toBe(0)
  return JSON.parse(output)
}

const isStalled = (status: Record<string, unknown>): boolean => status.state === 'stalled'

test(
  'halves stop deciding; healed, they go on with what waited',
  async () => {
    const load = network.startLoad(4)
    await load.more(10, 'verdicts before')
    expect(await testnet('partition', 'v1,v2/v3,v4')).toEqual({
      groups: [
        ['v1', 'v2'],
        ['v3', 'v4'],
      ],
    })
    await Promise.all(names.map(name => network.status(name, 'it stalls', isStalled)))
    const heights = await Promise.all(names.map(name => network.get<{ height: number }>(name, '/status')))
    expect(await testnet('heal')).toEqual({ mended: 8 })
    await load.more(10, 'verdicts after')
    await testnet('cut', 'v1,v2')
    expect(await testnet('cut', 'v4,v3')).toEqual({ link: ['v4', 'v3'] })
    await load.more(10, 'verdicts in a ring')
    expect(await testnet('heal', 'v2,v1')).toEqual({ mended: 2 })
    const links = await FaultProxyClient.of(network.bench.network.files).links()
    expect(links.flatMap(({ from, to, rules }) => (rules.cut ? from + to : []))).toEqual(['v3v4', 'v4v3'])
    await testnet('heal')
    await load.stop()
    const blocks = await network.agreedBlocks(names)
    expect(blocks.length).toBeGreaterThan(Math.max(...heights.map(({ height }) => height)))
    await network.expectKept(load.acknowledged, names)
  },
  3 * failureLimitMs,
)

test(
  'a delayed network decides later; a relay that was killed has its ports and its rules again',
  async () => {
    const relay = FaultProxyClient.of(network.bench.network.files)
    const before = await relay.links()
    await testnet('delay', '80', '--jitter', '10')
    expect((await relay.links()).every(({ rules }) => rules.delayMs === 80 && rules.jitterMs === 10)).toBe(true)
    const load = network.startLoad(1)
    const begun = performance.now()
    await load.more(1, 'a verdict through slow links')
    // the proposal, the votes on it, the votes that make it final: three times over a link
    expect(performance.now() - begun).toBeGreaterThan(3 * 70)
    await testnet('kill', 'relay')
    await Promise.all(names.map(name => network.status(name, 'it stalls', isStalled)))
    await testnet('restart', 'relay')
    await load.more(5, 'verdicts after the restart')
    await load.stop()
    const after = await FaultProxyClient.of(network.bench.network.files).links()
    expect(after.map(({ port }) => port)).toEqual(before.map(({ port }) => port))
    expect(after.every(({ rules }) => rules.delayMs === 80)).toBe(true)
    await network.agreedBlocks(names)
  },
  3 * failureLimitMs,
)

test('no website can cut its links', async () => {
  const { http } = readRunFile(network.bench.network.files.relay!.runFile)!
  const reply = await fetch(`${http}/links`, { method: 'DELETE', headers: { origin: 'http://evil.test' } })
  expect(reply.status).toBe(403)
})

test(
  'bad names are refused, and nothing is left when it is down',
  async () => {
    const { exitCode, errors } = await network.mupib('--dir', dirOf(), 'testnet', 'partition', 'v1/v9')
    expect(exitCode).toBe(2)
    expect(errors).toMatch(/no validator is called v9/)
    const dir = dirOf()
    await network.close()
    expect(processesUnder(dir)).toEqual([])
  },
  failureLimitMs,
)
