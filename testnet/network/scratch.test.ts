// What is taken for the leftovers of a killed run, and what is not.
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { runScript } from '../../node/testing/scripts.ts'
import { lockFolder } from './folder-lock.ts'
import { openScratch, reapAbandoned } from './scratch.ts'

function useOwnTmpdir(): string {
  const home = fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-scratch-'))
  vi.stubEnv('TMPDIR', home)
  onTestFinished(() => {
    vi.unstubAllEnvs()
    fs.rmSync(home, { recursive: true })
  })
  return home
}

test('only folders that a run made for itself are reaped, and only when it is gone', async () => {
  const home = useOwnTmpdir()
  const scratch = await openScratch('run')
  await reapAbandoned()
  fs.cpSync(scratch.folder, path.join(home, 'mupib-kept'), { recursive: true })
  await scratch.remove()
  // as a killed run leaves it
  fs.cpSync(path.join(home, 'mupib-kept'), scratch.folder, { recursive: true })
  // as `testnet up --detach` leaves it
  const unlock = await lockFolder(path.join(home, 'mupib-demo'))
  await unlock!()
  await reapAbandoned()
  expect(fs.readdirSync(home).sort()).toEqual(['mupib-demo', 'mupib-kept'])
})

test('runs that begin and end side by side do not disturb each other', async () => {
  useOwnTmpdir()
  const ends = await Promise.all([1, 2].map(() => runScript(new URL('./scratch.fixture.ts', import.meta.url))))
  expect(ends).toMatchObject([{ code: 0 }, { code: 0 }])
})
