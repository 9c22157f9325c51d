// Keys with a passphrase: what the commands write, who can open it, and what works without it.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { PassThrough } from 'node:stream'
import { expect, it, onTestFinished, vi } from 'vitest'
import { openAuthorityHome } from '../../node/authority/home.ts'
import { registeredMembers } from '../../node/authority/records.ts'
import { openKey } from '../../node/platform/runtime/encrypted-key.ts'
import { readIdentity } from '../../node/platform/runtime/network-files.ts'
import { toHex } from '../../proto/bytes.ts'
import { vitalContent } from '../terminal/vital-files.ts'
import { folderWith } from '../testing/folder.ts'
import { run } from '../testing/in-process.ts'
import { writeSoloNetwork } from '../testing/programs.ts'
import { newPassphrase } from './ask-passphrase.ts'
import { readMember } from './member-file.ts'

const inFolder = () => folderWith({ right: 'gr\u00fcne Tinte\n', wrong: 'blaue Tinte\n' })
const codeOf = async (...args: string[]) => JSON.parse((await run(...args, '--quiet')).errors || '{}').error?.code

it("the authority's encrypted key works with its passphrase only, and the register needs none", async () => {
  const at = inFolder()
  const { dir } = await writeSoloNetwork(at('net'))
  const file = path.join(dir, 'authority', 'key.json')
  const plain = fs.readFileSync(file, 'utf8')
  expect(await codeOf('key', 'encrypt', file, '--passphrase-file', at('right'))).toBeUndefined()
  expect(fs.readFileSync(file, 'utf8')).not.toContain(JSON.parse(plain).seed)
  expect([fs.statSync(file).mode & 0o077, vitalContent(file)]).toEqual([0, 'a key'])
  expect(await codeOf('key', 'encrypt', file, '--passphrase-file', at('wrong'))).toBe('no_change')

  const issue = ['authority', 'issue', 'shop', '--role', 'vendor', '--out', at('shop'), '--dir', dir]
  expect(await codeOf(...issue)).toBe('bad_passphrase')
  expect(await codeOf(...issue, '--passphrase-file', at('wrong'))).toBe('bad_passphrase')
  expect(fs.existsSync(at('shop'))).toBe(false)
  expect(await codeOf(...issue, '--passphrase-file', at('right'))).toBeUndefined()
  expect(fs.existsSync(at('shop/certificate.pem'))).toBe(true)
  expect(registeredMembers(openAuthorityHome({ dir })).isDead('0'.repeat(64))).toBe(false)

  expect(await codeOf('key', 'decrypt', file, '--passphrase-file', at('right'))).toBeUndefined()
  expect(fs.readFileSync(file, 'utf8')).toBe(plain)
})

it("a governor's key is encrypted from the start, and is bound to its public key", async () => {
  const at = inFolder()
  await run('key', 'create', 'ann', '--role', 'governor', '--out', at('ann'), '--passphrase-file', at('right'))
  const file = at('ann/key.json')
  expect(() => readIdentity(file)).toThrow(expect.objectContaining({ code: 'bad_key' }))
  const publicKey = toHex(readMember(at('ann/member.json')).publicKey)
  expect(toHex(openKey(file, 'gru\u0308ne Tinte').key.publicKey)).toBe(publicKey)
  fs.writeFileSync(file, fs.readFileSync(file, 'utf8').replace(publicKey, 'a'.repeat(64)))
  expect(() => openKey(file, 'gr\u00fcne Tinte')).toThrow(expect.objectContaining({ code: 'bad_passphrase' }))
})

it('refuses to encrypt a key that a service has to read by itself', async () => {
  const at = inFolder()
  const { dir } = await writeSoloNetwork(at('net'))
  const passphrase = ['--passphrase-file', at('right')]
  expect(await codeOf('key', 'encrypt', path.join(dir, 'validators/v1/key.json'), ...passphrase)).toBe('usage')
  expect(
    await codeOf('key', 'create', 'v', '--role', 'validator', '--host', 'a', '--out', at('v'), ...passphrase),
  ).toBe('usage')
})

it('asks twice on a terminal, and shows nothing of what is typed', async () => {
  const shown = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
  onTestFinished(() => void vi.restoreAllMocks())
  const typing = (keys: string | Buffer) => {
    const terminal = Object.assign(new PassThrough(), { isTTY: true })
    vi.spyOn(process, 'stdin', 'get').mockReturnValue(terminal as never)
    terminal.write(keys)
    return newPassphrase({})
  }
  expect(await typing('secret\rsecret\r')).toBe('secret')
  await expect(typing('secret\rsecrat\r')).rejects.toThrow('differ')
  await expect(typing('\r\r')).rejects.toThrow('empty')
  await expect(typing(Buffer.from('päss\rpöss\r', 'latin1'))).rejects.toThrow('does not send UTF-8')
  await expect(typing('sec\u0003')).rejects.toMatchObject({ code: 'refused' })
  expect(shown.mock.calls.join()).not.toContain('sec')
})
