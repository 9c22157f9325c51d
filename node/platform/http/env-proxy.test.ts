// Calls of other parties follow Node's proxy setting, except on this machine.
import { once } from 'node:events'
import http from 'node:http'
import { expect, onTestFinished, test } from 'vitest'
import { proxyAgentFor } from './env-proxy.ts'
import { getText } from './exchange.ts'

async function serve(listener) {
  const server = http.createServer(listener)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  return { server, port: server.address().port }
}

/** Starts a proxy that answers by itself, and a service. `far` is on loopback too, in a form that `isThisMachine` does not know. */
async function behindProxy(more = {}) {
  const service = await serve((_request, response) => response.end('direct'))
  const proxy = await serve((request, response) => response.end(`proxied ${request.url}`))
  const url = `http://127.0.0.1:${proxy.port}`
  onTestFinished(http.setGlobalProxyFromEnv({ HTTP_PROXY: url, HTTPS_PROXY: url, ...more }))
  return { proxy: proxy.server, near: `127.0.0.1:${service.port}`, far: `[::ffff:7f00:1]:${service.port}` }
}

test('another host is called through the proxy, and loopback directly', async () => {
  const { near, far } = await behindProxy()
  expect(await getText('/status', `http://${far}`)).toBe(`proxied http://${far}/status`)
  expect(await getText('/status', `http://${near}`)).toBe('direct')
})

test('a service that listens at every address is on this machine', async () => {
  await behindProxy()
  expect(['http://0.0.0.0:1', 'http://[::]:1'].map(url => proxyAgentFor(new URL(url)))).toEqual([undefined, undefined])
})

test('a tunnel that the proxy refuses is blamed on the proxy', async () => {
  const { proxy, far } = await behindProxy()
  proxy.on('connect', (_request, socket) => socket.end('HTTP/1.1 403 Forbidden\r\n\r\n'))
  const refusal = { code: 'unreachable', hint: expect.stringContaining('NO_PROXY') }
  await expect(getText('/status', `https://${far}`)).rejects.toMatchObject(refusal)
})

test('the time limit holds while a tunnel stays silent', async () => {
  const { proxy, far } = await behindProxy()
  proxy.on('connect', (_request, socket) => {
    onTestFinished(() => void socket.destroy())
    socket.write('HTTP/1.1 200 OK\r\n\r\n')
  })
  await expect(getText('/status', `https://${far}`, 200)).rejects.toMatchObject({ code: 'timeout' })
})
