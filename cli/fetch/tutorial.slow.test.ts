import { execFile, spawn } from 'node:child_process'
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { expect, it, onTestFinished } from 'vitest'
import { steadyPort } from '../../node/testing/p2p.ts'
import { until } from '../../node/testing/waiting.ts'

const root = fileURLToPath(new URL('../..', import.meta.url))

it('the code of the tutorial runs, and prints what the page says', { timeout: 400_000 }, async () => {
  const page = fs.readFileSync(path.join(root, 'docs/start/paid-api.md'), 'utf8')
  // The system hands out neither, so no other test can take them before the servers listen.
  const ports = [steadyPort, 32_000 + (process.pid % 700)]
  const blocks = [...page.replace(/\b300([01])\b/g, (_, at) => String(ports[at])).matchAll(/^```(\w+)\n(.*?)^```$/gms)]
  const cwd = fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-tutorial-'))
  const shell = async (script: string): Promise<string> => {
    const direct = script.replaceAll('npx mupib', 'node node_modules/mupib/cli/mupib.js')
    return (await promisify(execFile)('sh', ['-ec', `exec 2>&1\n${direct}`], { cwd }).catch(failed)).stdout
  }
  const failed = error => Promise.reject(new Error(`${error.message}\n${error.stdout}`))
  onTestFinished(() => shell('npx mupib testnet down || true').then(() => fs.rmSync(cwd, { recursive: true })), 60_000)
  // A link stands in for the first block. The test of the package installs it.
  expect(blocks.shift()![2]).toContain('npm pack')
  fs.mkdirSync(path.join(cwd, 'node_modules'))
  fs.symlinkSync(root, path.join(cwd, 'node_modules/mupib'))

  let [printed, served] = ['', '']
  for (const [, language, code] of blocks) {
    if (language === 'js') fs.writeFileSync(path.join(cwd, /^\/\/ (\S+)/.exec(code)![1]), code)
    else if (language === 'text') expect(printed.replace(/(on the tab) \S+/g, '$1 …')).toContain(code)
    else if (/^node (server|counter)\.mjs\n$/.test(code)) {
      const before = served.length
      const server = spawn(process.execPath, [code.slice(5, -1)], { cwd, stdio: ['ignore', 'pipe', 'inherit'] })
      onTestFinished(() => void server.kill())
      server.stdout.on('data', text => (served += text))
      await until(() => served.includes('listening', before), 60_000)
    } else {
      printed = await shell(code)
      if (code === 'node client.mjs\n') expect(await shell(code)).toBe(printed)
    }
  }
  for (const [method, page] of [
    ['GET', 'reports'],
    ['POST', 'articles/1'],
  ])
    expect((await fetch(`http://127.0.0.1:${ports[0]}/${page}`, { method })).status).toBe(404)
  expect(served.match(/^sold for \d+/gm)).toEqual(['sold for 2', 'sold for 1999'])
})
