// Parts for the JSON schemas of services, and how errors against them are reported.
import type { FastifySchemaValidationError } from 'fastify'
import { errorCodes, MupibError } from '../../../proto/errors.ts'

export const hex = (bytes: number) => ({ type: 'string', pattern: `^[0-9a-f]{${2 * bytes}}$` }) as const
export const anyHex = (bytesMax: number) =>
  ({ type: 'string', pattern: '^([0-9a-f]{2})+$', maxLength: 2 * bytesMax }) as const
export const amount = { type: 'string', pattern: '^(0|[1-9][0-9]{0,18})$', description: 'minor units' } as const
export const signedAmount = { type: 'string', pattern: '^(0|-?[1-9][0-9]{0,18})$', description: 'minor units' } as const
export const time = { type: 'string', format: 'date-time' } as const
export const count = { type: 'integer', minimum: 0 } as const
/** A count in a query, where everything is text. */
export const countText = { type: 'string', pattern: '^(0|[1-9][0-9]{0,14})$' } as const
export const numberText = { type: 'string', pattern: '^[1-9][0-9]{0,14}$' } as const
/** The largest that `countText` allows. Whoever keeps another party's number to send it back must take no larger one. */
export const countTextMax = 10 ** 15 - 1
export const text = { type: 'string' } as const
export const number = { type: 'integer', minimum: 1 } as const
export const flag = { type: 'boolean' } as const
/** In a query: whether to wait for news. */
export const wait = { type: 'string', enum: ['0', '1'] } as const
/** An answer whose fields the schema does not list. */
export const report = { type: 'object', additionalProperties: true } as const
/** An object with exactly these properties; those in `optional` may be absent. */
export function object<
  const T extends Record<string, object>,
  const U extends Record<string, object> = Record<never, object>,
>(required: T, optional = {} as U) {
  const names: (keyof T)[] = Object.keys(required)
  return {
    type: 'object' as const,
    additionalProperties: false,
    // OpenAPI 3.0 forbids an empty list
    ...(names.length > 0 && { required: names }),
    properties: { ...required, ...optional },
  }
}

export const list = <const Item extends object>(items: Item, most?: number, least = 0) => ({
  type: 'array' as const,
  items,
  minItems: least,
  ...(most === undefined ? {} : { maxItems: most }),
})

/** The type of the values that pass a schema. */
export type ValueOf<Schema> = Schema extends { enum: readonly (infer Choice)[] }
  ? Choice
  : Schema extends { items: infer Item }
    ? readonly ValueOf<Item>[]
    : Schema extends { required?: (infer Name)[]; properties: infer Fields }
      ? { readonly [K in keyof Fields & Name]: ValueOf<Fields[K]> } & {
          readonly [K in Exclude<keyof Fields, Name>]?: ValueOf<Fields[K]> | undefined
        }
      : Schema extends { type: infer Type extends keyof Scalars }
        ? Scalars[Type]
        : unknown
type Scalars = { string: string; integer: number; boolean: boolean }

const error = {
  type: 'object',
  required: ['error'],
  properties: {
    error: {
      type: 'object',
      required: ['code', 'message'],
      properties: { code: { type: 'string', enum: errorCodes }, message: text, hint: text, field: text },
    },
  },
}

export const proof = { type: 'object', description: 'a proof file: mupib verify', additionalProperties: true }

/** A route: what it accepts, and what it returns. */
export const route = (
  summary: string,
  answer: object,
  request: { body?: object; querystring?: object; params?: object } = {},
) => ({ summary, ...request, response: { 200: answer, default: error } })

/** Converts a schema error to the same form as any other bad input. */
export function schemaFault(faults: readonly FastifySchemaValidationError[], part: string): MupibError {
  const [fault] = faults
  const { missingProperty, additionalProperty } = (fault?.params ?? {}) as Record<string, string | undefined>
  const path = (fault?.instancePath ?? '').split('/').filter(name => name !== '')
  const field = [...path, missingProperty ?? additionalProperty].filter(name => name !== undefined).join('.')
  const message = missingProperty === undefined ? (fault?.message ?? 'is wrong') : 'is missing'
  const what = additionalProperty === undefined ? message : 'is not known here'
  const where = field === '' ? part : `${part}: ${field}`
  return new MupibError('bad_input', `${where} ${what}`, field === '' ? {} : { field })
}
