// State in memory, for tests and benchmarks. Stands in for the store behind the ledger's state port.
import { type Digest, sha256Hex, sha256Latin1 } from '../../proto/crypto/hash.ts'
import { assert } from '../../proto/errors.ts'
import type { StateDraft, StateKey } from '../ledger/state.ts'

/** Rows in a map, optionally on top of another state. The root is a plain hash over all rows in key order. */
export class MapDraft implements StateDraft {
  readonly rows = new Map<string, Uint8Array>()
  /** Shared with the parent: a digest names the same bytes in every state. */
  readonly #attached: Map<Digest, Uint8Array>
  readonly #parent: MapDraft | undefined

  constructor(parent?: MapDraft) {
    this.#parent = parent
    this.#attached = parent ? parent.#attached : new Map()
  }

  get(key: StateKey): Uint8Array | undefined {
    for (let draft: MapDraft | undefined = this; draft; draft = draft.#parent) {
      const value = draft.rows.get(key)
      if (value) return value
    }
    return undefined
  }

  put(key: StateKey, value: Uint8Array): void {
    this.rows.set(key, value)
  }

  attach(record: Digest, bytes: Uint8Array): void {
    this.#attached.set(record, bytes)
  }

  excerpt(record: Digest, from: number, length: number, hash: string): Uint8Array {
    const part = this.#attached.get(record)!.subarray(from, from + length)
    assert(sha256Latin1(part) === hash, 'a part of a record has the hash that a row holds')
    return part
  }

  /** Returns all rows, including the parent's. */
  all(): Map<string, Uint8Array> {
    const all = this.#parent?.all() ?? new Map<string, Uint8Array>()
    for (const [name, value] of this.rows) all.set(name, value)
    return all
  }

  root(): Digest {
    const parts: Buffer[] = []
    for (const [name, value] of [...this.all()].sort(([a], [b]) => (a < b ? -1 : 1))) {
      const lengths = Buffer.alloc(8)
      lengths.writeUInt32BE(name.length)
      lengths.writeUInt32BE(value.length, 4)
      parts.push(lengths, Buffer.from(name, 'latin1'), Buffer.from(value))
    }
    return sha256Hex(Buffer.concat(parts))
  }
}
