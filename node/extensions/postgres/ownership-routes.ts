// What the service of a bank or an auditor shows of who owns its store, and the gate that silences a former owner.

import { Gauge, type Registry } from '@prometheus-io/client'
import type { FastifyInstance } from 'fastify'
import { MupibError } from '../../../proto/errors.ts'
import { lastTerm } from './history.ts'
import type { OwnedStore } from './owned-store.ts'

/** These say nothing on which another party acts. */
const alwaysAnswered: readonly unknown[] = ['/status', '/metrics', '/alive']

/** Returns the state for status and metrics of an owner that must not answer; undefined while it may. */
export const stateWithoutLease = (store: OwnedStore | undefined): string | undefined =>
  store === undefined || store.holdsLease ? undefined : 'postgres_away'

/**
 * Lets a service answer only while it holds the lease. Fencing its writes is not enough: others also act on answers
 * such as "no such payment was presented", which the new owner may have made untrue.
 */
export function answerOnlyAsOwner(server: FastifyInstance, name: string, store: OwnedStore): void {
  server.addHook('onRequest', async ({ routeOptions }) => {
    if (store.holdsLease || alwaysAnswered.includes(routeOptions.url)) return
    throw new MupibError('unreachable', `${name} cannot reach its database`, { hint: 'try again later' })
  })
  // The lease may have ended while the request was handled. A cut connection tells the caller that the outcome is open.
  server.addHook('onSend', async ({ routeOptions, raw }, { statusCode }) => {
    if (!store.holdsLease && statusCode !== 503 && !alwaysAnswered.includes(routeOptions.url)) raw.socket.destroy()
  })
  server.addHook('preSerialization', async ({ routeOptions }, { statusCode }, payload: { state?: string }) => {
    if (routeOptions.url !== '/status' || statusCode !== 200) return payload
    const { head, outage, holdsLease } = store
    const reason =
      outage?.message ?? (holdsLease ? null : 'the lease has lapsed, and PostgreSQL has not renewed it yet')
    const postgres = { isOwner: holdsLease, epoch: lastTerm(head).epoch, batch: head.batch, reason }
    return { ...payload, state: stateWithoutLease(store) ?? payload.state, postgres }
  })
}

/** What is read at each scrape. */
export interface Ownership {
  readonly isOwner: boolean
  readonly isPostgresUp: boolean
  readonly lagBatches: number
}

export function measureOwnership(registry: Registry, read: () => Ownership): void {
  const gauges: readonly (readonly [string, string, keyof Ownership])[] = [
    ['mupib_owner', '1 while this process holds the lease of its store in PostgreSQL', 'isOwner'],
    ['mupib_postgres_up', '1 if PostgreSQL has answered the last statement', 'isPostgresUp'],
    ['mupib_standby_lag_batches', 'Batches in PostgreSQL that the cache lacks', 'lagBatches'],
  ]
  for (const [name, help, field] of gauges)
    new Gauge({
      name,
      help,
      registers: [registry],
      collect() {
        this.set(Number(read()[field]))
      },
    })
}
