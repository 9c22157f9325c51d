// Commands of members check where they are to write before they open anything.
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { createProgram } from '../main.ts'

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
