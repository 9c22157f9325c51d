// A validator's pages if their readers misbehave: whoever reads /events too slowly, or disappears, is dropped and
// does no harm.
import { once } from 'node:events'
import * as http from 'node:http'
import * as net from 'node:net'
import { afterEach, expect, it, onTestFinished, vi } from 'vitest'
import { limits } from '../../../proto/limits.ts'
import { readPage } from '../../platform/http/client.ts'
import { ValidatorAddress } from '../../platform/http/validator-address.ts'
import { stopAfter } from '../../testing/p2p.ts'
import { until } from '../../testing/waiting.ts'
import { type NodeEvent, type NodeReader, startHttp } from './http.ts'

const listeners = new Set<(event: NodeEvent) => void>()

const reader: NodeReader = {
  status: () => ({ name: 'v0' }),
  metrics: async () => ({ contentType: 'text/plain', text: '' }),
  blocks: async () => [],
  block: async () => Promise.reject(new Error('none')),
  token: async () => ({}),
  record: async () => ({}),
  evidence: async () => [],
  subscribe: listener => {
    listeners.add(listener)
    return () => listeners.delete(listener)
  },
}

afterEach(() => listeners.clear())

async function listen(): Promise<{ url: string; socket: net.Socket }> {
  const { url, stop } = await startHttp(reader, { host: '127.0.0.1', port: 0 })
  stopAfter(stop)
  const socket = net.connect(Number(new URL(url).port), '127.0.0.1')
  socket.on('error', () => {})
  stopAfter(() => {
    socket.destroy()
  })
  socket.write('GET /events HTTP/1.1\r\nHost: localhost\r\n\r\n')
  await until(() => listeners.size === 1)
  return { url, socket }
}

const emit = (event: NodeEvent): void => {
  for (const listener of [...listeners]) listener(event)
}

it('cuts a reader off that does not keep up, and survives what is told in the same moment', async () => {
  const { socket } = await listen()
  socket.pause()
  const words = 'x'.repeat(100_000)
  for (let count = 0; count < 400; count++) emit({ type: 'block', words })
  await until(() => listeners.size === 0)
  emit({ type: 'block' })
})

it('keeps a reader to which a catch-up sends a whole run of blocks at once', async () => {
  const { socket } = await listen()
  const words = 'x'.repeat(400)
  for (let height = 1; height <= limits.fetchBlocks; height++) emit({ type: 'block', height, words })
  let text = ''
  for await (const part of socket) {
    text += part
    if (text.includes(`"height":${limits.fetchBlocks}`)) break
  }
  expect(text.match(/^event: block$/gm)).toHaveLength(limits.fetchBlocks)
})

it('lets a reader wait for the block of its id, and ends its events if that block is another', async () => {
  const { url, stop } = await startHttp({ ...reader, status: () => ({ height: 1 }) }, { host: '127.0.0.1', port: 0 })
  stopAfter(stop)
  const response = await fetch(`${url}/events?after=3-${'a'.repeat(16)}`)
  expect([response.status, (await fetch(`${url}/blocks`)).status]).toEqual([200, 200])
  for (const height of [2, 3, 4]) emit({ type: 'block', height, digest: 'b'.repeat(64) })
  expect((await response.text()).match(/^event: .*/gm)).toEqual(['event: status'])
})

it('answers HEAD /events at once', async () => {
  const { url } = await listen()
  expect((await fetch(`${url}/events`, { method: 'HEAD' })).status).toBe(404)
})

it('forgets a reader that has gone', async () => {
  const { socket, url } = await listen()
  socket.destroy()
  for (let count = 0; count < 20; count++) emit({ type: 'block', count })
  await until(() => listeners.size === 0)
  expect((await fetch(`${url}/status`)).status).toBe(200)
})

it('shows nothing to a web page whose name was pointed at this machine', async () => {
  const { url } = await listen()
  const [response] = await once(
    http.get(`${url}/status`, { headers: { host: 'evil.example' }, agent: false }),
    'response',
  )
  expect(response.resume().statusCode).toBe(403)
})

