// Starts a small network of an archive with all clocks set back to when it was stored, so that nothing in it has expired.
import * as path from 'node:path'
import { vi } from 'vitest'
import { openScratch } from '../../network/scratch.ts'
import { programFile } from '../../shared/run-program.ts'
import { CommandLine } from '../command-line.ts'
import { read, write } from '../history-parts.ts'
import { archiveOf, runTool, stockFile } from '../stored-network.ts'

const clockPreload = new URL('../../network/clock/preload.js', import.meta.url).href

export async function startPastNetwork(release: string, folder: string) {
  const scratch = await openScratch('release')
  await runTool(scratch.folder, 'tar', '-xf', archiveOf(release), folder)
  const mupib = new CommandLine(programFile, path.join(scratch.folder, folder))
  const stock = read(mupib, stockFile)
  write(mupib, 'clock.json', { offsetMs: Date.parse(stock.madeAt) - Date.now() })
  const file = path.join(mupib.folder, 'clock.json')
  vi.stubEnv('NODE_OPTIONS', `--import ${clockPreload}?${new URLSearchParams({ file })}`)
  const close = async () => {
    await mupib.run('testnet down').finally(() => vi.unstubAllEnvs())
    await scratch.remove()
  }
  await mupib.run('testnet up --detach').catch(async error => {
    await close()
    throw error
  })
  return { mupib, stock, close }
}
