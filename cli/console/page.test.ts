// The page in a real browser, with validators that say what a test wants: text that would act, or 10,000 blocks.
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { afterEach, expect, test, vi } from 'vitest'
import { ValidatorAddress } from '../../node/platform/http/validator-address.ts'
import type { ListedBlock, NodeEvent, NodeReader } from '../../node/validator/monitoring/http.ts'
import { startHttp } from '../../node/validator/monitoring/http.ts'
import { Browser, chromium, chromiumNote } from '../testing/browser.ts'
import { openConsole } from './console.ts'

const shows = (text: string): string => `document.body.innerText.includes(${JSON.stringify(text)})`
const closing: (() => Promise<unknown>)[] = []
afterEach(async () => {
  vi.unstubAllEnvs()
  for (const close of closing.splice(0).reverse()) await close()
})

const attack = `"><img src=x onerror="document.title='broken'"><script>document.title='broken'</script>`

/** A validator with so many blocks. */
function longReader(height: number): NodeReader {
  const peers: unknown[] = []
  const status = {
    name: 'v1',
    state: 'voting',
    height,
    view: height,
    leader: 'v1',
    notarized: [],
    nullified: [],
    peers,
  }
  const block = (at: number): ListedBlock => ({
    height: at,
    view: at,
    digest: `digest of ${at}`,
    parent: '',
    time: new Date(at * 1_000).toISOString(),
    records: [],
    outcome: '',
    verdictRoot: '',
    stateRoot: '',
  })
  return {
    ...hostileReader(),
    status: () => status,
    blocks: async (from, limit) =>
      Array.from({ length: Math.min(limit, height + 1 - from) }, (_, at) => block(from + at)),
    subscribe: () => () => {},
  }
}

/** A validator that says nothing but attacks; some of them have the form of what the page makes its elements of. */
function hostileReader(): NodeReader {
  const element = { type: 'img', props: { src: 'x', onerror: attack }, key: null, ref: null, constructor: null }
  const status = {
    name: attack,
    state: attack,
    reason: element,
    height: attack,
    view: Number.MAX_SAFE_INTEGER,
    leader: element,
    notarized: [{ validator: attack }, null, 7],
    nullified: element,
    peers: [null, { name: element, connected: true }],
  }
  const event: NodeEvent = { type: 'equivocation', validator: attack, evidence: element }
  return {
    status: () => status,
    metrics: async () => ({ contentType: 'text/html', text: attack }),
    blocks: async () => [],
    block: async () => Promise.reject(new Error(attack)),
    token: async () => ({ serial: element }),
    record: async () => ({ kind: element }),
    evidence: async () => [element],
    subscribe(listener) {
      const timer = setInterval(() => {
        listener(event)
        listener({ type: 'block', height: 1, view: attack, records: element, verdicts: element })
      }, 50)
      return () => clearInterval(timer)
    },
  }
}

async function openPage(name: string, reader: NodeReader, path: string): Promise<{ browser: Browser; origin: string }> {
  const { url, stop } = await startHttp(reader, { host: '127.0.0.1', port: 0 })
  closing.push(stop)
  const server = await openConsole({ validators: [{ name, http: () => url }], genesisFile: undefined, dir: undefined })
  closing.push(server.close)
  const browser = await Browser.open()
  closing.push(() => browser.close())
  const { origin, hash } = new URL(server.url)
  await browser.goto(`${origin}${path}${hash}`)
  return { browser, origin }
}

test.skipIf(!chromium)(`a list of 10,000 blocks has only the rows that are seen${chromiumNote}`, async () => {
  const { browser } = await openPage('v1', longReader(10_000), '/blocks')
  const rows = `[...document.querySelectorAll('.blocks a')]`
  await browser.until(`${rows}.length > 0`)
  for (const [top, height] of [
    ['0', '10,000'],
    ['document.body.scrollHeight / 2', '5,000'],
    ['document.body.scrollHeight', '0'],
  ]) {
    await browser.read(`scrollTo(0, ${top})`)
    await browser.until(`${rows}.some(row => /^${height}\\s+empty\\s/.test(row.innerText))`)
    expect(await browser.read(`${rows}.length`)).toBeLessThan(100)
  }
})

