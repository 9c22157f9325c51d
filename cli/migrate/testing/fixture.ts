// What release 4c72fac has left, unpacked for a test. make-fixture.sh tells what has happened in it.
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { mkdtempSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { brotliDecompressSync } from 'node:zlib'
import { vi } from 'vitest'

/** Unpacks the archive into a new folder, which the caller removes. */
export function unpackFixture(): string {
  const dir = mkdtempSync(join(tmpdir(), 'mupib-4c72fac-'))
  const input = brotliDecompressSync(readFileSync(new URL('4c72fac.tar.br', import.meta.url)))
  execFileSync('tar', ['-xf', '-', '-C', dir], { input })
  return dir
}

export const jsonOf = (...path: readonly string[]) => JSON.parse(readFileSync(join(...path), 'utf8'))

export const linesOf = (...path: readonly string[]) =>
  readFileSync(join(...path), 'utf8')
    .split('\n')
    .filter(Boolean)
    .map(line => JSON.parse(line))

/** Sets the clock of all processes that the test starts from now on, in days after the fixture was made. */
export function startProcessesAt(fixture: string, days: number): void {
  const file = join(fixture, `clock-${days}.json`)
  const offsetMs = Date.parse(jsonOf(fixture, 'stopped/genesis.json').time) + days * 86_400_000 - Date.now()
  writeFileSync(file, JSON.stringify({ offsetMs }))
  const preload = new URL('../../../testnet/network/clock/preload.js', import.meta.url)
  vi.stubEnv('NODE_OPTIONS', `--import ${preload}?${new URLSearchParams({ file })}`)
}

/** Returns name, mode, time of change and content of everything in a folder. */
export const snapshotOf = (dir: string): string[] =>
  ['', ...readdirSync(dir, { recursive: true, encoding: 'utf8' })].sort().map(name => {
    const stats = statSync(join(dir, name))
    const content = stats.isFile()
      ? createHash('sha256')
          .update(readFileSync(join(dir, name)))
          .digest('hex')
      : ''
    return `${name} ${stats.mode} ${stats.mtimeMs} ${content}`
  })
