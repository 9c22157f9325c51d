// Where a bank or an auditor finds its PostgreSQL. The URL may hold a password, so only `placeOf` may be shown.
// The core knows this setting and the mark of a cache. So a party that lacks the extension, or whose setting was removed,
// refuses to start, and never runs on its cache as if that were its store.
import { resolve } from 'node:path'
import { MupibError } from '../../proto/errors.ts'
import type { FieldReader } from '../../proto/field-reader.ts'
import { besideFile, statOf } from '../platform/runtime/files.ts'
import { integer } from '../platform/runtime/settings/readers.ts'
import { byDefault, derived, type Origin, readTable } from '../platform/runtime/settings/table.ts'
import type { Database } from '../platform/storage/database.ts'
import { metaKey } from '../platform/storage/keys.ts'

export interface PostgresSetting {
  readonly url: string
  /** How long an owner may answer after it last renewed its lease, and so how long a standby waits, in milliseconds. */
  readonly leaseMs: number
}

/** Takes the place of the config's `postgres`. */
export const postgresVariable = 'MUPIB_POSTGRES'

/** Marks a local store as the cache of one in PostgreSQL. Holds its terms as JSON, or nothing while it is being loaded. */
export const cacheTermsKey = metaKey('postgres-terms')

export const isCache = (database: Database): boolean => database.has(cacheTermsKey)

export const exampleUrl = 'postgres://USER:PASSWORD@HOST:5432/DATABASE?sslmode=verify-full'

/** Unlike `URL`, PostgreSQL takes a user without a host, as in `postgres://bank@/bank?host=/run/postgresql`. */
const withHost = (url: string): string => url.replace('@/', '@localhost/')

/** The parameters that `pg` obeys, and those that it ignores at no cost in safety. */
const safeParameter = new RegExp(
  [
    '^(host|port|user|password|options|client_encoding|(fallback_)?application_name|\\w+_timeout)=',
    '^(ssl|sslmode|sslrootcert|sslcert|sslkey|sslnegotiation|uselibpqcompat)=',
    '^(keepalives\\w*|target_session_attrs)=',
    '^(channel_binding|gssencmode)=(disable|prefer)$',
  ].join('|'),
)

/** The variables by which PostgreSQL's own client takes such guards. `pg` ignores them too. */
const guardVariables = ['PGCHANNELBINDING', 'PGREQUIREAUTH', 'PGGSSENCMODE', 'PGSSLCRL', 'PGREQUIREPEER']

const cannotObey = (what: string): MupibError =>
  new MupibError('bad_config', `${what}, which mupib cannot obey`, {
    field: 'postgres',
    hint: 'take it out; with sslmode=verify-full, only the named server gets the password',
  })

/** Returns the URL unchanged. Throws `bad_config` without quoting it. */
export function checkedUrl(url: string, where: string): string {
  // With a stray "/", "?" or "#" in the password, a part of it would pass for the host, and be shown.
  if (!/^postgres(ql)?:\/\/([^/?#]*@)?[^@]*$/.test(url) || !URL.canParse(withHost(url)))
    throw new MupibError('bad_config', `${where} must be a URL such as ${exampleUrl}`, {
      field: 'postgres',
      hint: 'percent-encode the characters @ / ? # in a password',
    })
  // `pg` ignores what it does not know. Despite `require_auth`, it would send the password in the clear if asked.
  const ignored = [...new URL(withHost(url)).searchParams].find(parameter => !safeParameter.test(parameter.join('=')))
  if (ignored) throw cannotObey(`${where} has the parameter ${ignored[0]}`)
  const variable = guardVariables.find(name => !/^(disable|prefer|)$/.test(process.env[name] ?? ''))
  if (variable) throw cannotObey(`the environment has the variable ${variable}`)
  return url
}

const fileParameters = /(?<=[?&])(sslrootcert|sslcert|sslkey)=[^&#]+/g
const pathIn = (parameter: string): string => [...new URLSearchParams(parameter).values()][0]!

/** Returns the URL with other paths for its TLS files. */
export const withPaths = (url: string, replace: (path: string) => string): string =>
  url.replace(fileParameters, (parameter, name) => {
    return `${name}=${encodeURIComponent(replace(pathIn(parameter))).replaceAll('%2F', '/')}`
  })

/** Returns a path that is relative to the config, or absolute. Release 0.2.0 looked in the working directory. */
const located = (path: string, file: string): string =>
  !statOf(besideFile(file, path)) && statOf(path) ? resolve(path) : path

function readUrl(config: FieldReader, key: string, { file }: Origin): string | undefined {
  const inConfig = config.raw(key) == null ? undefined : config.text(key)
  const inEnvironment = process.env[postgresVariable]
  if (inEnvironment) return checkedUrl(inEnvironment, postgresVariable)
  return inConfig === undefined ? undefined : checkedUrl(inConfig, `${file}: ${key}`)
}

export const postgresSettings = {
  postgres: derived(readUrl, 'a local store', 'URL of the [PostgreSQL](../operating/postgres.md) that holds the store'),
  leaseMs: byDefault(integer(1_000, 600_000), 4_000, 'how long a standby waits for a silent primary'),
}

/** Reads the setting from the environment and a config. Returns undefined if the store is local. Throws `bad_config`. */
export function readPostgresSetting(config: FieldReader, file: string): PostgresSetting | undefined {
  const { postgres: url, leaseMs } = readTable(postgresSettings, config, { file })
  if (url === undefined) return undefined
  return { url: withPaths(url, path => resolve(besideFile(file, located(path, file)))), leaseMs }
}

/** Returns the TLS files that the setting names, each relative to the config or absolute. Throws `bad_config`. */
export const readPostgresFiles = (config: FieldReader, file: string): string[] =>
  (readUrl(config, 'postgres', { file })?.match(fileParameters) ?? []).map(found => located(pathIn(found), file))

/** Returns host and port, or the folder of a socket, and the database. */
export function placeOf({ url }: Pick<PostgresSetting, 'url'>): string {
  const { host, pathname, searchParams } = new URL(withHost(url))
  return `${searchParams.get('host') || host}${pathname}`
}
