import * as fs from 'node:fs'
import * as path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { PartyWorld } from '../../node/testing/parties/party-world.ts'
import { backupText, readBackup } from '../../node/wallet/recovery/backup.ts'
import { passphrasesToTry, readPassphrase } from './passphrase.ts'

it('opens a backup with the same words however they are saved, also if a mark was part of its passphrase', async () => {
  const world = await PartyWorld.start()
  onTestFinished(() => world.close())
  const wallet = await world.wallet('alice', 10)
  const file = path.join(world.net.dir, 'secret.txt')
  const saved = (content: string | Uint8Array): string => {
    fs.writeFileSync(file, content)
    return file
  }
  const backupWith = async (passphrase: string) => JSON.parse(await backupText(wallet, passphrase))
  const open = (backup: unknown, content: string | Uint8Array) =>
    readBackup(backup, passphrasesToTry(saved(content))).name

  for (const encoding of ['utf8', 'utf16le'] as const)
    expect(readPassphrase(saved(Buffer.from('\ufeffgrüne Wiese\r\n', encoding)))).toBe('grüne Wiese')

  const marked = await backupWith('\ufeffgrüne Wiese')
  expect(open(marked, '\ufeffgrüne Wiese\r\n')).toBe('alice')
  expect(open(marked, 'grüne Wiese\n')).toBe('alice')
  expect(() => open(marked, 'Wiese\n')).toThrow('does not open')

  // these bytes are valid UTF-8 too, and were taken as that
  expect(open(await backupWith('o\0k\0'), Buffer.from('ok', 'utf16le'))).toBe('alice')
})