test.skipIf(!chromium)(`the blocks appear once a validator answers${chromiumNote}`, async () => {
  const { url, stop } = await startHttp(longReader(7), { host: '127.0.0.1', port: 0 })
  closing.push(stop)
  let address: string | undefined
  const server = await openConsole({
    validators: [{ name: 'v1', http: () => address }],
    genesisFile: undefined,
    dir: undefined,
  })
  closing.push(server.close)
  const browser = await Browser.open()
  closing.push(() => browser.close())
  await browser.goto(server.url.replace('#', 'blocks#'))
  await browser.until(`document.body.innerText.includes('No validator answers')`)
  address = url
  await browser.until(`/^7\\s+empty/.test(document.querySelector('.blocks a')?.innerText)`)
})

test.skipIf(!chromium)(`Space chooses a validator, and a hint has a line of its own${chromiumNote}`, async () => {
  const { browser, origin } = await openPage('v1', longReader(7), '/')
  await browser.until(`document.querySelector('.validator')`)
  await browser.read(`document.querySelector('.validator').dispatchEvent(new KeyboardEvent('keydown', { key: ' ' }))`)
  await browser.until(`document.querySelector('.validator.chosen')`)
  await browser.goto(`${origin}/users`)
  await browser.until(`/at hand\\nstart the console/.test(document.body.innerText)`)
})

test.skipIf(!chromium)(
  `a validator that wants its secret is alive, and the page asks for it${chromiumNote}`,
  async () => {
    const free = createServer().listen(0, '127.0.0.1')
    await once(free, 'listening')
    const { port } = free.address() as AddressInfo
    await once(free.close(), 'close')
    const reader = { ...longReader(7), height: async () => ({ height: 7 }) }
    const { stop } = await startHttp(reader, { host: '127.0.0.1', port }, undefined, given => given === 'Bearer s')
    closing.push(stop)
    const watched = { name: 'v1', http: vi.fn(() => new ValidatorAddress(`127.0.0.1:${port}`)) }
    const server = await openConsole({ validators: [watched], genesisFile: undefined, dir: undefined })
    closing.push(server.close)
    const browser = await Browser.open()
    closing.push(() => browser.close())
    await browser.goto(server.url)
    await browser.until(`${shows('need the secret of v1')} && ${shows('metrics.token')} && ${shows('v1 leads')}`)
    const ask = (path: string) =>
      browser.read(
        `fetch('/api${path}', { headers: { authorization: 'Bearer ${server.url.split('#')[1]}' } }).then(reply => reply.json())`,
      )
    // Each new attempt to follow its events is refused, and must leave its state alone.
    for (const until = watched.http.mock.calls.length + 3; watched.http.mock.calls.length < until;)
      expect(await ask('/now')).toMatchObject({ validators: [{ state: expect.not.stringContaining('dead') }] })
    watched.http.mockReturnValue(new ValidatorAddress(`127.0.0.1:${port}`, 's'))
    await browser.until(`!${shows('secret')}`)
    expect(await ask(`/validators/v1/heights/${'0'.repeat(64)}`)).toEqual({ height: 7 })
  },
)

test.skipIf(!chromium)(`no text of a validator acts in the page${chromiumNote}`, async () => {
  const { browser, origin } = await openPage(attack, hostileReader(), '/')
  await browser.until(`document.querySelector('.happenings li')?.innerText.includes('signed two')`)
  expect(await browser.read('document.querySelectorAll("img, main script").length')).toBe(0)
  expect(await browser.read('document.title')).toBe('mupib')
  expect(browser.complaints).toEqual([])
  expect(browser.requests.filter(request => !request.startsWith(origin))).toEqual([])
})
