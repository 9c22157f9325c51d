// `GET /openapi.json`: a service's routes as an OpenAPI 3.0 document, made at the first request for it.
import Fastify, { type FastifyInstance, type FastifySchema, type RouteOptions } from 'fastify'
import type { Access } from './rate-limit.ts'
import { object, route, text } from './schemas.ts'

declare module 'fastify' {
  interface FastifyContextConfig {
    /**
     * Describes a route that takes payments. The protocol's decoder reads those, since each fault of a payment has its
     * own error code. Other routes have a `schema`, which Fastify enforces.
     */
    description?: object
  }
}

/** The routes that serve.ts adds to every service. */
const processRoutes: Readonly<Record<string, object>> = {
  'GET /metrics': {
    summary: 'metrics for Prometheus',
    response: { 200: { content: { 'text/plain': { schema: text } } } },
  },
  'GET /health': route(
    'answers 200 only at a process that serves; 503 while it starts, stands by, or has no valid certificate',
    object({ isOwner: { type: 'boolean' } }),
  ),
  'GET /alive': route('answers 200 whenever the process runs', object({ isAlive: { type: 'boolean' } })),
}

/** How the callers of a service prove who they are. */
export interface Security {
  readonly description: string
  readonly securitySchemes: Record<string, object>
  of(route: RouteOptions): Pick<FastifySchema, 'description' | 'security'>
}

const signedHttp: Security = {
  description:
    'Requests and replies are signed, as docs/specification/http.md says. Whatever changes something may be repeated.',
  securitySchemes: {
    signature: {
      type: 'apiKey',
      in: 'header',
      name: 'mupib-signature',
      description:
        'An Ed25519 signature over the method, the path and the headers mupib-certificate, mupib-to, mupib-time, mupib-nonce and mupib-body.',
    },
    code: {
      type: 'apiKey',
      in: 'header',
      name: 'mupib-code',
      description: 'Instead of the signature: a code over the same, under a key that caller and service share.',
    },
  },
  of({ config }) {
    const access: Access = config?.access ?? ['self']
    const callers = access === 'anyone' ? [access] : access.map(role => (role === 'self' ? 'the operator' : role))
    return {
      description: `Callers: ${callers.join(', ')}.`,
      security: [{ signature: [] }, { code: [] }, ...(access === 'anyone' ? [{}] : [])],
    }
  },
}

/** Adds the route. Call it before adding the routes that the document is to have. */
export function addOpenApiRoute(server: FastifyInstance, title: string, security = signedHttp): void {
  let document: Promise<object> | undefined
  const routes: RouteOptions[] = []
  server.get('/openapi.json', { config: { access: 'anyone' }, schema: {} }, () => {
    document ??= documentOf(title, routes, security)
    return document
  })
  server.addHook('onRoute', added => void routes.push({ ...added }))
}

/** The library describes only routes that are added after it has loaded, so it gets copies on a server that never listens. */
async function documentOf(title: string, routes: RouteOptions[], security: Security): Promise<object> {
  const { default: swagger } = await import('@fastify/swagger')
  const described = Fastify({ exposeHeadRoutes: false })
  described.setValidatorCompiler(() => () => true).setSerializerCompiler(() => String)
  const { description, securitySchemes } = security
  await described.register(swagger, {
    openapi: {
      openapi: '3.0.3',
      info: { title, version: '1', description },
      components: { securitySchemes } as object,
    },
  })
  for (const added of routes) {
    const { method, url, config, schema = config?.description ?? processRoutes[`${method} ${url}`] ?? {} } = added
    if (method === 'HEAD' || method === 'OPTIONS') continue
    described.route({ method, url, schema: { ...operationOf(schema), ...security.of(added) }, handler: () => {} })
  }
  await described.ready()
  // The address is relative to the document, so that clients keep a gateway's path prefix. The library takes no such option.
  return { ...described.swagger(), servers: [{ url: '.' }] }
}

function operationOf({ response = {}, ...request }: FastifySchema): FastifySchema {
  return { ...forOpenApi(request, false), response: forOpenApi(response as object, true) }
}

/**
 * Copies schemas without `propertyNames`, which OpenAPI 3.0 lacks. An answer may get more fields in a later release,
 * so its schema forbids none.
 */
function forOpenApi(schemas: object, isAnswer: boolean): object {
  const json = JSON.stringify(schemas, (key, value) => {
    const closesAnswer = isAnswer && key === 'additionalProperties' && value === false
    return closesAnswer || key === 'propertyNames' ? undefined : value
  })
  return JSON.parse(json)
}
