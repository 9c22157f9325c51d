// Each of these planted bugs makes its test fail. The same test passes in the suite, without the bug.
import { spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { inScratch } from '../../network/scratch.ts'
import { writtenBugs } from './written.ts'

const root = fileURLToPath(new URL('../../..', import.meta.url))
const copied = ['proto', 'consensus', 'node', 'cli', 'testnet', 'package.json', 'tsconfig.json']
/** The project's own would build and pack the program for each copy. */
const config = { test: { testTimeout: 60_000, hookTimeout: 60_000, setupFiles: ['node/testing/equal-bytes.ts'] } }

test.for(writtenBugs)('$name is found', { timeout: 180_000 }, ({ patches, test: [file, name] }) =>
  inScratch('planted', async folder => {
    for (const entry of copied) fs.cpSync(join(root, entry), join(folder, entry), { recursive: true })
    fs.symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'))
    fs.writeFileSync(join(folder, 'vitest.config.js'), `export default ${JSON.stringify(config)}`)
    for (const patch of patches) {
      const parts = fs.readFileSync(join(folder, patch.file), 'utf8').split(patch.find)
      expect(parts, patch.find).toHaveLength(2)
      fs.writeFileSync(join(folder, patch.file), parts.join(patch.replace.replaceAll('BUG', 'true')))
    }
    const vitest = [join(root, 'node_modules/vitest/vitest.mjs'), 'run', file, '-t', name, '--reporter=json']
    spawnSync(process.execPath, [...vitest, '--outputFile=result.json'], { cwd: folder })
    const { testResults } = JSON.parse(fs.readFileSync(join(folder, 'result.json'), 'utf8'))
    const failures = testResults[0].assertionResults.flatMap(({ failureMessages }) => failureMessages)
    // a patch that no longer compiles or runs must not pass for a bug that was found
    expect(failures[0]).toBeDefined()
    expect(failures[0]).not.toMatch(/^(ReferenceError|TypeError|SyntaxError)|timed out/)
  }),
)
