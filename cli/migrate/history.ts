// The old network's history, as files of JSON Lines that only their owner may read.
import { appendFileSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { toJson } from '../../proto/formatting.ts'

export const historyFolder = 'history-4c72fac'

const names = ['accounts', 'journal', 'sales', 'wallets', 'verdicts', 'trust'] as const
type Name = (typeof names)[number]

/** Characters that wait for one write. */
const waitingMax = 1024 * 1024

export class History {
  readonly #folder: string
  readonly #waiting = new Map<Name, string>(names.map(name => [name, '']))

  constructor(network: string) {
    this.#folder = join(network, historyFolder)
    mkdirSync(this.#folder, { mode: 0o700 })
  }

  add(name: Name, row: object): void {
    const text = `${this.#waiting.get(name)}${toJson(row)}\n`
    this.#waiting.set(name, text)
    if (text.length > waitingMax) this.flush()
  }

  flush(): void {
    for (const [name, text] of this.#waiting) {
      appendFileSync(join(this.#folder, `${name}.jsonl`), text, { mode: 0o600 })
      this.#waiting.set(name, '')
    }
  }
}
