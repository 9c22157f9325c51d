import { parse } from 'csv-parse/sync'
import { expect, it } from 'vitest'
import { csv, textOfCell } from './csv.ts'

it('marks text that a spreadsheet would run, also in the header, and leaves numbers bare', () => {
  const rows = ['=2*3', '+49 30', '-5', '@home', '\t=2*3', 'a-b'].map(text => ({ '=text': text, n: -0.5, money: -70n }))
  expect(csv(rows).split('\n')).toEqual([
    "'=text,n,money",
    "'=2*3,-0.5,-70",
    "'+49 30,-0.5,-70",
    "'-5,-0.5,-70",
    "'@home,-0.5,-70",
    '"\'\t=2*3",-0.5,-70',
    'a-b,-0.5,-70',
    '',
  ])
})

it('writes every text so that it reads back the same', () => {
  const signs = ["'", '=', '-', ' ', '"', ',', ';', '\t', '\r', '\n', 'é']
  const texts = signs.flatMap(a => signs.flatMap(b => ['', ...signs].map(c => a + b + c)))
  const lines = parse(csv(texts.map(text => ({ text, n: 1 }))), { from: 2, trim: true })
  expect(lines.filter(([cell]) => /^\s*[=-]/.test(cell!))).toEqual([])
  expect(lines.map(([cell]) => textOfCell(cell!))).toEqual(texts)
})

it('writes the named columns, also without rows', () => {
  expect(csv([], { columns: ['b', 'a'], lineEnd: '\r\n' })).toBe('b,a\r\n')
  expect(csv([{ a: 1 / 3, b: null, c: 'unnamed' }], { columns: ['b', 'a'], digits: 2 })).toBe('b,a\n,0.33\n')
})
