// Bundling a user's file in a program that changes its working directory.
import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'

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
