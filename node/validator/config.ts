// A validator's local settings: paths, addresses, log level. Whatever must be equal at all nodes is in genesis
// instead.
import * as path from 'node:path'
import { MupibError } from '../../proto/errors.ts'
import type { Genesis } from '../../proto/genesis.ts'
import { type Fields, fail, type Identity, parseJson, readTextFile } from '../common/runtime/network-files.ts'

const logLevels = ['debug', 'info', 'warn', 'error', 'silent'] as const
export type LogLevel = (typeof logLevels)[number]

export interface ValidatorConfig {
  readonly genesis: string
  readonly key: string
  readonly store: string
  /** File with the validators' addresses: {"NAME": ["/ip4/…/tcp/…"]}. Watched, because addresses may change. */
  readonly peers: string
  readonly listen: readonly string[]
  readonly http: { readonly host: string; readonly port: number }
  /** Written when the node is ready, removed when it stops. */
  readonly runFile: string
  readonly logLevel: LogLevel
}

const text = (file: string, fields: Fields, field: string): string => {
  const value = fields[field]
  return typeof value === 'string' && value !== '' ? value : fail(file, field, 'a path')
}

const known = ['genesis', 'key', 'store', 'peers', 'listen', 'http', 'runFile', 'logLevel']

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
  return {
    genesis: at('genesis'),
    key: at('key'),
    store: at('store'),
    peers: at('peers'),
    listen: listen as string[],
    http: { host, port },
    runFile: config.runFile === undefined ? path.join(folder, 'run.json') : at('runFile'),
    logLevel,
  }
}

/** Returns the index in genesis of the validator with this key. Throws `bad_config` if there is none. */
export function ownIndex(genesis: Genesis, { key }: Identity, file: string): number {
  const self = genesis.validators.findIndex(({ publicKey }) => Buffer.compare(publicKey, key.publicKey) === 0)
  if (self < 0)
    throw new MupibError('bad_config', `the key in ${file} is no validator's of this genesis`, {
      hint: 'check that config and genesis belong together',
    })
  return self
}
