import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { durationMs, ratePerSecond } from '../../../cli/terminal/durations.ts'
import { table } from '../../../cli/terminal/output.ts'
import { outputFile, outputFolder } from '../../../cli/terminal/output-paths.ts'
import { MupibError } from '../../../proto/errors.ts'
import { FieldReader } from '../../../proto/field-reader.ts'
import { toJson } from '../../../proto/formatting.ts'
import { parseSerial } from '../../../proto/serial.ts'
import { readCertificateFile } from '../../party/party-home.ts'
import { errorText, exitCodeOf, toMupibError } from './errors.ts'
import {
  createKeyFile,
  linesOf,
  parsePublicKey,
  readBytes,
  readJson,
  writeAtomic,
  writeKeyFile,
  writeOnce,
} from './files.ts'
import { readIdentity } from './network-files.ts'

let dir: string
beforeEach(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-files-'))
})
afterEach(() => fs.rmSync(dir, { recursive: true, force: true }))

const withCode = (code: string) => expect.objectContaining({ code })

describe('files', () => {
  it('that are replaced keep their readers under any umask, unless they are secret', () => {
    const [certificate, key, fresh] = ['certificate.pem', 'key.json', 'new'].map(name => path.join(dir, name))
    for (const file of [certificate, key]) {
      fs.writeFileSync(file, 'old')
      fs.chmodSync(file, 0o644)
    }
    const umask = process.umask(0o077)
    try {
      writeAtomic(certificate, 'new')
      writeAtomic(key, 'new', 0o600)
      writeAtomic(fresh, 'new')
    } finally {
      process.umask(umask)
    }
    expect([certificate, key, fresh].map(file => fs.statSync(file).mode & 0o777)).toEqual([0o644, 0o600, 0o600])
  })

  it('that are written once replace nothing, not even a numbered copy beside them', () => {
    const file = path.join(dir, 'backup')
    fs.writeFileSync(`${file}.${process.pid}`, 'older')
    expect([writeOnce(file, 'first'), writeOnce(file, 'second')]).toEqual([true, false])
    expect(fs.readdirSync(dir).map(name => fs.readFileSync(path.join(dir, name), 'utf8'))).toEqual(['first', 'older'])
  })

  it('are read line by line across blocks, up to a line that is too long', async () => {
    const file = path.join(dir, 'lines')
    const written = Array.from({ length: 500 }, (_, length) => 'é'.repeat(length))
    fs.writeFileSync(file, [...written, 'x'.repeat(70_000), ''].join('\n'))
    const read: string[] = []
    await expect(async () => {
      for await (const line of linesOf(file, 'bad_input')) read.push(Buffer.from(line).toString())
    }).rejects.toEqual(withCode('bad_input'))
    expect(read).toEqual(written)
  })

  it('are written whole or not at all, and replaced in one step', () => {
    const file = path.join(dir, 'a.json')
    writeAtomic(file, '1')
    writeAtomic(file, '22')
    expect(fs.readFileSync(file, 'utf8')).toBe('22')
    fs.mkdirSync(path.join(dir, 'b'))
    expect(() => writeAtomic(path.join(dir, 'b'), 'x')).toThrow(MupibError)
    expect(fs.readdirSync(dir).sort()).toEqual(['a.json', 'b'])
  })

  it('are refused as outputs before any work if they cannot be written there', () => {
    const at = (name: string): string => path.join(dir, name)
    fs.writeFileSync(at('file'), '')
    for (const good of [at('file'), at('new'), '/dev/null']) expect(outputFile(good)).toBe(good)
    for (const good of [dir, at('new/deeper')]) expect(outputFolder(good)).toBe(good)
    for (const bad of [dir, at('new/a.csv'), at('file/a.csv'), at('new/'), ''])
      expect(() => outputFile(bad), bad).toThrow(withCode('usage'))
    for (const bad of [at('file'), at('file/deeper'), ''])
      expect(() => outputFolder(bad), bad).toThrow(withCode('usage'))
    expect(fs.readdirSync(dir)).toEqual(['file'])
  })

  it('of keys are never replaced by a command', () => {
    const file = path.join(dir, 'key.json')
    createKeyFile(file, new Uint8Array(32).fill(7))
    expect(() => createKeyFile(file, new Uint8Array(32))).toThrow(withCode('bad_input'))
    expect(readIdentity(file).seed).toEqual(new Uint8Array(32).fill(7))
  })

  it('of keys are their owner’s only, and hold together', () => {
    const file = path.join(dir, 'key.json')
    writeKeyFile(file, new Uint8Array(32).fill(7))
    expect(fs.statSync(file).mode & 0o777).toBe(0o600)
    expect(readIdentity(file).seed).toEqual(new Uint8Array(32).fill(7))
    fs.chmodSync(file, 0o604)
    expect(() => readIdentity(file)).toThrow(withCode('permission'))
    const content = JSON.parse(fs.readFileSync(file, 'utf8')) as Record<string, string>
    for (const change of [{ algorithm: 'rsa' }, { seed: 'abc' }, { publicKey: '00' }]) {
      fs.writeFileSync(file, JSON.stringify({ ...content, ...change }))
      fs.chmodSync(file, 0o600)
      expect(() => readIdentity(file)).toThrow(withCode('bad_key'))
    }
  })

  it('that are missing or no JSON get the code of what they were to be', () => {
    expect(() => readJson(path.join(dir, 'none'), 'bad_config')).toThrow(withCode('bad_config'))
    fs.writeFileSync(path.join(dir, 'x'), '{')
    expect(() => readJson(path.join(dir, 'x'), 'bad_genesis')).toThrow(withCode('bad_genesis'))
    expect(() => readBytes(path.join(dir, 'x'), 'bad_input', 0)).toThrow('has 1 bytes where at most 0')
    expect(() => readCertificateFile(dir)).toThrow(
      expect.objectContaining({ message: `${dir} is a folder`, hint: expect.stringContaining('certificate.pem') }),
    )
    // a member's file or a return comes from somebody else
    writeAtomic(path.join(dir, 'x'), '{"name":{"toString":1}}')
    expect(() => readJson(path.join(dir, 'x'), 'bad_input')).toThrow(withCode('bad_input'))
  })
})

