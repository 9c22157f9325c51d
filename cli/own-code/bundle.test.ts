// Bundling a user's file: what it may use of an ES module, and a program that changes its working directory.
import { execFileSync } from 'node:child_process'
import { mkdtempDisposableSync, realpathSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, test } from 'vitest'
import { bundle } from './bundle.ts'
import { madeBy } from './load.ts'

test('each file knows its own place, and our sources still find their files', async () => {
  using folder = mkdtempDisposableSync(join(realpathSync(tmpdir()), 'mupib own '))
  const [own, other] = [join(folder.path, 'own.ts'), join(folder.path, 'other.mjs')]
  writeFileSync(other, '#!/usr/bin/env node\nexport const { filename } = import.meta')
  writeFileSync(
    own,
    `import { version } from 'mupib/node/platform/runtime/version.ts'
    import { filename } from './other.mjs'
    export default () => (): string[] => [import.meta.url, import.meta.dirname, filename, typeof version]`,
  )
  const made = madeBy<() => string[]>(await bundle('cheat', own, '.'), {})
  expect(made()).toEqual([pathToFileURL(own).href, folder.path, other, 'string'])
})

test('only a check may await at its top level, and the refusal says why', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'mupib-own-'))
  writeFileSync(join(folder.path, 'own.ts'), 'export default await Promise.resolve(() => {})')
  await expect(bundle('adversary', 'own.ts', folder.path)).rejects.toMatchObject({
    code: 'bad_input',
    message: expect.stringMatching(/own\.ts:1:.*top-level await, because a simulation cannot wait/),
  })
})

test('a file is bundled after the folder of the first bundling is removed', () => {
  const program = `
    import { mkdtempSync, rmSync } from 'node:fs'
    import { tmpdir } from 'node:os'
    const first = mkdtempSync(tmpdir() + '/mupib-bundle-')
    process.chdir(first)
    const { bundle } = await import(${JSON.stringify(import.meta.resolve('./bundle.ts'))})
    const build = () => bundle('adversary', 'mupib/testnet/experiments/library/late-voter.ts', '.')
    await build()
    process.chdir(tmpdir())
    rmSync(first, { recursive: true })
    console.log(await build())
  `
  const printed = execFileSync(process.execPath, ['--input-type=module', '--eval', program], { encoding: 'utf8' })
  expect(printed).toContain('An adversary, built by mupib experiment')
})
