// What an interrupted run leaves in its folder.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { expect, test } from 'vitest'
import { MupibError } from '../../proto/errors.ts'
import { inScratch } from '../network/scratch.ts'
import { inFolder } from './folder.ts'

test.each([
  [[], undefined],
  [['notes.txt'], ['notes.txt']],
])('an interrupted run removes what it wrote, and keeps %j of its user', (added, left) =>
  inScratch('folder', async dir => {
    const out = path.join(dir, 'out')
    const running = inFolder(out, '', async folder => {
      for (const own of ['run/logs', 'finished-runs']) fs.mkdirSync(path.join(folder, own), { recursive: true })
      for (const name of added) fs.writeFileSync(path.join(folder, name), '')
      throw new MupibError('stopped', 'interrupted')
    })
    await expect(running).rejects.toThrow('interrupted')
    expect(fs.existsSync(out) ? fs.readdirSync(out) : undefined).toEqual(left)
  }),
)

test.each([
  [[], undefined],
  [['run/v1.jsonl'], ['run']],
])('a refused run leaves no empty folder, and keeps %j', (written, left) =>
  inScratch('folder', async dir => {
    const out = path.join(dir, 'out')
    const running = inFolder(out, '', async folder => {
      for (const own of ['run', 'finished-runs']) fs.mkdirSync(path.join(folder, own))
      for (const name of written) fs.writeFileSync(path.join(folder, name), '')
      throw new MupibError('usage', 'refused')
    })
    await expect(running).rejects.toThrow('refused')
    expect(fs.existsSync(out) ? fs.readdirSync(out) : undefined).toEqual(left)
  }),
)
