// Logs of several processes as one: in order, and readable for people and for scripts.
import * as fs from 'node:fs'
import { expect, test } from 'vitest'
import { clientActor } from './folders.ts'
import { inOrder, type LogLine, logLineJson, logLineText, readLogs } from './logs.ts'
import { inScratch } from './scratch.ts'

const at = (process: string, second: number, event: string) => ({
  process,
  text: JSON.stringify({ level: 30, time: `2026-03-02T08:00:0${second}.000Z`, event, height: 7 }),
})

test('lines of all processes come in the order of their times; what has none stays behind its line', () => {
  const trace = { process: 'v1', text: '    at step (simplex.ts:1)' }
  const lines = [at('v1', 1, 'bug'), trace, at('v1', 4, 'stopped'), at('v2', 2, 'block')]
  expect(inOrder(lines)).toEqual([lines[0], trace, lines[3], lines[2]])
})

test('a line has its time, process, event and details, and is JSON with the name for scripts', () => {
  expect(logLineText(at('v2', 2, 'block'))).toBe('08:00:02.000  v2        block  height=7')
  expect(JSON.parse(logLineJson(at('v2', 2, 'block')))).toMatchObject({ process: 'v2', event: 'block', height: 7 })
  expect(JSON.parse(logLineJson({ process: 'v2', text: 'no JSON' }))).toEqual({ process: 'v2', text: 'no JSON' })
})

test('a line has its digests shortened, and its reasons in full', () => {
  const message = 'the authority has revoked this key of bank, so it cannot go on'
  const text = JSON.stringify({ record: 'ab'.repeat(32), message, error: { message } })
  expect(logLineText({ process: 'bank', text })).toContain(
    `record=abababababab…  message=${message}  error={"message":"${message}"}`,
  )
})

test.each([
  [0, ''],
  [2, 'bc'],
  [4, 'abc'],
])('the last %d lines are given', (count, expected) =>
  inScratch('logs', async dir => {
    const actor = clientActor({ dir }, 'anna')
    fs.mkdirSync(actor.folder, { recursive: true })
    fs.writeFileSync(actor.logFile, 'a\nb\nc\n')
    const given: string[] = []
    await readLogs([actor], count, ({ text }) => given.push(text))
    expect(given.join('')).toBe(expected)
  }),
)

test.each([1, 17, 100, 500])('the last %d lines are given whole, however long they are', count =>
  inScratch('logs', async dir => {
    const actor = clientActor({ dir }, 'anna')
    const lines = Array.from({ length: 200 }, (_, number) => `line ${number}`.padEnd(1_000, '.'))
    fs.mkdirSync(actor.folder, { recursive: true })
    fs.writeFileSync(actor.logFile, `${lines.join('\n')}\n`)
    const given: string[] = []
    await readLogs([actor], count, ({ text }) => given.push(text))
    expect(given).toEqual(lines.slice(-count))
  }),
)

test('a log that is followed gives whole lines and whole characters', () =>
  inScratch('logs', async dir => {
    const actor = clientActor({ dir }, 'anna')
    fs.mkdirSync(actor.folder, { recursive: true })
    const line = Buffer.from('γ\n')
    const given: string[] = []
    const enough = new AbortController()
    const take = ({ text }: LogLine): void => {
      if (given.push(text) === 1) fs.appendFileSync(actor.logFile, line.subarray(1))
      else enough.abort()
    }
    const following = readLogs([actor], 0, take, enough.signal)
    fs.writeFileSync(actor.logFile, Buffer.concat([line, line.subarray(0, 1)]))
    await following
    expect(given).toEqual(['γ', 'γ'])
  }))

test.each(['new', 'an even longer line'])('a log is followed on after it was emptied: %s', line =>
  inScratch('logs', async dir => {
    const actor = clientActor({ dir }, 'anna')
    fs.mkdirSync(actor.folder, { recursive: true })
    fs.writeFileSync(actor.logFile, 'a long line\n')
    const enough = new AbortController()
    const following = readLogs([actor], 0, ({ text }) => enough.abort(text), enough.signal)
    fs.writeFileSync(actor.logFile, `${line}\n`)
    await following
    expect(enough.signal.reason).toBe(line)
  }),
)
