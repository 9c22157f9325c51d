// The one decoder for text files. It reads UTF-8 and UTF-16, drops byte-order marks, and refuses all other bytes with
// their line: a guessed code page would silently change names, and a price list would no longer match its items.
import { type ErrorCode, MupibError } from './errors.ts'

/** Returns up to `length` bytes of a file from a position, and none at its end. */
export type ByteSource = (position: number, length: number) => Uint8Array

/** Files are decoded in pieces of this size, so a large one never has to be on the heap as a whole. */
const pieceBytes = 64 * 1024

type Encoding = 'utf-8' | 'utf-16le' | 'utf-16be' | 'utf-32'

/** Without a mark, wide encodings show by the zero bytes in a first character of ASCII. */
function encodingOf(read: ByteSource): Encoding {
  const [first, second, third, fourth] = read(0, 4)
  const isLittleEndian = (first === 0xff && second === 0xfe) || (first !== 0 && second === 0)
  if (isLittleEndian) return third === 0 && fourth === 0 ? 'utf-32' : 'utf-16le'
  if (first === 0 && second === 0) return 'utf-32'
  return (first === 0xfe && second === 0xff) || first === 0 ? 'utf-16be' : 'utf-8'
}

/** Counts line breaks. Lines end with LF, CR LF or CR. */
export const lineBreaksIn = (text: string): number => text.match(/\r\n?|\n/g)?.length ?? 0

/** Returns the line of the first bad byte, which is in the piece that starts at `failedAt`. */
function lineOfBadByte(read: ByteSource, encoding: Encoding, failedAt: number): number {
  const decoder = new TextDecoder(encoding, { fatal: true })
  let line = 1
  let isAfterReturn = false
  for (let position = 0; ; ) {
    const bytes = read(position, position < failedAt ? pieceBytes : 1)
    if (bytes.length === 0) return line
    position += bytes.length
    try {
      const text = decoder.decode(bytes, { stream: true })
      line += lineBreaksIn(text) - (isAfterReturn && text.startsWith('\n') ? 1 : 0)
      if (text !== '') isAfterReturn = text.endsWith('\r')
    } catch {
      return line
    }
  }
}

/** Yields the text of a file piece by piece. If it is neither UTF-8 nor UTF-16, throws `code` with file and line. */
export function* textPieces(read: ByteSource, file: string, code: ErrorCode): Generator<string> {
  const refusal = (line: number, cause: string): MupibError =>
    new MupibError(code, `${file}: line ${line}: ${cause}`, {
      hint: 'save the file as text in UTF-8; spreadsheets call that "CSV UTF-8"',
      file,
      line,
    })
  const encoding = encodingOf(read)
  if (encoding === 'utf-32') throw refusal(1, 'the file is in UTF-32, or is not text')
  const decoder = new TextDecoder(encoding, { fatal: true })
  for (let position = 0; ; ) {
    const bytes = read(position, pieceBytes)
    let text: string
    try {
      text = decoder.decode(bytes, { stream: bytes.length > 0 })
    } catch {
      const name = encoding === 'utf-8' ? 'UTF-8' : 'UTF-16'
      throw refusal(lineOfBadByte(read, encoding, position), `a character that is not ${name}`)
    }
    if (bytes.length === 0) return
    // The decoder drops one mark. A program that took the mark for text has saved the file with a second one.
    yield position === 0 ? text.replace(/^\ufeff+/, '') : text
    position += bytes.length
  }
}

const sourceOf =
  (bytes: Uint8Array): ByteSource =>
  (position, length) =>
    bytes.subarray(position, position + length)

/** Returns the text of a file's bytes. Throws like `textPieces`. */
export const decodeText = (bytes: Uint8Array, file: string, code: ErrorCode): string =>
  [...textPieces(sourceOf(bytes), file, code)].join('')

/**
 * Returns the text of a file as UTF-8 without a mark. Bytes take no room on the heap, so a caller can check its limits on
 * them before it builds anything. Throws like `textPieces`.
 */
export function asUtf8(bytes: Uint8Array, file: string, code: ErrorCode): Uint8Array {
  const read = sourceOf(bytes)
  if (encodingOf(read) === 'utf-8') {
    for (const _checked of textPieces(read, file, code));
    let start = 0
    while (bytes[start] === 0xef && bytes[start + 1] === 0xbb && bytes[start + 2] === 0xbf) start += 3
    return bytes.subarray(start)
  }
  const encoder = new TextEncoder()
  // two bytes of UTF-16 become at most three of UTF-8
  const converted = new Uint8Array(Math.ceil(1.5 * bytes.length))
  let length = 0
  for (const text of textPieces(read, file, code))
    length += encoder.encodeInto(text, converted.subarray(length)).written
  return converted.subarray(0, length)
}
