// Finds out which keys each config.json may have, by watching which ones its real reader looks up.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { openAuditorHome } from '../../node/auditor/home.ts'
import { openBankHome } from '../../node/bank/home.ts'
import { openVendorHome } from '../../node/till/home.ts'
import { readValidatorConfig } from '../../node/validator/config.ts'
import { openWalletHome } from '../../node/wallet/home.ts'
import { MupibError } from '../../proto/errors.ts'
import type { NetworkFiles } from '../network/folders.ts'

type Key = readonly string[]
type Fields = Record<string, unknown>

/** Values to try where a config has none. A reader looks up the keys of an optional section only if that is there. */
const samples: readonly unknown[] = [{}, [{}], 'text', 1]

const isLookedUpByJavaScript = (name: string, target: object): boolean =>
  name === 'toJSON' || name in Object.getPrototypeOf(target)

/** Wraps a value so that it reports each key that is looked up in it, at any depth. */
function watched(value: unknown, at: Key, onLookUp: (key: Key, isAbsent: boolean) => void): unknown {
  if (typeof value !== 'object' || value === null) return value
  return new Proxy(value as Fields, {
    get(target, name) {
      const inner = Reflect.get(target, name)
      if (typeof name === 'symbol' || isLookedUpByJavaScript(name, target)) return inner
      if (!Array.isArray(target)) onLookUp([...at, name], inner === undefined)
      return watched(inner, [...at, name], onLookUp)
    },
  })
}

function withValue(config: Fields, key: Key, value: unknown): Fields {
  const copy = structuredClone(config)
  const parent = key.slice(0, -1).reduce((fields, name) => fields[name] as Fields, copy)
  parent[key.at(-1)!] = value
  return copy
}

/** Runs a reader, which gets `config` when it parses `text`. The reader may refuse it. */
function readInstead(text: string, config: unknown, read: () => unknown): void {
  const { parse } = JSON
  JSON.parse = (given, reviver) => (given.trim() === text.trim() ? config : parse(given, reviver))
  try {
    read()
  } catch (error) {
    if (!(error instanceof MupibError)) throw error
  } finally {
    JSON.parse = parse
  }
}

/** Reads a config, then reads it again with each sample in each absent key, until no new key is looked up. */
function keysOf(file: string, read: () => unknown): string[] {
  const text = fs.readFileSync(file, 'utf8')
  const keys = new Set<string>()
  const trials = [JSON.parse(text) as Fields]
  for (const config of trials) {
    const onLookUp = (key: Key, isAbsent: boolean): void => {
      const written = key.join('.').replace(/\.\d+\b/g, '[]')
      if (isAbsent && !keys.has(written)) trials.push(...samples.map(sample => withValue(config, key, sample)))
      keys.add(written)
    }
    readInstead(text, watched(config, [], onLookUp), read)
  }
  return [...keys]
}

/** Returns lines such as `bank lifetime.payByMs`, for a network that has the user alice. */
export function configKeys({ validators, bank, auditor, vendors, usersFolder }: NetworkFiles): string[] {
  const readers: readonly (readonly [string, string, (folder: string) => unknown])[] = [
    ['validator', validators[0]!.folder, folder => readValidatorConfig(path.join(folder, 'config.json'))],
    ['bank', bank.folder, openBankHome],
    ['auditor', auditor.folder, openAuditorHome],
    ['vendor', vendors[0]!.folder, openVendorHome],
    ['user', path.join(usersFolder, 'alice'), openWalletHome],
  ]
  return readers.flatMap(([role, folder, read]) =>
    keysOf(path.join(folder, 'config.json'), () => read(folder)).map(key => `${role} ${key}`),
  )
}
