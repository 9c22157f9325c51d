// A listener that stops leaves no connection behind, which would keep the process alive.

import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, it } from 'vitest'
import { collectGarbage } from '../../node/testing/garbage.ts'
import { eventually } from '../../node/testing/waiting.ts'
import { type NodeReader, startHttp } from '../../node/validator/monitoring/http.ts'
import { nodeEvents } from './node-events.ts'

it('ends with its signal, also after garbage was collected, and with its reader', async () => {
  let listeners = 0
  const reader = {
    status: () => ({ name: 'v1' }),
    subscribe() {
      listeners += 1
      return () => {
        listeners -= 1
      }
    },
  } as Partial<NodeReader> as NodeReader
  const { url, stop } = await startHttp(reader, { host: '127.0.0.1', port: 0 })
  const abort = new AbortController()
  const events = nodeEvents(url, abort.signal)
  expect((await events.next()).value).toMatchObject({ type: 'status', name: 'v1' })
  const next = events.next()
  for (let round = 0; round < 3; round++) {
    await new Promise(resolve => setTimeout(resolve, 10))
    collectGarbage()
  }
  abort.abort()
  expect(await next).toMatchObject({ done: true })
  await eventually(() => expect(listeners).toBe(0))
  for await (const _ of nodeEvents(url, new AbortController().signal)) break
  await eventually(() => expect(listeners).toBe(0))
  await stop()
})

it.each([
  ['101 Switching\r\nConnection: upgrade\r\nUpgrade: other\r\n\r\n', 'unreachable'],
  ['200 OK\r\nTransfer-Encoding: chunked\r\n\r\na\r\ndata: {}\n\n\r\n0\r\n\r\n', undefined],
])('a listener that stops at the first event ends after %j', async (reply, code) => {
  const server = createServer(({ socket }) => socket.write(`HTTP/1.1 ${reply}`))
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  const stop = new AbortController()
  const listen = async (): Promise<void> => {
    for await (const _ of nodeEvents(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, stop.signal))
      stop.abort()
  }
  expect(await listen().catch(error => error.code)).toBe(code)
  await new Promise(resolve => server.close(resolve))
})

it.each([
  [404, '', 'unreachable'],
  [200, `data: ${'x'.repeat(1024 * 1024 + 1)}`, 'too_large'],
])('a listener refuses what is no stream of events (%i)', async (status, body, code) => {
  const server = createServer((_request, response) => response.writeHead(status).end(body))
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  const events = nodeEvents(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, new AbortController().signal)
  await expect(events.next().finally(() => server.close())).rejects.toMatchObject({ code })
})
