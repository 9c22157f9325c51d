// A validator's local settings: paths, addresses, log level. Whatever must be equal at all nodes is in genesis
// instead.
import * as path from 'node:path'
import { bytesEqual } from '../../proto/bytes.ts'
import { MupibError } from '../../proto/errors.ts'
import { FieldReader } from '../../proto/field-reader.ts'
import type { Genesis } from '../../proto/genesis.ts'
import { isName } from '../../proto/records.ts'
import { type HttpAddress, readTlsSetting } from '../common/http/listening.ts'
import {
  type Fields,
  fail,
  type Identity,
  parseJson,
  readIdentity,
  readTextFile,
} from '../common/runtime/network-files.ts'
import { runFileOf } from '../common/runtime/run-file.ts'
import type { OwnKeys } from './roster.ts'

const logLevels = ['debug', 'info', 'warn', 'error', 'silent'] as const
export type LogLevel = (typeof logLevels)[number]

export interface ValidatorConfig {
  readonly genesis: string
  readonly key: string
  /** A second key, which the node uses from the epoch on whose charter lists it. */
  readonly nextKey: string | undefined
  /** Needed by a node whose key is not in genesis. */
  readonly name: string | undefined
  readonly store: string
  /** File with the validators' addresses: {"NAME": ["/ip4/…/tcp/…"]}. Watched, because addresses may change. */
  readonly peers: string
  readonly listen: readonly string[]
  readonly http: HttpAddress
  /** Written when the node is ready, removed when it stops. */
  readonly runFile: string
  readonly logLevel: LogLevel
}

const text = (file: string, fields: Fields, field: string): string => {
  const value = fields[field]
  return typeof value === 'string' && value !== '' ? value : fail(file, field, 'a path')
}

const known = ['genesis', 'key', 'nextKey', 'name', 'store', 'peers', 'listen', 'http', 'runFile', 'logLevel']

/** Reads a validator's config file, resolving paths relative to it. Throws `bad_config` with the field. */
export function readValidatorConfig(file: string): ValidatorConfig {
  const fields = parseJson(readTextFile(file, 'the config file'), file)
  if (typeof fields !== 'object' || fields === null || Array.isArray(fields)) fail(file, '(all)', 'an object')
  const config = fields as Fields
  for (const field of Object.keys(config)) if (!known.includes(field)) fail(file, field, 'left out: no such setting')
  const folder = path.dirname(path.resolve(file))
  const at = (field: string): string => path.resolve(folder, text(file, config, field))
  const listen = config.listen
  if (!Array.isArray(listen) || listen.length === 0 || !listen.every(address => typeof address === 'string'))
    fail(file, 'listen', 'a list of multiaddrs, e.g. ["/ip4/127.0.0.1/tcp/0"]')
  const http = config.http as Fields | undefined
  const port = http?.port
  const host = http?.host
  // with an empty host, Node listens on every address of the machine
  if (
    typeof host !== 'string' ||
    host === '' ||
    typeof port !== 'number' ||
    !Number.isInteger(port) ||
    port < 0 ||
    port > 65535
  )
    fail(file, 'http', '{"host": "127.0.0.1", "port": 0 to 65535}')
  const logLevel = (config.logLevel ?? 'info') as LogLevel
  if (!logLevels.includes(logLevel)) fail(file, 'logLevel', logLevels.join(', '))
  const { name } = config
  if (name !== undefined && !(typeof name === 'string' && isName(name)))
    fail(file, 'name', 'lower-case letters, digits, dots and dashes')
  return {
    genesis: at('genesis'),
    key: at('key'),
    nextKey: config.nextKey === undefined ? undefined : at('nextKey'),
    name,
    store: at('store'),
    peers: at('peers'),
    listen: listen as string[],
    http: { host, port, ...readTlsSetting(new FieldReader(http, `${file}: http`, 'bad_config'), file) },
    runFile: runFileOf(
      path.resolve(file),
      config.runFile === undefined ? undefined : text(file, config, 'runFile'),
      at('store'),
    ),
    logLevel,
  }
}

/**
 * Reads the keys that a config names. Throws like `readIdentity`, and `bad_config` for a nameless node that genesis does
 * not list. Call it before opening the store, or a wrong genesis would leave a store of another network behind.
 */
export function readOwnKeys(
  { key, nextKey, name }: ValidatorConfig,
  genesis: Genesis,
): OwnKeys & { readonly all: readonly Identity[] } {
  const all = [key, ...(nextKey === undefined ? [] : [nextKey])].map(file => readIdentity(file))
  const isFounder = genesis.validators.some(({ publicKey }) => bytesEqual(publicKey, all[0]!.key.publicKey))
  if (!isFounder && name === undefined)
    throw new MupibError('bad_config', `the key in ${key} is no validator's of this genesis`, {
      hint: 'check that config and genesis belong together; a node whose key comes by charter needs "name" in its config',
    })
  return { key: all[0]!.key, nextKey: all[1]?.key, name, all }
}
