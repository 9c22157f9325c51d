// A validator's commands in this process: a question on a terminal, and validators that do not answer.
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished, vi } from 'vitest'
import { readGenesis } from '../../node/config.ts'
import { openHome } from '../../node/home.ts'
import { mayRejoin } from '../../node/replica/journal.ts'
import { metaKey } from '../../node/storage/keys.ts'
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

it.each([
  ['\n', 'refused'],
  // Ctrl-D
  ['', 'refused'],
  ['y\n', 'allowed'],
])('rejoin on a terminal: %j is %s', async (typed, result) => {
  const open = async () => (await openHome(join(network.folder, 'store'), readGenesis(network.genesis))).database
  const before = await open()
  await before.write([{ type: 'put', key: metaKey('suspended'), value: new Uint8Array(8) }], { sync: true })
  await before.close()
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
  const after = await open()
  onTestFinished(() => after.close())
  expect(mayRejoin(after)).toBe(result === 'allowed')
})

it('status calls a validator silent that does not answer within seconds', async () => {
  writeFileSync(join(network.folder, 'run.json'), JSON.stringify({ pid: process.pid, http: await silentFor(5_000) }))
  expect(await networkStatus(network.folder)).toEqual([{ name: 'v1', state: 'silent', pid: process.pid }])
})

it('asks the next validator if one is silent, and takes its refusal for the answer', async () => {
  const refusal = { error: { code: 'not_found', message: 'no such token' } }
  const server = createServer((_, reply) => reply.writeHead(404).end(JSON.stringify(refusal))).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const several = join(dir, 'several')
  const addresses = [await silentFor(1_000), `http://127.0.0.1:${(server.address() as AddressInfo).port}`]
  for (const [at, http] of addresses.entries()) {
    mkdirSync(join(several, 'validators', `v${at}`), { recursive: true })
    writeFileSync(join(several, 'validators', `v${at}`, 'run.json'), JSON.stringify({ pid: process.pid, http }))
  }
  await expect(askValidator({ dir: several }, '/tokens/bank-1-0')).rejects.toMatchObject(refusal.error)
})

it('status takes a peer that is none for one that is not connected', async () => {
  vi.spyOn(status, 'askValidator').mockResolvedValue({ answer: { peers: [null, { connected: true }] }, http: '' })
  expect((await run('node', 'status', '--http', 'there', '--no-json')).output).toContain('1 of 2')
})

it('status refuses an address or a run file that is none', () => {
  expect(() => addressesOf({ dir, http: 'a b' })).toThrow(expect.objectContaining({ code: 'usage' }))
  const http = 'http://127.0.0.1:1'
  for (const run of [null, { pid: 1 }, { pid: '1', http }, { pid: 0, http }, { pid: -1, http }]) {
    writeFileSync(join(network.folder, 'run.json'), JSON.stringify(run))
    expect(() => addressesOf({ dir })).toThrow('is not what a running process writes')
  }
})
