import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { readConfig } from './files.ts'
import { readPeers } from './network-files.ts'

function fileWith(text) {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-config-'))
  onTestFinished(() => fs.rmSync(folder, { recursive: true }))
  fs.writeFileSync(path.join(folder, 'config.json'), text)
  return path.join(folder, 'config.json')
}

test.for([
  ['{\n"a": {"b": 1},\r\n"a" : 2}', 3],
  ['{"x": [{"a": "\\\\",\n"\\u0061": 2}]}', 2],
])('a key that stands twice in a config is refused with its line: %j', ([text, line]) => {
  const refusal = { code: 'bad_config', message: expect.stringContaining(`line ${line}: "a" stands twice`) }
  for (const read of [readConfig, readPeers])
    expect(() => read(fileWith(text))).toThrow(expect.objectContaining(refusal))
})

test('the same key may stand in other objects, and in texts', () => {
  const text = JSON.stringify({ a: { a: 1, b: 'b' }, b: [{ a: 1 }, { a: 1 }, 'a'], c: '", "a": {' })
  expect(readConfig(fileWith(text)).names()).toEqual(['a', 'b', 'c'])
})
