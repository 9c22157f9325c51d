// The rules of attempts, on `bank deposit`. cli/repeats.slow.test.ts interrupts every command that moves money.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import * as fs from 'node:fs'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest'
import { writeRunFile } from '../../node/platform/runtime/run-file.ts'
import { openAccount } from '../../node/testing/parties/bank.ts'
import { PartyWorld } from '../../node/testing/parties/party-world.ts'
import { MupibError } from '../../proto/errors.ts'
import { run } from '../testing/in-process.ts'

const program = fileURLToPath(new URL('../mupib.js', import.meta.url))
let world

beforeEach(async () => {
  world = await PartyWorld.start()
  await openAccount(world.bank, world.net, 'user', 'alice')
  const running = { pid: process.pid, startedAt: '', peerId: '', multiaddrs: [], http: world.urlOf('bank') }
  writeRunFile(join(world.bank.home.dir, 'run.json'), running)
})
afterEach(() => {
  vi.restoreAllMocks()
  return world.close()
})

const argsOf = (...more) => ['bank', 'deposit', 'alice', '5', ...more, '--dir', world.net.dir, '--quiet']
const deposit = (...more) => run(...argsOf(...more))
const balance = () => world.bank.accountsNamed('alice')[0].balance
const errorOf = ({ errors }) => JSON.parse(errors).error
const attempts = () => fs.readdirSync(world.bank.home.dir).filter(name => name.startsWith('attempt'))

/** Has the bank book the next deposit, and then do something instead of answering. */
function afterBooking(instead) {
  const book = Object.getPrototypeOf(world.bank).deposit.bind(world.bank)
  vi.spyOn(world.bank, 'deposit').mockImplementationOnce(async (...given) => instead(await book(...given)))
}

/** Runs a deposit whose answer is lost, and returns its error. */
async function loseAnswer(...more) {
  afterBooking(() => Promise.reject(new MupibError('stopped', 'the answer is lost')))
  return errorOf(await deposit(...more))
}

function age(milliseconds) {
  const file = join(world.bank.home.dir, attempts()[0])
  const stored = JSON.parse(fs.readFileSync(file, 'utf8'))
  fs.writeFileSync(file, JSON.stringify({ ...stored, time: stored.time - milliseconds }))
}

/** Returns the two commands that the error `unfinished` names. */
async function advised() {
  const { code, hint } = errorOf(await deposit())
  expect(code).toBe('unfinished')
  return hint.match(/(?<=mupib )[^;]+/g).map(line => [...line.split(' '), '--quiet'])
}

it('says that it finishes an attempt, and leaves that of another amount alone', async () => {
  await loseAnswer()
  await run(...argsOf().with(3, '6'))
  expect((await deposit('--no-json')).output).toMatch(/nothing has moved.*holds 11\nthis was the attempt of 2/)
  expect(attempts()).toEqual([])
})

it.for([601_000, 400 * 86_400_000, -601_000])('refuses after %d ms, and names what finishes it', async milliseconds => {
  await loseAnswer()
  age(milliseconds)
  const [finish] = await advised()
  expect(JSON.parse((await run(...finish)).output)).toMatchObject({ balance: '5', bookedBefore: expect.any(String) })
  expect([errorOf(await run(...finish)).code, balance()]).toEqual(['not_found', 5n])
})

it('books anew if told so, and that is safe to repeat too', async () => {
  await loseAnswer()
  age(601_000)
  const [, anew] = await advised()
  await loseAnswer(...anew.slice(-3, -1))
  expect((await run(...anew)).exitCode).toBe(0)
  expect([balance(), attempts()]).toEqual([10n, []])
})

it('keeps an attempt after an error that says nothing about it, and ends it after a final refusal', async () => {
  await loseAnswer()
  const refusing = vi.spyOn(world.bank, 'deposit')
  refusing.mockRejectedValueOnce(new MupibError('times', 'the clock is wrong'))
  expect([errorOf(await deposit()).code, attempts().length]).toEqual(['times', 1])
  refusing.mockRejectedValueOnce(new MupibError('account_closed', 'closed'))
  expect([errorOf(await deposit()).code, attempts().length]).toEqual(['account_closed', 0])
  refusing.mockRejectedValueOnce(new MupibError('times', 'the clock is wrong'))
  expect([errorOf(await deposit()).code, attempts().length]).toEqual(['times', 0])
})

it('ends an attempt when a command names its reference', async () => {
  const [reference] = /[0-9a-f]{32}/.exec((await loseAnswer()).hint)
  await deposit('--reference', 'another')
  expect(attempts()).toHaveLength(1)
  await deposit('--reference', reference)
  expect([balance(), attempts()]).toEqual([10n, []])
})

it.for([
  ['is cut off', stored => stored.slice(0, 40)],
  ['is empty', () => ''],
  ['lacks its fields', () => '{}'],
  ['has no time', stored => stored.replace('"time"', '"tame"')],
  ['has another digest', stored => stored.replace(/(?<="what":")./, digit => (digit === '0' ? '1' : '0'))],
  ['has another reference', stored => stored.replace(/(?<="handle":")./, digit => (digit === '0' ? '1' : '0'))],
])('names a file that %s, and moves nothing until it is deleted', async ([, damage]) => {
  await loseAnswer()
  const file = join(world.bank.home.dir, attempts()[0])
  fs.writeFileSync(file, damage(fs.readFileSync(file, 'utf8')))
  for (const more of [[], ['--reference', 'another']]) {
    const { errors } = await deposit(...more)
    expect(balance()).toBe(5n)
    expect(errorOf({ errors })).toMatchObject({
      code: 'store_corrupt',
      message: expect.stringContaining(file),
      hint: expect.stringContaining('delete the file'),
    })
  }
  fs.rmSync(file)
  expect([(await deposit()).exitCode, balance()]).toEqual([0, 10n])
})

it('finishes an attempt of 0.6.0, which has no checksum', async () => {
  await loseAnswer()
  const file = join(world.bank.home.dir, attempts()[0])
  const { id, what, handle, time } = JSON.parse(fs.readFileSync(file, 'utf8'))
  fs.writeFileSync(file, JSON.stringify({ id, what, handle, time }))
  expect([(await deposit()).exitCode, balance()]).toEqual([0, 5n])
})

it('never takes over the attempt of a command that runs, but that of one that was killed', async () => {
  const child = spawn(process.execPath, [program, ...argsOf()], { stdio: 'ignore' })
  onTestFinished(() => void child.kill('SIGKILL'))
  const [booked, ended] = [Promise.withResolvers(), once(child, 'exit')]
  afterBooking(account => {
    booked.resolve()
    return ended.then(() => account)
  })
  await booked.promise
  await deposit()
  expect(balance()).toBe(10n)
  child.kill('SIGKILL')
  await ended
  await deposit()
  expect([balance(), attempts()]).toEqual([10n, []])
})

it.skipIf(!fs.existsSync('/dev/full'))('keeps an attempt whose result could not be printed', async () => {
  const full = fs.openSync('/dev/full', 'w')
  onTestFinished(() => fs.closeSync(full))
  const child = spawn(process.execPath, [program, ...argsOf()], { stdio: ['ignore', full, 'pipe'] })
  const [errors] = await Promise.all([text(child.stderr), once(child, 'exit')])
  expect(errors).toContain('could not be printed')
  expect([(await deposit()).exitCode, balance()]).toEqual([0, 5n])
})
