// How far a renewal has come. It is saved after each result, so that an interrupted renewal repeats no run.
import { createHash } from 'node:crypto'
import * as fs from 'node:fs'
import * as path from 'node:path'
import { root } from '../../../cli/built.js'
import { unlessMissing, writeAtomic } from '../../../node/platform/runtime/files.ts'

interface Saved {
  readonly sources: string
  /** By bug that was found, the seed that is stored for it. */
  readonly found: Record<string, number>
  /** By bug, how many seeds have not found it. */
  readonly misses: Record<string, number>
  /** Rules that broke without any bug. */
  readonly failures: string[]
}

export const writeJson = (file: string, value: object): void => writeAtomic(file, `${JSON.stringify(value, null, 2)}\n`)

/** Returns a hash of everything that can change a simulated run. The files that a renewal writes are not part of it. */
export function hashOfSources(): string {
  const sources = ['proto', 'consensus', 'node', 'cli', 'testnet']
    .flatMap(folder =>
      fs.readdirSync(path.join(root, folder), { recursive: true, encoding: 'utf8' }).map(file => `${folder}/${file}`),
    )
    .filter(file => /(?<!\.test)\.[jt]s$/.test(file))
  const hash = createHash('sha256')
  for (const file of ['package-lock.json', ...sources.sort()]) hash.update(fs.readFileSync(path.join(root, file)))
  return hash.digest('hex')
}

export class Progress {
  readonly #file: string
  readonly #saved: Saved

  /**
   * Goes on from what the file holds, unless that was saved for other sources. A bug is wanted again if its seed in
   * `stored` is not the one that was found, as after a `git checkout`.
   */
  constructor(file: string, sources: string, stored: Readonly<Record<string, number>>) {
    const saved = unlessMissing(() => JSON.parse(fs.readFileSync(file, 'utf8')) as Saved)
    this.#file = file
    this.#saved = saved?.sources === sources ? saved : { sources, found: {}, misses: {}, failures: [] }
    for (const [bug, seed] of Object.entries(this.#saved.found)) if (stored[bug] !== seed) delete this.#saved.found[bug]
    fs.mkdirSync(path.dirname(file), { recursive: true })
  }

  get failures(): readonly string[] {
    return this.#saved.failures
  }

  isFound(bug: string): boolean {
    return bug in this.#saved.found
  }

  missesOf(bug: string): number {
    return this.#saved.misses[bug] ?? 0
  }

  noteFound(bug: string, seed: number): void {
    this.#saved.found[bug] = seed
    writeJson(this.#file, this.#saved)
  }

  noteMiss(bug: string, seeds = 1): void {
    this.#saved.misses[bug] = this.missesOf(bug) + seeds
    writeJson(this.#file, this.#saved)
  }

  noteFailure(failure: string): void {
    if (!this.#saved.failures.includes(failure)) this.#saved.failures.push(failure)
    writeJson(this.#file, this.#saved)
  }
}
