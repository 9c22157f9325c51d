// The programs behind `npm run`: help if it is asked for, the usage for wrong use, and for nothing else.
import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'

function run(program: string, ...args: readonly string[]) {
  const file = fileURLToPath(new URL(program, import.meta.url))
  const { status, stdout, stderr } = spawnSync(process.execPath, ['--import', 'tsx', file, ...args])
  return { status, stdout: String(stdout), stderr: String(stderr) }
}

test('help is an answer, wrong use is told with the usage, and another failure without it', { timeout: 60_000 }, () => {
  const usage = expect.stringContaining('--jobs N') as string
  expect(run('../search/run.ts', '--help')).toEqual({ status: 0, stdout: usage, stderr: '' })
  for (const wrong of [['system', '--jobs', 'many'], ['--nothing']])
    expect(run('../search/run.ts', ...wrong)).toEqual({ status: 2, stdout: '', stderr: usage })
  expect(run('../search/run.ts', 'consensus', '--scenario', '/nowhere.json')).toEqual({
    status: 2,
    stdout: '',
    stderr: 'mupib: there is no schedule in /nowhere.json [bad_input] (give a file that --shrink has stored)\n',
  })
})
