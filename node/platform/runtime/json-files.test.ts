// Commands that read JSON files beyond the usual size still refuse those that would exhaust their memory.
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { readAnswers } from '../../../cli/bank/arguments.ts'
import { writeSoloNetwork } from '../../../cli/testing/programs.ts'
import { verifyFile } from '../../../cli/verify/verify.ts'
import { restoreWallet } from '../../../cli/wallet/operations.ts'

const dir = fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-json-'))
afterAll(() => fs.rmSync(dir, { recursive: true, force: true }))
const { genesis } = await writeSoloNetwork(dir)
const file = path.join(dir, 'many.json')
fs.writeFileSync(file, `[${','.repeat(2 ** 24)}`)

it.each<[string, () => unknown]>([
  ['verify', () => verifyFile(file, genesis)],
  ['bank redeem', () => readAnswers(file)],
  ['user restore', () => restoreWallet(file, path.join(dir, 'wallet'), dir, undefined)],
])('%s counts the values of a file before it parses them', async (_, read) => {
  await expect(async () => read()).rejects.toMatchObject({
    code: 'bad_input',
    message: expect.stringContaining('more than 16777216 values'),
  })
})
