// What an experiment passes on to its auditors' configs and to genesis. The keys come from the tables of those files,
// and the readers of those files check the values.
import * as z from 'zod'
import { auditorSettings } from '../../../node/auditor/home.ts'
import { readAll, type SettingsTable } from '../../../node/platform/runtime/settings/table.ts'
import { MupibError } from '../../../proto/errors.ts'
import { FieldReader } from '../../../proto/field-reader.ts'
import { defaultLimits, defaultTiming, genesisKeys, readLimits, readTiming } from '../../../proto/genesis.ts'
import { JsonField } from '../../../proto/json.ts'

/** An experiment chooses these itself or has keys of its own for them, which its load and its checkers read. */
const taken = 'bank w0 model declineSpent user timeoutMs settlementMs paymentMs clientBytesPerDay'.split(' ')

const mapOf = <Value extends z.ZodType>(keys: readonly (readonly [key: string, value: Value, meaning?: string])[]) => {
  const free = keys.filter(([key]) => !taken.includes(key))
  return z.strictObject(
    Object.fromEntries(free.map(([key, value, meaning = '']) => [key, value.optional().describe(meaning)])),
  )
}

// A map holds amounts. A config has those as text, and `--set` gives numbers.
const anyValue = z.union([z.number(), z.string(), z.boolean(), z.record(z.string(), z.coerce.string())])

const schemaOf = (table: SettingsTable): z.ZodType<Record<string, unknown>, Record<string, unknown>> =>
  mapOf(
    Object.entries(table).map(([name, { key = name, inner, meaning }]) => [
      key,
      inner ? schemaOf(inner.table) : anyValue,
      meaning,
    ]),
  )

const numbersOf = (keys: Readonly<Record<string, string>>) =>
  mapOf(Object.entries(keys).map(([key, meaning]) => [key, z.number(), meaning])).optional()

export const auditorConfig = schemaOf(auditorSettings)
export const genesis = z.strictObject({ timing: numbersOf(genesisKeys.timing), limits: numbersOf(genesisKeys.limits) })

/** Returns the timing and limits of genesis, apart from those that are `taken`. Throws `bad_input`. */
export function genesisSettingsOf({ timing, limits }: z.infer<typeof genesis> = {}) {
  const field = (value: object, path: string) =>
    new JsonField(value, `genesis.${path}`, (key, wanted) => {
      throw new MupibError('bad_input', `${key} must be ${wanted}`)
    })
  // A member's share of a block follows a lower limit of the block, so that a sweep needs only one key.
  const clientRecords = Math.min(defaultLimits.clientRecords, limits?.proposalRecords ?? Infinity)
  return {
    timing: readTiming(field({ ...defaultTiming, ...timing }, 'timing')),
    limits: readLimits(field({ ...defaultLimits, clientRecords, ...limits }, 'limits')),
  }
}

/** Returns the auditors' settings, apart from those that are `taken`. Throws `bad_input`. */
export const auditorSettingsOf = (given: object = {}) =>
  readAll(auditorSettings, new FieldReader(given, 'auditorConfig', 'bad_input'), { file: '' })

/** Returns what a reader refuses, with its path in the experiment. */
export function refusedBy(read: () => unknown) {
  try {
    read()
    return []
  } catch (error) {
    const [key, message] = (error as Error).message.split(/ (?=must be )/)
    return [{ path: ['network', ...key!.split(/: |\./)], message: message!, hint: 'see docs/reference/settings.md' }]
  }
}
