import * as http from 'node:http'
import { type AddressInfo, Socket } from 'node:net'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { eventually } from '../../testing/waiting.ts'
import { exchange, type HttpRequest } from './exchange.ts'

const servers: http.Server[] = []

afterEach(() => {
  for (const server of servers.splice(0)) server.close().closeAllConnections()
})

async function serve(onRequest: http.RequestListener, onSocket: (socket: Socket) => void = () => {}): Promise<URL> {
  const server = http.createServer(onRequest).on('connection', onSocket)
  servers.push(server)
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  return new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`)
}

const ask = (url: URL, change: Partial<HttpRequest> = {}) =>
  exchange({
    method: 'POST',
    url,
    headers: {},
    body: Buffer.from('order'),
    limitMs: 20_000,
    signal: undefined,
    replyBytesMax: 1_000,
    ...change,
  })

describe('a request', () => {
  it('is not sent anywhere else by a redirect', async () => {
    let isReached = false
    const internal = await serve((_request, response) => {
      isReached = true
      response.end()
    })
    const vendor = await serve((_request, response) => response.writeHead(307, { location: internal.href }).end())
    expect(await ask(vendor)).toMatchObject({ status: 307 })
    expect(isReached).toBe(false)
  })

  it('gets a long reply on the connection of a request that was stopped before it had that connection', async () => {
    const [long, sockets] = [Buffer.alloc(200_000), []]
    const url = await serve(
      (_request, response) => response.end(long),
      socket => sockets.push(socket),
    )
    const stopping = new AbortController()
    const stopped = ask(url, { signal: stopping.signal })
    stopping.abort()
    await expect(stopped).rejects.toMatchObject({ code: 'stopped' })
    await eventually(() => expect(sockets).toHaveLength(1))
    expect((await ask(url, { replyBytesMax: long.length })).body).toHaveLength(long.length)
    expect(sockets).toHaveLength(1)
  })

  it('begins again, however often, if no connection comes about', async () => {
    const url = await serve((_request, response) => response.end('done'))
    const connect = vi.spyOn(Socket.prototype, 'connect').mockImplementation(function (this: Socket) {
      return Object.assign(this, { connecting: true })
    })
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
    onTestFinished(() => void vi.useRealTimers().restoreAllMocks())
    const asked = ask(url, { limitMs: 120_000 })
    for (const attempts of [1, 2, 3]) {
      await nextTurn()
      expect(connect).toHaveBeenCalledTimes(attempts)
      if (attempts === 3) connect.mockRestore()
      vi.advanceTimersByTime(8_000)
    }
    expect(await asked).toMatchObject({ status: 200 })
  })

  it('is sent again if the idle connections had been closed', async () => {
    const sockets: Socket[] = []
    const url = await serve(
      (_request, response) => response.end('done'),
      socket => sockets.push(socket),
    )
    await Promise.all([ask(url), ask(url), ask(url)])
    // the other end notices this only when it sends
    for (const socket of sockets) socket.resetAndDestroy()
    expect(await Promise.all([ask(url), ask(url), ask(url)])).toMatchObject(Array(3).fill({ status: 200 }))
  })

  it('is sent again once if its own connection was closed, and then fails', async () => {
    let requests = 0
    const url = await serve(request => {
      requests += 1
      request.socket.destroy()
    })
    await expect(ask(url)).rejects.toMatchObject({ code: 'unreachable' })
    expect(requests).toBe(2)
  })

  it('ends when its time is over or its caller stops it', async () => {
    const url = await serve(() => {})
    await expect(ask(url, { limitMs: 20 })).rejects.toMatchObject({ code: 'timeout' })
    await expect(ask(url, { limitMs: -5_000 })).rejects.toMatchObject({ code: 'timeout' })
    const ending = new AbortController()
    const asked = ask(url, { signal: ending.signal })
    ending.abort()
    await expect(asked).rejects.toMatchObject({ code: 'stopped' })
    await expect(ask(url, { signal: ending.signal })).rejects.toMatchObject({ code: 'stopped' })
  })

  it('goes on waiting after the process was suspended', async () => {
    const url = await serve((_request, response) => response.end('done'))
    const asked = ask(url, { limitMs: 500 })
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_700)
    expect(await asked).toMatchObject({ status: 200 })
  })

  it('takes a long reply in small packets', async () => {
    const url = await serve(async (_request, response) => {
      for (let packet = 0; packet < 1_000; packet++) {
        response.write('x'.repeat(150))
        await nextTurn()
      }
      response.end()
    })
    expect((await ask(url, { replyBytesMax: 150_000 })).body).toHaveLength(150_000)
  })

  it('takes no reply without end', async () => {
    const url = await serve((_request, response) => {
      const timer = setInterval(() => response.write('x'.repeat(600)), 1)
      response.on('close', () => clearInterval(timer))
    })
    await expect(ask(url)).rejects.toMatchObject({ code: 'too_large' })
  })
})

describe('a service that is faulty', () => {
  const chunked = 'HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n'
  const done = 'HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n'

  it('cannot keep a call from ending by switching protocols', async () => {
    const url = await serve((_request, response) =>
      response.writeHead(101, { connection: 'upgrade', upgrade: 'other' }).end(),
    )
    await expect(ask(url, { limitMs: 2_000 })).rejects.toMatchObject({ code: 'unreachable' })
  })

  it('cannot have a request repeated without end by timing it out', async () => {
    let requests = 0
    const url = await serve((_request, response) => response.writeHead(++requests <= 2 ? 200 : 408).end())
    await Promise.all([ask(url), ask(url)])
    await expect(ask(url, { limitMs: 2_000 })).rejects.toMatchObject({ code: 'unreachable' })
    // once on each idle connection, and once on a new one
    expect(requests).toBe(2 + 3)
  })

  it.each([
    ['empty lines before a reply', `${'\r\n'.repeat(100_000)}${done}`],
    ['interim replies', `${'HTTP/1.1 102 Processing\r\n\r\n'.repeat(1_000)}${done}`],
  ])('cannot keep its caller busy with %s', async (_, reply) => {
    const url = await serve(({ socket }) => socket.write(reply))
    await expect(ask(url)).rejects.toMatchObject({ code: 'too_large' })
  })

  it.each([
    ['chunks', `${chunked}${'1\r\nx\r\n'.repeat(10_000)}0\r\n\r\n`],
    ['replies', `${done}${'HTTP/1.1 204\r\n\r\n'.repeat(3_900)}`],
  ])('cannot have thousands of %s parsed that it sends at once', async (_, reply) => {
    const url = await serve(({ socket }) => socket.write(reply))
    const parts = vi.spyOn(http.IncomingMessage.prototype, 'push')
    onTestFinished(() => parts.mockRestore())
    // Node 26 joins chunks by itself, so there the call succeeds
    await ask(url, { replyBytesMax: 100_000 }).catch(error => expect(error.code).toBe('too_large'))
    expect(parts.mock.calls.length).toBeLessThan(1_000)
  })

  it('cannot send more headers because the body may be long', async () => {
    const interim = `HTTP/1.1 102 Processing\r\n${'a:\r\n'.repeat(10_000)}\r\n`
    const url = await serve(({ socket }) => socket.write(interim + done))
    await expect(ask(url, { replyBytesMax: 100_000 })).rejects.toMatchObject({ code: 'too_large' })
  })

  it('cannot keep a connection open by answering a request that it never reads', async () => {
    const url = await serve(({ socket }) => socket.pause().write(done))
    const destroy = vi.spyOn(http.ClientRequest.prototype, 'destroy')
    onTestFinished(() => destroy.mockRestore())
    expect(await ask(url, { body: new Uint8Array(32 * 1024 * 1024) })).toMatchObject({ status: 200 })
    expect(destroy).toHaveBeenCalledOnce()
  })

  it('loses an idle connection on which it sends', async () => {
    const sockets: Socket[] = []
    const url = await serve(({ socket }) => sockets.push(socket) && socket.write(done))
    await ask(url)
    sockets[0]!.write('\r\n')
    await eventually(() => expect(sockets[0]!.closed).toBe(true), 3_000)
  })
})
