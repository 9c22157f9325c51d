// Unpacks a ZIP archive in memory. It checks each file's sum, and never unpacks more than the archive has declared.
//
// It reads the archive's directory itself, without a library, because it has to refuse an archive by its unpacked size
// before it unpacks anything. It reads neither ZIP64 nor encrypted archives; the operator unpacks those.
import { crc32, inflateRawSync } from 'node:zlib'
import { MupibError } from '../../../proto/errors.ts'

export interface Member {
  /** The archive's path, and the file's name in it. */
  readonly name: string
  readonly bytes: Buffer
}

const endOfDirectory = 'PK\x05\x06'
const isStored = 0

/** Yields the files of an archive. Throws `too_large` if they have over `bytesMax` together, and `bad_input`. */
export function* membersOf(file: string, archive: Buffer, bytesMax: number): Generator<Member> {
  const readable = <T>(read: () => T): T => {
    try {
      return read()
    } catch (cause) {
      throw new MupibError(
        'bad_input',
        `${file} is a ZIP archive that is damaged, encrypted or packed in an unusual way`,
        {
          hint: 'fetch it again, or unpack it and name the files in it',
          reason: 'unreadable',
          file,
          cause,
        },
      )
    }
  }
  const entries = readable(() => directoryOf(archive))
  const total = entries.reduce((sum, { size }) => sum + size, 0)
  if (total > bytesMax)
    throw new MupibError('too_large', `${file} unpacks to ${total} bytes where at most ${bytesMax} are allowed`, {
      hint: 'unpack it, and name the files in it',
      file,
    })
  for (const entry of entries) yield { name: `${file}/${entry.name}`, bytes: readable(() => unpacked(archive, entry)) }
}

type Entry = { readonly name: string } & Readonly<Record<'method' | 'crc' | 'packed' | 'size' | 'offset', number>>

function directoryOf(archive: Buffer): Entry[] {
  const end = archive.lastIndexOf(endOfDirectory, undefined, 'latin1')
  if (end < 0) throw new Error('it has no directory')
  let at = archive.readUInt32LE(end + 16)
  const entries = Array.from({ length: archive.readUInt16LE(end + 10) }, () => {
    const record = archive.subarray(at)
    const [short, long] = [(from: number) => record.readUInt16LE(from), (from: number) => record.readUInt32LE(from)]
    if (long(0) !== 0x02014b50) throw new Error('its directory is damaged')
    at += 46 + short(28) + short(30) + short(32)
    const name = record.toString('utf8', 46, 46 + short(28))
    return { name, method: short(10), crc: long(16), packed: long(20), size: long(24), offset: long(42) }
  })
  // Files that share their bytes would have the reader inflate the whole archive once for each.
  if (entries.reduce((sum, { packed }) => sum + packed, 0) > archive.length) throw new Error('its files overlap')
  return entries
}

function unpacked(archive: Buffer, { method, crc, packed, size, offset }: Entry): Buffer {
  const start = offset + 30 + archive.readUInt16LE(offset + 26) + archive.readUInt16LE(offset + 28)
  const data = archive.subarray(start, start + packed)
  const bytes = method === isStored ? data : inflateRawSync(data, { maxOutputLength: size + 1 })
  if (bytes.length !== size || crc32(bytes) !== crc) throw new Error('a file differs from its checksum')
  return bytes
}
