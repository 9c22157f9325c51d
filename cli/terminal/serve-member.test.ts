// What a bank or an auditor checks before it starts.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { withTempFolder } from '../../node/testing/storage/temp-folder.ts'
import { serveMember } from './serve-member.ts'

test('a standby refuses a malformed address at its start, although it dials only after a takeover', () =>
  withTempFolder(async folder => {
    const home = { postgres: {}, peersFile: join(folder, 'peers.json') }
    writeFileSync(home.peersFile, JSON.stringify({ v1: ['127.0.0.1:4001'] }))
    const serving = serveMember(home, { progress: vi.fn() }, { standby: true, recover: false }, vi.fn())
    await expect(serving).rejects.toMatchObject({ code: 'bad_config', message: expect.stringContaining('v1 has') })
  }))
