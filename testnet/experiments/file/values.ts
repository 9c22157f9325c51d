// The kinds of values in an experiment file. A kind's `title` names it in editors and in the reference. Times have a
// unit in the file ("250ms", "5s", "2m"), and are milliseconds once they are read.
import * as z from 'zod'
import { unitsMs } from '../../../cli/terminal/durations.ts'
import { newestRules } from '../../../proto/charter/charter.ts'

/** A time, rounded to so many parts of a millisecond. */
export const durationIn = (parts: number) =>
  z
    .string()
    .regex(/^\d+(\.\d+)?(ms|s|m|h)$/, 'a time with its unit, such as 250ms, 5s or 2m')
    .transform(text => {
      const [, count, unit] = /^([\d.]+)(\w+)$/.exec(text)!
      return Math.round(Number(count) * unitsMs[unit!]! * parts) / parts
    })
    .meta({ title: 'time' })

export const duration = durationIn(1)

/** A time that may be negative, such as a clock's skew. */
export const signedDuration = z
  .string()
  .regex(/^[+-]?\d+(\.\d+)?(ms|s|m|h)$/, 'a time with sign and unit, such as +5s or -300ms')
  .transform(text => {
    const [, sign, count, unit] = /^([+-]?)([\d.]+)(\w+)$/.exec(text)!
    return Math.round(Number(count) * unitsMs[unit!]!) * (sign === '-' ? -1 : 1)
  })
  .meta({ title: 'signed time' })

/** Describes a key that may be left out, with what then holds if no value of the key says it. */
export const optional = <Schema extends z.ZodType>(schema: Schema, meaning: string, otherwise = 'none') =>
  schema.optional().describe(`${meaning} Default: ${otherwise}.`)

const integer = z.number().int()
export const whole = (min: number, max?: number) => (max === undefined ? integer.min(min) : integer.min(min).max(max))
export const flag = z.boolean().default(false)
export const share = z.number().min(0).max(1)
export const rules = whole(1, newestRules)

/** A name of this form. `wanted` completes "must be" in an error. */
export const named = (form: RegExp, wanted: string) => z.string().regex(form, wanted).meta({ title: wanted })

/** One name or a list of at least `least`, which is read as a list. */
export const oneOrMore = (name: z.ZodString, title: string, least = 1) =>
  z.union([name.transform(one => [one]), least > 0 ? z.array(name).min(least) : z.array(name)]).meta({ title })
