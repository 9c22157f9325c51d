// Reads the passphrase of a backup from a file. The passphrase is the file's text without its last line break.

import { readBytes } from '../../node/platform/runtime/files.ts'
import { MupibError } from '../../proto/errors.ts'
import { decodeText } from '../../proto/text.ts'

const fileBytesMax = 4_096

const withoutLineBreak = (text: string): string => text.replace(/\r?\n$/, '')

function passphraseIn(bytes: Uint8Array, file: string): string {
  let text: string
  try {
    text = withoutLineBreak(decodeText(bytes, file, 'bad_input'))
  } catch (cause) {
    throw new MupibError('bad_input', (cause as Error).message, {
      hint: 'save it as text in UTF-8; for a random passphrase: openssl rand -base64 24',
    })
  }
  if (text === '') throw new MupibError('bad_input', `${file} is empty`)
  return text
}

/** Returns the passphrase for a new backup. Throws `bad_input` if the file is empty or not text. */
export const readPassphrase = (file: string): string => passphraseIn(readBytes(file, 'bad_input', fileBytesMax), file)

/**
 * Returns the passphrases to try on a backup. Version 0.1.0 encrypted with the file's bytes taken as UTF-8, including a
 * byte-order mark. Its backups open with that same file, and with the same words in any other. Throws `bad_input`.
 */
export function passphrasesToTry(file: string): string[] {
  const bytes = readBytes(file, 'bad_input', fileBytesMax)
  const verbatim = withoutLineBreak(Buffer.from(bytes).toString('utf8'))
  try {
    const words = passphraseIn(bytes, file)
    return [...new Set([words, `\ufeff${words}`, verbatim])]
  } catch (error) {
    if (verbatim === '') throw error
    return [verbatim]
  }
}
