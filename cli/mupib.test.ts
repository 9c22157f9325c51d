// The bin on other platforms and under other package managers.
import { spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { root } from './built.js'

/** Runs `mupib --version` after a piece of JavaScript. Its output is a pipe. */
function runAfter(source: string) {
  const preload = `data:text/javascript,${encodeURIComponent(source)}`
  const args = ['--import', preload, path.join(root, 'cli/mupib.js'), '--version']
  return spawnSync(process.execPath, args, { encoding: 'utf8' })
}

it('tells a user of Windows to use WSL 2', () => {
  const { status, stdout, stderr } = runAfter("Object.defineProperty(process, 'platform', { value: 'win32' })")
  expect([status, stdout]).toEqual([2, ''])
  expect(JSON.parse(stderr).error).toMatchObject({ code: 'usage', hint: expect.stringContaining('WSL 2') })
})

it.for([
  ['24.19.0', 2],
  ['26.9.0', 2],
  ['26.13.5', 2],
  ['26.14.0', 0],
  ['26.100.0', 0],
  ['27.0.0', 0],
])('on Node %s, exits with %i', ([version, expected]) => {
  const { status, stderr } = runAfter(`Object.defineProperty(process.versions, 'node', { value: '${version}' })`)
  expect(status).toBe(expected)
  expect(stderr.includes(`mupib needs Node 26.14.0 or later, and this is ${version}`)).toBe(expected === 2)
})

it('waits seconds for each address of a host', () => {
  const { stderr } = runAfter(`
    import net from 'node:net'
    process.on('exit', () => console.error(net.getDefaultAutoSelectFamilyAttemptTimeout()))`)
  expect(Number(stderr)).toBeGreaterThan(2_000)
})

it('finds a library that is linked as pnpm links it, after it has looked at its piped output', () => {
  const dir = fs.realpathSync(fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-linked-')))
  onTestFinished(() => fs.rmSync(dir, { recursive: true }))
  const store = path.join(dir, 'store/node_modules')
  for (const folder of [store, path.join(dir, 'node_modules')]) fs.mkdirSync(folder, { recursive: true })
  fs.writeFileSync(path.join(store, 'library.js'), "module.exports = require('its-dependency')")
  fs.writeFileSync(path.join(store, 'its-dependency.js'), "module.exports = 'found'")
  fs.symlinkSync(path.join(store, 'library.js'), path.join(dir, 'node_modules/library.js'))
  fs.writeFileSync(path.join(dir, 'first.js'), '')
  const interrupt = JSON.stringify(path.join(root, 'node/platform/runtime/interrupt.ts'))
  const source = `
    import { createRequire } from 'node:module'
    import { outliveOutput } from ${interrupt}
    const require = createRequire(${JSON.stringify(path.join(dir, 'main.js'))})
    require('./first.js')
    outliveOutput()
    console.log(require('library'))`
  const args = ['--input-type=module', '--eval', source]
  expect(spawnSync(process.execPath, args, { cwd: root, encoding: 'utf8' })).toMatchObject({ stdout: 'found\n' })
})
