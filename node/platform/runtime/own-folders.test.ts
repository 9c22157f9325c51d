import * as fs from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { withTempFolder } from '../../testing/storage/temp-folder.ts'
import { makeWhole } from './own-folders.ts'

it('makes no folder with parts missing or mixed up if two containers have the same process id', () =>
  withTempFolder(async parent => {
    const make = (name: string) =>
      makeWhole(join(parent, name), async draft => {
        for (const part of ['store', 'key']) {
          fs.mkdirSync(join(draft, `${name}-${part}`), { recursive: true })
          await Promise.resolve()
        }
      })
    const ends = await Promise.allSettled([make('bank'), make('auditor')])
    expect(ends).toMatchObject([{ reason: { code: 'already_running' } }, { status: 'fulfilled' }])
    expect(fs.readdirSync(parent)).toEqual(['auditor'])
    expect(fs.readdirSync(join(parent, 'auditor'))).toEqual(['auditor-key', 'auditor-store'])
  }))
