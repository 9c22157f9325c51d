// Runs the commands as processes, as users do: starting a network, replaying a trace, breaking it and cleaning up. Bad
// input gives a one-line error.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import * as fs from 'node:fs'
import * as net from 'node:net'
import * as os from 'node:os'
import * as path from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { readRunFile } from '../node/platform/runtime/run-file.ts'
import { eventually } from '../node/testing/waiting.ts'
import { type ReplaySummary, summaryText } from './load/replay/summary.ts'
import { dayModel, generateTrace } from './load/trace/model.ts'
import { formatTrace } from './load/trace/trace.ts'
import { stopNetwork } from './network/control.ts'
import { defaultVendors, networkExists, openNetwork } from './network/folders.ts'
import { processesUnder } from './network/process-table.ts'
import { programFile, runProgram } from './shared/run-program.ts'
import { failureLimitMs, within } from './testing/networks.ts'

let home: string
const started: ChildProcess[] = []

beforeAll(() => {
  home = fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-commands-'))
})

afterAll(async () => {
  for (const child of started) child.kill('SIGKILL')
  for (const name of fs.readdirSync(home)) {
    const dir = path.join(home, name)
    if (networkExists(dir)) await stopNetwork(openNetwork(dir))
  }
  fs.rmSync(home, { recursive: true, force: true })
}, failureLimitMs)

const mupib = (...args: string[]) => within(`mupib ${args.join(' ')}`, runProgram(args))

/** Runs a command that has to succeed. */
async function succeed(...args: string[]): Promise<void> {
  const { exitCode, errors } = await mupib(...args)
  expect(exitCode, errors).toBe(0)
}

const errorOf = (errors: string): { code: string; message: string; hint?: string } =>
  (JSON.parse(errors.trim().split('\n').at(-1)!) as { error: { code: string; message: string; hint?: string } }).error

/** Starts a command in a temporary directory of its own and resolves when it has written a line on stderr that matches. */
async function startUntil(line: RegExp, args: readonly string[], tmp: string): Promise<ChildProcess> {
  const child = spawn(process.execPath, [programFile, ...args], {
    env: { ...process.env, TMPDIR: tmp },
    stdio: ['ignore', 'ignore', 'pipe'],
  })
  started.push(child)
  await within(
    `${args.join(' ')} says ${line}`,
    new Promise<void>((resolve, reject) => {
      let seen = ''
      child.stderr!.setEncoding('utf8').on('data', (text: string) => {
        seen += text
        if (line.test(seen)) resolve()
      })
      child.once('exit', code => reject(new Error(`ended with ${code}: ${seen}`)))
    }),
  )
  return child
}

const exitOf = (child: ChildProcess): Promise<number | null> => new Promise(resolve => child.once('exit', resolve))

test('a bad trace is told with its line before anything starts', async () => {
  const trace = path.join(home, 'bad.csv')
  fs.writeFileSync(trace, 'time,user,vendor,item,price\n2026-03-02T08:00:00Z,anna,news,article,free\n')
  const { exitCode, output, errors } = await mupib('--dir', path.join(home, 'none'), 'testnet', 'run', trace)
  expect(exitCode).toBe(2)
  expect(output).toBe('')
  expect(errorOf(errors)).toMatchObject({
    code: 'bad_input',
    message: expect.stringMatching(/bad\.csv: line 2: "free"/),
  })
})

test('nobody can cheat in the folder of a deployment', async () => {
  const dir = path.join(home, 'deployment')
  await succeed('testnet', 'generate', '--hosts', '127.0.0.1', '--fee', '1%', '--no-encrypt', '--out', dir)
  const files = (): string[] => fs.readdirSync(dir, { recursive: true, encoding: 'utf8' })
  const before = files()
  const { exitCode, errors } = await mupib('--dir', dir, 'testnet', 'cheat', 'forged', '--user', 'alice')
  expect([exitCode, errorOf(errors).message]).toEqual([2, expect.stringContaining('no local test network')])
  expect(files()).toEqual(before)
})

test('commands on a network that is not there say so', async () => {
  const { exitCode, errors } = await mupib('--dir', path.join(home, 'none'), 'testnet', 'kill', 'v1')
  expect(exitCode).toBe(1)
  expect(errorOf(errors)).toMatchObject({ code: 'not_found', hint: expect.stringMatching(/testnet up/) })
  await succeed('--dir', path.join(home, 'none'), 'testnet', 'down')
})

