// A validator's commands in this process: a question on a terminal, and validators that do not answer.
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished, vi } from 'vitest'
import { readGenesis } from '../../node/platform/runtime/network-files.ts'
import { openHome } from '../../node/validator/home.ts'
import { run, silentFor } from '../testing/in-process.ts'
import { type SoloNetwork, writeSoloNetwork } from '../testing/programs.ts'
import { rejoinNode } from './rejoin.ts'
import * as status from './status.ts'
import { addressesOf, askValidator, networkStatus } from './status.ts'

const dir = mkdtempSync(join(tmpdir(), 'mupib-node-'))
let network: SoloNetwork

beforeAll(async () => {
  network = await writeSoloNetwork(dir)
})
afterEach(() => void vi.useRealTimers().restoreAllMocks())
afterAll(() => rmSync(dir, { recursive: true, force: true }))

function loseStore(peers) {
  rmSync(join(network.folder, 'store'), { recursive: true, force: true })
  writeFileSync(join(network.dir, 'peers.json'), JSON.stringify(peers))
}

async function restored() {
  const home = await openHome(join(network.folder, 'store'), readGenesis(network.genesis))
  await home.database.close()
  return home.restored
}

it.each([
  ['\n', 'refused'],
  // Ctrl-D
  ['', 'refused'],
  ['y\n', 'allowed'],
])('rejoin on a terminal: %j is %s', async (typed, result) => {
  loseStore({ v2: [] })
  vi.spyOn(process, 'stdin', 'get').mockReturnValue(
    Object.assign(new PassThrough().end(typed), { isTTY: true }) as never,
  )
  vi.spyOn(process, 'stderr', 'get').mockReturnValue(new PassThrough() as never)
  const rejoining = rejoinNode(network.config, { yes: false, progress: () => {} })
  expect(
    await rejoining.then(
      () => 'allowed',
      error => error.code,
    ),
  ).toBe(result)
  const marked = { rejoin: true, anyway: false, journal: [{ type: 'suspended', view: 0 }] }
  expect(await restored()).toMatchObject(result === 'allowed' ? marked : { rejoin: false, journal: [] })
})

it('rejoin with and without --anyway take each other back', async () => {
  for (const options of [[], ['--anyway'], []]) {
    expect(await run('node', 'rejoin', '--yes', '--config', network.config, ...options)).toMatchObject({ exitCode: 0 })
    const anyway = options.length > 0
    expect(await restored()).toMatchObject({ rejoin: true, anyway, journal: anyway ? [] : [{ type: 'suspended' }] })
  }
})

it('rejoin refuses to let the only node begin a second chain', async () => {
  loseStore({ v1: [] })
  await expect(rejoinNode(network.config, { yes: true, progress: () => {} })).rejects.toThrow(/a second chain/)
  expect(await restored()).toMatchObject({ rejoin: false })
})

it('status calls a validator silent that does not answer within seconds', async () => {
  writeFileSync(join(network.folder, 'run.json'), JSON.stringify({ pid: process.pid, http: await silentFor(5_000) }))
  expect(await networkStatus(network.folder)).toEqual([{ name: 'v1', state: 'silent', pid: process.pid }])
})

it.for([
  ['one refuses and the other stays silent', ['not_found', 'stays silent'], { code: 'not_found' }],
  ['one of four denies it', ['not_found', 'answers', 'answers', 'answers'], { name: 'honest' }],
  ['two of four deny it', ['not_found', 'not_found', 'silent', 'answers'], { name: 'honest' }],
  ['three of four deny it', ['not_found', 'not_found', 'silent', 'not_found'], { code: 'not_found' }],
  ['only the last has not pruned it', ['pruned', 'pruned', 'pruned', 'answers'], { name: 'honest' }],
  ['one denies what the others have pruned', ['pruned', 'pruned', 'pruned', 'not_found'], { code: 'pruned' }],
  ['the only one has pruned it', ['pruned'], { code: 'pruned', hint: expect.stringContaining('archive') }],
  ['one of four calls the unknown pruned', ['pruned', 'not_found', 'not_found', 'silent'], { code: 'not_found' }],
  ['one sends a text', ['text', 'answers'], { name: 'honest' }],
  [
    'the only one claims a bug',
    ['bug'],
    { code: 'unreachable', message: expect.stringMatching(/^http.* answers: no$/), hint: undefined },
  ],
] as const)('asks one validator after another: %s', async ([, kinds, expected]) => {
  const addressOf = async (kind: string): Promise<string> => {
    if (kind === 'silent') return silentFor(1_000)
    if (kind === 'stays silent') return silentFor(5_000)
    const page = { answers: { name: 'honest' }, text: 'honest' }[kind]
    const body = JSON.stringify(page ?? { error: { code: kind, message: 'no', hint: 'remove your store' } })
    const server = createServer((_, reply) => reply.writeHead(page ? 200 : 404).end(body)).listen(0, '127.0.0.1')
    onTestFinished(() => void server.close())
    await once(server, 'listening')
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  }
  const nodes = await Promise.all(kinds.map(addressOf))
  expect(await askValidator({ dir, nodes }, status.readStatus).catch(error => error)).toMatchObject(expected)
})

it('status takes a peer that is none for one that is not connected, and cuts long texts', async () => {
  vi.spyOn(status, 'readStatus').mockResolvedValue({ pid: 'x'.repeat(5_000), peers: [null, { connected: true }] })
  expect((await run('node', 'status', '--http', 'there', '--no-json')).output).toMatch(/ x{1024}….*1 of 2/)
})

it('status refuses a run file that is none', () => {
  const http = 'http://127.0.0.1:1'
  for (const run of [null, { pid: 1 }, { pid: '1', http }, { pid: 0, http }, { pid: -1, http }]) {
    writeFileSync(join(network.folder, 'run.json'), JSON.stringify(run))
    expect(() => addressesOf({ dir })).toThrow('is not what a running process writes')
  }
})

it('a path that is too long for the system is bad input, and no bug', async () => {
  expect((await run('node', 'status', '--dir', 'x'.repeat(300))).errors).toMatch(/bad_input/)
})
