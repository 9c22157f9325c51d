// The two routes for probes. `/alive` answers whenever the process does, so a supervisor restarts only one that hangs.
// `/health` answers 200 only where requests are served, so callers and load balancers go there.
import type { FastifyInstance } from 'fastify'
import { MupibError } from '../../../proto/errors.ts'
import { expiryOf } from '../own-certificate.ts'
import type { PartyHome } from '../party-home.ts'

type Home = Pick<PartyHome, 'certificate'>

const open = { config: { access: 'anyone' } } as const

export function addAliveRoute(server: FastifyInstance): void {
  server.get('/alive', open, () => ({ isAlive: true }))
}

/** Returns the state for status and metrics of a service whose certificate has expired; undefined while it is valid. */
export const stateWithoutCertificate = (home: Home): string | undefined => expiryOf(home) && 'certificate_expired'

/**
 * Adds both routes to a service that has started, and lets its status show an expired certificate. `failed` is for a till
 * inside an application, which may outlive its failure.
 */
export function addHealthRoutes(server: FastifyInstance, home: Home, failed?: Promise<never>): void {
  let failure: MupibError | undefined
  failed?.catch(() => {
    failure = new MupibError('stopped', 'it has stopped after a failure')
  })
  addAliveRoute(server)
  server.get('/health', open, (_, reply) => {
    const sickness = failure ?? expiryOf(home)
    return sickness ? reply.status(503).send({ error: sickness.toJSON() }) : { isOwner: true }
  })
  server.addHook('preSerialization', async ({ routeOptions }, { statusCode }, payload: object) => {
    const expired = routeOptions.url === '/status' && statusCode === 200 && expiryOf(home)
    return expired ? { ...payload, state: stateWithoutCertificate(home), reason: expired.message } : payload
  })
}
