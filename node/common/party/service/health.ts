// The two routes for probes. `/alive` answers whenever the process does, so a supervisor restarts only one that hangs.
// `/health` answers 200 only where requests are served, so callers and load balancers go there.
import type { FastifyInstance } from 'fastify'
import { expiryOf } from '../own-certificate.ts'
import type { PartyHome } from '../party-home.ts'

type Home = Pick<PartyHome, 'certificate'>

const open = { config: { access: 'anyone' } } as const

export function addAliveRoute(server: FastifyInstance): void {
  server.get('/alive', open, () => ({ isAlive: true }))
}

/** Returns the state for status and metrics of a service whose certificate has expired; undefined while it is valid. */
export const stateWithoutCertificate = (home: Home): string | undefined => expiryOf(home) && 'certificate_expired'

/** Adds both routes to a service that has started, and lets its status show an expired certificate. */
export function addHealthRoutes(server: FastifyInstance, home: Home): void {
  addAliveRoute(server)
  server.get('/health', open, (_, reply) => {
    const expired = expiryOf(home)
    return expired ? reply.status(503).send({ error: expired.toJSON() }) : { isOwner: true }
  })
  server.addHook('preSerialization', async ({ routeOptions }, { statusCode }, payload: object) => {
    const expired = routeOptions.url === '/status' && statusCode === 200 && expiryOf(home)
    return expired ? { ...payload, state: stateWithoutCertificate(home), reason: expired.message } : payload
  })
}
