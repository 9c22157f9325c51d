// Verifies the blocks of LevelDB's tables only when their rows are wanted, so that opening a store with a long history
// does not read all of it. A row's own checksum is not enough: a damaged key hides its row, or uncovers an older one.
//
// Every command opens the wallet, and would otherwise pay for all past payments. So a wallet verifies at once only
// LevelDB's log and the blocks that may hold live rows; `historyRanges` in node/wallet/store.ts lists the rows that can
// wait. Damage in those shows late, and a compaction may hide it. Once more than 2 MiB wait for a compaction in
// LevelDB's two upper levels, one opening verifies the whole store and compacts it.
import { closeSync, openSync, readSync } from 'node:fs'
import { join } from 'node:path'
import { toLatin1 } from '../../../proto/bytes.ts'
import { wholeRange } from './database.ts'
import type { KeyRange } from './keys.ts'
import type { TableFile } from './leveldb-files.ts'
import { type DataBlock, readIndex, type TableBytes, verifyBlock } from './leveldb-table.ts'
import { storeLimits } from './limits.ts'

/** Keys are Latin-1 text here, which sorts like its bytes. Both bounds belong to the span. */
interface Span {
  readonly first: string
  readonly last: string
}

interface Table extends Span {
  readonly bytes: TableBytes
  /** The file stays open, because a compaction may copy its rows unverified and then delete it. */
  readonly descriptor: number
  /** The blocks that are not verified yet; undefined until the index is read. */
  blocks?: (Span & DataBlock)[]
}

const overlap = (a: Span, b: Span): boolean => a.first <= b.last && b.first <= a.last

/** Reads a table from its open file. */
export const tableBytes = (file: string, size: number, descriptor: number): TableBytes => ({
  file,
  size,
  read(offset, length) {
    const buffer = Buffer.allocUnsafe(length)
    return buffer.subarray(0, readSync(descriptor, buffer, 0, length, offset))
  },
})

export class LazyTables {
  #tables: Table[] = []
  /** The bytes of each of LevelDB's levels, up to the deepest that has a table. */
  readonly #levelBytes: number[] = []

  /**
   * Whether the upper levels hold so much that every opening would be slow. Their outdated rows are verified and skipped
   * each time, and LevelDB begins a compaction that a short command ends before it is done. While level 1 is the deepest,
   * it has no outdated rows, and a compaction would not shrink it.
   */
  get needsCompaction(): boolean {
    const [level0 = 0, level1 = 0, ...deeper] = this.#levelBytes
    return level0 + (deeper.length > 0 ? level1 : 0) > storeLimits.backlogBytes
  }

  /** Takes on a table of a store that LevelDB has not opened yet. */
  add(location: string, { file, level, size, smallest, largest }: TableFile): void {
    this.#levelBytes[level] = (this.#levelBytes[level] ?? 0) + size
    const descriptor = openSync(join(location, file), 'r')
    const bytes = tableBytes(file, size, descriptor)
    this.#tables.push({ first: toLatin1(smallest), last: toLatin1(largest), descriptor, bytes })
  }

  /** Verifies every block that may hold a key outside these ranges, which must be sorted. Throws CorruptionError. */
  verifyAllBut(ranges: readonly KeyRange[]): void {
    let from = wholeRange.gte
    for (const { gte, lt } of ranges) {
      this.verify(from, gte)
      from = lt
    }
    this.verify(from, wholeRange.lt)
  }

  /** Verifies every block that may hold a key from `first` to `last`, each only once. Throws CorruptionError. */
  verify(first: Uint8Array, last: Uint8Array): void {
    if (this.#tables.length === 0) return
    const wanted = { first: toLatin1(first), last: toLatin1(last) }
    for (const table of this.#tables.filter(each => overlap(each, wanted)))
      this.#verifyBlocks(table, block => overlap(block, wanted))
  }

  /** Called after each read of LevelDB, before its rows are used. Throws CorruptionError. */
  afterRead(): void {}

  /** Verifies about so many bytes. Returns false if there was nothing left to verify. Throws CorruptionError. */
  protected verifyNext(bytes: number): boolean {
    const [table] = this.#tables
    if (table) this.#verifyBlocks(table, (_, at) => at * storeLimits.tableBlockBytes < bytes)
    return table !== undefined
  }

  /** Verifies all of each table that is none of these files. Throws CorruptionError. */
  protected verifyFilesBut(files: ReadonlySet<string>): void {
    for (const table of this.#tables.filter(({ bytes }) => !files.has(bytes.file)))
      this.#verifyBlocks(table, () => true)
  }

  #verifyBlocks(table: Table, isDue: (block: Span, at: number) => boolean): void {
    table.blocks ??= blocksOf(table)
    const due = table.blocks.filter(isDue)
    for (const block of due) verifyBlock(table.bytes, block)
    if (due.length > 0) table.blocks = table.blocks.filter((block, at) => !isDue(block, at))
    if (table.blocks.length > 0) return
    closeSync(table.descriptor)
    this.#tables = this.#tables.filter(other => other !== table)
  }

  close(): void {
    for (const { descriptor } of this.#tables.splice(0)) closeSync(descriptor)
  }
}

function blocksOf(table: Table): (Span & DataBlock)[] {
  let last = table.first
  return readIndex(table.bytes).map(block => {
    const first = last
    last = toLatin1(block.bound)
    return { ...block, first, last }
  })
}
