// What a caller is told if it and a service disagree about TLS.
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import * as http from 'node:http'
import * as https from 'node:https'
import { expect, it, onTestFinished } from 'vitest'
import { call } from './client.ts'
import { ownerAmong, standbyHeader } from './failover.ts'

const request = 'req -x509 -newkey ed25519 -nodes -keyout - -subj /CN=bank'
const pem = execFileSync('openssl', request.split(' '), { stdio: 'pipe' })

async function listen(server) {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  return `127.0.0.1:${server.address().port}`
}

const servers = {
  plain: () => http.createServer((_, reply) => reply.end('{}')),
  secure: () => https.createServer({ cert: pem, key: pem }, (_, reply) => reply.end('{}')),
}

it.for([
  ['http', 'secure', /TLS.*write https:/],
  ['https', 'plain', /TLS.*write http:/],
  ['https', 'secure', /NODE_EXTRA_CA_CERTS/],
])('%s to a %s service names TLS, also if the first of two addresses is down', async ([scheme, kind, hint]) => {
  const stopped = servers.plain()
  const [down, up] = [`${scheme}://${await listen(stopped)}`, `${scheme}://${await listen(servers[kind]())}`]
  await once(stopped.close(), 'close')
  const failure = base => call(base, 'GET', '/status').catch(error => error)
  expect(await failure(down)).toMatchObject({ code: 'unreachable', hint: 'is it running?' })
  const named = { code: 'unreachable', message: expect.stringContaining(up), hint: expect.stringMatching(hint) }
  expect(await failure(up)).toMatchObject(named)
  expect((await failure(up)).message).toContain('TLS')
  expect(await failure(ownerAmong([down, up]))).toMatchObject(named)
})

it("a standby's answer does not hide that the owner's certificate is refused", async () => {
  const standby = http.createServer((_, reply) => reply.writeHead(503, { [standbyHeader]: 'yes' }).end())
  const addresses = [`http://${await listen(standby)}`, `https://${await listen(servers.secure())}`]
  await expect(call(ownerAmong(addresses), 'GET', '/status')).rejects.toThrow(`certificate of ${addresses[1]}`)
})
