// A standby takes over from a bank or an auditor. Both then keep their store in PostgreSQL.
import { forAll } from '../../../shared/waiting.ts'
import type { Manifest } from '../../file/manifest.ts'
import { type Begin, named } from './fault.ts'

/** Starts a server for the run's stores, if a fault needs one. */
export async function openPostgres({ faults }: Manifest): Promise<{ url: string; close(): void } | undefined> {
  if (!faults.some(({ action }) => action === 'takeover')) return undefined
  const { PostgresServer } = await import('../../../postgres/server.ts')
  return PostgresServer.open()
}

export const takeover: Begin<'takeover'> = async (context, { nodes, by }) => {
  const { beginTakeover } = await import('./begin-takeover.ts')
  const ends = await Promise.all(nodes.map(name => beginTakeover(context, name, by)))
  const text = `${named(nodes)} ${by === 'kill' ? 'killed' : 'paused'}, and a standby takes over`
  return { nodes, text, end: () => forAll(ends, end => end()) }
}
