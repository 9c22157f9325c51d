import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { readRunFile, writeRunFile } from './run-file.ts'

it.each(['comes', 'goes'])('a run file that %s while it is read counts as none', how => {
  const dir = fs.mkdtempSync(join(tmpdir(), 'mupib-run-'))
  const file = join(dir, 'run.json')
  const write = () => writeRunFile(file, { pid: process.pid, startedAt: '', peerId: '', multiaddrs: [], http: '' })
  if (how === 'goes') write()
  const { statSync } = fs
  const looks = vi.spyOn(fs, 'statSync').mockImplementationOnce(path => {
    try {
      return statSync(path)
    } finally {
      if (how === 'comes') write()
      else fs.rmSync(file)
    }
  })
  syncBuiltinESMExports()
  onTestFinished(() => {
    looks.mockRestore()
    syncBuiltinESMExports()
    fs.rmSync(dir, { recursive: true })
  })
  expect(readRunFile(file)).toBeUndefined()
})