async function serve(record: NodeReader['record']): Promise<string> {
  const { url, stop } = await startHttp({ ...reader, record }, { host: '127.0.0.1', port: 0 })
  stopAfter(stop)
  onTestFinished(() => void vi.useRealTimers())
  return url
}

it('rests after costly pages, and shows its status meanwhile', async () => {
  let made = 0
  const url = await serve(async () => {
    vi.advanceTimersByTime(200)
    return { made: ++made }
  })
  vi.useFakeTimers({ toFake: ['performance'] })
  const pages = [1, 2].map(async () => (await fetch(`${url}/records/a`)).json())
  await Promise.race(pages)
  expect(await (await fetch(`${url}/status`)).json()).toEqual({ name: 'v0' })
  expect(made).toBe(1)
  vi.advanceTimersByTime(1_000)
  expect(await Promise.all(pages)).toContainEqual({ made: 2 })
})

it('keeps no long page for a reader that does not read', async () => {
  const url = await serve(async () => ({ text: 'x'.repeat(20_000_000) }))
  vi.useFakeTimers({ toFake: ['setTimeout'] })
  const [page] = await once(http.get(`${url}/records/a`, { agent: false }), 'response')
  vi.advanceTimersByTime(10_000)
  await expect(page.toArray()).rejects.toMatchObject({ code: 'ECONNRESET' })
})

it('gives the place of the oldest reader of events to one too many', async () => {
  const { url, socket } = await listen()
  const ended = once(socket.resume(), 'close')
  for (let count = 0; count < 32; count++) {
    const [events] = await once(http.get(`${url}/events`, { agent: false }), 'response')
    events.on('error', () => {})
  }
  await ended
  await until(() => listeners.size === 32)
})

it.for([
  ['voting', 200],
  ['standby', 200],
  ['stalled', 503],
  ['suspended', 503],
  ['halted', 503],
] as const)('is alive while it is %s, and answers /health with %i', async ([state, health]) => {
  const { url, stop } = await startHttp({ ...reader, status: () => ({ state }) }, { host: '127.0.0.1', port: 0 })
  stopAfter(stop)
  expect([(await fetch(`${url}/alive`)).status, (await fetch(`${url}/health`)).status]).toEqual([200, health])
})

// `isLoopback` does not know the spelling 127.1, so the test need not listen on a real network. A plain reverse proxy
// sends the same request as `fetch` does here.
it.for([
  ['beyond loopback', '127.1'],
  ['on loopback', '127.0.0.1'],
])("%s, the ledger's pages need the secret; the operator's commands have a port of their own", async ([, host]) => {
  const free = net.createServer().listen(0, '127.0.0.1')
  await once(free, 'listening')
  const { port } = free.address()
  await once(free.close(), 'close')
  const address = { host, port }
  const isOperator = header => header === 'Bearer secret'
  const { url, stop } = await startHttp({ ...reader, charters: () => [] }, address, undefined, isOperator)
  stopAfter(stop)
  const outer = `http://127.0.0.1:${address.port}`
  const statuses = (pages: string[]) => Promise.all(pages.map(async page => (await fetch(outer + page)).status))
  expect(await statuses(['/alive', '/status', '/metrics', '/charters'])).toEqual(Array(4).fill(200))
  const closed = ['/blocks', '/blocks/1', '/heights/ab', '/tokens/bank-1-0', '/records/ab', '/evidence', '/events']
  expect(await statuses([...closed, '/records/bank-1/arrival', '/verdicts'])).toEqual(Array(9).fill(403))
  expect(await readPage(url, '/evidence')).toEqual([])
  await expect(readPage(outer, '/evidence')).rejects.toThrow('ADDRESS=FILE')
  expect(await readPage(new ValidatorAddress(outer, 'secret\n'), '/evidence')).toEqual([])
})
