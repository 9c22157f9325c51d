// The package as npm installs it: under node_modules, where Node and esbuild treat sources differently.
import { execFile } from 'node:child_process'
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { root } from '../cli/built.js'
import { bundlePage } from '../cli/console/bundle.ts'

let home: string
let installed: string

beforeAll(() => {
  home = fs.realpathSync(fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-installed-')))
  installed = path.join(home, 'node_modules', 'mupib')
  for (const name of ['proto', 'consensus', 'node', 'cli', 'testnet', 'package.json', 'tsconfig.json'])
    fs.cpSync(path.join(root, name), path.join(installed, name), { recursive: true })
  fs.symlinkSync(path.join(root, 'node_modules'), path.join(installed, 'node_modules'))
})

afterAll(() => fs.rmSync(home, { recursive: true }))

test("the console's page does not ask for React", async () => {
  const { script } = await bundlePage(path.join(installed, 'testnet/console/page/main.tsx'))
  expect(script.includes('React.createElement')).toBe(false)
})

/** Runs a module in the installed package and returns what it prints. */
async function run(source: string): Promise<string> {
  const file = path.join(installed, 'script.js')
  fs.writeFileSync(file, source)
  const options = { cwd: installed, env: { ...process.env, XDG_CACHE_HOME: path.join(home, 'cache') } }
  const { stdout } = await promisify(execFile)(process.execPath, ['--import', 'tsx', file], options)
  return stdout.trim()
}

test('workers start', async () => {
  const answers = await run(`
    import { runOnCores } from './testnet/shared/worker-pool.ts'
    const worker = new URL('./testnet/shared/worker-pool.fixture.ts', import.meta.url)
    console.log(String(await runOnCores(worker, [{ value: 21, afterMs: 0 }], () => {})))`)
  expect(answers).toBe('42')
})

test('the simulated build loads, and is kept outside the package', async () => {
  const built = await run(`
    import { buildSimulated } from './testnet/simulated/build.ts'
    const built = await buildSimulated('node/validator/home.ts')
    await import(built)
    console.log(built)`)
  expect(built).toContain('/cache/mupib/')
})
