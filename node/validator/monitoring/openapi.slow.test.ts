// A program that knows only /openapi.json follows a validator behind nginx, which is pruned and then catches up.
import { once } from 'node:events'
import { cpSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import ajvCompiler from '@fastify/ajv-compiler'
import { EventSourceParserStream } from 'eventsource-parser/stream'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { run } from '../../../cli/testing/in-process.ts'
import { bytesOfHex } from '../../../proto/bytes.ts'
import { ruleVersions } from '../../../proto/charter/charter.ts'
import { unnumbered } from '../../../proto/records.ts'
import { createTestChannel } from '../../../proto/testing/channel.ts'
import { OfflineLedger } from '../../../testnet/bench/load/offline-ledger.ts'
import { hasNginx, startNginx } from '../../extensions/paywall/seller/testing/nginx.ts'
import { openLevelDatabase } from '../../platform/storage/level-database.ts'
import { dayMs, keyOf, TestNetwork } from '../../testing/network.ts'
import { alter, Hand } from '../../testing/records.ts'
import { pruneNode } from '../snapshots/operations.ts'
import { Signers } from '../snapshots/testing/history.ts'
import { follow } from './testing/follower.ts'

const secret = 'the secret of the operator'
const authorization = `Bearer ${secret}`

/** Lets `work` add blocks to the store of the archive v1, which is stopped. */
async function extendArchive(net, work) {
  const database = await openLevelDatabase(net.storeOf(1), { genesisHash: bytesOfHex(net.network) })
  await work(await OfflineLedger.open(database, net.genesis, [keyOf('v0'), keyOf('v1')]))
  await database.close()
}

/** Gives v0 a secret, and a port that outlasts its restarts. Returns its config and its URL. */
async function publishV0(net) {
  const probe = createServer().listen(0, '127.0.0.1')
  await once(probe, 'listening')
  const http = { host: '127.0.0.1', port: probe.address().port }
  await once(probe.close(), 'close')
  const config = join(net.folder, 'v0/config.json')
  writeFileSync(config, JSON.stringify({ ...JSON.parse(readFileSync(config, 'utf8')), http }))
  writeFileSync(join(net.folder, 'v0/metrics.token'), secret)
  return { config, url: `http://127.0.0.1:${http.port}` }
}

function openChannel(net) {
  const hand = new Hand(net, 'bank')
  const { terms, signatures } = createTestChannel(
    { client: keyOf('ann'), vendor: keyOf('shop'), bank: keyOf('bank') },
    { network: net.network, bank: hand.fingerprint, openBy: net.genesis.time + 60_000 },
  )
  return hand.sign({ kind: 'channelOpen', nonce: 1, terms, signatures }, unnumbered)
}

async function upTo(height, blocks) {
  const taken = []
  while ((taken.at(-1)?.height ?? 0) < height) taken.push((await blocks.next()).value)
  return taken
}

/** Resolves once the first event has come, with the events of the blocks that follow. */
async function listen(url, id) {
  const response = await fetch(`${url}/events`, { headers: { authorization, ...(id && { 'last-event-id': id }) } })
  expect(response.status).toBe(200)
  const events = response.body.pipeThrough(new TextDecoderStream()).pipeThrough(new EventSourceParserStream()).values()
  expect((await events.next()).value.event).toBe('status')
  return (async function* () {
    for await (const { event, data } of events) if (event === 'block') yield JSON.parse(data)
  })()
}

describe.skipIf(!hasNginx)('behind nginx, across pruning and a catch-up', () => {
  const [lastOld, last] = [5, 10]
  let net, nginx, printed, followed, events, batch, channel

  beforeAll(async () => {
    net = await TestNetwork.create({ validators: 2 })
    const v0 = await publishV0(net)
    nginx = await startNginx(`location / { proxy_pass ${v0.url}; }`)
    const signers = new Signers(net.genesis)
    const expiry = net.genesis.time + dayMs
    const [old, live] = [signers.publish('ann', 2, net.genesis.time + 10), signers.publish('bob', 4, expiry)]
    // a second bank with the same key signs other publications under the same numbers
    const twin = new Signers(net.genesis)
    const refused = twin.publish('ann', 1, expiry).signed
    const unpublished = twin.publish('bob', 5, expiry).tokens[4]

    await extendArchive(net, async ledger => {
      await ledger.decide([signers.charter(ledger, { rules: ruleVersions.batches })])
      await ledger.decide([old.signed, live.signed])
      for (const token of old.tokens)
        await ledger.decide([signers.batch(signers.spend('ann', [token]), signers.spend('ann', [token]))])
      await ledger.decide([], 100)
    })
    cpSync(net.storeOf(1), net.storeOf(0), { recursive: true })
    await net.start(0)
    const follower = follow(nginx.url, secret)
    const before = await upTo(lastOld, follower)

    await net.stopValidator(0)
    const after = upTo(last, follower)
    await pruneNode(v0.config, { keepMs: 1 })
    const [first, second, third, fourth] = live.tokens
    channel = openChannel(net)
    let idAhead
    await extendArchive(net, async ledger => {
      batch = signers.batch(signers.spend('bob', [first]), signers.spend('bob', [first, second]))
      await ledger.decide([batch])
      const { tip } = await ledger.decide([refused, signers.spend('bob', [alter(net.network, third)])])
      idAhead = `7-${tip.block.digest.slice(0, 16)}`
      await ledger.decide([])
      await ledger.decide([signers.batch(signers.spend('bob', [unpublished]), signers.spend('bob', [fourth]))])
      await ledger.decide([channel])
    })
    await net.start(0)
    const [connected, ahead] = [await listen(nginx.url), await listen(nginx.url, idAhead)]
    await net.start(1)
    await net.reach(last)

    const genesis = join(net.folder, 'genesis.json')
    const { output } = await run('node', 'blocks', '--quiet', '--genesis', genesis, '--http', net.validator(1).http)
    printed = output.trim().split('\n').map(JSON.parse)
    followed = [...before, ...(await after)]
    const resumed = await listen(nginx.url, `${lastOld}-${printed[lastOld - 1].digest.slice(0, 16)}`)
    events = { connected, ahead, resumed }
  })
  afterAll(async () => {
    await nginx?.close()
    await net?.close()
  })

  const ask = page => fetch(`${nginx.url}${page}`, { headers: { authorization } })
  const counted = ({ height, records }) => ({
    height,
    verdicts: records.flatMap(({ payments }) => payments.flatMap(({ tokens }) => tokens.map(({ verdict }) => verdict))),
  })

  test('a follower counts what `node blocks` counts', async () => {
    expect(followed.flatMap(({ verdicts }) => verdicts).join(' ')).toBe('11 10 11 10 11 10 11 01 00 11')
    expect(followed).toEqual(printed.slice(0, last).map(counted))
    const { blocks } = await (await ask(`/verdicts?from=${lastOld}`)).json()
    expect(blocks.slice(0, last - lastOld + 1)).toEqual(printed.slice(lastOld - 1, last))
  })

  test('a follower that comes too late is told where everything is there', async () => {
    const { error } = await (await ask('/verdicts?from=3')).json()
    expect(error).toMatchObject({ code: 'pruned', height: 3, completeFrom: lastOld })
    expect(await upTo(last, follow(nginx.url, secret))).toEqual(
      followed.filter(({ height }) => ![3, 4].includes(height)),
    )
  })

  test('each block has one event, whether its reader was connected, was ahead, or resumes', async () => {
    const connected = await upTo(last, events.connected)
    const spelled = counts => Object.entries(counts).flatMap(([verdict, count]) => Array(count).fill(verdict))
    expect(connected.map(({ height, verdicts }) => [height, spelled(verdicts).sort()])).toEqual(
      followed.slice(lastOld).map(({ height, verdicts }) => [height, verdicts.toSorted()]),
    )
    expect(await upTo(last, events.resumed)).toEqual(connected)
    expect(await upTo(last, events.ahead)).toEqual(connected.slice(2))
  })

  test('the schema of each route lists every field of its answers', async () => {
    // The document allows further fields, since later releases may add some. Today's answers must have none.
    const close = (_, value) => (value?.properties ? { ...value, additionalProperties: false } : value)
    const { paths, servers } = JSON.parse(await (await ask('/openapi.json')).text(), close)
    expect(new URL(servers[0].url, 'https://gateway.example/v1/openapi.json').pathname).toBe('/v1/')
    const compile = ajvCompiler()({}, { customOptions: { coerceTypes: false, removeAdditional: false } })
    expect(printed[last - 1].records[0].channel).toBeDefined()
    const records = printed.slice(lastOld).flatMap(block => block.records.map(({ record }) => record))
    const pages = {
      '/alive': [''],
      '/health': [''],
      '/status': [''],
      '/verdicts': ['?from=0', '?from=5', ['?from=3', 410]],
      '/blocks': [''],
      '/blocks/{height}': ['6', ['99', 404]],
      '/feed': ['?from=5', ['?from=3', 410]],
      '/heights/{digest}': [printed[0].digest],
      '/tokens/{serial}': ['bank-2-0', 'bank-2-2'],
      '/records/{digest}': [printed[0].records[0].record, ...records],
      '/records/{name}/arrival': [channel.digest, batch.record.blocks[0].digest, 'bank-2'],
      '/charters': [''],
      '/evidence': [''],
    }
    const jsonOf = response => response.content['application/json']?.schema
    const jsonRoutes = Object.keys(paths).filter(path => jsonOf(paths[path].get.responses[200]))
    expect(jsonRoutes.sort()).toEqual(Object.keys(pages).sort())
    const check = async (path, rest, status = 200) => {
      const response = await ask(path.includes('{') ? path.replace(/\{.*\}/, rest) : path + rest)
      const { responses } = paths[path].get
      const validate = compile({ schema: jsonOf(responses[status] ?? responses.default) })
      const answer = await response.json()
      validate(answer)
      expect([response.status, validate.errors], path + rest).toEqual([status, null])
      expect(answer, path).not.toEqual([])
    }
    for (const [path, samples] of Object.entries(pages))
      for (const sample of samples) await check(path, ...[sample].flat())
    expect(JSON.stringify(paths)).not.toContain('"additionalProperties":true')

    await net.stopValidator(1)
    await net.status(0, ({ state }) => state === 'stalled')
    await check('/health', '', 503)
    await check('/status', '')
  })
})
