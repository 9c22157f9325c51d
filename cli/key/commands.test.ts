import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { createProgram } from '../main.ts'

it('key create refuses a wrong name or token value, and replaces no key', async () => {
  const out = fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-key-'))
  onTestFinished(() => fs.rmSync(out, { recursive: true }))
  fs.writeFileSync(path.join(out, 'key.json'), 'secret')
  for (const [words, why] of [
    ['Bank', 'is no name'],
    ['bank --token-value 0', 'is no token value'],
    [`bank --token-value ${2n ** 63n}`, 'is no token value'],
    ['auditor --role auditor --token-value 1', 'only a bank has a token value'],
    ['bank', 'is there already'],
  ]) {
    const args = [...`key create --role bank ${words} --host a --out`.split(' '), out]
    await expect((await createProgram('key')).parseAsync(args, { from: 'user' })).rejects.toThrow(why)
  }
  expect(fs.readFileSync(path.join(out, 'key.json'), 'utf8')).toBe('secret')
})