describe('fields', () => {
  const read = (value: unknown) => new FieldReader(value, 'file', 'bad_config')

  it('are refused by name, unknown ones too', () => {
    for (const value of [[], null]) expect(() => read(value)).toThrow(withCode('bad_config'))
    for (const a of [[], ['x', 1]]) expect(() => read({ a }).texts('a', 9)).toThrow('a list of texts')
    expect(() => read({ a: 1.5 }).integer('a', 0, 9)).toThrow(expect.objectContaining({ fields: { field: 'a' } }))
    expect(() => read({ a: '07' }).amount('a', 100n)).toThrow(MupibError)
    expect(() => read({ a: 'AB' }).hex('a', 1)).toThrow(MupibError)
    expect(() => read({ a: 'x' }).oneOf('a', ['y', 'z'])).toThrow(/"y" or "z"/)
    const fields = read({ a: '7', b: 2 })
    expect(fields.amount('a', 100n)).toBe(7n)
    expect(() => fields.end()).toThrow(expect.objectContaining({ fields: { field: 'b' } }))
  })
})

describe('arguments', () => {
  it('give times and rates with their units', () => {
    expect(['500ms', '1.5s', '5m', '2h', '1d'].map(durationMs)).toEqual([500, 1_500, 300_000, 7_200_000, 86_400_000])
    for (const bad of ['5', '0s', '-1s', `${2 ** 53}ms`]) expect(() => durationMs(bad), bad).toThrow('A time with')
    expect(['100/s', '30/m', '900/h'].map(ratePerSecond)).toEqual([100, 0.5, 0.25])
    for (const bad of ['5', '0/s', `${'9'.repeat(400)}/s`]) expect(() => ratePerSecond(bad), bad).toThrow('A rate')
  })

  it('give public keys in hex', () => {
    for (const bad of ['ab', 'x'.repeat(64)]) expect(() => parsePublicKey(bad, 'key')).toThrow('must be a public key')
  })
})

describe('errors', () => {
  it('have the exit codes that scripts rely on', () => {
    const codes = {
      usage: 2,
      bad_config: 2,
      bad_genesis: 2,
      refused: 1,
      bad_proof: 1,
      port_taken: 1,
      unreachable: 3,
      bug: 70,
    }
    for (const [code, exit] of Object.entries(codes)) expect(exitCodeOf(new MupibError(code as 'bug', ''))).toBe(exit)
    expect(exitCodeOf(new TypeError('x is undefined'))).toBe(70)
  })

  it('of the system get a stable code', () => {
    const system = (code: string) => toMupibError(Object.assign(new Error(code), { code })).code
    const known = {
      EACCES: 'permission',
      ENOSPC: 'disk_full',
      EFBIG: 'disk_full',
      EIO: 'store_write_failed',
      EMFILE: 'too_many_files',
      EADDRINUSE: 'port_taken',
      ECONNREFUSED: 'unreachable',
    }
    for (const [code, stable] of Object.entries(known)) expect(system(code)).toBe(stable)
  })

  it('are one line', () => {
    const error = new MupibError('bad_config', 'it is wrong', { hint: 'do it right', amount: 5n })
    expect(errorText(error, false)).toBe('mupib: it is wrong [bad_config] (do it right)\n')
    const shown = { error: { code: 'bad_config', message: 'it is wrong', hint: 'do it right', amount: '5' } }
    expect(JSON.parse(errorText(error, true))).toEqual(shown)
  })
})

describe('output', () => {
  it('gives amounts as decimal strings and bytes as hex', () => {
    expect(toJson({ a: 5n, b: Uint8Array.of(1, 255), c: undefined })).toBe('{"a":"5","b":"01ff"}')
  })

  it('lines tables up', () => {
    const rows = [{ n: 5 }, { n: 123 }]
    expect(table(rows, [{ head: 'n', cell: row => row.n, right: true }])).toBe('  n\n  5\n123')
    expect(table([], [{ head: 'n', cell: () => '' }])).toBe('none')
  })

  it('reads serials from the right', () => {
    expect(parseSerial('my-bank-12-7')).toEqual({ bank: 'my-bank', publication: 12, index: 7 })
    for (const bad of ['bank', 'bank-1', '-1-2', 'bank-1-x']) expect(() => parseSerial(bad)).toThrow(withCode('usage'))
  })
})
