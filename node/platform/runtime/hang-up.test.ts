// SIGHUP ends a command only if that has a terminal, so that `nohup` works.
import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'

const fixture = fileURLToPath(new URL('./hang-up.fixture.ts', import.meta.url))
const outputOf = (program, ...args) => spawnSync(program, args, { encoding: 'utf8' }).stdout

test('without a terminal, SIGHUP ends neither work nor process', () => {
  expect(outputOf(process.execPath, fixture)).toBe('interrupted by SIGTERM\nalive\n')
})

test.skipIf(spawnSync('script', ['--version']).status !== 0)('on a terminal, SIGHUP ends both', () => {
  expect(outputOf('script', '-qc', `exec ${process.execPath} ${fixture}`, '/dev/null')).toBe(
    'interrupted by SIGHUP\r\n',
  )
})
