// The feed and the resumed events, from real stores behind a validator's real routes, some of which lie, lag or die.
import { cpSync, mkdirSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { Validator } from '@seriousme/openapi-schema-validator'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { openLevelDatabase } from '../../node/platform/storage/level-database.ts'
import { until } from '../../node/testing/waiting.ts'
import { finalBlockEvent } from '../../node/validator/monitoring/events.ts'
import { cursorOf, startHttp } from '../../node/validator/monitoring/http.ts'
import { createReader } from '../../node/validator/monitoring/reader.ts'
import { ChainStore } from '../../node/validator/replica/chain-store.ts'
import { pruneNode } from '../../node/validator/snapshots/operations.ts'
import { createNode, decideHistory, Signers } from '../../node/validator/snapshots/testing/history.ts'
import { bytesOfHex, fromHex, toHex } from '../../proto/bytes.ts'
import { createBlock, encodeHeader, signVote } from '../../proto/chain.ts'
import { ruleVersions } from '../../proto/charter/charter.ts'
import { decodeFinality, encodeFinality } from '../../proto/finality.ts'
import { genesisHash } from '../../proto/genesis.ts'
import { keyOf, testGenesis } from '../../proto/testing/fixtures.ts'
import { decodeTransactionVerdict, encodeTransactionVerdict } from '../../proto/verdict.ts'
import { folderWith } from '../testing/folder.ts'
import { run, silentService } from '../testing/in-process.ts'
import { printBlocks } from './blocks.ts'
import { followBlocks } from './library.ts'

/** Serves a store. `changes` replaces parts of the reader, and `secret` closes the ledger's pages. */
async function serve(sources, changes = _honest => ({}), secret = undefined) {
  const listeners = new Set()
  const subscribe = listener => {
    listeners.add(listener)
    return () => listeners.delete(listener)
  }
  const honest = createReader({ ...sources, status: () => ({}), subscribe })
  const probe = createServer()
  await new Promise(resolve => probe.listen(0, '127.0.0.1', resolve))
  const { port } = probe.address()
  await new Promise(resolve => probe.close(resolve))
  const headers = new Set()
  const isOperator = secret && (header => headers.add(header) && header === `Bearer ${secret}`)
  const { stop } = await startHttp(
    { ...honest, ...changes(honest) },
    { host: '127.0.0.1', port },
    undefined,
    isOperator,
  )
  onTestFinished(stop)
  return { url: `http://127.0.0.1:${port}`, stop, headers, listeners }
}

async function createLedger(rules = ruleVersions.batches) {
  const genesis = await testGenesis(4, [], {}, {}, rules)
  const at = folderWith({ 'a.token': 'secret of a\n', 'b.token': 'secret of b' })
  const node = createNode(at('archive'), genesis)
  const file = at('archive/genesis.json')
  const read = (validators, more = {}) => Array.fromAsync(followBlocks({ genesis: file, validators, ...more }))
  return { genesis, at, node, file, read, signers: new Signers(genesis) }
}

/** Decides five blocks: a publication, a valid and a duplicate token, a charter for other validators, a token, and nothing. */
async function decideFive(ledger, signers, rules = ruleVersions.batches) {
  const { signed, tokens } = signers.publish('alice', 2, ledger.time + 3_600_000)
  const spent = [0, 0, 1].map(index => signers.spend('alice', [tokens[index]]))
  const validators = [4, 5, 6, 7].map(i => ({ name: `validator-${i}`, publicKey: keyOf(`validator-${i}`).publicKey }))
  const first = rules < ruleVersions.batches ? spent.slice(0, 2) : [signers.batch(...spent.slice(0, 2))]
  const commits = [await ledger.decide([signed]), await ledger.decide(first)]
  commits.push(await ledger.decide([signers.charter(ledger, { validators })]))
  commits.push(await ledger.decide([spent[2]]), await ledger.decide([]))
  return { spent, first, commits }
}

/** Runs a test on an open store with the five blocks. */
async function withFive(use, rules = undefined) {
  const made = await createLedger(rules)
  await made.node.open(async (ledger, database) => {
    const sources = { chain: ledger.chain, epochs: ledger.epochs, executor: ledger.executor, database }
    await use({ ...made, ...(await decideFive(ledger, made.signers, rules)), ledger, sources })
  })
}

const heightsOf = blocks => blocks.map(({ height }) => height)
const tokensOf = blocks =>
  blocks.flatMap(({ records }) => records.flatMap(({ payments }) => payments.flatMap(({ tokens }) => tokens)))
const bending = bend => honest => ({
  async feed(...asked) {
    const page = await honest.feed(...asked)
    if (page.blocks.length > 0) bend(page)
    return page
  },
})

test.for(Object.values(ruleVersions))('under rules %i, shows each verdict from any height, across a charter', rules =>
  withFive(async ({ sources, read, spent, first }) => {
    const { url } = await serve(sources)
    const blocks = await read([url], { from: 0 })
    // the blocks of the first epoch are proved only through a descendant
    const page = await (await fetch(`${url}/feed`)).json()
    expect(page.blocks.map(({ finality }) => decodeFinality(fromHex(finality)).steps.length)).toEqual([1, 1, 1, 0, 0])
    expect(blocks.map(({ height, epoch }) => `${height}:${epoch}`).join(' ')).toBe('0:0 1:0 2:0 3:0 4:1 5:1')
    expect(tokensOf(blocks).map(({ serial, verdict }) => `${serial} ${verdict}`)).toEqual([
      'bank-1-0 11',
      'bank-1-0 10',
      'bank-1-1 11',
    ])
    const batch = rules === ruleVersions.batches ? first[0].digest : undefined
    expect(blocks[2].records).toMatchObject([
      ...(batch ? [{ record: batch, kind: 'tokenBatch', payments: [] }] : []),
      ...spent.slice(0, 2).map(({ digest }) => ({ record: digest, kind: 'tokenBlock', member: 'auditor', batch })),
    ])
    for (const from of [2, 4, 5, 6]) expect(await read([url], { from })).toEqual(blocks.slice(from))
  }, rules),
)

describe('a validator that lies', () => {
  const lastLeaves = block => Object.values(block.leavesBelow).at(-1)
  const lies = {
    'a duplicate is valid': ({ blocks }) => {
      const payment = decodeTransactionVerdict(fromHex(lastLeaves(blocks[1])[0]))
      const tokens = [{ ...payment.tokens[0], verdict: '11', reason: 'valid', charged: false, firstUse: undefined }]
      lastLeaves(blocks[1])[0] = toHex(encodeTransactionVerdict({ ...payment, tokens }))
    },
    'a payment is left out': ({ blocks }) => lastLeaves(blocks[1]).pop(),
    'a token block is left out of its batch': ({ blocks }) => Object.values(blocks[1].leavesBelow)[0].pop(),
    'no leaves are below a record': ({ blocks }) => Object.assign(blocks[1], { leavesBelow: {} }),
    'a record is left out': ({ blocks }) => blocks[1].recordLeaves.pop(),
    "a block has another's records and root": ({ blocks: [one, , , other] }) =>
      Object.assign(one, { ...other, header: one.header, finality: one.finality }),
    'a block is left out': ({ blocks }) => blocks.splice(1, 1),
    'a block is repeated': ({ blocks }) => blocks.splice(1, 0, blocks[0]),
    'a signature is wrong': ({ blocks: [, , , block] }) =>
      Object.assign(block, { finality: block.finality.replace(/.{16}(?=..$)/, '0'.repeat(16)) }),
    'the page is none': page => Object.assign(page, { blocks: 7 }),
  }

  test('is caught and named, and the others stand in for it', () =>
    withFive(async ({ sources, read }) => {
      let lie
      const [liar, honest] = [
        await serve(
          sources,
          bending(page => lie(page)),
        ),
        await serve(sources),
      ]
      const [truth, others] = [await read([honest.url]), Array(3).fill(honest.url)]
      for (const [name, bend] of Object.entries(lies)) {
        lie = bend
        await expect(read([liar.url]), name).rejects.toMatchObject({ code: 'bad_proof' })
        const onProblem = vi.fn()
        expect(await read([liar.url, ...others], { onProblem }), name).toEqual(truth)
        expect(onProblem.mock.calls).toMatchObject([[{ message: expect.stringContaining(liar.url) }]])
      }
      lie = ({ blocks }) => Object.assign(blocks[1], { height: 9, time: 'never', digest: '', parent: '', records: [] })
      expect(await read([liar.url])).toEqual(truth)
    }))

  test('cannot keep a charter back, and go on with a discarded block', () =>
    withFive(async ({ sources, read, ledger }) => {
      const seal = ledger.chain.mustHave(3)
      const { header, digest } = seal.block
      const closing = createBlock({ ...header, height: 4, view: header.view + 1, parent: digest }, [])
      const empty = ledger.chain.mustHave(5)
      const shown = (block, { outcome, verdictRoot, stateRoot, historyRoot }) => {
        const ballot = { kind: 'finalize', view: block.header.view, digest: block.digest, outcome }
        const signatures = [0, 1, 2].map(i => signVote(header.network, ballot, i, keyOf(`validator-${i}`)))
        const finality = toHex(encodeFinality({ steps: [], certificate: { ...ballot, signatures } }))
        return { header: toHex(encodeHeader(block.header)), verdictRoot, stateRoot, historyRoot, finality }
      }
      const liar = await serve(sources, honest => ({
        charters: () => [],
        async feed(from) {
          const sealed = { ...(await honest.feed(3, 0)).blocks[0], ...shown(seal.block, seal) }
          const blocks = [sealed, { ...shown(closing, empty), recordLeaves: [], leavesBelow: {} }].slice(from - 3)
          return { height: 4, charters: [], blocks }
        },
      }))
      await expect(read([liar.url], { from: 3 })).rejects.toThrow('the charter of block 3 is missing')
      const { url } = await serve(sources)
      const [block] = await read([liar.url, url, url, url], { from: 4 })
      expect(block.digest).toBe(ledger.chain.mustHave(4).block.digest)
    }))
})

test('a follower has no gap and no repeat while validators lag and die, and ends at its signal', () =>
  withFive(async ({ sources, file, ledger }) => {
    while (ledger.chain.tipHeight() < 130) await ledger.decide([])
    const lagging = await serve(sources, () => ({ feed: async () => ({ height: 0, charters: [], blocks: [] }) }))
    const [first, second] = [await serve(sources), await serve(sources)]
    const [stop, blocks, problems] = [new AbortController(), [], []]
    const options = { follow: true, signal: stop.signal, onProblem: ({ code }) => problems.push(code) }
    const validators = [lagging.url, first.url, second.url]
    for await (const block of followBlocks({ genesis: file, validators, ...options })) {
      blocks.push(block)
      if (block.height === 50) await first.stop()
      if (block.height === 130) void until(() => problems.length > 0).then(() => ledger.decide([]))
      if (block.height === 131) stop.abort()
    }
    expect(heightsOf(blocks)).toEqual(Array.from({ length: 131 }, (_, index) => index + 1))
    expect(problems).toEqual(['unreachable'])
  }))

test('a reader that does not follow waits for no silent validator', () =>
  withFive(async ({ sources, read }) => {
    const urls = [await silentService(() => {})]
    while (urls.length < 4) urls.push((await serve(sources)).url)
    const onProblem = vi.fn()
    expect(heightsOf(await read(urls, { onProblem }))).toEqual([1, 2, 3, 4, 5])
    expect(onProblem).not.toHaveBeenCalled()
  }))

test.for([
  ['alone', 5_000],
  ['beside one that answers', 2_000],
])('a follower names a silent validator %s', ([company, callMs]) =>
  withFive(async ({ sources, file, ledger }) => {
    const others = company === 'alone' ? [] : [(await serve(sources)).url]
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
    onTestFinished(() => void vi.useRealTimers())
    const silent = await silentService(() => vi.isFakeTimers() && vi.advanceTimersByTime(callMs))
    const [stop, heights] = [new AbortController(), []]
    const options = { follow: true, signal: stop.signal, onProblem: error => stop.abort(error) }
    for await (const { height } of followBlocks({ genesis: file, validators: [silent, ...others], ...options })) {
      heights.push(height)
      if (height === 8) break
      if (height >= 5) await ledger.decide([])
    }
    vi.useRealTimers()
    expect(stop.signal.reason).toMatchObject({ code: 'timeout', message: `${silent} has not answered for 5 s` })
    expect(heights).toEqual(company === 'alone' ? [] : [1, 2, 3, 4, 5, 6])
  }),
)

test('a wrong option, genesis file or height is named', () =>
  withFive(async ({ sources, read, file, at }) => {
    const { url } = await serve(sources)
    const wrong = [{ from: '2' }, { from: 2n }, { form: 3 }, { follow: 'no' }, { signal: {} }, { onProblem: 1 }]
    for (const options of wrong)
      await expect(read([url], options)).rejects.toMatchObject({
        code: 'usage',
        fields: { field: Object.keys(options)[0] },
      })
    await expect(read([{ url, token: 'a' }])).rejects.toThrow('validators[0]: no field token')
    writeFileSync(at('proof.json'), '{"format":1,"header":"00"}')
    await expect(read([url], { genesis: at('proof.json') })).rejects.toThrow('proof.json is no genesis file')
    const errors = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
    onTestFinished(() => errors.mockRestore())
    for (const from of ['5', '99']) await run('node', 'blocks', '--genesis', file, '--http', url, '--from', from)
    expect(errors.mock.calls).toEqual([[`${url} has no block 99 yet: its chain ends at block 5\n`]])
  }))

test.for([
  ['refuses the secret', 'permission', 2],
  ['refuses the secret', 'permission', 3],
  ['answers {}', 'bad_proof', 2],
  ['answers {}', 'bad_proof', 3],
])('one validator that %s (%s) ends no reader of %i', ([, code, count]) =>
  withFive(async ({ sources, file, ledger, read }) => {
    const bad = await serve(sources, () => ({ feed: async () => ({}) }), code === 'permission' ? 'secret' : undefined)
    const [validators, heights] = [[bad.url], []]
    // A block that is decided after the follower has found no next one shows that it has waited.
    let polls = 0
    const counting = honest => ({
      async feed(...asked) {
        if (asked[0] === 6 && ++polls === 2 * count) await ledger.decide([])
        return honest.feed(...asked)
      },
    })
    while (validators.length < count) validators.push((await serve(sources, counting)).url)
    expect(heightsOf(await read(validators))).toEqual([1, 2, 3, 4, 5])
    const onProblem = vi.fn()
    for await (const { height } of followBlocks({ genesis: file, validators, follow: true, onProblem }))
      if (heights.push(height) === 6) break
    expect(heights).toEqual([1, 2, 3, 4, 5, 6])
    expect(onProblem.mock.calls).toMatchObject([[{ code }]])
    await expect(read([bad.url, bad.url], { follow: true })).rejects.toMatchObject({ code })
  }),
)

test('a pruned height is an error, unless an archive is there or may come back', async () => {
  const { genesis, at, node, file, read, signers } = await createLedger(ruleVersions.pruning)
  await node.open(ledger => decideHistory(ledger, signers))
  const pruned = createNode(at('pruned'), genesis)
  cpSync(node.store, pruned.store, { recursive: true })
  await pruneNode(pruned.config, { keepMs: 30_000 })
  const urls = []
  for (const { store } of [pruned, node]) {
    const database = await openLevelDatabase(store, { genesisHash: bytesOfHex(genesisHash(genesis)) })
    onTestFinished(() => database.close())
    urls.push((await serve({ chain: new ChainStore(database), epochs: { charters: [] } })).url)
  }
  const error = { code: 'pruned', fields: { height: 1, completeFrom: 5 }, hint: expect.stringContaining('archive') }
  for (const follow of [false, true]) await expect(read([urls[0]], { follow })).rejects.toMatchObject(error)
  const whole = await read(urls)
  expect(tokensOf(whole)).toHaveLength(225)
  expect(await read([urls[0]], { from: 3 })).toEqual(whole.slice(2))
  const lagging = await serve({}, () => ({ feed: async () => ({ height: 0, charters: [], blocks: [] }) }))
  await expect(read([lagging.url, urls[0]])).rejects.toMatchObject(error)

  // In a network's folder, an archive that restarts has no address meanwhile.
  const runAt = (name, http) =>
    writeFileSync(at(`validators/${name}/run.json`), JSON.stringify({ pid: process.pid, http }))
  for (const name of ['v1', 'v2']) mkdirSync(at(`validators/${name}`), { recursive: true })
  runAt('v1', urls[0])
  const output = {
    dir: at('.'),
    progress: line => line === 'v2 does not run' && runAt('v2', urls[1]),
    item: block => {
      throw block
    },
  }
  await expect(printBlocks(output, { genesis: file, follow: true })).rejects.toEqual(whole[0])
})

test('the command and the library send each secret to its validator alone', () =>
  withFive(async ({ sources, file, at, read }) => {
    const [a, b] = [await serve(sources, undefined, 'secret of a'), await serve(sources, undefined, 'secret of b')]
    const blocks = (...addresses) =>
      run('node', 'blocks', '--quiet', '--genesis', file, ...addresses.flatMap(address => ['--http', address]))
    const { output } = await blocks(`${a.url}=${at('a.token')}`, `${b.url}=${at('b.token')}`)
    expect(heightsOf(output.trim().split('\n').map(JSON.parse))).toEqual([1, 2, 3, 4, 5])
    expect((await blocks(a.url)).errors).toContain('"code":"permission"')
    vi.stubEnv('MUPIB_METRICS_TOKEN', 'secret of a')
    onTestFinished(() => void vi.unstubAllEnvs())
    expect((await blocks(a.url)).output).toBe(output)
    expect((await blocks(a.url, b.url)).errors).toContain('"code":"permission"')
    expect(await read([b.url, { url: a.url, secret: 'secret of a' }])).toHaveLength(5)
    await expect(read([{ url: `${a.url}/v1`, secret: 'secret of a' }])).rejects.toThrow('/v1/feed?')
    expect([...b.headers]).toEqual(['Bearer secret of b', undefined])
  }))

test('the events resume after an id with those that were sent, once each', () =>
  withFive(async ({ sources, commits, ledger }) => {
    const { url, listeners } = await serve(sources)
    while (commits.length < 120) commits.push(await ledger.decide([]))
    const events = commits.map(commit => finalBlockEvent(commit.blocks[0]).event)
    const resume = id => fetch(`${url}/events`, { headers: { 'last-event-id': id } })
    const response = await resume(cursorOf(events[0]))
    await until(() => listeners.size === 1)
    events.push(finalBlockEvent((await ledger.decide([])).blocks[0]).event)
    for (const event of [...events.slice(-2), { type: 'end' }]) for (const listener of listeners) listener(event)
    let text = ''
    for await (const part of response.body.pipeThrough(new TextDecoderStream())) {
      text += part
      if (text.includes('event: end')) break
    }
    const sent = [...text.matchAll(/^event: block\nid: (.*)\ndata: (.*)/gm)]
    expect(sent.map(([, id, data]) => [id, JSON.parse(data)])).toEqual(events.slice(1).map(e => [cursorOf(e), e]))
    const refused = await resume(cursorOf({ ...events[0], height: 2 }))
    expect([refused.status, (await refused.json()).error.code]).toEqual([409, 'unknown_cursor'])
  }))

test('every route is described for anybody, and refuses a parameter that it lacks', async () => {
  const { url } = await serve({}, undefined, 'secret')
  const document = await (await fetch(`${url}/openapi.json`)).json()
  expect(await new Validator().validate(document)).toEqual({ valid: true })
  expect(Object.keys(document.paths)).toEqual(expect.arrayContaining(['/blocks', '/feed', '/events', '/status']))
  for (const [path, { get }] of Object.entries(document.paths)) {
    expect(get.summary, path).toBeDefined()
    const ask = headers => fetch(`${url}${path.replace(/\{.*\}/, '1')}?since=5`, { headers })
    expect((await ask({})).status, path).toBe(get.security.length > 0 ? 403 : 400)
    expect((await (await ask({ authorization: 'Bearer secret' })).json()).error.message).toContain('"since"')
  }
  expect(document.paths['/feed'].get.security).toEqual([{ secret: [] }])
})
