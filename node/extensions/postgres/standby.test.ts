import { randomUUID } from 'node:crypto'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { Standby } from './standby.ts'

test('the first standby of a new party creates its store', async () => {
  const dir = join(tmpdir(), randomUUID())
  const party = { name: 'bank', role: 'bank', certificate: { facts: { notAfter: 0 } } }
  const created = {}
  const withoutStore = { follow: async () => undefined, takeLease: async () => created }
  const standby = new Standby(withoutStore, console)
  const server = standby.createServer({ ...party, dir, store: dir, http: { host: '127.0.0.1' } })
  expect((await server.inject('/status')).json().postgres.reason).toMatch(/connecting/)
  expect(await standby.takeOver(new AbortController().signal)).toBe(created)
})
