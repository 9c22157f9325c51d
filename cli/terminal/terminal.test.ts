import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { expect, it } from 'vitest'

/** `script` of util-linux gives a command a terminal. */
const hasScript = spawnSync('script', ['--version']).status === 0

it.skipIf(!hasScript)('a command exits normally after its terminal was closed', async () => {
  const command = `trap '' HUP; ulimit -c 0; "${process.execPath}" terminal.fixture.ts; echo $? >&3`
  const terminal = spawn('script', ['-qc', command, '/dev/null'], {
    cwd: import.meta.dirname,
    env: { ...process.env, SHELL: '/bin/sh' },
    stdio: ['pipe', 'pipe', 'ignore', 'pipe'],
  })
  await once(terminal.stdout!, 'data')
  terminal.kill('SIGKILL')
  expect(String(await once(terminal.stdio[3]!, 'data'))).toBe('0\n')
})
