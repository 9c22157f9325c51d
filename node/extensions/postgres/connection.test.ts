// Beyond loopback, a connection without TLS has to be asked for.
import pg from 'pg'
import { afterEach, expect, test, vi } from 'vitest'
import { Connection } from './connection.ts'

afterEach(() => {
  vi.unstubAllEnvs()
  vi.restoreAllMocks()
})

/** Returns the error of a query. No connection is ever tried: where the client would connect, it fails. */
function failureAt(url, environment = {}) {
  for (const name of ['PGHOST', 'PGSSLMODE']) vi.stubEnv(name, environment[name])
  vi.spyOn(pg.Client.prototype, 'connect').mockRejectedValue(new Error('would connect'))
  return new Connection({ url }).query('SELECT 1').catch(error => error)
}

test.for([
  ['postgres://bank:secret@db.invalid/books'],
  ['postgres://bank:secret@127.0.0.1/books?host=db.invalid'],
  ['postgres://bank:secret@/books', { PGHOST: 'db.invalid' }],
  ['postgres://bank:secret@db.invalid/books', { PGSSLMODE: 'allow' }],
])('%s with %o is refused', async ([url, environment]) => {
  expect(await failureAt(url, environment)).toMatchObject({
    code: 'bad_config',
    message: expect.stringMatching(/^(?!.*secret).*without TLS/),
    hint: expect.stringContaining('sslmode=verify-full'),
  })
})

test.for([
  ['postgres://bank@db.invalid/books?sslmode=verify-full'],
  ['postgres://bank@db.invalid/books?sslmode=disable'],
  ['postgres://bank@db.invalid/books', { PGSSLMODE: 'verify-full' }],
  ['postgres://bank@db.invalid/books', { PGSSLMODE: 'disable' }],
  ['postgres://bank@localhost/books'],
  ['postgres://bank@[::1]:5432/books'],
  ['postgres://bank@/books?host=/run/postgresql'],
])('%s with %o is allowed', async ([url, environment]) => {
  expect((await failureAt(url, environment)).message).toContain('would connect')
})
