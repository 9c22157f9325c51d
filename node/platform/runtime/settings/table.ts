// A table declares each key of a JSON file once: its reader, its default and its meaning. The type of what is read, the
// refusal of unknown keys, docs/reference/settings.md and the guard of releases all follow from the table.
import { FieldReader } from '../../../../proto/field-reader.ts'
import type { Genesis } from '../../../../proto/genesis.ts'

/** What a reader may need besides the value. */
export interface Origin {
  /** The file that has the value. */
  readonly file: string
  /** The party whose config it is. Only the readers of a role's own settings get this. */
  readonly party?: { readonly name: string; readonly genesis: Genesis }
}

/** Returns the value of a key, or throws the error code of `fields`. */
export interface SettingReader<T> {
  (fields: FieldReader, key: string, origin: Origin): T
  /** The keys of the object that it reads, or of each object in its list. */
  readonly inner?: { readonly table: SettingsTable; readonly isList?: true }
}

/** What an absent key means: an error, a value, or a behaviour that no single value stands for. */
export type Default = 'required' | { readonly value: unknown } | { readonly words: string }

export interface Setting<T = unknown> {
  /** Its key in the file, if that differs from its name in the table. */
  readonly key?: string
  /** Reads the key, also if it is absent. */
  readonly read: SettingReader<T>
  readonly fallback: Default
  /** Empty for an object that only groups other keys. */
  readonly meaning: string
  readonly inner?: SettingReader<T>['inner']
}

export type SettingsTable = Readonly<Record<string, Setting>>

/** What is read by a table. */
export type Values<Of extends SettingsTable> = { readonly [Name in keyof Of]: ReturnType<Of[Name]['read']> }

/** Reads the keys of a table in its order. The caller refuses other keys with `fields.end()`. */
export const readTable = <Of extends SettingsTable>(table: Of, fields: FieldReader, origin: Origin): Values<Of> =>
  Object.fromEntries(
    Object.entries(table).map(([name, { key = name, read }]) => [name, read(fields, key, origin)]),
  ) as Values<Of>

/** Reads the keys of a table, and refuses all others. */
export function readAll<Of extends SettingsTable>(table: Of, fields: FieldReader, origin: Origin): Values<Of> {
  const values = readTable(table, fields, origin)
  fields.end()
  return values
}

/** Returns the settings of a table at every depth, each with its whole key, such as `formerKeys[].upTo`. */
export const settingsIn = (table: SettingsTable, prefix = ''): (Setting & { readonly key: string })[] =>
  Object.entries(table).flatMap(([name, setting]) => {
    const { inner } = setting
    const key = prefix + (setting.key ?? name)
    return [{ ...setting, key }, ...(inner ? settingsIn(inner.table, `${key}${inner.isList ? '[]' : ''}.`) : [])]
  })

export const required = <T>(read: SettingReader<T>, meaning: string): Setting<T> => ({
  read,
  fallback: 'required',
  meaning,
  inner: read.inner,
})

/** A key whose reader itself decides what holds without it. `words` say what that is. */
export const derived = <T>(read: SettingReader<T>, words: string, meaning: string): Setting<T> => ({
  ...required(read, meaning),
  fallback: { words },
})

/** A key that is read as undefined if it is absent. `words` say what then holds. */
export const optional = <T>(read: SettingReader<T>, words: string, meaning: string): Setting<T | undefined> => ({
  ...derived(read, words, meaning),
  read: (fields, key, origin) => (fields.has(key) ? read(fields, key, origin) : undefined),
})

/** A key that is read as if the file had `value` there, if it is absent or null. */
export const byDefault = <T>(read: SettingReader<T>, value: unknown, meaning: string): Setting<T> => ({
  ...required(read, meaning),
  fallback: { value },
  read: (fields, key, origin) =>
    read(fields.raw(key) == null ? new FieldReader({ [key]: value }, 'a default', 'bad_config') : fields, key, origin),
})

/** Refuses null for a key that has a default. */
export const notNull = <T>(setting: Setting<T>): Setting<T> => ({
  ...setting,
  read: (fields, key, origin) =>
    fields.raw(key) === null ? fields.fail(key, 'left out instead of null') : setting.read(fields, key, origin),
})

/** Gives a setting another key in the file than the name by which the code knows it. */
export const keyed = <T>(key: string, setting: Setting<T>): Setting<T> => ({ ...setting, key })

/** Declares the keys that a reader reads inside its own. */
export const within = <T>(inner: NonNullable<SettingReader<T>['inner']>, read: SettingReader<T>): SettingReader<T> =>
  Object.assign(read, { inner })

/** Reads an object with the keys of a table and no others. An absent object is read as an empty one. */
export const object = <Of extends SettingsTable>(table: Of): SettingReader<Values<Of>> =>
  within({ table }, (fields, key, origin) => readAll(table, fields.object(key), origin))

/** An object that only groups its keys. */
export const group = <Of extends SettingsTable>(table: Of): Setting<Values<Of>> => byDefault(object(table), {}, '')
