// Tests finding and stopping processes by their command line alone, including paused ones and those that ignore
// SIGTERM.
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import * as fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import * as net from 'node:net'
import * as os from 'node:os'
import * as path from 'node:path'
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { writeRunFile } from '../../node/platform/runtime/run-file.ts'
import { steadyPort } from '../../node/testing/p2p.ts'
import { eventually } from '../../node/testing/waiting.ts'
import { killActor, killUnder, pauseActor, stopActor, stopNetwork } from './control.ts'
import { type Actor, networkFiles } from './folders.ts'
import { upNetwork } from './network.ts'
import { processesOf } from './process-table.ts'
import { startProcess } from './start-process.ts'
import { networkStatus } from './status.ts'
import { killStrays } from './strays.ts'

let home: string
let children: ChildProcess[]

beforeEach(() => {
  home = fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-control-'))
  children = []
})
afterEach(() => {
  for (const child of children) child.kill('SIGKILL')
  fs.rmSync(home, { recursive: true, force: true })
})

const idle = 'setInterval(() => {}, 1e6)'

/** Starts a process with an actor's command line, and waits until it has run `code`. */
async function bystander(command: readonly string[], code = idle, cwd = path.join(home, 'net')): Promise<ChildProcess> {
  const child = spawn(process.execPath, ['-e', `${code};console.log('up')`, 'mupib.js', ...command], {
    cwd,
    detached: true,
    stdio: ['ignore', 'pipe', 'ignore'],
  })
  children.push(child)
  await new Promise(resolve => child.stdout!.once('data', resolve))
  return child
}

const ended = (child: ChildProcess): Promise<NodeJS.Signals | null> =>
  new Promise(resolve => child.once('exit', (_code, signal) => resolve(signal)))

function network() {
  const files = networkFiles(path.join(home, 'net'), { validators: ['v1', 'v11'], auditors: ['auditor'], vendors: [] })
  for (const actor of files.actors) fs.mkdirSync(actor.folder, { recursive: true })
  return files
}

const v1 = (): Actor => network().validators[0]!

describe('processesOf', () => {
  test('tells processes apart whose names begin alike', async () => {
    const [first, second] = network().validators
    const child = await bystander(second!.command)
    expect(processesOf(first!)).toEqual([])
    expect(processesOf(second!)).toEqual([expect.objectContaining({ pid: child.pid, paused: false })])
  })

  test.skipIf(['ps', 'lsof'].some(tool => spawnSync(tool, ['-v']).error))(
    'tells networks apart without /proc',
    async () => {
      const actor = v1()
      const [own] = await Promise.all([bystander(actor.command), bystander(actor.command, idle, home)])
      const looks = vi.spyOn(process.getBuiltinModule('fs'), 'existsSync').mockReturnValue(false)
      syncBuiltinESMExports()
      try {
        expect(processesOf(actor)).toMatchObject([{ pid: own.pid }])
        expect(looks).toHaveBeenCalledWith('/proc/self/cmdline')
      } finally {
        looks.mockRestore()
        syncBuiltinESMExports()
      }
    },
  )

  test('sees that a process is paused', async () => {
    const actor = v1()
    await bystander(actor.command)
    await pauseActor(actor)
    expect(processesOf(actor)[0]?.paused).toBe(true)
  })
})

describe('stopActor', () => {
  test('asks first, and says when it had to kill', async () => {
    const actor = v1()
    await bystander(actor.command)
    expect(await stopActor(actor)).toBe('stopped')
    await bystander(actor.command, `process.on('SIGTERM', () => {});${idle}`)
    expect(await stopActor(actor, undefined, 50)).toBe('killed')
    expect(await stopActor(actor)).toBe('absent')
  })

  test('wakes a paused process so that it can go', async () => {
    const actor = v1()
    await bystander(actor.command)
    await pauseActor(actor)
    expect(await stopActor(actor)).toBe('stopped')
  })

  test('never signals a process that only has the id of one of ours', async () => {
    const actor = v1()
    const stranger = await bystander(['something', 'else'])
    writeRunFile(actor.runFile, {
      pid: stranger.pid!,
      startedAt: '',
      peerId: '',
      multiaddrs: [],
      http: 'http://127.0.0.1:1',
    })
    expect(await stopActor(actor)).toBe('absent')
    expect(fs.existsSync(actor.runFile)).toBe(false)
    await expect(killActor(actor)).rejects.toMatchObject({ code: 'stopped' })
    expect(stranger.exitCode).toBe(null)
    expect(stranger.signalCode).toBe(null)
  })
})

test.skipIf(process.platform !== 'linux')('a process that was killed has let go of its port', async () => {
  const actor = v1()
  const listening = path.join(home, 'listening')
  const listen = `require('net').createServer().listen(${steadyPort}, '127.0.0.1', function () {
    require('fs').writeFileSync(${JSON.stringify(listening)}, '') })`
  // Freeing this much memory takes a while, and the process's files and sockets stay open until then.
  const memory = 'globalThis.held = Array.from({ length: 8 }, () => Buffer.alloc(64 << 20, 1))'
  await bystander(actor.command, `${listen};${memory}`)
  await eventually(() => expect(fs.existsSync(listening)).toBe(true), 30_000)
  await killActor(actor)
  const server = net.createServer().listen(steadyPort, '127.0.0.1')
  await once(server, 'listening')
  server.close()
})

