// Commands check where they are to write before they open anything.
import { execFileSync } from 'node:child_process'
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { afterAll, describe, expect, it, onTestFinished } from 'vitest'
import { createProgram } from '../main.ts'
import { folderWith } from '../testing/folder.ts'
import { run as runHere } from '../testing/in-process.ts'
import { writeOutput } from './output-paths.ts'
import type { Command } from './program.ts'

const dir = fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-outputs-'))
afterAll(() => fs.rmSync(dir, { recursive: true, force: true }))
fs.writeFileSync(path.join(dir, 'key.json'), 'secret')

async function run(words: string, file: string): Promise<unknown> {
  const args = words.split(' ')
  const program = await createProgram(args[0]!)
  return program.parseAsync(['--dir', dir, ...args, path.join(dir, file)], { from: 'user' })
}

it.each(['auditor trust alice --out', 'evidence make forgery --out', 'user backup'])(
  '%s takes only a new file in a folder that exists',
  async words => {
    await expect(run(words, 'none/out.json')).rejects.toThrow('there is no folder')
    await expect(run(words, '.')).rejects.toThrow('names no file')
    await expect(run(words, 'key.json')).rejects.toThrow('is there already')
  },
)

it('auditor trust does not ignore --out without a user', async () => {
  await expect(run('auditor trust --out', 'out.json')).rejects.toMatchObject({ code: 'usage' })
})

const key = `{"algorithm":"ed25519","seed":"${'5a'.repeat(32)}"}`
const genesis = JSON.stringify({ format: 1, authority: {}, roots: ['-----BEGIN CERTIFICATE-----\n'] }, undefined, 2)
const refused = expect.objectContaining({ code: 'usage', message: expect.stringContaining('no output may replace') })

describe('an output', () => {
  const vital = {
    'spare.txt': key,
    'windows.txt': Buffer.from(`\ufeff${key}`, 'utf16le'),
    'tls.txt': 'Bag Attributes\n-----BEGIN EC PRIVATE KEY-----\n',
    'shop.crt': '-----BEGIN CERTIFICATE-----\n',
    'founding.json': genesis,
    'alice.bak': '{"format":"mupib-wallet/1","encrypted":{}}',
    'net/network.json': '{}',
    'net/peers.json': '{}',
    'net/relay/peers/v1.json': '{}',
    'net/authority/key.json': 'damaged',
    'net/authority/records/1.proof.json': '{}',
    'till/config.json': '{"genesis":"../founding.json","key":"../spare.txt","services":"adressé.txt"}',
    'till/adressé.txt': '{}',
    'till/db/CURRENT': 'MANIFEST-000002\n',
    'till/db/000003.log': '',
  }

  it('replaces no key and nothing that a network or a party lives on, also through a link', () => {
    const at = folderWith(vital)
    for (const name of [...Object.keys(vital), 'net/authority/run.json', 'till/db/000009.log']) {
      fs.rmSync(at('link'), { force: true })
      fs.symlinkSync(name, at('link'))
      for (const file of [at(name), at('link')]) expect(() => writeOutput(file, 'lost'), name).toThrow(refused)
    }
    for (const [name, content] of Object.entries(vital)) expect(fs.readFileSync(at(name))).toEqual(Buffer.from(content))
  })

  it('replaces an earlier output, also in the folder of a network or a party', () => {
    const at = folderWith(vital)
    for (const name of ['day.csv', 'run.json', 'net/report.html', 'net/bench.json', 'till/film.mp4']) {
      writeOutput(at(name), '{"seed":17}')
      writeOutput(at(name), 'second')
      expect(fs.readFileSync(at(name), 'utf8')).toBe('second')
    }
  })

  it('goes through links, also to a file or folder that is still to be made', async () => {
    const at = folderWith({ 'data/old.csv': 'stale' })
    for (const name of ['old.csv', 'new.csv']) {
      fs.symlinkSync(`data/${name}`, at(name))
      await runHere('testnet', 'trace', '--purchases', '3', '--out', at(name))
      expect(fs.lstatSync(at(name)).isSymbolicLink()).toBe(true)
      expect(fs.readFileSync(at(`data/${name}`), 'utf8')).toMatch(/^time,user/)
    }
    fs.symlinkSync('data/keys', at('keys'))
    await runHere('key', 'create', 'v1', '--role', 'validator', '--host', '127.0.0.1', '--out', at('keys'))
    expect(fs.readdirSync(at('data/keys'))).toEqual(['key.json', 'member.json', 'metrics.token'])
  })

  it('goes into a pipe, which stays one', () => {
    const pipe = folderWith({})('pipe')
    execFileSync('mkfifo', [pipe])
    const reader = fs.openSync(pipe, fs.constants.O_RDONLY | fs.constants.O_NONBLOCK)
    onTestFinished(() => fs.closeSync(reader))
    writeOutput(pipe, 'rows')
    expect(fs.readFileSync(reader, 'utf8')).toBe('rows')
  })

  it('is guarded in every command that has --out', async () => {
    const at = folderWith({ 'spare.txt': key })
    const below = (command: Command): Command[] => [command, ...command.commands.flatMap(below)]
    // these two check the place themselves: one may replace the member's certificate, the other names the file
    const commands = below(await createProgram('all')).filter(
      each => !['renew', 'last-statement'].includes(each.name()),
    )
    const outs = commands.flatMap(each =>
      each.options.filter(({ long }) => long === '--out').map(out => [each, out] as const),
    )
    expect(outs.length).toBeGreaterThan(12)
    for (const [command, out] of outs)
      expect(() => out.parseArg?.(at('spare.txt'), undefined), command.name()).toThrow(
        expect.objectContaining({ code: 'usage' }),
      )
  })
})
