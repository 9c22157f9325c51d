import { expect, it } from 'vitest'
import { type JsonField, parseStrictJson } from './json.ts'

it.each<[string, (field: JsonField) => unknown, string]>([
  ['7', field => field.object([]), 'an object'],
  ['null', field => field.object([]), 'an object'],
  ['[]', field => field.object([]), 'an object'],
  ['"ab"', field => field.list(0, 2), 'a list of 0 to 2'],
  ['"abc"', field => field.text(2), 'a text of at most 2'],
  ['[]', field => field.text(2), 'a text of at most 2'],
  ['-0', field => field.integer(0, 1), 'a whole number'],
  ['0.5', field => field.integer(0, 1), 'a whole number'],
  ['[]', field => field.hex(1), 'lower-case hex'],
  ['"0000"', field => field.hex(1), 'lower-case hex'],
  ['"2026-01-31"', field => field.time(), 'a UTC time'],
  ['"1969-01-31T12:00:00.000Z"', field => field.time(), 'a UTC time'],
])('refuses %s with the code of its document (%#)', (text, read, right) => {
  const refusal = { code: 'bad_proof', message: expect.stringContaining(right) }
  expect(() => read(parseStrictJson(text, 100, 'bad_proof'))).toThrow(expect.objectContaining(refusal))
})
