// Text from other parties is shown, but never interpreted by the reader's terminal.
import { expect, it, onTestFinished, vi } from 'vitest'
import { errorIn } from '../../node/platform/http/client.ts'
import { errorText } from '../../node/platform/runtime/errors.ts'
import * as logs from '../../node/platform/runtime/log-output.ts'
import { createLog } from '../../node/validator/monitoring/events.ts'
import { MupibError } from '../../proto/errors.ts'
import { pairs, table } from './output.ts'
import { Command, outputOf } from './program.ts'

const item = 'tea\u001b[2J\r\n\u202egnp'
const shown = 'tea\\u{1b}[2J\\u{d}\\u{a}\\u{202e}gnp'

it('spells out control characters in tables, pairs and errors', () => {
  expect(table([item], [{ head: 'item', cell: row => row }])).toBe(`item\n${shown}`)
  expect(pairs([['item', item]])).toBe(`item  ${shown}`)
  expect(errorText(new MupibError('refused', item), false)).toBe(
    `mupib: ${shown.replace('\\u{a}', '\n  ')} [refused]\n`,
  )
})

it('does so in JSON, too, which means the same afterwards', () => {
  const message = 'tea\u009b2J\u007f\u202egnp'
  const lines = [errorText(new MupibError('refused', message), true)]
  const write = (line: unknown): boolean => lines.push(String(line)) > 0
  onTestFinished(() => void vi.restoreAllMocks())
  vi.spyOn(process.stdout, 'write').mockImplementation(write)
  vi.spyOn(logs, 'logOutput').mockReturnValue({ write })
  const output = outputOf(new Command().setOptionValue('json', true))
  output.result({ message }, String)
  output.item({ message }, String)
  createLog('info', 'kiosk').info({ message })
  expect(lines).toEqual(Array(4).fill(expect.stringContaining('"message":"tea\\u009b2J\\u007f\\u202egnp"')))
})

it('lays out a table of any length', () => {
  expect(table(new Array(300_000).fill('x'), [{ head: 'n', cell: row => row }])).toHaveLength(600_001)
})

it('no further line of an error begins where a report would', () => {
  const error = new MupibError('refused', 'it accepts: x\ndelivered: tea')
  expect(errorText(error, false)).toBe('mupib: it accepts: x\n  delivered: tea [refused]\n')
})

it('the error of another party is cut short', () => {
  const long = 'x'.repeat(100_000)
  const cut = `${'x'.repeat(2_048)}…`
  const shown = (error: object) => errorIn({ error: { code: 'refused', ...error } })?.toJSON()
  expect(shown({ message: long, hint: long, more: [long] })).toEqual({ code: 'refused', message: cut, hint: cut })
  expect(shown({ message: 'no', field: 'item' })).toEqual({ code: 'refused', message: 'no', field: 'item' })
})

it('the error of another party has no cause', () => {
  expect(errorIn({ error: { code: 'refused', message: 'no', cause: 'anything' } })).not.toHaveProperty('cause')
})

it('the error of another party stays on one line', () => {
  const error = errorIn({ error: { code: 'refused', message: 'no\ndelivered: tea', hint: 'wait\npay again' } })
  expect(errorText(error, false)).toBe('mupib: no delivered: tea [refused] (wait pay again)\n')
})
