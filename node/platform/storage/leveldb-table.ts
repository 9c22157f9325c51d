// Verifies a LevelDB table file (.ldb; LevelDB doc/table_format.md) byte by byte: adjacent blocks with their CRC-32C,
// then the footer.
import { crc32c, unmaskCrc32c } from './crc32c.ts'
import { corruptFile } from './errors.ts'
import { VarintReader } from './varint.ts'

const footerBytes = 48
const trailerBytes = 5
const magic = [0x57, 0xfb, 0x80, 0x8b, 0x24, 0x75, 0x47, 0xdb]

interface BlockHandle {
  readonly offset: number
  readonly size: number
}

/** A block of rows. */
export interface DataBlock extends BlockHandle {
  /** No key of this block is above it, and no key of the next block is below it. */
  readonly bound: Uint8Array
}

/** A table's file, in memory or on disk. */
export interface TableBytes {
  readonly file: string
  readonly size: number
  read(offset: number, length: number): Uint8Array
}

/** Returns a key without the sequence number and the type that LevelDB appends to it. */
export const userKeyOf = (internalKey: Uint8Array): Uint8Array => internalKey.subarray(0, -8)

/** Verifies a whole table. Throws CorruptionError with a damaged block. */
export function verifyTable(file: string, bytes: Uint8Array): void {
  const table: TableBytes = {
    file,
    size: bytes.length,
    read: (offset, length) => bytes.subarray(offset, offset + length),
  }
  for (const block of readIndex(table)) verifyBlock(table, block)
}

/** Verifies all of a table except its blocks of rows, and returns those. Throws CorruptionError. */
export function readIndex(table: TableBytes): DataBlock[] {
  const { file, size } = table
  const { metaindex, index } = readFooter(table)
  const [blocks, filters] = [readHandles(table, index), readHandles(table, metaindex)]
  let next = 0
  for (const handle of [...blocks, ...filters, metaindex, index]) {
    if (handle.offset !== next) throw corruptFile(file, next, 'a gap between blocks')
    next += handle.size + trailerBytes
  }
  if (next !== size - footerBytes) throw corruptFile(file, next, 'a gap before the footer')
  for (const filter of filters) verifyBlock(table, filter)
  return blocks
}

function readFooter({ file, size, read }: TableBytes): { metaindex: BlockHandle; index: BlockHandle } {
  const start = size - footerBytes
  if (start < 0) throw corruptFile(file, 0, 'the file is too short for a table')
  const bytes = read(start, footerBytes)
  const magicStart = footerBytes - magic.length
  const reader = new VarintReader(bytes, 0, magicStart)
  const metaindex = { offset: reader.varint(), size: reader.varint() }
  const index = { offset: reader.varint(), size: reader.varint() }
  const filled = bytes.subarray(reader.offset, magicStart)
  if (reader.failed || filled.some(byte => byte !== 0) || magic.some((byte, i) => bytes[magicStart + i] !== byte)) {
    throw corruptFile(file, start, 'the footer is damaged')
  }
  return { metaindex, index }
}

/** Returns a block's content. Throws CorruptionError. */
export function verifyBlock(table: TableBytes, { offset, size }: BlockHandle): Uint8Array {
  const { file } = table
  if (offset + size + trailerBytes > table.size - footerBytes)
    throw corruptFile(file, offset, 'a block beyond the end of the file')
  const bytes = table.read(offset, size + trailerBytes)
  const stored =
    (bytes[size + 1]! | (bytes[size + 2]! << 8) | (bytes[size + 3]! << 16) | (bytes[size + 4]! << 24)) >>> 0
  if (crc32c(bytes, 0, size + 1) !== unmaskCrc32c(stored)) throw corruptFile(file, offset, 'a block fails its checksum')
  if (bytes[size] !== 0) throw corruptFile(file, offset, 'a compressed block, which this program does not write')
  return bytes.subarray(0, size)
}

/** Verifies an index block, and returns the blocks that it lists. LevelDB writes each key of the rows' index in full. */
function readHandles(table: TableBytes, block: BlockHandle): DataBlock[] {
  const bytes = verifyBlock(table, block)
  const damaged = corruptFile.bind(undefined, table.file, block.offset, 'an index block is damaged')
  if (block.size < 4) throw damaged()
  const restarts = new DataView(bytes.buffer, bytes.byteOffset + block.size - 4, 4).getUint32(0, true)
  const entriesEnd = block.size - 4 - 4 * restarts
  if (entriesEnd < 0) throw damaged()
  const reader = new VarintReader(bytes, 0, entriesEnd)
  const handles: DataBlock[] = []
  while (!reader.done) {
    reader.varint()
    const keyBytes = reader.varint()
    const valueBytes = reader.varint()
    const bound = userKeyOf(reader.slice(keyBytes))
    const valueStart = reader.offset
    reader.slice(valueBytes)
    const value = new VarintReader(bytes, valueStart, reader.offset)
    handles.push({ offset: value.varint(), size: value.varint(), bound })
    if (reader.failed || value.failed) throw damaged()
  }
  return handles
}
