import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { readIdentity, readPeers } from '../platform/runtime/network-files.ts'
import { readValidatorConfig } from './config.ts'

const dir = fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-config-'))
afterAll(() => fs.rmSync(dir, { recursive: true, force: true }))

function fileWith(content: unknown): string {
  const file = path.join(dir, 'file.json')
  fs.writeFileSync(file, JSON.stringify(content), { mode: 0o600 })
  return file
}

const naming = (field: string) => expect.objectContaining({ code: 'bad_config', fields: { field } })

it('a wrong setting is refused by its name', () => {
  const http = { host: '127.0.0.1', port: 0 }
  const good = { genesis: 'g', key: 'k', store: 's', peers: 'p', listen: ['/ip4/127.0.0.1/tcp/0'], http }
  expect(readValidatorConfig(fileWith(good))).toMatchObject({ http, runFile: path.join(dir, 'run.json') })
  for (const all of [1, null, []]) expect(() => readValidatorConfig(fileWith(all))).toThrow(naming('(all)'))
  const wrong = {
    listen: ['/ip4/127.0.0.1/tcp/0', [], [1]],
    logLevel: ['loud'],
    runFile: ['', 7, null],
  }
  for (const [field, values] of Object.entries(wrong))
    for (const value of values)
      expect(() => readValidatorConfig(fileWith({ ...good, [field]: value })), `${field}`).toThrow(naming(field))
  const withHttp = http => () => readValidatorConfig(fileWith({ ...good, http }))
  // With an empty host, Node would listen on every address of the machine.
  for (const value of [null, { port: 0 }, { host: '', port: 0 }]) expect(withHttp(value)).toThrow(naming('host'))
  for (const port of ['80', 0.5, -1]) expect(withHttp({ ...http, port })).toThrow(naming('port'))
  expect(withHttp({ ...http, note: 'ignored' })()).toMatchObject({ http })
})

it('peers are lists of addresses by name', () => {
  for (const all of [1, null, [['/ip4/127.0.0.1/tcp/1']]])
    expect(() => readPeers(fileWith(all))).toThrow(naming('(all)'))
  expect(() => readPeers(fileWith({ v1: [1] }))).toThrow(naming('v1'))
})

it('a seed is hex', () => {
  for (const seed of [undefined, 'x'.repeat(64)])
    expect(() => readIdentity(fileWith({ algorithm: 'ed25519', seed }))).toThrow(
      'seed must be 32 bytes in lower-case hex',
    )
})