test(
  'up, run, status, kill, restart, down; what a killed runner leaves is reaped',
  async () => {
    const dir = path.join(home, 'net')
    const runner = await startUntil(/the network is up/, ['--dir', dir, 'testnet', 'up', '--validators', '1'], home)
    const trace = path.join(home, 'some.csv')
    fs.writeFileSync(trace, formatTrace(generateTrace({ ...dayModel, users: 5, purchases: 150, cheatShare: 0.5 })))
    const proofs = path.join(home, 'proofs')
    const run = await mupib('--dir', dir, 'testnet', 'run', trace, '--proofs', proofs)
    expect(run.errors).toMatch(/checking one proof/)
    expect(run.exitCode, run.errors).toBe(0)
    const summary = JSON.parse(run.output) as ReplaySummary
    const { delivered, rejected } = summary
    expect(summaryText({ ...summary, rejectedBy: { blocked: 2 } })).toMatch(/\ndeclined +2\n +2 × blocked\n/)
    expect(delivered.atOnce + delivered.afterWaiting + rejected).toBe(summary.purchases)
    expect(summary.verdicts['10']).toBeGreaterThan(0)
    expect(summary.proofs.map(({ verdict }) => verdict)).toEqual(expect.arrayContaining(['11', '10']))
    expect(summary.proofs.every(({ holds }) => holds)).toBe(true)
    expect(summary.proofs.find(({ verdict }) => verdict === '11')?.statement).toMatch(/^token bank-\d+-\d+ is valid/)
    expect(summary.proofsDir).toBe(proofs)
    const kept = summary.proofs[0]!.file!
    const checked = await mupib('verify', kept, '--genesis', path.join(proofs, 'genesis.json'))
    expect(checked).toMatchObject({ exitCode: 0, errors: '' })
    expect(summary.users.find(({ user }) => user === 'user-05')?.gamma).toBeGreaterThan(0)

    await succeed('--dir', dir, 'testnet', 'kill', 'bank')
    const status = JSON.parse((await mupib('--dir', dir, 'testnet', 'status')).output) as {
      validators: { name: string; state: string }[]
      bank: { state: string }
    }
    expect(status.validators[0]).toMatchObject({ name: 'v1', state: 'voting' })
    expect(status.bank.state).toBe('dead')
    await succeed('--dir', dir, 'testnet', 'restart', 'bank')

    const report = JSON.parse((await mupib('--dir', dir, 'testnet', 'report')).output) as {
      page: string
      tokens: number
    }
    expect(report.tokens).toBe(Object.values(summary.verdicts).reduce((sum, tokens) => sum + tokens, 0))
    expect(fs.readFileSync(report.page, 'utf8')).toContain('The network in net so far')

    const second = await mupib('--dir', dir, 'testnet', 'up')
    expect(errorOf(second.errors).code).toBe('already_running')

    const validatorPort = Number(new URL(readRunFile(openNetwork(dir).validators[0]!.runFile)!.http).port)
    expect(runner.exitCode).toBe(null)
    const ended = exitOf(runner)
    runner.kill('SIGKILL')
    await ended
    // The runner's own processes exit with it. Those that other commands started remain until the next `up` stops them.
    const startedByOthers = ['bank', ...openNetwork(dir).vendors.slice(defaultVendors)].length
    await eventually(() => expect(processesUnder(dir)).toHaveLength(startedByOthers), failureLimitMs)
    // another program may get one of its ports meanwhile
    const other = net.createServer().listen(validatorPort, '127.0.0.1')
    onTestFinished(() => void other.close())
    await once(other, 'listening').catch(() => {})
    await succeed('--dir', dir, 'testnet', 'up', '--detach')
    fs.rmSync(dir, { recursive: true })
    await succeed('--dir', dir, 'testnet', 'down')
    expect(processesUnder(dir)).toEqual([])
  },
  3 * failureLimitMs,
)

test(
  'down ends a runner whose validator was restarted, and up leaves out whom the authority has revoked or ended',
  async () => {
    const dir = path.join(home, 'revoked')
    const up = ['--dir', dir, 'testnet', 'up', '--validators', '1', '--vendors', '1']
    const ended = exitOf(await startUntil(/the network is up/, up, home))
    await succeed('--dir', dir, 'testnet', 'restart', 'v1')
    for (const name of ['vendor-1', 'auditor'])
      await succeed('--dir', dir, 'authority', 'revoke', name, '--reason', 'x')
    // The auditor learns of its revocation from its bank.
    const { logFile } = openNetwork(dir).auditor
    await eventually(() => expect(fs.readFileSync(logFile, 'utf8')).toContain('revoked this key'), failureLimitMs)
    const status = async () => (await mupib('--dir', dir, 'testnet', 'status', '--no-json')).output
    await eventually(async () => expect(await status()).toMatch(/auditor +down .*revoked/), 10_000)
    await succeed('--dir', dir, 'testnet', 'down')
    await within('the runner ends', ended)
    const leftOut = async () => {
      const { exitCode, errors } = await mupib(...up, '--detach')
      return [exitCode, errors.match(/\S+(?=: left out)/g)]
    }
    // Even if the authority's records are damaged, the bank knows of the revocations.
    const damaged = path.join(dir, 'authority', 'records', 'revocation-3.json')
    fs.writeFileSync(damaged, '{')
    const byBank = await leftOut()
    fs.rmSync(damaged)
    await mupib('--dir', dir, 'authority', 'end', 'bank')
    const newUser = await mupib('--dir', dir, 'user', 'create', 'alice')
    await succeed('--dir', dir, 'testnet', 'down')
    const byAuthority = await leftOut()
    await succeed('--dir', dir, 'testnet', 'down')
    expect(newUser.errors).toContain('bank was removed')
    expect(byBank).toEqual([0, ['auditor', 'vendor-1']])
    expect(byAuthority).toEqual([0, ['bank', 'auditor', 'vendor-1']])
  },
  2 * failureLimitMs,
)

test(
  'an interrupted demo ends with a failure and leaves nothing behind',
  async () => {
    const tmp = path.join(home, 'tmp')
    fs.mkdirSync(tmp)
    const demo = await startUntil(/v1: ready/, ['testnet', 'demo'], tmp)
    const ended = exitOf(demo)
    demo.kill('SIGINT')
    expect(await within('the demo ends', ended)).toBe(1)
    expect(processesUnder(tmp)).toEqual([])
    expect(fs.readdirSync(tmp).filter(name => name.startsWith('mupib-'))).toEqual([])
  },
  2 * failureLimitMs,
)
