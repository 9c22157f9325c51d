// Finds out which HTTP routes there are, by having the real processes write down each one that they register.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { MupibError } from '../../proto/errors.ts'
import { programFile } from '../shared/run-program.ts'

const preload = new URL('routes-preload.js', import.meta.url).href

/** A temporary file with the routes of all processes that were started through it. */
export class RouteLog {
  readonly #file = path.join(fs.mkdtempSync(path.join(os.tmpdir(), 'routes-')), 'routes.txt')

  /** Has every process that `start` starts write to this log. */
  async during<T>(start: () => Promise<T>): Promise<T> {
    const before = process.env.NODE_OPTIONS
    process.env.NODE_OPTIONS = `${before ?? ''} --import ${preload}?${new URLSearchParams({ file: this.#file })}`
    try {
      return await start()
    } finally {
      if (before === undefined) delete process.env.NODE_OPTIONS
      else process.env.NODE_OPTIONS = before
    }
  }

  /** Opens the console of a network and closes it as soon as it listens. Throws `refused` if it does not start. */
  openConsole(dir: string): Promise<void> {
    return this.during(async () => {
      const args = [programFile, 'testnet', 'console', '--dir', dir, '--quiet']
      const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] })
      child.stdout.once('data', () => child.kill())
      await once(child, 'close')
      if (!child.killed) throw new MupibError('refused', 'the console ended before it printed its address')
    })
  }

  /** Returns lines such as `bank GET /accounts/{}`. Callers never see the name of a parameter, so it is left out. */
  routes(): string[] {
    return fs.readFileSync(this.#file, 'utf8').replace(/:\w+/g, '{}').trimEnd().split('\n')
  }

  remove(): void {
    fs.rmSync(path.dirname(this.#file), { recursive: true, force: true })
  }
}