test('progress, status and the timeout all say what a starting process waits for', async ({ signal }) => {
  const files = network()
  const waiting = 'waiting: 1 of 4 validators answer'
  const log = JSON.stringify(`${waiting}\n{"event":"validators_needed"}\nstill waiting: some advice\n`)
  // The options make Node run this script instead of the program.
  const nodeOptions = ['-e', `process.stderr.write(${log});${idle}`]
  const told = Promise.withResolvers<string>()
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  const start = startProcess(files.bank, 30_000, signal, { nodeOptions, progress: told.resolve })
  onTestFinished(() => void vi.useRealTimers())
  const [line, { bank }] = [await told.promise, await networkStatus(files)]
  vi.advanceTimersByTime(30_000)
  await expect(start).rejects.toThrow(`bank did not start: not ready after 30 s; ${waiting}`)
  expect(line).toBe(`bank: ${waiting}`)
  expect(bank).toMatchObject({ state: 'starting', reason: waiting })
})

test('stopNetwork reaps what a crashed runner left, without any file that names it', async () => {
  const files = network()
  const left = await Promise.all(files.actors.map(actor => bystander(actor.command)))
  const signals = Promise.all(left.map(ended))
  const endings = await stopNetwork(files)
  expect([...endings.values()]).toEqual(files.actors.map(() => 'stopped'))
  expect(await signals).toEqual(left.map(() => 'SIGTERM'))
  expect([...(await stopNetwork(files)).values()]).toEqual(files.actors.map(() => 'absent'))
})

test('a network that was renamed does not stop the one that has its name now', async () => {
  const [dir, old] = [path.join(home, 'net'), path.join(home, 'old')]
  const first = await upNetwork(dir, { validators: 1, clients: false }, () => {})
  await killActor(v1())
  fs.renameSync(dir, old)
  fs.cpSync(old, dir, { recursive: true })
  const { pid } = await bystander(v1().command)
  await first.stop()
  expect(processesOf(v1())).toMatchObject([{ pid }])
})

describe.skipIf(process.platform !== 'linux')('a process is found', () => {
  const found = (dir: string) => {
    const files = networkFiles(dir, { validators: ['v1', 'v11'], auditors: ['auditor'], vendors: [] })
    return [files.validators[0]!, files.bank].map(actor => processesOf(actor).map(({ pid }) => pid))
  }

  test('through a symbolic link, and after its folder was renamed', async () => {
    const { validators, bank, dir } = network()
    const pids = [[(await bystander(validators[0]!.command)).pid], [(await bystander(bank.command)).pid]]
    fs.symlinkSync(dir, path.join(home, 'link'))
    expect(found(path.join(home, 'link'))).toEqual(pids)
    fs.renameSync(dir, path.join(home, 'renamed'))
    expect(found(path.join(home, 'link'))).toEqual([[], []])
    expect(found(path.join(home, 'renamed'))).toEqual(pids)
  })

  test('that somebody started by hand, from wherever they were', async () => {
    const { validators, bank, dir } = network()
    const validator = await bystander(['node', 'start', '--config', 'config.json'], idle, validators[0]!.folder)
    const service = await bystander(['--dir=net', 'bank', 'serve'], idle, home)
    expect(found(dir)).toEqual([[validator.pid], [service.pid]])
    // A command that only mentions the service is not the service.
    await bystander(['--dir', 'net', 'testnet', 'restart', 'bank', 'serve'], idle, home)
    expect(found(dir)).toEqual([[validator.pid], [service.pid]])
    expect(processesOf({ ...bank, folder: path.join(home, 'elsewhere') })).toEqual([])
  })

  test('beside a wrapper with the same command line', async () => {
    const files = network()
    const { command, runFile } = files.bank
    const pids = [(await bystander(command)).pid!, (await bystander(command)).pid!]
    for (const pid of pids) {
      writeRunFile(runFile, { pid, startedAt: '', peerId: '', multiaddrs: [], http: 'http://127.0.0.1:1' })
      expect((await networkStatus(files)).bank).toMatchObject({ pid, state: 'silent' })
    }
  })

  test('whose folder was deleted', async () => {
    const { bank, dir } = network()
    const { pid } = await bystander(bank.command)
    fs.rmSync(dir, { recursive: true })
    expect(await killUnder(dir)).toEqual([pid])
    expect(await killUnder(dir)).toEqual([])
  })
})

test.skipIf(process.platform !== 'linux')('strays are only the processes whose network is gone', async () => {
  const { validators, bank, dir } = network()
  const actors = [validators[0]!, bank]
  for (const { configFile } of actors) fs.writeFileSync(configFile, '{}')
  fs.mkdirSync(path.join(dir, '.runner'))
  const start = () => Promise.all(actors.map(async ({ command }) => (await bystander(command)).pid))
  const first = await start()
  await bystander(['--dir=net', 'bank', 'serve'], idle, home)
  expect(await killStrays(home)).toEqual([])
  // its own folder, which has no network.json
  expect(new Set(await killStrays(dir))).toEqual(new Set(first))
  await start()
  fs.rmSync(dir, { recursive: true })
  expect(await killStrays(home)).toHaveLength(3)
})
