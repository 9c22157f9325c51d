import { chmodSync, chownSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { withTempFolder } from '../../testing/storage/temp-folder.ts'
import { writeKeyFile } from './files.ts'
import { readIdentity } from './network-files.ts'

const [root, ours, stranger] = [0, process.getgid!(), 23_456]

// only root can give a file away
it.skipIf(process.getuid!() !== root).for([
  [root, ours, '0440', true],
  [root, ours, '0640', true],
  [stranger, ours, '0440', false],
  [root, stranger, '0440', false],
  [root, ours, '0460', false],
  [root, ours, '0450', false],
  [root, ours, '0444', false],
  [root, ours, '0442', false],
] as const)('a key of owner %i and group %i with mode %s is accepted: %s', ([owner, group, mode, isAccepted]) =>
  withTempFolder(async folder => {
    const file = join(folder, 'key.json')
    writeKeyFile(file, new Uint8Array(32))
    chownSync(file, owner, group)
    chmodSync(file, mode)
    if (isAccepted) expect(readIdentity(file).seed).toEqual(new Uint8Array(32))
    else expect(() => readIdentity(file)).toThrow(expect.objectContaining({ code: 'permission' }))
  }),
)
