import { once } from 'node:events'
import http from 'node:http'
import { expect, it, onTestFinished } from 'vitest'
import { patientFetch } from './patient-fetch.ts'

async function serve(listener) {
  const server = http.createServer(listener)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  return { server, port: server.address().port }
}

it("follows Node's proxy setting, except on this machine", async () => {
  const seller = await serve((_, response) => response.end('direct'))
  const proxy = await serve((_, response) => response.end('proxied'))
  onTestFinished(http.setGlobalProxyFromEnv({ HTTP_PROXY: `http://127.0.0.1:${proxy.port}` }))
  const bodyAt = async host => (await patientFetch(`http://${host}:${seller.port}`, {})).text()
  // The second is loopback too, in a form that `isThisMachine` does not know.
  expect([await bodyAt('127.0.0.1'), await bodyAt('[::ffff:7f00:1]')]).toEqual(['direct', 'proxied'])
})
