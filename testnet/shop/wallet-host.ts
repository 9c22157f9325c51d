// Serves the wallet's page on loopback, and gives each visitor a certificate and an account with play money.
import { extname, join } from 'node:path'
import Fastify, { type FastifyInstance } from 'fastify'
import { pageFiles, pageSettings } from '../../cli/wallet/page-files.ts'
import { issue } from '../../node/authority/authority.ts'
import { readCertificateFile } from '../../node/party/party-home.ts'
import { requestError } from '../../node/platform/http/handler.ts'
import { checkSource } from '../../node/platform/http/http-server.ts'
import { parsePublicKey, statOf } from '../../node/platform/runtime/files.ts'
import { Mutex } from '../../node/platform/runtime/mutex.ts'
import { toHex } from '../../proto/bytes.ts'
import { certificateToText } from '../../proto/payment/certificate-text.ts'
import { type NetworkClient, openNetworkClient } from '../load/network-client.ts'
import type { NetworkFiles } from '../network/folders.ts'

/** In minor units. */
export const playMoney = 2_000n

const types: Readonly<Record<string, string>> = { '.html': 'text/html', '.js': 'text/javascript', '.css': 'text/css' }

/** Returns a server for files by their names. */
export function serverOf(files: Readonly<Record<string, string>>): FastifyInstance {
  const server = Fastify({ forceCloseConnections: true })
  for (const [name, text] of Object.entries(files))
    server.get(`/${name.replace('index.html', '')}`, (_, reply) =>
      reply.type(`${types[extname(name)]}; charset=utf-8`).send(text),
    )
  return server
}

/** Returns the key's certificate. A repeat changes nothing. */
async function admit({ files, bank }: NetworkClient, publicKey: string): Promise<string> {
  const name = `reader-${publicKey.slice(0, 12)}`
  const out = join(files.dir, 'readers', publicKey)
  const file = join(out, 'certificate.pem')
  if (!statOf(file)) await issue({ dir: files.dir }, name, { role: 'user', out, publicKey, days: 365 })
  const certificate = certificateToText(readCertificateFile(file))
  await bank('POST', '/accounts', { certificate })
  await bank('POST', '/deposits', { account: publicKey, amount: playMoney, reference: `play money of ${name}` })
  return certificate
}

export async function walletHost(network: NetworkFiles): Promise<FastifyInstance> {
  const server = serverOf(await pageFiles({ ...pageSettings(network.dir), playMoney: 'play-money' }))
  const [networkClient, admitting] = [openNetworkClient(network), new Mutex()]
  server.post<{ Querystring: { key?: string } }>('/play-money', async request => {
    checkSource(request)
    const key = toHex(parsePublicKey(String(request.query.key), 'key'))
    return { certificate: await admitting.run(() => admit(networkClient, key)) }
  })
  server.setErrorHandler((error, _, reply) => {
    const { status, failure } = requestError(error)
    return reply.status(status).send({ error: failure.toJSON() })
  })
  return server
}
