// One case for each way in which protobuf allows a second encoding, or more than a field may hold.
import { expect, it } from 'vitest'
import { bytesOfHex } from '../bytes.ts'
import { checkStrict, type MessageRule } from './strict.ts'

const rule: MessageRule = {
  1: { type: 'number', max: 200, presence: 'plain' },
  2: { type: 'bytes', min: 2, max: 6, unit: 2, presence: 'optional' },
  3: { type: 'text', max: 4, presence: 'plain' },
  4: { type: 'packed', max: 9, count: 2 },
  5: { type: 'bytes', min: 1, max: 1, unit: 1, presence: { repeated: 2 } },
}
const check = (hex: string): void => checkStrict(bytesOfHex(hex.replaceAll(' ', '')), rule, 32)

it('takes every field at its limit', () => check('08c801 1206010203040506 1a0461626364 22020909 2a0101 2a0101'))

it.each([
  ['0800', 'field 1 stands at its default'],
  ['1a00', 'field 3 stands at its default'],
  ['2200', 'field 4 stands at its default'],
  ['08c901', 'field 1 beyond 200'],
  ['088100', 'not minimal'],
  ['08 808080808080808080', 'not minimal'],
  ['08 8080808080808010', 'beyond 2^53 - 1'],
  ['0881', 'cut short'],
  ['120401', 'cut short'],
  ['0801 0801', 'field 1 twice'],
  ['1a0161 0801', 'field 1 out of order'],
  ['0a0101', 'field 1 of another type'],
  ['3001', 'unknown field 6'],
  ['1200', 'field 2 of 0 bytes'],
  ['1203010203', 'field 2 of 3 bytes'],
  ['1a056162636465', 'at most 4'],
  ['1a01ff', 'not UTF-8'],
  ['1a011b', 'control characters'],
  ['22010a', 'field 4 beyond 9'],
  ['2203010203', 'more than 2 numbers'],
  ['2a0101 2a0101 2a0101', 'more than 2 of field 5'],
])('refuses %s: %s', (hex, reason) => expect(() => check(hex)).toThrow(reason))
