// Unpacks a ZIP archive in memory, together with the archives in it. The library checks each file's sum, and never
// inflates more than a file declares.
import AdmZip from 'adm-zip'
import { MupibError } from '../../../../proto/errors.ts'

export interface Member {
  /** The archive's path, and the file's name in it. */
  readonly name: string
  readonly bytes: Buffer
}

/** An archive can contain itself, so the reader follows only this many levels. */
const levelsMax = 3

export const isArchive = (start: string): boolean => start.startsWith('PK\x03\x04')

/** Yields the files of an archive, and takes them off `room`. Throws `too_large` if they exceed it, and `bad_input`. */
export function* membersOf(
  { name: file, bytes }: Member,
  room: { bytes: number; files: number },
  level = 1,
): Generator<Member> {
  const hint = 'unpack it, and name the files in it'
  const refuse = (cause?: unknown): never => {
    const message = `${file} is a ZIP archive that is damaged, encrypted or packed in an unusual way`
    throw new MupibError('bad_input', message, {
      hint: `fetch it again, or ${hint}`,
      reason: 'unreadable',
      file,
      cause,
    })
  }
  const readable = <T>(read: () => T): T => {
    try {
      return read()
    } catch (cause) {
      return refuse(cause)
    }
  }
  const archive = readable(() => new AdmZip(bytes, { noSort: true }))
  // The library needs some kilobytes for each file that it lists, so the count that the archive declares comes first.
  if (archive.getEntryCount() > room.files) {
    const message = `${file} has ${archive.getEntryCount()} files where at most ${room.files} are allowed`
    throw new MupibError('too_large', message, { hint, file })
  }
  room.files -= archive.getEntryCount()
  const entries = readable(() => archive.getEntries())
  const total = (field: 'size' | 'compressedSize'): number => entries.reduce((sum, of) => sum + of.header[field], 0)
  // Files that share their bytes would have the reader inflate the whole archive once for each.
  if (level > levelsMax || total('compressedSize') > bytes.length) refuse()
  if (total('size') > room.bytes) {
    const message = `${file} unpacks to ${total('size')} bytes where at most ${room.bytes} are allowed`
    throw new MupibError('too_large', message, { hint, file })
  }
  room.bytes -= total('size')
  for (const entry of entries) {
    const member = { name: `${file}/${entry.entryName}`, bytes: readable(() => entry.getData()) }
    if (member.bytes.length !== entry.header.size) refuse()
    if (isArchive(member.bytes.toString('latin1', 0, 4))) yield* membersOf(member, room, level + 1)
    else yield member
  }
}
