// The console with validators that lie or are down: no single one speaks for the network.
import * as fs from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { TestLedger } from '../../node/testing/client.ts'
import { tokenPage } from '../../node/testing/parties/evidence.ts'
import { eventually } from '../../node/testing/waiting.ts'
import { toHex } from '../../proto/bytes.ts'
import { genesisHash, genesisToJson } from '../../proto/genesis.ts'
import { answerToJson } from '../../proto/proof.ts'
import { inBatch } from '../../proto/testing/batch.ts'
import { createAnswer, digestOfName, testGenesis } from '../../proto/testing/fixtures.ts'
import { firstViewOf } from '../../proto/views.ts'
import { Browser, chromium, chromiumNote } from '../testing/browser.ts'
import type { Gathered, Now } from './api.ts'
import { validatorsOf } from './commands.ts'
import { openConsole } from './console.ts'

const genesis = await testGenesis()

/** Starts a validator that shows these pages, and otherwise votes in view 9. Returns its address. */
async function validator(name: string, pages: Record<string, unknown> = {}): Promise<string> {
  const status = { type: 'status', name, state: 'voting', height: 5, view: 9, leader: 'v2', peers: [] }
  const shown: Record<string, unknown> = { '/status': status, '/evidence': [], ...pages }
  const server = createServer(({ url }, response) => {
    const page = shown[url!.split('?')[0]!]
    if (url === '/events') response.write(`data: ${JSON.stringify(shown['/status'] ?? status)}\n\n`)
    else response.writeHead(page === undefined ? 404 : 200).end(JSON.stringify(page))
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => void server.close().closeAllConnections())
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

/** Opens a console for these validators, and honest ones up to four. */
async function open(...first: string[]) {
  const others = await Promise.all(['v1', 'v2', 'v3', 'v4'].slice(first.length).map(name => validator(name)))
  return openOnly(...first, ...others)
}

async function openOnly(...nodes: string[]) {
  const folder = fs.mkdtempSync(join(tmpdir(), 'mupib-console-'))
  onTestFinished(() => fs.rmSync(folder, { recursive: true }))
  const genesisFile = join(folder, 'genesis.json')
  fs.writeFileSync(genesisFile, genesisToJson(genesis))
  const server = await openConsole({
    validators: await validatorsOf('', nodes),
    genesisFile,
    dir: undefined,
  })
  onTestFinished(server.close)
  const { origin, hash } = new URL(server.url)
  const headers = { authorization: `Bearer ${hash.slice(1)}` }
  return {
    origin,
    hash,
    genesisFile,
    ask: async <T>(path: string) => (await (await fetch(`${origin}/api${path}`, { headers })).json()) as T,
    async browse(path: string): Promise<Browser> {
      const browser = await Browser.open()
      onTestFinished(() => browser.close())
      await browser.goto(`${origin}${path}${hash}`)
      return browser
    },
  }
}

const shows = (text: string): string => `document.body.innerText.includes(${JSON.stringify(text)})`

test('lists no unproved evidence on the word of the first validator', async () => {
  const [guilty, first, second] = [genesis.members[0]!.certificate.fingerprint, digestOfName('a'), digestOfName('b')]
  const lie = { type: 'number_reuse', guilty, kind: 'publication', number: 1, first, second }
  const { ask } = await open(await validator('v1', { '/evidence': [lie] }))
  expect(await ask('/evidence')).toEqual({ rows: [], gaps: [] })
})

test('takes validators for witnesses of the same thing, in whichever order they saw two records', async () => {
  const [guilty, first, second] = [genesis.members[0]!.certificate.fingerprint, digestOfName('a'), digestOfName('b')]
  const seen = { type: 'number_reuse', guilty, kind: 'publication', number: 1, first, second }
  const { ask } = await open(
    await validator('v1', { '/evidence': [seen] }),
    await validator('v2', { '/evidence': [{ ...seen, first: second, second: first }] }),
  )
  expect((await ask<Gathered<unknown>>('/evidence')).rows).toHaveLength(1)
})

test('works while the first validator is down, and says that evidence may be missing', async () => {
  const { ask } = await open('127.0.0.1:1')
  expect((await ask<Gathered<unknown>>('/evidence')).gaps).toEqual([expect.stringContaining('may be missing')])
})

test('calls a validator silent that sends events and no status', async () => {
  const { ask } = await open(await validator('v1', { '/status': undefined }))
  const states = async () => (await ask<Now>('/now')).validators.map(({ state }) => state)
  await eventually(async () => expect(await states()).toEqual(['silent', 'voting', 'voting', 'voting']), 10_000)
})

test('takes the epoch and its standbys from charters that it has checked, and from no other word', async () => {
  const ledger = new TestLedger(genesis)
  ledger.seal({ validators: ['v2', 'v3', 'v4'], standbys: ['v1'] })
  const shown = (name: string, epoch: number, charters: string[]) => ({
    '/status': { type: 'status', name, state: 'voting', view: firstViewOf(epoch) },
    '/charters': { charters },
  })
  const charters = ledger.epochs.charters.map(toHex)
  const liar = await validator('v1', shown('v1', 2, [...charters, '00']))
  const { ask } = await open(liar, await validator('v2', shown('v2', 1, charters)))
  await eventually(async () => {
    const { epoch, validators, others } = await ask<Now>('/now')
    expect(epoch).toMatchObject({ number: 1, standbys: ['v1'] })
    expect([validators, others].map(nodes => nodes.map(({ name }) => name))).toEqual([['v2', 'v3', 'v4'], ['v1']])
  }, 10_000)
})

test('does not mix the blocks of a network that was made anew with those of the old one', async () => {
  const { ask, genesisFile } = await open(await validator('v1'))
  fs.writeFileSync(genesisFile, genesisToJson({ ...genesis, name: 'anew' }))
  expect(await ask('/now')).toMatchObject({ error: { code: 'wrong_network' } })
})

test.skipIf(!chromium)(`shows a token although a validator tells nonsense for its dates${chromiumNote}`, async () => {
  const token = { state: 'unspent', value: '1', issuedAt: 'x', payBy: 'x', expiry: 'x', hash: digestOfName('a') }
  const { browse } = await openOnly(await validator('v1', { '/tokens/bank-1-0': token }))
  await (await browse('/tokens/bank-1-0')).until(shows('an unknown time'))
})

test.skipIf(!chromium)(`takes a secret that is pasted into an open tab${chromiumNote}`, async () => {
  const { browse, hash, origin } = await open(await validator('v1'))
  const browser = await browse('/console.css')
  await browser.goto(origin)
  await browser.until(shows('needs its secret'))
  await browser.leaveBy(`location.hash = '${hash}'`)
  await browser.until(shows('validators vote'))
})

test.skipIf(!chromium)(`shows no token as spent by a certified record that lacks it${chromiumNote}`, async () => {
  const record = digestOfName('record')
  const payments = [{ tokens: [{ publication: 99, index: 0, use: 'consumed' }] }]
  const liar = await validator('v1', {
    '/tokens/bank-99-0': tokenPage(record),
    '/blocks': [{}],
    [`/records/${record}`]: { proof: answerToJson(createAnswer(genesisHash(genesis))), payments },
  })
  await (await (await openOnly(liar)).browse('/tokens/bank-99-0')).until(shows('does not have the use of bank-99-0'))
})

test.skipIf(!chromium)(`leads from a block to a batch, its token blocks, and back${chromiumNote}`, async () => {
  const network = genesisHash(genesis)
  const { batch, block } = inBatch(network, createAnswer(network))
  const [ofBatch, ofBlock] = ['batch', 'record'].map(name => `/records/${digestOfName(name)}`)
  const honest = await validator('v1', {
    '/blocks/5': { ...answerToJson(batch), recordLeaves: [toHex(batch.recordLeaf)] },
    [ofBatch!]: { proof: answerToJson(batch) },
    [ofBlock!]: { proof: answerToJson(block) },
  })
  const liar = await validator('v2', {
    [ofBatch!]: { proof: answerToJson({ ...batch, transactionLeaves: [block.recordLeaf, block.recordLeaf] }) },
  })
  const browser = await (await openOnly(honest, liar)).browse('/blocks/5')
  const follow = (path?: string) => browser.read(`document.querySelector('main a[href="${path}"]').click()`)
  await browser.until(shows('2 token blocks'))
  await follow(ofBatch)
  for (const text of ['Batch of', 'holder_mismatch', '3 payments', 'v2 shows something that nobody certified'])
    await browser.until(shows(text))
  await follow(ofBlock)
  await browser.until(shows('Record 3 of'))
  await follow(ofBatch)
  await browser.until(shows('Batch of'))
})

test.skipIf(!chromium)(`lets no single validator name the leader${chromiumNote}`, async () => {
  const status = { type: 'status', name: 'v1', state: 'voting', view: 1e15, leader: 'nobody' }
  const { browse } = await open(await validator('v1', { '/status': status }))
  await (await browse('/')).until(shows('4 of 4 validators vote, v2 leads'))
})

test.skipIf(!chromium)(`does not show a stalled validator as a healthy one${chromiumNote}`, async () => {
  const status = { type: 'status', name: 'v1', state: 'stalled', height: 5, view: 9 }
  const browser = await (await open(await validator('v1', { '/status': status }))).browse('/')
  await browser.until(`document.querySelector('.summary.problem')?.innerText.endsWith('v2 leads; v1 is stalled')`)
  const labels = `[...document.querySelectorAll('.validator .below')].map(label => label.textContent).join()`
  await browser.until(`${labels} === 'stalled,5,5,5'`)
})

test.skipIf(!chromium)(`keeps its secret after a link with a wrong one${chromiumNote}`, async () => {
  const { browse, origin } = await open(await validator('v1'))
  const browser = await browse('/')
  await browser.until(shows('validators vote'))
  await browser.goto(`${origin}/blocks#wrong`)
  await browser.until(shows('needs its secret'))
  await browser.goto(origin)
  await browser.until(shows('validators vote'))
})
