import { execFile } from 'node:child_process'
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { promisify } from 'node:util'
import Fastify from 'fastify'
import { expect, it, onTestFinished } from 'vitest'
import { listenAsService } from '../../../node/platform/http/listening.ts'
import { writeTlsFiles } from '../../../node/testing/tls-files.ts'
import { probe } from './layout.ts'

it('a probe that is changed as the manual says tells how a service with TLS is', async () => {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-probe-'))
  const server = Fastify()
  onTestFinished(() => server.close().then(() => fs.rmSync(folder, { recursive: true })))
  server.get('/alive', async () => ({})).get('/health', (_, reply) => reply.code(503).send({}))
  const { https } = await listenAsService(
    server,
    { host: '127.0.0.1', port: 0, tls: writeTlsFiles(folder, 'bank') },
    console,
  )
  const [beginning] = fs.readFileSync('docs/operating/containers.md', 'utf8').match(/^https\.get.*$/m)
  const ask = route => {
    const [program, flag, script] = probe({ httpPort: new URL(https).port }, route)
    return promisify(execFile)(program, [flag, script.replace('http.get({', beginning)])
  }
  await ask('/alive')
  await expect(ask('/health')).rejects.toMatchObject({ code: 1 })
})

it('a probe asks at a port that fetch refuses', async () => {
  const server = Fastify().get('/alive', async () => ({}))
  onTestFinished(() => server.close())
  await server.listen({ host: '127.0.0.1', port: 10_080 })
  const [program, ...args] = probe({ httpPort: 10_080 }, '/alive')
  await expect(promisify(execFile)(program, args)).resolves.toMatchObject({ stderr: '' })
})
