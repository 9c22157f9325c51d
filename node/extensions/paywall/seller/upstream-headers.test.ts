import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { readUpstreamHeaders } from './upstream-headers.ts'

const folder = mkdtempSync(join(tmpdir(), 'mupib-headers-'))
afterAll(() => rmSync(folder, { recursive: true }))

function read(content) {
  writeFileSync(join(folder, 'headers'), content)
  return readUpstreamHeaders(join(folder, 'headers'))
}

it('reads headers, however the file was saved', () => {
  const text = '\ufeff# the key\r\nAuthorization: Bearer a:b \r\n\r\n X-Api-Key :secret'
  for (const content of [text, Buffer.from(text, 'utf16le'), text.replaceAll('\n', '')])
    expect(read(content)).toEqual({ authorization: 'Bearer a:b', 'x-api-key': 'secret' })
})

it.for([
  ['secret', 'line 1 is no header'],
  ['A: b\nAuthorization: “secret”', 'line 2 is no header in ASCII'],
  ['Key: secret\nkey: secret', 'line 2 repeats'],
  ['Content-Length: 5', "proxy's own"],
  ['# secret\n', 'no header'],
])('refuses %j without quoting it', ([content, why]) => {
  expect(() => read(content)).toThrow(why)
  expect(() => read(content)).not.toThrow('secret')
})
