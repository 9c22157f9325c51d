// Where a bank or an auditor finds its PostgreSQL. The URL may hold a password, so only `placeOf` may be shown.
import { MupibError } from '../../../proto/errors.ts'
import type { FieldReader } from '../../../proto/field-reader.ts'

export interface PostgresSetting {
  readonly url: string
  /** How long an owner may answer after it last renewed its lease, and so how long a standby waits, in milliseconds. */
  readonly leaseMs: number
}

/** Takes the place of the config's `postgres`. */
export const postgresVariable = 'MUPIB_POSTGRES'

/** Returns the URL unchanged. Throws `bad_config` without quoting it. */
function checkedUrl(url: string, where: string): string {
  // With a stray "/", "?" or "#" in the password, a part of it would pass for the host, and be shown.
  if (/^postgres(ql)?:\/\/([^/?#]*@)?[^@]*$/.test(url) && URL.canParse(url)) return url
  throw new MupibError('bad_config', `${where} must be a URL such as postgres://USER:PASSWORD@HOST:5432/DATABASE`, {
    field: 'postgres',
    hint: 'percent-encode the characters @ / ? # in a password',
  })
}

/** Reads the setting from the environment and a config. Returns undefined if the store is local. Throws `bad_config`. */
export function readPostgresSetting(config: FieldReader, file: string): PostgresSetting | undefined {
  const leaseMs = config.integer('leaseMs', 1_000, 600_000, 4_000)
  const inConfig = config.raw('postgres') == null ? undefined : config.text('postgres')
  const inEnvironment = process.env[postgresVariable]
  if (inEnvironment) return { url: checkedUrl(inEnvironment, postgresVariable), leaseMs }
  return inConfig === undefined ? undefined : { url: checkedUrl(inConfig, `${file}: postgres`), leaseMs }
}

/** Returns host, port and database. */
export function placeOf({ url }: Pick<PostgresSetting, 'url'>): string {
  const { host, pathname } = new URL(url)
  return `${host}${pathname}`
}
