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

it.runIf(process.platform === 'linux')(
  'a run file counts as none once its process id belongs to another process',
  () => {
    const dir = fs.mkdtempSync(join(tmpdir(), 'mupib-run-'))
    onTestFinished(() => fs.rmSync(dir, { recursive: true }))
    const file = join(dir, 'run.json')
    writeRunFile(file, { pid: process.pid, startedAt: '', peerId: '', multiaddrs: [], http: '' })
    expect(readRunFile(file)?.pid).toBe(process.pid)
    const written = JSON.parse(fs.readFileSync(file, 'utf8'))
    for (const other of [{ pid: process.ppid }, { birth: written.birth.replace(/^\S+/, 'an-earlier-boot') }]) {
      fs.writeFileSync(file, JSON.stringify({ ...written, ...other }))
      expect(readRunFile(file)).toBeUndefined()
    }
  },
)
