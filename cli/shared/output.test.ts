// Text from other parties is shown, but never interpreted by the reader's terminal.
import { expect, it } from 'vitest'
import { MupibError } from '../../proto/errors.ts'
import { errorText } from './errors.ts'
import { pairs, table } from './output.ts'

const item = 'tea\u001b[2J\r\n\u202egnp'
const shown = 'tea\\u{1b}[2J\\u{d}\\u{a}\\u{202e}gnp'

it('spells out control characters in tables, pairs and errors', () => {
  expect(table([item], [{ head: 'item', cell: row => row }])).toBe(`item\n${shown}`)
  expect(pairs([['item', item]])).toBe(`item  ${shown}`)
  expect(errorText(new MupibError('refused', item), false)).toBe(`mupib: ${shown.replace('\\u{a}', '\n')} [refused]\n`)
})

it('lays out a table of any length', () => {
  expect(table(new Array(300_000).fill('x'), [{ head: 'n', cell: row => row }])).toHaveLength(600_001)
})
