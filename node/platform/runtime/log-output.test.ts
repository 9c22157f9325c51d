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

test('every line is whole or counted, and the gap is marked although no further line comes', () =>
  withTempFolder(async folder => {
    execFileSync('mkfifo', [join(folder, 'pipe')])
    const fd = fs.openSync(join(folder, 'pipe'), fs.constants.O_RDWR | fs.constants.O_NONBLOCK)
    onTestFinished(() => fs.closeSync(fd))
    vi.useFakeTimers()
    onTestFinished(() => void vi.useRealTimers())
    const buffer = Buffer.alloc(2 ** 22)
    const read = () => buffer.toString('utf8', 0, fs.readSync(fd, buffer))
    const [output, before, since] = [logOutput({ fd }, 'v1'), droppedLogLines(), new Date().toISOString()]
    // The pipe fills in the middle of a line.
    for (let line = 0; line < 300; line++) output.write(`${JSON.stringify({ line, text: 'é'.repeat(4_500) })}\n`)
    vi.advanceTimersByTime(5_000)
    let text = read()
    expect(text.endsWith('\n')).toBe(false)
    vi.advanceTimersByTime(1_000)
    text += read()
    output.write('')
    output.write('{"line":"next"}\n')
    const lines = `${text}${read()}`.trimEnd().split('\n')
    const kept = lines.length - 2
    expect(lines.map(line => JSON.parse(line))).toMatchObject([
      ...Array.from({ length: kept }, (_, line) => ({ line })),
      { level: 40, node: 'v1', event: 'log_gap', lines: 300 - kept, since },
      { line: 'next' },
    ])
    expect([droppedLogLines() - before, vi.getTimerCount()]).toEqual([300 - kept, 0])
  }))
