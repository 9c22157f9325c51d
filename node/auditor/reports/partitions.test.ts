import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { Partitions } from './partitions.ts'

it('gives every row back in its partition, also after a failed write, and leaves no file', () => {
  const folder = fs.mkdtempSync(join(tmpdir(), 'mupib-partitions-'))
  const partitions = new Partitions(2)
  onTestFinished(() => {
    partitions.close()
    vi.unstubAllEnvs()
    fs.rmSync(folder, { recursive: true })
  })
  const [one, other] = [partitions.list<string>(), partitions.list<string>()]
  vi.stubEnv('TMPDIR', join(folder, 'missing'))
  one.add('ff01', 'Zoë')
  other.add('ff01', 'a')
  expect(() => one.add('no digest', 'b')).toThrow('TMPDIR')
  vi.stubEnv('TMPDIR', folder)
  for (const key of ['0a01', 'ff02', 'ff00', '0a02', '-1']) one.add(key, key)
  expect(partitions.used().map(at => [one.in(at), other.in(at)])).toEqual([
    [['b'], []],
    [['0a01', '0a02'], []],
    [['Zoë', 'ff02', 'ff00', '-1'], ['a']],
  ])
  expect(fs.readdirSync(folder)).toEqual([])
})
