// What a paying caller is told if its URL and the server disagree about TLS.
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import * as http from 'node:http'
import * as https from 'node:https'
import { expect, it, onTestFinished } from 'vitest'
import { RepeatableRequest } from './repeatable-request.ts'

const selfSigned = 'req -x509 -newkey ed25519 -nodes -keyout - -subj /CN=shop'
const pem = execFileSync('openssl', selfSigned.split(' '), { stdio: 'pipe' })

it.for([
  ['http', 'secure', /TLS.*write https:/],
  ['https', 'plain', /TLS.*write http:/],
  ['https', 'secure', /NODE_EXTRA_CA_CERTS/],
])('a paid call by %s to a %s server gets a hint about TLS', async ([scheme, kind, hint]) => {
  const server = kind === 'plain' ? http.createServer() : https.createServer({ cert: pem, key: pem })
  onTestFinished(() => server.close().closeAllConnections())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const request = await RepeatableRequest.of(`${scheme}://127.0.0.1:${server.address().port}/`)
  await expect(request.send()).rejects.toMatchObject({ code: 'unreachable', hint: expect.stringMatching(hint) })
})
