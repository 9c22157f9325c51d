import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { parseBounded } from './bounded-json.ts'

const parse = (text: string, valuesMax = 100): unknown => parseBounded(Buffer.from(text), valuesMax)
const tooLarge = expect.objectContaining({ code: 'too_large' })

it('reads what JSON.parse reads', async () => {
  const texts = fc.json({ maxDepth: 5, stringUnit: 'binary' }).filter(text => !text.includes('"toString":'))
  await fc.assert(fc.property(texts, text => void expect(parse(text, text.length)).toEqual(JSON.parse(text))))
  expect(() => parse('{"open')).toThrow(SyntaxError)
})

it('refuses many values, and deep ones', () => {
  expect(parse(JSON.stringify(Array(100).fill(0)))).toHaveLength(100)
  expect(() => parse(JSON.stringify(Array(101).fill(0)))).toThrow(tooLarge)
  expect(() => parse(`${'['.repeat(33)}${']'.repeat(33)}`)).toThrow(tooLarge)
})

it('refuses too many fields in one object, but not in many', () => {
  const fields = '"a":{},'.repeat(2 ** 20)
  expect(() => parse(`{${fields}"b":0}`, 2 ** 24)).toThrow(tooLarge)
  expect(parse(`[${'{"a":0,"b":0},'.repeat(2 ** 19)}{"a":0}]`, 2 ** 24)).toHaveLength(2 ** 19 + 1)
})

it('refuses a long field name, but no long value', () => {
  const [longest, longer] = ['a'.repeat(8_192), 'a'.repeat(8_193)]
  expect(parse(JSON.stringify({ first: longer, [longest]: 0 }))).toEqual({ first: longer, [longest]: 0 })
  expect(() => parse(`{"${longer}" \n:0}`)).toThrow(tooLarge)
})

it('is not misled by what strings hold', () => {
  const item = `\\"${'[,'.repeat(200)}\\`
  expect(parse(JSON.stringify({ item }))).toEqual({ item })
  expect(() => parse(`${'["]",'.repeat(33)}0${']'.repeat(33)}`)).toThrow(tooLarge)
})

it('refuses objects that cannot be turned into text', () => {
  const badInput = expect.objectContaining({ code: 'bad_input' })
  expect(() => parse('{"error":{"message":[{"t\\u006fString":0}]}}')).toThrow(badInput)
  expect(parse('{"item":"toString"}')).toEqual({ item: 'toString' })
})
