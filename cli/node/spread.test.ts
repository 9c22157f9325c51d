// `node spread` and the metrics of arrivals, on validators in this process that get records by all three ways.
import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { TestNetwork } from '../../node/testing/network.ts'
import { RawClient } from '../../node/testing/peers.ts'
import { Hand } from '../../node/testing/records.ts'
import { eventually, until } from '../../node/testing/waiting.ts'
import * as lazy from '../auditor/lazy.ts'
import { run } from '../testing/in-process.ts'
import type { SpreadRow } from './spread.ts'

let net: TestNetwork
let bank: Hand
let session: RawClient

/** The bank signs the records, but another one hands them over. */
async function sessionAt(index: number): Promise<RawClient> {
  const client = await RawClient.open(net, 'mallory-bank', net.validator(index))
  await until(() => client.ups > 0)
  return client
}

// Two validators are no quorum, so records stay pending at first.
beforeAll(async () => {
  net = await TestNetwork.create()
  await net.start(0, 1)
  await net.linked(1)
  bank = new Hand(net, 'bank')
  session = await sessionAt(0)
})
afterAll(() => net.close())

const spread = (name: string, ...more: string[]) =>
  run('node', 'spread', name, ...net.running().flatMap(({ http }) => ['--http', http]), ...more)

/** Returns what each validator says of the only record that a name stands for. */
async function rowsOf(name: string): Promise<Record<string, SpreadRow>> {
  const [{ validators }]: [{ validators: SpreadRow[] }] = JSON.parse((await spread(name)).output)
  return Object.fromEntries(validators.map(row => [row.validator, row]))
}

it('shows who handed over a pending publication, and that the next validator has fetched it', async () => {
  const { signed } = bank.publication(1, 'ann')
  await session.hand(signed)
  await net.pending(1, [1])
  const rows = await rowsOf('bank-1')
  expect(rows).toMatchObject({
    v0: { record: signed.digest, way: 'client', from: 'mallory-bank', afterMs: 0 },
    v1: { record: signed.digest, way: 'fetch', from: 'v0' },
  })
  expect(rows.v1.afterMs).toBe(Date.parse(rows.v1.time) - Date.parse(rows.v0.time))
  // A later copy is no first arrival.
  await (await sessionAt(1)).hand(signed)
  expect(await rowsOf(signed.digest)).toEqual(rows)
  const metrics = await (await fetch(`${net.validator(1).http}/metrics`)).text()
  expect(metrics.match(/(?<=^mupib_records_arrived_total).*/gm)).toEqual([
    '{way="client"} 0',
    '{way="gossip"} 0',
    '{way="fetch"} 1',
  ])
  expect((await spread('bank-1', '--no-json')).output).toMatch(
    /^publication bank-1\n.*\nv0 .* 0 ms +client +mallory-bank/,
  )
})

it('shows a record that came by gossip', async () => {
  // An announcement may overtake the gossip, so the bank publishes until one does not.
  await eventually(async () => {
    const { signed } = bank.publication(1, 'ann')
    await session.hand(signed, false)
    await net.pending(signed.record.number, [1])
    expect((await rowsOf(signed.digest)).v1).toMatchObject({ way: 'gossip', from: 'v0' })
  }, 20_000)
})

it('counts a record of a missed block as fetched, and says that a restarted validator has forgotten', async () => {
  await net.start(2)
  await net.reach(1)
  await net.pending(0, [0, 1, 2])
  await net.stopValidator(1)
  await net.start(1, 3)
  await net.reach(Number(net.validator(0).status().height))
  expect(await rowsOf('bank-1-0')).toMatchObject({
    v0: { way: 'client' },
    v1: { state: 'forgotten' },
    v3: { way: 'fetch', from: expect.stringMatching(/^v[012]$/) },
  })
})

it.each(['bank-999', 'bank-0', 'auditor-1', 'bank-1-7', 'ab'.repeat(32)])('finds no %s', async name => {
  expect(await spread(name)).toMatchObject({ exitCode: 1, errors: expect.stringContaining('not_found') })
})

it.for([
  [[], { awaitedBlock: null, decidedBlocks: 900 }, 900],
  [[], { awaitedBlock: 901, decidedBlocks: 900 }, 901],
  [['7'], { awaitedBlock: 901, decidedBlocks: 900 }, 7],
] as const)("reads one page of a user's token blocks, for %j and %j", async ([given, queue, number]) => {
  const blocks = vi.fn(async () => []).mockResolvedValueOnce([{ number, digest: 'ab'.repeat(32) }] as never)
  const auditor = { blocks, queue: async () => [{ user: 'key', ...queue }] }
  using _ = vi.spyOn(lazy, 'withAuditor').mockImplementation((_output, work) => work(auditor as never))
  expect((await spread('ann', ...given)).errors).toContain(`has token block ${number} of ann`)
  expect(blocks.mock.calls).toEqual([[{ user: 'ann', after: `key-${number - 1}` }]])
})
