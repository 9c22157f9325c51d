import { afterEach, expect, test, vi } from 'vitest'
import { FieldReader } from '../../proto/field-reader.ts'
import { placeOf, readPostgresSetting } from './postgres-setting.ts'

const read = config => readPostgresSetting(new FieldReader(config, 'config.json', 'bad_config'), 'config.json')

afterEach(() => vi.unstubAllEnvs())

test('the environment takes the place of the config', () => {
  expect(read({})).toBeUndefined()
  expect(placeOf(read({ postgres: 'postgres://bank:secret@db:5432/books?password=secret' }))).toBe('db:5432/books')
  vi.stubEnv('MUPIB_POSTGRES', 'postgresql://other/books')
  expect(placeOf(read({ postgres: 'postgres://db/books' }))).toBe('other/books')
})

test('a socket needs no host', () => {
  expect(placeOf(read({ postgres: 'postgresql://bank@/books?host=/run/postgresql' }))).toBe('/run/postgresql/books')
})

test('a TLS file that is not beside the config is still found in the working directory', () => {
  const config = { postgres: 'postgres://db/books?sslrootcert=package.json&sslkey=a%2Bb.key' }
  const { url } = readPostgresSetting(new FieldReader(config, 'config', 'bad_config'), '/no/bank/config.json')
  expect([...new URL(url).searchParams.values()]).toEqual([`${process.cwd()}/package.json`, '/no/bank/a+b.key'])
})

test.for([
  'host=db password=secret',
  'postgres://bank:secret@db:port/books',
  'postgres://bank:12/secret@db/books',
  'postgres://bank:12#secret@db/books',
])('%s is refused without being quoted', postgres => {
  const refusal = expect.objectContaining({ code: 'bad_config', message: expect.not.stringContaining('secret') })
  expect(() => read({ postgres })).toThrow(refusal)
})

test.for([
  ['PGCHANNELBINDING', 'require'],
  ['PGREQUIREAUTH', 'scram-sha-256'],
])('%s=%s is refused, since the client would ignore it', ([name, value]) => {
  vi.stubEnv(name, value)
  const refusal = { code: 'bad_config', message: expect.stringContaining(name) }
  expect(() => read({ postgres: 'postgres://bank@db/books' })).toThrow(expect.objectContaining(refusal))
})

test.for(['channel_binding=require', 'require_auth=scram-sha-256', 'sslcrl=revoked.pem', 'sslmod=verify-full'])(
  'a URL with %s is refused, since the client would ignore it',
  parameter => {
    const postgres = 'postgres://bank:secret@db/books?connect_timeout=9&channel_binding=prefer'
    expect(read({ postgres }).url).toBe(postgres)
    const refusal = { code: 'bad_config', message: expect.stringContaining(`parameter ${parameter.split('=')[0]},`) }
    expect(() => read({ postgres: `${postgres}&${parameter}` })).toThrow(expect.objectContaining(refusal))
  },
)
