// A service never waits for the reader of its log, and the log shows where lines are missing.
import { execFileSync, spawn, spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, onTestFinished, test, vi } from 'vitest'
import { withTempFolder } from '../../testing/storage/temp-folder.ts'
import { until } from '../../testing/waiting.ts'
import { droppedLogLines, logOutput } from './log-output.ts'

const fixture = fileURLToPath(new URL('./log-output.fixture.ts', import.meta.url))
const service = `${process.execPath} ${fixture} told`

test.skipIf(process.platform !== 'linux').for([
  ['a pipe that nobody reads', `mkfifo pipe; exec ${service} 1<>pipe 2>&1`],
  ['a socket that nobody reads', `exec ${service} 2>&1`],
  ['a terminal that nobody reads', `mkfifo pipe; exec script -qc '${service}' /dev/null 1<>pipe`],
  ['a full disk', `exec ${service} >/dev/full 2>&1`],
])('a service whose output is %s goes on, counts what it drops, and exits', ([, command], { skip }) => {
  skip(command.includes('script -qc') && spawnSync('script', ['--version']).status !== 0)
  return withTempFolder(async cwd => {
    const child = spawn('sh', ['-c', command], { cwd })
    onTestFinished(() => void child.kill('SIGKILL'))
    const told = () => (fs.existsSync(join(cwd, 'told')) ? fs.readFileSync(join(cwd, 'told'), 'utf8') : '')
    await until(() => told() !== '')
    expect(told()).toMatch(/\nmupib_log_lines_dropped_total [1-9]\d*\nexit 0$/)
  })
})

/** Logs lines of 9 kB into a pipe whose reader pauses, and returns all that the reader gets. The pipe fills in the middle of a line. */
const burst = (count, goOn = () => vi.advanceTimersToNextTimer()) =>
  withTempFolder(async folder => {
    execFileSync('mkfifo', [join(folder, 'pipe')])
    const fd = fs.openSync(join(folder, 'pipe'), fs.constants.O_RDWR | fs.constants.O_NONBLOCK)
    onTestFinished(() => fs.closeSync(fd))
    vi.useFakeTimers({ now: 0 })
    onTestFinished(() => void vi.useRealTimers())
    const [buffer, chunks] = [Buffer.alloc(2 ** 22), []]
    const read = () => chunks.push(Buffer.from(buffer.subarray(0, fs.readSync(fd, buffer))))
    const [output, before] = [logOutput({ fd }, 'v1'), droppedLogLines()]
    for (let line = 0; line < count; line++) output.write(`${JSON.stringify({ line, text: 'é'.repeat(4_500) })}\n`)
    vi.advanceTimersByTime(5_000)
    for (read(); vi.getTimerCount() > 0; read()) goOn(read)
    output.write('')
    output.write('{"line":"next"}\n')
    read()
    const lines = Buffer.concat(chunks).toString().trimEnd().split('\n')
    return { lines: lines.map(line => JSON.parse(line)), dropped: droppedLogLines() - before }
  })

const numbered = length => Array.from({ length }, (_, line) => ({ line }))

test('a reader that pauses gets all of a burst of 900 kB', async () => {
  expect(await burst(100)).toMatchObject({ lines: [...numbered(100), { line: 'next' }], dropped: 0 })
})

test('a service that exits first writes its queue, while the reader takes lines', async () => {
  const exit = read => {
    const sleep = vi.spyOn(Atomics, 'wait')
    onTestFinished(() => sleep.mockRestore())
    sleep.mockImplementationOnce(() => {}).mockImplementation(read)
    process.rawListeners('exit').at(-1)()
    vi.clearAllTimers()
  }
  expect((await burst(100, exit)).lines).toMatchObject([...numbered(100), { line: 'next' }])
})

test('every line is whole or counted, and the gap is marked although no further line comes', async () => {
  const { lines, dropped } = await burst(300)
  const gap = { level: 40, node: 'v1', event: 'log_gap', lines: dropped, since: new Date(0).toISOString() }
  expect(lines).toMatchObject([...numbered(300 - dropped), gap, { line: 'next' }])
})
