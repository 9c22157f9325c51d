// A host on which other programs have taken all inotify watches.
import { execFile, spawnSync } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { withTempFolder } from '../../node/testing/storage/temp-folder.ts'
import { programFile } from '../shared/run-program.ts'

/** The limit is that of a new user namespace, so the machine's own stays as it is. */
const withoutInotify = script => ['-Ur', 'sh', '-ec', `echo 0 >/proc/sys/user/max_inotify_instances; ${script}`]

test.skipIf(spawnSync('unshare', withoutInotify('true')).status !== 0)('a network starts without inotify', () =>
  withTempFolder(async cwd => {
    const mupib = `${process.execPath} ${programFile} testnet`
    const script = `trap '${mupib} down' EXIT; ${mupib} up --validators 1 --vendors 0 --no-relay --detach`
    const { stderr } = await promisify(execFile)('unshare', withoutInotify(script), { cwd })
    expect(stderr).toMatch(/v1: ready.*bank: ready/s)
  }),
)
