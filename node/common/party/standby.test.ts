import { randomUUID } from 'node:crypto'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { Standby } from './standby.ts'

test('a standby says that there is no store only once PostgreSQL has answered', async () => {
  const dir = join(tmpdir(), randomUUID())
  const party = { name: 'bank', role: 'bank', certificate: { facts: { notAfter: 0 } } }
  const stopping = new AbortController()
  const withoutStore = { follow: async () => stopping.abort() }
  const standby = new Standby(withoutStore, console)
  const server = standby.createServer({ ...party, dir, store: dir, http: { host: '127.0.0.1' } })
  const reason = async () => (await server.inject('/status')).json().postgres.reason
  expect(await reason()).toMatch(/connecting/)
  await standby.takeOver(stopping.signal)
  expect(await reason()).toMatch(/no store yet/)
})
