// A disk that has room, but no inodes left, is named as that.
import fs from 'node:fs'
import { expect, onTestFinished, test, vi } from 'vitest'
import { toStoreError } from '../storage/errors.ts'
import { toMupibError } from './errors.ts'

test.for([
  [{ files: 1_000, ffree: 0 }, /no inodes left/],
  [{ files: 1_000, ffree: 900 }, /^free some space/],
  // Btrfs counts no inodes.
  [{ files: 0, ffree: 0 }, /^free some space/],
])('a file or a store that finds no space on a disk with %o says %s', ([disk, hint]) => {
  const statfs = vi.spyOn(fs, 'statfsSync').mockImplementation(path => {
    if (path !== '/disk') throw new Error('no such file')
    return disk
  })
  onTestFinished(() => statfs.mockRestore())
  const full = Object.assign(new Error('No space left on device'), { code: 'ENOSPC', path: '/disk/bank/run.json' })
  for (const error of [toMupibError(full), toStoreError(full, '/disk/bank/store', 'store_write_failed')])
    expect(error).toMatchObject({ code: 'disk_full', hint: expect.stringMatching(hint) })
})
