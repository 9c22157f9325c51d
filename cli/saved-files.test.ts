// Every reader of text files takes them as editors and shells save them, and refuses what it would have to guess.
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { readCertificateFile } from '../node/party/party-home.ts'
import { linesOf, readJson, writeKeyFile } from '../node/platform/runtime/files.ts'
import { readGenesis, readIdentity, readPeers } from '../node/platform/runtime/network-files.ts'
import { readValidatorConfig } from '../node/validator/config.ts'
import { certificateToPem, parseCertificate } from '../proto/certificates.ts'
import { readAnswers } from './bank/arguments.ts'
import { writeSoloNetwork } from './testing/programs.ts'

const dir = fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-saved-'))
afterAll(() => fs.rmSync(dir, { recursive: true, force: true }))
const { genesis } = await writeSoloNetwork(dir)
const pem = certificateToPem(parseCertificate(readGenesis(genesis).roots[0]!.der))
const file = path.join(dir, 'saved')
writeKeyFile(file, new Uint8Array(32).fill(7))
const key = fs.readFileSync(file, 'utf8')
const paths = { genesis: 'g', key: 'k', store: 'café', peers: 'p', runFile: 'r' }
const config = JSON.stringify({ ...paths, listen: ['/ip4/127.0.0.1/tcp/0'], http: { host: '127.0.0.1', port: 0 } })

function saved(content: string | Uint8Array): string {
  fs.writeFileSync(file, content)
  return file
}

async function jsonLines(from: string): Promise<unknown[]> {
  const rows: unknown[] = []
  for await (const line of linesOf(from, 'malformed')) rows.push(JSON.parse(Buffer.from(line).toString()))
  return rows
}

describe.each<[string, string, (file: string) => unknown]>([
  ['a price list', '{\n"café": "3"\n}\n', from => readJson(from, 'bad_config')],
  ["a validator's config", config, readValidatorConfig],
  ['genesis', fs.readFileSync(genesis, 'utf8'), readGenesis],
  ['an address book', '{"v1": ["/ip4/127.0.0.1/tcp/1"]}', readPeers],
  ['a key', key, from => readIdentity(from).seed],
  ['a certificate', pem, readCertificateFile],
  ['a list of answers', 'ab01\ncd02\n', readAnswers],
  ['JSON Lines', '{"item":"café"}\n{"rows":1}\n', jsonLines],
])('%s', (_, text, read) => {
  it('reads the same with a mark, in UTF-16, with CR LF and without the last line break', async () => {
    const clean = await read(saved(text))
    const windows = `\ufeff${text.trimEnd().replaceAll('\n', '\r\n')}`
    for (const encoding of ['utf8', 'utf16le'] as const)
      expect(await read(saved(Buffer.from(windows, encoding)))).toEqual(clean)
  })

  it('is refused in Windows-1252, and the error names the file', async () => {
    await expect(async () => read(saved(Buffer.from(`\né${text}`, 'latin1')))).rejects.toThrow(
      `${file} cannot be read as text in UTF-8`,
    )
  })

  it('is refused if it has no end', async () => {
    await expect(async () => read('/dev/zero')).rejects.toThrow(/^\/dev\/zero (has more than|cannot be read as text)/)
  })
})

it.each([
  ['{\r\n"a": 1,\r\n}', /is not JSON: line 3: property name expected$/],
  ['{\n"a": "long enough to be cut",\n"b": NaN,\n"c": "long enough to be cut"}', /line 3: invalid symbol$/],
  ['{\n"a":\n', /is not JSON: line 2: value expected$/],
  ['{\n// why\n}', /is not JSON: line 2: invalid comment token$/],
])('names the line of the error in %j', (text, message) => {
  expect(() => readJson(saved(text), 'bad_config')).toThrow(message)
  expect(() => readPeers(file)).toThrow(message)
})

it('reads a certificate between explanatory text, but does not choose among several', () => {
  const described = `Certificate:\n    Data:\n        Version: 3 (0x2)\n${pem}Issued for the bank.\n`
  expect(readCertificateFile(saved(described))).toEqual(parseCertificate(pem))
  expect(() => readCertificateFile(saved(described + pem))).toThrow('several certificates')
})
