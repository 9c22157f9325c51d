// A validator's local settings: paths, addresses, log level. Whatever must be equal at all nodes is in genesis
// instead.
import { dirname, resolve } from 'node:path'
import { bytesEqual } from '../../proto/bytes.ts'
import { MupibError } from '../../proto/errors.ts'
import { FieldReader } from '../../proto/field-reader.ts'
import type { Genesis } from '../../proto/genesis.ts'
import { fail, parseJson, readIdentity, readTextFile, type SeededKey } from '../platform/runtime/network-files.ts'
import { runFileOf } from '../platform/runtime/run-file.ts'
import { name, oneOf, port, text } from '../platform/runtime/settings/readers.ts'
import { ledgerSettings, partySettings, serviceSettings, tls } from '../platform/runtime/settings/shared.ts'
import {
  byDefault,
  notNull,
  optional,
  readAll,
  readTable,
  required,
  type SettingReader,
  type Values,
  within,
} from '../platform/runtime/settings/table.ts'
import type { OwnKeys } from './roster.ts'

const logLevels = ['debug', 'info', 'warn', 'error', 'silent'] as const
export type LogLevel = (typeof logLevels)[number]

const absolutePath: SettingReader<string> = (config, key, { file }) => resolve(dirname(file), config.text(key))

const readAddresses: SettingReader<readonly string[]> = (config, key) => {
  const wanted = 'a list of multiaddrs, e.g. ["/ip4/127.0.0.1/tcp/0"]'
  return Array.isArray(config.raw(key)) ? config.texts(key, Number.MAX_SAFE_INTEGER, wanted) : config.fail(key, wanted)
}

const http = {
  host: required(text, 'address for status, metrics and look-ups'),
  port: required(port, 'port for those; 0 takes a free one'),
  tls,
}

/** Ignores unknown keys, because every release has started with such a config. */
const readHttp = within({ table: http }, (config, key, origin) => readTable(http, config.object(key), origin))

export const validatorSettings = {
  genesis: required(absolutePath, partySettings.genesis.meaning),
  key: required(absolutePath, partySettings.key.meaning),
  nextKey: optional(absolutePath, 'none', 'path of a second key, with which it signs once a charter lists that'),
  name: optional(name, 'the listed name', 'its name, needed if genesis does not list its key'),
  store: required(absolutePath, partySettings.store.meaning),
  peers: required(absolutePath, ledgerSettings.peers.meaning),
  listen: required(readAddresses, 'multiaddrs for other validators and clients, such as `["/ip4/0.0.0.0/tcp/4001"]`'),
  http: required(readHttp, ''),
  runFile: notNull(serviceSettings.runFile),
  logLevel: byDefault(oneOf(logLevels), 'info', '`debug`, `info`, `warn`, `error` or `silent`'),
}

/** `dir` is the folder of the config file. */
export type ValidatorConfig = Values<typeof validatorSettings> & { readonly dir: string }

/** Reads a validator's config file, resolving paths relative to it. Throws `bad_config` with the field. */
export function readValidatorConfig(file: string): ValidatorConfig {
  const json = parseJson(readTextFile(file, 'the config file'), file)
  if (typeof json !== 'object' || json === null || Array.isArray(json)) fail(file, '(all)', 'an object')
  const config = readAll(validatorSettings, new FieldReader(json, file, 'bad_config'), { file })
  return { ...config, dir: dirname(resolve(file)), runFile: runFileOf(resolve(file), config.runFile, config.store) }
}

/**
 * Reads the keys that a config names. Throws like `readIdentity`, and `bad_config` for a nameless node that genesis does
 * not list. Call it before opening the store, or a wrong genesis would leave a store of another network behind.
 */
export function readOwnKeys(
  { key, nextKey, name }: ValidatorConfig,
  genesis: Genesis,
): OwnKeys & { readonly all: readonly SeededKey[] } {
  const all = [key, ...(nextKey === undefined ? [] : [nextKey])].map(file => readIdentity(file))
  const isFounder = genesis.validators.some(({ publicKey }) => bytesEqual(publicKey, all[0]!.key.publicKey))
  if (!isFounder && name === undefined)
    throw new MupibError('bad_config', `the key in ${key} is no validator's of this genesis`, {
      hint: 'check that config and genesis belong together; a node whose key comes by charter needs "name" in its config',
    })
  return { key: all[0]!.key, nextKey: all[1]?.key, name, all }
}
