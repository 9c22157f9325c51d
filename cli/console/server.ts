// The console's server: the page for anybody on this machine, its data only for whoever has the secret from the
// printed address.
//
// The server listens on loopback, and draws a new secret at every start. It refuses other origins and host names, so no
// website can reach it through the operator's browser. The page loads nothing from elsewhere, and never treats another
// party's text as markup.
import { randomBytes, timingSafeEqual } from 'node:crypto'
import Fastify, { type FastifyInstance, type FastifyReply, type FastifyRequest } from 'fastify'
import { requestError } from '../../node/platform/http/handler.ts'
import { boundConnections, checkSource, httpServerOptions } from '../../node/platform/http/http-server.ts'
import { listen } from '../../node/platform/http/server.ts'
import { sha256 } from '../../proto/crypto/hash.ts'
import { MupibError } from '../../proto/errors.ts'
import { toJson } from '../../proto/formatting.ts'

/** The files of a page: one script, one style sheet. */
export interface PageFiles {
  readonly script: string
  readonly style: string
}

export interface ConsoleServerOptions {
  /** Created when the first browser asks. */
  readonly page: () => Promise<PageFiles>
  /** 0 lets the system choose. */
  readonly port: number
  /** Adds routes under /api. All of them need the secret. */
  readonly addRoutes: (api: FastifyInstance) => void
  /** Adds pages for which the secret is not asked: they protect themselves. */
  readonly addPages?: ((server: FastifyInstance) => void) | undefined
}

export interface ConsoleServer {
  /** Includes the secret, for whoever started the server. */
  readonly url: string
  close(): Promise<void>
}

// Allows nothing from elsewhere, nothing inline, no markup from text, and no frame around the page.
const headers = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src data:; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'",
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
  'cache-control': 'no-store',
} as const

const document = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>mupib</title>
<link rel="icon" href="data:,">
<link rel="stylesheet" href="/console.css">
<body><noscript>This page needs JavaScript.</noscript>
<script type="module" src="/console.js"></script>
</html>
`

/** Compares hashes, which have equal lengths and reveal nothing through timing. */
function checkSecret({ headers: { authorization = '' } }: FastifyRequest, wanted: Uint8Array): void {
  if (timingSafeEqual(sha256(Buffer.from(authorization)), wanted)) return
  throw new MupibError('permission', 'this address needs its secret', {
    hint: 'open the address that the command printed, with all that follows #',
  })
}

/** Starts the server on loopback. Throws `port_taken`, `permission`. */
export async function startConsoleServer({
  page,
  port,
  addRoutes,
  addPages,
}: ConsoleServerOptions): Promise<ConsoleServer> {
  const secret = randomBytes(24).toString('base64url')
  const wanted = sha256(Buffer.from(`Bearer ${secret}`))
  const server = Fastify({ ...httpServerOptions, bodyLimit: 64 * 1024 })
  boundConnections(server.server)
  server.setReplySerializer(payload => toJson(payload))
  server.setErrorHandler((error, _request, reply) => {
    const { status, failure } = requestError(error)
    return reply.status(status).send({ error: failure.toJSON() })
  })
  server.addHook('onRequest', async (request, reply) => {
    reply.headers(headers)
    checkSource(request)
  })
  // depends on the route, not on the text of the address, which can be written in many ways
  server.register(
    (api, _options, done) => {
      api.addHook('onRequest', async request => checkSecret(request, wanted))
      api.setNotFoundHandler(({ method, url }) => {
        throw new MupibError('not_found', `the console has no ${method} ${url}`)
      })
      addRoutes(api)
      done()
    },
    { prefix: '/api' },
  )
  const text = (reply: FastifyReply, type: string, content: string): FastifyReply =>
    reply.type(type).serializer(String).send(content)
  let files: Promise<PageFiles> | undefined
  const made = (): Promise<PageFiles> => {
    files ??= page()
    return files
  }
  server.get('/console.js', async (_request, reply) => text(reply, 'text/javascript', (await made()).script))
  server.get('/console.css', async (_request, reply) => text(reply, 'text/css', (await made()).style))
  addPages?.(server)
  // every view has its own address, which the script interprets
  server.get('/*', (_request, reply) => text(reply, 'text/html', document))
  const base = await listen(server, { host: '127.0.0.1', port })
  return { url: `${base}/#${secret}`, close: () => server.close() }
}
