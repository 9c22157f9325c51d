// What answers at a service's address while it starts or stands by. It signs nothing, so no caller can take one of its
// replies for the party's word.

import type { Registry } from '@prometheus-io/client'
import Fastify, { type FastifyInstance } from 'fastify'
import { MupibError } from '../../../proto/errors.ts'
import { allowWalletPagesAtStandby } from '../../platform/http/cors.ts'
import { standbyHeader, startingMark } from '../../platform/http/failover.ts'
import { boundConnections, httpServerOptions } from '../../platform/http/http-server.ts'
import { listenAsService } from '../../platform/http/listening.ts'
import { toMupibError } from '../../platform/runtime/errors.ts'
import type { ServiceHome } from '../party-home.ts'
import { addMetrics } from '../service-metrics.ts'
import { addAliveRoute } from './health.ts'

/** Creates a server with `/alive` and `/metrics`, which answers 503 on every route that is not added to it. */
export function createWaitingServer(
  home: ServiceHome,
  state: 'starting' | 'standby',
): { readonly server: FastifyInstance; readonly registry: Registry } {
  const server = Fastify(httpServerOptions)
  boundConnections(server.server)
  const isStandby = state === 'standby'
  const message = isStandby
    ? `this is a standby of ${home.name}`
    : `${home.name} is starting; its log says what it waits for`
  const error = new MupibError('unreachable', message).toJSON()
  allowWalletPagesAtStandby(server)
  server.addHook('onRequest', async (request, reply) => {
    reply.header(standbyHeader, isStandby ? 'yes' : startingMark)
    if (request.is404) return reply.status(503).send({ error, state })
    return undefined
  })
  addAliveRoute(server)
  return { server, registry: addMetrics(server, home, () => state) }
}

/**
 * Answers at a service's address until `start` has ended. `/status` gets 503 meanwhile, because scripts take its 200 for
 * readiness. Throws like `listenAsService`, and what `start` throws.
 */
export async function whileStarting<T>(home: ServiceHome, start: () => Promise<T>): Promise<T> {
  // Nobody would know a port that the system chooses.
  if (home.http.port === 0) return start()
  const { server } = createWaitingServer(home, 'starting')
  try {
    await listenAsService(server, home.http, { info() {}, warn() {} }).catch(error => {
      throw toMupibError(error)
    })
    return await start()
  } finally {
    await server.close()
  }
}
