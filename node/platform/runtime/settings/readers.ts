// The readers of single values that tables of settings use (table.ts).
import { limits } from '../../../../proto/limits.ts'
import { isName } from '../../../../proto/records.ts'
import { besideFile } from '../files.ts'
import type { SettingReader } from './table.ts'

export const text: SettingReader<string> = (fields, key) => fields.text(key)
export const flag: SettingReader<boolean> = (fields, key) => fields.boolean(key)
export const amount: SettingReader<bigint> = (fields, key) => fields.amount(key, limits.amount)

/** Reads a path that is absolute, or relative to the file that has it. */
export const path: SettingReader<string> = (fields, key, { file }) => besideFile(file, fields.text(key))

export function integer(min: number, max = Number.MAX_SAFE_INTEGER): SettingReader<number> {
  return (fields, key) => fields.integer(key, min, max)
}

export function oneOf<const T extends string>(choices: readonly T[]): SettingReader<T> {
  return (fields, key) => fields.oneOf(key, choices)
}

export function hex(bytes: number): SettingReader<string> {
  return (fields, key) => fields.hex(key, bytes)
}

/** Refuses what `read` returns unless it passes a test. `wanted` completes "must be" in the error. */
export function where<T>(read: SettingReader<T>, passes: (value: T) => boolean, wanted: string): SettingReader<T> {
  return (fields, key, origin) => {
    const value = read(fields, key, origin)
    return passes(value) ? value : fields.fail(key, wanted)
  }
}

export const port = integer(0, 65_535)

/** Reads the name of a party. */
export const name = where(text, isName, 'lower-case letters, digits, dots and dashes')
