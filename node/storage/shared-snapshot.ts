// A store's rows as they were before a batch. LevelDB applies the batch on another thread, so without this, rows would
// change between two reads of one synchronous function, and before their writer has updated its memory.
import type { Level } from 'level'

type Snapshot = ReturnType<Level['snapshot']>

/** Stays open until the batch and all scans that began during it have released it. */
export class SharedSnapshot {
  /** For Level's reads, which would copy options that lack the encodings. */
  readonly options: { readonly snapshot: Snapshot; readonly keyEncoding: string; readonly valueEncoding: string }
  #holders = 1

  constructor(snapshot: Snapshot) {
    this.options = { snapshot, keyEncoding: 'view', valueEncoding: 'view' }
  }

  hold(): this {
    this.#holders++
    return this
  }

  release(): void {
    if (--this.#holders === 0) void this.options.snapshot.close()
  }
}
