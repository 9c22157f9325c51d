import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { makeFolder } from './folders.ts'

it('syncs the folder above each one that it makes, and says whether it made any', () => {
  const dir = fs.mkdtempSync(join(tmpdir(), 'mupib-folders-'))
  const synced: number[] = []
  const syncing = vi.spyOn(fs, 'fsyncSync').mockImplementation(handle => void synced.push(fs.fstatSync(handle).ino))
  syncBuiltinESMExports()
  onTestFinished(() => {
    syncing.mockRestore()
    syncBuiltinESMExports()
    fs.rmSync(dir, { recursive: true })
  })
  const folder = join(dir, 'users', 'alice')
  expect([makeFolder(folder), makeFolder(folder)]).toEqual([true, false])
  expect(synced).toEqual([dir, join(dir, 'users')].map(above => fs.statSync(above).ino))
  expect(fs.statSync(folder).mode & 0o777).toBe(0o700)
})
