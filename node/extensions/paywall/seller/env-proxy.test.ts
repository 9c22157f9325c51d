// The paywall's proxy follows Node's proxy setting on the way to its upstream.
import { once } from 'node:events'
import http from 'node:http'
import { text } from 'node:stream/consumers'
import { expect, onTestFinished, test } from 'vitest'
import { proxyTo, upstreamOf } from './proxy.ts'

async function serve(listener) {
  const server = http.createServer(listener)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  return server.address().port
}

test('an upstream on another host is reached through the proxy', async () => {
  // This is loopback too, in a form that `isThisMachine` does not know.
  const upstream = `http://[::ffff:7f00:1]:${await serve((_request, response) => response.end('direct'))}`
  const proxy = await serve((request, response) => response.end(`proxied ${request.url}`))
  onTestFinished(http.setGlobalProxyFromEnv({ HTTP_PROXY: `http://127.0.0.1:${proxy}` }))
  const allFree = (_request, _response, next) => next()
  const port = await serve(proxyTo(upstreamOf(upstream), allFree, () => {}))
  const [answer] = await once(http.get({ host: '127.0.0.1', port, path: '/a?b', agent: new http.Agent() }), 'response')
  expect(await text(answer)).toBe(`proxied ${upstream}/a?b`)
})
