// A bank's commands are interrupted on one machine, and repeated on the other after a takeover. The money moves once.
import { execFileSync } from 'node:child_process'
import * as fs from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { run } from '../../cli/testing/in-process.ts'
import { mupib } from '../../cli/testing/programs.ts'
import { alice, commands, interrupt, start } from '../../cli/testing/repeats.ts'
import { writeRunFile } from '../../node/platform/runtime/run-file.ts'
import { MupibError } from '../../proto/errors.ts'
import { PostgresServer, postgresPrograms } from './server.ts'

const test = it.skipIf(!postgresPrograms())
const deposit = 'bank deposit alice 5'

/** Starts a bank on PostgreSQL with a folder for each of two machines. Commands always run in the primary's. */
async function startTwoMachines() {
  const server = await PostgresServer.open()
  onTestFinished(() => server.close())
  const parties = await start({ postgres: server.url })
  const { world, argsOf } = parties
  const { dir } = world.bank.home
  const standby = `${dir}-standby`
  for (const file of ['config.json', 'key.json', 'certificate.pem']) fs.cpSync(join(dir, file), join(standby, file))
  async function restart(meanwhile, recover = false) {
    await world.restartBank(meanwhile, recover)
    const running = { pid: process.pid, startedAt: '', peerId: '', multiaddrs: [], http: world.urlOf('bank') }
    writeRunFile(join(dir, 'run.json'), running)
  }
  function swapFolders() {
    fs.renameSync(dir, `${dir}-former`)
    fs.renameSync(standby, dir)
    fs.renameSync(`${dir}-former`, standby)
  }
  return Object.assign(parties, {
    url: server.url,
    restart,
    takeOver: () => restart(swapFolders),
    loseAnswer: () => interrupt(argsOf(deposit), [world.bank, 'deposit'], 'after'),
    /** Runs a command that has to be refused, and returns the attempt that it names. */
    async unfinished(line) {
      const { errors, output } = await run(...argsOf(line))
      expect(errors, `${line}: ${output}`).toContain('"unfinished"')
      return JSON.parse(errors).error.attempt
    },
  })
}

test("each of the bank's commands moves its money once", { timeout: 300_000 }, async () => {
  const parties = await startTwoMachines()
  const { cli, argsOf, takeOver, unfinished } = parties
  for (const [name, prepare, callOf, measure, change, needsAttempt] of commands) {
    if (!name.startsWith('bank ')) continue
    for (const when of ['before', 'after']) {
      const line = (await prepare?.(parties)) ?? name
      const before = await measure(parties)
      await interrupt(argsOf(line), callOf(parties), when)
      await takeOver()
      await cli(needsAttempt ? `${line} --finish ${await unfinished(line)}` : line)
      expect((await measure(parties)) - before, `${name}, ${when} the effect`).toBe(change)
      if (!needsAttempt) continue
      expect(await cli(line)).not.toHaveProperty('attemptOf')
      // The first machine still has its file, which must not swallow a new command there.
      await takeOver()
      await cli(`${line} --anew ${await unfinished(line)}`)
      expect((await measure(parties)) - before, `${name}, twice more`).toBe(3 * change)
    }
  }
})

test('attempts last through restarts, takeovers and a restore, until a command ends them', {
  timeout: 300_000,
}, async () => {
  const parties = await startTwoMachines()
  const { cli, argsOf, url, restart, takeOver, loseAnswer, unfinished } = parties
  let balance = alice(parties)
  function expectBooked(deposits, scene) {
    expect(alice(parties) - balance, scene).toBe(5 * deposits)
    balance = alice(parties)
  }
  /** Runs two deposits, which both are booked before either gets its answer. */
  function twoAtOnce(answer) {
    const { bank } = parties
    const book = bank.deposit.bind(bank)
    let second
    const booking = vi.spyOn(bank, 'deposit').mockImplementation(async (...given) => {
      const booked = await book(...given)
      if (!second) {
        second = mupib(...argsOf(deposit))
        await second
      }
      return answer(booked)
    })
    return run(...argsOf(deposit)).finally(() => booking.mockRestore())
  }

  await loseAnswer()
  await restart(() => {})
  expect(await cli(deposit)).toHaveProperty('attemptOf')
  expectBooked(1, 'a repeat on the same machine')

  vi.spyOn(parties.bank.context.attempts, 'put').mockRejectedValue(new MupibError('stopped', 'the primary is gone'))
  expect((await run(...argsOf(deposit))).errors).not.toContain('may have moved')
  await takeOver()
  await cli(deposit)
  await takeOver()
  await cli(deposit)
  expectBooked(2, 'a repeat and a new one, after an attempt that was never stored')

  await twoAtOnce(booked => booked)
  await takeOver()
  await cli(deposit)
  expectBooked(3, 'two at once, and a third after a takeover')

  await twoAtOnce(() => Promise.reject(new MupibError('stopped', 'the answer is lost')))
  await takeOver()
  await cli('bank deposit alice 10')
  await cli(`${deposit} --finish ${await unfinished(deposit)}`)
  await cli(`${deposit} --anew ${await unfinished(deposit)}`)
  expectBooked(5, 'two that are interrupted, another amount, and one anew')

  await loseAnswer()
  const [{ handle }] = await parties.bank.context.attempts.list()
  await takeOver()
  await cli(`${deposit} --reference ${handle}`)
  expect(await parties.bank.context.attempts.list()).toEqual([])
  expectBooked(1, 'a repeat by its reference')

  // Another amount, because both machines have kept files of the scenes above.
  const large = 'bank deposit alice 15'
  const dump = execFileSync('pg_dump', ['--dbname', url, '--clean', '--if-exists'])
  await interrupt(argsOf(large), [parties.bank, 'deposit'], 'after')
  await restart(cache => {
    execFileSync('psql', ['--dbname', url, '--quiet', '--set', 'ON_ERROR_STOP=1'], { input: dump })
    fs.rmSync(cache, { recursive: true })
  }, true)
  await cli(`${large} --finish ${await unfinished(large)}`)
  expectBooked(3, 'a restore from a dump that lacks the attempt')
})
